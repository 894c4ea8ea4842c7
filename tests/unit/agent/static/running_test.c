/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Reloads and overrides in a network namespace, with a data plane that records its calls.
 *
 *   eth0 10.0.0.1/24, default route via 10.0.0.254      eth1 10.1.0.1/24      bridge0
 */
#include "agent/static/running.h"

#include "tests/unit/agent/static/documents.h"

#include <sys/stat.h>

#include "agent/static/control.h"
#include "tests/unit/alone.h"

#define MESH_PATH           "/run/mesh.json"
#define RUN_DIR             "/run/fairlead"
#define WEB(keys, backends) "'services': [{'name': 'web', 'ports': [{'published': 80}], " keys "'backends': [" backends "]}]}"
#define ONE_NODE            "{'nodes': [{'name': 'a', 'vtep': '10.0.0.1'}], "
#define TWO_NODES                                                                                                \
	"{'node': 'a', 'key': '000102030405060708090a0b0c0d0e0f', 'nodes': [{'name': 'a', 'vtep': '10.0.0.1'}, " \
	"{'name': 'b', 'vtep': '10.0.0.2'}], "

enum { SERVERS = 3, NOBODY = 65534 };

static struct {
	int opens, closes, failures; /* failures: of the next applies */
	bool has_director;
	uint8_t key[16];
	struct director_server servers[SERVERS];
	uint32_t server_count, source_count;
	enum dp_state namespace_state;
} plane;

static int plane_open(const struct dp_options *options, struct dataplane **dp, struct error *error)
{
	(void)error;
	assert_int_equal(plane.opens++, plane.closes);
	plane.has_director = options->servers;
	*dp = (struct dataplane *)&plane;
	return 0;
}

static int plane_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error)
{
	const struct dp_service *web = mesh->services;

	(void)dp;
	(void)applied;
	assert_true(plane.has_director || !web->server_count);
	memcpy(plane.key, mesh->key, sizeof(plane.key));
	for (plane.server_count = 0; plane.server_count < web->server_count; plane.server_count++)
		plane.servers[plane.server_count] = web->servers[plane.server_count];
	plane.source_count = web->source_count;
	if (web->backend_count)
		plane.namespace_state = web->backends[0].state;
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
	return NULL;
}

static void plane_close(struct dataplane *dp)
{
	(void)dp;
	plane.closes++;
}

static const struct dataplane_ops ops = {
    .open = plane_open, .apply = plane_apply, .work = plane_work, .describe = plane_describe, .close = plane_close};
static struct static_options options;
static struct running running;
static struct error said;

static void shell(const char *command)
{
	assert_int_equal(system(command), 0);
}

static void stop(void)
{
	running_close(&running);
	running = (struct running){.options = &options};
}

static int set_up(void **state)
{
	(void)state;
	stop();
	memset(&plane, 0, sizeof(plane));
	options = (struct static_options){.file = MESH_PATH, .run_dir = RUN_DIR, .access_rules = "/dev/null", .ops = &ops};
	return system("rm -rf " RUN_DIR);
}

static int load(const char *text)
{
	char *json = quoted(text);

	alone_write(MESH_PATH, json);
	free(json);
	return running_reload(&running, &said);
}

static void is_refusal(int result, const char *message)
{
	if (result >= 0 || !strstr(said.message, message))
		fail_msg("%d, \"%s\" lacks \"%s\"", result, result ? said.message : "", message);
}

static int command(const char *verb, const char *backend, const char *number)
{
	return running_override(&running, (const char *[]){verb, "web", backend, number}, number ? 4 : 3, &said);
}

