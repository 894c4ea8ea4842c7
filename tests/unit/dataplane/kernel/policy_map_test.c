// SPDX-License-Identifier: BSD-2-Clause
/* From the kernel's IPsec policies to the trie. The oracle is the kernel: connect() fails where a policy blocks. */
#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "dataplane/kernel/tunnel/policy_map.h"
#include "dataplane/machine/xfrm.h"

enum { ROUNDS = 40, LOCALS = 2, REMOTES = 8, PORTS = 3, FIRST_PORT = 1000 };
enum { FLOWS = LOCALS * REMOTES * PORTS * PORTS };

static struct xfrm xfrm;
static int trie = -1;
static unsigned int seed;

/* While the trie is written: the answers that a lookup may get. */
static bool watching, before[FLOWS], after[FLOWS];

static struct lb_policy_flow flow_of(unsigned int n)
{
	return (struct lb_policy_flow){
	    .local_be = htonl(0x0a010001 + n % LOCALS),
	    .remote_be = htonl(0x0a020000 + n / LOCALS % REMOTES),
	    .ports = lb_policy_ports(htons((uint16_t)(FIRST_PORT + n / (LOCALS * REMOTES) % PORTS)),
				     htons((uint16_t)(FIRST_PORT + n / (LOCALS * REMOTES * PORTS)))),
	    .ports_known = UINT32_MAX,
	    .proto = IPPROTO_UDP,
	    .direction = LB_OUTBOUND,
	};
}

static int look(int rc)
{
	for (unsigned int n = 0; watching && n < FLOWS; n++) {
		const struct lb_policy_flow flow = flow_of(n);

		if (before[n] == after[n])
			assert_int_equal(policy_map_covers(trie, &flow), after[n]);
	}
	return rc;
}

int __real_bpf_map_update_elem(int fd, const void *key, const void *value, __u64 flags);
int __wrap_bpf_map_update_elem(int fd, const void *key, const void *value, __u64 flags);
int __wrap_bpf_map_update_elem(int fd, const void *key, const void *value, __u64 flags)
{
	return look(__real_bpf_map_update_elem(fd, key, value, flags));
}

int __real_bpf_map_delete_elem(int fd, const void *key);
int __wrap_bpf_map_delete_elem(int fd, const void *key);
int __wrap_bpf_map_delete_elem(int fd, const void *key)
{
	return look(__real_bpf_map_delete_elem(fd, key));
}

static bool kernel_blocks(const struct lb_policy_flow *flow)
{
	const struct sockaddr_in local = {AF_INET, (uint16_t)(flow->ports >> 16), {flow->local_be}, {0}};
	const struct sockaddr_in remote = {AF_INET, (uint16_t)flow->ports, {flow->remote_be}, {0}};
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);
	bool blocked;

	assert_int_equal(bind(fd, (const struct sockaddr *)&local, sizeof(local)), 0);
	blocked = connect(fd, (const struct sockaddr *)&remote, sizeof(remote)) != 0;
	assert_true(!blocked || errno == EPERM);
	close(fd);
	return blocked;
}

static FILE *begin_batch(void)
{
	FILE *ip = popen("ip -batch -", "w"); // NOLINT(cert-env33-c)

	assert_non_null(ip);
	fputs("xfrm policy flush\nxfrm policy setdefault out accept\n", ip);
	return ip;
}

static unsigned int pick(unsigned int count)
{
	return (unsigned int)rand_r(&seed) % count;
}

/* Priorities differ, because the kernel's order among equal ones is not documented. */
static void set_random_policies(void)
{
	static const char *const protocols[] = {
	    "", "", "proto udp", "proto tcp", "proto udp sport 1000", "proto udp dport 1001", "proto udp sport 1002 dport 1000"};
	static const char *const others[] = {"", "", "", "", "", "", "mark 3", "mark 0 mask 1", "if_id 3"};
	static const unsigned int lengths[] = {0, 16, 29, 30, 31, 32};
	FILE *ip = begin_batch();

	if (!pick(4))
		fputs("xfrm policy setdefault out block\n", ip);
	for (unsigned int i = pick(16); i > 0; i--) {
		const unsigned int local = 1 + pick(LOCALS), local_bits = lengths[pick(6)];
		const unsigned int remote = pick(REMOTES), remote_bits = lengths[pick(6)];

		fprintf(ip, "xfrm policy update src 10.1.0.%u/%u dst 10.2.0.%u/%u", local, local_bits, remote, remote_bits);
		fprintf(ip, " %s", protocols[pick(7)]);
		fprintf(ip, " dir %s", pick(8) ? "out" : "in");
		fprintf(ip, " %s", others[pick(9)]);
		fprintf(ip, " priority %u", pick(100) * 16 + i);
		fprintf(ip, " action %s\n", pick(2) ? "block" : "allow");
	}
	assert_int_equal(pclose(ip), 0);
}

