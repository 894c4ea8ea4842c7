/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The kept routes of replies, with the driver's marks, against the kernel's own answer. FL_SEED replays a run.
 *
 *   up0 10.0.0.1, fd00::1 --- gateways .2 and .3        up1 10.1.0.1, fd01::1, MTU 1400 --- gateway .2
 */
#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <net/if.h>
#include <sched.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/apply/route_marks.h"
#include "dataplane/machine/neighbours.h"
#include "lbtables/director/lb_director_types.h"
#include "tests/unit/bpf/route_cache_query.h"
#include "tests/unit/shell.h"
/* order matters */
#include "tests/route_cache.skel.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ANY(array)   ((array)[draw(COUNT(array))])

enum { HOUR_MS = 3600000, COMMAND_MAX = 256 };

struct family {
	int af, version;
	uint32_t bits;
	const char *sources[2], *gateways[3];
	const char *clients[8]; /* at first only the default route covers the first two */
};

static struct family ipv4 = {
    AF_INET,
    4,
    32,
    {"192.0.2.1", "192.0.2.2"},
    {"10.0.0.2", "10.0.0.3", "10.1.0.2"},
    {"198.51.100.7", "203.0.113.9", "100.64.3.3", "240.0.0.0", "10.0.0.3", "10.1.0.1", "127.0.0.1", "0.0.0.0"}};
static struct family ipv6 = {AF_INET6,
			     6,
			     128,
			     {"2001:db8::1", "2001:db8::2"},
			     {"fd00::2", "fd00::3", "fd01::2"},
			     {"2001:db8:1::7", "2001:db8:2::9", "3fff::3", "f000::", "fd00::3", "fd01::1", "fe90::1", "ff0e::1"}};

static const struct family *f;
static struct route_cache *program;
static struct neighbours *neighbours;
static struct route_marks marks;
static uint64_t now_ms; /* the driver's. It is ahead of the kernel's, so that marks do not expire on a slow machine */
static unsigned int seed;

static uint32_t draw(size_t bound)
{
	return (uint32_t)((size_t)rand_r(&seed) % bound);
}

static struct lb_addr6 parse(const char *text)
{
	struct lb_addr6 address = {0};

	assert_int_equal(inet_pton(f->af, text, &address), 1);
	return address;
}

static const struct route_query *ask(struct lb_addr6 to, const char *from, uint16_t port, uint32_t length, uint8_t protocol)
{
	uint8_t frame[64] = {[14] = 0x45, [23] = protocol};
	LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = frame, .data_size_in = sizeof(frame));

	program->bss->query =
	    (struct route_query){.from = parse(from), .to = to, .ports = htons(port), .length = length, .is_ipv6 = f == &ipv6};
	assert_int_equal(bpf_prog_test_run_opts(bpf_program__fd(program->progs.ask_both), &run), 0);
	assert_int_equal(run.retval, XDP_PASS);
	return &program->bss->query;
}

static bool agrees(const struct route_query *q)
{
	return !memcmp(&q->cached, &q->kernels, sizeof(q->cached));
}

static const struct route_query *ask_client(int number)
{
	return ask(parse(f->clients[number]), f->sources[0], 80, 1500, IPPROTO_TCP);
}

static void await_jiffy(void)
{
	const uint64_t jiffies = ask_client(0)->jiffies;

	while (ask_client(0)->jiffies == jiffies)
		usleep(500);
}

/* What the driver does at an event, or at its timer. */
static void work(uint64_t later_ms)
{
	struct lb_director director = {0};

	now_ms += later_ms;
	neighbours_heard(neighbours, NULL);
	director.routing = neighbours_rules(neighbours);
	assert_int_equal(bpf_map_update_elem(bpf_map__fd(program->maps.fl_director), &(uint32_t){0}, &director, BPF_ANY), 0);
	route_marks_follow(&marks, bpf_map__fd(program->maps.fl_route_marks), neighbours_route_changes(neighbours), now_ms);
	await_jiffy();
}

