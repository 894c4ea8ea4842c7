/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_DELIVERY_H
#define FL_AGENT_CHECKS_DELIVERY_H
/*
 * The second step of a check of a dr, ipip or gue server: does it take packets for the service's addresses?
 * The node sends a SYN, or the check's datagram, as the data plane would.
 * The answer comes from an address that the node may have too, so its kernel would drop it.
 * A packet socket reads it instead.
 */
#include "agent/checks/attempt.h"

enum { CHECK_DELIVERY_SENDERS_MAX = 255 }; /* as far as a filter can jump. With more it passes every packet */

struct check_deliveries {
	struct check_io *io;
	struct check_attempt *running;
	struct check_tap {
		int fd; /* -1: not needed yet */
		uint32_t sender_count;
		uint32_t senders[CHECK_DELIVERY_SENDERS_MAX]; /* the last 32 bits of the addresses that its filter passes */
	} taps[2];                                            /* IPv4, IPv6 */
};

/* For an attempt that has passed. Its sockets have the event data CHECK_EVENT_DELIVERY. */
void check_delivery_start(struct check_deliveries *all, struct check_attempt *attempt);
void check_deliveries_ready(struct check_deliveries *all);
void check_delivery_expire(struct check_deliveries *all, struct check_attempt *attempt);
#endif