static void follow(void)
{
	struct policies policies = {0};

	assert_int_equal(xfrm_read(&xfrm, AF_INET, &policies), 0);
	policies_sort(&policies);
	assert_int_equal(policy_map_write(trie, &policies), 0);
	policies_free(&policies);
}

static int setup(void **state)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_NO_PREALLOC);

	(void)state;
	if (geteuid() || unshare(CLONE_NEWNET))
		return 0;
	if (system("ip link add up0 up type veth peer name up1 && ip link set up1 up && " // NOLINT(cert-env33-c)
		   "ip address add 10.1.0.1/8 dev up0 && ip address add 10.1.0.2/8 dev up0") ||
	    xfrm_open(&xfrm))
		return -1;
	trie = bpf_map_create(BPF_MAP_TYPE_LPM_TRIE, "policies", sizeof(struct lb_policy_key), sizeof(struct lb_policy_list),
			      2 * LB_POLICIES_MAX, &options);
	return trie < 0;
}

static int teardown(void **state)
{
	(void)state;
	xfrm_close(&xfrm);
	if (trie >= 0)
		close(trie);
	return 0;
}

static void test_trie_agrees_with_the_kernel(void **state)
{
	(void)state;
	if (trie < 0)
		skip();
	watching = true;
	for (int round = 0; round < ROUNDS; round++) {
		set_random_policies();
		assert_true(xfrm_heard(&xfrm));
		for (unsigned int n = 0; n < FLOWS; n++) {
			const struct lb_policy_flow flow = flow_of(n);

			before[n] = after[n];
			after[n] = kernel_blocks(&flow);
		}
		follow();
		assert_false(xfrm_heard(&xfrm));
		for (unsigned int n = 0; n < FLOWS; n++) {
			const struct lb_policy_flow flow = flow_of(n);

			assert_int_equal(policy_map_covers(trie, &flow), after[n]);
		}
	}
	watching = false;
}

/* A later fragment, and a list that is cut short. */
static void test_doubt_covers(void **state)
{
	struct lb_policy_flow flow = flow_of(0);
	FILE *ip;

	(void)state;
	watching = false;
	if (trie < 0)
		skip();
	ip = begin_batch();
	fputs("xfrm policy add proto udp dport 1000 dir out priority 1\n"
	      "xfrm policy add proto udp dir out priority 2 tmpl proto esp\n",
	      ip);
	assert_int_equal(pclose(ip), 0);
	follow();
	assert_false(policy_map_covers(trie, &flow));
	flow.ports_known = 0;
	assert_true(policy_map_covers(trie, &flow));

	flow = flow_of(0);
	for (int count = LB_POLICY_LIST_MAX; count <= LB_POLICY_LIST_MAX + 1; count++) {
		ip = begin_batch();
		for (int i = 1; i <= count; i++)
			fprintf(ip, "xfrm policy add proto tcp dport %d dir out action block\n", i);
		assert_int_equal(pclose(ip), 0);
		follow();
		assert_int_equal(policy_map_covers(trie, &flow), count > LB_POLICY_LIST_MAX);
	}
}

/* The dump after it works again. */
static void test_too_many_policies(void **state)
{
	struct policies policies = {0};
	FILE *ip;

	(void)state;
	if (trie < 0)
		skip();
	ip = begin_batch();
	for (int i = 0; i <= LB_POLICIES_MAX; i++)
		fprintf(ip, "xfrm policy add src 10.1.0.1 dst 10.3.%d.%d dir out action block\n", i / 256, i % 256);
	assert_int_equal(pclose(ip), 0);
	assert_true(xfrm_heard(&xfrm));
	assert_int_equal(xfrm_read(&xfrm, AF_INET, &policies), -E2BIG);
	policies_free(&policies);
	assert_int_equal(pclose(begin_batch()), 0);
	follow();
	assert_int_not_equal(bpf_map_get_next_key(trie, NULL, &(struct lb_policy_key){0}), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_trie_agrees_with_the_kernel),
	    cmocka_unit_test(test_doubt_covers),
	    cmocka_unit_test(test_too_many_policies),
	};
	const char *given = getenv("FL_SEED");

	seed = given ? (unsigned int)strtoul(given, NULL, 0) : (unsigned int)time(NULL);
	print_message("FL_SEED=%u\n", seed);
	return cmocka_run_group_tests(tests, setup, teardown);
}
