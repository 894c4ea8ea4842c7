/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_TARGET_H
#define FL_DATAPLANE_USER_TARGET_H
/* The burst pipeline's operations on the caller's frames (dataplane/burst/README.md). */
#include "dataplane/user/worker.h"

#define BURST_FRAME            struct fairlead_frame
#define BURST_NAME(stage)      user_##stage
#define BURST_DIRECTS6         1
#define LB_ENV_HANDS_PICKS     1
#define LB_ENV_OLD_GROUPS(env) ((env)->old_groups)

struct forwarded; /* each frame holds its own result */

static inline struct lb_frame burst_frame_of(const struct fairlead_frame *m)
{
	return (struct lb_frame){.data = m->data, .end = m->data + m->length, .length = m->length};
}

static inline uint32_t burst_headroom(const struct fairlead_frame *m)
{
	return m->headroom;
}

static inline uint8_t *burst_push(struct fairlead_frame *m, uint32_t bytes)
{
	m->length += bytes;
	m->headroom -= bytes;
	return m->data -= bytes;
}

static inline uint8_t *burst_prepend(struct fairlead_frame *m, uint32_t bytes)
{
	return m->headroom >= bytes ? burst_push(m, bytes) : NULL;
}

static inline uint8_t *burst_strip(struct fairlead_frame *m, uint32_t bytes)
{
	if (m->length < bytes)
		return NULL;
	m->length -= bytes;
	m->headroom += bytes;
	return m->data += bytes;
}

static inline bool burst_cut(struct fairlead_frame *m, uint32_t length)
{
	if (m->length < length)
		return false;
	m->length = length;
	return true;
}

static inline void set_verdict(struct fairlead_frame *m, enum fairlead_verdict verdict, uint8_t reason)
{
	m->verdict = (uint8_t)verdict;
	m->reason = reason;
}

static inline void burst_send(struct fairlead_frame *m, uint8_t reason, struct forwarded *done)
{
	(void)done;
	set_verdict(m, FAIRLEAD_SEND, reason);
}

static inline void burst_pass(struct forwarder *f, struct fairlead_frame *m, uint8_t reason, uint16_t mtu, struct forwarded *done)
{
	(void)done;
	if (reason != LB_REASON_NOT_OURS)
		lb_env_count(&f->env, reason);
	m->mtu = mtu;
	set_verdict(m, reason == LB_REASON_ENTRY_CUT ? FAIRLEAD_SPLIT : FAIRLEAD_PASS, reason);
}

static inline void burst_drop(struct fairlead_frame *m, uint8_t reason)
{
	set_verdict(m, FAIRLEAD_DROP, reason);
}

static inline void burst_drop_for_room(struct forwarder *f, struct fairlead_frame *m)
{
	f->env.counters->no_room++;
	burst_drop(m, LB_REASON_DROP_HEADROOM);
}

static inline bool burst_has_kernel(const struct forwarder *f)
{
	(void)f;
	return false;
}

static inline bool burst_leaves_fragments(const struct forwarder *f)
{
	return burst_has_kernel(f);
}

static inline const struct next_hop *find_hop(struct forwarder *f, struct route_key destination)
{
	f->hop.route = routes_find(&f->user->routes, &destination);
	return f->hop.route & ROUTE_HAS_MAC ? &f->hop : NULL;
}

static inline const struct next_hop *burst_find_hop(struct forwarder *f, uint32_t addr_be)
{
	return find_hop(f, route_key_of4(addr_be));
}

static inline const struct next_hop *burst_find_hop6(struct forwarder *f, const struct lb_addr6 *addr)
{
	return find_hop(f, route_key_of6(*addr));
}

/* The writer has put each usable route into the server's entry. */
static inline const struct next_hop *burst_find_server_hop(struct forwarder *f, uint32_t addr_be)
{
	(void)f, (void)addr_be;
	return NULL;
}

static inline void burst_ask_for_later(struct forwarder *f, const struct fairlead_frame *m, uint32_t addr_be)
{
	(void)f, (void)m, (void)addr_be;
}

/* address: 4 or 16 bytes. */
static inline void send_by(struct forwarder *f, struct fairlead_frame *m, const struct next_hop *hop, const void *address,
			   enum fairlead_family family, uint8_t reason)
{
	static const uint64_t no_mac;

	memcpy(m->data, hop ? &hop->route : &no_mac, LB_ETH_SOURCE);
	memcpy(m->data + LB_ETH_SOURCE, f->user->options.mac, sizeof(f->user->options.mac));
	set_verdict(m, hop ? FAIRLEAD_SEND : FAIRLEAD_RESOLVE, reason);
	if (hop)
		return;
	m->next_hop = (struct fairlead_address){.family = family};
	memcpy(m->next_hop.bytes, address, family == FAIRLEAD_IPV6 ? sizeof(struct lb_addr6) : sizeof(uint32_t));
}

static inline void burst_send_by(struct forwarder *f, struct fairlead_frame *m, const struct next_hop *hop, uint32_t addr_be,
				 uint8_t reason, struct forwarded *done)
{
	(void)done;
	send_by(f, m, hop, &addr_be, FAIRLEAD_IPV4, reason);
}

static inline void burst_send_by6(struct forwarder *f, struct fairlead_frame *m, const struct next_hop *hop,
				  const struct lb_addr6 *addr, uint8_t reason, struct forwarded *done)
{
	(void)done;
	send_by(f, m, hop, addr, FAIRLEAD_IPV6, reason);
}
#endif
