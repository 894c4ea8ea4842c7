// SPDX-License-Identifier: BSD-2-Clause
/* A pass gives a turn to the servers that have a fault, and to the next of the others. budget.h says what a turn may send. */
#include "agent/supervisor/ways/watch.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "agent/supervisor/ways/budget.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/clock.h"
#include "dataplane/machine/aside.h"
#include "dataplane/outcomes.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/lb_failure.h"
#include "lbtables/rules/ring.h"

enum {
	PASS_MS = 1000,
	TURN_WAYS = 256, /* of a pass, beside those with a fault */
	PASS_WAYS = TURN_WAYS + FAULTS_MAX,
	ALLOWANCES = 4 * LB_SERVERS_MAX,
	RECOVERY_STREAK = 8, /* handshakes. A server that refuses some must not pass for repaired */
};
_Static_assert((int)PASS_WAYS <= TRIAL_WAYS_MAX, "");

/* What the watch remembers of a server. */
struct memory {
	uint64_t identity; /* 0: nothing */
	struct way_verdict verdict;
	struct budget budget;
	uint16_t mss;
	bool was_reached;               /* as the traffic, by a shot */
	bool serves_clients;            /* although that shot is lost: its routes may cover only the real ones */
	uint64_t completed, unanswered; /* its handshakes, at the last pass that found a fault */
	uint64_t refused;
	uint64_t streak; /* so many have completed since one failed, while a port had a fault */
	uint64_t stale;  /* so many of the completed ones say nothing about this way */
};

struct way_watch {
	const char *pin_dir, *run_dir;
	pthread_t thread;
	int news;               /* an eventfd */
	struct shooter shooter; /* its stop is another */
	pthread_mutex_t lock;
	json_t *untaken; /* under the lock */

	/* The thread's. */
	json_t *told;
	uint32_t next_id;
	struct memory *memories;      /* by the server's id */
	struct allowance *allowances; /* by a hash of the address. Servers that collide share one */
};

struct pass {
	struct way_watch *watch;
	struct way_node node;
	bool is_refreshed; /* the node's addresses, after the shots */
	uint32_t count;
	struct way ways[PASS_WAYS];
	struct turn turns[PASS_WAYS];
	/* Beside the turns. */
	struct inquiry inquiries[PASS_WAYS];
	struct knock knocks[PASS_WAYS];
};

static bool has_fault(const struct way_verdict *verdict)
{
	return verdict->carried || verdict->is_astray || way_has_bad_port(verdict);
}

static uint64_t identity_of(const struct way *way)
{
	const uint64_t words[] = {way->service->hash + way->service->checks_first_port,
				  ring_name(&way->server, sizeof(way->server)),
				  way->entry.port_be,
				  way->entry.forward,
				  way->service->port_count,
				  way->service->checks_by_ping,
				  ring_name(way->service->targets, sizeof(way->service->targets))};

	return ring_name(words, sizeof(words));
}

static struct memory *memory_of(const struct pass *pass, const struct way *way)
{
	return &pass->watch->memories[way->id];
}

/* The data plane marks a server for about 2 s. */
static void note_failed_port(const struct pass *pass, const struct way *way, struct budget *budget)
{
	const struct lb_director_state *state = dp_view_tables(pass->node.view)->director.state;
	const uint32_t tick = (uint32_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT);

	for (uint32_t i = 0; i < way->service->port_count; i++)
		if (lb_has_just_failed(state, way->id, htons(way->service->published[i]), tick))
			budget->failed_port = (uint8_t)(i + 1);
}

/* A nat server may route only its real clients back. Any other may have served them before its fault began. */
static uint64_t stale_handshakes(const struct pass *pass, const struct way *way)
{
	struct lb_outcomes now;

	if (way->entry.forward == LB_FORWARD_NAT || dp_view_server_outcomes(pass->node.view, way->id, &now))
		return 0;
	return now.completed;
}

/* It writes only to a memory in use, so that the others need no page. */
static void add_way(struct pass *pass, uint32_t id)
{
	struct memory *memory = &pass->watch->memories[id];
	struct way *way = &pass->ways[pass->count];

	if (!way_find(&pass->node, id, way)) {
		if (memory->identity)
			*memory = (struct memory){0};
		return;
	}
	if (memory->identity != identity_of(way))
		*memory = (struct memory){.identity = identity_of(way)};
	if (!memory->was_reached && !memory->budget.unpinged && !memory->verdict.is_astray) /* its first shot may have to wait */
		memory->stale = stale_handshakes(pass, way);
	way->mss = memory->mss;
	way->verdict = memory->verdict;
	/* The address has moved, and taken the answers along. */
	way->verdict.is_astray &= ip_address_is_set(way->as_traffic.to);
	note_failed_port(pass, way, &memory->budget);
	pass->turns[pass->count++] =
	    (struct turn){.way = way,
			  .budget = &memory->budget,
			  .allowance = &pass->watch->allowances[ring_name(&way->server, sizeof(way->server)) % ALLOWANCES],
			  .is_standby = way->service->is_by_arp && !way_is_held(&pass->node, way),
			  .now_ms = dp_now_ms()};
}