static void files_that_cannot_work(void **state)
{
	static const char *const cases[][2] = {
	    {ONE_NODE WEB("", "{'node': 'a', 'address': '10.0.0.11', 'interface': 'eth0'}"), "interface: eth0 is the uplink"},
	    {ONE_NODE WEB("", "{'node': 'a', 'address': '10.0.0.11', 'interface': 'bridge0'}"), "bridge0 is no veth"},
	    {TWO_NODES WEB("", "{'node': 'b', 'address': '10.0.0.2', 'interface': 'lo'}"), "interface: is the loopback"},
	    {TWO_NODES WEB("", "{'node': 'b', 'address': '10.0.0.2'}"), "address: 10.0.0.2 is node b itself"},
	    {TWO_NODES WEB("", "{'node': 'b', 'address': '10.0.0.2', 'interface': 'eth0'}"), "is node b itself"},
	    {TWO_NODES WEB("", "{'address': '10.0.0.2', 'forward': 'ipip'}"), "limit the service to other \"addresses\""},
	    {TWO_NODES WEB("", "{'address': '10.0.0.2'}"), "10.0.0.2:80 is where service web is published"},
	    {"{" WEB("", "{'address': '127.0.0.1'}"), "10.0.0.1:80 is where service web is published"},
	    {"{" WEB("", "{'address': '10.1.0.1'}"), "10.1.0.1:80 is where service web is published"},
	    {"{" WEB("'addresses': ['192.0.2.1'], ", "{'address': '192.0.2.1'}"), "which makes a loop"},
	    {"{" WEB("", "{'address': '10.0.0.1', 'port': 81}, {'address': '127.0.0.2', 'port': 81}"),
	     "backends[1]: is the same server as backends[0]"},
	    {"{" WEB("'forward': 'dr', ", "{'address': '10.2.0.11'}"), "10.2.0.11 is behind the router 10.0.0.254"},
	    {"{" WEB("'sources': ['10.0.0.9'], ", "{'address': '10.0.0.11'}"), "10.0.0.9 is not an address of this node"},
	    {"{" WEB("'check': {'type': 'command', 'command': ['/nowhere']}, ", ""), "services[0].check: "},
	};
	static const char *const good[] = {
	    ONE_NODE WEB("", "{'node': 'a', 'address': '10.5.0.2', 'interface': 'eth1'}"),
	    ONE_NODE WEB("", "{'node': 'a', 'address': '10.5.0.2', 'interface': 'later'}"),
	    TWO_NODES WEB("", "{'address': '10.0.0.1', 'port': 81}, {'address': '10.0.0.2', 'port': 81}"),
	    "{" WEB("'addresses': ['192.0.2.1'], 'forward': 'dr', ", "{'address': '127.0.0.1'}, {'address': '10.1.0.11'}"),
	    "{'vips': ['10.0.0.9'], " WEB("'sources': ['10.0.0.9', '10.1.0.1'], ", "{'address': '10.2.0.11'}"),
	};

	(void)state;
	options.check = true;
	for (size_t i = 0; i < COUNT(cases); i++)
		is_refusal(load(cases[i][0]), cases[i][1]);
	for (size_t i = 0; i < COUNT(good); i++)
		assert_int_equal(load(good[i]), 0);
	assert_int_equal(plane.opens, 0);
	assert_int_equal(access(RUN_DIR, F_OK), -1);
}

static void a_network_that_comes_late(void **state)
{
	static const char late[] =
	    "{" WEB("'sources': ['10.2.0.1'], ", "{'address': '10.0.0.11'}, {'address': '10.2.0.11', 'forward': 'dr'}");

	(void)state;
	options.await_network = true;
	assert_int_equal(load(late), 0);
	assert_int_equal(plane.source_count, 0);
	assert_int_equal(load(late), 0);
	is_refusal(load("{" WEB("", "{'address': '10.2.0.12', 'forward': 'dr'}")), "is behind the router");
	assert_false(running_work(&running));
	shell("ip address add 10.2.0.1/24 dev eth1");
	assert_true(running_work(&running));
	shell("ip address delete 10.2.0.1/24 dev eth1");
	assert_int_equal(plane.source_count, 1);
}

