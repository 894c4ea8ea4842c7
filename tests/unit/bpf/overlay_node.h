/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_OVERLAY_NODE_H
#define FL_TESTS_UNIT_BPF_OVERLAY_NODE_H
/* The node of bpf_node.h on the networks of overlay_bed.h. */
#include "tests/unit/bpf/bpf_node.h"
#include "tests/unit/lbtables/overlay_bed.h"

static inline void overlay_node_fill(struct bpf_node *b, const struct node *host,
				     const struct bed *bed)
{
	bpf_node_fill(b, &host->tables);
	for (int i = 0; i < BED_ENDPOINTS; i++)
		bpf_map_update_elem(bpf_map__fd(b->tc->maps.fl_endpoints), &bed->endpoints[i].key,
				    &bed->endpoints[i].endpoint, BPF_ANY);
	for (int i = 0; i < BED_LINKS; i++)
		bpf_map_update_elem(bpf_map__fd(b->tc->maps.fl_links), &bed->links[i].ifindex,
				    &bed->links[i].link, BPF_ANY);
}
#endif
