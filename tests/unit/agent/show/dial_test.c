/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * `fairlead names`, and `fairlead trace --from`: what a task finds by name, and where its connections go.
 *
 *	back (VNI 4097)  web 10.0.1.100, a virtual IP of web.1.t1abcdefg 10.0.1.3, here, and web.2.t2abc 10.0.1.4, on host1
 *	                 none 10.0.1.101, a virtual IP without a task
 *	VNI 4098         web 10.0.2.9, on which t1abc is not
 */
#include "tests/unit/agent/show/view.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/network/network.h"
#include "dataplane/overlay_view.h"
#include "tests/unit/alone.h"

enum { BACK = 4097, OTHER = 4098 };
#define AT(c, d) BE32(IP4(10, 0, (c), (d)))
static char namespaces[80];

/* -- the overlay networks' tables ---------------------------------------------------------------------- */
int __wrap_overlay_view_open(const char *pin_dir, struct overlay_view **out, struct error *error);
int __wrap_overlay_view_open(const char *pin_dir, struct overlay_view **out, struct error *error)
{
	(void)pin_dir, (void)error;
	*out = (struct overlay_view *)&view;
	return 0;
}

void __wrap_overlay_view_close(struct overlay_view *at);
void __wrap_overlay_view_close(struct overlay_view *at)
{
	(void)at;
}

bool __wrap_overlay_view_link(const struct overlay_view *at, uint32_t ifindex, struct lb_link *out);
bool __wrap_overlay_view_link(const struct overlay_view *at, uint32_t ifindex, struct lb_link *out)
{
	(void)at;
	*out = (struct lb_link){.vni_be = LB_VNI_BE(BACK), .addr_be = AT(1, 3)};
	return ifindex == if_nametoindex("flt1abc0");
}

bool __wrap_overlay_view_endpoint(const struct overlay_view *at, const struct lb_endpoint_key *key,
				  struct lb_endpoint *out);
bool __wrap_overlay_view_endpoint(const struct overlay_view *at, const struct lb_endpoint_key *key,
				  struct lb_endpoint *out)
{
	const struct {
		uint32_t addr_be;
		struct lb_endpoint endpoint;
	} all[] = {{AT(1, 3), {.kind = LB_ENDPOINT_HERE, .ifindex = if_nametoindex("flt1abc0")}},
		   {AT(1, 4),
		    {.kind = LB_ENDPOINT_ELSEWHERE,
		     .vtep_be = BE32(NODE_VTEP(1)),
		     .hop_be = BE32(NODE_VTEP(1)),
		     .mac = {2, 0x42, 10, 0, 1, 4}}},
		   {AT(1, 100), {.kind = LB_ENDPOINT_VIP, .members = 2, .turn = 1}},
		   {AT(1, 101), {.kind = LB_ENDPOINT_VIP}}};

	(void)at;
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		*out = all[i].endpoint;
		if (key->vni_be == LB_VNI_BE(BACK) && key->addr_be == all[i].addr_be)
			return true;
	}
	return false;
}

bool __wrap_overlay_view_member(const struct overlay_view *at, const struct lb_member_key *key,
				uint32_t *addr_be);
bool __wrap_overlay_view_member(const struct overlay_view *at, const struct lb_member_key *key,
				uint32_t *addr_be)
{
	(void)at;
	*addr_be = AT(1, 3 + ntohl(key->index_be));
	return key->vip.addr_be == AT(1, 100);
}

bool __wrap_overlay_view_subnet(const struct overlay_view *at, const struct lb_subnet_key *key,
				uint32_t *vni_be);
bool __wrap_overlay_view_subnet(const struct overlay_view *at, const struct lb_subnet_key *key,
				uint32_t *vni_be)
{
	(void)at;
	*vni_be = LB_VNI_BE(BACK);
	return (ntohl(key->addr_be) >> 8) == (ntohl(AT(1, 0)) >> 8);
}

uint64_t __wrap_overlay_view_near(const struct overlay_view *at, uint32_t word);
uint64_t __wrap_overlay_view_near(const struct overlay_view *at, uint32_t word)
{
	(void)at;
	return word == lb_near_word(AT(1, 0)) ? lb_near_bit(AT(1, 0)) : 0;
}

int __wrap_overlay_view_names(const struct overlay_view *at,
			      int (*each)(void *context, const struct dp_name *name),
			      void *context);
