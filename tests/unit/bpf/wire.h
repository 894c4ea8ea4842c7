/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_WIRE_H
#define FL_TESTS_UNIT_BPF_WIRE_H
/*
 * Node 0 of nodes.h in a network namespace, with the driver's own programs on real links. Frames
 * are put onto the far ends of these links and taken off them; nobody else speaks there.
 *
 *   OUTSIDE ==== up0 [ 192.0.2.10, VTEP 10.9.0.10 ]--- task1 ==== TASK1
 *   LAN     ==== lan0 [ 192.168.7.10 ]             `-- task2 ==== TASK2
 *
 * The default route leads to 192.0.2.1, where the client is; node 1's VTEP is on up0's network.
 * What leaves by up0 or lan0 is a frame as a card sends it: cut to size, with all checksums.
 * The driver's liveness probes and IPv6 multicast are left out.
 */
#include "dataplane/dataplane.h"
#include "tests/unit/lbtables/nodes.h"

enum wire_end { OUTSIDE, LAN, TASK1, TASK2, WIRE_ENDS };

/* What travels beside the bytes. */
struct wire_aside {
	bool open; /* the transport checksum holds the pseudo-header's sum, and is left to a card */
	bool checked; /* taken: the kernel believes that the transport checksum is right */
	uint16_t segment; /* TCP of several segments of that size in one piece; 0: one */
	uint32_t linear;  /* sent: bytes in the first buffer; 0: all */
	uint16_t vlan;    /* a tag, beside the frame as cards have it */
};

/* False where this is not permitted (not root). Once in a process. */
bool wire_make(void);
void wire_set_mtu(uint32_t uplink_mtu);
/* Does OUTSIDE merge what comes there (GRO)? XDP's own frames reach it only then. */
void wire_set_merging(bool on);
void wire_shell(const char *command);
/* In the namespace of the far ends, for a test that gives a task a kernel. command: without single quotes. */
void wire_far_shell(const char *command);
void wire_far_call(void (*function)(void));
/* An IPv4 socket there; -1 on failure. */
int wire_far_socket(int type);

/* Of the packet that an aside describes: the frame's own, or the IPv6 packet in its tunnel. */
uint32_t wire_ip_offset(const struct packet *p);
void wire_send(enum wire_end end, const struct packet *p, const struct wire_aside *aside);
/* The next frame that comes out there, and an open checksum completed; fails the test if none
 * does. aside: may be NULL. */
void wire_take(enum wire_end end, struct packet *p, struct wire_aside *aside);
/* The same; false if none does. */
bool wire_try_take(enum wire_end end, struct packet *p);
/* Waits for a frame at either end, and returns that end. */
enum wire_end wire_first_of(enum wire_end a, enum wire_end b);
/* Fails the test if anything comes out anywhere. */
void wire_silent(void);
/* Takes all that came out. Returns how many frames that were. */
uint32_t wire_forget(void);
#endif
