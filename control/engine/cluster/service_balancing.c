/* SPDX-License-Identifier: BSD-2-Clause */
/* The API's checks of the labels fairlead.lb.*. */
#include <errno.h>
#include <string.h>

#include "control/engine/cluster/service_spec.h"
#include "control/store/cluster_ports.h"
#include "control/store/servers.h"
#include "lbtables/announce/announce.h"

static int check_placing(const Fl__ContainerSpec *container, struct error *problem)
{
	for (size_t i = 0; container && i < container->n_labels; i++)
		if (strncmp(container->labels[i]->key, BALANCING_LABEL_PREFIX, strlen(BALANCING_LABEL_PREFIX)) == 0)
			return error_set(problem, -EINVAL,
					 "%.64s is a label of the service, not of its containers: "
					 "use --label, or deploy.labels in a Compose file",
					 container->labels[i]->key);
	return 0;
}

/* Options act on ingress ports and virtual IPs. A canary uses those of its main service. */
static int check_endpoint(const Fl__EndpointSpec *endpoint, struct balancing options, struct error *problem)
{
	const struct balancing_option *option;

	options.canary_of[0] = '\0';
	options.has_share = false;
	option = balancing_unknown_at(&options, 0);
	if (option && endpoint->mode == FL__ENDPOINT_SPEC__MODE__DNSRR)
		return error_set(problem, -EINVAL, "label %s has no effect with endpoint mode dnsrr, where clients choose the task",
				 option->label);
	for (size_t i = 0; option && i < endpoint->n_ports; i++)
		if (endpoint->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			return error_set(problem, -EINVAL,
					 "label %s does not hold for port %u, which is published with mode=host: "
					 "publish it with mode=ingress, or leave the label out",
					 option->label, endpoint->ports[i]->published_port);
	return 0;
}

static bool publishes_tcp(const Fl__EndpointSpec *endpoint)
{
	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++)
		if (endpoint->ports[i]->protocol == FL__PORT_CONFIG__PROTOCOL__TCP)
			return true;
	return false;
}

/* eject also acts at a virtual IP. */
static int check_without_tcp(const Fl__ServiceSpec *spec, struct balancing options, struct error *problem)
{
	if (spec->task_template->n_networks || spec->n_networks)
		options.eject_after = 0;
	return balancing_check_without_tcp(&options, problem);
}

static const char *first_label_for_servers(const Fl__ServiceSpec *spec)
{
	for (size_t i = 0; i < spec->n_labels; i++)
		if (servers_is_label(spec->labels[i]->key))
			return spec->labels[i]->key;
	return "";
}

static int check_pool(const Fl__ServiceSpec *spec, const struct balancing *options, struct error *problem)
{
	if (!spec->mode->replicated || spec->mode->replicated->replicas)
		return error_set(
		    problem, -EINVAL,
		    "label %.64s is for servers, and a service with servers has no tasks of its own; give it 0 replicas, "
		    "or remove all such labels. "
		    "For tasks beside the servers, create a service with the label " BALANCING_LABEL_PREFIX "canary-of=%s",
		    first_label_for_servers(spec), spec->name);
	if (*options->canary_of || !spec->endpoint_spec->n_ports)
		return error_set(
		    problem, -EINVAL,
		    "servers get only the connections to their own service's published ports; publish one, and make it no canary");
	for (size_t i = 0; i < spec->endpoint_spec->n_ports; i++)
		if (!spec->endpoint_spec->ports[i]->published_port ||
		    spec->endpoint_spec->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			return error_set(
			    problem, -EINVAL,
			    "a service with servers needs ports with fixed numbers and mode=ingress, as in --publish 80:8080");
	return 0;
}

int service_spec_check_balancing(const Fl__ServiceSpec *spec, struct error *problem)
{
	struct balancing options = {0};
	int rc = check_placing(spec->task_template->container_spec, problem);

	for (size_t i = 0; !rc && i < spec->n_labels; i++) {
		const Fl__KeyValue *label = spec->labels[i];

		if (!servers_is_label(label->key))
			rc = balancing_parse_label(label->key, label->value ? label->value : "", &options, problem);
	}
	if (!rc)
		rc = balancing_check(&options, problem);
	if (!rc && service_has_pool(spec))
		rc = check_pool(spec, &options, problem);
	if (!rc && !publishes_tcp(spec->endpoint_spec))
		rc = check_without_tcp(spec, options, problem);
	return !rc && spec->endpoint_spec ? check_endpoint(spec->endpoint_spec, options, problem) : rc;
}

/* A service may keep its addresses, although nodes that joined later have lowered the limit. */
static int check_announced(const struct store_view *view, const char *name, const struct balancing *options, struct error *problem)
{
	const Fl__Service *old = options->announce && name ? service_named(view, name) : NULL, *service;
	const struct balancing before = service_balancing(old ? old->spec : NULL);
	struct announce_tally tally = {0};
	struct store_iterator services;

	if (!options->announce ||
	    (before.announce && !memcmp(before.addresses_be, options->addresses_be, sizeof(before.addresses_be)) &&
	     !memcmp(before.addresses6, options->addresses6, sizeof(before.addresses6))))
		return 0;
	announce_tally_add(&tally, options);
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const struct balancing others = service_balancing(service == old ? NULL : service->spec);

		announce_tally_add(&tally, &others);
	}
	return announce_tally_check(&tally, (uint32_t)store_count(view, STORE_NODE), problem);
}

int service_spec_check_in_cluster(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *problem)
{
	const struct balancing options = service_balancing(spec);

	return balancing_check_nodes(view, &options, problem)
		   ?: balancing_check_allowed(view, spec, problem)
		   ?: check_announced(view, spec->name, &options, problem)
		   ?: cluster_ports_check_service(view, spec, problem)
		   ?: service_spec_check_host_network(view, spec, problem)
		   ?: service_spec_check_canaries(view, spec, problem);
}
