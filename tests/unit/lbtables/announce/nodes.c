// SPDX-License-Identifier: BSD-2-Clause
/* The simulator's nodes: what the driver does around the election. */
#include <stddef.h>

#include "lbtables/write/address6.h"
#include "tests/unit/lbtables/announce/simulator.h"

/* The defaults of the copies and the checks. */
enum { SCAN_MS = 200, WAIT_MS = 5000, ALONE_MS = 3000, CHECK_MS = 2000, FALL = 3, RISE = 2 };

#define FOR_EACH_FAMILY(n, f) for (struct family * (f) = &(n)->first; (f); (f) = next_family(n, f))

static struct family *next_family(struct node *n, const struct family *f)
{
	return f == &n->first && site.plan.partner_link ? &n->partner : NULL;
}

static bool is_ipv6(int node, const struct family *f)
{
	return site.plan.ipv6 || f == &site.nodes[node].partner;
}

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

static void fill_table(int node, struct family *f, uint32_t link, int first_address, uint32_t count)
{
	const struct ip_address own = network_address(node, is_ipv6(node, f));

	memset(&f->table, 0, offsetof(struct lb_announce, entries));
	f->link = link;
	f->table.vtep_be = vtep_of(node);
	f->table.cluster = 7;
	f->table.count = count;
	for (uint32_t i = 0; i < count; i++) {
		const struct ip_address address = network_address(first_address + (int)i, is_ipv6(node, f));

		f->table.entries[i] = network_entry(node, first_address + (int)i);
		f->table.entries[i].ifindex = link;
		f->table6.addresses[i] = (struct lb_announced6){address6_pack(&address.in6), address6_pack(&own.in6)};
	}
}

static void boot(int node)
{
	struct node *n = &site.nodes[node];

	fill_table(node, &n->first, LINK, FIRST_ADDRESS, site.plan.address_count + 1);
	fill_table(node, &n->partner, site.plan.partner_link, FIRST_ADDRESS + PARTNER_ADDRESS, 1);
	n->first.table.entries[site.plan.address_count].methods = LB_ANNOUNCE_ROUTE;
	n->first.table.entries[site.plan.address_count].ifindex = 0;
	memset(n->copied_ms, 0, sizeof(n->copied_ms));
	n->finds_server_down = false;
	n->is_powered = true;
}

static void start_election(int node, struct family *f)
{
	const bool ipv6 = is_ipv6(node, f);

	memset(&f->election, 0, offsetof(struct election, addresses) + f->table.count * sizeof(struct election_address));
	f->election.table = &f->table;
	f->election.ipv6 = ipv6 ? &f->table6 : NULL;
	if (site.nodes[node].is_earlier)
		f->earlier = (struct earlier_node){.table = &f->table, .ipv6 = ipv6, .is_tied = site.plan.is_tied};
	if (!site.plan.knows_no_neighbour) {
		witness_add(election_link(&f->election, f->link), network_address(SERVER, ipv6), 0, false);
		witness_add(election_link(&f->election, f->link), network_address(ROUTER, ipv6), 0, true);
	}
	f->table.leaving_ms = 0;
	f->inbox_first = f->inbox_end = 0;
}

static void tie_families(struct node *n)
{
	n->first.election.partner = &n->partner.election;
	n->partner.election.partner = &n->first.election;
	n->partner.election.tick = random_below(10); /* it may have begun at another time */
	n->partner.earlier.leader = &n->first.earlier;
}

void node_start(int node)
{
	struct node *n = &site.nodes[node];

	if (!n->is_powered)
		boot(node);
	FOR_EACH_FAMILY (n, f)
		start_election(node, f);
	if (site.plan.partner_link)
		tie_families(n);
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
	FOR_EACH_FAMILY (&site.nodes[node], f) {
		for (struct lb_announced *entry = f->table.entries; entry < f->table.entries + f->table.count; entry++) {
			if (!(entry->methods & LB_ANNOUNCE_ARP))
				continue;
			entry->ifindex = is_up ? f->link : 0;
			if (!is_up)
				entry->term = 0;
		}
	}
}

static bool run_filter(int node, struct family *f, uint8_t *frame, struct lb_heard *heard)
{
	const struct node *n = &site.nodes[node];
	uint8_t answer[LB_ND_FRAME] = {0};

	if (lb_load16(frame + LB_ETH_TYPE) == LB_ETHERTYPE_MESSAGE_BE) {
		const int found = is_ipv6(node, f) ? lb_message_find6(&f->table6, frame) : lb_message_find(&f->table, frame);

		return !n->is_earlier && lb_message_receive(&f->table, found, frame, heard);
	}
	if (n->is_earlier)
		return site.earlier->receive(&f->earlier, frame, f->link, site.now_ms);
	if (!is_ipv6(node, f))
		return lb_announce_receive(&f->table, &(struct lb_frame){frame, frame + LB_ANNOUNCE_FRAME, LB_ANNOUNCE_FRAME},
					   heard);
	if (!lb_announce6_receive(&f->table6, frame, answer, heard))
		return false;
	memcpy(frame, answer, sizeof(answer));
	return true;
}

