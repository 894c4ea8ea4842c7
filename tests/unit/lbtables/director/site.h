/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_SITE_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_SITE_H
/*
 * A busy site in simulated time: short TCP connections to one fullnat server. Clients and the server are models of TCP with
 * random first numbers, timestamps, retransmission and TIME-WAIT. It aborts if a byte reaches another connection.
 *
 *   clients --(up to delay_ms)-- director --(0.3 ms)-- server
 */
#include "tests/unit/lbtables/director/bed.h"

struct site_options {
	uint64_t seed;
	uint32_t connections, rate; /* a second */
	uint32_t clients;           /* addresses, each with a clock of its own */
	uint32_t delay_ms;
	uint32_t ports;      /* of the node; 0: its default */
	uint32_t loss;       /* on each link, per thousand */
	uint32_t flood_rate; /* forged SYNs a second */
	bool freebsd;        /* its TIME-WAIT ignores timestamps and resets, and refuses in silence */
	bool backlog;        /* the server keeps forged handshakes and sends no cookies */
	uint32_t window;     /* of a handshake that it keeps: it resets another SYN whose number lies within */
	bool is_closed;      /* the server refuses each SYN, */
	uint32_t accepted;   /* once so many connections have begun */
	uint32_t shed;       /* per thousand SYNs: the server's firewall resets them */
	uint32_t leftovers;  /* per thousand ports: the server has a TIME-WAIT that the node does not know */
	struct director_options service;
};

struct site_figures {
	uint32_t completed, failed;  /* the client has got the whole response, or a reset or nothing */
	uint32_t late;               /* handshakes that needed a repeated SYN */
	uint32_t refused;            /* SYNs, by the server's TIME-WAIT */
	uint32_t collided;           /* real SYNs that the server has reset, for they lay in another handshake's window */
	uint32_t shed;               /* real SYNs that its firewall has reset */
	uint32_t turned_away;        /* clients whose SYN has got a reset */
	uint32_t dropped;            /* real SYNs, by the director */
	uint32_t reused;             /* SYNs that ended a TIME-WAIT */
	uint32_t unstamped, carried; /* SYNs that lost their timestamp; PROXY headers that went with the client's data */
};

/* The bed is empty afterwards. */
struct site_figures site_run(struct bed *b, const struct site_options *options);
#endif
