// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/policy_map.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { KEYS_MAX = 2 * LB_POLICIES_MAX }; /* old and new side by side */

static int longest_first(const void *a, const void *b)
{
	const struct lb_policy_key6 *x = a, *y = b;

	return x->bits != y->bits ? (x->bits < y->bits) - (x->bits > y->bits) : memcmp(x, y, sizeof(*x));
}

/* Longest first: a new prefix must not catch the addresses of a longer one that is still missing. */
static int write_lists(int fd, const struct policies *policies, const struct lb_policy_key6 *keys)
{
	struct lb_policy_list list;

	for (uint32_t i = 0; i < policies->count; i++) {
		if (i && !longest_first(&keys[i - 1], &keys[i]))
			continue;
		policies_list(policies, &keys[i], &list);
		if (bpf_map_update_elem(fd, &keys[i], &list, BPF_ANY))
			return -errno;
	}
	return 0;
}

/* Shortest first: an address must not fall back to another stale prefix. */
static int remove_stale(int fd, const struct lb_policy_key6 *keys, uint32_t count)
{
	struct lb_policy_key6 *stale = NULL, key = {0}; /* the trie for IPv4 writes only its front */
	uint32_t stale_count = 0;
	int err = 0;

	for (const void *last = NULL; stale_count < KEYS_MAX; last = &key) {
		if (bpf_map_get_next_key(fd, last, &key)) {
			err = errno == ENOENT ? 0 : -errno;
			break;
		}
		if (bsearch(&key, keys, count, sizeof(key), longest_first))
			continue;
		if (!stale)
			stale = calloc(KEYS_MAX, sizeof(*stale));
		if (!stale)
			return -ENOMEM;
		stale[stale_count++] = key;
	}
	if (stale)
		qsort(stale, stale_count, sizeof(*stale), longest_first);
	while (!err && stale_count--)
		err = bpf_map_delete_elem(fd, &stale[stale_count]) ? -errno : 0;
	free(stale);
	return err;
}

int policy_map_write(int fd, const struct policies *policies)
{
	struct lb_policy_key6 none = {0}, *keys;
	int err;

	if (!policies->count)
		return remove_stale(fd, &none, 0);
	keys = calloc(policies->count, sizeof(*keys));
	if (!keys)
		return -ENOMEM;
	for (uint32_t i = 0; i < policies->count; i++)
		keys[i] = policies->at[i].key;
	qsort(keys, policies->count, sizeof(*keys), longest_first);
	err = write_lists(fd, policies, keys);
	/* Also after a failure: stale prefixes may be what fills the trie. */
	if (err)
		(void)remove_stale(fd, keys, policies->count);
	else
		err = remove_stale(fd, keys, policies->count);
	free(keys);
	return err;
}

bool policy_map_covers(int fd, const struct lb_policy_flow *flow)
{
	const struct lb_policy_key6 key = policies_key((enum lb_direction)flow->direction, flow->remote_be, 32);
	struct lb_policy_list list;

	return !bpf_map_lookup_elem(fd, &key, &list) && lb_policy_covers(&list, flow);
}
