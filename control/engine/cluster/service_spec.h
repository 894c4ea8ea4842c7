/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_SERVICE_SPEC_H
#define FL_CONTROL_ENGINE_CLUSTER_SERVICE_SPEC_H
/*
 * What a user asks of a service, before it is stored. Pure. Problems are -EINVAL, in the words of
 * dockerd and Swarm, to be sent as InvalidArgument; or -ENOMEM.
 */
#include "control/store/store.h"
#include "lbtables/error.h"

enum { SERVICE_NAME_LENGTH_MAX = 63 }; /* it is a label of DNS */

/*
 * Says what clients may leave out (replicated mode, one replica, virtual IP, tcp, ingress) and
 * leaves out what they may say (the container runtime, the default isolation), so that a spec that
 * was read and sent back is the same message. Networks go to the task's template.
 */
int service_spec_settle(Fl__ServiceSpec *spec, struct error *error);

/* Whether it makes sense by itself. */
int service_spec_check(const Fl__ServiceSpec *spec, struct error *error);

/* Whether its labels fairlead.lb.* are valid; part of service_spec_check. */
int service_spec_check_balancing(const Fl__ServiceSpec *spec, struct error *error);
/* Whether those labels fit the cluster's nodes and other services. */
int service_spec_check_in_cluster(const struct store_view *view, const Fl__ServiceSpec *spec,
				  struct error *error);
/* The part of that about canaries. */
int service_spec_check_canaries(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *error);
/* True: the spec is accepted with a warning. A stack creates a canary and its main service in any order. */
bool service_spec_warns(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *warning);

/* Whether nodes can do all of it. Targets of mounts must be there. */
int service_spec_check_support(const Fl__ContainerSpec *container, struct error *error);

/* True: its tasks run, but no client reaches one of its ports. Part of service_spec_warns. */
bool service_spec_has_dead_port(const Fl__ServiceSpec *spec, struct error *warning);
/* Whether the spec fits the host network, if it is on that; part of service_spec_check_in_cluster. */
int service_spec_check_host_network(const struct store_view *view, const Fl__ServiceSpec *spec,
				    struct error *error);

/* Whether any of its ports is the routing mesh's. */
bool service_spec_publishes(const Fl__EndpointSpec *endpoint);
/* Whether a reference to an image can be one: [HOST[:PORT]/]NAME[/NAME...][:TAG][@DIGEST]. */
bool service_spec_is_image(const char *image);
/* Whether a name can be a service's or a network's: -EINVAL. */
int service_spec_check_name(const char *name, struct error *error);
int service_spec_check_scale(const Fl__ServiceSpec *spec, struct error *problem);
#endif
