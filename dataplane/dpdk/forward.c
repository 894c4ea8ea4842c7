// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/forward.h"

#include <rte_prefetch.h>

#include "dataplane/dpdk/direct.h"
#include "dataplane/dpdk/forward6.h"
#include "lbtables/ipv6/lb_uplink6.h"
#include "lbtables/lb_entry_fast.h"
#include "lbtables/lb_reorder.h"

enum { PREFETCH = 8 };

static inline void take_off(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done,
			    const struct lb_verdict *v)
{
	uint8_t *p = (uint8_t *)rte_pktmbuf_adj(m, v->strip);

	if (!p) {
		f->env.counters->no_room++;
		rte_pktmbuf_free(m);
		return;
	}
	forward_send_or_ask(f, m, v->daddr_be, done);
}

static inline void encapsulate(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done,
			       const struct lb_verdict *v)
{
	uint32_t inner_length = m->pkt_len;
	uint8_t *p = (uint8_t *)rte_pktmbuf_prepend(m, LB_OUTER_LEN);

	if (unlikely(!p)) {
		f->env.counters->no_room++;
		rte_pktmbuf_free(m);
		return;
	}
	lb_write_outer(p, v, inner_length);
	if (unlikely(v->unresolved))
		forward_send_or_ask(f, m, lb_load32(p + LB_ETH_LEN + 16), done);
	else
		done->out[done->out_count++] = m;
}

void forward_answer(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done, const struct lb_verdict *v)
{
	uint8_t *p;

	if (m->next) { /* the headers lie in the first segment, or there would be no verdict */
		rte_pktmbuf_free(m->next);
		m->next = NULL;
		m->nb_segs = 1;
		m->pkt_len = m->data_len;
	}
	p = (uint8_t *)rte_pktmbuf_prepend(m, LB_ICMP_ROOM);
	if (!p || m->data_len < LB_ICMP_FRAME) {
		f->env.counters->no_room++;
		rte_pktmbuf_free(m);
		return;
	}
	rte_pktmbuf_trim(m, (uint16_t)(m->data_len - LB_ICMP_FRAME));
	lb_write_icmp(p, v);
	done->out[done->out_count++] = m;
}

/* What becomes of a frame that the decision has been made about. */
static inline void carry_out(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done,
			     const struct lb_verdict *v)
{
	if (v->action == LB_PASS) { /* counted where it is decided again */
		done->kernel[done->kernel_count++] = m;
		return;
	}
	lb_env_count(&f->env, v->reason);
	if (likely(v->action == LB_ENCAP)) {
		encapsulate(f, m, done, v);
	} else if (v->action == LB_RETURN) {
		take_off(f, m, done, v);
	} else if (v->action == LB_ICMP) {
		forward_answer(f, m, done, v);
	} else {
		rte_pktmbuf_free(m);
	}
}

static __attribute__((noinline)) void decide(struct forwarder *f, struct rte_mbuf *m,
					     struct forwarded *done)
{
	struct lb_frame frame = forward_frame_of(m);
	struct lb_verdict v;

	if (f->env.tables->ipv6.config && lb_is_for_uplink6(f->env.tables->config, &frame)) {
		forward6(f, m, done);
		return;
	}
	if (f->leaves_fragments && lb_is_fragment_at(&frame, 0))
		lb_verdict_init(&v);
	else
		lb_uplink(&f->env, &frame, &v);
	carry_out(f, m, done, &v);
}

/* Room in front was looked for. */
static inline void encapsulate_fast(struct forwarder *f, struct rte_mbuf *m, const struct lb_fast *e)
{
	uint32_t length = m->pkt_len, offset = m->data_off - (uint32_t)LB_OUTER_LEN;
	uint8_t *p = (uint8_t *)m->buf_addr + offset;

	lb_env_count_backend(&f->env, e->backend, e->total, e->opening);
	lb_write_fast(p, e, length);
	m->data_off = (uint16_t)offset;
	m->data_len = (uint16_t)(m->data_len + LB_OUTER_LEN);
	m->pkt_len = length + LB_OUTER_LEN;
}

/* In two steps, so that the slots of some frames come from memory while others are looked at. The second goes in
 * order: a first fragment is decided on before its next. */
void forward_burst(struct forwarder *f, struct rte_mbuf **in, uint16_t count, struct forwarded *done)
{
	const struct lb_config *config = lb_env_config(&f->env);
	struct lb_fast fast[FORWARD_BURST];
	uint32_t encapsulated = 0;
	uint8_t reason;

	done->out_count = done->kernel_count = 0;
	if (unlikely(config && config->flags & LB_CONFIG_NEEDS_KERNEL)) {
		while (done->kernel_count < count)
			done->kernel[done->kernel_count++] = *in++;
		return;
	}
	if (f->env.director_counters && config)
		count = direct_burst(f, in, count, done);
	for (uint32_t i = 0; i < count && i < PREFETCH; i++)
		rte_prefetch0(rte_pktmbuf_mtod(in[i], void *));
	for (uint32_t i = 0; i < count; i++) {
		struct lb_frame frame = forward_frame_of(in[i]);

		if (i + PREFETCH < count)
			rte_prefetch0(rte_pktmbuf_mtod(in[i + PREFETCH], void *));
		fast[i].ring = NULL;
		if (likely(config && lb_is_for_node(&f->env, config, &frame, &reason)))
			lb_entry_fast_slot(&f->env, config, &frame, &fast[i]);
		if (likely(fast[i].ring))
			rte_prefetch0(&f->env.tables->slots[fast[i].slot]);
	}
	for (uint32_t i = 0; i < count; i++) {
		struct rte_mbuf *m = in[i];

		fast[i].template = NULL;
		if (likely(fast[i].ring))
			lb_entry_fast_backend(&f->env, m->pkt_len, &fast[i]);
		if (likely(fast[i].template && m->data_off >= LB_OUTER_LEN)) {
			encapsulate_fast(f, m, &fast[i]);
			done->out[done->out_count++] = m;
			encapsulated++;
		} else {
			decide(f, m, done);
		}
	}
	f->env.counters->reasons.packets[LB_REASON_ENTRY_REMOTE] += encapsulated;
}
