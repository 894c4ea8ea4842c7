// SPDX-License-Identifier: BSD-2-Clause
/* Remembers which flows the peers know, and which node each came from. */
#include <errno.h>
#include <stdlib.h>

#include "lbtables/copies/internal.h"

enum { CLOSED_UNSEEN = COPY_OPENED | LB_CONN_RESET };

struct copy_note *notes_find(const struct copies *c, const struct entry *e)
{
	struct copy_note *note;

	if (!c->notes)
		return NULL;
	note = &c->notes->at[e->index];
	if (!note->is_shared || note->check != note_for(&e->conn).check)
		return NULL;
	return note;
}

uint32_t notes_origin(const struct copies *c, const struct entry *e)
{
	const struct copy_note *note = notes_find(c, e), now = note_for(&e->conn);

	if (!note || note->tick != now.tick || note->state != now.state)
		return 0;
	return note->origin;
}

uint32_t copies_origin_at(const struct copies *c, uint32_t index)
{
	struct entry e;

	return entry_read(&c->tables->director, index, &e) ? notes_origin(c, &e) : 0;
}

static struct copy_key key_of(const struct entry *e, uint16_t flags)
{
	return (struct copy_key){e->conn.addrs, e->conn.ports, (uint16_t)e->conn.to_ports,
				 (uint16_t)((e->conn.word & (LB_CONN_KIND | LB_CONN_CLIENT6)) | flags)};
}

static void save_key(struct copies *c, const struct entry *e, uint16_t flags)
{
	c->keys[e->index] = key_of(e, flags);
	if (e->conn.word & LB_CONN_CLIENT6)
		c->clients6[e->index] = e->whole.client;
}

static struct copy_ended recall(const struct copies *c, struct copy_note note, struct copy_key key, const struct lb_addr6 *client6)
{
	const uint32_t now = (uint32_t)(c->now_ns >> LB_TICK_SHIFT);

	key.flags |= (uint16_t)(note.state % 32 * LB_CONN_ANSWERED);
	return (struct copy_ended){key, key.flags & LB_CONN_CLIENT6 ? *client6 : (struct lb_addr6){{0, 0}},
				   now + 1 - (uint16_t)(now + 1 - note.tick)};
}

static struct entry entry_of(struct copy_ended e)
{
	return (struct entry){.conn = {.addrs = e.key.addrs,
				       .ports = e.key.ports,
				       .to_ports = e.key.source_port_be,
				       .word = e.tick << 32 | e.key.flags},
			      .whole.client = e.client6};
}

/* COPY_GONE has only the source port to tell a later flow with the same key from the ended one. */
static bool would_name(const struct copy *gone, const struct entry *later)
{
	return (uint16_t)gone->to_ports == (uint16_t)later->conn.to_ports;
}

bool notes_export_ended(const struct copies *c, uint32_t index, struct copy *copy)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry e = entry_of(c->ended[index]);

	*copy = copy_of_key(c, &e);
	return !entry_find(&env, e, &e) || notes_origin(c, &e) || !would_name(copy, &e);
}

/* A later flow with the same key is sent too. If it has closed by now, it does not replace the old one at the peers. */
static void send_gone(struct copies *c, struct copy_note note, struct copy_ended ended)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry e = entry_of(ended);
	struct copy copy = copy_of_key(c, &e);

	if (!notes_has_told(note))
		return;
	if ((e.conn.word & (LB_CONN_LIVE | LB_CONN_BINDING)) != LB_CONN_LIVE)
		return;
	if (entry_find(&env, e, &e)) {
		if (!notes_find(c, &e))
			notes_send(c, &e, COPY_NEW);
		if (would_name(&copy, &e))
			return;
	}
	if (!note.origin && (ended.key.flags & KEY_IMPORTED) && (ended.key.flags & LB_CONN_CLOSING))
		c->ended[c->ended_count++ % COPIES_ENDED_MAX] = ended;
	c->send(c->context, &copy);
}

/* An open connection that leaves before its time has closed since the last scan, and another has taken its port. */
static bool has_closed_unseen(const struct copies *c, const struct copy_ended *ended)
{
	const bool was_open = (ended->key.flags & (LB_CONN_ESTABLISHED | LB_CONN_CLOSING)) == LB_CONN_ESTABLISHED;
	const uint32_t idle = (uint32_t)((c->now_ns >> LB_TICK_SHIFT) + 1 - ended->tick);

	return was_open && idle < c->least_ticks;
}

