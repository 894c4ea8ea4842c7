/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The tasks' name server, asked by the programs that tasks have.
 *
 *	web1 is on the networks 100 and 200, db1 on 200, alone on an internal one.
 *	127.0.0.1 and 192.0.2.53 and .54 of the node: other servers.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/dns/dns.h"
#include "tests/unit/agent/dns/name_server.h"
#include "tests/unit/agent/dns/node.h"

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))
#define GO            "GODEBUG=netdns=go skopeo inspect --tls-verify=false docker://"
#define DIG           "dig +tries=1 +time=10 +noall +answer "

static struct node node;
static struct name_server other;
static struct dns *dns;

static const struct in_addr addresses[] = {
    {0x0a01000a}, {0x0201000a}, {0x0301000a},
    {0x0401000a}, {0x0a02000a}, {0x0202000a}}; /* 10.0.1.10, .2, .3, .4; 10.0.2.10, .2 */
static const struct dp_name names[] = {
    {100, "db", &addresses[3], 1, .is_own = false},        {100, "shop_web", &addresses[0], 1, .is_own = false},
    {100, "tasks.web", &addresses[1], 2, .is_own = false}, {100, "web", &addresses[0], 1, .is_own = false},
    {200, "api.v1", &addresses[5], 1, .is_own = false},    {200, "db", &addresses[4], 1, .is_own = false},
};
static const struct dp_subnet subnets[] = {{100, {0x0001000a}, 24}, {200, {0x0002000a}, 24}};
static const struct dp_space spaces[] = {{"web1", subnets, 2}};
static const struct dp_overlay overlay = {
    .names = names, .name_count = LENGTH(names), .spaces = spaces, .space_count = 1};

static const uint32_t both[] = {100, 200};
static const char *const both_names[] = {"Front", "back"};

static void add(const char *name, const uint32_t *vnis, uint32_t count, const char *const *servers,
		bool internal)
{
	struct error error = {0};
	char path[64];

	node_add_task(&node, name, path);
	const struct dns_task task = {.id = name,
				      .namespace_ = path,
				      .vnis = vnis,
				      .vni_count = count,
				      .network_names = both_names + (vnis - both),
				      .servers = servers,
				      .internal = internal};
	if (dns_add_task(dns, &task, &error))
		fail_msg("%s", error.message);
}

static void check(const char *task, const char *command, const char *wanted)
{
	assert_string_equal(node_run(&node, task, command), wanted);
}

static void remove_task(const char *name)
{
	dns_remove_task(dns, name);
	node_remove_task(&node, name);
}

static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER;
static char log_text[4096];

static void said(void *context, const char *line)
{
	(void)context;
	pthread_mutex_lock(&log_lock);
	snprintf(log_text + strlen(log_text), sizeof(log_text) - strlen(log_text), "%s\n", line);
	pthread_mutex_unlock(&log_lock);
}

static bool has_said(const char *text)
{
	bool found;

	pthread_mutex_lock(&log_lock);
	found = strstr(log_text, text);
	pthread_mutex_unlock(&log_lock);
	return found;
}

static int open_node(void **state)
{
	(void)state;
	if (!node_open(&node))
		return -1;
	return system("ip address add 192.0.2.53/24 dev lo && ip address add fe80::53/64 dev lo nodad");
}

static int close_node(void **state)
{
	(void)state;
	node_close(&node);
	return 0;
}

/* *state: the descriptors that the server believes to have, which set its bounds; NULL: all. */
static int set_up(void **state)
{
	struct error error = {0};
	struct rlimit files;

	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = *state ? *(rlim_t *)*state : files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	if (dns_open(node.pins, &dns, &error))
		fail_msg("%s", error.message);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	*log_text = '\0';
	dns_set_log(dns, said, NULL);
	node_resolv_conf(&node, "nameserver 127.0.0.1\nsearch corp.example\n");
	name_server_open(&other, "127.0.0.1");
	assert_int_equal(dns_set_overlay(dns, &overlay), 0);
	add("web1", both, 2, NULL, false);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	node_remove_task(&node, "web1");
	dns_close(dns);
	name_server_close(&other);
	return 0;
}

