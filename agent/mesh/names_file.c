/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/names_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/mesh/names.h"
#include "control/base/durable.h"
#include "lbtables/rules/ring.h"

enum { BYTES_PER_MS = 1000 }; /* names are for people, and many are not written too often */

static void print_service(FILE *f, const struct mesh_state *state, const Fl__MeshService *service)
{
	static const char *const states[] = {"active", "drain", "down"};
	const struct balancing options = balancing_parse_line(service->balancing);

	names_print_options(f, service->name, &options);
	for (size_t i = 0; i < service->n_ports; i++)
		fprintf(f, "port %s %u %u\n", service->name,
			service->ports[i]->protocol == FL__PORT_CONFIG__PROTOCOL__UDP ? IPPROTO_UDP
										      : IPPROTO_TCP,
			service->ports[i]->published);
	for (size_t i = 0; i < service->n_backends; i++) {
		const Fl__MeshBackend *backend = service->backends[i];
		const uint8_t *mac = backend->mac.data;
		const Fl__MeshNode *node =
		    backend->node_id ? mesh_state_node(state, backend->node_id) : NULL;

		if (!backend->task_id || backend->state > FL__MESH_BACKEND__STATE__DOWN)
			continue;
		fprintf(f, "backend %s %s %08x %02x%02x%02x%02x%02x%02x %u %s%s%s\n", service->name,
			node ? node->name : backend->node_id, backend->address, mac[0], mac[1],
			mac[2], mac[3], mac[4], mac[5], backend->weight, backend->ejected ? "ejected" : states[backend->state],
			backend->canary ? " " : "", backend->canary ? backend->canary : "");
	}
}

/* The first one stands for the node where people name it (`fairlead trace --dst NODE:PORT`). */
static void print_node(FILE *f, const Fl__MeshNode *node, const struct mesh_self *self)
{
	const char *name = node->name && *node->name ? node->name : node->id;
	const bool is_self = strcmp(node->id, self->node_id) == 0;

	for (size_t i = 0; is_self && i < self->address_count; i++)
		fprintf(f, "node %s %08x %08x self\n", name, node->vtep, self->addresses[i].s_addr);
	for (size_t i = 0; i < node->n_addresses && (!is_self || !self->address_count); i++)
		fprintf(f, "node %s %08x %08x%s\n", name, node->vtep, node->addresses[i],
			is_self ? " self" : "");
}

static bool is_on(const struct mesh_local *tasks, size_t count, uint32_t vni)
{
	for (size_t t = 0; t < count; t++)
		for (size_t i = 0; i < tasks[t].link_count; i++)
			if (tasks[t].links[i].vni == vni)
				return true;
	return false;
}

/* Those that tasks of this node are on. */
static void print_networks(FILE *f, const struct mesh_self *self)
{
	for (size_t t = 0; t < self->task_count; t++) {
		const struct mesh_local *task = &self->tasks[t];

		for (size_t i = 0; i < task->link_count; i++)
			if (*task->links[i].network && !is_on(self->tasks, t, task->links[i].vni))
				fprintf(f, "network %s %u\n", task->links[i].network,
					task->links[i].vni);
	}
}

static void print_address(FILE *f, const struct mesh_local *task, const char *node, struct in_addr address, const uint8_t *mac)
{
	fprintf(f, "task %s %s %08x %02x%02x%02x%02x%02x%02x %s %s %s\n", task->service, node, address.s_addr, mac[0], mac[1], mac[2],
		mac[3], mac[4], mac[5], task->drains ? "drain" : "active", task->name, task->task_id);
}

/* With the ports that no other node knows of (plan.c). */
static void print_task(FILE *f, const struct mesh_local *task, const char *node)
{
	if (task->ended || !*task->service)
		return;
	if (task->address.s_addr)
		print_address(f, task, node, task->address, task->mac);
	for (size_t i = 0; i < task->link_count; i++) {
		bool is_new = task->links[i].address.s_addr != task->address.s_addr;

		for (size_t before = 0; before < i; before++)
			is_new &= task->links[before].address.s_addr != task->links[i].address.s_addr;
		if (is_new)
			print_address(f, task, node, task->links[i].address, (const uint8_t[6]){0});
	}
	for (size_t i = 0; i < task->port_count; i++)
		fprintf(f, "here %s %u %u %08x\n", task->service, task->ports[i].protocol, task->ports[i].published,
			(uint32_t)ring_name(task->task_id, strlen(task->task_id)));
}

static void print_vips(FILE *f, const Fl__OverlayService *service, const struct mesh_self *self)
{
	uint32_t tasks = 0;

	for (size_t i = 0; i < service->n_tasks; i++)
		tasks += service->tasks[i]->state != FL__MESH_BACKEND__STATE__DOWN;
	for (size_t i = 0; service->name && *service->name && i < service->n_networks; i++)
		if (is_on(self->tasks, self->task_count, service->networks[i]->vni))
			fprintf(f, "vip %s %u %08x %u\n", service->name, service->networks[i]->vni, service->networks[i]->virtual_ip, tasks);
}

static int print(const struct names_file *file, const struct mesh_state *state, const struct mesh_self *self, char **text,
		 size_t *length)
{
	const Fl__MeshNode *node = mesh_state_node(state, self->node_id);
	FILE *f = open_memstream(text, length);

	if (!f)
		return -ENOMEM;
	for (size_t i = 0; i < state->nodes.count; i++)
		print_node(f, mesh_state_node_at(state, i), self);
	for (size_t i = 0; i < state->services.count; i++)
		print_service(f, state, mesh_state_service(state, i));
	if (file->print_servers)
		file->print_servers(file->context, f);
	for (size_t i = 0; i < state->overlay.count; i++)
		print_vips(f, mesh_state_overlay(state, i), self);
	for (size_t i = 0; i < self->task_count; i++)
		print_task(f, &self->tasks[i], node && node->name && *node->name ? node->name : self->node_id);
	print_networks(f, self);
	if (fclose(f)) {
		free(*text);
		return -ENOMEM;
	}
	return 0;
}

void names_file_follow(struct names_file *file, const char *folder, const struct mesh_state *state,
		       const struct mesh_self *self, uint64_t now)
{
	char *text = NULL;
	size_t length = 0;

	if (!file->stale || now < file->due || print(file, state, self, &text, &length))
		return;
	file->due = now + length / BYTES_PER_MS;
	file->stale = false;
	/* The data plane does not depend on them. */
	if (!durable_make_folder(folder, 0755))
		(void)durable_replace(folder, "names", text, length, 0600);
	free(text);
}

void names_file_remove(const char *folder)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/names", folder);
	unlink(path);
}
