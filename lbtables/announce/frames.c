// SPDX-License-Identifier: BSD-2-Clause
/* Writes the frames that a tick has decided on. */
#include "lbtables/announce/internal.h"
#include "lbtables/write/address6.h"

/* At any rate of loss, a witness's one answer then comes alone in at most 1 of 17 rounds. */
enum { BURST_QUERIES = 16 };

struct output {
	const struct election *election;
	const struct lb_announced *entry;
	election_sender *send;
	void *context;
};

static const struct lb_announced6 *address6_of(const struct output *o)
{
	return &o->election->ipv6->addresses[o->entry - o->election->table->entries];
}

/* mac 0: to the destination that the frame has. */
static void emit(const struct output *o, uint8_t *frame, uint32_t length, uint64_t mac)
{
	if (mac)
		memcpy(frame, &mac, sizeof(o->entry->mac));
	o->send(o->context, o->entry->ifindex, frame, length);
}

static void emit_nd(const struct output *o, struct lb_addr6 target, struct lb_nd_message message, uint64_t mac)
{
	uint8_t frame[LB_ND_FRAME] = {0};
	const uint32_t length = lb_nd_write(frame, o->election->table, o->entry, target, &message, o->election->now_ms);

	emit(o, frame, length, mac);
}

static void send_tagged(const struct output *o, uint32_t term, bool announces)
{
	const struct election_address *a = ADDRESS_OF(o->election, o->entry);
	uint8_t frame[LB_ANNOUNCE_FRAME] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

	if (o->election->ipv6) {
		const struct lb_announced6 *address = address6_of(o);

		emit_nd(o, address->addr, announces ? lb_nd_announcement(address, term) : lb_nd_probe(address, term), 0);
		return;
	}
	lb_write_arp_request(frame, o->entry, announces ? o->entry->addr_be : 0);
	if (announces && (a->send & SEND_AS_REPLY)) { /* to the node itself, but all update their caches (RFC 826) */
		frame[LB_ETH_LEN + LB_ARP_OPERATION_LOW] = 2;
		memcpy(frame + LB_ETH_LEN + LB_ARP_TARGET_MAC, frame, sizeof(o->entry->mac));
		lb_store32(frame + LB_ETH_LEN + LB_ARP_TARGET, a->offer.source_be);
	}
	lb_write_tag(frame, o->election->table, o->entry, term, o->election->now_ms);
	emit(o, frame, sizeof(frame), 0);
}

/* An ordinary request. Its target must note the sender (RFC 826, RFC 4861 section 7.2.3), so it can serve as an announcement. */
static void ask_neighbour(const struct output *o, const struct witness_neighbour *neighbour, bool announces)
{
	uint8_t frame[LB_ANNOUNCE_FRAME] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

	if (o->election->ipv6) {
		const struct lb_addr6 target = address6_pack(&neighbour->address.in6);
		const struct lb_nd_message message = {.from = announces ? address6_of(o)->addr : address6_of(o)->source,
						      .to = neighbour->mac ? target : lb_nd_solicited_node(target),
						      .type = LB_ND_SOLICITATION};

		emit_nd(o, target, message, neighbour->mac);
		return;
	}
	lb_write_arp_request(frame, o->entry, announces ? o->entry->addr_be : ADDRESS_OF(o->election, o->entry)->offer.source_be);
	lb_store32(frame + LB_ETH_LEN + LB_ARP_TARGET, ip_address_to4(neighbour->address).s_addr);
	emit(o, frame, sizeof(frame), neighbour->mac);
}

static void ask_witness(const struct output *o, const struct witness *w, bool announces)
{
	ask_neighbour(o, &(struct witness_neighbour){w->address, w->is_sought ? 0 : w->mac}, announces);
}

static void send_messages(const struct output *o, uint32_t term, uint16_t send)
{
	const struct election *e = o->election;
	const struct lb_query query = queries_make(e, o->entry, e->now_ms);
	const uint64_t holder_mac = is_recent(e, o->entry->holder_ms, DEAD_MS) ? o->entry->holder_mac : 0;
	uint8_t frame[LB_ANNOUNCE_FRAME] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

	lb_copy_mac(frame + LB_ETH_SOURCE, o->entry->mac);
	lb_store16(frame + LB_ETH_TYPE, LB_ETHERTYPE_MESSAGE_BE);
	frame[LB_MESSAGE_FAMILY] = e->ipv6 ? 6 : 4;
	lb_addr6_store(frame + LB_MESSAGE_ADDRESS, e->ipv6 ? address6_of(o)->addr : lb_heard_address4(o->entry->addr_be));
	if (term) {
		lb_store32(frame + LB_MESSAGE_INDEX, LB_BE32((uint32_t)e->facts.revision.index));
		lb_store32(frame + LB_MESSAGE_DIGEST, LB_BE32(e->facts.revision.digest));
	} else {
		lb_store32(frame + LB_MESSAGE_HOLDER_AGE, LB_BE32(query.holder_age_ms));
		lb_store32(frame + LB_MESSAGE_COPIES_AGE, LB_BE32(query.copies_age_ms));
		frame[LB_MESSAGE_FLAGS] = query.flags;
		frame[LB_MESSAGE_HANDICAP] = query.handicap;
	}
	lb_write_tag(frame, e->table, o->entry, term, e->now_ms);
	emit(o, frame, sizeof(frame), send & SEND_BROADCAST ? 0 : holder_mac);
	if (!(send & SEND_BURST))
		return;
	for (int i = 1; i < BURST_QUERIES; i++)
		emit(o, frame, sizeof(frame), holder_mac);
}

static void send_for_address(const struct output *o)
{
	const struct election_address *a = ADDRESS_OF(o->election, o->entry);
	const uint32_t term = a->send & SEND_NO_TERM ? 0 : lb_read_once32(&o->entry->term);
	const bool announces = term && (a->send & SEND_ANNOUNCEMENT); /* the kernel may have yielded since the tick */
	const struct witness *router = a->link->router;

	if (announces)
		send_tagged(o, term, true);
	if (announces && (a->send & SEND_TO_ROUTER) && router)
		ask_witness(o, router, true);
	if (term && (a->send & SEND_TO_NEIGHBOURS))
		for (uint32_t i = a->holder.telling; i < a->holder.told; i++)
			ask_neighbour(o, &a->link->neighbours[i], true);
	if (a->send & SEND_PROBE)
		send_tagged(o, term, false);
	if (a->send & (SEND_BROADCAST | SEND_QUERY))
		send_messages(o, term, a->send);
}

static void send_for_link(struct output *o, const struct witness_link *link)
{
	FOR_EACH_ENTRY (o->election, entry) {
		if (entry->ifindex != link->ifindex)
			continue;
		o->entry = entry;
		if (link->probed)
			ask_witness(o, link->probed, false);
		if (link->retried && link->retried != link->probed)
			ask_witness(o, link->retried, false);
		return;
	}
}

/* The witnesses' probes go first, so that a link that has just come back carries the queries too. */
void election_send(const struct election *e, election_sender *send, void *context)
{
	struct output o = {.election = e, .send = send, .context = context};

	for (uint32_t i = 0; i < e->link_count; i++)
		send_for_link(&o, &e->links[i]);
	FOR_EACH_ENTRY (e, entry) {
		o.entry = entry;
		if (ADDRESS_OF(e, entry)->send)
			send_for_address(&o);
	}
}
