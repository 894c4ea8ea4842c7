// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/lenders.h"

#include <stdlib.h>

struct letter {
	struct letter *next;
	uint64_t sent_ms;
	size_t size;
	char statement[];
};

static struct lenders *current; /* for the callbacks */

static uint32_t vtep_of_node(uint32_t node)
{
	return htonl(node + 1);
}

static struct loan_peer *peer_at(struct lenders *all, uint32_t node, uint32_t of)
{
	return loans_peer(&all->at[node].loans, vtep_of_node(of));
}

static bool post(const struct loans *l, uint32_t vtep_be, const struct loan_statement *statement, size_t size)
{
	const uint32_t from = ntohl(l->own_be) - 1, to = ntohl(vtep_be) - 1;
	struct letter **end = &current->at[from].to[to];

	if (current->peers.at[from].to[to].next_entry != UINT32_MAX)
		return false;
	while (*end)
		end = &(*end)->next;
	*end = malloc(sizeof(**end) + size);
	BED_CHECK(*end);
	**end = (struct letter){.sent_ms = current->peers.now_ms, .size = size};
	memcpy((*end)->statement, statement, size);
	current->statements++;
	return true;
}

static void drop_first(struct letter **queue)
{
	struct letter *first = *queue;

	*queue = first->next;
	free(first);
}

static void arrived(uint32_t from, uint32_t to, bool is_table, uint64_t at_ms)
{
	const uint64_t id = current->peers.at[from].copies.notes->id;
	struct letter **queue = &current->at[from].to[to];

	for (; !is_table && *queue && (*queue)->sent_ms < at_ms; drop_first(queue))
		BED_CHECK(
		    !loans_receive(&current->at[to].loans, peer_at(current, to, from), id, (*queue)->statement, (*queue)->size));
	if (!is_table && peer_at(current, to, from)->said.answer)
		current->at[to].heard_ms[from] = at_ms;
	peer_at(current, to, from)->copied_ms = current->peers.at[to].copies.now_ns / 1000000 - (current->peers.now_ms - at_ms);
}

void lenders_cut(struct lenders *all, uint32_t from, uint32_t to)
{
	if (!all->peers.at[from].to[to].is_up)
		return;
	peers_link(&all->peers, from, to, false);
	while (all->at[from].to[to])
		drop_first(&all->at[from].to[to]);
	loans_lose(&all->at[to].loans, peer_at(all, to, from));
	peer_at(all, from, to)->is_told = false;
}

void lenders_connect(struct lenders *all)
{
	for (uint32_t from = 0; from < all->setup.nodes; from++)
		for (uint32_t to = 0; to < all->setup.nodes; to++)
			if (all->at[from].runs && all->at[to].runs)
				peers_link(&all->peers, from, to, true);
}

static void boot(struct lenders *all, uint32_t node)
{
	const struct lenders_setup *setup = &all->setup;
	const struct director_server server =
	    setup->ipv6 ? families_server(1, LB_FORWARD_FULLNAT) : bed_server(1, LB_FORWARD_FULLNAT, 1);
	const uint32_t share = node << LB_POOL_SHARE_SHIFT | (setup->nodes - 1) << LB_POOL_LAST_SHARE_SHIFT;
	const uint32_t source_be = htonl(BED_NODE), source_count = setup->is_ecmp && !node;
	const struct in6_addr source6 = BED_NODE6;
	const struct director_service service = {
	    .name = BED_PORT,
	    .servers = &server,
	    .server_count = 1,
	    .sources_be = &source_be,
	    .source_count = source_count,
	    .sources6 = &source6,
	    .source6_count = source_count,
	    .options = {.flags = setup->is_ecmp ? 0 : share, .udp_timeout_s = setup->timeout_s}};
	uint32_t groups = 1;
	struct bed *bed;

	while (groups < setup->ports * 2 / 3)
		groups *= 2;
	peers_boot(&all->peers, node, groups);
	bed = all->peers.at[node].bed;
	bed->tables.director.director->shared_first = LB_SOURCE_PORT_FIRST;
	bed->tables.director.director->shared_count = (uint16_t)setup->ports;
	families_set(bed, &service);
}