static void names_have_addresses(void **state)
{
	(void)state;
	check("web1", DIG "+short web", "10.0.1.10");
	check("web1", DIG "+short WeB.", "10.0.1.10");
	check("web1", DIG "+short shop_web", "10.0.1.10");
	check("web1", DIG "+short api.v1", "10.0.2.2");
	check("web1", DIG "+short db", "10.0.1.4"); /* of the first network */
	check("web1", DIG "+short +tcp web", "10.0.1.10");
	assert_int_equal(other.asked, 0);
}

static void real_clients_resolve(void **state)
{
	(void)state;
	check("web1", "getent ahostsv4 web | head -1", "10.0.1.10       STREAM web");
	check("web1", "getent hosts 10.0.1.10", "10.0.1.10       shop_web");
	assert_non_null(
	    strstr(node_run(&node, "web1", "busybox nslookup web"), "Address: 10.0.1.10"));
	/* Go programs have a resolver of their own. This one says whom it cannot reach. */
	check("web1", GO "web:1/x 2>&1 | grep -o 'tcp 10[0-9.]*'", "tcp 10.0.1.10");
	check("web1", GO "db.back:1/x 2>&1 | grep -o 'tcp 10[0-9.]*'", "tcp 10.0.2.10");
	assert_int_equal(other.asked, 0);
}

static void answers_say_what_docker_clients_expect(void **state)
{
	(void)state;
	/* Nobody may keep them, and nobody else is asked about a name that is ours. */
	check("web1", DIG "web", "web.\t\t\t0\tIN\tA\t10.0.1.10");
	check("web1", DIG "+comments web AAAA | grep -o 'NOERROR\\|ANSWER: .'",
	      "NOERROR\nANSWER: 0");
	check("web1", DIG "+comments web MX | grep -o 'NOERROR\\|ANSWER: .'", "NOERROR\nANSWER: 0");
	check("web1", DIG "+short -x 10.0.2.2", "api.v1.");
	assert_int_equal(other.asked, 0);
}

/* The program in the kernel answers by UDP, the agent by TCP. */
static void several_addresses_take_turns(void **state)
{
	static const char *const ways[] = {DIG "+short tasks.web", DIG "+short +tcp tasks.web"};
	char first[32];

	(void)state;
	for (size_t i = 0; i < LENGTH(ways); i++) {
		snprintf(first, sizeof(first), "%s", node_run(&node, "web1", ways[i]));
		assert_true(!strcmp(first, "10.0.1.2\n10.0.1.3") ||
			    !strcmp(first, "10.0.1.3\n10.0.1.2"));
		/* Clients ask for both kinds at once: that is one turn, not two. */
		check("web1", DIG "+short tasks.web AAAA", "");
		check("web1", DIG "+short +tcp tasks.web AAAA", "");
		assert_string_not_equal(node_run(&node, "web1", ways[i]), first);
		check("web1", ways[i], first);
	}
}

static void names_are_of_the_asker_s_networks_alone(void **state)
{
	(void)state;
	add("db1", &both[1], 1, NULL, false);
	check("db1", DIG "+short db", "10.0.2.10");
	check("db1", DIG "+comments absent.example | grep -o NXDOMAIN", "NXDOMAIN");
	assert_int_equal(other.asked, 1);
	check("db1", DIG "+short web", "192.0.2.1"); /* the other server knows every name */
	assert_int_equal(other.asked, 2);
	dns_remove_task(dns, "db1");
	node_remove_task(&node, "db1");
}

static void name_of_a_network_says_which_one_is_meant(void **state)
{
	(void)state;
	check("web1", DIG "+short db.front", "10.0.1.4");
	check("web1", DIG "+short DB.Back", "10.0.2.10");
	check("web1", DIG "+short api.v1.back", "10.0.2.2");
	check("web1", DIG "+short tasks.web.front | sort", "10.0.1.2\n10.0.1.3");
	check("web1", DIG "+comments db.back AAAA | grep -o 'NOERROR\\|ANSWER: .'",
	      "NOERROR\nANSWER: 0");
	assert_int_equal(other.asked, 0);
	check("web1", DIG "+short web.back", "192.0.2.1"); /* nobody's there */
	check("web1", DIG "+short front", "192.0.2.1");
	assert_int_equal(other.asked, 2);
}

