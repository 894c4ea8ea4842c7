// SPDX-License-Identifier: BSD-2-Clause
/* The writer's side of the roster (struct lb_roster). Any change writes a new one. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/mesh/lb_backend.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/write/tables_internal.h"

static struct lb_roster roster_read(const struct tables *t)
{
	struct lb_roster roster;

	memcpy(&roster, &t->l->backends[0].word[0], sizeof(roster));
	return roster;
}

static void roster_publish(struct tables *t, struct lb_roster roster)
{
	uint64_t word;

	memcpy(&word, &roster, sizeof(word));
	store64(&t->l->backends[0].word[0], word);
}

static struct lb_roster_node *node_of(union lb_backend *entry)
{
	return (struct lb_roster_node *)(void *)entry;
}

static int compare_vteps(uint32_t a_be, uint32_t b_be)
{
	return (LB_BE32(a_be) > LB_BE32(b_be)) - (LB_BE32(a_be) < LB_BE32(b_be));
}

static int compare_entry(const void *vtep_be, const void *entry)
{
	return compare_vteps(*(const uint32_t *)vtep_be, lb_backend_vtep(entry));
}

struct lb_roster_node *tables_node(const struct tables *t, uint32_t vtep_be)
{
	const struct lb_roster roster = roster_read(t);

	return bsearch(&vtep_be, &t->l->backends[roster.first + 1], roster.count, sizeof(union lb_backend), compare_entry);
}

static struct lb_roster_head head_of(union lb_backend *nodes, uint32_t count)
{
	static const uint64_t no_key[2];
	uint32_t up = 0;
	uint64_t sum = 0;

	for (uint32_t i = 0; i < count; i++) {
		const uint8_t flags = node_of(&nodes[i])->flags;
		const uint64_t down = flags & LB_NODE_DOWN;

		if (down && (flags & LB_NODE_SILENT))
			continue;
		sum = lb_flow_hash_words(no_key, sum, down << 32 | lb_backend_vtep(&nodes[i]));
		up += !down;
	}
	return (struct lb_roster_head){(uint32_t)(sum % UINT32_MAX) + 1, up - 1};
}

/* After a downgrade, a release without rosters may have reused its place. */
static bool roster_is_whole(const struct tables *t, struct lb_roster roster)
{
	const struct lb_roster_head head = head_of(&t->l->backends[roster.first + 1], roster.count);

	return roster.own < roster.count && !memcmp(&head, &t->l->backends[roster.first], sizeof(head));
}

int tables_roster_adopt(struct tables *t)
{
	const struct lb_roster roster = roster_read(t);
	const uint32_t size = roster.count + 1U;

	if (roster.first && (uint64_t)roster.first + size <= t->l->backend_count) {
		const int err = tables_reach(t, LB_PART_BACKENDS, roster.first + size);

		if (err)
			return err;
		if (roster_is_whole(t, roster) && !extent_mark(&t->backends, roster.first, size))
			return 0;
	}
	if (roster.first || roster.count)
		roster_publish(t, (struct lb_roster){0});
	return 0;
}

/* Of two nodes with one VTEP, such as a machine that has joined again, the one that is up comes first. */
static int compare_nodes(const void *a, const void *b)
{
	const struct tables_node *x = a, *y = b;
	const int order = compare_vteps(x->vtep_be, y->vtep_be);

	return order ? order : (x->flags & LB_NODE_DOWN) - (y->flags & LB_NODE_DOWN);
}

/* This node and the others, in order, each VTEP once. NULL: no memory. */
static struct tables_node *sort_nodes(uint32_t own_be, const struct tables_node *others, uint32_t other_count,
				      struct lb_roster *roster)
{
	struct tables_node *all = calloc(other_count + 1, sizeof(*all));

