/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_TRIAL_H
#define FL_AGENT_SUPERVISOR_WAYS_TRIAL_H
/*
 * Tries ways by shots. Each function blocks, and returns 0 or as shots_fire does.
 *
 * A shot that is lost proves nothing alone. It counts only if a *control* is answered, which is sent right after it and differs in
 * one respect: it is small, or it comes from the node's own address.
 */
#include "agent/supervisor/ways/way.h"

enum { SCREEN_WAYS_MAX = 1024, TRIAL_WAYS_MAX = 128 };

enum { SCREEN_LOST_FULL = 1 << 0, SCREEN_LOST_TRAFFIC = 1 << 1 };

/* A server's screening, which opens no handshake. */
struct screening {
	struct way *way;
	/* The results. */
	bool ignores_pings;
	bool is_silent; /* nothing was answered */
	uint8_t lost;   /* SCREEN_LOST_*, twice in a row */
};
/* A sound way costs one full-size ping, and a small one if it has as_traffic. A server that ignores pings gets ACKs too. */
int trial_screen(struct shooter *shooter, const struct way_node *node, struct screening *all, uint32_t count);

/*
 * Sets each way's mss, and its verdict's carried and is_astray. It uses SYNs where the service has TCP. A new fault takes about
 * 3 s, and one that the verdict has already a single round.
 */
int trial_judge(struct shooter *shooter, const struct way_node *node, struct way *const *ways, uint32_t count);
/* After that: sets the verdict's ports, of the servers that take clients. */
int trial_knock(struct shooter *shooter, const struct way_node *node, struct way *const *ways, uint32_t count);
#endif
