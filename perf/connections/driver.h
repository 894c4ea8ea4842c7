/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_DRIVER_H
#define FL_PERF_CONNECTIONS_DRIVER_H
/* Runs frames through an XDP or tc program by BPF_PROG_TEST_RUN. One for each thread. Functions return 0 or a negative errno. */
#include <stdbool.h>

#include "perf/connections/frame.h"

enum driver_hook {
	DRIVER_XDP,
	DRIVER_TC,
	DRIVER_TC_SINGLY, /* a new sk_buff for each frame, because the kernel encapsulates none twice */
};

/* Zeros are a closed one. */
struct driver {
	struct fl_driver *object;
	struct driver_io *io;
	uint32_t ifindex;
	struct bpf_link *attachment;
	int netns; /* of that; valid with it */
};

/* xdp, tc: the programs under test, or -1. Frames arrive at ifindex. */
int driver_open(struct driver *d, int xdp, int tc, uint32_t ifindex);
/* For driver_send alone. */
int driver_open_live(struct driver *d);
void driver_close(struct driver *d);
/* From io->in to io->out. *ns: this thread's CPU time. */
int driver_run(struct driver *d, enum driver_hook hook, enum driver_slot slot, uint32_t count, double *ns);
/* Sends io->in out of an interface, as XDP_TX does. */
int driver_send(struct driver *d, uint32_t ifindex, uint32_t count);
#endif
