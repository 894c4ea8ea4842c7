/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SELF_TEST_H
#define FL_DATAPLANE_SELF_TEST_H
/*
 * The self-test: do this build's programs deliver on this kernel? A child process runs the xdp driver with private
 * tables in three network namespaces, and sends UDP, tunnelled UDP and TCP to a published port and back.
 *
 *   client, also a peer node ---veth--- node (XDP, tc) ---veth--- task
 *
 * It touches no table, counter or interface of the node. So its frames do not pass the NIC's driver or the
 * uplink's other filters, and XDP transmits none of them.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The values are pinned (status.h). */
enum self_test_outcome {
	SELF_TEST_NOT_RUN, /* or it could not be set up */
	SELF_TEST_RUNNING,
	SELF_TEST_PASSED,
	SELF_TEST_XDP_FAILED, /* and tc alone passed */
	SELF_TEST_FAILED,     /* tc alone failed too */
	SELF_TEST_OUTCOMES,
};
/* "not_run", "running", "passed", "xdp_failed", "failed". */
const char *self_test_name(uint32_t outcome);

struct self_test_result {
	uint32_t outcome; /* enum self_test_outcome */
	char detail[380]; /* the step that failed, or why the test did not run */
};

struct self_test {
	pid_t pid; /* 0: none runs */
	int fd;
};

/* False if FAIRLEAD_SELF_TEST is "off" in the environment. */
bool self_test_is_enabled(void);
/* Starts the child; *result then says "running", or why it does not. xdp false: tc alone is tested. */
void self_test_begin(struct self_test *test, bool xdp, struct self_test_result *result);
/* True once, when the child has ended; *result is written then. */
bool self_test_end(struct self_test *test, bool wait, struct self_test_result *result);
/* Also if none runs. */
void self_test_cancel(struct self_test *test);
#endif
