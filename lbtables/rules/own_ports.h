/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_OWN_PORTS_H
#define FL_LBTABLES_RULES_OWN_PORTS_H
/* The ports by which nodes reach each other. The data plane runs before the kernel, so a service there would cut them off. Pure. */
#include "lbtables/error.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/balancing.h"

enum {
	OWN_PORTS_MAX = 64,
	OWN_PORTS_ENCRYPTED = 3, /* the first of the two ports for encrypted networks, counted from the tunnel's */
};

enum own_port_use { OWN_PORT_CLUSTER, OWN_PORT_COPIES, OWN_PORT_TUNNEL };

struct own_port {
	uint16_t number;
	enum own_port_use use;
};

struct own_ports {
	struct own_port at[OWN_PORTS_MAX];
	uint32_t count;
};

/* Ignores 0, and a port that the list has. */
void own_ports_add(struct own_ports *own, enum own_port_use use, uint32_t number);
void own_ports_add_encrypted(struct own_ports *own, uint32_t vxlan_port);
/* The lowest one from first to last, or NULL. */
const struct own_port *own_ports_find(const struct own_ports *own, uint8_t protocol, uint32_t first, uint32_t last);
/* Whether a service's ports are published at a node's address. */
bool own_ports_are_exposed(const struct balancing *service, struct ip_address node);
/* Names the port, its use and the cure. Returns -EINVAL. */
int own_port_refuse(const struct own_port *port, struct error *error);
#endif
