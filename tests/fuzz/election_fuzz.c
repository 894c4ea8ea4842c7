// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over the election's frames: ARP, neighbour discovery and the nodes' messages. They have no authentication. The
 * input (election_step.h) gives them to three simulated nodes that run both halves of the real election, while time passes.
 *
 * No frame makes a node a holder or changes its configuration, and one that it ignores changes no holder. Only a holder answers.
 * A node's own frames are well-formed and few. When the input has ended, each address soon has one holder again.
 */
#include <stddef.h>

#include "tests/fuzz/election_step.h"
#include "tests/fuzz/need.h"
#include "tests/fuzz/steps.h"

enum {
	RECOVERY_MS = 30000,
	STEADY_MS = 1000,
	/* In one tick, for each address: a burst of queries, some single frames, and a holder's solicitations. */
	FRAMES_MAX = (SITE_ADDRESSES + 1) * (16 + 5 + 64),
};

static struct {
	uint64_t at_ms;
	uint32_t count;
} sent[SITE_NODES];

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool has_type(const uint8_t *frame, uint16_t type_be)
{
	return lb_load16(frame + LB_ETH_TYPE) == type_be;
}

static void judge_own_frame(int node, const uint8_t *frame)
{
	NEED(lb_load_mac(frame + LB_ETH_SOURCE) == lb_load_mac(entry_of(node)->mac));
	if (has_type(frame, LB_ETHERTYPE_IPV6_BE))
		NEED(lb_nd_is_valid(frame) && lb_nd_length(frame) <= LB_ND_FRAME);
}

void tap_send(int from, const uint8_t *frame, uint32_t length)
{
	uint8_t padded[LB_ND_FRAME] = {0};

	NEED(length <= sizeof(padded));
	memcpy(padded, frame, length);
	judge_own_frame(from, padded);
	if (sent[from].at_ms != site.now_ms)
		sent[from].count = 0;
	sent[from].at_ms = site.now_ms;
	sent[from].count++;
	NEED(sent[from].count <= FRAMES_MAX);
	/* The simulator knows a station by the last byte of its MAC. */
	if ((frame[0] & 1) || (frame[5] < STATIONS && lb_load_mac(frame) == lb_load_mac(network_entry(frame[5], 0).mac)))
		real_send(from, frame, length);
}

/* -- a frame ------------------------------------------------------------------------------------ */

static struct family *family_for(int node, const uint8_t *frame)
{
	return network_is_partners(frame) ? &site.nodes[node].partner : &site.nodes[node].first;
}

/* As the filters of the kernel's programs. */
static bool reaches_program(const struct family *f, const uint8_t *frame)
{
	return has_type(frame, LB_ETHERTYPE_MESSAGE_BE) ||
	       has_type(frame, f->election.ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_ARP_BE);
}

/* As bpf/announce6.bpf.c, which copies whole options. */
static void prepare_nd(uint8_t *frame, bool mends)
{
	const uint32_t length = lb_nd_length(frame);
	const uint32_t copied = LB_ND_MAC_OPTION + (MAX(length, LB_ND_MAC_OPTION) - LB_ND_MAC_OPTION) / 8 * 8;

	if (copied < LB_ND_FRAME)
		memset(frame + copied, 0, LB_ND_FRAME - copied);
	if (!mends)
		return;
	lb_store16(frame + LB_ND_CHECKSUM, 0);
	lb_store16(frame + LB_ND_CHECKSUM, (uint16_t)~lb_nd_sum(frame));
}

/* Returns whether the node held any address before. */
static bool judge_entries(const struct lb_announce *table, const struct lb_announced *before, bool is_from_node)
{
	bool has_held = false;

	for (uint32_t i = 0; i < table->count; i++) {
		const struct lb_announced *entry = &table->entries[i];

		has_held |= before[i].term != 0;
		NEED(!memcmp(entry, &before[i], offsetof(struct lb_announced, term)));
		if (!is_from_node)
			NEED(!memcmp(entry, &before[i], offsetof(struct lb_announced, foreign_mac)));
		if (entry->term == before[i].term)
			continue;
		NEED(!entry->term && entry->holder_ms == site.now_ms);
		NEED(!lb_claim_wins(before[i].term, table->vtep_be, entry->holder_term, entry->holder_vtep_be));
	}
	return has_held;
}

