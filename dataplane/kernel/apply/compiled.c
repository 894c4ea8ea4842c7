// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/compiled.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>

#include "lbtables/rules/ring.h"

static int remember(struct compiled *c, struct compiled_rows rows)
{
	if (c->next_count == c->next_room) {
		const uint32_t room = c->next_room ? 2 * c->next_room : 16;
		struct compiled_rows *next = realloc(c->next, room * sizeof(*next));

		if (!next)
			return -ENOMEM;
		c->next = next;
		c->next_room = room;
	}
	c->next[c->next_count++] = rows;
	return 0;
}

/* Lists keep their order but for what came or went. */
static const struct compiled_rows *find(const struct compiled *c, uint64_t digest)
{
	if (c->next_count && c->next[c->next_count - 1].digest == digest)
		return &c->next[c->next_count - 1];
	for (uint32_t i = 0; i < c->now_count; i++) {
		const struct compiled_rows *rows = &c->now[(c->next_count + i) % c->now_count];

		if (rows->digest == digest)
			return rows;
	}
	return NULL;
}

static int compile(struct compiled *c, struct tables *tables, const struct access_rules *rules,
		   const struct access_range *allowed, uint32_t allowed_count,
		   const struct access_port *port, uint16_t *name)
{
	const uint64_t parts[] = {
	    rules ? c->rules : 0,
	    ring_name(allowed, allowed_count * sizeof(*allowed)),
	    allowed_count,
	    rules && c->by_port ? (uint64_t)port->protocol << 16 | port->number : 0,
	    ring_name(port->at, port->at_count * sizeof(port->at[0])),
	    port->at_count,
	    port->handle_of ? c->handles : 0,
	    port->handle_of != NULL,
	};
	struct compiled_rows rows = {.digest = ring_name(parts, sizeof(parts))};
	const struct compiled_rows *known = find(c, rows.digest);
	struct lb_access *list = NULL;
	uint32_t count = 0;
	int rc = 0;

	if (known) {
		rows = *known;
	} else {
		rc = access_compile(rules, allowed, allowed_count, port, &list, &count);
		if (!rc && count)
			rc = tables_take_access(tables, list, count, &rows.name);
		free(list);
	}
	if (!rc)
		rc = remember(c, rows);
	if (!rc)
		*name = rows.name;
	return rc == -ENOSPC ? -E2BIG : rc;
}

static void look_at_rules(struct compiled *c, const struct tables *tables, const struct dp_mesh *mesh)
{
	const struct access_rules *rules = mesh->rules;

	c->any = rules && rules->count;
	c->by_port = false;
	c->rules = c->any ? ring_name(rules->rules, rules->count * sizeof(*rules->rules)) : 0;
	c->handles = 0;
	for (size_t i = 0; rules && i < rules->count; i++) {
		const struct access_rule *rule = &rules->rules[i];

		c->by_port |= rule->port || rule->protocol;
		if (!IN6_IS_ADDR_UNSPECIFIED(&rule->to6))
			c->handles = ring_name((uint64_t[]){c->handles, tables_handle(tables, &rule->to6)}, 2 * sizeof(uint64_t));
	}
	for (uint32_t i = 0; i < mesh->service_count; i++)
		c->any |= mesh->services[i].allowed_count != 0;
}

int compiled_begin(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh)
{
	const struct access_port none = {0};
	struct access_range *nodes;
	uint16_t name = 0;
	int rc;

	c->next_count = 0;
	look_at_rules(c, tables, mesh);
	if (!c->any)
		return 0;
	nodes = calloc(mesh->via_count + 1, sizeof(*nodes));
	if (!nodes)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->via_count; i++)
		nodes[i].first = nodes[i].last = ntohl(mesh->vias[i].addr_be);
	rc = compile(c, tables, NULL, nodes, mesh->via_count, &none, &name);
	if (!rc)
		tables_set_inside(tables, name);
	free(nodes);
	return rc;
}

int compiled_port(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh,
		  const struct dp_service *service, const struct dp_port *port, uint16_t *name)
{
	const struct access_port where = {
	    .protocol = port->protocol, .number = port->published, .at = port->at, .at_count = port->at_count};

	if (!service->allowed_count && !port->at_count && (!mesh->rules || !mesh->rules->count)) {
		*name = 0;
		return 0;
	}
	return compile(c, tables, mesh->rules, service->allowed, service->allowed_count, &where, name);
}

static uint32_t handle_of(const void *tables, const struct in6_addr *address)
{
	return tables_handle(tables, address);
}

/* The port's own addresses are no matter of these rows: its list of frontends has them. */
int compiled_port6(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh,
		   const struct dp_service *service, const struct dp_port *port, uint16_t *name)
{
	const struct access_port where = {
	    .protocol = port->protocol, .number = port->published, .handle_of = handle_of, .context = tables};

	if (!service->allowed_count && (!mesh->rules || !mesh->rules->count)) {
		*name = 0;
		return 0;
	}
	return compile(c, tables, mesh->rules, service->allowed, service->allowed_count, &where, name);
}

void compiled_end(struct compiled *c, struct tables *tables)
{
	const struct compiled before = *c;

	if (!c->any)
		tables_set_inside(tables, 0);
	tables_forget_access(tables);
	c->now = before.next;
	c->now_count = 0;
	c->now_room = before.next_room;
	/* Another service may have a port by now whose rows these were. */
	for (uint32_t i = 0; i < before.next_count; i++)
		if (tables_has_access(tables, c->now[i].name))
			c->now[c->now_count++] = c->now[i];
	c->next = before.now;
	c->next_room = before.now_room;
	c->next_count = 0;
}

void compiled_fail(struct compiled *c)
{
	c->now_count = 0;
}

void compiled_free(struct compiled *c)
{
	free(c->now);
	free(c->next);
	*c = (struct compiled){0};
}
