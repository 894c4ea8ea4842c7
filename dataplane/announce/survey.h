/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_SURVEY_H
#define FL_DATAPLANE_ANNOUNCE_SURVEY_H
/*
 * While a standby bids, it pings the default routers and some servers, and its bid tells how many of them
 * have left a ping unanswered.
 * A witness gets too few probes to show a partial or a fresh loss, because switches limit ARP. A machine that is dead, or ignores
 * pings, counts against all bidders alike.
 */
#include "lbtables/ip_address.h"

enum { SURVEY_SERVERS_MAX = 14, SURVEY_TARGETS_MAX = SURVEY_SERVERS_MAX + 2 };

struct survey_target {
	struct ip_address address;
	uint32_t ifindex; /* of a router, whose address may be link-local */
};

struct survey_targets {
	struct survey_target at[SURVEY_TARGETS_MAX];
	uint32_t count;
};

/* All zeros while the node does not bid. */
struct survey {
	struct survey_targets targets;
	uint32_t rounds;
	int sockets[2]; /* IPv4, IPv6 */
	uint16_t id;
	uint8_t unanswered[SURVEY_TARGETS_MAX];
};

/* It skips a duplicate, and an address that is not set. */
void survey_add_target(struct survey_targets *targets, struct survey_target target);

/* Once a tick. The first call fixes the targets. The pings end after about a second, and the result stays. */
void survey_send(struct survey *survey, const struct survey_targets *targets);
/* A tick later: how many targets have lost a ping so far. */
uint8_t survey_count_lossy(struct survey *survey);
void survey_end(struct survey *survey);
#endif