void lenders_start(struct lenders *all, uint32_t node)
{
	struct loans *l = &all->at[node].loans;
	uint32_t vteps_be[PEERS_MAX], count = 0;

	if (!all->peers.at[node].bed)
		boot(all, node);
	all->at[node].runs = true;
	all->peers.at[node].scan_ms = 0;
	l->copies = &all->peers.at[node].copies;
	l->own_be = vtep_of_node(node);
	l->ipv6 = all->setup.ipv6;
	l->send = post;
	for (uint32_t other = 0; other < all->setup.nodes; other++)
		if (other != node)
			vteps_be[count++] = vtep_of_node(other);
	loans_set_peers(l, vteps_be, count);
}

void lenders_hang(struct lenders *all, uint32_t node)
{
	for (uint32_t other = 0; other < all->setup.nodes; other++) {
		lenders_cut(all, node, other);
		lenders_cut(all, other, node);
	}
	all->at[node].runs = false;
	all->peers.at[node].scan_ms = UINT64_MAX;
}

void lenders_kill(struct lenders *all, uint32_t node)
{
	lenders_hang(all, node);
	loans_free(&all->at[node].loans);
	memset(&all->at[node].loans, 0, sizeof(struct loans));
	all->at[node].knows_loss = false;
	if (all->peers.at[node].bed)
		peers_restart_daemon(&all->peers, node);
}

void lenders_power_off(struct lenders *all, uint32_t node)
{
	lenders_kill(all, node);
	peers_power_off(&all->peers, node);
	memset(all->at[node].heard_ms, 0, sizeof(all->at[node].heard_ms));
	if (all->holder == node)
		all->holder = LENDERS_NOBODY;
}

static struct loan_facts facts_of(const struct lenders *all, uint32_t node)
{
	const struct in6_addr source = all->setup.ipv6 ? BED_NODE6 : bed_mapped(BED_NODE);
	const bool holds = node == all->holder;
	struct loan_facts facts = {.timeout_s = all->setup.timeout_s};

	if (!all->setup.is_ecmp) {
		facts.sources = loans_source_bit(&source);
		facts.held = holds ? facts.sources : 0;
		facts.holds_any = holds;
	} else if (!node) {
		facts.has_own = true;
		facts.lacks_own = !holds;
		facts.holds_any = holds;
	}
	return facts;
}

/* As dataplane/sync/succession.c and lending.c. */
static void work(struct lenders *all, uint32_t node)
{
	const struct loan_facts facts = facts_of(all, node);
	struct lender *lender = &all->at[node];

	if (node != all->holder && !lender->knows_loss)
		peers_lose_source(&all->peers, node);
	lender->knows_loss = node != all->holder;
	loans_work(&lender->loans, &facts);
}

void lenders_pass(struct lenders *all, uint32_t ms)
{
	for (uint32_t passed = 0; passed < ms; passed += LENDERS_STEP_MS) {
		peers_pass(&all->peers, LENDERS_STEP_MS);
		for (uint32_t node = 0; node < all->setup.nodes; node++)
			if (all->at[node].runs && !all->at[node].is_old)
				work(all, node);
	}
}

struct lenders *lenders_open(struct lenders_setup setup, uint64_t seed)
{
	struct lenders *all = current = calloc(1, sizeof(*all));

	BED_CHECK(all);
	all->setup = setup;
	all->peers.seed = seed;
	all->peers.arrived = arrived;
	for (uint32_t node = 0; node < setup.nodes; node++)
		lenders_start(all, node);
	lenders_connect(all);
	lenders_pass(all, 15000);
	return all;
}

void lenders_close(struct lenders *all)
{
	for (uint32_t node = 0; node < all->setup.nodes; node++)
		lenders_power_off(all, node);
	free(all);
}

struct ends lenders_new_client(struct lenders *all)
{
	const uint32_t client = all->next_client++;

	return (struct ends){bed_mapped(BED_CLIENT(client / 16)), bed_mapped(BED_VIP), (uint16_t)(40000 + client % 16), BED_PORT};
}

struct passage lenders_send(struct lenders *all, struct ends ends, uint8_t flags)
{
	return peers_send(&all->peers, all->holder, ends, flags);
}

uint32_t lenders_owner(const struct lenders *all, uint16_t port)
{
	if (all->setup.is_ecmp)
		return 0;
	return (uint32_t)(port - LB_SOURCE_PORT_FIRST) / (all->setup.ports / all->setup.nodes);
}

struct lb_loans *lenders_table(const struct lenders *all, uint32_t node)
{
	return &all->peers.at[node].bed->tables.director.state->loans.families[all->setup.ipv6];
}
