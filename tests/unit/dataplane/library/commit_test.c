/* SPDX-License-Identifier: BSD-2-Clause */
/* libfairlead's staging, checks and commits, with a driver that records what it is given. */
#include "tests/unit/dataplane/library/calls.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/library/daemon.h"
#include "dataplane/library/run_file.h"

enum { SERVICES = 6, PATIENCE_MS = 20000 };

static struct {
	int opens, applies, failures; /* failures: of the next applies */
	struct dp_options options;
	uint16_t weights[SERVICES]; /* of the first server of the service at port 100 + index; 0: none */
	struct dp_backend first;    /* of the first service */
	uint32_t services, own_vias, addresses;
} plane;
static struct fairlead *lb;
static char logged[1024];

static int plane_open(const struct dp_options *options, struct dataplane **dp, struct error *error)
{
	(void)error;
	plane.opens++;
	plane.options = *options;
	*dp = (struct dataplane *)&plane;
	return 0;
}

/* A failing apply has written everything, which is the worst case. */
static int plane_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error)
{
	(void)dp;
	plane.applies++;
	plane.services = applied->services = mesh->service_count;
	plane.addresses = mesh->address_count;
	plane.own_vias = 0;
	for (uint32_t i = 0; i < mesh->via_count; i++)
		plane.own_vias += mesh->vias[i].addr_be == mesh->vtep.s_addr && mesh->vias[i].vtep_be == mesh->vtep.s_addr;
	memset(plane.weights, 0, sizeof(plane.weights));
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->server_count && s->ports->published >= 100 && s->ports->published < 100 + SERVICES)
			plane.weights[s->ports->published - 100] = s->servers->weight;
	if (mesh->service_count && mesh->services->backend_count)
		plane.first = *mesh->services->backends;
	return plane.failures && plane.failures-- ? error_set(error, -ENOSPC, "does not fit") : 0;
}

static bool plane_work(struct dataplane *dp)
{
	(void)dp;
	return false;
}

static const char *plane_describe(const struct dataplane *dp)
{
	(void)dp;
	return "it forwards";
}

static void plane_close(struct dataplane *dp)
{
	(void)dp;
}

static const struct dataplane_ops ops = {
    .open = plane_open, .apply = plane_apply, .work = plane_work, .describe = plane_describe, .close = plane_close};

/* fairlead_open, with that driver. */
static int open_handle(const struct fairlead_options *options, struct fairlead **handle)
{
	return library_open_for_daemon(options, &(struct library_daemon){.ops = &ops}, handle);
}

static void log_line(void *context, const char *line)
{
	snprintf(context, sizeof(logged), "%s", line);
}

static int set_up(void **state)
{
	(void)state;
	memset(&plane, 0, sizeof(plane));
	*logged = 0;
	return open_handle(
	    &(struct fairlead_options){.size = sizeof(struct fairlead_options), .log = log_line, .log_context = logged}, &lb);
}

static int tear_down(void **state)
{
	(void)state;
	fairlead_close(lb);
	return 0;
}

static int set_weight(unsigned int service, uint32_t weight)
{
	const struct fairlead_backend server = SERVER("10.0.0.11", .weight = weight);

	return set_service(lb, (char[]){(char)('a' + service), 0}, (uint16_t)(100 + service), NULL, &server, 1);
}

static void work_until(const uint32_t *value, uint32_t wanted)
{
	while (*value != wanted) {
		assert_int_equal(poll(&(struct pollfd){.fd = fairlead_fd(lb), .events = POLLIN}, 1, PATIENCE_MS), 1);
		fairlead_work(lb);
	}
}

static void defaults(void **state)
{
	struct fairlead_status status = {.size = sizeof(status)};

	(void)state;
	WORKS(set_weight(0, 0));
	WORKS(fairlead_check(lb));
	FAILS(fairlead_status_get(lb, &status), ENODATA, "call fairlead_commit() first");
	assert_int_equal(plane.opens, 0);
	WORKS(fairlead_commit(lb));
	assert_string_equal(plane.options.uplink, "eth0");
	assert_null(plane.options.cgroup);
	assert_false(plane.options.self_test);
	assert_int_equal(plane.weights[0], 1);
	assert_int_equal(plane.own_vias, 1);
	WORKS(fairlead_status_get(lb, &status));
	assert_string_equal(status.description, "it forwards");
	assert_int_equal(status.services, 1);
}