static int make_host(void **state)
{
	struct lb_config config = {0};

	f = *state;
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	shell("cd /proc/sys/net; echo 1 | tee ipv4/ip_forward ipv6/conf/all/forwarding ipv6/conf/default/addr_gen_mode\n"
	      "for n in 0 1; do ip -batch - <<END || exit\n"
	      "link set lo up\n"
	      "link add up$n mtu $((1500 - 100 * n)) up type veth peer name far$n\n"
	      "link set far$n up\n"
	      "address add 10.$n.0.1/24 dev up$n\n"
	      "address add fd0$n::1/64 dev up$n nodad\n"
	      "END\n"
	      "until ip link show up$n | grep -q 'state UP'; do sleep 0.01; done; done");
	for (int i = 0; i < 3; i++)
		shell("ip -batch - <<END\n"
		      "neighbour add %s dev up%d lladdr 2:0:0:0:4:%d\n"
		      "neighbour add %s dev up%d lladdr 2:0:0:0:6:%d\n"
		      "nexthop add id %d via %s dev up%d\n"
		      "END",
		      ipv4.gateways[i], i / 2, i, ipv6.gateways[i], i / 2, i, i + 1, f->gateways[i], i / 2);
	shell("ip nexthop add id 4 group 1 && ip route add default via %s metric 2000", f->gateways[0]);
	config.uplink_ifindex = if_nametoindex("up0");
	config.tunnel_be = inet_addr("10.0.0.1");
	assert_int_equal(bpf_map_update_elem(bpf_map__fd(program->maps.fl_config), &(uint32_t){0}, &config, BPF_ANY), 0);
	neighbours = neighbours_open();
	assert_non_null(neighbours);
	marks = (struct route_marks){0};
	now_ms = dp_now_ms();
	work(HOUR_MS);
	return 0;
}

static int end_host(void **state)
{
	(void)state;
	neighbours_close(neighbours);
	return 0;
}

/* One of the listed clients, often with a bit flipped, so that it lies just inside or outside a prefix. */
static struct lb_addr6 draw_client(void)
{
	struct lb_addr6 address = parse(ANY(f->clients));
	const uint32_t bit = draw(f->bits);

	if (draw(3))
		((uint8_t *)&address)[bit / 8] ^= (uint8_t)(0x80 >> bit % 8);
	return address;
}

static void print_prefix(FILE *out)
{
	const uint32_t lengths[] = {1 + draw(f->bits), 1 + draw(f->bits / 2), 15 + draw(3), f->bits * 3 / 8 - draw(2), f->bits};
	const uint32_t length = ANY(lengths);
	struct lb_addr6 address = parse(f->clients[draw(4)]);
	char text[INET6_ADDRSTRLEN];

	for (uint32_t bit = length; bit < f->bits; bit++)
		((uint8_t *)&address)[bit / 8] &= (uint8_t)~(0x80 >> bit % 8);
	fprintf(out, " %s/%u", inet_ntop(f->af, &address, text, sizeof(text)), length);
}

static void print_route(FILE *out)
{
	static const char *const types[] = {"blackhole", "unreachable", "throw"};
	static const char *const ways[] = {"dev up0", "nhid 2", "nhid 4", "nhid 4", "via inet6 fd00::3"};
	const uint32_t kind = draw(7);

	fprintf(out, "route replace %s", kind ? "" : ANY(types));
	if (draw(3))
		print_prefix(out);
	else
		fprintf(out, " default");
	if (f == &ipv6 && kind > 3 && !draw(3))
		fprintf(out, " from %s", ANY(f->sources));
	fprintf(out, " table %s", draw(2) ? "main" : "7");
	if (kind == 1)
		fprintf(out, " nexthop via %s nexthop via %s", f->gateways[0], f->gateways[2]);
	else if (kind == 2 || kind == 3)
		fprintf(out, " %s", ANY(ways));
	else if (kind)
		fprintf(out, " via %s %s", ANY(f->gateways), kind == 4 ? "mtu 1300" : "");
}

static void print_rule(FILE *out)
{
	static const char *const selectors[] = {"from all", "from all", "iif up0", "sport 80", "ipproto udp"};
	static const char *const actions[] = {"table 7", "table 7", "table 7 suppress_prefixlength 0", "prohibit"};
	const uint32_t kind = draw(4);

	fprintf(out, "rule add %s", draw(5) ? "" : "not");
	if (kind == 0) {
		fprintf(out, " from %s", ANY(f->sources));
	} else if (kind == 1) {
		fprintf(out, " %s", ANY(selectors));
	} else {
		fprintf(out, " to");
		print_prefix(out);
	}
	fprintf(out, " %s", ANY(actions));
}

