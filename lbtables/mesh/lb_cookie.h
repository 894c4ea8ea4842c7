/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_COOKIE_H
#define FL_LBTABLES_MESH_LB_COOKIE_H
/*
 * SYN cookies at the backend node (RFC 4987 section 3.6). The node answers a SYN for its task, and makes no flow.
 * The cookie is that of the task's own listener, so the task's kernel accepts the ACK, and nothing is translated
 * afterwards.
 *
 * Invariant: the node sends a cookie only if the task's kernel would send one for this SYN, because its SYN queue is
 * full, and only with options that the listener has lately used (lb_listener.h). Every other SYN goes to the task.
 * A threshold that is too low therefore costs lookups, and changes no connection.
 */
#include "lbtables/mesh/lb_alias.h"
#include "lbtables/mesh/lb_family.h"
#include "lbtables/mesh/lb_roster.h"
#include "lbtables/packet/lb_answer6.h"
#include "lbtables/packet/lb_syn.h"
#include "lbtables/packet/lb_verdict.h"

enum {
	/* In lb_flood_second's seconds. */
	LB_COOKIE_HOLD_S = 2,  /* the rest of this second and the next */
	LB_COOKIE_AGE_S = 120, /* Linux takes a cookie for up to two minutes */
};

/* Differs once the coarse clock has ticked. */
lb_inline uint32_t lb_cookie_tick(uint64_t now_ns)
{
	return (uint32_t)(now_ns >> 20) + 1;
}

/* Whether to ask the task's kernel for a cookie for the next SYN. */
lb_inline bool lb_syn_guard_asks(const struct lb_syn_guard *guard, uint32_t threshold, uint64_t now_ns)
{
	const uint32_t now = lb_flood_second(now_ns);

	/* A busy task that is not flooded pays for one socket lookup per tick. */
	return (now < guard->over_until || (guard->second == now && guard->syns >= threshold)) &&
	       (now < guard->cookies_until || guard->calm_ms != lb_cookie_tick(now_ns));
}

/* Counts a SYN. CPUs may lose counts to each other, and stop writing at the threshold. */
lb_inline void lb_syn_guard_count(struct lb_syn_guard *guard, uint32_t threshold, uint64_t now_ns)
{
	const uint32_t now = lb_flood_second(now_ns);

	if (guard->second != now) {
		guard->second = now;
		guard->syns = 0;
	}
	if (guard->syns < threshold)
		guard->syns++;
	else
		lb_flood_note(&guard->over_until, now + LB_COOKIE_HOLD_S);
}

/* Addresses the listener in its family. One for IPv4 gets the MSS that lb_rewrite_request6 would leave. */
lb_inline void lb_cookie_ask6(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const struct lb_config *config = lb_env_config(env);
	struct lb_packet6 *p6 = lb_packet6(env);

	lb_family_choose(env, hook, a);
	if (!p6 || !config || (!p6->translated && lb_ask_by_ipv6(env, p6, a->task)))
		return;
	if (a->syn.mss > config->inner_mtu - LB_IP6_LEN - LB_TCP_MIN)
		a->syn.mss = (uint16_t)(config->inner_mtu - LB_IP6_LEN - LB_TCP_MIN);
}

/* Asks a->task's listener about the packet, under the client's own port: enum lb_cookie_status. */
lb_cold int lb_cookie_ask(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const struct lb_task *task = env && a ? lb_env_task(env, a->task) : (const struct lb_task *)0;
	struct lb_cookie_query *query;

	if (!task || !task->netns)
		return LB_COOKIE_DISABLED;
	if (LB_ENV_IPV6(env))
		lb_cookie_ask6(env, hook, a);
	query = &a->syn.query;
	query->version = LB_IP_PLAIN;
	query->client_be = a->saddr_be;
	query->task_be = task->addr_be;
	query->client_port_be = a->sport_be;
	query->port_be = a->port.target_port_be;
	query->offset = (LB_TCP_MIN + 4) / 4 << 4;
	query->flags = a->opening ? LB_TCP_SYN : LB_TCP_ACK;
	query->seq_be = a->opening ? lb_load32(a->syn.headers + LB_IP_MIN + LB_TCP_SEQ) : LB_BE32(a->seq);
	query->ack_seq_be = LB_BE32(a->ack_seq);
	query->mss_option_be = LB_BE32((uint32_t)LB_TCP_MSS << 16 | a->syn.mss);
	return lb_env_cookie(env, hook, task, query);
}

