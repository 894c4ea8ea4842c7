/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_KERNEL_RECORDED_H
#define FL_TESTS_UNIT_DATAPLANE_KERNEL_RECORDED_H
/*
 * The xdp driver on a machine that is only told of. recorded.c stands in for maps.c and for all
 * that speaks to the kernel: what the driver asks is answered as the test says, and what it does is
 * written down, a line each, in its order. The tables are real ones, on the heap.
 */
#include "dataplane/kernel/xdp.h"

enum { RECORDED_MANY = 8, RECORDED_LOG = 16384 };

struct recorded_hop {
	uint32_t addr_be, hop_be;
	uint32_t route_mtu;
	bool known; /* has the kernel its Ethernet address? */
};

struct recorded {
	/* What the driver finds. */
	struct uplink uplink;
	int uplink_err;
	unsigned int hz;
	enum xdp_mode mode; /* what its programs are attached as */
	struct interfaces interfaces;
	struct cutter cutter;
	const char *links[RECORDED_MANY]; /* tasks': the first has ifindex 101 */
	int attach_err;                   /* of tasks' programs */
	const char *fails;                /* a function: it does nothing, and returns -EIO */
	struct recorded_hop hops[RECORDED_MANY];
	int netlink;           /* the neighbours' socket; -1: none */
	bool heard, addresses; /* netlink has news, and they are about addresses */
	struct lb_tables sizes;
	char reserved[4096], forwarding[8]; /* files under /proc/sys */
	const char *read_only;              /* a word in the name of those that cannot be written */

	/* What it did. */
	char log[RECORDED_LOG];
	uint32_t paths[RECORDED_MANY][2]; /* VTEP and MTU; 0: none */
	uint64_t follows;                 /* until when, ns */
	struct cutter cutters;
	struct lb_backend_counters counters[1024];
	bool mapped;        /* may the tables be touched now? */
	void (*look)(void); /* after each line: what would a packet meet now? May be NULL */
};
extern struct recorded recorded;

/* A node at 192.0.2.10 with an uplink of 1,500 bytes and nothing else. */
void recorded_reset(void);
void recorded_forget(void); /* the log */
#endif
