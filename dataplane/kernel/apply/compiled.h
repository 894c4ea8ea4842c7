/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_COMPILED_H
#define FL_DATAPLANE_KERNEL_APPLY_COMPILED_H
/*
 * Who may reach ports, from a mesh's rules to rows in the tables. Ports with the same rules share
 * rows, and what was compiled for the last apply is not compiled again.
 *
 *   compiled_begin, compiled_port for each port, compiled_end once all ports are written
 */
#include "dataplane/dataplane.h"

struct compiled_rows {
	uint64_t digest; /* of what they were compiled from */
	uint16_t name;   /* in the tables; 0: nobody is kept out */
};

struct compiled {
	struct compiled_rows *now, *next;
	uint32_t now_count, next_count, now_room, next_room;
	uint64_t rules; /* digest of the node's */
	uint64_t handles; /* digest of the handles of their IPv6 addresses */
	bool by_port;   /* some of these are about some ports alone */
	bool any;       /* there are rules or lists at all */
};

/* Lets the other nodes in, before anybody is kept out. 0, -ENOMEM, -E2BIG: no room in the tables.
 */
int compiled_begin(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh);
int compiled_port(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh,
		  const struct dp_service *service, const struct dp_port *port, uint16_t *name);
/* The same for the port's IPv6 frontends. */
int compiled_port6(struct compiled *c, struct tables *tables, const struct dp_mesh *mesh,
		   const struct dp_service *service, const struct dp_port *port, uint16_t *name);
void compiled_end(struct compiled *c, struct tables *tables);
/* An apply has failed: nothing is known of what ports refer to. */
void compiled_fail(struct compiled *c);
void compiled_free(struct compiled *c);
#endif
