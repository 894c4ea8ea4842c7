/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_FRONTENDS_H
#define FL_LBTABLES_WRITE_FRONTENDS_H
/*
 * The published frontends of a set of tables (lb_frontend.h), for the writer and for views. A view is
 * no reader that the writer waits for, so it must check a ring's index before it uses it.
 */
#include <stdbool.h>

#include "lbtables/ip_address.h"
#include "lbtables/lb_tables.h"

struct frontend {
	uint32_t index;      /* lb_port_index, lb_port_index6 */
	uint32_t address_be; /* 0: every address at which no other frontend has the port. IPv6: a handle */
	struct lb_port port;
	bool by_address; /* it is in a list */
	bool keeps_port; /* there its target port is 0, which port has resolved */
	uint32_t next;   /* position of the port's next frontend */
};

/* Steps to the next frontend, by port and then by address; begin with all zeros. False: there is none. */
bool frontends_next(const struct lb_tables *tables, struct frontend *at);
/* The same within at->index. */
bool frontends_next_of_port(const struct lb_tables *tables, struct frontend *at);
#define FRONTENDS_FOR_EACH(tables, at) for (struct frontend at = {0}; frontends_next(tables, &at);)

/* The frontend that a packet for this address gets. port.ring 0: none. */
struct frontend frontends_find(const struct lb_tables *tables, uint32_t index, uint32_t address_be);

/* How many generations of a port's ring are live. */
static inline uint32_t frontends_generations(const struct lb_tables *tables, uint32_t ring)
{
	uint32_t count = 0;

	for (; ring && ring < tables->ring_count && count < LB_GENERATIONS_MAX; count++)
		ring = tables->rings[ring].prev;
	return count;
}

/* Not set: the frontend has no address of its own. */
struct ip_address frontends_address(const struct lb_tables *tables, const struct frontend *f);
/* "80/tcp", "10000-20000/udp", "192.0.2.1:80/tcp" or "[2001:db8::1]:80/tcp". */
struct frontend_text {
	char text[IP_ENDPOINT_SIZE + sizeof("-65535/tcp")];
};
struct frontend_text frontends_text(const struct lb_tables *tables, const struct frontend *f);
/* Views show a long run of like ports as one range. Returns how many ports f stands for; 0: an earlier one stands for it. */
uint32_t frontends_range(const struct lb_tables *tables, const struct frontend *f);
/* A port at all addresses of both families is two frontends, which views show as one. This is the other one, if
 * port.ring is not 0. */
struct frontend frontends_twin(const struct lb_tables *tables, const struct frontend *f);
#endif
