/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_TABLES_H
#define FL_LBTABLES_WRITE_TABLES_H
/*
 * The writer of tables: turns "these nodes, these services, these backends" into entries, and changes
 * them under readers' eyes. It keeps nothing that the tables do not say themselves: opened over tables
 * that another process filled, it learns from them what is in use, so a restarted daemon goes on
 * where the old one was killed, whatever that one was doing.
 *
 * A service changes atomically: a new ring (generation) and new backends are written where no reader
 * looks, then one store per published port switches over. What is no longer reachable is reused only
 * after grace(), which must wait until every reader has left the decision it was in (membarrier or
 * synchronize_rcu of the flavour that readers use).
 *
 * One thread at a time. Functions return 0 or a negative errno; a failed call leaves the published
 * state as it was.
 */
#include <stdbool.h>

#include "lbtables/lb_tables.h"
#include "lbtables/rules/balancing.h"

struct tables;

/* tables: the caller's, must outlive the writer. -ENOMEM; -EUCLEAN when the tables contradict
 * themselves (another version wrote them). */
int tables_open(struct lb_tables *tables, void (*grace)(void *context), void *context,
		struct tables **out);
void tables_close(struct tables *t);

/* The node itself. Fields of config that the tables' sizes decide (masks) and table_key are kept
 * or, if the tables are new, filled in. Takes effect at once, field by field. */
int tables_set_config(struct tables *t, const struct lb_config *config);

/* (address, VTEP) pairs by which traffic may come in, all of them: own addresses with the own VTEP,
 * other nodes' addresses with theirs, and each virtual IP with each VTEP. An address that another node's
 * tunnel may come from is also paired with itself; tunnels from elsewhere are closed. Pairs not listed are
 * forgotten for new packets; flows that came in by them go on. -ENOSPC: index full. */
int tables_set_vias(struct tables *t, const struct lb_via *vias, uint32_t count);

struct tables_address6 {
	struct in6_addr address;
	uint32_t flags; /* LB_ADDRESS6_* */
};
/*
 * Every IPv6 address that vias, frontends and access rules are about to name. One that is listed twice has the flags of
 * both entries. An address that is not listed loses its flags, and keeps its handle until 512 others have come. The tables must
 * have the family. -ENOSPC, -ENOMEM.
 */
int tables_set_addresses6(struct tables *t, const struct tables_address6 *addresses, uint32_t count);
/* The handle that stands for such an address wherever the tables hold an IPv4 one. 0: it has none. */
uint32_t tables_handle(const struct tables *t, const struct in6_addr *address);

struct tables_node {
	uint32_t vtep_be;
	uint8_t flags; /* LB_NODE_* */
};
/*
 * The other nodes of the mesh, all of them, for searches (lb_walk.h). Call it after tables_set_vias and
 * tables_set_tasks. Flows that came in by a node that is down, lost or gone, or that no longer has their
 * address, then reply through a node that has it. -ENOSPC, -ENOMEM.
 */
int tables_set_nodes(struct tables *t, const struct tables_node *others, uint32_t count);
/* A node's entry in the roster, good until the next call above; NULL: it has none. Needs only the backends. */
struct lb_roster_node *tables_node(const struct tables *t, uint32_t vtep_be);

/* This node's tasks, all of them. ids[i] becomes the id of tasks[i]; a task that was there before
 * (same address and MAC) keeps its id. -ENOSPC: more than LB_TASKS_MAX - 1, or index full. */
int tables_set_tasks(struct tables *t, const struct lb_task *tasks, uint32_t count, uint32_t *ids);

/* 0: no task has the address. */
uint32_t tables_task_at(const struct tables *t, uint32_t addr_be);
/* Copies an index of count buckets into an empty one that is no smaller. */
void tables_index_rehash(struct lb_index_bucket *to, uint32_t buckets, const struct lb_index_bucket *from, uint32_t count,
			 uint64_t table_key);

/* The IPv6 addresses of the tasks with these ids; all zeros and every other task: none. -ENOSPC, -ENOMEM. */
int tables_set_tasks6(struct tables *t, const struct in6_addr *addresses, const uint32_t *ids, uint32_t count);

