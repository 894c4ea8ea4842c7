/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/overlay_plan.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lbtables/array.h"
#include "lbtables/overlay/lb_overlay_types.h"
#include "lbtables/rules/balancing.h"
#include "lbtables/rules/shares.h"

/* A virtual IP lists a task once for each of its turns. */
enum {
	TURNS_ROUND = 1000, /* give shares to 0.1 % */
	TURNS_TASK = 50,    /* give a task's weight to 2 % */
	TURNS_PART = 16,    /* of the remaining room, which one virtual IP may take */
};

/* What an address on a network is known by: a virtual IP, or a name. Sorted, those of one stand
 * together. */
struct entry {
	uint32_t vni;
	struct in_addr vip;
	const char *name;
	struct in_addr address; /* 0: none; it is there all the same */
	uint32_t turn;          /* of a virtual IP's members, where their weights differ */
	bool is_own;            /* the first name of a task */
	bool by_source;         /* these two: as in struct dp_vip */
	uint32_t affinity_s;
};
struct entries {
	struct entry *items;
	size_t count;
};

struct canary {
	const Fl__OverlayService *service;
	struct balancing options;
};

/* The tasks that take new connections on one network. */
struct members {
	struct in_addr *addresses;
	struct share_member *weights;
	size_t count;
};

struct making {
	const struct mesh_state *state;
	const struct mesh_self *self;
	struct overlay_plan *plan;
	struct dp_endpoint *endpoints;
	size_t endpoint_count;
	struct entries vips, names;
	struct canary *canaries;
	size_t canary_count, canary_tasks;
	uint32_t turns_left;
	bool failed;
};

/* -- what is there ---------------------------------------------------------------------------- */

static bool is_here(const struct mesh_self *self, uint32_t vni)
{
	for (size_t t = 0; t < self->task_count; t++)
		for (size_t i = 0; i < self->tasks[t].link_count; i++)
			if (self->tasks[t].links[i].vni == vni && !self->tasks[t].ended)
				return true;
	return false;
}

static void add_entry(struct making *at, struct entries *entries, const struct entry *entry)
{
	at->failed |= !ARRAY_ADD(entries->items, entries->count, *entry);
}

static void add_endpoint(struct making *at, const struct dp_endpoint *endpoint)
{
	at->failed |= !ARRAY_ADD(at->endpoints, at->endpoint_count, *endpoint);
}

/* This node knows its own tasks first, and best. */
static void add_own(struct making *at)
{
	struct text_pool *texts = &at->plan->texts;
	struct dp_space *spaces =
	    text_pool_take(texts, (at->self->task_count + 1) * sizeof(*spaces));

	at->plan->dp.spaces = spaces;
	for (size_t t = 0; spaces && t < at->self->task_count; t++) {
		const struct mesh_local *task = &at->self->tasks[t];
		struct dp_subnet *subnets;

		if (task->ended || !task->link_count)
			continue;
		for (size_t i = 0; i < task->link_count; i++) {
			const struct mesh_link *link = &task->links[i];
			struct dp_endpoint endpoint = {
			    .vni = link->vni,
			    .address = link->address,
			    .prefix6 = link->prefix6,
			    .task = text_pool_print(texts, "%s", task->task_id),
			    .interface = text_pool_print(texts, "%s", link->interface)};

			memcpy(endpoint.mac, link->mac, sizeof(endpoint.mac));
			add_endpoint(at, &endpoint);
		}
		subnets = text_pool_take(texts, task->subnet_count * sizeof(*subnets));
		if (!subnets)
			return;
		memcpy(subnets, task->subnets, task->subnet_count * sizeof(*subnets));
		spaces[at->plan->dp.space_count++] =
		    (struct dp_space){.task = text_pool_print(texts, "%s", task->task_id),
				      .subnets = subnets,
				      .subnet_count = (uint32_t)task->subnet_count};
	}
}

/* Whether the task can be reached at all; *serves: by new connections. */
static bool is_there(const struct making *at, const Fl__OverlayTask *task, bool *serves)
{
	*serves = task->state == FL__MESH_BACKEND__STATE__ACTIVE;
	if (!strcmp(task->node_id, at->self->node_id)) {
		const struct mesh_local *local = mesh_self_task(at->self, task->id);

		*serves &= local && !local->drains;
		return local && local->link_count && !local->ended;
	}
	return task->state != FL__MESH_BACKEND__STATE__DOWN &&
	       mesh_state_node(at->state, task->node_id);
}

