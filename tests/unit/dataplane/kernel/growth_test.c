// SPDX-License-Identifier: BSD-2-Clause
/*
 * A random history of growths against the model of traffic.h.
 *
 * Each daemon is a child process. Connections open and talk at each step of a growth, and at some step the daemon dies.
 * FL_SEED chooses the history, and FL_ROUNDS its length.
 */
#include "tests/unit/dataplane/kernel/traffic.h"

#include <stdlib.h>

#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "lbtables/overlay/lb_overlay_types.h"

enum { EXTRAS_MAX = 160, KILLED = 9, HELD_MAX = 64, CONNECTIONS_PER_LOOK = 500 };

enum change { CROWD_TASKS, CROWD_SERVERS, ADD_SERVICES, ADD_RULES, ADD_TASKS, CHANGES };
enum step { STEP_PIN, STEP_EXCHANGE, STEP_GRACE, STEP_FILTER, STEP_XDP, STEPS };

/* Outlives the daemons. */
static struct model {
	unsigned int seed;
	uint32_t round, rounds, first_change;
	uint32_t extras, ranges, first_ended, ended_tasks, weight; /* of the mesh */
	enum step fatal_step;
	uint32_t fatal_count; /* the daemon dies when it has taken that step so often; 0: never */
	bool mixed;           /* a filter has been replaced in this pause */
	uint32_t kills, pauses;
} *model;
static bool watching; /* the node forwards, and this is no step inside a step */

static bool holds;                        /* this daemon has begun a pause */
static struct connection *held[HELD_MAX]; /* whose SYNs to servers it owes */
static uint32_t held_count;

static uint32_t below(uint32_t bound)
{
	return (uint32_t)rand_r(&model->seed) % bound;
}

static uint64_t paused_until_ms(void)
{
	struct fl_sizes sizes;

	assert_int_equal(sizes_read(PINS, &sizes), 0);
	return sizes.paused_until_ns / 1000000;
}

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* If a SYN came out too soon, the next packet's check would find it. */
static void knock_in_pause(uint64_t until_ms)
{
	for (uint16_t port = TASKS_PORT; port <= SERVERS_PORT && now_ms() + 1000 < until_ms; port++) {
		struct connection *c = &traffic->connections[traffic->count++];
		struct packet_spec spec;

		*c = (struct connection){.port = port, .closed = true};
		spec = from_client(c, TCP_SYN);
		send_spec(OUTSIDE, &spec);
		model->pauses++;
		assert_true(held_count < HELD_MAX);
		if (holds && port == SERVERS_PORT)
			held[held_count++] = c;
	}
}

/* The SYNs come out in their order. Their handshakes are finished, or they would expire in a long history. */
static void take_held(void)
{
	for (uint32_t i = 0; i < held_count; i++)
		take_request(held[i], TCP_SYN);
	for (uint32_t i = 0; i < held_count; i++) {
		reply(held[i], TCP_SYN | TCP_ACK);
		request(held[i], TCP_ACK);
	}
	held_count = 0;
	holds = false;
}

static void some_traffic(void)
{
	const uint64_t until_ms = paused_until_ms();
	struct fl_sizes old;

	if (until_ms)
		knock_in_pause(until_ms);
	else if (holds)
		take_held();
	for (int i = 0; i < 2 && !until_ms && (sizes_read(PINS "/other", &old) || !old.paused_until_ns); i++)
		open_connection((uint16_t)(TASKS_PORT + i));
	for (int i = 0; i < 12; i++) /* the newest are in most danger */
		talk(&traffic->connections[i % 2 ? below(traffic->count)
						 : traffic->count - 1 - below(traffic->count < 20 ? traffic->count : 20)],
		     !below(8));
	check_counters();
}

