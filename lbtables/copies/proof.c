// SPDX-License-Identifier: BSD-2-Clause
/*
 * The daemon's part of lbtables/director/lb_proof.h. Behind ECMP one node may get a flow's replies, and another its requests:
 *
 *   the source's holder                             another node
 *   withholds the server's data  COPY_PROOF_WANTED  -->  notes the client's next segment
 *   compares, and proves         <--  COPY_PROOF_SAID
 */
#include "lbtables/copies/internal.h"
#include "lbtables/director/lb_said.h"

bool proof_is_needed(const struct copies *c, const struct lb_conn *conn)
{
	if ((conn->word & (LB_CONN_ONE_WAY | LB_CONN_BINDING)) || !lb_conn_is_masqueraded(conn))
		return false;
	return (conn->word & LB_CONN_UDP) || c->exchanges_proofs || moves_by_arp(c, conn->word);
}

static bool find_said(struct lb_env *env, const struct entry *client, enum lb_speaker speaker, struct entry *said)
{
	struct entry key = {0};

	lb_said_key(&client->conn, speaker, &key.conn);
	return entry_find(env, key, said);
}

bool copies_has_server_spoken(const struct copies *c, const struct lb_conn *client)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct entry said;

	return find_said(&env, &(struct entry){.conn = *client}, LB_SPEAKER_SERVER, &said);
}

bool proof_send(struct copies *c, const struct entry *client, enum copy_proof proof)
{
	struct lb_env env = {.tables = &c->tables->director};
	struct copy copy;
	struct entry said;

	if (moves_by_arp(c, client->conn.word) || !copy_encode(c, client, COPY_RETURNED, &copy))
		return false;
	if (proof == COPY_PROOF_SAID) {
		struct lb_said numbers;

		if (!find_said(&env, client, LB_SPEAKER_CLIENT, &said))
			return false;
		numbers = lb_said_of_entry(&said.conn);
		memcpy(copy.handshake, &numbers, sizeof(copy.handshake));
	}
	copy.handshake_flags = 0;
	copy.proof = (uint8_t)proof;
	c->send(c->context, &copy);
	return true;
}

/* An entry that has finished keeps the flag, and one that a packet has replaced needs none. */
static void mark(struct lb_env *env, struct entry e, bool is_unproven)
{
	for (int tries = 0; tries < LB_CONN_TRIES; tries++) {
		const uint64_t word = e.conn.word,
			       next = is_unproven ? word | LB_CONN_UNPROVEN : word & ~(uint64_t)LB_CONN_UNPROVEN;

		if (word == next || lb_conn_is_finished(word))
			return;
		if (__sync_bool_compare_and_swap(&env->tables->conns[e.index].word, word, next) || !entry_find(env, e, &e))
			return;
	}
}

static void take_said(struct copies *c, const struct entry *client, struct lb_said numbers)
{
	struct lb_env env = {.tables = &c->tables->director};
	const uint32_t now = (uint32_t)(c->now_ns >> LB_TICK_SHIFT);
	struct entry reply, said = {0};

	if (!entry_find(&env, entry_opposite(client), &reply) || !(reply.conn.word & LB_CONN_UNPROVEN))
		return;
	if (find_said(&env, client, LB_SPEAKER_SERVER, &said) && lb_conn_idle(said.conn.word, now) < LB_TICKS_PROOF &&
	    lb_proof_judge(numbers, lb_said_of_entry(&said.conn)) == LB_PROOF_GIVEN) {
		mark(&env, reply, false);
		return;
	}
	if (find_said(&env, client, LB_SPEAKER_CLIENT, &said) && !lb_conn_remove(&env, said.index, said.conn.word))
		return;
	lb_said_key(&client->conn, LB_SPEAKER_CLIENT, &said.conn);
	lb_said_put(&said.conn, numbers, now);
	entry_insert(&env, &said);
}

void proof_import(struct copies *c, const struct copy *copy, const struct entry *client)
{
	struct lb_env env = {.tables = &c->tables->director};

	if ((client->conn.word & LB_CONN_UDP) || !proof_is_needed(c, &client->conn))
		return;
	if (copy->proof == COPY_PROOF_WANTED)
		mark(&env, *client, true);
	if (copy->proof == COPY_PROOF_SAID)
		take_said(c, client, (struct lb_said){copy->handshake[0], copy->handshake[1], copy->handshake[2]});
}

