/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_BURST_ENTRY_H
#define FL_DATAPLANE_BURST_ENTRY_H
/* A burst through the forwarding decision: the fast path first. One file of a target includes it. */
#include "lbtables/mesh/lb_entry_fast.h"
#include "lbtables/mesh/lb_uplink6.h"
#include "lbtables/packet/lb_reorder.h"
/* after the decision */
#include "dataplane/burst/stages.h"

enum { PREFETCH = 8 };

/* A search has found the connection nowhere. BPF leaves its reset to the kernel, which this target lacks. */
static void reset_unknown(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	struct lb_frame frame;
	struct lb_ip p;

	lb_env_count(&f->env, v->reason);
	burst_strip(m, v->strip);
	frame = burst_frame_of(m);
	if (lb_parse_ip(&p, frame.data + LB_AT_IP, frame.end, frame.length - LB_ETH_LEN) != LB_PARSED_OK ||
	    p.ip[0] != LB_IP_PLAIN || p.fragment_first || !burst_cut(m, LB_RESET_FRAME)) {
		burst_drop(m, v->reason);
		return;
	}
	lb_write_reset(frame.data, &p);
	burst_send_to(f, m, p.saddr_be, v->reason, done);
}

static inline void carry_out(struct forwarder *f, BURST_FRAME *m, struct forwarded *done, const struct lb_verdict *v)
{
	if (LB_ENV_TASKS && v->action == LB_PASS && v->reason == LB_REASON_SEARCH_UNKNOWN) {
		reset_unknown(f, m, done, v);
		return;
	}
	if (v->action == LB_PASS) {
		burst_pass(f, m, v->reason, v->icmp_mtu, done);
		return;
	}
	lb_env_count(&f->env, v->reason);
	if (burst_likely(v->action == LB_ENCAP || v->action == LB_REENCAP))
		burst_encapsulate(f, m, done, v);
	else if (v->action == LB_ICMP)
		burst_answer(f, m, done, v);
	else if (v->action != LB_RETURN)
		burst_drop(m, v->reason);
	else if (burst_strip(m, v->strip))
		burst_send_to(f, m, v->daddr_be, v->reason, done);
	else
		burst_drop_for_room(f, m);
}

static __attribute__((noinline)) void decide(struct forwarder *f, BURST_FRAME *m, struct forwarded *done)
{
	struct lb_frame frame = burst_frame_of(m);
	struct lb_verdict v;

	if (f->env.tables->ipv6.config && lb_is_for_uplink6(f->env.tables->config, &frame)) {
		BURST_NAME(entry6)(f, m, done);
		return;
	}
	if (burst_leaves_fragments(f) && lb_is_fragment_at(&frame, 0))
		lb_verdict_init(&v);
	else
		lb_uplink(&f->env, &frame, &v);
	carry_out(f, m, done, &v);
}

/*
 * In two steps, so that the slots of some frames come from memory while others are looked at. The second goes in
 * order: a first fragment is decided on before its next. count <= BURST_MAX. It may overwrite in[].
 */
lb_inline void burst_run(struct forwarder *f, BURST_FRAME **in, uint16_t count, struct forwarded *done)
{
	const struct lb_config *config = lb_env_config(&f->env);
	struct lb_fast fast[BURST_MAX];
	uint32_t encapsulated = 0;
	uint8_t reason;

	if (f->env.director_counters && config)
		count = BURST_NAME(direct)(f, in, count, done);
	for (uint32_t i = 0; i < count && i < PREFETCH; i++)
		__builtin_prefetch(burst_frame_of(in[i]).data);
	for (uint32_t i = 0; i < count; i++) {
		struct lb_frame frame = burst_frame_of(in[i]);

		if (i + PREFETCH < count)
			__builtin_prefetch(burst_frame_of(in[i + PREFETCH]).data);
		fast[i].ring = NULL;
		if (burst_likely(config && lb_is_for_node(&f->env, config, &frame, &reason)))
			lb_entry_fast_slot(&f->env, config, &frame, &fast[i]);
		if (burst_likely(fast[i].ring))
			__builtin_prefetch(&f->env.tables->slots[fast[i].slot]);
	}
	for (uint32_t i = 0; i < count; i++) {
		BURST_FRAME *m = in[i];
		const uint32_t length = burst_frame_of(m).length;
		struct lb_fast *e = &fast[i];

		e->template = NULL;
		if (burst_likely(e->ring))
			lb_entry_fast_backend(&f->env, length, e);
		if (burst_likely(e->template && burst_headroom(m) >= LB_OUTER_LEN)) {
			uint8_t *p = burst_push(m, LB_OUTER_LEN);

			lb_env_count_backend(&f->env, e->backend, e->total, e->opening);
			lb_write_fast(p, e, length);
			burst_send(m, LB_REASON_ENTRY_REMOTE, done);
			encapsulated++;
		} else {
			decide(f, m, done);
		}
	}
	f->env.counters->reasons.packets[LB_REASON_ENTRY_REMOTE] += encapsulated;
}
#endif