static void check_all(void)
{
	const struct lb_director_tables *t = &dp->maps.tables.director;
	uint32_t open = 0;

	for (struct connection *c = traffic->connections; c < traffic->connections + traffic->count; c++) {
		talk(c, false);
		open += c->port == SERVERS_PORT && !c->closed;
	}
	check_counters();
	assert_int_equal((uint32_t)(*lb_director_load(t, 1) + *lb_director_load(t, 2)), open);
	assert_int_equal(access(PINS "/other", F_OK), -1);
}

static void at_step(enum step step)
{
	if (!watching)
		return;
	watching = false;
	model->mixed = paused_until_ms() && (model->mixed || step == STEP_FILTER);
	some_traffic();
	if (step == model->fatal_step && model->fatal_count && !--model->fatal_count)
		_exit(KILLED);
	watching = true;
}

#define AFTER(step, name, parameters, arguments)                           \
	int __real_##name parameters;                                      \
	int __wrap_##name parameters;                                      \
	int __wrap_##name parameters                                       \
	{                                                                  \
		const int result = __real_##name arguments, saved = errno; \
                                                                           \
		at_step(step);                                             \
		errno = saved;                                             \
		return result;                                             \
	}
AFTER(STEP_PIN, bpf_obj_pin, (int fd, const char *path), (fd, path))
AFTER(STEP_EXCHANGE, renameat2, (int a, const char *from, int b, const char *to, unsigned int flags), (a, from, b, to, flags))
AFTER(STEP_FILTER, attach_replace_tc, (const struct tc_filter *filter), (filter))
AFTER(STEP_XDP, programs_attach_uplink, (struct dataplane * d, struct error *e), (d, e))

int __real_held_open(void);
int __wrap_held_open(void);
int __wrap_held_open(void)
{
	holds = watching;
	return __real_held_open();
}

void __real_grace_wait(void);
void __wrap_grace_wait(void);
void __wrap_grace_wait(void)
{
	at_step(STEP_GRACE);
	__real_grace_wait();
}

static void apply_model(void)
{
	static struct dp_service all[2 + EXTRAS_MAX];
	static struct dp_port published[2 + EXTRAS_MAX];
	static struct dp_backend tasks[2], ended[2000];
	static struct director_server servers[2];
	static struct access_range ranges[4000];
	static char names[2 + EXTRAS_MAX][16];

	traffic_backends(tasks, servers);
	tasks[0].weight = (uint16_t)(1 + model->weight);
	tasks[1].weight = 2;
	for (uint32_t i = 0; i < model->ended_tasks; i++)
		ended[i] = (struct dp_backend){.address = ADDR(IP4(10, 254, 0, 0) + model->first_ended + i),
					       .state = DP_DOWN,
					       .local = true,
					       .mac = {2, 1, 0, 0, (uint8_t)(i >> 8), (uint8_t)i}};
	for (uint32_t i = 0; i < model->ranges; i++)
		ranges[i] = (struct access_range){.first = IP4(11, 0, 0, 0) + 4 * i, .last = IP4(11, 0, 0, 0) + 4 * i};
	for (uint32_t i = 0; i < 2 + model->extras; i++) {
		snprintf(names[i], sizeof(names[i]), "s%u", i);
		published[i] = (struct dp_port){.protocol = IPPROTO_TCP, .published = (uint16_t)(WEB + i), .target = TARGET};
		all[i] = (struct dp_service){.name = names[i], .ports = &published[i], .port_count = 1};
		if (i % 2) {
			all[i].servers = servers;
			all[i].server_count = 2;
			all[i].balancing.scheduler = i == 1 || i > 40 ? BALANCING_RR : BALANCING_MH;
		} else {
			all[i].backends = tasks;
			all[i].backend_count = 2;
		}
		if (i == 2 || i == 3) {
			all[i].allowed = ranges;
			all[i].allowed_count = model->ranges ? model->ranges - i : 0;
		}
	}
	mesh.services = all;
	mesh.service_count = 2 + model->extras;
	mesh.tasks = ended;
	mesh.task_count = model->ended_tasks;
	apply();
}

