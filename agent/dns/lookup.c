/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/lookup.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "dataplane/clock.h"

enum {
	ROUNDS = 2,
	WHOLE_ROUNDS = 3,
	NEARLY_FULL = DNS_EDNS_ROOM - 400, /* one more SRV record with its additional records might not have fitted */
};

struct attempt {
	struct dns_lookup *lookup;
	struct exchange *exchange; /* NULL: the slot is free */
	unsigned int place;        /* of its server in the lookup's order */
	bool tcp, edns;
};

/* What this lookup has seen of one server. */
struct outcome {
	uint64_t answers; /* the server's count when the lookup began */
	int cause;        /* why it may be down; 0: it has answered, or was not asked */
	bool is_over;     /* asking again would not help */
};

struct dns_lookup {
	struct poller_timer timer;
	struct upstream *upstream;
	struct dns_question question;
	dns_lookup_done done;
	void *context;
	bool wants_whole;
	uint8_t *doubtful; /* the answer that counts if no better one comes, or NULL */
	size_t doubtful_size;
	uint64_t deadline_ms;
	unsigned int turn; /* the next one; counts servers through all rounds */
	struct upstream_server *order[UPSTREAM_SERVERS_MAX];
	struct outcome outcomes[UPSTREAM_SERVERS_MAX];
	struct attempt attempts[LOOKUP_SOCKETS_MAX];
};

static void close_attempt(struct attempt *attempt)
{
	exchange_close(attempt->exchange);
	attempt->exchange = NULL;
}

void dns_lookup_cancel(struct dns_lookup *lookup)
{
	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX; i++)
		close_attempt(&lookup->attempts[i]);
	upstream_release(lookup->upstream);
	poller_timer_stop(&lookup->timer);
	free(lookup->doubtful);
	free(lookup);
}

static void finish(struct dns_lookup *lookup, const uint8_t *answer, size_t size)
{
	uint8_t *doubtful = steal_ptr(&lookup->doubtful); /* it may be the answer */
	const dns_lookup_done done = lookup->done;
	void *context = lookup->context;

	dns_lookup_cancel(lookup);
	done(context, answer, size);
	free(doubtful);
}

/* -- sending ------------------------------------------------------------------------------- */
static void attempt_done(void *context, const uint8_t *answer, size_t size);

static bool is_our_shortage(int err)
{
	return err == -ENOMEM || err == -EMFILE || err == -ENFILE || err == -EAGAIN;
}

static bool send_attempt(struct attempt *attempt)
{
	struct dns_lookup *lookup = attempt->lookup;
	struct upstream_server *server = lookup->order[attempt->place];
	const struct exchange_options options = {.server = server->address,
						 .namespace_ = server->namespace_,
						 .tcp = attempt->tcp,
						 .edns = attempt->edns,
						 .done = attempt_done,
						 .context = attempt};
	const int err = exchange_open(lookup->upstream->poller, &lookup->question, &options, &attempt->exchange);

	lookup->outcomes[attempt->place].is_over |= err != 0;
	if (err && !is_our_shortage(err)) /* no route or no interface, whatever the name */
		upstream_server_failed(server, err);
	return !err;
}

/* A free slot, or else each in turn. Short turns share the last, so that a slow answer to the first ones counts. */
static struct attempt *take_slot(struct dns_lookup *lookup)
{
	const unsigned int slot = lookup->wants_whole ? LOOKUP_SOCKETS_MAX - 1 : lookup->turn % LOOKUP_SOCKETS_MAX;
	struct attempt *attempt = &lookup->attempts[slot];

	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX && attempt->exchange; i++)
		if (!lookup->attempts[i].exchange)
			attempt = &lookup->attempts[i];
	close_attempt(attempt);
	return attempt;
}

static bool has_stream_to(const struct dns_lookup *lookup, unsigned int place)
{
	for (const struct attempt *attempt = lookup->attempts; attempt < lookup->attempts + LOOKUP_SOCKETS_MAX; attempt++)
		if (attempt->exchange && attempt->tcp && attempt->place == place)
			return true;
	return false;
}

