/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_CPU_H
#define FL_BPF_CPU_H
/*
 * The value of fl_cpu: one CPU's scratch space, which keeps large values off the stack. It is no union, because functions
 * call each other while their parts are in use. The socket hooks must not use it, because a packet can interrupt them.
 */
#include <linux/bpf.h>

#include "lbtables/director/lb_director_types.h"
#include "lbtables/mesh/lb_arrival.h"
#include "lbtables/overlay/lb_vip_types.h"
#include "lbtables/packet/lb_encryption.h"
#include "lbtables/packet/lb_policy.h"
#include "lbtables/packet/lb_verdict.h"
#include "lbtables/packet/lb_watch.h"

/* The kernel's route of a reply, as it was found in one jiffy. */
struct fl_route {
	uint64_t addrs, jiffies;
	uint32_t ifindex, gateway_be;
	uint32_t longest; /* IP length that is known to fit */
	uint8_t macs[12]; /* as in the frame */
};

struct fl_route6 {
	struct lb_addr6 from;
	uint64_t jiffies;
	uint32_t ifindex, longest;
	uint8_t macs[12];
	uint32_t protocol; /* IPv6's multipath hash always covers it */
	struct lb_addr6 gateway, to;
};

/* The shared routes come first, by their source. Those of single clients follow (route_cache.h). */
enum {
	FL_SHARED_ROUTE_BITS = 2,
	FL_OWN_ROUTE_BITS = 6,
	FL_OWN_ROUTE6_BITS = 4,
	FL_SHARED_ROUTES = 1 << FL_SHARED_ROUTE_BITS,
	FL_ROUTES = FL_SHARED_ROUTES + (1 << FL_OWN_ROUTE_BITS),
	FL_ROUTES6 = FL_SHARED_ROUTES + (1 << FL_OWN_ROUTE6_BITS),
};

/* The director's verdict, and the route of a reply. */
struct fl_directed {
	struct lb_directed d;
	uint64_t jiffies; /* when tick was read */
	uint32_t tick;
	struct bpf_fib_lookup fib;
};

/* An IPv6 packet, as IPsec's policies see it. */
struct fl_ipsec6 {
	struct lb_policy_key6 key;
	struct lb_policy_flow flow;
	uint32_t local_be[4];
	uint8_t bytes[8];
};

struct fl_icmp_spent {
	uint64_t second;
	uint32_t count, reserved;
};

enum { FL_HELD_BYTES = 9216 }; /* a jumbo frame */
/* A fragment that waits for the first one of its datagram (held.h). */
struct fl_held {
	uint64_t at_ns;
	uint32_t length;
	uint8_t packet[FL_HELD_BYTES]; /* from the IP header on */
};

struct fl_cpu {
	union lb_backend outer;    /* tc builds outer headers here: on the stack their fields would be misaligned */
	struct lb_verdict verdict; /* lb_barrier after a decision keeps the compiler from giving each field a stack slot too */
	struct lb_arrival arrival;
	struct fl_directed directed;
	struct lb_packet6 packet6;
	struct lb_directed6 directed6;
	struct lb_vip_query vip_query;
	struct lb_watching watching;
	_Alignas(8) struct bpf_fib_lookup fib;
	_Alignas(8) struct bpf_tunnel_key tunnel_key;
	_Alignas(8) struct lb_encrypted_key encrypted_key;
	_Alignas(8) struct lb_policy_flow policy_flow;
	_Alignas(8) struct fl_ipsec6 ipsec6;
	struct lb_budget budget; /* this and the next three outlive a packet */
	struct fl_icmp_spent icmp;
	struct fl_route routes[FL_ROUTES];
	struct fl_route6 routes6[FL_ROUTES6];
	struct fl_held held;
};
_Static_assert(sizeof(struct fl_cpu) <= 32768, "the kernel's limit for a per-CPU value");
#endif