/* Leaves the arguments of `ip` in command. */
static void change_something(char command[COMMAND_MAX])
{
	FILE *out = fmemopen(command, COMMAND_MAX, "w");
	const uint32_t kind = draw(12);

	if (kind)
		fprintf(out, "-%d ", f->version);
	if (kind == 0)
		fprintf(out, "nexthop replace id 4 group %s", draw(2) ? "1/3" : "2");
	else if (kind == 1)
		fprintf(out, "neighbour change %s dev up0 lladdr 2:0:0:0:1:%x", f->gateways[0], draw(256));
	else if (kind == 2)
		fprintf(out, "address replace %s dev lo", f->clients[draw(3)]);
	else if (kind < 6)
		print_rule(out);
	else
		print_route(out);
	fclose(out);
	shell("ip %s 2>&1 || [ $? = 2 ]", command); /* 2: the kernel has refused it */
	if (kind == 2)                              /* IPv6 adds the local route a moment later */
		shell("set -- %s; until ip $1 route show table local $4 | grep -q .; do sleep 0.01; done", command);
}

static void undo(const char *command)
{
	char version[4], object[16];
	int rest = 0;

	if (sscanf(command, "-%3s %15s %*s %n", version, object, &rest) == 2 && strcmp(object, "neighbour") != 0)
		shell("ip -%s %s delete %s 2>&1 || [ $? = 2 ]", version, object, command + rest);
}

/* Returns how many answers were shared. */
static uint32_t compare_clients(void)
{
	static const uint32_t lengths[] = {60, 1300, 1301, 1400, 1401, 1500, 1501};
	uint32_t shared = 0;

	for (int i = 0; i < 400; i++) {
		const struct lb_addr6 to = draw_client();
		const char *from = ANY(f->sources);
		const uint16_t port = (uint16_t)(80 + draw(2));
		const uint32_t length = ANY(lengths);
		const struct route_query *q = ask(to, from, port, length, draw(2) ? IPPROTO_TCP : IPPROTO_UDP);
		char text[INET6_ADDRSTRLEN];

		if (!agrees(q))
			fail_msg("%u bytes from %s to %s, shared: %d\n%s", length, from, inet_ntop(f->af, &to, text, sizeof(text)),
				 q->is_shared, shell("ip -%d rule; ip -%d route show table all", f->version, f->version));
		shared += q->is_shared;
	}
	return shared;
}

static void test_random_changes(void **state)
{
	const uint32_t rounds = getenv("FL_LONG") ? 1500 : 80;
	char changes[5][COMMAND_MAX] = {0};
	uint32_t shared = 0;

	(void)state;
	for (uint32_t round = 0; round < rounds; round++) {
		char *oldest = changes[round % COUNT(changes)];

		undo(oldest);
		shell("ip route replace default via %s dev up0 onlink metric 2000 2>&1 || :", f->gateways[0]);
		change_something(oldest);
		work(0);
		compare_clients();
		work(ROUTE_MARKS_RENEW_MS);
		shared += compare_clients();
	}
	print_message("%u answers were shared\n", shared);
	assert_true(shared > rounds);
}

static void test_one_lookup_in_a_jiffy(void **state)
{
	struct lb_addr6 client = parse(f->clients[0]);
	uint64_t first, lookups = 0;

	(void)state;
	shell("ip neighbour change %s dev up0 lladdr 2:0:0:0:1:1", f->gateways[0]); /* this leaves the marks alone */
	work(0);
	first = ask_client(0)->jiffies;
	for (uint16_t i = 0; i < 5000; i++) {
		const struct route_query *q;

		memcpy((uint8_t *)&client + f->bits / 8 - sizeof(i), &i, sizeof(i));
		q = ask(client, f->sources[i % 2], i, 1500, IPPROTO_TCP);
		assert_true(q->is_shared && agrees(q));
		lookups += q->lookups;
	}
	assert_true(lookups <= ask_client(0)->jiffies - first);
}

