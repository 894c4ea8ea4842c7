// SPDX-License-Identifier: BSD-2-Clause
/*
 * A random history of commits, next hops and resizes of the flow table, while four threads forward. The model knows in
 * which commit each backend was added, drained and removed; no backend comes twice.
 *
 *   - a new connection goes to a backend that was active at some moment of its burst, and by that backend's node;
 *   - a connection to a server stays there, with its source port, also after the server's removal;
 *   - the counters and the servers' loads add up, although workers come and go.
 *
 * FL_COMMITS: how many. FL_SEED=<seed> replays the writer's steps; the interleaving is the machine's.
 */
#include "tests/unit/dataplane/user/edge.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "dataplane/library/handle.h"
#include "dataplane/user/driver.h"

enum {
	READERS = 4,
	COMMITS_DEFAULT = 10000,
	IDS = 1 << 16,
	LISTED_MIN = 2,
	LISTED_MAX = 6,
	OPEN = 64,             /* a reader's connections */
	OPENINGS = 1500,       /* in all, so that the closed ones fit into the smallest table */
	HALF_BURST = 8,        /* frames of each service */
	COMMITS_PER_BURST = 4, /* at most */
	RESIZES = 40,
	PAUSE_NS_MAX = 8000000,
	GROUPS_LEAST = 1 << 12,
	FIRST_PORT = 8000, /* plus enum kind */
};
enum kind { TASKS, SERVERS, KINDS };

struct life {
	uint32_t added, drained; /* by this commit; a removal drains too. 0: not yet */
};

struct listed {
	uint32_t count, last_id;
	struct fairlead_backend backends[LISTED_MAX];
};

struct connection {
	struct packet_spec request, reply; /* reply.saddr 0: no server has been picked */
	uint32_t steps;
};

struct reader {
	pthread_t thread;
	uint32_t number, openings;
	uint64_t seed, tunnelled, requests, replies, raced, overlapped;
	struct connection connections[OPEN];
};

static struct fairlead *lb;
static struct life lives[KINDS][IDS];
static uint32_t commits, started, finished, bursts;
static bool stop;

/* liburcu sleeps for 10 ms whenever it meets a running burst. At every commit that would make this test take minutes. */
int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	const struct timespec time = {count ? timeout_ms / 1000 : 0, count ? timeout_ms % 1000 * 1000000L : 20000};

	return ppoll(fds, count, timeout_ms < 0 ? NULL : &time, NULL);
}