static void values_are_refused_when_staged(void **state)
{
	const struct {
		struct fairlead_backend backend;
		const char *options, *text;
	} cases[] = {
	    {SERVER("10.0.0.300"), NULL, "services[\"web\"].backends[0].address: is not a valid address"},
	    {SERVER("224.0.0.1"), NULL, "224.0.0.1 is a multicast address"},
	    {SERVER("0.0.0.0"), NULL, "is within 0.0.0.0/8"},
	    {SERVER("fe80::1"), NULL, "fe80::1 is link-local"},
	    {{.size = sizeof(struct fairlead_backend)}, NULL, ".address: missing"},
	    {{0}, NULL, "backends[0]: has the size 0"},
	    {SERVER("10.0.0.11", .weight = 65536), NULL, ".weight: 65536 is out of range"},
	    {SERVER("10.0.0.11", .state = 5), NULL, ".state: 5"},
	    {SERVER("10.0.0.11", .flags = 4), NULL, ".flags: 0x4"},
	    {SERVER("10.0.0.11", .forward = 6), NULL, ".forward: 6"},
	    {SERVER("10.0.0.11", .interface = "veth0"), NULL, "apply only to a network namespace"},
	    {SERVER("10.0.0.11", .node = "a\n"), NULL, "no node is called \"a?\""},
	    {SERVER("10.0.0.11"), "scheduler=best", ".options: scheduler: "},
	    {SERVER("10.0.0.11"), "schedule=rr", "the keys are addresses, families"},
	    {SERVER("10.0.0.11"), "scheduler", "KEY=VALUE"},
	    {SERVER("10.0.0.11"), "canary-of=app", "is no option"},
	    {SERVER("10.0.0.11"), "max_connections=1 max-connections=2", "given twice"},
	};
	struct fairlead_range range;
	struct fairlead_service service = {.size = sizeof(service), .name = "web"};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++)
		FAILS(set_service(lb, "web", 80, cases[i].options, &cases[i].backend, 1), EINVAL, cases[i].text);
	FAILS(set_service(lb, "-web", 80, NULL, NULL, 0), EINVAL, "service.name: \"-web\" is not a name");
	FAILS(set_service(lb, "web", 0, NULL, NULL, 0), EINVAL, "ports[0].published: missing");
	FAILS(set_service(lb, "web", 80, NULL, NULL, 1), EINVAL, ".backends: is NULL");
	FAILS(fairlead_service_set(lb, &service), EINVAL, ".ports: missing");
	FAILS(fairlead_range_parse("10.0.0.0/33", &range), EINVAL, "10.0.0.0/33");
	service.ports = &(struct fairlead_port){.size = sizeof(struct fairlead_port), .published = 80};
	service.port_count = service.allow_count = 1;
	service.allow = &range;
	FAILS(fairlead_service_set(lb, &service), EINVAL, ".allow[0]: needs two addresses");
	service.allow_count = 0;
	service.deny = &range;
	service.deny_count = 1;
	FAILS(fairlead_service_set(lb, &service), EINVAL, ".deny[0]: needs two addresses");
	FAILS(fairlead_service_remove(lb, "web"), ENOENT, "no staged service");
	FAILS(fairlead_settings_set(lb, &(struct fairlead_settings){.size = sizeof(struct fairlead_settings), .vni = 1 << 24}),
	      EINVAL, "settings.vni");
	WORKS(fairlead_commit(lb));
	assert_int_equal(plane.services, 0);
}

static void contradictions_change_no_table(void **state)
{
	const struct {
		struct fairlead_backend backends[2];
		size_t count;
		uint16_t port;
		const char *options, *text;
	} cases[] = {
	    {{{0}},
	     0,
	     100,
	     NULL,
	     "services[\"web\"].ports[0]: published port 100/tcp is already used by service \"a\" (services[\"a\"])"},
	    {{SERVER("10.0.0.11"), SERVER("10.0.0.11", .port = 80)}, 2, 80, NULL, "has the address and port of backends[0]"},
	    {{SERVER("10.0.0.11", .port = 81, .forward = FAIRLEAD_FORWARD_DR)}, 1, 80, NULL, "dr cannot change the port"},
	    {{SERVER("10.2.0.11", .forward = FAIRLEAD_FORWARD_DR)}, 1, 80, NULL, "is behind the router 10.0.0.254"},
	    {{SERVER("127.0.0.1")}, 1, 80, NULL, "which makes a loop"},
	    {{SERVER("10.0.0.11")}, 1, 80, "return=dsr", ".return: does not apply to servers"},
	};

	(void)state;
	WORKS(set_weight(0, 1));
	WORKS(fairlead_commit(lb));
	for (size_t i = 0; i < COUNT(cases); i++) {
		WORKS(set_service(lb, "web", cases[i].port, cases[i].options, cases[i].backends, cases[i].count));
		FAILS(fairlead_check(lb), EINVAL, cases[i].text);
		FAILS(fairlead_commit(lb), EINVAL, cases[i].text);
		FAILS(fairlead_service_remove(lb, "web"), ENOENT, "web");
	}
	assert_int_equal(plane.applies, 1);
}

