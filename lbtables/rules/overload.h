/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_OVERLOAD_H
#define FL_LBTABLES_RULES_OVERLOAD_H
/*
 * The part of outlier.h for a server that accepts connections more slowly than they come. Its full accept queue drops only some
 * SYNs, so it never fails many in a row. An ejection would waste its capacity, and the others may need that: a server that queues
 * its clients shows no sign of overload.
 *
 * So the server is *throttled*: its weight falls to the share of SYNs that it answers, and rises again while it loses no probe. The
 * others then get only the clients that retries would bring them anyway. The weight is a step of slow start (ramp.h).
 *
 * Only a *spare* server is throttled: one in whose tier at most half are *strained* or fail.
 */
#include "lbtables/rules/ramp.h"

enum {
	OVERLOAD_ANSWERS_PER_DROP = 16, /* so many answers make up for one unanswered SYN */
	OVERLOAD_AFTER = 3,             /* unanswered SYNs beyond that share, ... */
	OVERLOAD_PATIENCE_MS = 200,     /* ... for so long, bring a probe */
	OVERLOAD_CUT_MAX = 4,           /* one cut divides the weight by at most this */
	OVERLOAD_CALM_MS = 2000,        /* without a lost probe, before the weight rises */
	OVERLOAD_RISE_MS = 1000,        /* between its rises, each of which is twice the last */
	OVERLOAD_MEMORY_MS = 30 * 1000, /* a server is strained so long after it has lost a probe or been silent */
};

/* One server. It starts as zeros. */
struct overload {
	bool is_spare; /* set by the caller */
	bool is_near;  /* set by the caller: it has once passed a probe within OVERLOAD_PATIENCE_MS */
	bool has_lost_probe;
	uint64_t debt;            /* the answers that would make up for its unanswered SYNs */
	uint64_t attempts, ended; /* while it has that debt */
	int64_t probes_ms;        /* from when the debt brings a probe */
	int64_t strained_until_ms;
	int64_t relapses_until_ms;
	uint32_t lost_steps, rise; /* of RAMP_STEPS */
	int64_t rises_ms;
};

/* For a server that does not fail. ended: the attempts that it has answered or refused. */
void overload_observe(struct overload *o, uint64_t attempts, uint64_t ended, int64_t now_ms);
bool overload_has_debt(const struct overload *o);
bool overload_wants_probe(const struct overload *o, int64_t now_ms);
/* After any verdict on the server, so that the same SYNs bring no second one. */
void overload_forgive(struct overload *o);
/* doubts_probes: as in struct outlier_policy. */
void overload_lose_probe(struct overload *o, bool doubts_probes, int64_t now_ms);
/* When a server begins to fail by silence, and at each look while it does. A very slow one does that just after each return. */
void overload_fall_silent(struct overload *o, int64_t now_ms);
void overload_stay_silent(struct overload *o, int64_t now_ms);

static inline bool overload_is_strained(const struct overload *o, int64_t now_ms)
{
	return now_ms < o->strained_until_ms;
}

/* unfit: those of the tier's serving servers that are strained or fail. */
static inline bool overload_can_spare(size_t unfit, size_t serving)
{
	return unfit <= serving / 2;
}

/* 1 to RAMP_STEPS */
static inline uint32_t overload_step(const struct overload *o)
{
	return RAMP_STEPS - o->lost_steps;
}
#endif
