/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_FRAME_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_FRAME_H
/* Frames on their way through the cluster: real bytes, and a label that only the checks read. */
#include "tests/unit/lbtables/cluster/address6.h"
#include "tests/unit/lbtables/cluster/tcp.h"

/* Addresses and ports as the sender writes them, in host order. */
struct tuple {
	uint32_t saddr, daddr;
	uint16_t sport, dport;
	bool ipv6; /* the addresses name hosts (address6.h) */
};

/* The connection or UDP flow that caused a frame. An answer inherits the label. */
struct label {
	uint32_t serial;      /* 0: a stray */
	uint16_t client;      /* index into cluster.clients */
	uint16_t client_port; /* for FL_TRACE */
};

struct frame {
	struct frame *next; /* in the wire's queue */
	struct label label;
	uint32_t task;       /* serial of the task that sent it, or 0 */
	uint32_t to_vtep;    /* the node whose uplink gets it next; 0: it comes from its task */
	uint32_t extra_hops; /* through the tunnel, beyond the entry node's own */
	bool measured;       /* a client's segment of a connection whose socket exists */
	struct packet packet;
};

/* The caller frees frames, or hands them to the wire. */
struct frame *frame_tcp(struct label label, struct tuple tuple, const struct segment *segment);
struct frame *frame_udp(struct label label, struct tuple tuple, uint16_t payload);
/* Cuts a frame to its first fragment of so many bytes, a multiple of 8, and returns the second. */
struct frame *frame_split(struct frame *f, uint16_t id, uint16_t bytes);

const uint8_t *frame_ip(const struct frame *f);
uint8_t frame_protocol(const struct frame *f); /* PROTO_ICMP in both families */
/* The packet that an ICMP error quotes. */
const uint8_t *frame_quote(const struct frame *f);
/* The MSS for the MTU that an ICMP error reports. 0: it is another error, or one that Linux ignores. */
uint16_t frame_reported_mss(const struct frame *f);
uint16_t mss_for(uint32_t mtu, bool ipv6);
/* Of an IP packet. A later fragment has ports 0. */
struct tuple tuple_of(const uint8_t *ip);
struct segment segment_of(const uint8_t *ip);
struct tuple tuple_reverse(struct tuple t);
bool tuple_equal(struct tuple a, struct tuple b);
/* Checks the transport's checksum too, unless the packet is a fragment. */
bool frame_checksums_valid(const struct frame *f);
#endif