int __wrap_overlay_view_names(const struct overlay_view *at,
			      int (*each)(void *context, const struct dp_name *name), void *context)
{
	const struct in_addr addresses[] = {
	    {AT(1, 100)}, {AT(1, 3)}, {AT(1, 4)}, {AT(2, 9)}, {AT(1, 101)}};
	struct in_addr full[16]; /* as many as are shown one by one */
	const struct dp_name all[] = {{BACK, "web.2.t2abc", &addresses[2], 1, .is_own = true},
				      {OTHER, "web", &addresses[3], 1, .is_own = true},
				      {BACK, "web.1.t1abcdefg", &addresses[1], 1, .is_own = true},
				      {BACK, "full", full, 16, .is_own = true},
				      {BACK, "many", NULL, 17, .is_own = true},
				      {BACK, "tasks.web", &addresses[1], 2, .is_own = true},
				      {BACK, "nobody", NULL, 0, .is_own = true},
				      {BACK, "none", &addresses[4], 1, .is_own = true},
				      {BACK, "web", &addresses[0], 1, .is_own = true},
				      {BACK, "0123456789ab", &addresses[1], 1, .is_own = false}};

	for (size_t i = 0; i < 16; i++)
		full[i].s_addr = AT(1, 3);
	(void)at;
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (each(context, &all[i]))
			return -ENOMEM;
	return 0;
}

uint32_t __wrap_overlay_view_asker(const struct overlay_view *at, uint64_t cookie,
				   uint32_t vnis[OVERLAY_VIEW_NETWORKS]);
uint32_t __wrap_overlay_view_asker(const struct overlay_view *at, uint64_t cookie,
				   uint32_t vnis[OVERLAY_VIEW_NETWORKS])
{
	(void)at;
	assert_int_equal(cookie, 77);
	vnis[0] = BACK;
	return 1;
}

int __wrap_overlay_view_cookie(uint64_t *cookie);
int __wrap_overlay_view_cookie(uint64_t *cookie)
{
	*cookie = 77;
	return 0;
}

/* -- the task -------------------------------------------------------------------------------------------- */
static int set_up(void **state)
{
	static struct network_plan plan = {.task_id = "t1abc", .link_count = 1};
	struct error error;

	plan.links[0] = (struct network_link){.address = {AT(1, 3)},
					      .gateway = {AT(1, 1)},
					      .prefix = 24,
					      .mtu = 1450,
					      .mac = {2, 0x42, 10, 0, 1, 3},
					      .subnets = {{{AT(1, 3)}, 24}},
					      .subnet_count = 1};
	if (view_set_up(state))
		return -1;
	snprintf(namespaces, sizeof(namespaces), "%s/netns", view.run_dir);
	return mkdir(namespaces, 0700) || network_make(namespaces, &plan, &error);
}

static int tear_down(void **state)
{
	return network_remove(namespaces, "t1abc") || view_tear_down(state);
}

/* A name server in the task's network that answers each question with an address, or with "no such name". */
static pid_t answer_names(uint32_t addr_be)
{
	const struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_port = htons(53), .sin_addr.s_addr = htonl(0x7f00000b)};
	char path[96];
	int home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), task, fd;
	pid_t child;

	snprintf(path, sizeof(path), "%s/t1abc", namespaces);
	task = open(path, O_RDONLY | O_CLOEXEC);
	assert_int_equal(setns(task, CLONE_NEWNET), 0);
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(setns(home, CLONE_NEWNET), 0);
	close(home);
	close(task);
	child = fork();
	if (child) {
		close(fd);
		return child;
	}
	for (;;) {
		uint8_t bytes[512];
		struct sockaddr_in from;
		socklen_t size = sizeof(from);
		const ssize_t got =
		    recvfrom(fd, bytes, sizeof(bytes) - 16, 0, (struct sockaddr *)&from, &size);
		const uint8_t record[12] = {0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4};

		if (got < 12)
			_exit(1);
		bytes[2] = 0x85; /* an answer, with authority */
		bytes[3] = addr_be ? 0x80 : 0x83;
		bytes[7] = addr_be ? 1 : 0;
		memcpy(bytes + got, record, sizeof(record));
		memcpy(bytes + got + sizeof(record), &addr_be, 4);
		sendto(fd, bytes, (size_t)got + (addr_be ? 16 : 0), 0, (struct sockaddr *)&from,
		       size);
	}
}

static void stop(pid_t child)
{
	kill(child, SIGKILL);
	waitpid(child, NULL, 0);
}

/* -- tests ------------------------------------------------------------------------------------------------- */
static void all_names(void **state)
{
	(void)state;
	assert_shown(
	    "names",
	    "NAME NETWORK ADDRESSES\n"
	    "0123456789ab back 10.0.1.3\n"
	    "full back 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3"
	    " 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3 10.0.1.3\n"
	    "many back 17 addresses\n"
	    "nobody back no task\n"
	    "none back 10.0.1.101 (virtual IP)\n"
	    "tasks.web back 10.0.1.3 10.0.1.4\n"
	    "web back 10.0.1.100 (virtual IP)\n"
	    "web VNI 4098 10.0.2.9\n"
	    "web.1.t1abcdefg back 10.0.1.3\n"
	    "web.2.t2abc back 10.0.1.4\n");
	assert_shown(
	    "names --json",
	    "\"name\": \"web\",\n\"network\": \"back\",\n\"vni\": 4097,\n\"virtual_ip\": true,\n"
	    "\"address_count\": 1,\n\"addresses\": [\n\"10.0.1.100\"\n]");
	assert_shown("names --json", "\"network\": null,\n\"vni\": 4098,\n\"virtual_ip\": false");
}