static void choose_ways(struct pass *pass)
{
	struct way_watch *watch = pass->watch;
	uint32_t end;

	for (uint32_t id = 1; id < LB_SERVERS_MAX && pass->count < FAULTS_MAX; id++)
		if (has_fault(&watch->memories[id].verdict))
			add_way(pass, id);
	end = pass->count + TURN_WAYS;
	for (uint32_t seen = 0; seen < LB_SERVERS_MAX && pass->count < end; seen++) {
		const uint32_t id = watch->next_id;

		watch->next_id = (id + 1) % LB_SERVERS_MAX;
		if (id && !has_fault(&watch->memories[id].verdict))
			add_way(pass, id);
	}
}

/* Services that share a server take turns. */
static int compare_turns(const void *a, const void *b)
{
	const uint64_t x = ((const struct turn *)a)->budget->pinged_ms, y = ((const struct turn *)b)->budget->pinged_ms;

	return (x > y) - (x < y);
}

static int ask(struct pass *pass, struct inquiry (*plan)(const struct turn *), void (*take)(const struct turn *, struct inquiry *))
{
	struct shooter *shooter = &pass->watch->shooter;
	int err;

	for (uint32_t i = 0; i < pass->count; i++)
		pass->inquiries[i] = plan(&pass->turns[i]);
	err = trial_ask(shooter, &pass->node, pass->inquiries, pass->count);
	if (err)
		return err;
	for (uint32_t i = 0; i < pass->count; i++)
		take(&pass->turns[i], &pass->inquiries[i]);
	return trial_conclude(shooter, &pass->node, pass->inquiries, pass->count);
}

static int knock(struct pass *pass)
{
	int err;

	for (uint32_t i = 0; i < pass->count; i++)
		pass->knocks[i] = budget_plan_knock(&pass->turns[i]);
	err = trial_knock(&pass->watch->shooter, &pass->node, pass->knocks, pass->count);
	for (uint32_t i = 0; !err && i < pass->count; i++)
		budget_take_knock(&pass->turns[i], &pass->knocks[i]);
	return err;
}

/* The address may have moved during the trial. */
static bool has_lost_address(struct pass *pass, const struct way *way)
{
	struct way now;

	if (!pass->is_refreshed)
		pass->is_refreshed = way_node_refresh(&pass->node, pass->watch->pin_dir);
	return !way_find(&pass->node, way->id, &now) || !ip_address_is_set(now.as_traffic.to);
}

/* Clients are better witnesses than a shot. Those from before the first shot count only if none was ever answered. */
static bool serves_clients(const struct memory *memory, const struct lb_outcomes *now)
{
	if (!memory->verdict.is_astray)
		return now->completed > memory->stale && !memory->was_reached;
	if (now->unanswered > memory->unanswered)
		return false;
	return memory->serves_clients || now->completed > memory->completed;
}

/* The outcomes are of the whole server, so they tell of a port only if it has no other. */
static uint64_t streak_of(const struct way *way, const struct memory *memory, const struct lb_outcomes *now)
{
	if (!way_has_bad_port(&memory->verdict) || way->service->port_count != 1 || way->service->has_range)
		return 0;
	if (now->refused > memory->refused || now->unanswered > memory->unanswered || now->completed < memory->completed)
		return 0;
	return memory->streak + now->completed - memory->completed;
}

static void ask_clients(const struct pass *pass, struct way *way, struct memory *memory)
{
	struct lb_outcomes now;

	if (dp_view_server_outcomes(pass->node.view, way->id, &now))
		return;
	if (way->verdict.is_astray)
		memory->serves_clients = serves_clients(memory, &now);
	memory->streak = streak_of(way, memory, &now);
	if (memory->streak >= RECOVERY_STREAK) /* the next knock may be minutes away */
		way->verdict.refusing_port = way->verdict.silent_port = 0;
	memory->completed = now.completed;
	memory->unanswered = now.unanswered;
	memory->refused = now.refused;
}

static void remember(struct pass *pass, struct way *way, json_t *faults)
{
	struct memory *memory = memory_of(pass, way);

	memory->was_reached |= way->is_reached;
	if (way->verdict.is_astray && !memory->verdict.is_astray && has_lost_address(pass, way)) {
		way->verdict.is_astray = false;
		memory->budget.unpinged &= (uint8_t)~ASK_TRAFFIC;
	}
	if (has_fault(&way->verdict))
		ask_clients(pass, way, memory);
	if (!way->verdict.is_astray)
		memory->serves_clients = false;
	memory->mss = way->mss;
	memory->verdict = way->verdict;
	if (json_array_size(faults) == FAULTS_MAX)
		return;
	way_tell_mtu(way, faults);
	if (!memory->serves_clients)
		way_tell_astray(&pass->node, way, faults);
	way_tell_ports(way, faults);
}

