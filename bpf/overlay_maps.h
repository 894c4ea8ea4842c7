/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OVERLAY_MAPS_H
#define FL_BPF_OVERLAY_MAPS_H
/* The tables of overlay networks (lb_overlay_types.h). They take memory for what is in them alone.
 */
#include "lbtables/lb_vip.h"

#define FL_SPARSE(map_name, type, entries, key_type, value_type)                                   \
	FL_MAP(map_name, type, entries, key_type, value_type, BPF_F_NO_PREALLOC)

FL_SPARSE(fl_endpoints, BPF_MAP_TYPE_HASH, LB_ENDPOINTS_MAX, struct lb_endpoint_key,
	  struct lb_endpoint);
FL_SPARSE(fl_links, BPF_MAP_TYPE_HASH, LB_LINKS_MAX, uint32_t, struct lb_link);
FL_SPARSE(fl_members, BPF_MAP_TYPE_HASH, LB_MEMBERS_MAX, struct lb_member_key, uint32_t);
FL_SPARSE(fl_subnets, BPF_MAP_TYPE_LPM_TRIE, LB_SUBNETS_MAX, struct lb_subnet_key, uint32_t);
FL_MAP(fl_near, BPF_MAP_TYPE_ARRAY, LB_NEAR_WORDS, uint32_t, uint64_t, 0);

lb_inline uint64_t lb_env_near(struct lb_env *env, uint32_t word)
{
	const uint64_t *bits = FL_LOOKUP(fl_near, word);

	(void)env;
	return bits ? *bits : 0;
}
lb_inline const uint32_t *lb_env_subnet(struct lb_env *env, const struct lb_subnet_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_subnets, key);
}
lb_inline const uint32_t *lb_env_member(struct lb_env *env, const struct lb_member_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_members, key);
}
lb_inline struct lb_endpoint *lb_env_endpoint(struct lb_env *env, const struct lb_endpoint_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_endpoints, key);
}
#endif