/* Has its client connected again through this node? That ends even a handshake, which may have gone on here since the last scan. */
static bool is_replaced(const struct copies *c, const struct copy_ended *ended)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry later;

	if ((ended->key.flags & LB_CONN_CLOSING) || !entry_find(&env, entry_of(*ended), &later))
		return false;
	return moves_by_arp(c, later.conn.word) && !notes_origin(c, &later);
}

static void retire(struct copies *c, struct copy_note note, struct copy_ended ended, bool by_import)
{
	if (by_import) {
		ended.key.flags &= (uint16_t)~COPY_STATES;
	} else if (has_closed_unseen(c, &ended) || is_replaced(c, &ended)) {
		ended.key.flags |= CLOSED_UNSEEN;
		ended.tick = c->now_ns >> LB_TICK_SHIFT;
		note.origin = 0;
	}
	send_gone(c, note, ended);
}

void notes_retire(struct copies *c, uint32_t index, bool by_import)
{
	const struct copy_note note = c->notes->at[index];

	c->notes->at[index] = (struct copy_note){0};
	if (note.is_shared)
		retire(c, note, recall(c, note, c->keys[index], &c->clients6[index]), by_import);
}

enum { PLACES = 2 * LB_CONN_WAYS };

/* The indexes that an entry with this key can have. */
static void find_places(const struct copies *c, const struct entry *e, uint32_t places[PLACES])
{
	const uint64_t hash = lb_conn_hash(c->tables->director.director, &e->conn);

	for (uint32_t i = 0; i < PLACES; i++)
		places[i] =
		    lb_conn_group_by(c->entries / LB_CONN_WAYS - 1, hash, i / LB_CONN_WAYS) * LB_CONN_WAYS + i % LB_CONN_WAYS;
}

void notes_retire_flow(struct copies *c, const struct entry *e)
{
	const uint32_t check = note_for(&e->conn).check;
	uint32_t places[PLACES];

	if (!c->notes)
		return;
	find_places(c, e, places);
	for (uint32_t i = 0; i < PLACES; i++)
		if (c->notes->at[places[i]].check == check)
			notes_retire(c, places[i], false);
}

static bool has_client_of(const struct copies *c, uint32_t index, const struct entry *e)
{
	const struct copy_key *key = &c->keys[index];

	if (!c->notes->at[index].is_shared || (key->flags & LB_CONN_KIND) != (e->conn.word & LB_CONN_KIND))
		return false;
	return key->addrs == e->conn.addrs && key->ports == e->conn.ports;
}

/*
 * A close in a note makes the first scan after the handover send COPY_NEW. No flow is aborted without a reset, so the note also
 * differs from a flow that closes meanwhile.
 */
static void send_again(struct copy_note *note)
{
	const struct lb_conn closed = {.word = LB_CONN_LIVE | COPY_OPENED | LB_CONN_FINS | LB_CONN_ABORTED};

	note->state = note_for(&closed).state;
}

/* The stale copy may have replaced whatever the peers had of its client. */
void notes_correct(struct copies *c, const struct entry *stale)
{
	const uint64_t now = c->now_ns >> LB_TICK_SHIFT;
	const struct copy_ended ended = {key_of(stale, KEY_IMPORTED | CLOSED_UNSEEN), stale->whole.client, now};
	uint32_t places[PLACES];

	if (!c->notes)
		return;
	find_places(c, stale, places);
	for (uint32_t i = 0; i < PLACES; i++)
		if (has_client_of(c, places[i], stale))
			send_again(&c->notes->at[places[i]]);
	if (!is_closed(stale->conn.word))
		send_gone(c, (struct copy_note){0}, ended);
}

static void write_note(struct copies *c, const struct entry *e, uint32_t origin, bool is_relayed)
{
	struct copy_note note = note_for(&e->conn);

	note.is_shared = true;
	note.is_relayed = is_relayed;
	note.is_ignored = lb_conn_awaits_ack(e->conn.word);
	note.origin = origin % COPIES_ORIGINS;
	c->notes->at[e->index] = note;
}

