/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OVERLAY_MAPS_H
#define FL_BPF_OVERLAY_MAPS_H
/* The accessors of overlay networks' tables (lb_overlay_types.h). */
#include "bpf/env.h"
#include "lbtables/overlay/lb_vip.h"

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
