/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ALLOCATOR_STATE_H
#define FL_CONTROL_ALLOCATOR_STATE_H
/* What the parts of the allocator share. */
#include "control/allocator/address.h"
#include "control/allocator/allocator.h"
#include "control/allocator/range.h"
#include "control/allocator/site.h"
#include "control/base/id_map.h"
#include "control/base/list.h"

struct allocation;

/* Numbers that an object has. */
struct claim {
	struct range_set *set;
	range_value first, last;
	struct allocation *network; /* of an address; it stays as long as it has any. Else NULL */
};

struct claims {
	struct claim *items;
	size_t count, capacity;
};

struct subnet {
	struct prefix prefix;
	ip_address low, high; /* that may be given out */
	ip_address gateway;
	ip_address cursor;    /* behind the last: an address rests before it is another's */
	struct range_set used;
};

/* A network, service or task. */
struct allocation {
	const char *id;
	const void *object; /* held: as the store has it */
	enum store_table table;
	struct claims claims;
	struct list link; /* ready, blocked, in flight, or nowhere */
	/* Of a task that reserves addresses (reserve.c). */
	struct claims reserved;
	struct list reserve_link; /* successors, keepers, or nowhere */
	/* Of a network that has its subnets. */
	struct subnet *subnets;
	size_t subnet_count;
	size_t configs_read; /* of its ipam_options */
	bool starved;        /* a task or service waits for it to grow */
	size_t uses; /* addresses given out, here or in flight */
	bool gone;   /* deleted, with addresses still in use */
};

enum { ALLOCATION_NETWORKS, ALLOCATION_SERVICES, ALLOCATION_TASKS, ALLOCATION_KINDS };

struct allocator {
	struct id_map objects[ALLOCATION_KINDS]; /* struct allocation */
	struct list ready[ALLOCATION_KINDS], blocked[ALLOCATION_KINDS];
	struct list in_flight, gone;
	struct list successors, keepers;
	bool busy;
	int64_t retry_at, retried_at;

	struct range_set taken_subnets, vnis;
	struct range_set ports[3]; /* of the ingress network, by protocol */
	uint32_t vni_cursor;
	struct prefix pools[ALLOCATOR_POOLS_MAX];
	size_t pool_count;
	unsigned subnet_size;
	struct site site;
	struct allocation *ingress;
	size_t conflicts;
};

/* Writing a field that is not ours to write; messages have no const. */
static inline char *text_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* --- claim.c --- */

/* Takes, and writes it down. -EEXIST, -ENOMEM: nothing is taken. */
int claims_take(struct claims *claims, struct range_set *set, range_value first, range_value last,
		struct allocation *network);
void claims_sort(struct claims *claims);
/* Call claims_sort first. */
bool claims_have(const struct claims *claims, struct range_set *set, range_value first);
/* Gives all back. */
void claims_give(struct claims *claims);
/* The same of what nobody has seen: addresses need no rest. */
void claims_cancel(struct claims *claims);
/* Moves all of one to another. -ENOMEM: as they were. */
int claims_move(struct claims *to, struct claims *from);

/* --- network.c --- */

static inline const Fl__Network *network_of(const struct allocation *allocation)
{
	return allocation->object;
}

bool network_is_overlay(const Fl__Network *network);
bool network_needs(const Fl__Network *network);
/* Takes what the object says that it has. -ENOMEM. */
int network_take(struct allocator *allocator, struct allocation *network);
void network_forget_subnets(struct allocation *network);
/* The change, in the transaction. 0; -EINVAL: *problem says why not; -ENOSPC, -ENOMEM. */
int network_allocate(struct allocator *allocator, struct allocation *network,
		     struct transaction *transaction, struct error *error);
const char *network_name(const Fl__Network *network);

/* --- pool.c --- */

