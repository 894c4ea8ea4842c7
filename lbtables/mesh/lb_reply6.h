/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_REPLY6_H
#define FL_LBTABLES_MESH_LB_REPLY6_H
/* lb_reply for IPv6 clients. LB_ENV_IPV6 holds throughout. Neighbour discovery is the kernel's. */
#include "lbtables/mesh/lb_reply.h"

/* For an IPv6 frame, after lb_parse6. */
lb_inline void lb_reply6(struct lb_env *env, const struct lb_frame *frame, uint32_t ifindex, struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);
	const struct lb_packet6 *p6 = lb_packet6(env);
	const struct lb_addr6 *addr;
	const struct lb_task *task;
	uint32_t task_id;
	struct lb_ip p;

	*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_NOT_OURS};
	if (!config || !p6 ||
	    lb_parse_ip6(p6, &p, frame->data + LB_AT_IP, frame->end, frame->length - LB_ETH_LEN, true) != LB_PARSED_OK)
		return;
	task_id = lb_index_find(env, config, lb_address6_key(config, p6->frontend), LB_INDEX_TASK_ADDR6);
	task = lb_env_task(env, task_id);
	addr = lb_env_task6(env, task_id);
	if (!task_id || !task || !addr || task->ifindex != ifindex || !lb_addr6_equal(lb_addr6_read(addr), p6->frontend) ||
	    lb_parse_ports6(p6, &p, frame->end) != LB_PARSED_OK)
		return;
	p.saddr_be = task_id; /* keeps the fragments of different tasks apart */
	if (p.tcp_flags & LB_TCP_SYN)
		lb_listener_learn(env, &p, frame->end, task_id | LB_LISTENER_IPV6);
	if (p.fragment_later)
		lb_reply_fragment(env, frame, &p, v);
	else
		lb_reply_packet(env, config, frame, &p, task_id, v);
}

/* Has lb_reply left this IPv4 frame to the kernel although it may be for an IPv6 client? Then the target calls lb_reply
 * again, with LB_ENV_IPV6, and lb_to_ipv6 for what that sends on. */
lb_inline bool lb_is_for_pseudo(const struct lb_frame *frame)
{
	return frame->data + LB_AT_L4 <= frame->end && lb_load16(frame->data + LB_ETH_TYPE) == LB_ETHERTYPE_IPV4_BE &&
	       lb_is_pseudo(lb_load32(frame->data + LB_AT_IP + LB_IP_DADDR));
}
#endif