/* In lower case: names are the same in any. */
static const char *name_of(struct making *at, const char *prefix, const char *text)
{
	char *name = (char *)(uintptr_t)text_pool_print(&at->plan->texts, "%s%s", prefix, text);

	for (char *c = name; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return name;
}

/* Stacks like to give a task its service's name as its host name. That goes on standing for all of
 * them. */
static bool is_of_service(const Fl__OverlayService *service, uint32_t vni, const char *name)
{
	if (service->name && !strcasecmp(service->name, name))
		return true;
	for (size_t i = 0; i < service->n_networks; i++)
		for (size_t k = 0; k < service->networks[i]->n_aliases; k++)
			if (service->networks[i]->vni == vni &&
			    !strcasecmp(service->networks[i]->aliases[k], name))
				return true;
	return false;
}

static void add_task(struct making *at, const Fl__OverlayService *service,
		     const Fl__OverlayTask *task)
{
	for (size_t i = 0; i < task->n_endpoints; i++) {
		const Fl__OverlayEndpoint *endpoint = task->endpoints[i];

		if (!is_here(at->self, endpoint->vni))
			continue;
		for (size_t n = 0; n < task->n_names; n++)
			if (!is_of_service(service, endpoint->vni, task->names[n]))
				add_entry(at, &at->names,
					  &(struct entry){.vni = endpoint->vni,
							  .name = name_of(at, "", task->names[n]),
							  .is_own = n == 0,
							  .address.s_addr = endpoint->address});
		if (strcmp(task->node_id, at->self->node_id) != 0)
			add_endpoint(at, &(struct dp_endpoint){
					     .vni = endpoint->vni,
					     .address.s_addr = endpoint->address,
					     .vtep.s_addr =
						 mesh_state_node(at->state, task->node_id)->vtep});
	}
}

/* What nobody answers to is there, too: else others would be asked for it. */
static void add_addresses(struct making *at, struct entries *entries, struct entry entry,
			  const struct in_addr *addresses, size_t count)
{
	if (!count)
		add_entry(at, entries, &entry);
	for (size_t i = 0; i < count; i++) {
		entry.address = addresses[i];
		add_entry(at, entries, &entry);
	}
}

/* The service under one of its names. */
static void add_name(struct making *at, const Fl__OverlayPresence *on, const char *name,
		     const struct in_addr *members, size_t count)
{
	const struct in_addr vip = {on->virtual_ip};
	struct entry entry = {.vni = on->vni, .name = name_of(at, "", name)};

	add_addresses(at, &at->names, entry, vip.s_addr ? &vip : members, vip.s_addr ? 1 : count);
	entry.name = name_of(at, "tasks.", name);
	add_addresses(at, &at->names, entry, members, count);
}

static void add_members(const struct making *at, const Fl__OverlayService *service, uint32_t vni,
			uint16_t group, struct members *members)
{
	for (size_t t = 0; t < service->n_tasks; t++) {
		const Fl__OverlayTask *task = service->tasks[t];
		bool serves;

		if (!is_there(at, task, &serves) || !serves)
			continue;
		for (size_t i = 0; i < task->n_endpoints; i++)
			if (task->endpoints[i]->vni == vni) {
				members->weights[members->count] = (struct share_member){group, (uint16_t)task->weight};
				members->addresses[members->count++].s_addr = task->endpoints[i]->address;
				break;
			}
	}
}

static void find_canaries(struct making *at)
{
	at->canaries = calloc(at->state->overlay.count + 1, sizeof(*at->canaries));
	at->failed |= !at->canaries;
	for (size_t i = 0; at->canaries && i < at->state->overlay.count; i++) {
		const Fl__OverlayService *service = mesh_state_overlay(at->state, i);
		const struct canary canary = {service, balancing_parse_line(service->balancing)};

		if (!*canary.options.canary_of)
			continue;
		at->canaries[at->canary_count++] = canary;
		at->canary_tasks += service->n_tasks;
	}
}

/* Adds the canaries' tasks to the service's own, and weighs them all. */
static void add_canaries(const struct making *at, const Fl__OverlayService *service, uint32_t vni,
			 struct members *members)
{
	uint16_t shares[SHARES_GROUPS_MAX] = {0}, group = SHARES_MAIN + 1;

	for (size_t i = 0; service->name && i < at->canary_count && group < SHARES_GROUPS_MAX; i++) {
		const struct canary *canary = &at->canaries[i];

		if (canary->service == service || strcmp(canary->options.canary_of, service->name) != 0)
			continue;
		shares[group] = canary->options.share;
		add_members(at, canary->service, vni, group++, members);
	}
	shares_weigh(members->weights, members->count, shares);
}

static void add_turns(struct making *at, struct entry vip, const struct members *members)
{
	const uint32_t room = at->turns_left / TURNS_PART;
	const uint32_t wanted = TURNS_ROUND + TURNS_TASK * (uint32_t)members->count;
	const uint32_t count = shares_count_turns(members->weights, members->count, wanted < room ? wanted : room);
	const uint32_t weighted = shares_count_turns(members->weights, members->count, 0);
	uint32_t *turns = calloc(count + 1, sizeof(*turns));

	at->failed |= !turns;
	if (!count)
		add_entry(at, &at->vips, &vip);
	if (turns)
		shares_deal_turns(members->weights, members->count, turns, count);
	for (uint32_t i = 0; turns && i < count; i++) {
		vip.address = members->addresses[turns[i]];
		vip.turn = count > weighted ? i : 0;
		add_entry(at, &at->vips, &vip);
	}
	if (count > weighted)
		at->turns_left -= count;
	free(turns);
}

static struct entry vip_entry(const Fl__OverlayService *service, const Fl__OverlayPresence *on)
{
	const struct balancing options = balancing_parse_line(service->balancing);

	return (struct entry){.vni = on->vni,
			      .vip.s_addr = on->virtual_ip,
			      .by_source = options.scheduler == BALANCING_SH,
			      .affinity_s = options.affinity_s};
}

/* Names lead to the service's own tasks, whatever their weights. */
static void add_presence(struct making *at, const Fl__OverlayService *service,
			 const Fl__OverlayPresence *on, struct members members)
{
	add_members(at, service, on->vni, SHARES_MAIN, &members);
	if (service->name) /* else it was removed */
		add_name(at, on, service->name, members.addresses, members.count);
	for (size_t i = 0; i < on->n_aliases; i++)
		add_name(at, on, on->aliases[i], members.addresses, members.count);
	if (!on->virtual_ip)
		return;
	add_canaries(at, service, on->vni, &members);
	add_turns(at, vip_entry(service, on), &members);
}

static void add_service(struct making *at, const Fl__OverlayService *service)
{
	const size_t room = service->n_tasks + at->canary_tasks + 1;
	const struct members members = {.addresses = calloc(room, sizeof(*members.addresses)),
					.weights = calloc(room, sizeof(*members.weights))};
	bool serves;

	at->failed |= !members.addresses || !members.weights;
	for (size_t i = 0; !at->failed && i < service->n_networks; i++)
		if (is_here(at->self, service->networks[i]->vni))
			add_presence(at, service, service->networks[i], members);
	for (size_t i = 0; i < service->n_tasks; i++)
		if (is_there(at, service->tasks[i], &serves))
			add_task(at, service, service->tasks[i]);
	free(members.addresses);
	free(members.weights);
}

/* -- in order --------------------------------------------------------------------------------- */

static int compare_number(uint32_t a, uint32_t b)
{
	return (a > b) - (a < b);
}

static int compare_key(const struct entry *a, const struct entry *b)
{
	int order = compare_number(a->vni, b->vni);

	if (!order)
		order = a->name ? strcmp(a->name, b->name)
				: compare_number(ntohl(a->vip.s_addr), ntohl(b->vip.s_addr));
	return order;
}

static int compare_entries(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;
	const int order = compare_key(x, y) ?: compare_number(x->turn, y->turn);

	return order ? order : compare_number(ntohl(x->address.s_addr), ntohl(y->address.s_addr));
}

static int compare_endpoints(const void *a, const void *b)
{
	const struct dp_endpoint *x = a, *y = b;
	const int order = compare_number(x->vni, y->vni);

	return order ? order : compare_number(ntohl(x->address.s_addr), ntohl(y->address.s_addr));
}

static int compare_spaces(const void *a, const void *b)
{
	return strcmp(((const struct dp_space *)a)->task, ((const struct dp_space *)b)->task);
}

static void settle_endpoints(struct making *at)
{
	struct dp_overlay *dp = &at->plan->dp;
	struct dp_endpoint *out =
	    text_pool_take(&at->plan->texts, (at->endpoint_count + 1) * sizeof(*out));

	if (!out)
		return;
	if (at->endpoint_count)
		qsort(at->endpoints, at->endpoint_count, sizeof(*at->endpoints), compare_endpoints);
	for (size_t i = 0; i < at->endpoint_count; i++) {
		/* An address that has just been given to another: the one here is known to be
		 * right. */
		if (dp->endpoint_count &&
		    !compare_endpoints(&out[dp->endpoint_count - 1], &at->endpoints[i])) {
			if (!at->endpoints[i].vtep.s_addr)
				out[dp->endpoint_count - 1] = at->endpoints[i];
			continue;
		}
		out[dp->endpoint_count++] = at->endpoints[i];
	}
	dp->endpoints = out;
}

/* Calls take for each key, with its addresses. */
static void settle_entries(struct making *at, struct entries *entries,
			   void (*take)(struct dp_overlay *dp, const struct entry *key,
					const struct in_addr *addresses, uint32_t count))
{
	struct in_addr *addresses =
	    text_pool_take(&at->plan->texts, (entries->count + 1) * sizeof(*addresses));

	if (!addresses)
		return;
	if (entries->count)
		qsort(entries->items, entries->count, sizeof(*entries->items), compare_entries);
	for (size_t i = 0, next; i < entries->count; i = next) {
		struct entry *key = &entries->items[i];
		uint32_t count = 0;

		for (next = i; next < entries->count && !compare_key(key, &entries->items[next]);
		     next++) {
			const struct in_addr address = entries->items[next].address;

			key->is_own |= entries->items[next].is_own;
			if (address.s_addr &&
			    (!count || entries->items[next].turn || addresses[count - 1].s_addr != address.s_addr))
				addresses[count++] = address;
		}
		take(&at->plan->dp, key, addresses, count);
		addresses += count;
	}
}

static void take_vip(struct dp_overlay *dp, const struct entry *key,
		     const struct in_addr *addresses, uint32_t count)
{
	((struct dp_vip *)(uintptr_t)dp->vips)[dp->vip_count++] = (struct dp_vip){
	    .vni = key->vni, .address = key->vip, .members = addresses, .member_count = count,
	    .affinity_s = key->affinity_s, .by_source = key->by_source};
}

static void take_name(struct dp_overlay *dp, const struct entry *key,
		      const struct in_addr *addresses, uint32_t count)
{
	((struct dp_name *)(uintptr_t)dp->names)[dp->name_count++] =
	    (struct dp_name){.vni = key->vni,
			     .name = key->name,
			     .addresses = addresses,
			     .address_count = count,
			     .is_own = key->is_own};
}

/* Names and endpoints are both sorted by VNI, and this node's own endpoints know their network's prefix. */
static void settle_prefixes(struct dp_overlay *dp)
{
	struct dp_name *names = (struct dp_name *)(uintptr_t)dp->names;
	uint32_t next = 0;

	for (const struct dp_endpoint *e = dp->endpoints; e && e < dp->endpoints + dp->endpoint_count; e++)
		for (; e->prefix6.length && next < dp->name_count && names[next].vni <= e->vni; next++)
			if (names[next].vni == e->vni)
				names[next].prefix6 = e->prefix6;
}

static void settle(struct making *at)
{
	struct dp_overlay *dp = &at->plan->dp;

	if (dp->space_count)
		qsort((struct dp_space *)(uintptr_t)dp->spaces, dp->space_count,
		      sizeof(*dp->spaces), compare_spaces);
	settle_endpoints(at);
	dp->vips = text_pool_take(&at->plan->texts, (at->vips.count + 1) * sizeof(*dp->vips));
	dp->names = text_pool_take(&at->plan->texts, (at->names.count + 1) * sizeof(*dp->names));
	if (dp->vips)
		settle_entries(at, &at->vips, take_vip);
	if (dp->names)
		settle_entries(at, &at->names, take_name);
	settle_prefixes(dp);
}

int overlay_plan_make(const struct mesh_state *state, const struct mesh_self *self,
		      struct overlay_plan *out)
{
	struct making at = {.state = state, .self = self, .plan = out, .turns_left = LB_MEMBERS_MAX / 2};

	*out = (struct overlay_plan){0};
	add_own(&at);
	if (out->dp.space_count)
		find_canaries(&at);
	for (size_t i = 0; out->dp.space_count && i < state->overlay.count; i++)
		add_service(&at, mesh_state_overlay(state, i));
	settle(&at);
	free(at.canaries);
	free(at.endpoints);
	free(at.vips.items);
	free(at.names.items);
	if (!at.failed && !out->texts.failed)
		return 0;
	overlay_plan_free(out);
	return -ENOMEM;
}

void overlay_plan_free(struct overlay_plan *plan)
{
	text_pool_release(&plan->texts);
	*plan = (struct overlay_plan){0};
}
