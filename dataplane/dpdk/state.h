/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_STATE_H
#define FL_DATAPLANE_DPDK_STATE_H
/*
 * A file that fairlead-dpdk shares with the daemon and with `fairlead`: who runs, how far its lcores
 * have come, what they counted. A lock on it says that the process lives; the kernel takes it away with
 * the process.
 *
 *   | header: who, token | per lcore: the token it saw | counters of lcore 0 | of lcore 1 | ... | the director's, likewise
 *   | the IPv6 clients' share of each lcore's reasons | the times of SYNs | each lcore's outcomes, by server
 *   | each lcore's other reasons |
 *
 * The director's part, the times and the outcomes exist only with `directs`.
 * Readers of earlier releases ignore what they do not know.
 *
 * Grace periods. Tables are BPF maps that both map. Whoever changed them raises the token and waits
 * until each lcore has said between two bursts that it saw it: quiescent states, as in QSBR. liburcu's
 * readers belong to one process, and DPDK's rte_rcu would put EAL into the daemon, for these ten lines.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/director/lb_director_types.h"
#include "lbtables/error.h"
#include "lbtables/frontend/lb_outcome_types.h"
#include "lbtables/lb_types.h"

enum { DPDK_LCORES_MAX = 64 };

struct dpdk_mesh_reasons {
	uint64_t packets[LB_REASON_DIRECTOR_FIRST];
};

/* One lcore's; nobody else writes. */
struct dpdk_counters {
	struct dpdk_mesh_reasons reasons;
	uint64_t received; /* and decided on; spread.h's receivers only hand over */
	uint64_t sent, to_kernel, no_room, not_sent, no_next_hop;
	uint64_t handed_over, ring_full; /* to other lcores, or lost on the way there */
	uint64_t bad_checksum;           /* of the IP header, the device said */
	struct lb_backend_counters backends[]; /* as many as the tables have */
} __attribute__((aligned(64)));

struct dpdk_director_counters {
	uint64_t reasons[32]; /* from the director's first on, as 0.2.0 has counted them */
	struct lb_task_counters servers[LB_SERVERS_MAX];
} __attribute__((aligned(64)));

struct dpdk_quiet {
	uint64_t seen; /* UINT64_MAX: reads nothing */
} __attribute__((aligned(64)));

struct dpdk_shared {
	uint64_t magic;
	int32_t pid;
	uint32_t lcores, backend_count;
	uint32_t running; /* forwards */
	uint64_t started_s;
	uint64_t token;
	char description[256]; /* device, queues, memory */
	uint32_t cpu[DPDK_LCORES_MAX];
	/* These lie in what was padding, so a forwarder of an earlier release has 0 in them. */
	uint32_t ends_gently;    /* SIGTERM leaves the XDP program attached and the tap up */
	uint32_t uplink_changed; /* since it started; it asks the daemon for a successor */
	uint32_t directs;        /* it has the director's tables */
	uint32_t counts_ipv6;    /* the file has that part */
	uint32_t has_ipv6;       /* it has the IPv6 tables */
	struct dpdk_quiet quiet[DPDK_LCORES_MAX];
};
_Static_assert(__builtin_offsetof(struct dpdk_shared, quiet) == 576, "shared between releases");

struct dpdk_state {
	int fd;
	struct dpdk_shared *shared;
	uint64_t bytes;
};

/* fairlead-dpdk: a new file at path, which goes on from the counters of a dead one's. -EBUSY: another one
 * runs. */
int dpdk_state_create(const char *path, uint32_t lcores, uint32_t backend_count, bool directs,
		      struct dpdk_state *out, struct error *error);
/* Everybody else. -ENOENT: none was made. -EPROTO: of another version. */
int dpdk_state_open(const char *path, struct dpdk_state *out);
void dpdk_state_close(struct dpdk_state *s);

bool dpdk_state_alive(const struct dpdk_state *s);
/* It lives, and has finished its start. */
bool dpdk_state_runs(const struct dpdk_state *s);
struct dpdk_counters *dpdk_state_counters(const struct dpdk_state *s, uint32_t lcore);
/* How many lcores have counters for the director: all, or none. */
static inline uint32_t dpdk_state_directors(const struct dpdk_state *s)
{
	return s->shared && s->shared->directs ? s->shared->lcores : 0;
}
/* NULL: the forwarder has no director. */
struct dpdk_director_counters *dpdk_state_director(const struct dpdk_state *s, uint32_t lcore);

/* NULL: the forwarder is of an earlier release. */
struct dpdk_mesh_reasons *dpdk_state_reasons6(const struct dpdk_state *s, uint32_t lcore);
struct lb_reason_counters *dpdk_state_other_reasons(const struct dpdk_state *s, uint32_t lcore);
/* Adds all lcores' counts, and the IPv6 clients' share of them. s->shared may be NULL. */
void dpdk_state_add_reasons(const struct dpdk_state *s, struct lb_reason_counters *all, struct lb_reason_counters *ipv6);

/* NULL: the forwarder has no director, or is of an earlier release. */
struct lb_syn_times *dpdk_state_syn_times(const struct dpdk_state *s);
/* LB_SERVERS_MAX of them. NULL likewise, and past the last lcore. */
struct lb_outcome_counters *dpdk_state_outcomes(const struct dpdk_state *s, uint32_t lcore);

/* An lcore, between two bursts. */
static inline void dpdk_state_quiet(struct dpdk_shared *shared, uint32_t lcore)
{
	uint64_t token = __atomic_load_n(&shared->token, __ATOMIC_ACQUIRE);

	if (shared->quiet[lcore].seen != token)
		__atomic_store_n(&shared->quiet[lcore].seen, token, __ATOMIC_RELEASE);
}
/* It reads nothing from here on. */
static inline void dpdk_state_offline(struct dpdk_shared *shared, uint32_t lcore)
{
	__atomic_store_n(&shared->quiet[lcore].seen, UINT64_MAX, __ATOMIC_RELEASE);
}

/* The counters of a backend's entry that is no longer, or not yet, looked at follow it to another index; from
 * UINT32_MAX: they begin anew. */
void dpdk_state_move(const struct dpdk_state *s, uint32_t from, uint32_t to);

/* A server's id has been given to another one. */
void dpdk_state_clear_server(const struct dpdk_state *s, uint32_t id);

/* Has each lcore seen this token? */
bool dpdk_state_seen(const struct dpdk_state *s, uint64_t token);
/* A new token, for lcores to see. */
uint64_t dpdk_state_raise(const struct dpdk_state *s);
/* Whoever changed tables: true when no lcore reads what it read before (dead ones read nothing), false
 * when one has not come between two bursts for timeout_ms. */
bool dpdk_state_grace(const struct dpdk_state *s, uint32_t timeout_ms);
#endif
