/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_TABLES_INTERNAL_H
#define FL_LBTABLES_WRITE_TABLES_INTERNAL_H
/* Shared by the writer's files: tables.c (life, config), tables_index.c (index, vias, tasks),
 * tables_service.c (rings, backends), tables_frontends.c (ports), tables_roster.c (nodes), tables_access.c (who may
 * reach ports). */
#include "lbtables/write/extent.h"
#include "lbtables/write/tables.h"

enum { TABLES_BACKEND_UNIT = 8 }; /* of lb_ring.capacity too */

struct next_hop {
	uint32_t vtep_be;
	bool known;
	uint8_t dst[6], src[6];
	uint16_t mtu; /* what fits through the tunnel */
};

/* What waits for a grace period before it is free again. */
struct retired {
	struct extent *extent;
	uint32_t first, count;
};

struct tables {
	struct lb_tables *l;
	void (*grace)(void *context);
	void *context;
	void (*moved)(void *context, uint32_t from, uint32_t to);
	void (*detour_spilled)(void *context, const struct tables_detours *detours);
	struct extent rings, slots, backends, access;
	uint32_t *access_rows; /* by unit: how many rows begin there; 0: none */
	uint32_t *list_refs;   /* by unit: the ports whose list of frontends begins there */
	uint32_t *ring_refs;   /* ports and newer rings that refer to a ring */
	uint32_t *region_refs; /* rings that refer to a region, by its first backend */
	struct next_hop *next_hops;
	uint32_t next_hop_count;
	struct retired *retired;
	uint32_t retired_count, retired_size;
	bool index_dirty; /* a way was emptied and no grace period passed since */
	uint32_t via_last, task_last, vias, tasks;
	uint32_t task_limit, task_reused; /* task_ids.h; the last id that was reused below the limit */
	uint32_t ports;
	uint32_t shortage; /* tables_shortage */
	uint64_t detours; /* digest of the vias whose flows were last moved to other entry nodes */
};

/* Are the first count entries of a part here? 0 or a negative errno. */
static inline int tables_reach(const struct tables *t, enum lb_part part, uint32_t count)
{
	return t->l->reach ? t->l->reach(t->l, part, count) : 0;
}

/* First entry of a free run, which is here; EXTENT_NONE: no room, or no memory. */
uint32_t tables_take(struct tables *t, enum lb_part part, uint32_t count);
/* Frees after the next grace period. Without memory to remember it: at once, after one now. */
void tables_retire(struct tables *t, struct extent *extent, uint32_t first, uint32_t count);

int tables_index_put(struct tables *t, uint64_t key, enum lb_index_kind kind, uint32_t value);
void tables_index_remove(struct tables *t, uint64_t key, enum lb_index_kind kind);
/* 0: not there. */
uint32_t tables_index_get(const struct tables *t, uint64_t key, enum lb_index_kind kind);
/* Learns which vias and tasks are in use; -EUCLEAN. */
int tables_index_adopt(struct tables *t);
/* Learns which rows ports refer to; -EUCLEAN. */
int tables_access_adopt(struct tables *t);
/* Learns which rings, slots and backends are in use; -EUCLEAN. */
int tables_service_adopt(struct tables *t);

/* LB_PORT_* that these options need. */
uint8_t tables_settings_port_flags(const struct balancing *options);
/* Writes the settings of ring, which follows old_ring (0: none) or is the same. ordinals: of each backend of
 * the service in the ring's region, or RING_NO_OWNER. */
void tables_settings_write(struct tables *t, const struct tables_service *service, uint32_t old_ring,
			   uint32_t ring, const uint16_t *ordinals);

/* Ports and newer rings hold a ring; the last release retires it. Ring 0 is none. */
void tables_ring_hold(struct tables *t, uint32_t ring);
void tables_ring_release(struct tables *t, uint32_t ring);

/* Learns which rows hold lists of frontends, and counts the frontends; -EUCLEAN. */
int tables_frontends_adopt(struct tables *t);
/* The newest ring that the service has at any address of its ports; 0: none. */
uint32_t tables_frontends_ring(const struct tables *t, const struct tables_service *s);
/* Room for a service's new lists is taken first, so that publishing cannot fail. */
struct tables_lists {
	struct tables_list *items;
	uint64_t *listed; /* a bit for each of their ports */
	uint32_t count;
};
/* -EMLINK, -ENOMEM. Call tables_frontends_finish in any case. */
int tables_frontends_prepare(struct tables *t, const struct tables_service *s, struct tables_lists *lists);
void tables_frontends_publish(struct tables *t, const struct tables_service *s, struct tables_lists *lists,
			      uint32_t ring);
void tables_frontends_finish(struct tables *t, struct tables_lists *lists);

/* Learns where the roster is. */
int tables_roster_adopt(struct tables *t);
/* Moves flows off entry nodes that cannot return their replies, by the roster and the vias in force. */
int tables_detour(struct tables *t);

const struct next_hop *tables_next_hop(const struct tables *t, uint32_t vtep_be);
/* Writes next_hop's addresses into a template that leads there. */
void tables_backend_resolve(union lb_backend *b, const struct next_hop *hop);
/* A backend's entry, where no reader looks. Not down, whatever b says. */
void tables_backend_make(const struct tables *t, const struct tables_backend *b,
			 union lb_backend *out);
/* Is this entry about that backend, at the place where it is now? What is down still says where it
 * was: only there is it revived, so what an entry leads to never changes while it can be reached. */
bool tables_backend_at(const union lb_backend *entry, const struct tables_backend *b);
/* Brings an entry that readers may be using up to date. Word 1 says what it is, so it goes first
 * where the entry stops being something and last where it becomes something. */
void tables_backend_update(const struct tables *t, union lb_backend *entry,
			   const struct tables_backend *b);
void tables_backend_down(union lb_backend *entry);

/* Stores that readers may see at any moment. */
static inline void store64(uint64_t *p, uint64_t v)
{
	__atomic_store_n(p, v, __ATOMIC_RELEASE);
}
static inline void store32(uint32_t *p, uint32_t v)
{
	__atomic_store_n(p, v, __ATOMIC_RELEASE);
}
#endif
