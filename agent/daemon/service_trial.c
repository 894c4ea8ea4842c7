/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A task of a service that is made or changed, tried out before the service is stored: what no node
 * can do, each would refuse again and again.
 */
#include <errno.h>
#include <string.h>

#include "agent/container/bundle.h"
#include "agent/daemon/this_node.h"
#include "agent/worker/options/options.h"
#include "agent/worker/task.h"
#include "agent/worker/task_files.h"

struct trial {
	struct template_context context;
	struct text_pool texts;
	struct error *problem;
};

/* what: where it stands, as Swarm names it. */
static int try(struct trial *trial, const char *text, const char *what)
{
	struct error error;
	const char *out;

	if (!text || !template_expand(&trial->context, text, &trial->texts, &out, &error))
		return 0;
	return error_set(trial->problem, error.code, "%s: %s", what, error.message);
}

static int try_mount(struct trial *trial, const Fl__Mount *mount)
{
	char what[256];

	snprintf(what, sizeof(what), "expanding mounts failed: expanding mount source \"%.150s\"",
		 mount->source ? mount->source : "");
	if (try(trial, mount->source, what))
		return trial->problem->code;
	snprintf(what, sizeof(what), "expanding mounts failed: expanding mount target \"%.150s\"",
		 mount->target ? mount->target : "");
	return try(trial, mount->target, what);
}

/* All that a node makes of a task by itself: its log driver, mounts, limits, and so on. */
static int try_options(struct trial *trial)
{
	const Fl__ContainerSpec *container = trial->context.task->spec->container_spec;
	const struct task_options_input input = {.context = trial->context,
						 .container_id = "containerid0",
						 .image = "image",
						 .node_address = "0.0.0.0"};
	struct container_options options;

	if (task_options_make(&input, &trial->texts, &options, trial->problem))
		return trial->problem->code;
	if (container->hostname && strstr(container->hostname, "{{"))
		options.hostname = "hostname"; /* its length depends on the node */
	return bundle_check(&options, trial->problem)
		   ?: task_files_check(container, trial->problem);
}

static int try_ports(const Fl__EndpointSpec *endpoint, struct error *problem)
{
	size_t count = 0;

	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];

		if (port->publish_mode != FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			continue;
		if (port->protocol == FL__PORT_CONFIG__PROTOCOL__SCTP)
			return error_set(problem, -EINVAL,
					 "port %u: SCTP cannot be published: use --network host",
					 port->target_port);
		if (++count > TASK_PORTS_MAX)
			return error_set(problem, -EINVAL,
					 "more than %d ports are published with mode=host: use "
					 "mode=ingress, or --network host",
					 TASK_PORTS_MAX);
	}
	return 0;
}

int node_check_task(const Fl__ServiceSpec *spec, struct error *problem)
{
	const Fl__ContainerSpec *container = spec->task_template->container_spec;
	Fl__Task task = FL__TASK__INIT;
	struct trial trial = {
	    .context = {&task, "nodeid", "nodeHostname", "architecture", NULL, true},
	    .problem = problem};
	int rc = 0;

	task.id = (char *)"taskid";
	task.slot = 1;
	task.service_id = (char *)"serviceid";
	task.service_name = spec->name;
	task.service_labels = spec->labels;
	task.n_service_labels = spec->n_labels;
	task.spec = spec->task_template;
	task.log_driver = spec->task_template->log_driver;
	for (size_t i = 0; !rc && i < container->n_env; i++) {
		char what[256];

		if (!strstr(container->env[i], "{{"))
			continue; /* there may be a hundred thousand */
		snprintf(what, sizeof(what), "expanding env failed: expanding env \"%.150s\"",
			 container->env[i]);
		rc = try(&trial, container->env[i], what);
	}
	for (size_t i = 0; !rc && i < container->n_mounts; i++)
		rc = try_mount(&trial, container->mounts[i]);
	rc = rc ? rc : try(&trial, container->hostname, "expanding hostname failed");
	rc = rc ? rc : try_options(&trial);
	rc = rc ? rc : try_ports(spec->endpoint_spec, problem);
	text_pool_release(&trial.texts);
	return rc;
}