static void receive(int node, const uint8_t *given, bool mends)
{
	struct family *f = family_for(node, given);
	const uint32_t heard_before = f->inbox_end;
	const struct lb_heard *heard = &f->inbox[heard_before % INBOX];
	struct lb_announced before[SITE_ADDRESSES + 1];
	uint8_t in[LB_ND_FRAME], frame[LB_ND_FRAME];
	bool answers, is_heard, has_held;

	if (!site.nodes[node].is_powered || !reaches_program(f, given))
		return;
	memcpy(in, given, sizeof(in));
	if (has_type(in, LB_ETHERTYPE_IPV6_BE))
		prepare_nd(in, mends);
	memcpy(frame, in, sizeof(in));
	memcpy(before, f->table.entries, sizeof(before));
	answers = node_receive(node, frame);
	is_heard = f->inbox_end != heard_before;
	NEED(!is_heard || heard->entry < f->table.count);
	has_held = judge_entries(&f->table, before, is_heard && heard->kind >= LB_HEARD_NODE);
	if (!answers) {
		NEED(!memcmp(frame, in, sizeof(in)));
		return;
	}
	NEED(has_held);
	judge_own_frame(node, frame);
	if (has_type(in, LB_ETHERTYPE_IPV6_BE) && lb_nd_readdress(&f->table6, in))
		NEED(lb_nd_is_valid(in));
}

/* The frame ends where its allocation does. */
static void receive_cut(int node, const uint8_t *given, uint32_t length)
{
	struct family *f = &site.nodes[node].first;
	struct lb_heard heard = {.at_ms = site.now_ms, .ifindex = LINK};
	struct lb_announced before[SITE_ADDRESSES + 1];
	uint8_t *frame;

	if (f->election.ipv6)
		return;
	frame = malloc(length);
	NEED(frame);
	memcpy(frame, given, length);
	memcpy(before, f->table.entries, sizeof(before));
	lb_announce_receive(&f->table, &(struct lb_frame){frame, frame + length, length}, &heard);
	judge_entries(&f->table, before, false);
	free(frame);
}

static void receive_from_crowd(int node, const uint8_t *given, uint32_t count)
{
	const bool is_nd = has_type(given, LB_ETHERTYPE_IPV6_BE);
	uint8_t frame[LB_ND_FRAME];

	memcpy(frame, given, sizeof(frame));
	for (uint32_t i = 0; i < count; i++) {
		frame[LB_ETH_SOURCE + 4]++;
		if (is_nd) {
			frame[LB_ETH_LEN + LB_IP6_SADDR + 12]++;
		} else if (has_type(frame, LB_ETHERTYPE_ARP_BE)) {
			frame[LB_ETH_LEN + LB_ARP_SENDER_MAC + 4]++;
			frame[LB_ETH_LEN + LB_ARP_SENDER + 2]++;
		}
		receive(node, frame, true);
	}
}

/* -- a history ---------------------------------------------------------------------------------- */

static void act(const struct step *step, int node)
{
	switch (step->action % ACTIONS) {
	case RECEIVE_AS_IT_IS:
		receive(node, step->frame, false);
		break;
	case RECEIVE_CUT:
		for (uint32_t length = LB_ETH_LEN; length < LB_ANNOUNCE_FRAME; length++)
			receive_cut(node, step->frame, length);
		break;
	case CROWD:
		receive_from_crowd(node, step->frame, step->value + 1U);
		break;
	case SWITCH_POWER:
		if (site.nodes[node].is_powered)
			node_power_off(node);
		else
			node_start(node);
		break;
	case SWITCH_DRAIN:
		site.nodes[node].is_drained = !site.nodes[node].is_drained;
		break;
	default:
		receive(node, step->frame, true);
	}
}

static void take_step(const struct step *step)
{
	const uint32_t repeats = step->action % ACTIONS == REPEAT ? step->value % 32 : 0;

	for (uint32_t i = 0; i <= repeats; i++) {
		site_run(i ? ELECTION_TICK_MS : 20U * step->wait_20);
		for (int node = 0; node < SITE_NODES; node++)
			if (step->nodes >> node & 1)
				act(step, node);
	}
}

static bool has_one_holder_each(void)
{
	int partner_holders = 0;

	for (uint32_t address = 0; address < SITE_ADDRESSES; address++)
		if (site_count_holders(address) != 1)
			return false;
	for (int node = 0; node < SITE_NODES; node++)
		partner_holders += partner_entry_of(node)->term != 0;
	return !site.plan.partner_link || partner_holders == 1;
}

static void await_recovery(void)
{
	uint32_t steady_ms = 0;

	for (int node = 0; node < SITE_NODES; node++)
		if (!site.nodes[node].is_powered)
			node_start(node);
	for (uint32_t ms = 0; steady_ms < STEADY_MS; ms += ELECTION_TICK_MS) {
		NEED(ms < RECOVERY_MS);
		site_run(ELECTION_TICK_MS);
		steady_ms = has_one_holder_each() ? steady_ms + ELECTION_TICK_MS : 0;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct step *steps = (const void *)data;

	if (!steps_in(size))
		return 0;
	memset(sent, 0, sizeof(sent));
	begin_site(steps->plan);
	for (size_t i = 0; i < steps_in(size); i++)
		take_step(&steps[i]);
	await_recovery();
	return 0;
}
