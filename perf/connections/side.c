// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/side.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "control/base/clock.h"
#include "lbtables/director/lb_director_types.h"
#include "perf/connections/in_process.h"
#include "perf/connections/link.h"

#define TICK_NS (UINT64_C(1) << LB_TICK_SHIFT)
#define STRIDE  UINT64_C(2654435761) /* a prime: open connections do not talk in the order of their opening */

/* Some exchanges, spread evenly over some time. */
struct pass {
	const struct flight *flights;
	uint32_t first_flight, flight_count;
	uint32_t first, count;
	uint64_t start_ns, length_ns;
	double *figures; /* NULL: it is not timed */
};

static int fly(struct side *s, const struct pass *pass, uint32_t flight, struct connection **batch, uint32_t count, uint64_t now_ns)
{
	struct traffic *t = &s->traffic;
	struct passage p = {
	    .frames = t->frames, .is_reply = pass->flights[flight].is_reply, .is_timed = pass->figures, .now_ns = now_ns};
	const int64_t now_ms = s->plan.kind == SIDE_LINK ? clock_steady_ms() : (int64_t)now_ns / NS_PER_MS;
	int err;

	t->now_ms = (uint32_t)(now_ms - s->opened_ms);
	err = traffic_send(t, &pass->flights[flight], batch, count);
	if (err || !t->count)
		return err;
	p.count = t->count;
	err = s->balancer->carry(s->balancer, &p);
	if (err)
		return err;
	traffic_receive(t);
	if (!pass->figures)
		return 0;
	pass->figures[FIGURE_ALL] += p.ns;
	pass->figures[FIGURE_FLIGHTS + flight] += p.ns;
	pass->figures[FIGURE_SWEEP] += p.sweep_ns;
	pass->figures[FIGURE_ELAPSED] += p.elapsed_ns;
	s->passed += p.passed;
	return 0;
}

static struct connection *connection_of(struct side *s, const struct pass *pass, uint32_t exchange)
{
	const uint32_t open = s->work->open;
	struct connection *c;

	if (open && pass->flights != case_handshake)
		return &s->connections[exchange * STRIDE % open];
	c = &s->connections[open ? exchange : exchange % BATCH_CONNECTIONS];
	traffic_connect(&s->traffic, c);
	return c;
}

static int play_batch(struct side *s, const struct pass *pass, uint32_t done, uint32_t count)
{
	const uint64_t exchange_ns = pass->length_ns / pass->count, flight_ns = exchange_ns * count / pass->flight_count;
	const bool is_last = !pass->flights[pass->first_flight + pass->flight_count].name;
	struct connection *batch[BATCH_CONNECTIONS];
	int err = 0;

	for (uint32_t i = 0; i < count; i++)
		batch[i] = connection_of(s, pass, pass->first + done + i);
	for (uint32_t i = 0; i < pass->flight_count && !err; i++)
		err = fly(s, pass, pass->first_flight + i, batch, count, pass->start_ns + done * exchange_ns + i * flight_ns);
	for (uint32_t i = 0; i < count && is_last; i++)
		s->completed += !batch[i]->is_dead;
	return err;
}

/* A link that leads nowhere would keep the run waiting for hours. */
static bool is_silent(const struct side *s)
{
	return s->traffic.counts.syns && s->traffic.counts.lost_syns == s->traffic.counts.syns;
}

static int play(struct side *s, const struct pass *pass)
{
	const uint32_t batch = s->work->open ? MIN(s->work->open, BATCH_CONNECTIONS) : BATCH_CONNECTIONS;
	int err = 0;

	for (uint32_t done = 0; done < pass->count && !err && !is_silent(s); done += batch)
		err = play_batch(s, pass, done, MIN(batch, pass->count - done));
	return err;
}

/* The case's exchanges in the side's next ticks. */
static struct pass next_pass(struct side *s, const struct flight *flights, uint32_t ticks)
{
	struct pass pass = {.flights = flights,
			    .flight_count = case_flight_count(flights),
			    .start_ns = s->tick * TICK_NS,
			    .length_ns = ticks * TICK_NS};

	pass.count = s->work->rate ? (uint32_t)(s->work->rate * pass.length_ns / NS_PER_S) : s->work->open;
	s->tick += ticks;
	return pass;
}

static void take_share(struct pass *pass, uint64_t total, uint32_t tick, uint32_t ticks)
{
	pass->first = (uint32_t)(total * tick / ticks);
	pass->count = (uint32_t)(total * (tick + 1) / ticks) - pass->first;
}

int side_warm(struct side *s, const struct plan *plan, uint32_t tick)
{
	struct pass pass = next_pass(s, s->work->open ? case_handshake : s->work->flights, 1);
	int err;

	if (s->work->open) {
		take_share(&pass, s->work->open, tick, plan->warm_ticks);
	} else if (s->plan.kind == SIDE_PEER) { /* it has the real clock. An LRU table never forgets, so in service it is full */
		take_share(&pass, plan->peer_flows, tick, plan->warm_ticks);
		pass.flight_count = 1;
	}
	err = play(s, &pass);
	s->warm = s->traffic.counts;
	s->completed = 0;
	return err;
}

int side_measure(struct side *s, uint32_t round)
{
	struct pass pass = next_pass(s, s->work->flights, s->work->round_ticks);
	const uint32_t passes = s->work->compares_flights ? pass.flight_count : 1;
	const uint64_t before = s->completed;
	int err = 0;

	pass.figures = memset(s->rounds[round], 0, sizeof(s->rounds[round]));
	pass.first = s->work->open ? (uint32_t)(before % s->work->open) : 0;
	pass.flight_count /= passes;
	pass.length_ns /= passes;
	for (; pass.first_flight < passes && !err; pass.first_flight++) {
		err = play(s, &pass);
		pass.start_ns += pass.length_ns;
	}
	for (int i = 0; i < FIGURE_COUNT; i++)
		pass.figures[i] /= (double)MAX(s->completed - before, 1);
	return err;
}

const char *side_fault(const struct side *s)
{
	if (*s->traffic.first_fault)
		return s->traffic.first_fault;
	return s->completed ? NULL : "no SYN has reached a server";
}

int side_open(const struct plan *plan, const struct side_plan *which, const struct bench_case *c, struct side **out,
	      struct error *error)
{
	struct side *s = calloc(1, sizeof(*s));
	int err;

	if (!s)
		return -ENOMEM;
	s->plan = *which;
	s->work = c;
	s->opened_ms = clock_steady_ms();
	s->tick = (uint64_t)clock_steady_ns() / TICK_NS + 1;
	s->connections = calloc(MAX(c->open, BATCH_CONNECTIONS), sizeof(*s->connections));
	if (!s->connections)
		err = -ENOMEM;
	else if (which->kind == SIDE_LINK)
		err = link_open(plan, which, &s->balancer, error);
	else
		err = in_process_open(plan, which, c, &s->balancer);
	if (err) {
		side_close(s);
		return err;
	}
	s->traffic.service = s->balancer->service;
	if (which->kind == SIDE_LINK) /* the balancer may remember the clients of the last run */
		s->traffic.next_number = (uint32_t)(clock_steady_ns() / NS_PER_US);
	*out = s;
	return 0;
}

void side_close(struct side *s)
{
	if (s->balancer)
		s->balancer->close(s->balancer);
	sockets_free(&s->traffic.sockets);
	free(s->connections);
	free(s);
}
