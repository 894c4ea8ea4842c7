/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_TARGET_H
#define FL_DATAPLANE_DPDK_TARGET_H
/* The burst pipeline's operations on mbufs (dataplane/burst/README.md). */
#include <string.h>

#include "dataplane/dpdk/forward.h"

#define BURST_FRAME       struct rte_mbuf
#define BURST_NAME(stage) forward_##stage
#define BURST_DIRECTS6    0

static inline struct lb_frame burst_frame_of(const struct rte_mbuf *m)
{
	uint8_t *data = rte_pktmbuf_mtod(m, uint8_t *);

	return (struct lb_frame){.data = data, .end = data + m->data_len, .length = m->pkt_len};
}

static inline uint32_t burst_headroom(const struct rte_mbuf *m)
{
	return m->data_off;
}

static inline uint8_t *burst_push(struct rte_mbuf *m, uint32_t bytes)
{
	const uint32_t offset = m->data_off - bytes;

	m->data_off = (uint16_t)offset;
	m->data_len = (uint16_t)(m->data_len + bytes);
	m->pkt_len += bytes;
	return (uint8_t *)m->buf_addr + offset;
}

static inline uint8_t *burst_prepend(struct rte_mbuf *m, uint32_t bytes)
{
	return (uint8_t *)rte_pktmbuf_prepend(m, (uint16_t)bytes);
}

static inline uint8_t *burst_strip(struct rte_mbuf *m, uint32_t bytes)
{
	return (uint8_t *)rte_pktmbuf_adj(m, (uint16_t)bytes);
}

static inline bool burst_cut(struct rte_mbuf *m, uint32_t length)
{
	if (m->data_len < length)
		return false;
	rte_pktmbuf_free(m->next);
	m->next = NULL;
	m->nb_segs = 1;
	m->pkt_len = m->data_len = (uint16_t)length;
	return true;
}

static inline void burst_send(struct rte_mbuf *m, uint8_t reason, struct forwarded *done)
{
	(void)reason;
	done->out[done->out_count++] = m;
}

/* The kernel decides again, and counts the frame. */
static inline void burst_pass(struct forwarder *f, struct rte_mbuf *m, uint8_t reason, uint16_t mtu, struct forwarded *done)
{
	(void)f, (void)reason, (void)mtu;
	done->kernel[done->kernel_count++] = m;
}

static inline void burst_drop(struct rte_mbuf *m, uint8_t reason)
{
	(void)reason;
	rte_pktmbuf_free(m);
}

static inline void burst_drop_for_room(struct forwarder *f, struct rte_mbuf *m)
{
	f->env.counters->no_room++;
	rte_pktmbuf_free(m);
}

static inline bool burst_has_kernel(const struct forwarder *f)
{
	return f->has_kernel;
}

static inline bool burst_leaves_fragments(const struct forwarder *f)
{
	return f->leaves_fragments;
}

static inline const struct next_hop *burst_find_hop(struct forwarder *f, uint32_t addr_be)
{
	return next_hops_find(f->next_hops, addr_be);
}

static inline const struct next_hop *burst_find_hop6(struct forwarder *f, const struct lb_addr6 *addr)
{
	return next_hops_find6(f->next_hops, addr);
}

static inline const struct next_hop *burst_find_server_hop(struct forwarder *f, uint32_t addr_be)
{
	return burst_find_hop(f, addr_be);
}

/* Without a hop the frame waits, and gets its first twelve bytes from the resolver. */
static inline void burst_send_by(struct forwarder *f, struct rte_mbuf *m, const struct next_hop *hop, uint32_t addr_be,
				 uint8_t reason, struct forwarded *done)
{
	if (!hop) {
		f->env.counters->no_next_hop++;
		f->ask(f->ask_context, addr_be, m);
		return;
	}
	memcpy(rte_pktmbuf_mtod(m, void *), hop->dst, 12); /* and src */
	burst_send(m, reason, done);
}

static inline void burst_send_by6(struct forwarder *f, struct rte_mbuf *m, const struct next_hop *hop, const struct lb_addr6 *addr,
				  uint8_t reason, struct forwarded *done)
{
	(void)addr;
	burst_send_by(f, m, hop, NEXT_HOP_IPV6, reason, done);
}

/* Has the next hop looked up for later frames, by an empty one. A client behind another interface never gets one, so
 * an address is asked for only once in a tick. */
static inline void burst_ask_for_later(struct forwarder *f, const struct rte_mbuf *m, uint32_t addr_be)
{
	const uint64_t question = f->env.now_ns >> LB_TICK_SHIFT << 32 | addr_be;
	uint64_t *last = &f->asked[(addr_be * 0x9e3779b1U >> 16) % FORWARD_ASKED];
	struct rte_mbuf *empty = *last == question ? NULL : rte_pktmbuf_alloc(m->pool);

	*last = question;
	if (empty)
		f->ask(f->ask_context, addr_be, empty);
}
#endif