static void the_uplink(void **state)
{
	char uplink[IF_NAMESIZE];

	(void)state;
	shell("ip route add default via 10.1.0.254 metric 9");
	assert_int_equal(host_find_uplink((struct in_addr){0}, true, uplink, &said), 0);
	assert_string_equal(uplink, "eth0");
	assert_int_equal(host_find_uplink((struct in_addr){inet_addr("10.1.0.1")}, true, uplink, &said), 0);
	assert_string_equal(uplink, "eth1");
	assert_int_equal(load("{" WEB("", "")), 0);
	shell("ip route flush default");
	assert_int_equal(load("{" WEB("", "")), 0); /* a running daemon keeps its choice */
	is_refusal(host_find_uplink((struct in_addr){0}, true, uplink, &said), "there is no default route, and both");
	shell("ip link set eth0 down");
	assert_int_equal(host_find_uplink((struct in_addr){0}, true, uplink, &said), 0);
	shell("ip link set eth0 up && ip route add default via 10.0.0.254");
	assert_string_equal(uplink, "eth1");
}

#define WEB6(keys, backends) "{'families': ['ipv6'], " WEB(keys, backends)

static void ipv6_servers(void **state)
{
	static const char *const cases[][2] = {
	    {WEB6("", "{'address': '::1'}"), "[2001:db8::1]:80 is where service web is published"},
	    {WEB6("", "{'address': '2001:db8::1', 'port': 81}, {'address': '::1', 'port': 81}"), "::1 stands for 2001:db8::1"},
	    {WEB6("", "{'address': '10.0.0.1', 'port': 81}"), "a program on the node takes only clients"},
	    {WEB6("'forward': 'dr', ", "{'address': '2001:db8:2::11'}"), "is behind the router 2001:db8:1::254"},
	    {WEB6("'sources': ['2001:db8::9'], ", "{'address': '2001:db8::11'}"), "2001:db8::9 is not an address of this node"},
	};
	char uplink[IF_NAMESIZE];

	(void)state;
	is_refusal(load("{" WEB("", "{'address': '2001:db8::11'}")), "no IPv6 address from which to reach 2001:db8::11");
	is_refusal(load(WEB6("'addresses': ['2001:db8:9::1'], ", "{'address': '::1', 'port': 81}")),
		   "::1 stands for the uplink's IPv6 address, and it has none");
	shell("ip address add 2001:db8:1::1/64 dev eth1 nodad && ip address add 2001:db8::1/64 dev eth0 nodad && "
	      "ip address add 2001:db8::2/64 dev eth0 nodad && ip route add default via 2001:db8::254 metric 9 && "
	      "ip route add default via 2001:db8:1::254 metric 8");
	for (size_t i = 0; i < COUNT(cases); i++)
		is_refusal(load(cases[i][0]), cases[i][1]);
	shell("ip -4 address flush scope global");
	assert_int_equal(host_find_uplink((struct in_addr){0}, true, uplink, &said), 0);
	assert_string_equal(uplink, "eth1");
	is_refusal(load("{" WEB("", "{'address': '2001:db8::11'}")), "the node has no IPv4 address; give eth1 one, or set");
	is_refusal(load(WEB6("", "{'address': '10.0.0.11'}")), "the node has no IPv4 address");
	assert_int_equal(load(WEB6("", "{'address': '2001:db8::11'}, {'address': '::1', 'port': 81}")), 0);
	assert_int_equal(command("weight", "[::1]:81", "2"), 0);
	assert_non_null(strstr(alone_read(RUN_DIR "/names"), "server web ::1 81 2001:db8:1::1 local 2 active primary none\n"));
}

static void the_first_server_opens_the_data_plane_again(void **state)
{
	uint8_t key[16];

	(void)state;
	assert_int_equal(load("{" WEB("", "")), 0);
	assert_false(plane.has_director);
	memcpy(key, plane.key, sizeof(key));
	assert_memory_not_equal(key, (uint8_t[16]){0}, sizeof(key));
	for (int i = 0; i < 4; i++)
		assert_int_equal(load(i % 2 ? "{" WEB("", "") : "{" WEB("", "{'address': '10.0.0.11'}")), 0);
	assert_int_equal(plane.opens, 2);
	stop();
	assert_int_equal(load("{" WEB("", "")), 0);
	assert_memory_equal(plane.key, key, sizeof(key));
}