/* Is it known what the listener answers to these options? */
lb_inline bool lb_listener_knows(const struct lb_listener *listener, const struct lb_syn_guard *guard, uint32_t options,
				 uint32_t now)
{
	uint32_t known = 0;

#pragma GCC unroll 4
	for (uint32_t i = 0; i < LB_OPTIONS; i++)
		known |= (uint32_t)(((uint64_t)now - lb_read_once32(&listener->until[i])) >> 63) << i;
	if (now < guard->offset_until)
		known &= 1 << LB_OPTION_MSS;
	lb_barrier(); /* times before their values */
	return !((options | 1 << LB_OPTION_MSS) & ~known);
}

/* Notes the kernel's status in the guard, and writes the SYN-ACK into a->syn. 0: the task has to answer. */
lb_cold int lb_cookie_write(struct lb_env *env, struct lb_arrival *a, int status)
{
	struct lb_floods *floods = env ? lb_env_floods(env) : (struct lb_floods *)0;
	const struct lb_listener *listener;
	struct lb_syn_guard *guard;
	struct lb_packet6 *p6;
	uint32_t now, id;
	uint64_t now_ns;

	if (!floods || !a)
		return 0;
	now_ns = lb_env_now_ns(env);
	now = lb_flood_second(now_ns);
	guard = lb_syn_guard_of(floods, a->task);
	if (status != LB_COOKIE_YES) {
		lb_flood_note(&guard->calm_ms, lb_cookie_tick(now_ns));
		lb_flood_note(&guard->disabled_until, status == LB_COOKIE_NO ? 0 : now + LB_LISTENER_MEMORY_S);
		return 0;
	}
	lb_flood_note(&guard->cookies_until, now + LB_COOKIE_HOLD_S);
	p6 = lb_packet6(env);
	id = lb_listener_id(p6 && !p6->translated ? a->task | LB_LISTENER_IPV6 : a->task, a->port.target_port_be);
	listener = lb_listener_of(floods, id);
	if (listener->id != id || !lb_listener_knows(listener, guard, a->syn.options, now))
		return 0;
	lb_fence(env); /* pairs with lb_listener_update */
	lb_syn_answer(&a->syn, listener, lb_tcp_clock_ms(now_ns));
	if (p6)
		lb_make_syn_ack6(p6, &a->syn);
	return 1;
}

/* A retransmitted SYN and one that needs an alias go to the task. */
lb_inline bool lb_cookie_port_is_free(struct lb_env *env, struct lb_arrival *a)
{
	if (a->absent)
		return true;
	if (lb_flow_find(env, a) != LB_SEEK_NOTHING)
		return false;
	lb_barrier(); /* else clang 19 merges the next line into that search's loop, which Linux 6.1 then refuses */
	lb_alias_choose(env, a, 0);
	return lb_flow_seek(env, a) == LB_SEEK_NOTHING;
}

/* Linux answers no such SYN (RFC 1122 section 3.2.1.3). */
lb_inline bool lb_cookie_is_refused(const struct lb_arrival *a)
{
	const uint8_t first = (uint8_t)a->saddr_be;

	return !a->saddr_be || first == 127 || first >> 4 == 0xe || a->saddr_be == UINT32_MAX || (a->tcp_flags & LB_TCP_FIN);
}

/* Does the SYN-ACK go back through the entry node, as the task's replies do? */
lb_inline bool lb_cookie_is_tunnelled(const struct lb_config *config, const struct lb_arrival *a)
{
	return a->tunnel && !(a->port.flags & LB_PORT_DSR) && a->entry_vtep_be != config->vtep_be;
}

/* settings may be NULL. */
lb_inline uint32_t lb_cookie_threshold(const struct lb_settings *settings)
{
	return settings && settings->syn_cookies ? settings->syn_cookies : LB_SYN_COOKIES_DEFAULT;
}

/* Counts the SYN for a->task. False: it needs no cookie. */
lb_inline bool lb_cookie_is_due(struct lb_env *env, const struct lb_arrival *a)
{
	const uint32_t threshold = lb_cookie_threshold(lb_env_settings(env, a->port.ring));
	struct lb_floods *floods = lb_env_floods(env);
	struct lb_syn_guard *guard;
	uint64_t now_ns;
	bool due;

	if (!floods || threshold == LB_SYN_COOKIES_OFF)
		return false;
	guard = lb_syn_guard_of(floods, a->task);
	now_ns = lb_env_now_ns(env);
	due = lb_syn_guard_asks(guard, threshold, now_ns);
	lb_syn_guard_count(guard, threshold, now_ns);
	return due;
}