struct tables_backend {
	uint8_t mac[6];   /* names the backend */
	uint16_t weight;  /* 0: owns no slot, but is still asked for the flows it has (draining) */
	bool down;        /* gone: not asked either */
	uint32_t task;    /* id of a task of this node, or 0 and then: */
	uint32_t vtep_be; /* the node it runs on */
};
struct tables_port {
	uint32_t index; /* lb_port_index, lb_port_index6 */
	uint16_t target_port_be; /* 0: the published port. Such ports share their list of addresses */
	uint16_t access; /* who may reach it, by tables_take_access; 0: everybody */
};
/* Where a port is published. count 0: at every address at which no other service has the port. */
struct tables_addresses {
	uint32_t count;
	uint32_t addresses_be[BALANCING_ADDRESSES_MAX];
};
/* For loops over a port's frontends, in which address 0 stands for count 0. at may be NULL. */
static inline uint32_t tables_address_count(const struct tables_addresses *at)
{
	return at && at->count ? at->count : 1;
}
static inline uint32_t tables_address(const struct tables_addresses *at, uint32_t i)
{
	return at && at->count ? at->addresses_be[i] : 0;
}
/* A generation of a ring that was made elsewhere, so that every node has the same. */
struct tables_given {
	/* Nodes mean the same by it modulo 8 (lb_types.h). Where it is not above the one in force,
	 * the next number above that with the same remainder is used. */
	uint32_t generation;
	uint32_t size;          /* 0: no backend takes connections */
	const uint16_t *owners; /* by slot: index into the service's backends */
	uint32_t checksum;      /* ring_checksum */
};
struct tables_service {
	uint32_t name; /* hash of its name: history belongs to a service, not to a port */
	const struct tables_port *ports;
	const struct tables_addresses *addresses; /* one for each port; NULL: all have count 0 */
	uint32_t port_count;
	const struct tables_backend *backends;
	uint32_t backend_count;
	uint32_t ring_size; /* 0: ring_size_fit */
	const struct tables_given *given; /* NULL: a ring is built from weights and history */
	uint8_t flags;      /* LB_PORT_* */
	uint16_t pool;      /* with LB_PORT_SERVERS: director_set_service's */
	uint16_t task_share; /* then the backends' share of new flows, of BALANCING_SHARE_ALL */
	struct balancing balancing;
};

/*
 * Brings one service to this state. A generation is added only if a slot changes its owner; up to
 * LB_GENERATIONS_MAX - 1 older ones stay live. -ENOSPC: no room for slots, rings or backends;
 * -EINVAL: the list, or the given ring, contradicts itself. -EMLINK: no room for its addresses.
 * moved (may be NULL): how many slots changed their owner.
 */
int tables_set_service(struct tables *t, const struct tables_service *service, uint32_t *moved);

/* Does a service with these options need the census (census.h)? */
bool tables_needs_census(const struct balancing *options);

/* Entries of lb_tables.backends that a new service with so many backends takes, and how many of backend_count there
 * are for all services. */
uint32_t tables_backends_taken(uint32_t backend_count);
uint64_t tables_backends_room(uint64_t backend_count);

/* Unpublishes every port that is not set in keep (lb_tables_port_count bits) and frees what only they used. */
int tables_keep_ports(struct tables *t, const uint64_t *keep);
/* Of the ports that differ by address, unpublishes every frontend that is not in keep, which is sorted here.
 * A key is tables_frontend_key's, with address 0 for "all others". -EMLINK, -ENOMEM. */
int tables_keep_frontends(struct tables *t, uint64_t *keep, size_t count);
static inline uint64_t tables_frontend_key(uint32_t index, uint32_t address_be)
{
	return (uint64_t)index << 32 | address_be;
}

/*
 * Rows that say who may reach a port (struct lb_access, access.h), and the name by which ports refer to them. The
 * same rows have the same name. They stay until tables_forget_access finds that nothing refers to them. -ENOSPC.
 */
int tables_take_access(struct tables *t, const struct lb_access *rows, uint32_t count, uint16_t *name);
/* Those rows let in the other nodes of the mesh, whatever ports say. 0: there are none. */
void tables_set_inside(struct tables *t, uint16_t name);
void tables_forget_access(struct tables *t);
/* Has that not been forgotten? */
bool tables_has_access(const struct tables *t, uint16_t name);

/* Ethernet addresses towards a VTEP, for every template that leads there, now and later. NULL: not
 * known any more, the kernel has to find them. Until first called for a VTEP, templates that were
 * there before keep what they have. -ENOMEM. */
int tables_set_next_hop(struct tables *t, uint32_t vtep_be, const uint8_t *next_hop,
			const uint8_t *source);

/* The longest packet that fits through the tunnel to a VTEP that tables_set_next_hop was called for;
 * UINT16_MAX: as much as the uplink carries. True if that is news. */
bool tables_set_mtu(struct tables *t, uint32_t vtep_be, uint16_t mtu);

struct tables_usage {
	uint32_t ports, rings, backends, tasks, vias;
	uint64_t slots;
};
struct tables_usage tables_usage(const struct tables *t);

/* A bit for each enum lb_part that has had no room since the last call. */
uint32_t tables_shortage(struct tables *t);
/* The highest ids that tasks and vias have had. New ones get the next. */
uint32_t tables_last_task(const struct tables *t);
uint32_t tables_last_via(const struct tables *t);

/* Waits for a grace period and then frees what was retired. Happens by itself when room is needed. */
void tables_reclaim(struct tables *t);

/* Called when a backend's entry moves, so that its counters can follow; from UINT32_MAX: the entry
 * is a new backend's. */
void tables_on_move(struct tables *t, void (*moved)(void *context, uint32_t from, uint32_t to));

/* The writer moves flows off entry nodes that have died or lost their address, but cannot reach the spill
 * table. The callback replaces each value there by its tables_detoured(). */
struct tables_detours;
void tables_on_detour(struct tables *t, void (*detour_spilled)(void *context, const struct tables_detours *));
uint64_t tables_detoured(const struct tables_detours *detours, uint64_t value);
#endif