/* cmocka's assertions are for the main thread. */
#define EXPECT(condition) \
	((condition) ? (void)0 : (fprintf(stderr, "line %d, commit %u: %s\n", __LINE__, LOAD(started), #condition), abort()))
#define LOAD(variable)         __atomic_load_n(&(variable), __ATOMIC_RELAXED)
#define STORE(variable, value) __atomic_store_n(&(variable), value, __ATOMIC_RELAXED)

/* These order the model for the CPU, but give the thread sanitizer no edge that could hide a race in the driver. */
static void order(void)
{
#ifndef __SANITIZE_THREAD__
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
#endif
}

static uint32_t below(uint64_t *seed, uint32_t bound)
{
	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(*seed >> 33) % bound;
}

static uint32_t node_of(uint32_t id)
{
	return 1 + id % 3;
}

/* The commits whose states a burst may have seen. */
struct window {
	uint32_t first, last;
};

static bool was_active(enum kind kind, uint32_t id, struct window w)
{
	const uint32_t added = LOAD(lives[kind][id].added), drained = LOAD(lives[kind][id].drained);

	return added && added <= w.last && (!drained || drained > w.first);
}

static void check_tunnelled(struct reader *r, const struct fairlead_frame *f, struct window w)
{
	const uint8_t *ip = f->data + 14;
	const uint32_t id = get16(f->data + 54);

	/* A removed backend's entry is marked down at once, also for a burst that has just picked it. */
	if (f->verdict == FAIRLEAD_DROP && f->reason == LB_REASON_DROP_NO_BACKEND && w.first != w.last) {
		r->raced++;
		return;
	}
	EXPECT(f->verdict == FAIRLEAD_SEND && f->reason == LB_REASON_ENTRY_REMOTE);
	EXPECT(get32(f->data + 50) == 0x02420a01 && was_active(TASKS, id, w));
	EXPECT(get32(ip + 16) == IP4(192, 0, 2, node_of(id)) && f->data[5] == node_of(id) && ip_check_valid(ip));
	r->tunnelled++;
}

static const struct packet_spec *next_segment(struct reader *r, struct connection *c, uint32_t first)
{
	if (!c->request.saddr)
		c->request = (struct packet_spec){IP4(203, 0, 113, r->number), EDGE, (uint16_t)(1024 + r->openings++),
						  FIRST_PORT + SERVERS, .tcp_flags = TCP_SYN};
	else if (c->steps > 2 && r->openings < (uint64_t)first * OPENINGS / commits && !below(&r->seed, 8))
		c->request.tcp_flags = TCP_RST;
	else if (c->steps)
		c->request.tcp_flags = TCP_ACK;
	c->reply.tcp_flags = c->steps == 1 ? TCP_SYN | TCP_ACK : TCP_ACK;
	return c->steps % 2 && c->request.tcp_flags != TCP_RST ? &c->reply : &c->request;
}

static void check_segment(struct reader *r, struct connection *c, bool reply, const struct fairlead_frame *f, struct window w)
{
	const uint8_t *ip = f->data + 14;
	const struct packet_spec *other = reply ? &c->request : &c->reply;

	/* The SYN is sent again. */
	if (!c->steps &&
	    (f->reason == LB_REASON_DROP_FLOW_RACE || (f->reason == LB_REASON_ICMP_UNREACHABLE && w.first != w.last))) {
		r->raced++;
		return;
	}
	EXPECT(f->verdict == FAIRLEAD_SEND && f->reason == (reply ? LB_REASON_SERVER_REPLY : LB_REASON_SERVER_REQUEST));
	EXPECT(ip_check_valid(ip) && l4_check_valid(ip));
	if (!c->steps++) {
		EXPECT(get16(ip + 16) == 0x0a02 && was_active(SERVERS, get16(ip + 18), w));
		c->reply = (struct packet_spec){get32(ip + 16), get32(ip + 12), get16(ip + 22), get16(ip + 20), .proto = PROTO_TCP};
	}
	EXPECT(get32(ip + 12) == other->daddr && get32(ip + 16) == other->saddr);
	EXPECT(get16(ip + 20) == other->dport && get16(ip + 22) == other->sport);
	*(reply ? &r->replies : &r->requests) += 1;
	if (c->request.tcp_flags == TCP_RST)
		*c = (struct connection){0};
}

static void run_burst(struct reader *r, struct fairlead_worker *worker, struct packet *packets)
{
	struct connection *connections = &r->connections[below(&r->seed, OPEN / HALF_BURST) * (size_t)HALF_BURST];
	struct fairlead_frame frames[2 * HALF_BURST];
	struct window w = {.first = LOAD(finished)};
	bool replies[HALF_BURST];

	for (size_t i = 0; i < HALF_BURST; i++) {
		const struct packet_spec *segment = next_segment(r, &connections[i], w.first);

		replies[i] = segment == &connections[i].reply;
		packet_build(&packets[2 * i], segment);
		packet_build(&packets[2 * i + 1], &(struct packet_spec){IP4(198, 18, 0, 0) + below(&r->seed, 1 << 16), EDGE, 40000,
									FIRST_PORT + TASKS, .tcp_flags = TCP_SYN});
		frames[2 * i] = edge_frame(&packets[2 * i]);
		frames[2 * i + 1] = edge_frame(&packets[2 * i + 1]);
	}
	w.first = LOAD(finished);
	order();
	fairlead_burst(worker, frames, COUNT(frames));
	order();
	w.last = LOAD(started);
	r->overlapped += w.first != w.last;
	for (size_t i = 0; i < HALF_BURST; i++) {
		check_segment(r, &connections[i], replies[i], &frames[2 * i], w);
		check_tunnelled(r, &frames[2 * i + 1], w);
	}
}

static void *read_on(void *context)
{
	struct packet *packets = calloc((size_t)2 * HALF_BURST, sizeof(*packets));
	struct reader *r = context;

	EXPECT(packets);
	while (!LOAD(stop)) {
		struct fairlead_worker *worker;

		EXPECT(!fairlead_worker_open(lb, &worker));
		for (int i = 0; i < 100 && !LOAD(stop); i++) {
			run_burst(r, worker, packets);
			__atomic_fetch_add(&bursts, 1, __ATOMIC_RELAXED);
			nanosleep(&(struct timespec){.tv_nsec = below(&r->seed, PAUSE_NS_MAX)}, NULL); /* leaves the writer a CPU */
		}
		fairlead_worker_close(worker);
	}
	free(packets);
	return NULL;
}

static void add_backend(enum kind kind, struct listed *l)
{
	static const char *const nodes[] = {NULL, "n1", "n2", "n3"};
	const uint32_t id = ++l->last_id;

	assert_true(id < IDS);
	l->backends[l->count++] =
	    (struct fairlead_backend){.size = sizeof(struct fairlead_backend),
				      .address = {FAIRLEAD_IPV4, {10, (uint8_t)(1 + kind), (uint8_t)(id >> 8), (uint8_t)id}},
				      .node = kind == TASKS ? nodes[node_of(id)] : NULL};
	STORE(lives[kind][id].added, started + 1);
}

static uint32_t count_active(const struct listed *l)
{
	uint32_t active = 0;

	for (uint32_t i = 0; i < l->count; i++)
		active += l->backends[i].state == FAIRLEAD_ACTIVE;
	return active;
}

static void change(uint64_t *seed, enum kind kind, struct listed *l)
{
	struct fairlead_backend *b = &l->backends[below(seed, l->count)];
	const uint32_t what = below(seed, 8);
	const bool active = b->state == FAIRLEAD_ACTIVE;

	if (what < 2 && l->count < LISTED_MAX) {
		add_backend(kind, l);
	} else if (what < 5 && (!active || count_active(l) > LISTED_MIN)) {
		if (active)
			STORE(lives[kind][get16(b->address.bytes + 2)].drained, started + 1);
		b->state = FAIRLEAD_DRAIN;
		if (what < 4)
			*b = l->backends[--l->count];
	} else {
		b->weight = 1 + below(seed, 4);
	}
}

static void stage(uint64_t *seed, enum kind kind, const struct listed *l)
{
	static const char *const options[KINDS][3] = {{NULL, "scheduler=sh", "rate=1000000"},
						      {NULL, "scheduler=wrr", "scheduler=wlc"}};
	const struct fairlead_port port = {.size = sizeof(port), .published = (uint16_t)(FIRST_PORT + kind)};
	const struct fairlead_service service = {.size = sizeof(service),
						 .name = kind == TASKS ? "tasks" : "servers",
						 .ports = &port,
						 .port_count = 1,
						 .backends = l->backends,
						 .backend_count = l->count,
						 .ring_size = 101,
						 .options = options[kind][below(seed, 8) ? 0 : 1 + below(seed, 2)]};

	WORKS(fairlead_service_set(lb, &service));
}

static void commit(void)
{
	order();
	STORE(started, started + 1);
	order();
	WORKS(fairlead_commit(lb));
	order();
	STORE(finished, started);
}

/* A node's next hop ends with its number. The clients' routes make that table grow. */
static void change_routes(uint64_t *seed, uint32_t node)
{
	char prefix[32];

	snprintf(prefix, sizeof(prefix), "192.0.2.%u", node);
	WORKS(edge_route(lb, prefix, (uint8_t[]){2, 0, 0, 0, (uint8_t)below(seed, 256), (uint8_t)node}));
	snprintf(prefix, sizeof(prefix), "203.0.113.%u", below(seed, 256));
	WORKS(edge_route(lb, prefix, packet_mac_router));
}

static void check_sums(const struct reader *readers)
{
	const struct lb_director_tables *t = &user_of(lb->dp)->layout.director;
	uint64_t tunnelled = 0, requests = 0, replies = 0, raced = 0, overlapped = 0, open = 0, load = 0;

	for (const struct reader *r = readers; r < readers + READERS; r++) {
		tunnelled += r->tunnelled;
		requests += r->requests;
		replies += r->replies;
		raced += r->raced;
		overlapped += r->overlapped;
		for (int i = 0; i < OPEN; i++)
			open += r->connections[i].steps != 0;
	}
	for (uint32_t id = 0; id < LB_SERVERS_MAX; id++)
		load += (uint32_t)*lb_director_load(t, id);
	print_message("%u commits, %" PRIu64 " bursts during one; %" PRIu64 " frames tunnelled, %" PRIu64 " to servers, %" PRIu64
		      " back, %" PRIu64 " SYNs lost to a race\n",
		      commits, overlapped, tunnelled, requests, replies, raced);
	assert_int_equal(edge_counted(lb, "entry_remote"), tunnelled);
	assert_int_equal(edge_counted(lb, "server_request"), requests);
	assert_int_equal(edge_counted(lb, "server_reply"), replies);
	assert_int_equal(load, open);
	assert_true(tunnelled && replies && raced < tunnelled / 50);
}

static void test_history(void **state)
{
	static struct reader readers[READERS];
	static struct listed listed[KINDS];
	const char *given = getenv("FL_SEED"), *count = getenv("FL_COMMITS");
	uint64_t seed = given ? strtoull(given, NULL, 0) : (uint64_t)time(NULL);

	(void)state;
	print_message("FL_SEED=%" PRIu64 "\n", seed);
	commits = count ? (uint32_t)strtoul(count, NULL, 0) : COMMITS_DEFAULT;
	lb = edge_open(0);
	edge_join(lb);
	WORKS(edge_route(lb, "0.0.0.0/0", packet_mac_router));
	for (uint32_t node = 1; node <= 3; node++)
		change_routes(&seed, node);
	for (enum kind kind = TASKS; kind < KINDS; kind++) {
		while (listed[kind].count < LISTED_MIN)
			add_backend(kind, &listed[kind]);
		stage(&seed, kind, &listed[kind]);
	}
	commit();
	for (uint32_t i = 0; i < READERS; i++) {
		readers[i] = (struct reader){.number = i, .seed = seed + i};
		assert_int_equal(pthread_create(&readers[i].thread, NULL, read_on, &readers[i]), 0);
	}
	while (finished < commits) {
		const enum kind kind = below(&seed, 5) ? TASKS : SERVERS; /* a pool takes longer to write */

		while (LOAD(bursts) < finished / COMMITS_PER_BURST)
			poll(NULL, 0, 0);
		change(&seed, kind, &listed[kind]);
		stage(&seed, kind, &listed[kind]);
		commit();
		if (!below(&seed, 32))
			change_routes(&seed, 1 + below(&seed, 3));
		if (below(&seed, commits) < RESIZES)
			user_flows_resize(user_of(lb->dp), (uint32_t)GROUPS_LEAST << below(&seed, 4));
		if (below(&seed, commits) < RESIZES / 4) {
			WORKS(fairlead_work(lb));
			edge_counted(lb, "server_reply");
		}
	}
	STORE(stop, true);
	for (uint32_t i = 0; i < READERS; i++)
		pthread_join(readers[i].thread, NULL);
	check_sums(readers);
	fairlead_close(lb);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_history)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