static void commands_that_fail_change_nothing(void **state)
{
	static const char two[] = "{" WEB("", "{'address': '10.0.0.11'}, {'address': '10.0.0.11', 'port': 81}");

	(void)state;
	assert_int_equal(load(two), 0);
	is_refusal(command("drain", "10.0.0.11", NULL), "has 2 backends at 10.0.0.11; add the port");
	is_refusal(command("drain", "10.0.0.11:82", NULL), "has no backend 10.0.0.11:82");
	is_refusal(command("drain", "web1", NULL), "has no backend web1; see: fairlead server ls ");
	is_refusal(command("drain", "web/1", NULL), "is not a backend");
	is_refusal(command("weight", "10.0.0.11:80", "65536"), "is not a weight; use 0 to 65535");
	is_refusal(command("weight", "10.0.0.11:80", ""), "is not a weight");
	is_refusal(command("stop", "10.0.0.11:80", NULL), "does not know this command");
	plane.failures = 1;
	is_refusal(command("drain", "10.0.0.11:80", NULL), "does not fit");
	assert_int_equal(plane.servers[0].state, LB_SERVER_ACTIVE);
	assert_int_equal(symlink("/dev/full", RUN_DIR "/overrides.new"), 0);
	is_refusal(command("drain", "10.0.0.11:80", NULL), "No space left on device");
	assert_int_equal(command("drain", "10.0.0.11:81", NULL), 0);
	assert_int_equal(load(two), 0);
	assert_int_equal(plane.servers[0].state, LB_SERVER_ACTIVE);
	assert_int_equal(plane.servers[1].state, LB_SERVER_DRAIN);
}

static void overrides_of_namespaces(void **state)
{
	(void)state;
	assert_int_equal(load(ONE_NODE WEB("", "{'node': 'a', 'address': '10.5.0.2', 'interface': 'later'}, "
					       "{'node': 'a', 'address': '10.5.0.3', 'state': 'down'}")),
			 0);
	assert_int_equal(command("drain", "10.5.0.2", NULL), 0);
	assert_int_equal(plane.namespace_state, DP_DRAIN);
	assert_non_null(strstr(alone_read(RUN_DIR "/names"), " 1 drain\noverride web 0200050a 0 1 active\n"));
	is_refusal(command("weight", "10.5.0.2", "0"), "use 1 to 65535");
	is_refusal(command("enable", "10.5.0.3", NULL), "has no \"interface\"");
}

/* The rule: of the file and the commands, the last to change a value decides it. */
struct model {
	bool listed;
	unsigned int file_weight, file_state, weight, state;
};

static int load_model(const struct model model[SERVERS])
{
	char backends[512] = "", text[1024];

	for (int i = 0; i < SERVERS; i++)
		if (model[i].listed)
			sprintf(backends + strlen(backends), "%s{'address': '10.0.0.1%d', 'weight': %u, 'state': '%s'}",
				*backends ? ", " : "", i, model[i].file_weight, mesh_state_names[model[i].file_state]);
	snprintf(text, sizeof(text), "{" WEB("", "%s"), backends);
	return load(text);
}

static void edit_model(struct model *m, unsigned int key, unsigned int value)
{
	if (key == 0)
		*m = (struct model){!m->listed, m->file_weight, m->file_state, m->file_weight, m->file_state};
	if (key == 1 && value != m->file_weight)
		m->weight = m->file_weight = value;
	if (key == 2 && value != m->file_state)
		m->state = m->file_state = value;
}

