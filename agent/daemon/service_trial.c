/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A task of a service that is made or changed, tried out before the service is stored: what no node
 * can do, each would refuse again and again.
 */
#include <errno.h>
#include <string.h>

#include "agent/worker/options/options.h"
#include "agent/daemon/this_node.h"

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

/* All that a node makes of a task by itself: its log driver, mounts, and so on. */
static int try_options(struct trial *trial)
{
	const struct task_options_input input = {.context = trial->context,
						 .container_id = "containerid0",
						 .image = "image",
						 .node_address = "0.0.0.0"};
	struct container_options options;
	struct error error;

	if (!task_options_make(&input, &trial->texts, &options, &error))
		return 0;
	return error_set(trial->problem, error.code, "%s", error.message);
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
	text_pool_release(&trial.texts);
	return rc;
}
