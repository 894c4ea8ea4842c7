// SPDX-License-Identifier: BSD-2-Clause
/*
 * A pass screens the servers that have a fault, and the next of the others. Only those that lose a shot get a trial, so a sound
 * server without a check never sees a SYN.
 */
#include "agent/supervisor/ways/watch.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "agent/supervisor/ways/trial.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/clock.h"
#include "dataplane/machine/aside.h"
#include "dataplane/outcomes.h"
#include "lbtables/director/ends.h"
#include "lbtables/rules/ring.h"

enum {
	PASS_MS = 2000,
	TURN_WAYS = 512, /* that a pass screens, beside those with a fault */
	PASS_TRIALS = 32,
	/* How long a screening trusts what a trial has learnt: an MSS, or that its losses mean nothing. */
	TRUST_CHECKED_MS = 1000,
	TRUST_UNCHECKED_MS = 5 * 60 * 1000,
};
_Static_assert(TURN_WAYS + FAULTS_MAX <= SCREEN_WAYS_MAX && (int)PASS_TRIALS <= TRIAL_WAYS_MAX, "");

/* What the watch remembers of a server. */
struct memory {
	uint64_t identity; /* 0: nothing */
	struct way_verdict verdict;
	uint16_t mss;
	uint8_t harmless; /* SCREEN_LOST_* that a trial has not borne out */
	bool has_knocked;
	bool was_reached;    /* as the traffic, by a shot */
	bool serves_clients; /* although that shot is lost: its routes may cover only the real ones */
	uint64_t tried_ms;
	uint64_t completed, unanswered; /* its handshakes, at the last pass */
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
	struct memory *memories; /* by the server's id */
};

struct pass {
	struct way_watch *watch;
	struct way_node node;
	struct way *ways;
	struct screening *screenings; /* beside them */
	uint32_t count;
	struct way *tried[PASS_TRIALS];
	uint32_t tried_count;
};

static bool has_fault(const struct way_verdict *verdict)
{
	return verdict->carried || verdict->is_astray || verdict->refusing_port;
}

static uint64_t identity_of(const struct way *way)
{
	const uint64_t words[] = {way->service->hash + way->service->checks_first_port,
				  ring_name(&way->server, sizeof(way->server)), way->entry.port_be, way->entry.forward,
				  ring_name(way->service->targets, sizeof(way->service->targets))};

	return ring_name(words, sizeof(words));
}

static struct memory *memory_of(const struct pass *pass, const struct way *way)
{
	return &pass->watch->memories[way->id];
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
	way->trusts_check = way->service->checks_first_port;
	way->mss = memory->mss;
	way->verdict = memory->verdict;
	pass->screenings[pass->count++] = (struct screening){.way = way};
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

static void take_screening(struct memory *memory, struct screening *screening)
{
	struct way *way = screening->way;

	if (screening->is_silent)
		return;
	memory->harmless &= screening->lost;
	if (!(screening->lost & SCREEN_LOST_FULL))
		way->verdict.carried = 0;
	if (screening->lost & SCREEN_LOST_TRAFFIC)
		return;
	way->verdict.is_astray = false;
	memory->was_reached |= ip_address_is_set(way->as_traffic.to);
}

/* Why a way needs a trial, from the weakest reason to the strongest. */
enum need { NEED_NONE, NEED_RENEWAL, NEED_FIRST_KNOCK, NEED_REVIEW, NEED_VERDICT };

static uint8_t explained_losses(const struct way_verdict *verdict)
{
	return (verdict->carried ? SCREEN_LOST_FULL : 0) | (verdict->is_astray ? SCREEN_LOST_TRAFFIC : 0);
}

static bool relies_on_trial(const struct memory *memory, const struct screening *screening)
{
	struct way without_mss = *screening->way;

	without_mss.mss = 0;
	return memory->harmless || screening->is_silent || way_size(screening->way) < way_size(&without_mss);
}

static bool has_unchecked_port(const struct way *way)
{
	return way->service->port_count > (way->trusts_check ? 1U : 0U);
}

static enum need need_of(const struct memory *memory, const struct screening *screening)
{
	const struct way *way = screening->way;
	const bool expects_syns = way->service->is_checked && way->entry.state == LB_SERVER_ACTIVE;
	const uint64_t trust_ms = expects_syns ? TRUST_CHECKED_MS : TRUST_UNCHECKED_MS;

