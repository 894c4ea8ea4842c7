/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VIP_MAPS_H
#define FL_BPF_VIP_MAPS_H
/* The accessors of lb_vip_flow.h. */
#include "bpf/vip_counts.h"
#include "lbtables/overlay/lb_vip_flow.h"

/* After lb_vip_translate. */
lb_inline void fl_vip_count_flow(const struct lb_vip_query *q)
{
	if (q->scheduled && q->result == LB_VIP_TRANSLATED)
		fl_vip_count(q->vni_be, q->key.tuple.daddr_be, q->to.daddr_be);
}

lb_inline struct lb_link *lb_env_link(struct lb_env *env, uint32_t ifindex)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_links, &ifindex);
}
lb_inline struct lb_vip_entry *lb_env_vip_entry(struct lb_env *env, const struct lb_vip_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_vip_flows, key);
}
lb_inline int lb_env_vip_put(struct lb_env *env, const struct lb_vip_key *key, const struct lb_vip_entry *entry, bool is_new)
{
	(void)env;
	return (int)bpf_map_update_elem(&fl_vip_flows, key, entry, is_new ? BPF_NOEXIST : BPF_EXIST);
}
lb_inline void lb_env_vip_remove(struct lb_env *env, const struct lb_vip_key *key)
{
	(void)env;
	bpf_map_delete_elem(&fl_vip_flows, key);
}
lb_inline int lb_env_vip_enqueue(struct lb_env *env, const struct lb_vip_key *key)
{
	(void)env;
	return (int)bpf_map_push_elem(&fl_vip_queue, key, 0);
}
lb_inline int lb_env_vip_dequeue(struct lb_env *env, struct lb_vip_key *key)
{
	(void)env;
	return (int)bpf_map_pop_elem(&fl_vip_queue, key);
}
lb_inline uint32_t *lb_env_vip_direct(struct lb_env *env, uint32_t slot)
{
	(void)env;
	return FL_LOOKUP(fl_vip_direct, slot);
}
#endif