/* The entry's former flow is retired last. It may have e's key, and send_gone would take an unnoted e for this node's own. */
static void replace_note(struct copies *c, const struct entry *e, uint32_t origin)
{
	const struct copy_note former = c->notes->at[e->index];
	const struct copy_ended ended = recall(c, former, c->keys[e->index], &c->clients6[e->index]);

	save_key(c, e, 0);
	write_note(c, e, origin, false);
	if (former.is_shared)
		retire(c, former, ended, false);
}

static void share(struct copies *c, const struct entry *e, uint32_t origin)
{
	const struct copy_note *note = notes_find(c, e);

	if (note)
		write_note(c, e, origin, note->is_relayed);
	else
		replace_note(c, e, origin);
}

void notes_import(struct copies *c, const struct entry *e, uint32_t origin)
{
	if (!c->notes)
		return;
	share(c, e, origin);
	save_key(c, e, KEY_IMPORTED);
}

bool notes_send(struct copies *c, const struct entry *e, enum copy_role role)
{
	struct copy copy;

	if (!copy_encode(c, e, role, &copy))
		return false;
	share(c, e, 0);
	c->notes->at[e->index].is_ignored = copy.is_ignored != 0; /* the server may not have retransmitted yet */
	/* At a third node, the former holder's copy of an earlier connection may come after this one. */
	if (awaits_last_copies(c, e->conn.word))
		send_again(&c->notes->at[e->index]);
	c->send(c->context, &copy);
	return true;
}

/* An earlier daemon leaves its notes, but not their keys. */
static void restore_keys(struct copies *c)
{
	for (uint32_t i = 0; i < c->entries; i++) {
		struct entry e;

		if (!c->notes->at[i].is_shared)
			continue;
		if (entry_read(&c->tables->director, i, &e) && notes_find(c, &e))
			save_key(c, &e, KEY_IMPORTED); /* it may have been */
	}
}

/* A shared flow has another index after the table has grown, or has ended. */
static void move_note(struct copies *c, struct copy_note note, struct copy_key key, const struct lb_addr6 *client6)
{
	struct lb_env env = {.tables = &c->tables->director};
	const struct copy_ended recalled = recall(c, note, key, client6);
	struct entry e;
	const bool is_found = key.flags && entry_find(&env, entry_of(recalled), &e);

	if (!is_found || note_for(&e.conn).check != note.check) {
		send_gone(c, note, recalled);
		return;
	}
	c->notes->at[e.index] = note;
	save_key(c, &e, key.flags & KEY_IMPORTED);
}

int copies_set_notes(struct copies *c, struct copy_notes *notes)
{
	const uint32_t entries = c->tables->director.groups * LB_CONN_WAYS, old_entries = c->entries;
	struct copy_key *keys = calloc(entries, sizeof(*keys) + sizeof(*c->clients6)), *old_keys = c->keys;
	const struct lb_addr6 *old_clients6 = c->clients6;
	const struct copy_notes *old = c->notes;

	if (!c->ended)
		c->ended = calloc(COPIES_ENDED_MAX, sizeof(*c->ended));
	if (!keys || !c->ended) {
		free(keys);
		return -ENOMEM;
	}
	c->notes = notes;
	c->keys = keys;
	c->clients6 = (struct lb_addr6 *)(keys + entries);
	c->entries = entries;
	if (old) {
		*notes = *old;
		for (uint32_t i = 0; i < old_entries; i++)
			if (old->at[i].is_shared)
				move_note(c, old->at[i], old_keys[i], &old_clients6[i]);
	} else {
		restore_keys(c);
	}
	free(old_keys);
	return 0;
}

void copies_free(struct copies *c)
{
	free(c->keys);
	free(c->ended);
}

/* The flows of the oldest origin become this node's own. */
uint32_t copies_origin(struct copies *c, uint64_t id)
{
	struct copy_notes *notes = c->notes;
	uint32_t origin;

	for (origin = 1; origin < COPIES_ORIGINS; origin++)
		if (notes->origins[origin] == id)
			return origin;
	origin = (uint32_t)(notes->next_origin++ % (COPIES_ORIGINS - 1)) + 1;
	if (notes->origins[origin])
		for (uint32_t i = 0; i < c->entries; i++)
			if (notes->at[i].origin == origin)
				notes->at[i].origin = 0;
	notes->origins[origin] = id;
	return origin;
}

void copies_doubt(struct copies *c, uint32_t origin)
{
	for (uint32_t i = 0; i < c->entries; i++)
		if (c->notes->at[i].origin == origin)
			c->notes->at[i].is_doubted = true;
}
