/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_RAW_PROBE_H
#define FL_DATAPLANE_OUTLIERS_RAW_PROBE_H
/*
 * Probes a server from an announced source. No interface has that address, so no TCP socket could get the answer. The node sends
 * the SYNs itself, from a port that no flow uses, and a packet socket reads what the data plane leaves to the kernel.
 */
#include "lbtables/ip_address.h"

/* The packet sockets, which all probes share, because closing one takes a grace period of the kernel. */
struct raw_taps {
	int fds[2]; /* IPv4, IPv6; -1: closed */
};

struct raw_probe {
	struct ip_address source, server;
	uint16_t source_port; /* 0: the probe has not begun */
	uint32_t sequence;
	bool *has_answered; /* for each port, because a tap can see one answer twice */
	uint32_t refusals, acceptances;
};

struct raw_answer {
	struct ip_address from, to;
	uint16_t from_port, to_port;
	uint32_t acknowledged;
	bool refuses;
};

/* Sends a SYN to each port. The tap then makes the epoll set `events` readable. 0 or a negative errno. */
int raw_probe_send(const struct raw_probe *probe, const uint16_t *ports, size_t count, struct raw_taps *taps, int events);
/* Counts an answer if it is this probe's, and resets an accepted handshake. */
void raw_probe_take(struct raw_probe *probe, const uint16_t *ports, size_t count, const struct raw_answer *answer);

/* False: none is waiting. */
bool raw_taps_read(const struct raw_taps *taps, struct raw_answer *answer);
void raw_taps_close(struct raw_taps *taps, int events);
#endif