static void other_names_are_asked_of_the_node_s_servers(void **state)
{
	(void)state;
	check("web1", DIG "+short one.example", "192.0.2.1");
	check("web1", DIG "+short ONE.example", "192.0.2.1");
	assert_int_equal(other.asked, 1); /* the second time it was known */
	check("web1", DIG "+short +tcp n2.example", "192.0.2.1");
	check("web1", DIG "+comments broken.example | grep -o SERVFAIL", "SERVFAIL");
	check("web1", DIG "+comments absent.example | grep -o NXDOMAIN", "NXDOMAIN");
	assert_int_equal(other.asked, 4);
}

static void what_docker_forwards_is_forwarded(void **state)
{
	static const char *const questions[] = {
	    "web.corp.example", "db.back.corp.example", "web TXT",      "web SOA",
	    "web SRV",          "web TYPE65",           "+notcp web ANY", "+tcp web NS",
	    "-x 10.0.2.77",     "2.2.0.10.in-addr.arpa TXT"};
	char command[128];

	(void)state;
	for (size_t i = 0; i < LENGTH(questions); i++) {
		snprintf(command, sizeof(command), DIG "+short %s", questions[i]);
		check("web1", command, "192.0.2.1");
	}
}

static void link_local_servers_are_asked_and_bad_entries_skipped(void **state)
{
	struct name_server router;

	(void)state;
	name_server_open(&router, "fe80::53%lo");
	node_resolv_conf(&node, "nameserver bad\nnameserver fe80::1%gone0\nnameserver fe80::53%lo\n");
	check("web1", DIG "+short one.example", "192.0.2.1");
	check("web1", DIG "+short many.example | wc -l", "200");
	assert_true(has_said("ignoring nameserver \"bad\""));
	assert_true(has_said("fe80::1%gone0 is asked last until it answers: No such device"));
	assert_int_equal(other.asked, 0);
	name_server_close(&router);
}

/* Each server of a list is asked from its own side, and the task's answers stay its own. */
static void loopback_server_of_a_service_is_the_task_s(void **state)
{
	static const char *const servers[] = {"127.0.0.1", "192.0.2.53", NULL};
	struct name_server own, site;

	(void)state;
	add("db1", both, 1, servers, false);
	add("db2", both, 1, servers, false);
	name_server_open(&site, "192.0.2.53");
	node_enter(&node, "db1");
	name_server_open(&own, "127.0.0.1");
	node_enter(&node, NULL);
	check("db1", DIG "+short one.example", "192.0.2.1");
	assert_true(own.asked > 0);
	assert_int_equal(site.asked, 0);
	check("db2", DIG "+short one.example", "192.0.2.1"); /* nothing listens there */
	assert_true(site.asked > 0);
	assert_int_equal(other.asked, 0);
	check("web1", DIG "+short one.example", "192.0.2.1");
	assert_true(other.asked > 0);
	name_server_close(&own);
	name_server_close(&site);
	remove_task("db1");
	remove_task("db2");
}

static void forged_answers_are_ignored(void **state)
{
	(void)state;
	check("web1", DIG "+short forged.example", "192.0.2.1");
}

static void big_answers_are_cut_or_come_by_tcp(void **state)
{
	(void)state;
	check("web1", DIG "+short many.example | wc -l", "200");
	check("web1", DIG "+short +noedns many.example | wc -l", "200");
	check("web1", DIG "+ignore +noedns +comments many.example | grep -o 'flags: qr.*tc'",
	      "flags: qr tc");
}

static int task_socket(const char *task, int type)
{
	const struct sockaddr_in to = {
	    .sin_family = AF_INET, .sin_port = htons(53), .sin_addr = {inet_addr("127.0.0.11")}};
	int fd;

	node_enter(&node, task);
	fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
	node_enter(&node, NULL);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){10, 0}, sizeof(struct timeval));
	assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

