/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_ARRIVAL_H
#define FL_LBTABLES_MESH_LB_ARRIVAL_H
/*
 * A packet whose flow the first lookup missed, and the state of the slow path that handles it. The slow
 * path reads and writes this struct, never the frame, so that BPF can verify its functions one by one.
 */
#include <stdbool.h>

#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_syn_types.h"

/* The choice among a service's local tasks (lb_locals.h). Backends are indexes. */
struct lb_choice {
	uint64_t rank;    /* of the best one: its load in the upper half */
	uint64_t client;  /* key in the affinity table; 0: the service has no affinity */
	uint64_t binding; /* lb_binding_find */
	uint32_t region, next;
	uint32_t drawn[2];
	uint32_t best; /* 0: none takes the connection */
	bool full;     /* one is at its limit */
	bool absent;   /* lb_flow_is_absent holds for the best one */
};

struct lb_arrival {
	/* The packet. */
	uint64_t hash;       /* lb_flow_hash */
	uint64_t slot_hash;  /* lb_slot_hash */
	struct lb_port port; /* ring 0: not published here, which only a search's packet may be */
	uint32_t saddr_be, daddr_be;
	uint32_t entry_vtep_be;
	uint32_t via; /* 0: this node does not know that the entry node has the address */
	uint32_t seq, ack_seq;
	uint32_t length; /* of the longest IP packet that leaves for it */
	uint32_t coin;   /* differs between retransmissions; the same in XDP and tc */
	uint16_t sport_be, dport_be;
	uint8_t proto, tcp_flags;
	bool opening, icmp, fragment_first, tunnel;
	bool absent; /* no flow of the addressed task has this key; in lb_arrive, lb_flow_is_absent for a->task */

	/* The last lookup (lb_alias.h). */
	bool spilled; /* value is from the spill table */
	uint32_t task;
	uint64_t key;     /* with the client's port as the task sees it */
	uint64_t value;   /* of the flow that has this key and target port; 0: none has */
	uint32_t alias;   /* LB_FLOW_ALIAS_BITS for that port */
	uint32_t found;   /* enum lb_found */
	uint32_t lookups; /* that a walk has made on this node */

	struct lb_choice choice;

	/* The outcome. */
	struct lb_search search; /* as it arrived; with LB_FORWARD, as it leaves */
	uint32_t backend;        /* LB_FORWARD */
	uint8_t outcome;         /* enum lb_outcome */
	uint8_t reason;          /* all but LB_ADMIT */
	bool new_flow;

	struct lb_syn syn; /* lb_cookie.h */
};

/* How a task is known to have a connection. */
enum lb_found {
	LB_FOUND_NOT = 0,
	LB_FOUND_FLOW,   /* by its open flow */
	LB_FOUND_ENDED,  /* by its closed flow, which stays closed */
	LB_FOUND_SOCKET, /* by its socket: the flow is to be made anew */
	LB_FOUND_ASK_TC, /* perhaps by its socket, whose sequence numbers XDP cannot read */
	LB_FOUND_COOKIE, /* by its listener: the packet completes a handshake by SYN cookie */
};

enum lb_outcome {
	LB_ADMIT,   /* deliver to task */
	LB_FORWARD, /* to backend */
	LB_REFUSE,
	LB_LEAVE,   /* to tc, or to the kernel */
	LB_TOO_BIG, /* answer by ICMP; the MTU is in search.word */
	LB_FULL,    /* answer by ICMP: all tasks are at their limit */
	LB_COOKIE,  /* answer by the SYN-ACK in syn */
	/* Inside the slow path: */
	LB_GO_ON,         /* no outcome yet */
	LB_PLACE,         /* lb_schedule decides */
	LB_TOUR,          /* the other nodes are to be asked for the client */
	LB_HAS,           /* task has the connection, as found says */
	LB_HAS_MOVED,     /* the same, and the search's origin does not know it */
	LB_OPEN,          /* task gets the packet, and a flow for it if it has none */
	LB_OPEN_SEARCHED, /* the same after a walk: the task may reset the connection */
};
#endif
