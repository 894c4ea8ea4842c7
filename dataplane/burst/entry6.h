/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_ENTRY6_H
#define FL_DATAPLANE_BURST_ENTRY6_H
/* The decision on IPv6 clients. One file of a target includes it, with LB_ENV_HAS_IPV6. */
#include "lbtables/mesh/lb_fast6.h"
/* after the decision */
#include "dataplane/burst/stages.h"

static void answer(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	struct lb_frame frame;

	burst_strip(m, v->strip);
	frame = burst_frame_of(m);
	if (lb_make_icmp6(&f->env, &frame, LB_ETH_LEN, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu))
		burst_answer6(f, m, LB_ENV_TASKS && v->strip, v->reason, done);
	else
		burst_drop_for_room(f, m);
}

/* As in entry.h. */
static void reset_unknown(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	struct lb_frame frame;

	lb_env_count(&f->env, v->reason);
	burst_strip(m, v->strip);
	frame = burst_frame_of(m);
	if (lb_make_reset6(&f->env, &frame, LB_ETH_LEN))
		burst_answer6(f, m, true, v->reason, done);
	else
		burst_drop(m, v->reason);
}

static __attribute__((noinline)) void decide(struct forwarder *f, BURST_FRAME *m, struct forwarded *done)
{
	struct lb_frame frame = burst_frame_of(m);
	const bool tunnelled = !lb_is_ipv6_frame(&frame);
	struct lb_verdict v;

	lb_verdict_init(&v);
	lb_uplink6_parse(&f->env, &frame, &frame, tunnelled);
	if (tunnelled || !burst_leaves_fragments(f) || !f->env.packet6.fragment_be)
		lb_uplink6_begin(&f->env, f->env.tables->config, &frame, tunnelled, &v);
	if (LB_ENV_TASKS && v.action == LB_MISS) {
		lb_arrive(&f->env, &frame);
		lb_uplink_end(&f->env, &frame, &v);
	}
	if (LB_ENV_TASKS && v.action == LB_PASS && v.reason == LB_REASON_SEARCH_UNKNOWN) {
		reset_unknown(f, m, done, &v);
		return;
	}
	if (v.action == LB_PASS) {
		burst_pass(f, m, v.reason, 0, done);
		return;
	}
	lb_env_count(&f->env, v.reason);
	if (v.action == LB_ENCAP || v.action == LB_REENCAP)
		burst_encapsulate(f, m, done, &v);
	else if (v.action == LB_ICMP)
		answer(f, m, done, &v);
	else if (v.action != LB_RETURN)
		burst_drop(m, v.reason);
	else if (burst_strip(m, LB_OUTER_LEN))
		burst_send_by6(f, m, burst_find_hop6(f, &f->env.packet6.client), &f->env.packet6.client, v.reason, done);
	else
		burst_drop_for_room(f, m);
}

void BURST_NAME(entry6)(struct forwarder *f, BURST_FRAME *m, struct forwarded *done)
{
	const struct lb_frame frame = burst_frame_of(m);
	struct lb_fast fast = {0};

	if (lb_is_ipv6_frame(&frame))
		lb_entry_fast6(&f->env, f->env.tables->config, &frame, &fast);
	if (!fast.template || burst_headroom(m) < LB_OUTER_LEN) {
		decide(f, m, done);
		return;
	}
	lb_env_count_backend(&f->env, fast.backend, fast.total, fast.opening);
	lb_env_count(&f->env, LB_REASON_ENTRY_REMOTE);
	lb_write_fast6(burst_push(m, LB_OUTER_LEN), &fast, frame.length);
	burst_send(m, LB_REASON_ENTRY_REMOTE, done);
}
#endif
