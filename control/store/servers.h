/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_SERVERS_H
#define FL_CONTROL_STORE_SERVERS_H
/*
 * A service with ordinary servers keeps them in its labels (docs/mesh-file.md). This file translates between those and the JSON of
 * a mesh file. It judges no value: the file's parser does, in the API and on the nodes. Pure.
 */
#include <jansson.h>
#include <string.h>

#include "control/store/balancing.h"

#define SERVERS_IMAGE         "scratch" /* of a service without tasks of its own */
#define SERVERS_LABEL         BALANCING_LABEL_PREFIX "server."
#define SERVERS_APPLIED_LABEL BALANCING_LABEL_PREFIX "applied" /* `fairlead apply` has made it, and may prune it */
/* Labels have no order. This one lists the servers, unless their order is that of their addresses. */
#define SERVERS_ORDER_LABEL  BALANCING_LABEL_PREFIX "order"
#define SERVERS_LIMITS_LABEL BALANCING_LABEL_PREFIX "limits" /* of a cluster */
enum { SERVERS_ORDER_LEVEL = 5, SERVERS_LIMITS_LEVEL = 5 };  /* as BALANCING_LEVEL */

/* Is it SERVERS_IMAGE? docker's client adds a tag whenever it updates a service. */
static inline bool servers_is_image(const char *image)
{
	return !strcmp(image, SERVERS_IMAGE) || !strcmp(image, SERVERS_IMAGE ":latest");
}

/* Whether only a service with servers, or only a cluster with such services, has a use for the label. */
bool servers_is_label(const char *key);
bool servers_is_cluster_label(const char *key);
/* The feature level that every node must report for such a label of a service. 0: it is none. */
uint32_t servers_label_level(const char *key);
/* Whether it has such a label. Its list of servers may be empty. spec may be NULL. */
bool service_has_pool(const Fl__ServiceSpec *spec);

/* The service's entry of a mesh file, with its "constraints". A new reference; NULL: a label has no such form. */
json_t *servers_entry(const Fl__ServiceSpec *spec, struct error *error);
/* Its key "deny" alone, which a service of tasks may have too. A new reference; NULL: it has none. */
json_t *servers_denied(const Fl__ServiceSpec *spec);
/* A mesh file with the cluster's settings and no service. spec may be NULL. */
json_t *servers_file(const Fl__ClusterSpec *spec);
/* Its setting "sync". */
bool servers_copy_flows(const Fl__ClusterSpec *spec);
/* Its setting "limits". 0: the default. */
struct servers_limits {
	uint32_t flows, slots, backends;
};
struct servers_limits servers_limits(const Fl__ClusterSpec *spec);

/* The way back, for what the parser has accepted. labels: an object, in which these replace the labels that a file can express. */
void servers_write_labels(const json_t *entry, json_t *labels);
void servers_write_denied(json_t *denied, json_t *labels);
void servers_write_cluster_labels(const json_t *file, json_t *labels);
#endif
