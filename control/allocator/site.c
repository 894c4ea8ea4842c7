/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/allocator/site.h"

#include <errno.h>
#include <stdlib.h>

/* Of one node. More are ignored, so that a node cannot keep the leader busy. */
enum { REPORTED_MAX = 64, USES_MAX = 2 + 3 * REPORTED_MAX };

struct site_node {
	const char *id;
	const Fl__Node *node; /* held */
};

struct use {
	struct prefix prefix;
	enum site_level level;
};

static struct use address_use(ip_address address)
{
	return (struct use){{address, address, address_is_v4(address) ? 32 : 128}, SITE_ADDRESSES};
}

/* uses has room for USES_MAX. Returns their number. */
static size_t read_uses(const Fl__Node *node, struct use *uses)
{
	const Fl__NodeDescription *told = node->description;
	const char *const known[] = {node->status ? node->status->addr : NULL, told ? told->vtep : NULL};
	struct prefix prefix;
	ip_address address;
	size_t count = 0;
	uint8_t length;

	for (size_t i = 0; i < 2; i++)
		if (known[i] && !address_parse(known[i], &address))
			uses[count++] = address_use(address);
	for (size_t i = 0; told && i < told->n_addresses && i < REPORTED_MAX; i++) {
		if (address_parse_with_length(told->addresses[i], &address, &length) || prefix_parse(told->addresses[i], &prefix))
			continue;
		uses[count++] = address_use(address);
		uses[count++] = (struct use){prefix, SITE_SUBNETS};
	}
	for (size_t i = 0; told && i < told->n_routes && i < REPORTED_MAX; i++)
		if (!prefix_parse(told->routes[i], &prefix))
			uses[count++] = (struct use){prefix, SITE_ROUTES};
	return count;
}

static bool uses_the_same(const Fl__Node *a, const Fl__Node *b)
{
	struct use of_a[USES_MAX], of_b[USES_MAX];
	const size_t count = read_uses(a, of_a);
	bool same = count == read_uses(b, of_b);

	for (size_t i = 0; same && i < count; i++)
		same = of_a[i].level == of_b[i].level && of_a[i].prefix.first == of_b[i].prefix.first &&
		       of_a[i].prefix.last == of_b[i].prefix.last;
	return same;
}

int site_set_node(struct site *site, const char *id, const Fl__Node *node)
{
	struct site_node *known = id_map_remove(&site->nodes, id);

	site->stale |= !known || !node || !uses_the_same(known->node, node);
	if (known)
		store_object_release(known->node);
	free(known);
	if (!node)
		return 0;
	known = malloc(sizeof(*known));
	if (!known)
		return -ENOMEM;
	*known = (struct site_node){node->id, node};
	if (id_map_add(&site->nodes, known)) {
		free(known);
		return -ENOMEM;
	}
	store_object_hold(node);
	return 0;
}

static int compare_uses(const void *left, const void *right)
{
	const struct use *a = left, *b = right;

	return (a->prefix.first > b->prefix.first) - (a->prefix.first < b->prefix.first);
}

/* uses are sorted, and may overlap. */
static int fill(struct range_set *set, const struct use *uses, size_t count, enum site_level level)
{
	int rc = 0;

	range_set_clear(set);
	for (size_t i = 0; !rc && i < count; i++) {
		const struct prefix *prefix = &uses[i].prefix;
		const struct range *top = set->count ? &set->ranges[set->count - 1] : NULL;

		if (uses[i].level > level || (top && top->last >= prefix->last))
			continue;
		rc = range_set_take(set, top && top->last >= prefix->first ? top->last + 1 : prefix->first, prefix->last);
	}
	return rc;
}

int site_refresh(struct site *site)
{
	const struct site_node *known;
	struct use *uses = NULL;
	size_t count = 0, capacity = 0;
	int rc = 0;

	if (!site->stale)
		return 0;
	for (size_t slot = 0; (known = id_map_next(&site->nodes, &slot));) {
		if (count + USES_MAX > capacity) {
			struct use *more;

			capacity = 2 * capacity + USES_MAX;
			more = reallocarray(uses, capacity, sizeof(*uses));
			if (!more) {
				free(uses);
				return -ENOMEM;
			}
			uses = more;
		}
		count += read_uses(known->node, uses + count);
	}
	if (count)
		qsort(uses, count, sizeof(*uses), compare_uses);
	for (enum site_level level = SITE_ADDRESSES; !rc && level < SITE_LEVELS; level++)
		rc = fill(&site->used[level], uses, count, level);
	free(uses);
	site->stale = rc != 0;
	return rc;
}

void site_clear(struct site *site)
{
	struct site_node *known;

	for (size_t slot = 0; (known = id_map_next(&site->nodes, &slot));) {
		store_object_release(known->node);
		free(known);
	}
	id_map_clear(&site->nodes);
	for (size_t level = 0; level < SITE_LEVELS; level++)
		range_set_clear(&site->used[level]);
	site->stale = false;
}

enum site_level site_node_overlaps(const Fl__Node *node, const struct prefix *subnet, char text[ADDRESS_TEXT_SIZE])
{
	struct use uses[USES_MAX];
	const size_t count = read_uses(node, uses);
	const struct use *found = NULL;

	for (size_t i = 0; i < count; i++)
		if (uses[i].prefix.first <= subnet->last && subnet->first <= uses[i].prefix.last &&
		    (!found || uses[i].level < found->level))
			found = &uses[i];
	if (!found)
		return SITE_NOTHING;
	address_format(found->prefix.first, found->level == SITE_ADDRESSES ? -1 : found->prefix.length, text);
	return found->level;
}
