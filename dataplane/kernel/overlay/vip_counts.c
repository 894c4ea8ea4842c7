// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/overlay/vip_counts.h"

#include <bpf/bpf.h>
#include <errno.h>

enum { BATCH = 256 };

void vip_counts_each(int map, dp_vip_visitor *each, void *context)
{
	struct lb_member_key keys[BATCH];
	uint64_t values[BATCH];
	uint32_t position = 0;
	bool more = map >= 0;

	for (void *from = NULL; more; from = &position) {
		uint32_t count = BATCH;

		more = !bpf_map_lookup_batch(map, from, &position, keys, values, &count, NULL);
		if (!more && errno != ENOENT) /* which is the table's end */
			return;
		for (uint32_t i = 0; i < count; i++)
			each(context, &keys[i], values[i]);
	}
}

struct pruning {
	int map;
	const struct mirror *endpoints;
};

static void prune(void *context, const struct lb_member_key *key, uint64_t connections)
{
	const struct pruning *p = context;
	const struct lb_endpoint *vip = mirror_find(p->endpoints, &key->vip);
	const struct lb_endpoint *task = mirror_find(p->endpoints, &(struct lb_endpoint_key){key->vip.vni_be, key->index_be});

	(void)connections;
	if (!vip || vip->kind != LB_ENDPOINT_VIP || !task ||
	    (task->kind != LB_ENDPOINT_HERE && task->kind != LB_ENDPOINT_ELSEWHERE))
		bpf_map_delete_elem(p->map, key);
}

void vip_counts_prune(int map, const struct mirror *endpoints)
{
	vip_counts_each(map, prune, &(struct pruning){map, endpoints});
}