/* For LABEL.NNNNN, with that ID. */
static void ask(int fd, const char *label, unsigned int number, uint8_t id)
{
	uint8_t query[64] = {0, id, 1, 0, 0, 1};
	const size_t size =
	    12 + (size_t)sprintf((char *)query + 12, "%c%s\5%05u", (int)strlen(label), label, number);

	query[size + 2] = query[size + 4] = 1;
	assert_int_equal(send(fd, query, size + 5, 0), size + 5);
}

/* The RCODE of the reply with that ID; skips others. */
static int await_reply(int fd, uint8_t id)
{
	uint8_t reply[512];

	do
		assert_true(recv(fd, reply, sizeof(reply), 0) >= 12);
	while (reply[1] != id);
	return reply[3] & 15;
}

static int resolve(int fd, unsigned int number)
{
	ask(fd, "n", number, 255);
	return await_reply(fd, 255);
}

/* A question that no server answers is under way all the time, so there is no idle moment. */
static void dead_server_is_asked_last_and_comes_back(void **state)
{
	static const char *const servers[] = {"192.0.2.54", "192.0.2.53", NULL};
	struct name_server first, second;
	unsigned int number = 0;
	int fd;

	(void)state;
	name_server_open(&first, servers[0]);
	name_server_open(&second, servers[1]);
	first.silent = true;
	add("db1", both, 1, servers, false);
	fd = task_socket("db1", SOCK_DGRAM);
	ask(fd, "silent", 0, 1);
	while (number < 21)
		assert_int_equal(resolve(fd, number++), 0);
	assert_true(has_said("192.0.2.54 is asked last"));
	assert_true(first.asked < 15); /* two questions, a repeat, a probe each second */
	first.silent = false;
	while (!has_said("192.0.2.54 answers again")) {
		assert_true(number < 1000);
		assert_int_equal(resolve(fd, number++), 0);
		usleep(20000);
	}
	number = first.asked;
	for (unsigned int i = 0; i < 10; i++)
		assert_int_equal(resolve(fd, 1000 + i), 0);
	assert_true(first.asked >= number + 10);
	close(fd);
	remove_task("db1");
	name_server_close(&first);
	name_server_close(&second);
}

static void question_without_an_answer_fails_in_time(void **state)
{
	(void)state;
	check("web1", DIG "+comments silent.example | grep -o SERVFAIL", "SERVFAIL");
	assert_false(has_said("asked last"));
}

static unsigned int count_different(_Atomic uint16_t *values, unsigned int count)
{
	unsigned int different = 0;

	for (unsigned int i = 0; i < count; i++) {
		unsigned int first = 0;

		while (values[first] != values[i])
			first++;
		different += first == i;
	}
	return different;
}

/* RFC 5452. Each resolve() shows that the server has seen all earlier queries. */
static void queries_differ_in_port_and_id_and_equal_ones_are_joined(void **state)
{
	const int fd = task_socket("web1", SOCK_DGRAM);

	(void)state;
	for (uint8_t i = 0; i < 50; i++)
		ask(fd, "silent", 0, i);
	assert_int_equal(resolve(fd, 0), 0);
	assert_true(other.asked <= 4); /* with repeats, on a slow machine */
	for (uint8_t i = 1; i < 50; i++)
		ask(fd, "silent", i, i);
	assert_int_equal(resolve(fd, 1), 0);
	assert_true(count_different(other.ports, 50) > 45);
	assert_true(count_different(other.ids, 50) > 45);
	close(fd);
}

static void all_joined_questions_are_answered(void **state)
{
	const int fd = task_socket("web1", SOCK_DGRAM);

	(void)state;
	other.silent = true;
	for (uint8_t i = 0; i < 5; i++)
		ask(fd, "n", 7, i);
	for (int i = 0; !other.asked; i++, usleep(1000))
		assert_true(i < 10000);
	other.silent = false; /* for the repeat */
	for (uint8_t i = 0; i < 5; i++)
		assert_int_equal(await_reply(fd, i), 0);
	close(fd);
}

