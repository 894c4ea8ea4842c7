/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_WATCH_H
#define FL_DATAPLANE_WATCH_H
/* Takes copies of a running data plane's packets, daemon or not. */
#include <stddef.h>

#include "lbtables/error.h"
#include "lbtables/packet/lb_watch.h"

/* The callbacks return false to end the watch. */
struct dp_watcher {
	struct lb_watch_filter filter;
	/* size: of the bytes at packet, which begin with the IP header. */
	bool (*each)(void *context, const struct lb_sample *sample, const uint8_t *packet, size_t size);
	bool (*pause)(void *context); /* once the watch has begun, then between batches, after a signal and ten times a second */
	void *context;

	uint64_t lost;   /* out: packets that came faster than `each` took them */
	uint32_t lapses; /* out: how often the process stood still for so long that the data plane ended its watch meanwhile */
};

/* Returns 0 once a callback has ended it, or a negative errno. pin_dir may be NULL. */
int dp_watch(const char *pin_dir, struct dp_watcher *watcher, struct error *error);

/* For the driver: frees the buffers of killed commands. watches: the descriptor of fl_watches. */
void dp_watches_collect(const char *pin_dir, int watches);
/* Likewise: the one buffer of earlier releases. */
void dp_watches_unpin_samples(const char *pin_dir);
#endif
