/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/lookup.h"

#include <errno.h>
#include <stdlib.h>

enum { ROUNDS = 2 };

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
	uv_timer_t timer;
	struct upstream *upstream;
	struct dns_question question;
	dns_lookup_done done;
	void *context;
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

static void closed(uv_handle_t *handle)
{
	free(handle->data);
}

void dns_lookup_cancel(struct dns_lookup *lookup)
{
	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX; i++)
		close_attempt(&lookup->attempts[i]);
	upstream_release(lookup->upstream);
	uv_close((uv_handle_t *)&lookup->timer, closed);
}

static void finish(struct dns_lookup *lookup, const uint8_t *answer, size_t size)
{
	dns_lookup_cancel(lookup); /* its memory stays until the loop has turned */
	lookup->done(lookup->context, answer, size);
}

/* -- sending ------------------------------------------------------------------------------- */
static void attempt_done(void *context, const uint8_t *answer, size_t size);
static void timed_out(uv_timer_t *timer);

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
	const int err = exchange_open(lookup->upstream->loop, &lookup->question, &options, &attempt->exchange);

	lookup->outcomes[attempt->place].is_over |= err != 0;
	if (err && !is_our_shortage(err)) /* no route or no interface, whatever the name */
		upstream_server_failed(server, err);
	return !err;
}

/* A free slot, or else each in turn. */
static struct attempt *take_slot(struct dns_lookup *lookup)
{
	struct attempt *attempt = &lookup->attempts[lookup->turn % LOOKUP_SOCKETS_MAX];

	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX && attempt->exchange; i++)
		if (!lookup->attempts[i].exchange)
			attempt = &lookup->attempts[i];
	close_attempt(attempt);
	return attempt;
}

static bool ask(struct dns_lookup *lookup, unsigned int place)
{
	struct attempt *attempt = take_slot(lookup);

	*attempt = (struct attempt){
	    .lookup = lookup, .place = place, .edns = uv_now(lookup->upstream->loop) >= lookup->order[place]->plain_until_ms};
	if (!send_attempt(attempt))
		return false;
	lookup->outcomes[place].cause = -ETIMEDOUT;
	return true;
}

/* Asks the next server, or waits for the open attempts. False: no answer can come any more. */
static bool advance(struct dns_lookup *lookup)
{
	const unsigned int count = lookup->upstream->list.count;
	const uint64_t now = uv_now(lookup->upstream->loop);
	uint64_t wait_ms = lookup->deadline_ms - now;
	bool is_open = false;

	if (now >= lookup->deadline_ms)
		return false;
	for (; lookup->turn < ROUNDS * count && !is_open; lookup->turn++) {
		const unsigned int place = lookup->turn % count;
		const uint64_t timeout_ms = LOOKUP_DEADLINE_MS / 3 / count * (1 + lookup->turn / count);

		is_open = !lookup->outcomes[place].is_over && ask(lookup, place);
		if (is_open && timeout_ms < wait_ms)
			wait_ms = timeout_ms;
	}
	for (unsigned int i = 0; i < LOOKUP_SOCKETS_MAX; i++)
		is_open |= lookup->attempts[i].exchange != NULL;
	if (is_open)
		uv_timer_start(&lookup->timer, timed_out, wait_ms, 0);
	return is_open;
}

static void timed_out(uv_timer_t *timer)
{
	if (!advance(timer->data))
		finish(timer->data, NULL, 0);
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
		server->plain_until_ms = uv_now(server->upstream->loop) + UPSTREAM_PLAIN_MS;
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

static void attempt_done(void *context, const uint8_t *answer, size_t size)
{
	struct attempt *attempt = context;
	struct dns_lookup *lookup = attempt->lookup;
	struct outcome *outcome = &lookup->outcomes[attempt->place];

	close_attempt(attempt);
	if (answer)
		upstream_server_answered(lookup->order[attempt->place]);
	outcome->cause = answer ? 0 : -ECONNREFUSED;
	if (answer && adapt(attempt, answer)) {
		if (send_attempt(attempt))
			return;
	} else if (answer && !is_failure(dns_answer_code(answer))) {
		blame_earlier(lookup, attempt->place);
		finish(lookup, answer, size);
		return;
	}
	outcome->is_over = true;
	if (!advance(lookup))
		finish(lookup, NULL, 0);
}

struct dns_lookup *dns_lookup_start(struct upstream *upstream, const struct dns_question *question, dns_lookup_done done,
				    void *context)
{
	struct dns_lookup *lookup = malloc(sizeof(*lookup));

	if (!lookup)
		return NULL;
	*lookup = (struct dns_lookup){.upstream = upstream_keep(upstream),
				      .question = *question,
				      .done = done,
				      .context = context,
				      .deadline_ms = uv_now(upstream->loop) + LOOKUP_DEADLINE_MS};
	uv_timer_init(upstream->loop, &lookup->timer);
	lookup->timer.data = lookup;
	upstream_order(upstream, question, lookup->order);
	for (unsigned int i = 0; i < upstream->list.count; i++)
		lookup->outcomes[i].answers = lookup->order[i]->answers;
	if (advance(lookup))
		return lookup;
	dns_lookup_cancel(lookup);
	return NULL;
}