static void structs_grow(void **state)
{
	struct newer {
		struct fairlead_backend known;
		uint64_t field;
	} newer[2] = {{SERVER("10.0.0.11", .weight = 7), 0}, {SERVER("10.0.0.12"), 0}};
	struct {
		struct fairlead_status known;
		uint64_t field;
	} status = {.known.size = sizeof(status), .field = 1};
	const size_t older = offsetof(struct fairlead_backend, state);
	const struct fairlead_backend whole = SERVER("10.0.0.11", .weight = 9);
	void *cut = memcpy(test_malloc(older), &whole, older);

	(void)state;
	newer[0].known.size = sizeof(struct newer);
	FAILS(set_service(lb, "a", 100, NULL, &newer->known, 2), EINVAL, "backends[1]: has the size");
	newer[1].known.size = sizeof(struct newer);
	WORKS(set_service(lb, "a", 100, NULL, &newer->known, 2));
	newer[1].field = 1ULL << 56;
	FAILS(set_service(lb, "a", 100, NULL, &newer->known, 2), E2BIG, "backends[1]: sets a field at byte");
	memcpy(cut, &older, sizeof(older));
	WORKS(set_service(lb, "b", 101, NULL, cut, 1));
	test_free(cut);
	WORKS(fairlead_commit(lb));
	assert_int_equal(plane.weights[0], 7);
	assert_int_equal(plane.weights[1], 9);

	WORKS(fairlead_status_get(lb, &status.known));
	assert_int_equal(status.known.size, sizeof(status));
	assert_int_equal(status.field, 0);
	status.known = (struct fairlead_status){.size = offsetof(struct fairlead_status, ports), .ports = 77};
	WORKS(fairlead_status_get(lb, &status.known));
	assert_int_equal(status.known.services, 2);
	assert_int_equal(status.known.ports, 77);
}

static void backends_follow_their_node(void **state)
{
	const struct fairlead_node nodes[] = {NODE("b", "10.0.0.2"), NODE("a", "10.0.0.1"), NODE("b", "10.0.0.3")};
	const struct fairlead_settings settings = {.size = sizeof(settings), .key = (const uint8_t *)"0123456789abcdef"};
	const struct fairlead_backend task = SERVER("10.5.0.2", .node = "b");

	(void)state;
	FAILS(fairlead_nodes_set(lb, nodes, 2, NULL), EINVAL, "self: missing");
	FAILS(fairlead_nodes_set(lb, nodes, 2, "c"), EINVAL, "no node is called \"c\"");
	WORKS(fairlead_nodes_set(lb, nodes, 2, "a"));
	FAILS(fairlead_check(lb), EINVAL, "settings.key: missing");
	WORKS(fairlead_settings_set(lb, &settings));
	WORKS(set_service(lb, "web", 80, NULL, &task, 1));
	WORKS(fairlead_commit(lb));
	assert_int_equal(plane.own_vias, 1);
	FAILS(fairlead_nodes_set(lb, nodes + 1, 1, "a"), EBUSY, "the list lacks b, on which service web has a backend");

	WORKS(fairlead_nodes_set(lb, nodes + 1, 2, "a"));
	plane.failures = 1;
	FAILS(fairlead_commit(lb), ENOSPC, "does not fit");
	assert_string_equal(inet_ntoa(plane.first.vtep), "10.0.0.2");
	WORKS(fairlead_nodes_set(lb, nodes + 1, 2, "a"));
	WORKS(fairlead_commit(lb));
	assert_string_equal(inet_ntoa(plane.first.vtep), "10.0.0.3");
}