/* 96 descriptors: the node has room for 9 questions and 24 connections. */
static void full_node_serves_a_modest_task(void **state)
{
	const int loud = task_socket("web1", SOCK_DGRAM);
	int modest, streams[25];
	char byte;

	(void)state;
	add("db1", both, 1, NULL, false);
	modest = task_socket("db1", SOCK_DGRAM);
	for (uint8_t i = 0; i < 10; i++)
		ask(loud, "silent", i, i);
	assert_int_equal(await_reply(loud, 9), 2);
	assert_int_equal(resolve(modest, 0), 0);
	assert_int_equal(await_reply(loud, 0), 2);
	for (size_t i = 0; i < LENGTH(streams); i++)
		streams[i] = task_socket("web1", SOCK_STREAM);
	assert_int_equal(recv(streams[0], &byte, 1, 0), 0);
	check("db1", DIG "+short +tcp web", "10.0.1.10");
	assert_int_equal(recv(streams[1], &byte, 1, MSG_DONTWAIT), 0);
	for (size_t i = 0; i < LENGTH(streams); i++)
		close(streams[i]);
	close(loud);
	close(modest);
	remove_task("db1");
}

/* The other server is a task, too: only tasks of its network reach it. */
static void servers_may_be_on_overlay_networks(void **state)
{
	static const char *const servers[] = {"10.0.1.2", NULL};
	struct name_server inner;

	(void)state;
	add("db1", both, 1, servers, false);
	node_enter(&node, "db1");
	name_server_open(&inner, "10.0.1.2");
	node_enter(&node, NULL);
	/* As after a restart: networks are heard of after the first question. */
	assert_int_equal(dns_set_overlay(dns, &(struct dp_overlay){0}), 0);
	check("db1", DIG "+comments one.example | grep -o SERVFAIL", "SERVFAIL");
	assert_int_equal(dns_set_overlay(dns, &overlay), 0);
	check("db1", DIG "+short one.example", "192.0.2.1");
	check("db1", DIG "+short +noedns many.example | wc -l", "200");
	assert_int_equal(other.asked, 0);
	name_server_close(&inner);
	dns_remove_task(dns, "db1");
	node_remove_task(&node, "db1");
}

#define PYTHON(lines) "python3 - <<'END'\n" QUESTION lines "END"
#define QUESTION                                                                                   \
	"import socket, struct\n"                                                                  \
	"def question(*labels):\n"                                                                 \
	"    name = b''.join(bytes([len(l)]) + l.encode() for l in labels)\n"                      \
	"    return b'\\0\\7\\1\\0\\0\\1' + bytes(6) + name + b'\\0\\0\\1\\0\\1'\n"                \
	"def stream():\n"                                                                          \
	"    return socket.create_connection(('127.0.0.11', 53))\n"                                \
	"def reply(s):\n"                                                                          \
	"    size = s.recv(2, socket.MSG_WAITALL)\n"                                               \
	"    return s.recv(struct.unpack('>H', size)[0], socket.MSG_WAITALL) if size else b''\n"

/* Several questions on one connection, in pieces; and connections that nobody serves for ever. */
static void connections_are_served_and_bounded(void **state)
{
	(void)state;
	check("web1",
	      PYTHON("s, web, db = stream(), question('web'), question('db')\n"
		     "all = b''.join(struct.pack('>H', len(q)) + q for q in (web, db))\n"
		     "for i in range(len(all)):\n"
		     "    s.sendall(all[i:i + 1])\n"
		     "print([socket.inet_ntoa(reply(s)[-4:]) for i in range(2)])\n"
		     "s.sendall(b'\\xff\\xff')\n" /* longer than any question */
		     "print(reply(s))\n"
		     "many = [stream() for i in range(100)]\n"
		     "print(sum(s.recv(1) == b'' for s in many[64:]))\n"),
	      "['10.0.1.10', '10.0.1.4']\nb''\n36");
	check("web1", DIG "+short +tcp web", "10.0.1.10");
}