static void no_grace(void *context)
{
	(void)context; /* no packet is under way */
}

/* As a daemon does each second. dataplane_xdp.work would also begin the growth. */
static void follow_flows(void)
{
	dp->flow_room.looked_at = 0;
	flow_room_follow(&dp->flow_room, &dp->maps, no_grace, NULL);
}

/* Fills three eighths of a flow table, if the model has room for that. */
static void crowd(uint16_t port, enum fl_size group, uint32_t connections_per_entry)
{
	const uint32_t entries = sizes_entries(&dp->growth.sizes, group), wanted = entries * connections_per_entry * 3 / 8;
	uint32_t have = 0;

	for (uint32_t i = 0; i < traffic->count; i++)
		have += traffic->connections[i].port == port && traffic->connections[i].backend;
	if (wanted > CONNECTIONS_MAX / 2)
		return;
	for (; have < wanted; have++) {
		open_connection(port);
		if (have % CONNECTIONS_PER_LOOK == 0)
			follow_flows();
	}
	dp->growth.next_look_ms = 0;
	assert_true(dataplane_xdp.work(dp));
	assert_true(sizes_entries(&dp->growth.sizes, group) > entries);
}

static uint32_t raised(uint32_t value, uint32_t by, uint32_t most)
{
	return value + by < most ? value + by : most;
}

static void play_round(void)
{
	static const uint32_t counts[STEPS] = {
	    [STEP_PIN] = 6, [STEP_EXCHANGE] = 1, [STEP_GRACE] = 3, [STEP_FILTER] = 3, [STEP_XDP] = 1};
	const enum change change = (model->first_change + model->round++) % CHANGES;

	model->weight = below(3);
	model->fatal_step = below(STEPS);
	model->fatal_count = below(2) ? 1 + below(counts[model->fatal_step]) : 0;
	if (change == CROWD_TASKS)
		crowd(TASKS_PORT, FL_SIZE_FLOWS, LB_WAYS);
	else if (change == CROWD_SERVERS)
		crowd(SERVERS_PORT, FL_SIZE_CONNS, LB_CONN_WAYS / 2);
	else if (change == ADD_SERVICES)
		model->extras = raised(model->extras, 130 + below(20), EXTRAS_MAX);
	else if (change == ADD_RULES)
		model->ranges = raised(model->ranges, 2500 + below(500), 4000);
	else
		model->ended_tasks = raised(model->ended_tasks, 400 + below(400), 2000);
	apply_model();
	model->fatal_count = 0;
	check_all();
}

__attribute__((noreturn)) static void be_daemon(enum dp_uplink_mode mode, bool grows)
{
	setenv("CMOCKA_TEST_ABORT", "1", 1);
	watching = traffic->count;
	open_node((struct dp_options){.uplink = "up0", .uplink_mode = mode, .servers = true, .grows = grows}, NULL);
	apply_model();
	wire_forget();
	open_connection(TASKS_PORT);
	watching = true;
	if (dataplane_xdp.work(dp)) /* the daemon before may have died while it staged a growth for traffic */
		apply_model();
	check_all();
	while (model->round < model->rounds)
		play_round();
	_exit(0);
}

/* As if the daemon stayed away beyond the pause. With filters of both generations only open connections would work. */
static void let_pause_lapse(void)
{
	static const char *const folders[] = {PINS, PINS "/other"};
	struct fl_sizes sizes;

	for (int i = 0; i < 2 && !model->mixed; i++)
		if (!sizes_read(folders[i], &sizes)) {
			sizes.paused_until_ns = 0;
			assert_int_equal(sizes_write(folders[i], &sizes), 0);
		}
}