bool node_receive(int node, uint8_t *frame)
{
	struct family *f = network_is_partners(frame) ? &site.nodes[node].partner : &site.nodes[node].first;
	struct lb_heard heard = {.at_ms = site.now_ms, .ifindex = f->link};
	const bool answers = run_filter(node, f, frame, &heard);

	if (heard.kind != LB_HEARD_NOTHING)
		f->inbox[f->inbox_end++ % INBOX] = heard;
	if (f->inbox_end - f->inbox_first > INBOX)
		f->inbox_first++;
	return answers;
}

static void send_copies(int node)
{
	struct node *n = &site.nodes[node];
	const bool can_serve =
	    !n->is_earlier && !n->finds_server_down && !n->is_drained && !n->is_waiting && !n->first.table.leaving_ms;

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

static void tell_facts(int node, struct family *f)
{
	struct node *n = &site.nodes[node];
	struct standing_peers *peers = &f->election.peers;
	struct election_facts facts = {.node_count = (uint32_t)site.plan.node_count - 1,
				       .has_servers = !site.plan.has_only_tasks,
				       .is_tied = site.plan.is_tied,
				       .is_drained = n->is_drained,
				       .handicap = n->handicap,
				       .is_alone = site.now_ms > n->started_ms + ALONE_MS,
				       .revision = revision_of(n->revision),
				       .applying_ms = n->applying_ms};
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
	for (uint32_t i = 0; i < f->table.count; i++)
		f->election.addresses[i].offer =
		    (struct election_offer){.unserved = n->unserved + n->finds_server_down,
					    .is_useless = n->finds_server_down,
					    .keeps_route = !n->finds_server_down && !n->lacks_servers_route,
					    .source_be = network_entry(node, node).addr_be};
	election_set_facts(&f->election, &facts, site.now_ms);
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
	const struct election *e = &n->first.election;
	const bool is_competing = e->is_competing || (e->partner && e->partner->is_competing);
	const bool pings = is_competing && e->facts.has_servers && e->facts.node_count >= 2;

	n->first.election.lossy_count = 0;
	for (int target = ROUTER; target <= SERVER; target++) {
		bool *has_lost = &n->has_lost_ping[target];

		*has_lost &= pings;
		for (int i = 0; pings && i < 32 && !*has_lost; i++)
			*has_lost = !network_passes(node, target, CHECKS) || !network_passes(target, node, CHECKS);
		n->first.election.lossy_count += *has_lost;
	}
	n->partner.election.lossy_count = e->lossy_count;
}

static void tick_earlier(struct node *n)
{
	FOR_EACH_FAMILY (n, f) {
		for (uint32_t i = 0; i < f->table.count; i++)
			f->table.entries[i].unserved = (uint8_t)f->election.addresses[i].offer.unserved;
		f->earlier.is_waiting = n->is_waiting;
		site.earlier->tick(&f->earlier, site.now_ms, send_frame, n);
	}
}

static void tick(int node)
{
	struct node *n = &site.nodes[node];

	n->tick_ms = site.now_ms + ELECTION_TICK_MS + (random_below(20) ? 0 : STEP_MS);
	n->partner.table.leaving_ms = n->first.table.leaving_ms;
	FOR_EACH_FAMILY (n, f)
		tell_facts(node, f);
	n->exports = election_exports(&n->first.election, site.plan.address_count, n->exports);
	if (n->is_earlier) {
		tick_earlier(n);
		return;
	}
	FOR_EACH_FAMILY (n, f)
		while (f->inbox_first != f->inbox_end)
			election_hear(&f->election, &f->inbox[f->inbox_first++ % INBOX]);
	election_tick(&n->first.election, site.now_ms);
	FOR_EACH_FAMILY (n, f)
		election_send(&f->election, send_frame, n);
	survey(node);
}

void site_step(void)
{
	site.now_ms += STEP_MS;
	for (int node = 0; node < site.plan.node_count; node++) {
		const struct node *n = &site.nodes[node];

		if (!runs(n))
			continue;
		if (site.now_ms >= n->scan_ms || site.now_ms < election_hands_over_until(&n->first.election))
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
		memset(&site.nodes[node], 0, offsetof(struct node, first));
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