	if (!all)
		return NULL;
	for (uint32_t i = 0; i < other_count; i++)
		all[i] = others[i];
	all[other_count].vtep_be = own_be;
	qsort(all, other_count + 1, sizeof(*all), compare_nodes);
	for (uint32_t i = 0; i <= other_count; i++) {
		if (roster->count && all[i].vtep_be == all[roster->count - 1].vtep_be)
			continue;
		all[roster->count] = all[i];
		if (all[i].vtep_be == own_be) {
			all[roster->count].flags = 0;
			roster->own = roster->count;
		}
		roster->count++;
	}
	return all;
}

/* This node is never silent, so the circle begins and ends there. */
static void link_nodes(union lb_backend *nodes, struct lb_roster roster)
{
	uint16_t last = roster.own;

	for (uint32_t i = 1; i <= roster.count; i++) {
		const uint16_t at = (uint16_t)((roster.own + i) % roster.count);

		if (node_of(&nodes[at])->flags & LB_NODE_SILENT)
			continue;
		node_of(&nodes[last])->next[0] = at;
		node_of(&nodes[at])->next[1] = last;
		last = at;
	}
}

/* Makes a node's entry, without its links. */
static void node_make(const struct tables *t, const struct tables_node *node, union lb_backend *out)
{
	tables_backend_make(t, &(struct tables_backend){.vtep_be = node->vtep_be}, out);
	node_of(out)->flags = node->flags;
}

static bool is_in_force(const struct tables *t, const struct tables_node *all, struct lb_roster wanted)
{
	const struct lb_roster roster = roster_read(t);

	if (roster.count != wanted.count || roster.own != wanted.own)
		return false;
	for (uint32_t i = 0; i < roster.count; i++) {
		union lb_backend *entry = &t->l->backends[roster.first + 1 + i], now;

		node_make(t, &all[i], &now);
		if (memcmp(entry->t.ip, now.t.ip, sizeof(now.t.ip)) != 0 || entry->t.udp_dst_be != now.t.udp_dst_be ||
		    entry->t.vxlan_vni_be != now.t.vxlan_vni_be || node_of(entry)->flags != all[i].flags)
			return false;
	}
	return true;
}

static int roster_replace(struct tables *t, const struct tables_node *all, struct lb_roster roster)
{
	const struct lb_roster old = roster_read(t);
	struct lb_roster_head head;
	union lb_backend *nodes;

	roster.first = tables_take(t, LB_PART_BACKENDS, roster.count + 1U);
	if (roster.first == EXTENT_NONE)
		return -ENOSPC;
	/* Whole units: the writer looks through them for templates. */
	memset(&t->l->backends[roster.first], 0, (roster.count / TABLES_BACKEND_UNIT + 1) * sizeof(*nodes) * TABLES_BACKEND_UNIT);
	nodes = &t->l->backends[roster.first + 1];
	for (uint32_t i = 0; i < roster.count; i++) {
		const struct lb_roster_node *before = tables_node(t, all[i].vtep_be);

		node_make(t, &all[i], &nodes[i]);
		node_of(&nodes[i])->heard = before && __atomic_load_n(&before->heard, __ATOMIC_RELAXED);
	}
	tables_backend_down(&nodes[roster.own]); /* nothing is sent there */
	link_nodes(nodes, roster);
	head = head_of(nodes, roster.count);
	memcpy(&t->l->backends[roster.first], &head, sizeof(head));
	roster_publish(t, roster);
	if (old.first)
		tables_retire(t, &t->backends, old.first, old.count + 1U);
	return 0;
}

int tables_set_nodes(struct tables *t, const struct tables_node *others, uint32_t count)
{
	struct lb_roster roster = {0};
	struct tables_node *all;
	int err = 0;

	if (count >= LB_ROSTER_MAX)
		return -ENOSPC;
	all = sort_nodes(t->l->config->vtep_be, others, count, &roster);
	if (!all)
		return -ENOMEM;
	if (!is_in_force(t, all, roster))
		err = roster_replace(t, all, roster);
	free(all);
	return err ? err : tables_detour(t);
}