/* With the server's numbers, the client's next segment would prove a flow whose port another node may now give away. */
static void forget_server(struct lb_env *env, const struct lb_conn *client)
{
	struct entry said;

	if (find_said(env, &(struct entry){.conn = *client}, LB_SPEAKER_SERVER, &said))
		lb_conn_remove(env, said.index, said.conn.word);
}

/* Each entry is judged by itself, which saves the lookup of its mate. */
void copies_review_proofs(struct copies *c, copies_source_test *is_elsewhere, const void *context)
{
	struct lb_env env = {.tables = &c->tables->director};

	for (uint32_t index = 0; index < c->entries; index++) {
		struct lb_conn client;
		struct entry e;

		if (!lb_read_once(&env.tables->tags[index / LB_CONN_WAYS]) || !entry_read(env.tables, index, &e))
			continue;
		if ((e.conn.word & (LB_CONN_LIVE | LB_CONN_BINDING)) != LB_CONN_LIVE)
			continue;
		client = e.conn.word & LB_CONN_REPLY ? entry_opposite(&e).conn : e.conn;
		if (!proof_is_needed(c, &client)) {
			mark(&env, e, false);
		} else if (is_elsewhere(context, (uint32_t)client.to_addrs)) {
			if (e.conn.word & LB_CONN_REPLY)
				forget_server(&env, &client);
			mark(&env, e, true);
		}
	}
}

/* A director would take a probe for a client's packet. */
bool copies_is_nat_here(const struct copies *c, const struct lb_conn *client)
{
	struct lb_env env = {.tables = &c->tables->director};
	const struct lb_server *server = &env.tables->servers[lb_conn_server(client->word)];

	if (server->forward != LB_FORWARD_NAT || server->is_director)
		return false;
	if ((client->word & LB_CONN_ONE_WAY) || lb_conn_hides_client(client))
		return false;
	return moves_by_arp(c, client->word) && !lb_conn_is_elsewhere(&env, client->word);
}

void copies_unprove_nat(const struct copies *c, uint64_t origins)
{
	struct lb_env env = {.tables = &c->tables->director};

	for (uint32_t index = 0; index < c->entries; index++) {
		struct entry client, reply;

		if (c->pause && index % (PAUSE_GROUPS * LB_CONN_WAYS) == 0)
			c->pause(c->context);
		if (!(origins >> c->notes->at[index].origin & 1) || !entry_read(env.tables, index, &client))
			continue;
		if (!notes_origin(c, &client) || !lb_conn_is_open(client.conn.word) || !copies_is_nat_here(c, &client.conn))
			continue;
		if (entry_find(&env, entry_opposite(&client), &reply))
			mark(&env, reply, true);
	}
}

/* A copy that is sent with the keep-alive comes too late for the client's answer, and Linux answers only one in 500 ms. */
bool copies_ask_for_proofs(struct copies *c, copies_source_test *gets_replies, const void *context)
{
	const uint64_t unproven_reply = LB_CONN_LIVE | LB_CONN_REPLY | LB_CONN_UNPROVEN;
	struct lb_env env = {.tables = &c->tables->director};
	bool has_asked = false;

	for (uint32_t index = 0; index < c->entries; index++) {
		struct entry reply, client;

		if (c->pause && index % (PAUSE_GROUPS * LB_CONN_WAYS) == 0)
			c->pause(c->context);
		if (!lb_read_once(&env.tables->tags[index / LB_CONN_WAYS]) || !entry_read(env.tables, index, &reply))
			continue;
		if ((reply.conn.word & (LB_CONN_KIND | LB_CONN_UNPROVEN)) != unproven_reply || !lb_conn_is_open(reply.conn.word))
			continue;
		client = entry_opposite(&reply);
		if (moves_by_arp(c, client.conn.word) || !gets_replies(context, (uint32_t)client.conn.to_addrs))
			continue;
		if (entry_find(&env, client, &client))
			has_asked |= proof_send(c, &client, COPY_PROOF_WANTED);
	}
	return has_asked;
}