/* Reads the SYN. Of IPv6 the header's last 20 bytes stand in for an IPv4 header. 0: it is left to the task. */
lb_inline int lb_cookie_read(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	const uint32_t at = a->tunnel ? LB_OUTER_LEN + LB_ETH_LEN : LB_ETH_LEN;
	const struct lb_packet6 *p6 = lb_packet6(env);

	if (a->fragment_first || (p6 && p6->header != LB_IP6_LEN))
		return 0;
	return lb_syn_read(env, hook, &a->syn, p6 ? at + LB_IP6_GROWTH : at);
}

/* a->task is about to get a SYN. LB_COOKIE: a->syn has the answer. LB_OPEN: the task gets the SYN. */
lb_cold int lb_cookie_offer(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	int status;

	if (!env || !a || !lb_cookie_is_due(env, a) || !a->via || !a->port.ring || !lb_cookie_port_is_free(env, a))
		return LB_OPEN;
	if (lb_cookie_is_refused(a)) {
		a->reason = LB_REASON_DROP_MALFORMED;
		return LB_REFUSE;
	}
	if (!lb_cookie_read(env, hook, a))
		return LB_OPEN;
	status = lb_cookie_ask(env, hook, a);
	if (lb_cookie_write(env, a, status))
		return LB_COOKIE;
	if (status != LB_COOKIE_NO)
		lb_env_count(env, LB_REASON_SYN_COOKIE_DECLINED);
	return LB_OPEN;
}

/* Does the packet complete a handshake by a cookie of a->task's? Then it sets a->found. enum lb_found. */
lb_inline int lb_cookie_check(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_arrival *a)
{
	struct lb_floods *floods = lb_env_floods(env);
	const uint32_t until = floods ? lb_syn_guard_of(floods, a->task)->cookies_until : 0;

	if (!until || (a->tcp_flags & (LB_TCP_SYN | LB_TCP_ACK | LB_TCP_RST)) != LB_TCP_ACK ||
	    lb_flood_second(lb_env_now_ns(env)) >= until + LB_COOKIE_AGE_S)
		return LB_FOUND_NOT;
	lb_alias_choose(env, a, 0);
	if (lb_cookie_ask(env, hook, a) != LB_COOKIE_YES || lb_flow_seek(env, a) == LB_SEEK_TAKEN)
		return LB_FOUND_NOT;
	a->found = LB_FOUND_COOKIE;
	return LB_FOUND_COOKIE;
}

/* The verdict for LB_COOKIE. XDP leaves the SYN to tc while it knows no next hop towards the entry node. */
lb_inline void lb_cookie_verdict(struct lb_env *env, const struct lb_arrival *a, struct lb_verdict *v)
{
	const struct lb_config *config = lb_env_config(env);

	v->reason = LB_REASON_NOT_OURS;
	if (config && lb_cookie_is_tunnelled(config, a)) {
		if (!LB_ENV_RESOLVES) {
			v->backend = lb_roster_find(env, a->entry_vtep_be);
			v->template = lb_env_backend(env, v->backend);
			if (!v->backend || !v->template || lb_backend_kind(v->template) != LB_BACKEND_REMOTE)
				return;
		}
		v->vtep_be = a->entry_vtep_be;
		v->hash = (uint32_t)a->hash;
	}
	v->action = LB_SYN_ACK;
	v->reason = LB_REASON_SYN_COOKIE_SENT;
	v->daddr_be = a->saddr_be;
	v->tos = 0;
	v->l4_check = (uint16_t)(v->strip + (LB_ENV_IPV6(env) ? LB_IP6_LEN : LB_IP_MIN) + LB_TCP_CHECK);
	v->addr_diff = a->syn.pseudo_sum;
	v->port_diff = a->syn.tcp_sum;
}

/* The outer header of a tunnelled LB_SYN_ACK, with the Ethernet addresses of v->template if there is one. */
lb_inline void lb_cookie_outer(union lb_backend *outer, const struct lb_config *config, const struct lb_verdict *v,
			       uint32_t inner_length)
{
	lb_make_return(outer, config, v, inner_length);
	if (!v->template)
		return;
	lb_copy_mac(outer->t.dst, v->template->t.dst);
	lb_copy_mac(outer->t.src, v->template->t.src);
}
#endif