static void what_a_task_hears(void **state)
{
	static const char *const ids[] = {"t1abc",           "t1a",          "web.1",
					  "WEB.1.T1ABCDEFG", "0123456789ab", "0123456789abcdef"};
	int code;

	(void)state;
	for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
		char words[64];
		const char *text;

		snprintf(words, sizeof(words), "names %s", ids[i]);
		text = view_show(words, &code);
		assert_int_equal(code, 0);
		assert_non_null(strstr(text, "web back 10.0.1.100"));
		assert_null(strstr(text, "VNI 4098"));
	}
	assert_refused(
	    "names t1", 1,
	    "fairlead: no such task on this node: t1 (`docker ps` lists its containers)");
	assert_refused("names web.2", 1, "no such task on this node: web.2");
	assert_refused("names 0123456789", 1, "no such task");
}

static void a_virtual_ip(void **state)
{
	const pid_t server = answer_names(AT(1, 100));

	(void)state;
	assert_shown("trace --from web.1 --dst web:80",
		     "tcp: web.1.t1abcdefg -> web:80\n"
		     "name: web is 10.0.1.100, by this node's table\n"
		     "socket: 10.0.1.100 is a virtual IP on network back of 2 tasks, each in turn\n"
		     "peer: 10.0.1.4:80 (web.2.t2abc)\n"
		     "packet: 10.0.1.3 -> 10.0.1.4 on network back, by flt1abc0\n"
		     "verdict: encapsulate (");
	assert_shown("trace --from web.1 --dst web:80", "tunnel: to 10.9.0.11 (host1), VNI 4097\n");
	assert_shown(
	    "trace --from web.1 --dst web:80 --udp --json",
	    "\"task\": \"t1abc\",\n\"task_name\": \"web.1.t1abcdefg\",\n\"protocol\": "
	    "\"udp\",\n\"name\": {\n"
	    "\"name\": \"web\",\n\"addresses\": [\n\"10.0.1.100\"\n],\n\"overlay\": "
	    "true\n},\n\"virtual_ip\": {\n"
	    "\"address\": \"10.0.1.100\",\n\"network\": \"back\",\n\"vni\": 4097,\n\"tasks\": "
	    "2\n},\n"
	    "\"published\": false,\n\"peer\": {\n\"address\": \"10.0.1.4\",\n\"port\": 80,\n"
	    "\"task\": \"web.2.t2abc\"\n},\n\"interface\": \"flt1abc0\",\n\"verdict\": "
	    "\"encapsulate\"");
	assert_shown(
	    "trace --from web.1 --dst web:80 --json",
	    "\"tunnel\": {\n\"vtep\": \"10.9.0.11\",\n\"node\": \"host1\",\n\"vni\": 4097\n}");
	stop(server);
}

static void names_that_are_none(void **state)
{
	pid_t server;

	(void)state;
	assert_shown("trace --from web.1 --dst web:80",
		     "verdict: unresolved (no server has an answer (SERVFAIL))\n");
	server = answer_names(0);
	assert_shown("trace --from web.1 --dst web:80",
		     "verdict: unresolved (there is no such name (NXDOMAIN))\n");
	assert_shown("trace --from web.1 --dst web:80 --json", "\"peer\": null,");
	stop(server);
}

static void addresses(void **state)
{
	(void)state;
	assert_shown("trace --from web.1 --dst 10.0.1.101:80",
		     "socket: 10.0.1.101 is a virtual IP on network back of 0 tasks, each in turn\n"
		     "verdict: refuse (no task of the service takes connections)\n");
	assert_shown("trace --from web.1 --dst 10.0.1.4:80",
		     "tcp: web.1.t1abcdefg -> 10.0.1.4:80\npeer: 10.0.1.4:80 (web.2.t2abc)\n"
		     "packet: 10.0.1.3 -> 10.0.1.4 on network back, by flt1abc0\n");
	assert_shown("trace --from web.1 --dst 10.0.1.4:80 --json",
		     "\"name\": null,\n\"virtual_ip\": null,");
	assert_shown("trace --from web.1 --dst 192.0.2.10:8000",
		     "socket: port 8000 of 192.0.2.10 is published\n");
	assert_refused("trace --from web.1 --dst web", 2,
		       "trace --from needs --dst NAME:PORT or ADDRESS:PORT, not web");
	assert_refused("trace --from web.1", 2, "not nothing");
	assert_refused("trace --from web.9 --dst web:80", 1, "no such task on this node: web.9");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(all_names),           CASE(what_a_task_hears), CASE(a_virtual_ip),
	    CASE(names_that_are_none), CASE(addresses),
	};

	alone_enter();
	return cmocka_run_group_tests_name("dial", tests, NULL, NULL);
}