/* Who asks for more than is bearable hears so at once, and others do not suffer for it. */
static void questions_under_way_are_bounded(void **state)
{
	(void)state;
	add("db1", both, 1, NULL, false);
	/* Those that nobody has answered in time come back late: what counts is one that was just
	 * sent. */
	check("web1",
	      PYTHON("import select\n"
		     "s = socket.socket(type=socket.SOCK_DGRAM)\n"
		     "s.connect(('127.0.0.11', 53))\n"
		     "refused = None\n"
		     "for i in range(60000):\n"
		     "    s.send(struct.pack('>H', i) + question('silent', 'example')[2:])\n"
		     "    while refused is None and select.select([s], [], [], 0)[0]:\n"
		     "        id, flags = struct.unpack('>HH', s.recv(512)[:4])\n"
		     "        refused = flags & 15 if id > i - 300 else None\n"
		     "    if refused is not None:\n"
		     "        break\n"
		     "print(refused, i >= 1024)\n"),
	      "2 True");
	check("db1", DIG "+short one.example", "192.0.2.1");
	dns_remove_task(dns, "db1");
	node_remove_task(&node, "db1");
}

static void old_servers_without_edns_are_served(void **state)
{
	(void)state;
	other.knows_no_edns = true;
	check("web1", DIG "+short one.example", "192.0.2.1");
	check("web1", DIG "+short n2.example", "192.0.2.1");
	check("web1", DIG "+short n3.example", "192.0.2.1");
}

static void internal_tasks_ask_nobody_outside(void **state)
{
	(void)state;
	add("db1", both, 1, NULL, true);
	check("db1", DIG "+short web", "10.0.1.10");
	check("db1", DIG "+comments one.example | grep -o SERVFAIL", "SERVFAIL");
	assert_int_equal(other.asked, 0);
	dns_remove_task(dns, "db1");
	node_remove_task(&node, "db1");
}

static void internal_tasks_reach_servers_on_their_networks(void **state)
{
	static const char *const servers[] = {"192.0.2.53", "10.0.1.2", NULL};
	struct name_server inner, site;

	(void)state;
	add("db1", both, 1, servers, true);
	name_server_open(&site, servers[0]);
	node_enter(&node, "db1");
	name_server_open(&inner, servers[1]);
	node_enter(&node, NULL);
	check("db1", DIG "+short one.example", "192.0.2.1");
	assert_int_equal(site.asked, 0);
	name_server_close(&inner);
	name_server_close(&site);
	remove_task("db1");
}

/* Port 53 is the task's: a server in it listens on all addresses, and the agent's goes on beside
 * it. */
static void tasks_may_run_servers_of_their_own(void **state)
{
	(void)state;
	check("web1",
	      "python3 - <<'END'\n"
	      "import socket, subprocess\n"
	      "udp, tcp = socket.socket(type=socket.SOCK_DGRAM), socket.socket()\n"
	      "udp.bind(('', 53)), tcp.bind(('', 53)), tcp.listen()\n"
	      "subprocess.run('" DIG "+short web; " DIG "+short +tcp web', shell=True)\n"
	      "END",
	      "10.0.1.10\n10.0.1.10");
}

static void next_daemon_finds_running_tasks(void **state)
{
	struct error error = {0};
	char path[64];

	(void)state;
	dns_close(dns);
	assert_int_equal(dns_open(node.pins, &dns, &error), 0);
	assert_int_equal(dns_set_overlay(dns, &overlay), 0);
	snprintf(path, sizeof(path), "%s/web1", node.folder);
	const struct dns_task task = {
	    .id = "web1", .namespace_ = path, .vnis = both, .vni_count = 2};
	assert_int_equal(dns_add_task(dns, &task, &error), 0);
	check("web1", DIG "+short web", "10.0.1.10");
	/* Once more, while its sockets are open. */
	assert_int_equal(dns_add_task(dns, &task, &error), 0);
	check("web1", DIG "+short +tcp web", "10.0.1.10");
	check("web1", "tc filter show dev lo egress | grep -c fl_dns", "1");
}

/* The kernel goes on with the names that it knows, and the next daemon takes away those that are
 * gone. */
static void names_resolve_without_a_daemon(void **state)
{
	static const struct dp_name left[] = {{100, "web", &addresses[1], 1, .is_own = false}};
	const struct dp_overlay now = {.names = left, .name_count = 1};
	struct error error = {0};

	(void)state;
	dns_close(dns);
	check("web1", DIG "+short web", "10.0.1.10");
	check("web1", "getent ahostsv4 api.v1 | head -1", "10.0.2.2        STREAM api.v1");
	check("web1", DIG "+comments db AAAA | grep -o 'NOERROR\\|ANSWER: .'",
	      "NOERROR\nANSWER: 0");
	assert_int_equal(dns_open(node.pins, &dns, &error), 0);
	assert_int_equal(dns_set_overlay(dns, &now), 0);
	check("web1", DIG "+short web", "10.0.1.2");
	check("web1", DIG "+tries=1 +time=1 api.v1 | grep -c refused",
	      "0"); /* not known, and nobody there */
}

