// SPDX-License-Identifier: BSD-2-Clause
#define LB_ENV_HAS_IPV6 1
#include "dataplane/dpdk/forward6.h"

#include "dataplane/dpdk/forward.h"
#include "lbtables/ipv6/lb_fast6.h"

static void drop_for_room(struct forwarder *f, struct rte_mbuf *m)
{
	f->env.counters->no_room++;
	rte_pktmbuf_free(m);
}

static void encapsulate(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done, const struct lb_verdict *v)
{
	const uint32_t inner_length = m->pkt_len;
	uint8_t *p = (uint8_t *)rte_pktmbuf_prepend(m, LB_OUTER_LEN);

	if (!p) {
		drop_for_room(f, m);
		return;
	}
	lb_write_outer(p, v, inner_length);
	lb_write_inner_ipv6(p);
	if (v->unresolved)
		forward_send_or_ask(f, m, lb_load32(p + LB_AT_IP + LB_IP_DADDR), done);
	else
		done->out[done->out_count++] = m;
}

static void return_to_client(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done)
{
	if (rte_pktmbuf_adj(m, LB_OUTER_LEN))
		forward_send_by(f, m, next_hops_find6(f->next_hops, &f->env.packet6.client), NEXT_HOP_IPV6, done);
	else
		drop_for_room(f, m);
}

static void answer(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done, const struct lb_verdict *v)
{
	const struct lb_front *front = &f->env.packet6.front;
	struct lb_frame frame = forward_frame_of(m);
	uint8_t *p;

	if (m->next || !lb_make_icmp6(&f->env, &frame, LB_ETH_LEN, lb_icmp6_kind(v->icmp_type, v->icmp_code), v->icmp_mtu) ||
	    !(p = (uint8_t *)rte_pktmbuf_prepend(m, (uint16_t)(front->length - front->replaces)))) {
		drop_for_room(f, m);
		return;
	}
	memcpy(p, frame.data, LB_ETH_LEN);
	lb_swap_macs(p);
	memcpy(p + LB_ETH_LEN, front->bytes, front->length);
	rte_pktmbuf_trim(m, (uint16_t)(m->data_len - LB_ETH_LEN - front->length));
	done->out[done->out_count++] = m;
}

static __attribute__((noinline)) void decide(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done)
{
	struct lb_frame frame = forward_frame_of(m);
	const bool tunnelled = !lb_is_ipv6_frame(&frame);
	struct lb_verdict v;

	lb_verdict_init(&v);
	lb_uplink6_parse(&f->env, &frame, &frame, tunnelled);
	if (tunnelled || !f->leaves_fragments || !f->env.packet6.fragment_be)
		lb_uplink6_begin(&f->env, f->env.tables->config, &frame, tunnelled, &v);
	if (v.action == LB_PASS) { /* counted where it is decided again */
		done->kernel[done->kernel_count++] = m;
		return;
	}
	lb_env_count(&f->env, v.reason);
	if (v.action == LB_ENCAP)
		encapsulate(f, m, done, &v);
	else if (v.action == LB_RETURN)
		return_to_client(f, m, done);
	else if (v.action == LB_ICMP)
		answer(f, m, done, &v);
	else
		rte_pktmbuf_free(m);
}

void forward6(struct forwarder *f, struct rte_mbuf *m, struct forwarded *done)
{
	const struct lb_frame frame = forward_frame_of(m);
	struct lb_fast fast = {0};

	if (lb_is_ipv6_frame(&frame))
		lb_entry_fast6(&f->env, f->env.tables->config, &frame, &fast);
	if (!fast.template || m->data_off < LB_OUTER_LEN) {
		decide(f, m, done);
		return;
	}
	lb_env_count_backend(&f->env, fast.backend, fast.total, fast.opening);
	lb_env_count(&f->env, LB_REASON_ENTRY_REMOTE);
	lb_write_fast6((uint8_t *)rte_pktmbuf_prepend(m, LB_OUTER_LEN), &fast, frame.length);
	done->out[done->out_count++] = m;
}