static void test_without_the_daemon(void **state)
{
	(void)state;
	shell("ip route add default via %s", f->gateways[1]);
	await_jiffy();
	assert_true(agrees(ask_client(0)));
	/* The first client of each jiffy has a route that the marks lack. */
	shell("ip route add %s via %s", f->clients[0], f->gateways[0]);
	await_jiffy();
	assert_true(agrees(ask_client(1)));

	marks = (struct route_marks){0};
	now_ms = dp_clock_ns(CLOCK_MONOTONIC_COARSE) / 1000000 - ROUTE_MARKS_LIFE_MS;
	work(0);
	shell("ip route add %s via %s", f->clients[1], f->gateways[0]);
	await_jiffy();
	assert_int_equal(compare_clients(), 0);
}

/* A router's "too big" for a datagram of the node, as if it had come from outside. */
static void learn_path_mtu(const char *client)
{
	shell("python3 - <<END\n"
	      "from socket import *\n"
	      "from struct import pack, unpack\n"
	      "s = socket(%d, SOCK_DGRAM)\n"
	      "s.connect(('%s', 9))\n"
	      "own, port = s.getsockname()[:2]\n"
	      "quote = inet_pton(s.family, own) + inet_pton(s.family, s.getpeername()[0]) + pack('!4H', port, 9, 1460, 0)\n"
	      "if s.family == AF_INET6:\n"
	      "    socket(AF_INET6, SOCK_RAW, 58).sendto(pack('!BxxxIIHBB', 2, 1300, 6 << 28, 1460, 17, 64) + quote, (own, 0))\n"
	      "else:\n"
	      "    rest = pack('!IHHIBBH', 1300, 0x4500, 1480, 0x4000, 64, 17, 0) + quote\n"
	      "    check = -(0x304 + sum(unpack('!16H', rest))) %% 0xffff\n"
	      "    socket(AF_INET, SOCK_RAW, 1).sendto(pack('!HH', 0x304, check) + rest, (own, 0))\n"
	      "__import__('select').select([s], [], [], 30)\n"
	      "END",
	      f->af, client);
}

static void test_learned_path_mtu(void **state)
{
	(void)state;
	learn_path_mtu(f->clients[0]);
	work(ROUTE_MARKS_RENEW_MS);
	assert_true(ask_client(1)->is_shared);
	assert_int_equal(ask_client(0)->kernels.ifindex, 0);
	compare_clients();
}

static void test_large_table_is_left_alone(void **state)
{
	(void)state;
	shell("seq -f 'route add blackhole %s table 7 metric %%g' %d | ip -batch -", f->clients[2], ROUTE_MARKS_ENTRIES_MAX);
	work(ROUTE_MARKS_RENEW_MS);
	assert_int_equal(compare_clients(), 0);
	shell("ip -%d route flush table 7", f->version);
	work(ROUTE_MARKS_RENEW_MS);
	assert_int_equal(compare_clients(), 0);
	work(ROUTE_MARKS_REST_MS);
	assert_int_not_equal(compare_clients(), 0);
}

static int load(void **state)
{
	struct bpf_map *map;
	cpu_set_t cpus;

	(void)state;
	CPU_ZERO(&cpus);
	CPU_SET(sched_getcpu(), &cpus);
	assert_int_equal(sched_setaffinity(0, sizeof(cpus), &cpus), 0);
	program = route_cache__open();
	assert_non_null(program);
	bpf_object__for_each_map (map, program->obj)
		if (bpf_map__type(map) != BPF_MAP_TYPE_RINGBUF)
			bpf_map__set_max_entries(map, 1);
	return route_cache__load(program);
}

static int unload(void **state)
{
	(void)state;
	route_cache__destroy(program);
	return 0;
}

#define IN(family, test) {#test "_" #family, test, make_host, end_host, &(family)}
#define IN_BOTH(test)    IN(ipv4, test), IN(ipv6, test)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_BOTH(test_random_changes),   IN_BOTH(test_one_lookup_in_a_jiffy),     IN_BOTH(test_without_the_daemon),
	    IN_BOTH(test_learned_path_mtu), IN_BOTH(test_large_table_is_left_alone),
	};
	const char *replay = getenv("FL_SEED");

	if (geteuid())
		return 77; /* skipped */
	seed = (unsigned int)(replay ? strtoul(replay, NULL, 0) : dp_now_ms());
	print_message("FL_SEED=%u\n", seed);
	return cmocka_run_group_tests(tests, load, unload);
}
