/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_ENV_H
#define FL_BPF_IPV6_ENV_H
/* The accessors of lb_env6.h over BPF maps. */
lb_inline bool lb_env_is_ipv6(struct lb_env *env)
{
	(void)env;
	return true;
}
lb_inline struct lb_packet6 *lb_env_packet6(struct lb_env *env)
{
	(void)env;
	return FL_CPU(packet6);
}
lb_inline struct lb_config6 *lb_env_config6(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_config6, 0);
}
lb_inline const struct lb_address6 *lb_env_address6(struct lb_env *env, uint32_t id)
{
	(void)env;
	return FL_LOOKUP(fl_addresses6, id);
}
lb_inline const struct lb_addr6 *lb_env_task6(struct lb_env *env, uint32_t task)
{
	(void)env;
	return FL_LOOKUP(fl_tasks6, task);
}
lb_inline const struct lb_settings6 *lb_env_settings6(struct lb_env *env, uint32_t ring)
{
	(void)env;
	return FL_LOOKUP(fl_settings6, ring);
}
lb_inline const struct lb_spilled6 *lb_env_spill6_get(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env;
	return bpf_map_lookup_elem(&fl_spill6, key);
}
lb_inline int lb_env_spill6_put(struct lb_env *env, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	(void)env;
	return (int)bpf_map_update_elem(&fl_spill6, key, flow, BPF_ANY);
}
lb_inline int lb_env_spill6_remove(struct lb_env *env, const struct lb_spill_key *key)
{
	(void)env;
	return (int)bpf_map_delete_elem(&fl_spill6, key);
}
/* Its length is not set. */
lb_inline struct lb_frame lb_env_frame(struct lb_env *env, LB_ENV_HOOK *hook)
{
	(void)env;
	return (struct lb_frame){(uint8_t *)(long)hook->data, (uint8_t *)(long)hook->data_end, 0};
}
#endif