	if (!screening->is_silent && screening->lost & ~(memory->harmless | explained_losses(&way->verdict)))
		return NEED_VERDICT;
	if (way->verdict.refusing_port || (has_fault(&way->verdict) && !memory->serves_clients))
		return NEED_REVIEW;
	if (expects_syns && !memory->has_knocked && has_unchecked_port(way))
		return NEED_FIRST_KNOCK;
	if (screening->is_silent && !expects_syns)
		return NEED_NONE;
	if (relies_on_trial(memory, screening) && dp_now_ms() >= memory->tried_ms + trust_ms)
		return NEED_RENEWAL;
	return NEED_NONE;
}

/* From a random place, so that none waits for ever. */
static void choose_trials(struct pass *pass)
{
	const uint32_t first = arc4random_uniform(pass->count);

	for (enum need need = NEED_VERDICT; need > NEED_NONE; need--) {
		for (uint32_t i = 0; i < pass->count && pass->tried_count < PASS_TRIALS; i++) {
			const struct screening *screening = &pass->screenings[(first + i) % pass->count];

			if (need_of(memory_of(pass, screening->way), screening) == need)
				pass->tried[pass->tried_count++] = screening->way;
		}
	}
}

/* The check covers one port, and perhaps not the traffic's. A server that has failed it has its reason already. */
static int knock(struct pass *pass)
{
	struct way *ways[PASS_TRIALS];
	uint32_t count = 0;

	for (uint32_t i = 0; i < pass->tried_count; i++) {
		struct way *way = pass->tried[i];
		struct memory *memory = memory_of(pass, way);
		const bool is_first = way->service->is_checked && !memory->has_knocked;

		if (is_first || way->verdict.refusing_port)
			ways[count++] = way;
		memory->has_knocked = way->entry.state == LB_SERVER_ACTIVE;
	}
	return trial_knock(&pass->watch->shooter, &pass->node, ways, count);
}

static void take_trial(const struct pass *pass, struct way *way)
{
	const struct screening *screening = &pass->screenings[way - pass->ways];
	struct memory *memory = memory_of(pass, way);
	struct way now;

	/* The address may have moved meanwhile, and taken the answers along. */
	if (way->verdict.is_astray && (!way_find(&pass->node, way->id, &now) || !ip_address_is_set(now.as_traffic.to)))
		way->verdict.is_astray = false;
	way->verdict.silent_port = 0;
	memory->harmless = screening->is_silent ? 0 : screening->lost & (uint8_t)~explained_losses(&way->verdict);
	memory->was_reached |= way->is_reached;
	memory->tried_ms = dp_now_ms();
}

/* Clients are better witnesses than a shot. Those from before the first shot count only if none was ever answered. */
static void ask_clients(const struct pass *pass, const struct way *way, struct memory *memory)
{
	struct lb_outcomes now;

	if (dp_view_server_outcomes(pass->node.view, way->id, &now))
		return;
	if (!memory->verdict.is_astray)
		memory->serves_clients = now.completed && !memory->was_reached;
	else if (now.unanswered > memory->unanswered)
		memory->serves_clients = false;
	else if (now.completed > memory->completed)
		memory->serves_clients = true;
	memory->completed = now.completed;
	memory->unanswered = now.unanswered;
}

static void remember(const struct pass *pass, const struct way *way, json_t *faults)
{
	struct memory *memory = memory_of(pass, way);

	if (way->verdict.is_astray)
		ask_clients(pass, way, memory);
	else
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
	struct shooter *shooter = &pass->watch->shooter;
	int err;

	choose_ways(pass);
	if (!pass->count)
		return 0;
	err = trial_screen(shooter, &pass->node, pass->screenings, pass->count);
	if (err)
		return err;
	for (uint32_t i = 0; i < pass->count; i++)
		take_screening(memory_of(pass, &pass->ways[i]), &pass->screenings[i]);
	choose_trials(pass);
	err = trial_judge(shooter, &pass->node, pass->tried, pass->tried_count);
	if (!err)
		err = knock(pass);
	if (err)
		return err;
	if (pass->tried_count && !way_node_refresh(&pass->node, pass->watch->pin_dir))
		return -EIO;
	for (uint32_t i = 0; i < pass->tried_count; i++)
		take_trial(pass, pass->tried[i]);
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
	AUTO_FREE struct way *ways = malloc((TURN_WAYS + FAULTS_MAX) * sizeof(*ways));
	AUTO_FREE struct screening *screenings = malloc((TURN_WAYS + FAULTS_MAX) * sizeof(*screenings));
	AUTO_JSON json_t *faults = json_array();
	struct pass pass = {.watch = watch, .ways = ways, .screenings = screenings};
	int err;

	if (!ways || !screenings || !faults)
		return;
	err = way_node_open(&pass.node, watch->pin_dir, watch->run_dir);
	if (!err)
		err = try_ways(&pass, faults);
	if (!err || err == -ENOENT)
		publish(watch, faults);
	way_node_close(&pass.node);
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
				    .memories = calloc(LB_SERVERS_MAX, sizeof(*watch->memories))};
	has_parts = watch->news >= 0 && watch->shooter.stop >= 0 && watch->memories;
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
