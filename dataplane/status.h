/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_STATUS_H
#define FL_DATAPLANE_STATUS_H
/*
 * What the driver chose and why: one record, pinned as <pin_dir>/status. It lives as long as the programs that it
 * describes, so commands read it without a daemon, and the next daemon finds the self-test's result.
 */
#include <stdint.h>

#include "bpf/counters.h"
#include "dataplane/self_test.h"

/* Why tc is alone on the uplink. The values are pinned. */
enum dp_tc_cause {
	DP_TC_NONE, /* it is not, or the release that attached it left no record */
	DP_TC_CONFIGURED,
	DP_TC_NO_ETHERNET,
	DP_TC_BIG_FRAMES,
	DP_TC_NO_NATIVE_XDP,
	DP_TC_REFUSED, /* the driver has XDP, but not with its present settings */
	DP_TC_OTHER_PROGRAM,
	DP_TC_SELF_TEST,
	DP_TC_VERIFIER,
};

struct dp_status {
	uint32_t tc_cause;   /* enum dp_tc_cause */
	uint32_t containers; /* 1: the daemon runs containers; 0: static mode */
	uint32_t build;      /* checksum of the programs that self_test is about */
	struct self_test_result self_test;
	char reason[512];     /* tc_cause in words */
	char no_sockets[512]; /* why published ports do not answer at localhost; empty: they do */
};
_Static_assert(sizeof(struct dp_status) == 1420, "a record of another size is ignored, and replaced");

/* Could the uplink run XDP, and was it meant to? */
static inline bool dp_status_is_fallback(const struct dp_status *status)
{
	return status->tc_cause == DP_TC_REFUSED || status->tc_cause == DP_TC_OTHER_PROGRAM ||
	       status->tc_cause == DP_TC_SELF_TEST || status->tc_cause == DP_TC_VERIFIER;
}

/* As the next two, for any pinned record. */
void dp_record_read(const char *pin_dir, const char *name, void *out, uint32_t size);
int dp_record_write(const char *pin_dir, const char *name, const void *record, uint32_t size);
/* All zeros if there is no record. */
void dp_status_read(const char *pin_dir, struct dp_status *out);
/* 0 or a negative errno. */
int dp_status_write(const char *pin_dir, const struct dp_status *status);

struct dp_view;
void dp_view_status(const struct dp_view *view, struct dp_status *out);
/* Sums over CPUs. False: the release that is attached does not count them. */
bool dp_view_hooks(const struct dp_view *view, struct hook_counters *out);
#endif