static bool ask(struct dns_lookup *lookup, unsigned int place)
{
	const struct upstream_server *server = lookup->order[place];
	const unsigned int round = lookup->turn / lookup->upstream->list.count;
	struct attempt next = {.lookup = lookup, .place = place};
	struct attempt *attempt;

	if (!lookup->wants_whole)
		next.edns = dp_now_ms() >= server->plain_until_ms;
	else if (round == 1)
		next.tcp = true;
	else
		next.edns = round == 0 || server->knows_edns;
	if (next.tcp && has_stream_to(lookup, place))
		return false;
	attempt = take_slot(lookup);
	*attempt = next;
	if (!send_attempt(attempt))
		return false;
	lookup->outcomes[place].cause = -ETIMEDOUT;
	return true;
}

static uint64_t turn_ms(const struct dns_lookup *lookup)
{
	const unsigned int count = lookup->upstream->list.count;

	if (lookup->wants_whole)
		return LOOKUP_WHOLE_TURN_MS;
	return LOOKUP_DEADLINE_MS / 3 / count * (1 + lookup->turn / count);
}

static void wait_until(struct dns_lookup *lookup, uint64_t due_ms)
{
	poller_timer_stop(&lookup->timer);
	poller_timer_start(lookup->upstream->poller, &lookup->timer, due_ms);
}

/* Asks the next server, or waits for the open attempts. False: no answer can come any more. */
static bool advance(struct dns_lookup *lookup)
{
	const unsigned int count = lookup->upstream->list.count;
	const uint64_t now = dp_now_ms();
	const unsigned int rounds = lookup->wants_whole ? WHOLE_ROUNDS : ROUNDS;
	uint64_t wait_ms = lookup->deadline_ms - now;
	bool is_open = false;

	if (now >= lookup->deadline_ms)
		return false;
	if (lookup->doubtful && lookup->turn >= count)
		return false;
	for (; lookup->turn < rounds * count && !is_open; lookup->turn++) {
		const unsigned int place = lookup->turn % count;
		const uint64_t timeout_ms = turn_ms(lookup);

		is_open = !lookup->outcomes[place].is_over && ask(lookup, place);
		if (is_open && timeout_ms < wait_ms)
			wait_ms = timeout_ms;
	}
	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX; i++)
		is_open |= lookup->attempts[i].exchange != NULL;
	if (is_open)
		wait_until(lookup, now + wait_ms);
	return is_open;
}

static void go_on(void *context)
{
	struct dns_lookup *lookup = context;

	if (!advance(lookup))
		finish(lookup, lookup->doubtful, lookup->doubtful_size);
}

/* -- answers ------------------------------------------------------------------------------- */
/* Servers ahead of the one that answered are down, unless they have answered others meanwhile. */
static void blame_earlier(struct dns_lookup *lookup, unsigned int place)
{
	for (unsigned int i = 0; i < place; i++) {
		const struct outcome *outcome = &lookup->outcomes[i];

		if (outcome->cause && outcome->answers == lookup->order[i]->answers)
			upstream_server_failed(lookup->order[i], outcome->cause);
	}
}

/* Whether the same server is worth another attempt, by TCP or without EDNS (RFC 6891 section 7). */
static bool adapt(struct attempt *attempt, const uint8_t *answer)
{
	struct upstream_server *server = attempt->lookup->order[attempt->place];

	if (dns_answer_code(answer) == ns_r_formerr && attempt->edns) {
		server->plain_until_ms = dp_now_ms() + UPSTREAM_PLAIN_MS;
		attempt->edns = false;
		return true;
	}
	if (!(answer[2] & DNS_TRUNCATED) || attempt->tcp)
		return false;
	attempt->tcp = true;
	return true;
}

static bool is_failure(int code)
{
	return code == ns_r_servfail || code == ns_r_refused || code == ns_r_notimpl || code == ns_r_formerr;
}