/* Tables that another version has pinned are made anew. */
static void other_tables_are_replaced(void **state)
{
	struct error error = {0};
	char path[64], command[256];

	(void)state;
	dns_close(dns);
	snprintf(command, sizeof(command),
		 "cd %s/dns && rm fl_dns_names && bpftool map create $PWD/fl_dns_names type hash "
		 "key 8 value 8 entries 8 name old flags 1",
		 node.pins);
	assert_int_equal(system(command), 0);
	assert_int_equal(dns_open(node.pins, &dns, &error), 0);
	assert_int_equal(dns_set_overlay(dns, &overlay), 0);
	snprintf(path, sizeof(path), "%s/web1", node.folder);
	const struct dns_task task = {
	    .id = "web1", .namespace_ = path, .vnis = both, .vni_count = 2};
	assert_int_equal(dns_add_task(dns, &task, &error), 0);
	check("web1", DIG "+short web", "10.0.1.10");
}

/* As on a machine that has no BPF file system. */
static void errors_name_the_cure(void **state)
{
	struct error error = {0};
	char path[64];

	(void)state;
	snprintf(path, sizeof(path), "%s/fairlead", node.folder);
	assert_int_equal(dns_open(path, &(struct dns *){NULL}, &error), -ENODEV);
	assert_non_null(strstr(error.message, "mount -t bpf"));
	const struct dns_task task = {.id = "nobody", .namespace_ = path};
	assert_int_equal(dns_add_task(dns, &task, &error), -ENOENT);
	assert_non_null(strstr(error.message, path));
}

static void names_follow_changes(void **state)
{
	static const struct dp_name moved[] = {{100, "web", &addresses[1], 1, .is_own = false}};
	const struct dp_overlay now = {.names = moved, .name_count = 1};

	(void)state;
	assert_int_equal(dns_set_overlay(dns, &now), 0);
	check("web1", DIG "+short web", "10.0.1.2");
	check("web1", DIG "+short db", "192.0.2.1"); /* no name of ours any more */
	assert_int_equal(dns_set_overlay(dns, &overlay), 0);
	check("web1", DIG "+short web", "10.0.1.10");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	static rlim_t few_files = 96;
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(names_have_addresses, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(real_clients_resolve, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(answers_say_what_docker_clients_expect, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(several_addresses_take_turns, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(names_are_of_the_asker_s_networks_alone, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(name_of_a_network_says_which_one_is_meant, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(other_names_are_asked_of_the_node_s_servers, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(big_answers_are_cut_or_come_by_tcp, set_up, tear_down),
	    CASE(what_docker_forwards_is_forwarded),
	    CASE(link_local_servers_are_asked_and_bad_entries_skipped),
	    CASE(loopback_server_of_a_service_is_the_task_s),
	    CASE(forged_answers_are_ignored),
	    CASE(dead_server_is_asked_last_and_comes_back),
	    CASE(question_without_an_answer_fails_in_time),
	    CASE(queries_differ_in_port_and_id_and_equal_ones_are_joined),
	    CASE(all_joined_questions_are_answered),
	    CASE(internal_tasks_reach_servers_on_their_networks),
	    cmocka_unit_test_prestate_setup_teardown(full_node_serves_a_modest_task, set_up,
						     tear_down, &few_files),
	    cmocka_unit_test_setup_teardown(servers_may_be_on_overlay_networks, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(connections_are_served_and_bounded, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(questions_under_way_are_bounded, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(old_servers_without_edns_are_served, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(internal_tasks_ask_nobody_outside, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(tasks_may_run_servers_of_their_own, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(next_daemon_finds_running_tasks, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(names_resolve_without_a_daemon, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(other_tables_are_replaced, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(errors_name_the_cure, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(names_follow_changes, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, open_node, close_node);
}
