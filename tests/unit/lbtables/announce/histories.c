// SPDX-License-Identifier: BSD-2-Clause
/*
 * election_histories [FIRST_SEED [COUNT [EARLIER.so]]]
 *
 * Plays seeded histories on the simulator, and holds each episode to its budget of docs/failover.md. The judge sees what a client
 * would: where the router sends, and what that node has. With COUNT 1 it tells the history. EARLIER.so mixes in nodes of 9bc188d2.
 */
#include <dlfcn.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "tests/unit/lbtables/announce/simulator.h"

enum {
	EPISODES = 4,
	FAILOVER_MS = 1500,
	FLOWS_MS = 2000,
	HAND_OVER_MS = 3000,
	CHANGE_MS = 6000,
	RETURN_MS = 400, /* a former holder that returns may answer the router before it hears of its successor */
	SETTLE_MS = 7000,
	CONVERGE_MS = 20000,
};

static uint64_t seed;
static bool tells;

__attribute__((format(printf, 1, 2))) static void tell(const char *format, ...)
{
	va_list arguments;

	if (!tells)
		return;
	printf("%7.2f ", (double)site.now_ms / 1000);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

static void expect(bool holds, const char *promise)
{
	if (holds)
		return;
	printf("seed %" PRIu64 " at %.2f s breaks the promise: %s\n", seed, (double)site.now_ms / 1000, promise);
	exit(1);
}

/* Of the first address. */
static int serving(void)
{
	return site.router_cache[0];
}

static bool is_partner_at(int node)
{
	return !site.plan.partner_link || (site.router_cache[PARTNER_ADDRESS] == node && partner_entry_of(node)->term);
}

static void step(void)
{
	const int before = serving();
	uint32_t terms[NODES];

	for (int node = 0; node < site.plan.node_count; node++)
		terms[node] = entry_of(node)->term;
	site_step();
	if (!random_below(500))
		network_resolve();
	for (int node = 0; tells && node < site.plan.node_count; node++)
		if (terms[node] != entry_of(node)->term)
			tell("  node %d has term %u", node, entry_of(node)->term);
	if (serving() != before)
		tell("  the router sends to node %d", serving());
}

static void pass(uint32_t ms)
{
	for (uint32_t done = 0; done < ms; done += STEP_MS)
		step();
}

static void expect_to_stay(int holder, uint32_t ms)
{
	for (uint32_t done = 0; done < ms; done += STEP_MS) {
		const bool exported = site.nodes[holder].exports;

		step();
		expect(serving() == holder && entry_of(holder)->term && site_count_holders(0) == 1, "the address stays");
		expect(is_partner_at(holder), "the address stays in the other family");
		expect(site.nodes[holder].exports || !exported || site.nodes[holder].first.table.leaving_ms, "the route stays");
	}
}

static void expect_to_serve(int holder, uint32_t ms)
{
	uint32_t astray_ms = 0;

	for (uint32_t done = 0; done < ms; done += STEP_MS) {
		step();
		if (serving() != holder || !is_partner_at(holder))
			astray_ms += STEP_MS;
		expect(entry_of(holder)->term && astray_ms <= RETURN_MS, "a former holder leaves the address to its successor");
	}
}

static void expect_one_holder(void)
{
	for (uint32_t i = 0; i < site.plan.address_count; i++) {
		const int holder = site.router_cache[i];

		expect(site_count_holders(i) == 1, "each address has one holder");
		expect(holder != NOBODY && entry_of(holder)[i].term, "the router knows the holder");
		expect(!site.plan.is_tied || holder == serving(), "tied addresses are together");
	}
	expect(is_partner_at(serving()), "tied families are together");
	for (int node = 0; node < site.plan.node_count; node++) {
		expect(node == serving() || !partner_entry_of(node)->term, "the other family has one holder");
		expect(site.nodes[node].exports, "each healthy node exports the route");
	}
}

/* -- faults ------------------------------------------------------------------------------------- */

static uint32_t some_time_ms(void)
{
	static const uint32_t longest[] = {500, 1500, 4000, 14000};

	return random_below(longest[random_below(4)]);
}

static int other_than(int node)
{
	return (node + 1 + (int)random_below((uint32_t)site.plan.node_count - 1)) % site.plan.node_count;
}

static bool has_earlier_node(void)
{
	for (int node = 0; node < site.plan.node_count; node++)
		if (site.nodes[node].is_earlier)
			return true;
	return false;
}

static void lose(int node, struct loss loss)
{
	tell("node %d loses %u %% in and %u %% out of traffic %#x, but for stations %#x", node, loss.in_percent, loss.out_percent,
	     loss.traffic, loss.spared);
	site.losses[node] = loss;
}

static struct loss in_some_direction(uint32_t percent, unsigned int traffic)
{
	const uint32_t directions = 1 + random_below(3);

	return (struct loss){
	    .in_percent = directions & 1 ? percent : 0, .out_percent = directions & 2 ? percent : 0, .traffic = traffic};
}

static void repair(int node)
{
	struct node *n = &site.nodes[node];

	tell("node %d is repaired", node);
	site.losses[node] = (struct loss){0};
	n->is_hung = false;
	n->is_drained = false;
	if (!n->has_daemon || n->first.table.leaving_ms) {
		n->is_earlier = n->is_earlier && random_below(2);
		node_start(node);
	}
	node_set_carrier(node, true);
}

static void repair_all(void)
{
	for (int node = 0; node < site.plan.node_count; node++)
		repair(node);
}

/* In the order of what they leave of a node. */
enum fault { HANG, KILL, LOSE_POWER, LOSE_CARRIER, LOSE_ALL, LOSE_COPIES, REPAIR, LOSE_SOME, LOSE_A_PORT, STOP, DRAIN, FAULTS };

static void inflict(enum fault fault, int node)
{
	static const char *const names[FAULTS] = {
	    [HANG] = "hangs", [KILL] = "loses its daemon", [LOSE_POWER] = "loses power", [LOSE_CARRIER] = "loses its carrier",
	    [STOP] = "stops", [DRAIN] = "drains"};
	static const enum traffic ports[] = {ARP, COPIES, CONTROL, CHECKS, OF_PARTNER};
	struct node *n = &site.nodes[node];

	if (names[fault])
		tell("node %d %s", node, names[fault]);
	switch (fault) {
	case HANG:
		n->is_hung = true;
		break;
	case KILL:
		n->has_daemon = false;
		break;
	case LOSE_POWER:
		node_power_off(node);
		break;
	case LOSE_CARRIER:
		node_set_carrier(node, false);
		break;
	case LOSE_ALL:
		lose(node, in_some_direction(100, EVERYTHING));
		break;
	case LOSE_COPIES:
		lose(node, in_some_direction(100, COPIES));
		break;
	case LOSE_SOME:
		lose(node, in_some_direction(1 + random_below(99), EVERYTHING));
		break;
	case LOSE_A_PORT:
		lose(node, in_some_direction(random_below(2) ? 100 : 1 + random_below(99), ports[random_below(5)]));
		break;
	case STOP:
		n->first.table.leaving_ms = site.now_ms;
		break;
	case DRAIN:
		n->is_drained = true;
		break;
	default:
		repair(node);
	}
}

/* A standby of 9bc188d2 takes silence for death, and a holder of it answers too few probes to outlast a lossy link. */
static void trouble_standby(int holder)
{
	const int node = other_than(holder);

	if (site.nodes[node].is_earlier)
		inflict(random_below(LOSE_CARRIER + 1), node);
	else if (site.nodes[holder].is_earlier)
		inflict(random_below(REPAIR + 1), node);
	else
		inflict(random_below(FAULTS), node);
}

/* Leaves one standby with the holder's flows. That one may have just returned from isolation. */
static void disable_other_standbys(int holder)
{
	const int fit = other_than(holder);

	for (int node = 0; node < site.plan.node_count; node++)
		if (node != holder && node != fit && random_below(2))
			inflict(random_below(site.nodes[node].is_earlier ? LOSE_ALL : REPAIR), node);
	if (site.nodes[fit].is_earlier || random_below(3)) {
		expect_to_stay(holder, 3000 + random_below(1000));
		return;
	}
	inflict(LOSE_ALL, fit);
	expect_to_stay(holder, 3000 + random_below(9000));
	repair(fit);
	expect_to_stay(holder, 1500);
}

/* -- episodes, each from a healthy site --------------------------------------------------------- */

static void trouble_standbys(int holder)
{
	for (uint32_t faults = 1 + random_below(5); faults; faults--) {
		trouble_standby(holder);
		expect_to_stay(holder, some_time_ms());
	}
	repair_all();
	expect_to_stay(holder, SETTLE_MS);
}

/* A third node must be there to vouch. */
static void cut_standby_from_holder(int holder)
{
	struct loss loss = in_some_direction(random_below(2) ? 100 : 1 + random_below(99), EVERYTHING);

	if (site.plan.node_count < 3 || has_earlier_node())
		return;
	loss.spared = ~(1U << holder);
	lose(other_than(holder), loss);
	expect_to_stay(holder, some_time_ms());
	repair_all();
	expect_to_stay(holder, SETTLE_MS);
}

/* Between two nodes of 9bc188d2 the address moves after 10 s. */
static void lose_daemon(int holder)
{
	for (int node = 0; site.nodes[holder].is_earlier && node < site.plan.node_count; node++)
		if (node != holder && site.nodes[node].is_earlier)
			return;
	inflict(random_below(2) ? HANG : KILL, holder);
	expect_to_stay(holder, some_time_ms());
	trouble_standbys(holder);
}

static void stop_all_daemons(int holder)
{
	if (has_earlier_node())
		return;
	for (int node = 0; node < site.plan.node_count; node++)
		inflict(STOP, node);
	expect_to_stay(holder, HAND_OVER_MS);
	for (int node = 0; node < site.plan.node_count; node++)
		inflict(KILL, node);
	for (int i = 1; i <= site.plan.node_count; i++) {
		expect_to_stay(holder, some_time_ms());
		repair((holder + i) % site.plan.node_count);
	}
	expect_to_stay(holder, SETTLE_MS);
}

/* fault_ms: when the holder last served; 0: it does until the move. Returns the successor. */
static int expect_successor(int holder, uint32_t within_ms, uint64_t fault_ms)
{
	for (uint32_t done = 0; done < within_ms; done += STEP_MS) {
		step();
		if (serving() == holder)
			continue;
		fault_ms = fault_ms ?: site.now_ms;
		expect(announce_is_within(site.nodes[serving()].copied_ms[holder], FLOWS_MS, fault_ms),
		       "the successor has the flows");
		expect(!site.nodes[serving()].finds_server_down, "the successor refuses no client");
	}
	expect(serving() != holder && entry_of(serving())->term, "a successor serves in time");
	for (uint32_t i = 0; site.plan.is_tied && i < site.plan.address_count; i++)
		expect(site.router_cache[i] == serving() || has_earlier_node(), "tied addresses move together");
	expect(is_partner_at(serving()) || has_earlier_node(), "tied families move together");
	return serving();
}

static void expect_no_failback(int successor)
{
	expect_to_serve(successor, some_time_ms());
	repair_all();
	expect_to_serve(successor, SETTLE_MS);
}

/* Runs until just after the address has moved. The model tells a node of copies only at its tick. */
static void expect_last_copies(int holder)
{
	const uint64_t began_ms = site.now_ms;
	const struct node *successor;
	uint64_t moved_ms;

	while (serving() == holder && site.now_ms < began_ms + HAND_OVER_MS)
		step();
	expect(serving() != holder, "a successor serves in time");
	successor = &site.nodes[serving()];
	expect(announce_is_within(successor->copied_ms[holder], FLOWS_MS, site.now_ms), "the successor has the flows");
	if (has_earlier_node())
		return;
	for (moved_ms = site.now_ms; election_awaits_last_copies(&successor->first.election, site.now_ms);)
		step();
	expect(successor->copied_ms[holder] > moved_ms, "the successor opens no UDP flow before the last copies");
	moved_ms = successor->first.election.handover.taken_ms; /* another address may have moved a tick later */
	expect(site.now_ms <= moved_ms + ELECTION_TICK_MS + 2ULL * STEP_MS, "the last copies come at once");
}

static void hand_over(int holder)
{
	disable_other_standbys(holder);
	inflict(random_below(2) ? STOP : DRAIN, holder);
	expect_last_copies(holder);
	expect_successor(holder, HAND_OVER_MS, 0);
	expect(!site.nodes[holder].exports, "a node that leaves withdraws the route");
	expect_no_failback(serving());
}

/* A deaf holder of 9bc188d2 goes on announcing. */
static void lose_holder(int holder)
{
	static const enum fault faults[] = {LOSE_POWER, LOSE_CARRIER, LOSE_ALL, LOSE_ALL};

	disable_other_standbys(holder);
	inflict(faults[random_below(site.nodes[holder].is_earlier ? 2 : 4)], holder);
	expect_no_failback(expect_successor(holder, FAILOVER_MS, site.now_ms));
}

static void lose_second_link(int holder)
{
	if (site.plan.partner_link != SECOND_LINK || has_earlier_node())
		return;
	disable_other_standbys(holder);
	lose(holder, in_some_direction(100, OF_PARTNER));
	expect_no_failback(expect_successor(holder, FAILOVER_MS, site.now_ms));
}

static void change_without_holder(int holder)
{
	if (has_earlier_node())
		return;
	disable_other_standbys(holder);
	lose(holder, in_some_direction(100, CONTROL));
	site.revision++;
	expect_successor(holder, CHANGE_MS, 0);
	expect(site.nodes[serving()].revision == site.revision, "the node that serves has the change");
	expect(!site.nodes[holder].exports && site.nodes[serving()].exports, "only nodes with the change export the route");
	expect_no_failback(serving());
}

/* One node and the server on one side, and the rest on the other. */
static void split(int holder)
{
	const int node = random_below(2) ? holder : other_than(holder);
	const struct loss loss = {100, 100, EVERYTHING & ~CHECKS, 1U << node | 1U << SERVER};

	if (has_earlier_node())
		return;
	lose(node, loss);
	lose(SERVER, loss);
	pass(5000 + some_time_ms());
	expect(serving() != node && (node == holder || serving() == holder), "the router's side has a holder");
	site.losses[SERVER] = (struct loss){0};
	repair_all();
	expect_to_serve(serving(), SETTLE_MS);
}

/* No budget holds for these, but they must end well. */
static void overlap_faults(int holder)
{
	for (uint32_t faults = 2 + random_below(10); faults; faults--) {
		const int node = random_below(3) ? other_than(holder) : serving();

		inflict(random_below(FAULTS), node);
		if (!random_below(4))
			site.losses[node].spared = random_below(1 << STATIONS);
		site.revision += !random_below(4);
		pass(some_time_ms() / 2);
	}
	repair_all();
	pass(CONVERGE_MS);
}

static struct site_plan draw_plan(void)
{
	struct site_plan plan = {0};

	plan.node_count = 2 + (int)random_below(NODES - 1);
	plan.address_count = random_below(2) ? 1 : 2 + random_below(3);
	plan.ipv6 = random_below(2);
	plan.is_tied = random_below(3);
	if (plan.is_tied && !plan.ipv6 && random_below(2))
		plan.partner_link = random_below(2) ? LINK : SECOND_LINK;
	if (site.earlier) {
		plan.earlier_nodes = 1 + random_below((1U << plan.node_count) - 2);
	} else {
		plan.suppresses_arp = !random_below(4);
		plan.ignores_gratuitous_arp = !random_below(4);
	}
	return plan;
}

static void play(void)
{
	static void (*const episodes[])(int holder) = {
	    trouble_standbys, trouble_standbys, cut_standby_from_holder, lose_daemon, stop_all_daemons, hand_over,
	    lose_holder,      lose_holder,      change_without_holder,   split,       overlap_faults,   lose_second_link};
	const struct site_plan *plan = &site.plan;

	site.random_state = seed * 0x9e3779b97f4a7c15ULL;
	site_begin(draw_plan());
	tell("%d nodes (earlier: %#x), %u addresses, IPv6 %d, tied %d, partner's link %u, "
	     "ARP suppressed %d, gratuitous ARP ignored %d",
	     plan->node_count, plan->earlier_nodes, plan->address_count, plan->ipv6, plan->is_tied, plan->partner_link,
	     plan->suppresses_arp, plan->ignores_gratuitous_arp);
	pass(SETTLE_MS);
	expect_one_holder();
	for (int i = 0; i < EPISODES; i++) {
		const uint32_t episode = random_below(sizeof(episodes) / sizeof(*episodes));

		tell("-- episode %u", episode);
		episodes[episode](serving());
		expect_one_holder();
	}
}

int main(int argc, char **argv)
{
	const uint64_t first = strtoull(argc > 1 ? argv[1] : getenv("FL_SEED") ?: "1", NULL, 0);
	const uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 0) : 500;
	void *earlier = argc > 3 ? dlopen(argv[3], RTLD_NOW) : NULL;

	if (argc > 3 && !earlier) {
		puts(dlerror());
		return 2;
	}
	if (earlier)
		site.earlier = dlsym(earlier, "earlier_release");
	tells = count == 1;
	for (seed = first; seed < first + count; seed++)
		play();
	printf("%" PRIu64 " histories from seed %" PRIu64 " keep their budgets\n", count, first);
	return 0;
}
