/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_TC_PROGRAMS_H
#define FL_DATAPLANE_XDP_TC_PROGRAMS_H
/*
 * The programs of bpf/tc.bpf.c. The verifier needs a second for all of them, so each is loaded at its first use, over
 * the maps that tc_programs_open has made. The struct may be moved, and zeroes are a closed one.
 */
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/xdp/loaded.h"

enum { PROGRAMS_ICMP_PER_S = 1000 }; /* as Linux has it: net.ipv4.icmp_msgs_per_sec */

enum tc_program {
	TC_UPLINK,
	TC_UPLINK_RAW,
	TC_TASK,
	TC_OVERLAY,
	TC_LOOPBACK,
	TC_LOCAL,
	TC_LOCAL_RAW,
	TC_SWEEP,
	TC_DROP,
	TC_UNWRAP,
	TC_DECRYPTED,
	TC_PROGRAMS
};

/* The constants of the same names in bpf/. */
struct tc_constants {
	bool knows_tasks, directs, servers_only;
};

struct tc_programs {
	struct loaded maps;
	struct tc_constants constants;
	int fd[TC_PROGRAMS]; /* 0: not loaded */
	struct tc_job *job;  /* the thread of tc_programs_begin */
};

/* Makes the maps, and loads no program. `prepare` sets their pin paths and sizes. 0 or a negative errno. */
int tc_programs_open(struct tc_programs *tc, struct tc_constants constants,
		     int (*prepare)(const void *context, struct bpf_object *object), const void *context);
void tc_programs_close(struct tc_programs *tc);
/* Changes with the build. */
uint32_t tc_programs_checksum(void);

/* Loads a set of programs (1 << enum tc_program) in place of the loaded ones. A failure changes nothing. */
int tc_programs_load(struct tc_programs *tc, uint32_t set, struct tc_constants constants);
/* The same on another thread, if one can be started. The next call of any function here waits for it. */
void tc_programs_begin(struct tc_programs *tc, uint32_t set);

/* A descriptor that stays tc's, or a negative errno. */
int tc_program(struct tc_programs *tc, enum tc_program program);
int tc_program_named(struct tc_programs *tc, const char *name);
#endif
