/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_FIGURES_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_FIGURES_H
/* The counts that a run prints. */
#include <stdint.h>

enum fault {
	FAULT_RESET,
	FAULT_STALLED,
	FAULT_NOT_RESET,
	FAULT_NOT_OPENED,
	FAULT_CROSSED,
	FAULT_UDP_SILENT,
	FAULT_CORRUPT,
	FAULT_LOOP,
	FAULT_UNBOUNDED,
	FAULT_LEAK,
	FAULTS,
};

/* Failures that the design accepts. README.md describes them, and check.c tells them from faults. */
enum limit {
	LIMIT_STALE_SOCKET,
	LIMIT_RESET_DELAYED,
	LIMIT_FORGOTTEN,
	LIMIT_FORGOTTEN_RESET,
	LIMITS,
};

struct figures {
	uint64_t faults[FAULTS];
	uint64_t changes, opened;
	uint64_t opened6;    /* of these, by IPv6 clients */
	uint64_t translated; /* sockets of theirs that tasks have by IPv4 */
	uint64_t twins;      /* sockets whose task has one of the other twin's from the same port */
	uint64_t limits[LIMITS];
	/* Clients' segments for open sockets. Those that do not arrive wait for a retransmission. */
	uint64_t segments, arrived, extra_hops, extra_hops_worst;
	uint64_t udp_flows, udp_moved;
	uint64_t strays, stray_hops, stray_answers;
};

const char *fault_name(enum fault fault);
uint64_t figures_faults(const struct figures *f);
void figures_add(struct figures *sum, const struct figures *f);
void figures_print(const struct figures *f, const char *name);
#endif
