/* SPDX-License-Identifier: BSD-2-Clause */
/* This machine, as `docker node inspect` shows it: what is true of it, and nothing else. And its
 * tasks. */
#include <errno.h>
#include <stdlib.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "agent/mesh/encryption.h"
#include "agent/worker/internal.h"
#include "lbtables/rules/balancing.h"

int worker_describe(const struct worker *worker, Fl__NodeDescription **out)
{
	static const struct {
		const char *type, *name;
	} known[] = {{"Log", "json-file"},   {"Log", "local"},    {"Log", "none"},
		     {"Network", "bridge"},  {"Network", "host"}, {"Network", "null"},
		     {"Network", "overlay"}, {"Volume", "local"}};
	enum { COUNT = sizeof(known) / sizeof(known[0]) };
	Fl__PluginDescription plugins[COUNT], *list[COUNT];
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	Fl__Platform platform = FL__PLATFORM__INIT;
	Fl__Resources resources = FL__RESOURCES__INIT;
	Fl__EngineDescription engine = FL__ENGINE_DESCRIPTION__INIT;
	const long cpus = sysconf(_SC_NPROCESSORS_ONLN);
	struct tunnel_keys_message keys;
	struct sysinfo memory;

	if (cpus < 1 || sysinfo(&memory) < 0)
		return -errno;
	for (size_t i = 0; i < COUNT; i++) {
		fl__plugin_description__init(&plugins[i]);
		plugins[i].type = (char *)known[i].type;
		plugins[i].name = (char *)known[i].name;
		list[i] = &plugins[i];
	}
	platform.architecture = (char *)worker->architecture;
	platform.os = (char *)"linux";
	resources.has_nano_cpus = resources.has_memory_bytes = true;
	resources.nano_cpus = (int64_t)cpus * 1000000000;
	resources.memory_bytes = (int64_t)memory.totalram * memory.mem_unit;
	engine.engine_version = (char *)FL_VERSION;
	engine.plugins = list;
	engine.n_plugins = COUNT;
	description.hostname = (char *)worker->hostname;
	description.has_balancing_level = true;
	description.balancing_level = BALANCING_LEVEL;
	description.has_no_containers = description.no_containers = worker->options.no_containers;
	description.has_knows_encryption = description.knows_encryption = true;
	if (worker->mesh)
		description.n_tunnel_keys = tunnel_keys_write(&mesh_apply_encryption(worker->mesh)->keys, &keys);
	description.tunnel_keys = keys.list;
	if (worker->mesh)
		description.failing_tasks = mesh_apply_failing_tasks(worker->mesh, &description.n_failing_tasks);
	description.platform = &platform;
	description.resources = &resources;
	description.engine = &engine;
	*out = message_copy(&description.base);
	free(description.failing_tasks);
	return *out ? 0 : -ENOMEM;
}

void worker_each_task(const struct worker *worker,
		      void (*visit)(void *context, const Fl__Task *task), void *context)
{
	for (const struct task *task = worker->first; task; task = task->next) {
		struct task_status status = task->status;
		struct task_status_room room;
		Fl__Task shown = *task->order;

		if (task->order->own)
			continue;

		shown.status = task_status_fill(&status, &room);
		shown.has_desired_state = true;
		shown.desired_state = task->desired;
		visit(context, &shown);
	}
}