/* AGAIN: ask the same server, as the attempt now says. */
enum verdict { TAKE, AGAIN, PASS_OVER };

static enum verdict judge(struct attempt *attempt, const uint8_t *answer)
{
	if (adapt(attempt, answer))
		return AGAIN;
	return is_failure(dns_answer_code(answer)) ? PASS_OVER : TAKE;
}

static void keep_doubtful(struct dns_lookup *lookup, const uint8_t *answer, size_t size)
{
	if (lookup->doubtful)
		return;
	lookup->doubtful = malloc(size);
	if (!lookup->doubtful)
		return;
	memcpy(lookup->doubtful, answer, size);
	lookup->doubtful_size = size;
	wait_until(lookup, dp_now_ms() + LOOKUP_WHOLE_TURN_MS);
}

static enum verdict again_by_tcp(struct attempt *attempt)
{
	attempt->tcp = true;
	attempt->edns = false;
	return AGAIN;
}

/* By the table in lookup.h. */
static enum verdict judge_whole(struct attempt *attempt, const uint8_t *answer, size_t size)
{
	const struct dns_summary summary = dns_answer_summary(answer, size);

	if (attempt->tcp)
		return summary.is_conclusive ? TAKE : PASS_OVER;
	if (answer[2] & DNS_TRUNCATED || size > NEARLY_FULL)
		return again_by_tcp(attempt);
	if (attempt->edns)
		attempt->lookup->order[attempt->place]->knows_edns = summary.has_edns;
	if (!summary.is_conclusive) {
		if (!attempt->edns || summary.has_edns)
			return PASS_OVER;
		attempt->edns = false;
		return AGAIN;
	}
	if (summary.has_edns || !summary.has_answers)
		return TAKE;
	keep_doubtful(attempt->lookup, answer, size);
	return again_by_tcp(attempt);
}

static void attempt_done(void *context, const uint8_t *answer, size_t size)
{
	struct attempt *attempt = context;
	struct dns_lookup *lookup = attempt->lookup;
	struct outcome *outcome = &lookup->outcomes[attempt->place];
	const bool may_have_other_transport = lookup->wants_whole && !answer;
	enum verdict verdict = PASS_OVER;

	close_attempt(attempt);
	outcome->cause = answer ? 0 : -ECONNREFUSED;
	if (answer) {
		upstream_server_answered(lookup->order[attempt->place]);
		verdict = lookup->wants_whole ? judge_whole(attempt, answer, size) : judge(attempt, answer);
	}
	if (verdict == TAKE) {
		blame_earlier(lookup, attempt->place);
		finish(lookup, answer, size);
		return;
	}
	if (verdict == AGAIN && send_attempt(attempt))
		return;
	if (!may_have_other_transport)
		outcome->is_over = true;
	go_on(lookup);
}

struct dns_lookup *dns_lookup_start(struct upstream *upstream, const struct dns_question *question, unsigned int flags,
				    dns_lookup_done done, void *context)
{
	struct dns_lookup *lookup = malloc(sizeof(*lookup));

	if (!lookup)
		return NULL;
	*lookup = (struct dns_lookup){.upstream = upstream_keep(upstream),
				      .question = *question,
				      .done = done,
				      .context = context,
				      .wants_whole = flags & LOOKUP_WHOLE,
				      .deadline_ms = dp_now_ms() + LOOKUP_DEADLINE_MS};
	poller_timer_init(&lookup->timer, go_on, lookup);
	if (flags & LOOKUP_LISTED_ORDER)
		for (unsigned int i = 0; i < upstream->list.count; i++)
			lookup->order[i] = &upstream->servers[i];
	else
		upstream_order(upstream, question, lookup->order);
	for (unsigned int i = 0; i < upstream->list.count; i++)
		lookup->outcomes[i].answers = lookup->order[i]->answers;
	if (advance(lookup))
		return lookup;
	dns_lookup_cancel(lookup);
	return NULL;
}