static int compare_ids(const void *a, const void *b)
{
	return (int)((const struct way *)a)->id - (int)((const struct way *)b)->id;
}

static int try_ways(struct pass *pass, json_t *faults)
{
	int err;

	choose_ways(pass);
	qsort(pass->turns, pass->count, sizeof(*pass->turns), compare_turns);
	err = ask(pass, budget_plan_pings, budget_take_pings);
	if (!err)
		err = ask(pass, budget_plan_segments, budget_take_segments);
	if (!err)
		err = knock(pass);
	if (err)
		return err;
	qsort(pass->ways, pass->count, sizeof(*pass->ways), compare_ids);
	for (uint32_t i = 0; i < pass->count; i++)
		remember(pass, &pass->ways[i], faults);
	return 0;
}

static void publish(struct way_watch *watch, json_t *faults)
{
	if (json_equal(faults, watch->told))
		return;
	json_decref(watch->told);
	watch->told = json_incref(faults);
	pthread_mutex_lock(&watch->lock);
	json_decref(watch->untaken);
	watch->untaken = json_deep_copy(faults);
	eventfd_write(watch->news, 1);
	pthread_mutex_unlock(&watch->lock);
}

/* A pass that fails, as without CAP_NET_RAW, leaves the faults as they were. */
static void make_pass(struct way_watch *watch)
{
	AUTO_FREE struct pass *pass = malloc(sizeof(*pass));
	AUTO_JSON json_t *faults = json_array();
	int err;

	if (!pass || !faults)
		return;
	pass->watch = watch;
	pass->is_refreshed = false;
	pass->count = 0;
	err = way_node_open(&pass->node, watch->pin_dir, watch->run_dir);
	if (!err)
		err = try_ways(pass, faults);
	if (!err || err == -ENOENT)
		publish(watch, faults);
	way_node_close(&pass->node);
	shots_close_taps(&watch->shooter);
}

/* The pause is shorter after a long pass, but never shorter than a volley. */
static void *run(void *context)
{
	struct way_watch *watch = context;
	int pause_ms = PASS_MS;

	pthread_setname_np(pthread_self(), "ways");
	while (poll(&(struct pollfd){.fd = watch->shooter.stop, .events = POLLIN}, 1, pause_ms) <= 0) {
		const uint64_t began_ms = dp_now_ms();
		uint64_t took_ms;

		make_pass(watch);
		took_ms = dp_now_ms() - began_ms;
		pause_ms = took_ms < PASS_MS - SHOT_LIMIT_MS ? PASS_MS - (int)took_ms : SHOT_LIMIT_MS;
	}
	return NULL;
}

static void free_watch(struct way_watch *watch)
{
	cleanup_fd(&watch->news);
	cleanup_fd(&watch->shooter.stop);
	json_decref(watch->untaken);
	json_decref(watch->told);
	free(watch->memories);
	free(watch->allowances);
	free(watch);
}

struct way_watch *way_watch_start(const char *pin_dir, const char *run_dir)
{
	struct way_watch *watch = malloc(sizeof(*watch));
	bool has_parts;

	if (!watch)
		return NULL;
	*watch = (struct way_watch){.pin_dir = pin_dir,
				    .run_dir = run_dir,
				    .news = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
				    .shooter = {.taps = {-1, -1}, .stop = eventfd(0, EFD_CLOEXEC)},
				    .lock = PTHREAD_MUTEX_INITIALIZER,
				    .told = json_array(),
				    .memories = calloc(LB_SERVERS_MAX, sizeof(*watch->memories)),
				    .allowances = calloc(ALLOWANCES, sizeof(*watch->allowances))};
	has_parts = watch->news >= 0 && watch->shooter.stop >= 0 && watch->memories && watch->allowances;
	if (has_parts && !aside_start_thread(&watch->thread, run, watch))
		return watch;
	free_watch(watch);
	return NULL;
}

void way_watch_stop(struct way_watch *watch)
{
	if (!watch)
		return;
	eventfd_write(watch->shooter.stop, 1);
	pthread_join(watch->thread, NULL);
	free_watch(watch);
}

int way_watch_fd(const struct way_watch *watch)
{
	return watch->news;
}

json_t *way_watch_take(struct way_watch *watch)
{
	json_t *faults;

	pthread_mutex_lock(&watch->lock);
	faults = steal_ptr(&watch->untaken);
	if (faults)
		eventfd_read(watch->news, &(eventfd_t){0});
	pthread_mutex_unlock(&watch->lock);
	return faults;
}
