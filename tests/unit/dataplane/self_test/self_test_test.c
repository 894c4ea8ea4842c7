/* SPDX-License-Identifier: BSD-2-Clause */
/* The self-test where frames are lost, and the reasons that the driver pins. doctor_test.py sees it pass. */
#include "tests/unit/dataplane/kernel/driver_node.h"

#include <signal.h>
#include <stdlib.h>

#include "dataplane/self_test/bed.h"

static pid_t parent;
static enum { XDP_LOSES, ALL_LOSE } broken; /* in the self-test's process */

/* A link, so that the program below can take the real one's place. */
bool __wrap_probe_dispatcher(void);
bool __wrap_probe_dispatcher(void)
{
	return false;
}

int __real_bpf_link_create(int program, int target, enum bpf_attach_type type, const struct bpf_link_create_opts *o);
int __wrap_bpf_link_create(int program, int target, enum bpf_attach_type type, const struct bpf_link_create_opts *o);
int __wrap_bpf_link_create(int program, int target, enum bpf_attach_type type, const struct bpf_link_create_opts *o)
{
	static const struct bpf_insn drop[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_DROP},
	    {.code = BPF_JMP | BPF_EXIT},
	};

	if (getpid() != parent && broken == XDP_LOSES && type == BPF_XDP)
		program = bpf_prog_load(BPF_PROG_TYPE_XDP, "loses", "BSD", drop, 2, NULL);
	return __real_bpf_link_create(program, target, type, o);
}

int __real_bed_exchange(const struct bed *bed, struct error *why);
int __wrap_bed_exchange(const struct bed *bed, struct error *why);
int __wrap_bed_exchange(const struct bed *bed, struct error *why)
{
	return broken == ALL_LOSE ? error_set(why, -ETIMEDOUT, "all is lost") : __real_bed_exchange(bed, why);
}

static struct dp_status pinned(void)
{
	struct dp_status status;

	dp_status_read(PINS, &status);
	return status;
}

static bool has_xdp(void)
{
	uint32_t id = 0;

	assert_int_equal(bpf_xdp_query_id((int)if_nametoindex("up0"), 0, &id), 0);
	return id;
}

static void start(void)
{
	struct dp_options o = options(DP_UPLINK_XDP);

	if (dp)
		dataplane_xdp.close(dp);
	o.self_test = true;
	open_node(o, NULL);
	apply();
}

/* As a daemon does. The self-test's own alarm bounds the loop. */
static uint32_t work_until_tested(void)
{
	do {
		if (dataplane_xdp.work(dp))
			apply();
		usleep(10000);
	} while (pinned().self_test.outcome == SELF_TEST_RUNNING);
	return pinned().self_test.outcome;
}

static void test_falls_back_to_tc(void **state)
{
	const struct fl_counters none = {0};
	struct fl_counters counters;
	struct dp_status other_build;

	(void)state;
	broken = XDP_LOSES;
	start();
	assert_true(has_xdp());
	assert_int_equal(pinned().self_test.outcome, SELF_TEST_NOT_RUN); /* the start has not waited */
	assert_int_equal(work_until_tested(), SELF_TEST_XDP_FAILED);
	/* The packets that tc passed were not the node's. */
	assert_int_equal(xdp_maps_counters(&dp->maps, dp->pin_dir, &counters), 0);
	assert_memory_equal(&counters, &none, sizeof(none));
	assert_int_equal(if_nametoindex(BED_UPLINK), 0);
	assert_false(has_xdp());
	assert_true(dp->maps.tables.config->flags & LB_CONFIG_TC_ALONE);
	assert_int_equal(pinned().tc_cause, DP_TC_SELF_TEST);
	assert_non_null(
	    strstr(dataplane_xdp.describe(dp), "tc on up0 (XDP failed the self-test: a UDP datagram for a published port did not"));
	/* A restart remembers it, and another build tries again. */
	start();
	assert_false(has_xdp());
	other_build = pinned();
	other_build.build++;
	assert_int_equal(dp_status_write(PINS, &other_build), 0);
	start();
	assert_true(has_xdp());
	/* A daemon that stops ends its self-test. */
	dataplane_xdp.work(dp);
	assert_int_equal(pinned().self_test.outcome, SELF_TEST_RUNNING);
	dataplane_xdp.close(dp);
	dp = NULL;
	assert_int_equal(pinned().self_test.outcome, SELF_TEST_NOT_RUN);
	assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

static void test_xdp_stays_without_evidence_against_it(void **state)
{
	struct self_test_result result;
	struct self_test killed;

	(void)state;
	self_test_begin(&killed, true, &result);
	assert_int_equal(result.outcome, SELF_TEST_RUNNING);
	kill(killed.pid, SIGKILL);
	assert_true(self_test_end(&killed, true, &result));
	assert_int_equal(result.outcome, SELF_TEST_NOT_RUN);
	broken = ALL_LOSE;
	start();
	assert_int_equal(work_until_tested(), SELF_TEST_FAILED);
	assert_true(has_xdp());
	assert_non_null(strstr(dataplane_xdp.describe(dp), "; the self-test failed: all is lost"));
	setenv("FAIRLEAD_SELF_TEST", "off", 1);
	assert_false(self_test_is_enabled());
	unsetenv("FAIRLEAD_SELF_TEST");
}

/* As ena does, a veth refuses XDP for its number of queues. */
static void test_refusal_has_the_kernels_words(void **state)
{
	struct dp_options o = options(DP_UPLINK_XDP);

	(void)state;
	wire_shell("ip link add few numrxqueues 1 numtxqueues 1 type veth peer name many numrxqueues 4 numtxqueues 4");
	o.uplink = "few";
	open_node(o, NULL);
	assert_int_equal(pinned().tc_cause, DP_TC_REFUSED);
	assert_non_null(strstr(pinned().reason, "veth refuses XDP: veth: XDP expects number of rx queues"));
	wire_shell("ip link del few");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_falls_back_to_tc),
	    TEST(test_xdp_stays_without_evidence_against_it),
	    TEST(test_refusal_has_the_kernels_words),
	};

	unsetenv("FAIRLEAD_SELF_TEST");
	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	parent = getpid();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
