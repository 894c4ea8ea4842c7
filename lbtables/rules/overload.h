/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_OVERLOAD_H
#define FL_LBTABLES_RULES_OVERLOAD_H
/*
 * The part of outlier.h for a server that accepts connections more slowly than they come. Its full accept queue drops only some
 * SYNs, so it never fails many in a row. Once it is ejected, the queue has room, so it passes the next probe.
 *
 * So a share of unanswered SYNs brings probes too, and two lost ones in a row eject the server for a *backoff*. That passes its
 * load on, and therefore needs a *spare* server: one in whose tier at most half are *strained*.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	OVERLOAD_ANSWERS_PER_DROP = 8,  /* so many answers make up for one unanswered SYN */
	OVERLOAD_AFTER = 3,             /* unanswered SYNs beyond that share, ... */
	OVERLOAD_PATIENCE_MS = 200,     /* ... for so long, bring a probe */
	OVERLOAD_MEMORY_MS = 30 * 1000, /* a server is strained so long after it has lost a probe or been silent */
	OVERLOAD_STEP_MS = 5 * 1000,    /* each ejection of a strained server adds this to the backoff, ... */
	OVERLOAD_STEPS_MAX = 6,         /* ... so many times */
};

/* One server. It starts as zeros. */
struct overload {
	bool is_spare; /* set by the caller */
	bool is_near;  /* set by the caller: it has once passed a probe within OVERLOAD_PATIENCE_MS */
	bool has_lost_probe;
	uint64_t debt;     /* the answers that would make up for its unanswered SYNs */
	int64_t probes_ms; /* from when that debt brings a probe */
	int64_t strained_until_ms;
	uint32_t silences; /* ejections since it became strained */
	uint32_t backoff_ms;
	int64_t out_until_ms;
};

/* For a server that does not fail. ended: the attempts that it has answered or refused. */
void overload_observe(struct overload *o, uint64_t attempts, uint64_t ended, int64_t now_ms);
bool overload_has_debt(const struct overload *o);
bool overload_wants_probe(const struct overload *o, int64_t now_ms);
/* After any verdict on the server, so that the same SYNs bring no second one. */
void overload_forgive(struct overload *o);
/* Returns whether the server is to be ejected. doubts_probes: as in struct outlier_policy. */
bool overload_lose_probe(struct overload *o, bool doubts_probes, int64_t now_ms);
/* When a server begins to fail by silence. is_overloaded: by the verdict above. Else its first ejection has no backoff. */
void overload_back_off(struct overload *o, bool is_overloaded, int64_t now_ms);

static inline void overload_strain(struct overload *o, int64_t now_ms)
{
	o->strained_until_ms = now_ms + OVERLOAD_MEMORY_MS;
}

static inline bool overload_is_strained(const struct overload *o, int64_t now_ms)
{
	return now_ms < o->strained_until_ms;
}

/* unfit: those of the tier's serving servers that are strained or fail. */
static inline bool overload_can_spare(size_t unfit, size_t serving)
{
	return unfit <= serving / 2;
}

static inline bool overload_keeps_out(const struct overload *o, int64_t now_ms)
{
	return o->is_spare && now_ms < o->out_until_ms;
}
#endif