/* A cluster's pools; NULL: the defaults. */
void pool_set(struct allocator *allocator, const Fl__Cluster *cluster);
/* The subnet for a new network. -EINVAL: the pools have none. */
int pool_find_subnet(const struct allocator *allocator, struct prefix *subnet, struct error *error);
/* Only an ingress network grows, and only if its user has named no subnet. */
bool pool_network_grows(const Fl__Network *network);
uint64_t pool_network_size(const struct allocation *network); /* all addresses of its subnets */
/* The next subnet of a network that has count subnets with size addresses. False: the pools have none. */
bool pool_find_extension(const struct allocator *allocator, size_t count, uint64_t size, struct prefix *subnet);
bool pool_can_extend(const struct allocator *allocator, const struct allocation *network);
/* Adds a subnet to a network that is nearly full. 1: the change is in the transaction. -ENOSPC, -ENOMEM. */
int pool_extend(struct allocator *allocator, struct allocation *network, struct transaction *transaction);

/* --- subnet.c --- */

/* The IPv4 addresses that the network can give out, taken or not. */
uint64_t network_capacity(const struct allocator *allocator, const struct allocation *network);

/* Whether it has been allocated. -EAGAIN: not yet; -EINVAL: *problem says why not. NULL: not known.
 */
int network_is_ready(const struct allocation *network, struct error *error);
/* A free address of one family, on a network that has its subnets. -ENOENT: it has none of that
 * family. -EINVAL: *problem: it has no address left. -EAGAIN: it has to grow first. */
int network_take_address(const struct allocator *allocator, struct allocation *network, bool v4,
			 struct claims *claims, char text[ADDRESS_TEXT_SIZE], ip_address *number,
			 struct error *error);
/* The IPv4 address that its user wishes for. -EINVAL: *problem: it has none like that, or it is taken. */
int network_take_wish(const struct allocator *allocator, struct allocation *network, const char *wish,
		      struct claims *claims, char text[ADDRESS_TEXT_SIZE], ip_address *number,
		      struct error *error);
/* One that an object has. What is on no network of ours is passed over. -ENOMEM. */
int network_retake_address(struct allocator *allocator, const char *network_id, const char *text,
			   struct claims *claims);
/* The same of an address that another may have still. -ENOMEM. */
int network_take_if_free(struct allocator *allocator, const char *network_id, const char *text,
			 struct claims *claims);

/* --- reserve.c --- */

/* Lists a task that reserves addresses. It takes them in reserve_take_all. */
void reserve_enlist(struct allocator *allocator, struct allocation *task);
void reserve_forget(struct allocation *task);
/* Takes each reserved address that is free. Must precede any decision. -ENOMEM. */
int reserve_take_all(struct allocator *allocator);
/* Frees the addresses that are reserved for this task or its service. False: there are none. */
bool reserve_open(struct allocator *allocator, struct allocation *task);
/* Takes them again, as far as the task has not. -ENOMEM. */
int reserve_close(struct allocator *allocator, struct allocation *task);

/* --- service.c --- */

static inline const Fl__Service *service_of(const struct allocation *allocation)
{
	return allocation->object;
}

/* Its networks' ids, at i; NULL: past the last. task NULL: the service's own. */
const Fl__NetworkAttachmentConfig *attachment_at(const Fl__TaskSpec *task,
						 const Fl__ServiceSpec *service, size_t i);
bool service_publishes(const Fl__Service *service); /* in ingress mode, as far as it is allocated */
/* 1: its endpoint is not what its spec asks for. -ENOMEM. */
int service_needs(const struct allocator *allocator, const Fl__Service *service);
int service_take(struct allocator *allocator, struct allocation *service);
/* As network_allocate; -EAGAIN: what it depends on is not there yet. */
int service_allocate(struct allocator *allocator, struct allocation *service,
		     struct transaction *transaction, struct error *error);

/* --- port.c --- */

/* Ports of a service's endpoint, into ports, of as many as the spec has; claims: those it did not
 * have. -EINVAL: *problem. -ENOMEM. */
int ports_allocate(struct allocator *allocator, struct allocation *service, const Fl__EndpointSpec *spec, Fl__PortConfig *ports,
		   struct claims *claims, struct error *error);
int ports_take(struct allocator *allocator, struct allocation *service);

/* --- task.c --- */

bool task_needs(const Fl__Task *task);
int task_take(struct allocator *allocator, struct allocation *task);
/* As service_allocate. */
int task_allocate(struct allocator *allocator, struct allocation *task, int64_t now,
		  struct transaction *transaction, struct error *error);
#endif