/* The check of the machine warns of a server without a route, which shows whether it ran. */
static void weights_and_states_skip_the_checks(void **state)
{
	struct fairlead_backend server = SERVER("2001:db8:9::1");

	(void)state;
	WORKS(set_service(lb, "web", 80, NULL, &server, 1) ?: fairlead_commit(lb));
	assert_non_null(strstr(logged, "warning: services[\"web\"].backends[0]: the node has no route"));
	*logged = 0;
	server.state = FAIRLEAD_FAILED;
	server.weight = 5;
	WORKS(set_service(lb, "web", 80, NULL, &server, 1) ?: fairlead_commit(lb));
	assert_string_equal(logged, "");
	server.port = 81;
	WORKS(set_service(lb, "web", 80, NULL, &server, 1) ?: fairlead_commit(lb));
	assert_string_not_equal(logged, "");
}

static void work_repairs_a_failed_restore(void **state)
{
	(void)state;
	WORKS(set_weight(0, 1) ?: fairlead_commit(lb) ?: set_weight(1, 1));
	plane.failures = 2;
	FAILS(fairlead_commit(lb), ENOTRECOVERABLE, "does not fit; the mesh that ran is not whole again");
	WORKS(set_weight(2, 1)); /* staged, so work must not write it */
	assert_int_equal(fairlead_work(lb), FAIRLEAD_LINKS_CHANGED);
	assert_int_equal(plane.applies, 4);
	assert_int_equal(plane.services, 1);
}

static void work_follows_addresses(void **state)
{
	(void)state;
	WORKS(fairlead_commit(lb));
	assert_int_equal(system("ip address add 10.0.0.2/24 dev eth0"), 0);
	work_until(&plane.addresses, 2);
	assert_int_equal(system("ip address delete 10.0.0.2/24 dev eth0"), 0);
	work_until(&plane.addresses, 1);
}

static void there_is_one_writer(void **state)
{
	struct fairlead_options options = {.size = sizeof(options), .uplink = "eth9"};
	struct fairlead *second;
	struct error error;
	int status;

	(void)state;
	FAILS(open_handle(&options, &second), ENODEV, "there is no interface eth9");
	FAILS(open_handle(NULL, &second), EBUSY, "a program that embeds libfairlead");
	assert_null(second);
	assert_int_equal(run_file_lock(DP_RUN_DIR, false, &error), -EBUSY);
	fairlead_close(lb);
	lb = NULL;
	if (!fork())
		_exit(run_file_lock(DP_RUN_DIR, true, &error) || open_handle(NULL, &second) != -EBUSY ||
		      !strstr(fairlead_last_error(), "another fairleadd (pid"));
	assert_true(wait(&status) > 0 && !status);
}

/* The tables always hold the last commit that succeeded. */
static void a_random_history(void **state)
{
	unsigned int seed = getenv("FL_SEED") ? (unsigned int)strtoul(getenv("FL_SEED"), NULL, 0) : (unsigned int)time(NULL);
	uint16_t staged[SERVICES] = {0}, committed[SERVICES] = {0};

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	WORKS(fairlead_commit(lb));
	for (int step = 0; step < 3000; step++) {
		const unsigned int kind = (unsigned int)rand_r(&seed) % 16, at = (unsigned int)rand_r(&seed) % SERVICES;

		if (kind < 8) {
			staged[at] = (uint16_t)(1 + kind);
			WORKS(set_weight(at, staged[at]));
		} else if (kind < 11) {
			assert_int_equal(fairlead_service_remove(lb, (char[]){(char)('a' + at), 0}), staged[at] ? 0 : -ENOENT);
			staged[at] = 0;
		} else if (kind == 11 && at == 0) {
			WORKS(fairlead_services_clear(lb));
			memset(staged, 0, sizeof(staged));
		} else if (kind == 11) {
			fairlead_abort(lb);
			memcpy(staged, committed, sizeof(staged));
		} else {
			plane.failures = kind == 12;
			assert_int_equal(fairlead_commit(lb), kind == 12 ? -ENOSPC : 0);
			memcpy(kind == 12 ? staged : committed, kind == 12 ? committed : staged, sizeof(staged));
		}
		assert_memory_equal(plane.weights, committed, sizeof(committed));
	}
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(defaults),
	    CASE(values_are_refused_when_staged),
	    CASE(contradictions_change_no_table),
	    CASE(structs_grow),
	    CASE(backends_follow_their_node),
	    CASE(weights_and_states_skip_the_checks),
	    CASE(work_repairs_a_failed_restore),
	    CASE(work_follows_addresses),
	    CASE(there_is_one_writer),
	    CASE(a_random_history),
	};

	alone_enter();
	return system(MACHINE) ? 1 : cmocka_run_group_tests_name("library_commit", tests, NULL, NULL);
}
