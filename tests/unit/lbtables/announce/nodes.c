// SPDX-License-Identifier: BSD-2-Clause
/* The simulator's nodes: what the driver does around the election. */
#include <stddef.h>

#include "lbtables/write/address6.h"
#include "tests/unit/lbtables/announce/simulator.h"

/* The defaults of the copies and the checks. */
enum { SCAN_MS = 200, WAIT_MS = 5000, ALONE_MS = 3000, CHECK_MS = 2000, FALL = 3, RISE = 2 };

static bool runs(const struct node *n)
{
	return n->has_daemon && !n->is_hung;
}

static bool has_round_trip(int a, int b, enum traffic traffic)
{
	return network_passes(a, b, traffic) && network_passes(b, a, traffic);
}

static uint32_t vtep_of(int node)
{
	return htonl(0x0a630001U + (uint32_t)node);
}

static void boot(int node)
{
	struct node *n = &site.nodes[node];
	const struct ip_address own = network_address(node);

	memset(&n->table, 0, offsetof(struct lb_announce, entries));
	n->table.vtep_be = vtep_of(node);
	n->table.cluster = 7;
	n->table.count = site.plan.address_count + 1;
	for (uint32_t i = 0; i < n->table.count; i++) {
		const struct ip_address address = network_address(FIRST_ADDRESS + (int)i);

		n->table.entries[i] = network_entry(node, FIRST_ADDRESS + (int)i);
		n->table6.addresses[i] = (struct lb_announced6){address6_pack(&address.in6), address6_pack(&own.in6)};
	}
	n->table.entries[site.plan.address_count].methods = LB_ANNOUNCE_ROUTE;
	n->table.entries[site.plan.address_count].ifindex = 0;
	memset(n->copied_ms, 0, sizeof(n->copied_ms));
	n->finds_server_down = false;
	n->is_powered = true;
}

void node_start(int node)
{
	struct node *n = &site.nodes[node];

	if (!n->is_powered)
		boot(node);
	memset(&n->election, 0, offsetof(struct election, addresses) + n->table.count * sizeof(struct election_address));
	n->election.table = &n->table;
	n->election.ipv6 = site.plan.ipv6 ? &n->table6 : NULL;
	if (n->is_earlier)
		n->earlier = (struct earlier_node){.table = &n->table, .ipv6 = site.plan.ipv6, .is_tied = site.plan.is_tied};
	if (!site.plan.knows_no_neighbour) {
		witness_add(election_link(&n->election, LINK), network_address(SERVER), 0, false);
		witness_add(election_link(&n->election, LINK), network_address(ROUTER), 0, true);
	}
	n->table.leaving_ms = 0;
	n->inbox_first = n->inbox_end;
	n->has_daemon = true;
	n->is_hung = false;
	n->is_waiting = !site.plan.has_only_tasks;
	n->started_ms = site.now_ms;
	n->tick_ms = site.now_ms + random_below(ELECTION_TICK_MS);
	n->check_ms = site.now_ms + random_below(CHECK_MS);
}

void node_power_off(int node)
{
	site.nodes[node].is_powered = false;
	site.nodes[node].has_daemon = false;
	site.nodes[node].exports = false;
}

void node_set_carrier(int node, bool is_up)
{
	for (struct lb_announced *entry = entry_of(node); entry < entry_of(node) + site.plan.address_count; entry++) {
		entry->ifindex = is_up ? LINK : 0;
		if (!is_up)
			entry->term = 0;
	}
}

static bool run_filter(struct node *n, uint8_t *frame, struct lb_heard *heard)
{
	uint8_t answer[LB_ND_FRAME] = {0};

	if (lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_MESSAGE_BE) {
		const int found = site.plan.ipv6 ? lb_message_find6(&n->table6, frame) : lb_message_find(&n->table, frame);

		return !n->is_earlier && lb_message_receive(&n->table, found, frame, heard);
	}
	if (n->is_earlier)
		return site.earlier->receive(&n->earlier, frame, LINK, site.now_ms);
	if (!site.plan.ipv6)
		return lb_announce_receive(&n->table, &(struct lb_frame){frame, frame + LB_ANNOUNCE_FRAME, LB_ANNOUNCE_FRAME},
					   heard);
	if (!lb_announce6_receive(&n->table6, frame, answer, heard))
		return false;
	memcpy(frame, answer, sizeof(answer));
	return true;
}

bool node_receive(int node, uint8_t *frame)
{
	struct lb_heard heard = {.at_ms = site.now_ms, .ifindex = LINK};
	struct node *n = &site.nodes[node];
	const bool answers = run_filter(n, frame, &heard);

	if (heard.kind != LB_HEARD_NOTHING)
		n->inbox[n->inbox_end++ % INBOX] = heard;
	if (n->inbox_end - n->inbox_first > INBOX)
		n->inbox_first++;
	return answers;
}

static void send_copies(int node)
{
	struct node *n = &site.nodes[node];
	const bool can_serve = !n->is_earlier && !n->finds_server_down && !n->is_drained && !n->is_waiting && !n->table.leaving_ms;

	n->scan_ms = site.now_ms + SCAN_MS;
	if (has_round_trip(node, ROUTER, CONTROL))
		n->revision = site.revision;
	for (int to = 0; to < site.plan.node_count; to++) {
		if (to == node || !runs(&site.nodes[to]) || !has_round_trip(node, to, COPIES))
			continue;
		site.nodes[to].copied_ms[node] = site.now_ms;
		site.nodes[to].peer_revision[node] = can_serve ? n->revision : 0;
	}
}

