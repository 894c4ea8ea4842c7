// SPDX-License-Identifier: BSD-2-Clause
/* Refuses a target for autoscaling that the service could never exceed. */
#include <errno.h>
#include <string.h>

#include "control/engine/cluster/service_spec.h"
#include "control/store/scale.h"
#include "control/store/servers.h"

#define INVALID(...) error_set(problem, -EINVAL, "label " SCALE_LABEL __VA_ARGS__)

int service_spec_check_scale(const Fl__ServiceSpec *spec, struct error *problem)
{
	const Fl__TaskSpec *task = spec->task_template;
	const Fl__EndpointSpec *endpoint = spec->endpoint_spec;
	const struct balancing options = service_balancing(spec);
	const double cores = task->resources && task->resources->limits ? (double)task->resources->limits->nano_cpus / 1e9 : 0;
	const bool has_ports = (endpoint && endpoint->n_ports) || *options.canary_of;
	const bool is_dnsrr = endpoint && endpoint->mode == FL__ENDPOINT_SPEC__MODE__DNSRR;
	const bool has_vip = task->n_networks && !is_dnsrr;
	struct scale_rule rule;

	for (size_t i = 0; task->container_spec && i < task->container_spec->n_labels; i++)
		if (!strncmp(task->container_spec->labels[i]->key, SCALE_LABEL, strlen(SCALE_LABEL)))
			return INVALID(
			    " belongs to the service, not to its containers: use --label, or deploy.labels in a Compose file");
	if (scale_rule_read(spec, &rule, problem))
		return -EINVAL;
	if (rule.max && service_has_pool(spec))
		return INVALID(": a service with servers has no tasks of its own; set it on a canary");
	if (rule.targets[SCALE_CONNECTIONS] > 0 && !has_ports)
		return INVALID(".target: open connections are counted only at published ports; publish one, or use rate or cpu");
	if (rule.targets[SCALE_RATE] > 0 && !has_ports && !has_vip)
		return INVALID(".target: rate is counted only at published ports and virtual IPs; add one, or use cpu");
	if (options.max_connections && rule.targets[SCALE_CONNECTIONS] * (1 + SCALE_TOLERANCE) >= options.max_connections)
		return INVALID(
		    ".target: a task never exceeds its max-connections of %u; set connections more than 10 %% below that",
		    options.max_connections);
	if (cores > 0 && rule.targets[SCALE_CPU] * (1 + SCALE_TOLERANCE) >= cores)
		return INVALID(".target: a task never exceeds its limit of %g cores; set cpu more than 10 %% below that", cores);
	return 0;
}
