/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VIP_COUNTS_H
#define FL_BPF_VIP_COUNTS_H
/* The connections and UDP flows of this node's tasks to a virtual IP, by its member's address. The driver removes the
 * entries of tasks that are gone (dataplane/kernel/overlay/vip_counts.h). A full table counts no new member. */
#include "bpf/overlay_maps.h"

lb_global int fl_vip_count(uint32_t vni_be, uint32_t vip_be, uint32_t backend_be)
{
	const struct lb_member_key key = {{vni_be, vip_be}, backend_be};
	uint64_t *count = bpf_map_lookup_elem(&fl_vip_counts, &key);

	if (!count) {
		bpf_map_update_elem(&fl_vip_counts, &key, &(uint64_t){0}, BPF_NOEXIST);
		count = bpf_map_lookup_elem(&fl_vip_counts, &key);
	}
	if (count)
		__sync_fetch_and_add(count, 1);
	return 0;
}
#endif