static void check_server(int node)
{
	struct node *n = &site.nodes[node];
	const bool fails = !has_round_trip(node, SERVER, CHECKS);

	n->check_ms = site.now_ms + CHECK_MS;
	if (fails && entry_of(node)->is_cut_off)
		return;
	n->contrary_checks = fails == n->finds_server_down ? 0 : n->contrary_checks + 1;
	if (n->contrary_checks < (fails ? FALL : RISE))
		return;
	n->finds_server_down = fails;
	n->contrary_checks = 0;
}

static struct standing_revision revision_of(uint64_t index)
{
	return (struct standing_revision){.index = index, .digest = (uint32_t)index};
}

static void tell_facts(int node)
{
	struct node *n = &site.nodes[node];
	struct standing_peers *peers = &n->election.peers;
	struct election_facts facts = {.node_count = (uint32_t)site.plan.node_count - 1,
				       .has_servers = !site.plan.has_only_tasks,
				       .is_tied = site.plan.is_tied,
				       .is_drained = n->is_drained,
				       .has_unheard_router = n->election.has_unheard_router,
				       .handicap = n->handicap,
				       .is_alone = site.now_ms > n->started_ms + ALONE_MS,
				       .revision = revision_of(n->revision)};
	bool lacks_flows = false;

	peers->count = 0;
	for (int peer = 0; peer < site.plan.node_count; peer++) {
		if (peer == node)
			continue;
		lacks_flows |= n->copied_ms[peer] < n->started_ms;
		facts.is_alone &= !announce_is_within(n->copied_ms[peer], ALONE_MS, site.now_ms);
		if (facts.has_servers)
			peers->at[peers->count++] =
			    (struct standing_peer){.vtep_be = vtep_of(peer),
						   .has_no_daemon = site.nodes[peer].is_powered && !site.nodes[peer].has_daemon,
						   .copied_ms = n->copied_ms[peer],
						   .revision = revision_of(n->peer_revision[peer])};
	}
	n->is_waiting &= lacks_flows && site.now_ms < n->started_ms + WAIT_MS;
	facts.is_waiting = n->is_waiting;
	for (uint32_t i = 0; i < n->table.count; i++)
		n->election.addresses[i].offer = (struct election_offer){.unserved = n->unserved + n->finds_server_down,
									 .is_useless = n->finds_server_down,
									 .keeps_route = !n->finds_server_down,
									 .source_be = network_entry(node, node).addr_be};
	election_set_facts(&n->election, &facts, site.now_ms);
}

static void send_frame(void *node, uint32_t ifindex, const uint8_t *frame, uint32_t length)
{
	(void)ifindex;
	network_send((int)((struct node *)node - site.nodes), frame, length);
}

/* As dataplane/announce/survey.c. */
static void survey(int node)
{
	struct node *n = &site.nodes[node];
	const bool pings = n->election.is_competing && n->election.facts.has_servers && n->election.facts.node_count >= 2;

	n->election.lossy_count = 0;
	for (int target = ROUTER; target <= SERVER; target++) {
		bool *has_lost = &n->has_lost_ping[target];

		*has_lost &= pings;
		for (int i = 0; pings && i < 32 && !*has_lost; i++)
			*has_lost = !network_passes(node, target, CHECKS) || !network_passes(target, node, CHECKS);
		n->election.lossy_count += *has_lost;
	}
}

static void tick(int node)
{
	struct node *n = &site.nodes[node];

	n->tick_ms = site.now_ms + ELECTION_TICK_MS + (random_below(20) ? 0 : STEP_MS);
	tell_facts(node);
	n->exports = election_exports(&n->election, site.plan.address_count, n->exports);
	if (n->is_earlier) {
		for (uint32_t i = 0; i < n->table.count; i++)
			n->table.entries[i].unserved = (uint8_t)n->election.addresses[i].offer.unserved;
		n->earlier.is_waiting = n->is_waiting;
		site.earlier->tick(&n->earlier, site.now_ms, send_frame, n);
		return;
	}
	while (n->inbox_first != n->inbox_end)
		election_hear(&n->election, &n->inbox[n->inbox_first++ % INBOX]);
	election_tick(&n->election, site.now_ms);
	election_send(&n->election, send_frame, n);
	survey(node);
}

void site_step(void)
{
	site.now_ms += STEP_MS;
	for (int node = 0; node < site.plan.node_count; node++) {
		const struct node *n = &site.nodes[node];

		if (!runs(n))
			continue;
		if (site.now_ms >= n->scan_ms || site.now_ms < election_hands_over_until(&n->election))
			send_copies(node);
		if (site.now_ms >= n->check_ms && !site.plan.has_only_tasks)
			check_server(node);
		if (site.now_ms >= n->tick_ms)
			tick(node);
	}
}

void site_run(uint32_t ms)
{
	for (uint32_t done = 0; done < ms; done += STEP_MS)
		site_step();
}

void site_begin(struct site_plan plan)
{
	site.plan = plan;
	site.now_ms = 10000;
	site.revision = 1;
	memset(site.losses, 0, sizeof(site.losses));
	for (int i = 0; i < ADDRESSES_MAX; i++)
		site.router_cache[i] = NOBODY;
	for (int node = 0; node < NODES; node++) {
		memset(&site.nodes[node], 0, offsetof(struct node, table));
		site.nodes[node].is_earlier = plan.earlier_nodes >> node & 1;
		if (node < plan.node_count)
			node_start(node);
	}
}

int site_count_holders(uint32_t address)
{
	int count = 0;

	for (int node = 0; node < site.plan.node_count; node++)
		count += site.nodes[node].is_powered && entry_of(node)[address].term;
	return count;
}