static void take_step(struct model model[SERVERS], unsigned int *seed)
{
	const unsigned int at = (unsigned int)rand_r(seed) % SERVERS, value = (unsigned int)rand_r(seed) % 3;
	const unsigned int kind = (unsigned int)rand_r(seed) % 8;
	const char address[] = {'1', '0', '.', '0', '.', '0', '.', '1', (char)('0' + at), 0};
	struct model *m = &model[at], before = *m;

	if (kind < 3) {
		edit_model(m, kind, value);
		plane.failures = rand_r(seed) % 4 == 0;
		if (load_model(model))
			*m = before;
	} else if (kind == 3) {
		stop();
		assert_int_equal(load_model(model), 0);
	} else if (kind < 6) {
		assert_int_equal(command("weight", address, (char[]){(char)('0' + value), 0}) == 0, m->listed);
		m->weight = m->listed ? value : m->weight;
	} else {
		assert_int_equal(command(kind == 6 ? "drain" : "enable", address, NULL) == 0, m->listed);
		m->state = !m->listed ? m->state : kind == 6 ? DP_DRAIN : DP_ACTIVE;
	}
}

static void a_random_history(void **state)
{
	static const uint8_t states[] = {LB_SERVER_ACTIVE, LB_SERVER_DRAIN, LB_SERVER_DOWN};
	unsigned int seed = getenv("FL_SEED") ? (unsigned int)strtoul(getenv("FL_SEED"), NULL, 0) : (unsigned int)time(NULL);
	struct model model[SERVERS] = {{0}};

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	assert_int_equal(load_model(model), 0);
	for (int step = 0; step < 1000; step++) {
		const struct director_server *server = plane.servers;

		take_step(model, &seed);
		for (const struct model *m = model; m < model + SERVERS; server += m++->listed)
			if (m->listed && (server->weight != m->weight || server->state != states[m->state]))
				fail_msg("step %d: server %td has weight %u and state %u", step, m - model, server->weight,
					 server->state);
		assert_int_equal(server - plane.servers, plane.server_count);
	}
}

static int echo(void *context, const char *const *words, size_t count, struct error *reply)
{
	(void)context;
	return error_set(reply, 0, "%zu %s", count, words[count - 1]);
}

/* True: a client with this user ID got the expected text. */
static bool asks(int listener, uid_t uid, bool is_served, const char *expected)
{
	const pid_t client = fork();
	int status;

	if (!client) {
		if (!setuid(uid))
			control_ask(RUN_DIR, (const char *[]){"drain", "a b"}, 2, &said);
		_exit(!strstr(said.message, expected));
	}
	if (is_served) {
		assert_int_equal(fcntl(listener, F_SETFL, 0), 0);
		control_serve(listener, echo, NULL);
	}
	return waitpid(client, &status, 0) == client && !status;
}

static void only_root_gives_commands(void **state)
{
	int listener;

	(void)state;
	assert_true(asks(-1, 0, false, "no `fairleadd --static` listens"));
	umask(0);
	assert_int_equal(mkdir(RUN_DIR, 0755), 0);
	listener = control_listen(RUN_DIR, &said);
	assert_true(asks(listener, 0, true, "2 a b"));
	assert_true(asks(listener, NOBODY, false, "only root may"));
	assert_int_equal(chmod(RUN_DIR "/control", 0666), 0);
	assert_true(asks(listener, NOBODY, true, "did not answer"));
	close(listener);
	assert_true(asks(-1, 0, false, "no `fairleadd --static` listens"));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup(name, set_up)
	const struct CMUnitTest tests[] = {
	    CASE(files_that_cannot_work),
	    CASE(a_network_that_comes_late),
	    CASE(the_uplink),
	    CASE(the_first_server_opens_the_data_plane_again),
	    CASE(commands_that_fail_change_nothing),
	    CASE(overrides_of_namespaces),
	    CASE(a_random_history),
	    CASE(only_root_gives_commands),
	    CASE(ipv6_servers), /* last, because it removes the IPv4 addresses */
	};

	alone_enter();
	if (system("set -e; ip link set lo up; ip link add bridge0 type bridge; for n in 0 1; do "
		   "ip link add eth$n up type veth peer name peer$n; ip link set peer$n up; "
		   "ip address add 10.$n.0.1/24 dev eth$n; done; ip route add default via 10.0.0.254"))
		return 1;
	return cmocka_run_group_tests_name("running", tests, NULL, NULL);
}