static void run_daemons(enum dp_uplink_mode mode, bool grows)
{
	for (;;) {
		const pid_t daemon = fork();
		int status;

		if (!daemon)
			be_daemon(mode, grows);
		assert_int_equal(waitpid(daemon, &status, 0), daemon);
		if (!status)
			return;
		assert_true(WIFEXITED(status) && WEXITSTATUS(status) == KILLED);
		model->kills++;
		let_pause_lapse();
		for (int i = 0; i < 10; i++)
			some_traffic();
	}
}

static uint32_t number_of(const char *name, uint32_t standard)
{
	return getenv(name) ? (uint32_t)strtoul(getenv(name), NULL, 10) : standard;
}

static void test_no_connection_notices_a_growth(void **state)
{
	static const enum fl_size grown[] = {FL_SIZE_SLOTS, FL_SIZE_BACKENDS, FL_SIZE_TASKS, FL_SIZE_INDEX, FL_SIZE_ACCESS,
					     FL_SIZE_POOLS, FL_SIZE_CELLS,    FL_SIZE_FLOWS, FL_SIZE_CONNS};
	const uint32_t seed = number_of("FL_SEED", (uint32_t)time(NULL));
	const enum dp_uplink_mode mode = seed % 4 ? DP_UPLINK_XDP : DP_UPLINK_TC;
	struct fl_sizes first, last;

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	model = mmap(NULL, sizeof(*model), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	model->seed = seed;
	model->first_change = below(CHANGES);
	model->rounds = number_of("FL_ROUNDS", CHANGES);
	model->extras = 2;
	traffic_begin();
	assert_int_equal(pins_make_folder(PINS, "maps", NULL), 0);
	assert_int_equal(sizes_begin(PINS, &(struct dp_options){.servers = true, .grows = true}, &first), 0);
	run_daemons(mode, true);
	assert_int_equal(sizes_read(PINS, &last), 0);
	for (size_t i = 0; i < sizeof(grown) / sizeof(grown[0]); i++)
		if (last.halvings[grown[i]] >= first.halvings[grown[i]])
			fail_msg("group %d has not grown", grown[i]);

	run_daemons(mode, false); /* as a daemon adopts them that wants full sizes */
	assert_int_equal(pins_entries(PINS, XDP_MAP_FLOWS), LB_FLOW_BUCKETS_DEFAULT);
	assert_int_equal(pins_entries(PINS, XDP_MAP_ENDPOINTS), LB_ENDPOINTS_MAX);
	print_message("%u connections, %u growths, %u kills, %u SYNs in a pause\n", traffic->count, (uint32_t)last.generation + 1,
		      model->kills, model->pauses);
}

static void test_counters_follow_the_mesh_and_not_its_history(void **state)
{
	static struct model still = {.ended_tasks = 50};
	uint32_t backends;

	(void)state;
	model = &still;
	traffic_begin();
	open_node((struct dp_options){.uplink = "up0", .servers = true, .grows_by_mesh = true, .keeps_tables = true}, NULL);
	for (; model->first_ended < 1000; model->first_ended += model->ended_tasks)
		apply_model();
	assert_int_equal(dp->growth.sizes.generation, 0);

	dp->maps.tables.director.director->next_server = dp->maps.tables.director.server_count - 1; /* after many changes */
	model->extras = 2;
	apply_model();
	assert_int_equal(dp->growth.sizes.generation, 0);

	backends = pins_entries(PINS, XDP_MAP_BACKEND_STATS);
	assert_int_equal(dp->maps.tables.backend_count, backends);
	model->extras = EXTRAS_MAX;
	model->ended_tasks = 1000;
	apply_model();
	assert_true(pins_entries(PINS, XDP_MAP_BACKEND_STATS) > backends);
	assert_true(pins_entries(PINS, XDP_MAP_TASK_OUTCOMES) > tables_last_task(dp->tables));
	assert_true(pins_entries(PINS, XDP_MAP_SERVER_OUTCOMES) > EXTRAS_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_teardown(test_no_connection_notices_a_growth, teardown),
	    cmocka_unit_test_teardown(test_counters_follow_the_mesh_and_not_its_history, teardown),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
