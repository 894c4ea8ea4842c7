// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/peers.h"

#include <stdlib.h>

static void push(const struct peers *all, struct link *link, struct message message)
{
	if (!link->is_up)
		return;
	if (link->count == link->room) {
		link->room = 2 * link->room + 64;
		link->queue = reallocarray(link->queue, link->room, sizeof(message));
		BED_CHECK(link->queue);
	}
	message.sent_ms = all->now_ms;
	link->queue[link->count++] = message;
}

static void send_to_all(void *peer, const struct copy *copy)
{
	struct peer *p = peer;

	p->sent++;
	for (uint32_t i = 0; i < PEERS_MAX; i++)
		push(p->all, &p->to[i], (struct message){.copy = *copy});
}

static void route(void *peer, uint32_t id)
{
	families_route(((struct peer *)peer)->bed, id);
}

static struct copy_notes *new_notes(uint32_t groups)
{
	struct copy_notes *notes = calloc(1, sizeof(*notes) + sizeof(*notes->at) * groups * LB_CONN_WAYS);

	BED_CHECK(notes);
	return notes;
}

static void start_daemon(struct peer *p, struct copy_notes *notes)
{
	memset(&p->copies, 0, sizeof(p->copies));
	p->copies.tables = &p->bed->tables;
	p->copies.send = send_to_all;
	p->copies.server_added = route;
	p->copies.context = p;
	p->copies.now_ns = p->bed->env.now_ns;
	BED_CHECK(!copies_set_notes(&p->copies, notes));
}

void peers_boot(struct peers *all, uint32_t node, uint32_t groups)
{
	struct peer *p = &all->at[node];

	p->all = all;
	p->bed = families_open(groups, bed_below(&all->seed, UINT32_MAX));
	p->bed->env.now_ns = bed_below(&all->seed, bed_below(&all->seed, 2) ? 9000 : 90000000) * (BED_SECOND / 1000);
	p->bed->tables.director.director->awaits = LB_AWAITS_BRIEFLY;
	p->sent = p->dropped = 0;
	start_daemon(p, new_notes(groups));
	p->copies.notes->id = all->seed;
}

void peers_follow_events(struct peers *all, uint32_t node)
{
	struct lb_director_tables *t = &all->at[node].bed->tables.director;

	if (!t->events)
		t->events = calloc(1, sizeof(*t->events));
	BED_CHECK(t->events);
	events_set_wanted(t->events, LB_EVENTS_FOR_COPIES, true);
	all->at[node].events = event_reader_at_head(t->events);
}

static void stop_daemon(struct peers *all, uint32_t node)
{
	for (uint32_t other = 0; other < PEERS_MAX; other++) {
		peers_link(all, node, other, false);
		peers_link(all, other, node, false);
	}
	copies_free(&all->at[node].copies);
}

void peers_power_off(struct peers *all, uint32_t node)
{
	if (!all->at[node].bed)
		return;
	stop_daemon(all, node);
	free(all->at[node].copies.notes);
	free(all->at[node].events.ring);
	all->at[node].events.ring = NULL;
	bed_audit(all->at[node].bed);
	bed_close(all->at[node].bed);
	all->at[node].bed = NULL;
}

void peers_restart_daemon(struct peers *all, uint32_t node)
{
	stop_daemon(all, node);
	start_daemon(&all->at[node], all->at[node].copies.notes);
}

static bool is_any_source(const void *context, uint32_t source_be)
{
	(void)context, (void)source_be;
	return true;
}

void peers_lose_source(struct peers *all, uint32_t node)
{
	copies_review_proofs(&all->at[node].copies, is_any_source, NULL);
}

void peers_get_source(struct peers *all, uint32_t node)
{
	copies_ask_for_proofs(&all->at[node].copies, is_any_source, NULL);
}

void peers_grow(struct peers *all, uint32_t node)
{
	struct peer *p = &all->at[node];
	struct lb_director_tables *t = &p->bed->tables.director, old = *t;
	struct copy_notes *notes = p->copies.notes;

	*t = (struct lb_director_tables){.groups = 2 * old.groups, .cell_count = old.cell_count, .events = old.events};
	BED_CHECK(!lb_director_tables_alloc(t) && !lb_director_tables_alloc6(t));
	*t->director = *old.director;
	*t->state = *old.state;
	memcpy(t->pools, old.pools, LB_POOLS_MAX * sizeof(*t->pools));
	memcpy(t->cells, old.cells, old.cell_count * sizeof(*t->cells));
	memcpy(t->servers, old.servers, LB_SERVERS_MAX * sizeof(*t->servers));
	memcpy(t->ipv6.servers, old.ipv6.servers, LB_SERVERS_MAX * sizeof(*t->ipv6.servers));
	director_merge(t, &old);
	lb_director_tables_free(&old);
	BED_CHECK(!copies_set_notes(&p->copies, new_notes(t->groups)));
	free(notes);
	for (uint32_t i = 0; i < PEERS_MAX; i++)
		if (p->to[i].next_entry != UINT32_MAX)
			p->to[i].next_entry = 0;
}

static uint32_t origin_at(struct peers *all, uint32_t node, uint32_t of)
{
	return copies_origin(&all->at[node].copies, all->at[of].copies.notes->id);
}

void peers_link(struct peers *all, uint32_t from, uint32_t to, bool up)
{
	struct link *link = &all->at[from].to[to];

	if (up == link->is_up || from == to || !all->at[from].bed || !all->at[to].bed)
		return;
	free(link->queue);
	*link = (struct link){.is_up = up, .up_ms = all->now_ms};
	if (up)
		copies_doubt(&all->at[to].copies, origin_at(all, to, from));
}

void peers_link_all(struct peers *all, bool up)
{
	for (uint32_t i = 0; i < PEERS_MAX * PEERS_MAX; i++)
		peers_link(all, i / PEERS_MAX, i % PEERS_MAX, up);
}

static void send_table(struct peers *all, uint32_t from, uint32_t to)
{
	struct copies *c = &all->at[from].copies;
	struct link *link = &all->at[from].to[to];
	const uint32_t origin = origin_at(all, from, to);
	struct message message = {0};

	for (uint32_t i = 0; i < c->entries / 4 && link->next_entry < copies_export_end(c); i++)
		if (copies_export(c, link->next_entry++, origin, &message.copy))
			push(all, link, message);
	if (link->next_entry == copies_export_end(c)) {
		link->next_entry = UINT32_MAX;
		push(all, link, (struct message){.kind = MESSAGE_COMPLETE});
	}
}

static void deliver(struct peers *all, uint32_t from, uint32_t to)
{
	const uint32_t delay_ms = bed_below(&all->seed, PEERS_DELAY_MS), origin = origin_at(all, to, from);
	struct link *link = &all->at[from].to[to];

	for (; link->first < link->count && link->queue[link->first].sent_ms + delay_ms <= all->now_ms; link->first++) {
		const struct message *m = &link->queue[link->first];

		for (int times = bed_below(&all->seed, 8) ? 1 : 2; m->kind == MESSAGE_COPY && times; times--)
			all->at[to].dropped += copies_import(&all->at[to].copies, &m->copy, origin,
							     (uint32_t)(all->now_ms - m->sent_ms)) != COPY_TAKEN;
		if (m->kind == MESSAGE_COMPLETE)
			copies_purge(&all->at[to].copies, origin);
		link->is_complete |= m->kind == MESSAGE_COMPLETE;
		if (m->kind != MESSAGE_COPY && link->is_complete && all->arrived)
			all->arrived(from, to, m->kind == MESSAGE_COMPLETE, m->kind == MESSAGE_COMPLETE ? link->up_ms : m->sent_ms);
	}
	if (link->first == link->count)
		link->first = link->count = 0;
}

static void take_events(struct peer *p)
{
	struct flow_event events[16];
	uint32_t count;

	while (p->events.ring && (count = event_reader_take(&p->events, events, 16, p->copies.now_ns)))
		copies_take_events(&p->copies, events, count);
}

static void work(struct peers *all, uint32_t node)
{
	struct peer *p = &all->at[node];
	const bool scans = all->now_ms >= p->scan_ms;

	take_events(p);
	if (scans) {
		p->scan_ms = all->now_ms + PEERS_SCAN_MS - bed_below(&all->seed, 1000);
		if (!bed_below(&all->seed, 4))
			bed_sweep(p->bed);
		copies_scan(&p->copies, COPIES_ROUTINE);
	}
	for (uint32_t to = 0; to < PEERS_MAX; to++) {
		if (scans)
			push(all, &p->to[to], (struct message){.kind = MESSAGE_SCANNED});
		if (p->to[to].is_up && all->now_ms >= p->to[to].stalls_until_ms) {
			send_table(all, node, to);
			deliver(all, node, to);
		}
	}
}

void peers_pass(struct peers *all, uint32_t ms)
{
	for (uint32_t passed = 0; passed < ms; passed += PEERS_STEP_MS) {
		all->now_ms += PEERS_STEP_MS;
		for (struct peer *p = all->at; p < all->at + PEERS_MAX; p++)
			if (p->bed)
				p->copies.now_ns = p->bed->env.now_ns += PEERS_STEP_MS * (BED_SECOND / 1000);
		for (uint32_t node = 0; node < PEERS_MAX; node++)
			if (all->at[node].bed)
				work(all, node);
	}
}

struct passage peers_send(struct peers *all, uint32_t node, struct ends ends, uint8_t flags)
{
	struct bed *b = all->at[node].bed;
	struct outcome o;
	struct packet p;

	families_build(&p, ends, flags, 0);
	o = families_send(b, &p, false);
	return (struct passage){o.action, o.reason, o.forward, director_server_address(&b->tables.director.servers[o.server]),
				bed_is_forwarded(&o) && o.forward < LB_FORWARD_DR ? families_ends(packet_at(&p, LB_ETH_LEN))
										  : ends};
}

uint32_t peers_active(const struct peers *all, uint32_t node)
{
	uint32_t active = 0;

	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		active += (uint32_t)*lb_director_load(&all->at[node].bed->tables.director, id);
	return active;
}
