/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_OUTCOME_TYPES_H
#define FL_LBTABLES_FRONTEND_LB_OUTCOME_TYPES_H
/*
 * The outcomes of a backend's TCP handshakes (lb_outcome.h), as they lie in memory, and their sum for readers.
 *
 * A SYN that gets no answer causes no packet to count. So each CPU keeps a balance for each epoch of about a second:
 * a first SYN adds 1 to its epoch, and an answer in that epoch or the next takes the 1 away, on whichever CPU.
 * After that the sum of the epoch's balances is final, and is the number of its unanswered SYNs.
 */
#include <stdint.h>

#include "lbtables/packet/lb_bytes.h"

enum {
	LB_EPOCHS_IN_TIME = 2, /* an answer counts in the SYN's epoch and in the next */
	LB_EPOCHS_KEPT = 4,    /* more than that, because clocks of CPUs and readers differ by some ms */
	LB_ANSWER_BUCKETS = 12,
	LB_SYN_TIMES = 1024,
	/* The clock is slow to read. A CPU times so many of a backend's SYNs in an epoch, and then one in as many. */
	LB_TIMED_SYNS = 64,
};

/* The upper bounds of all buckets but the last, in microseconds. */
#define LB_ANSWER_BOUNDS(X) \
	X(50)               \
	X(100)              \
	X(250)              \
	X(500)              \
	X(1000)             \
	X(2500)             \
	X(5000)             \
	X(10000)            \
	X(25000)            \
	X(100000)           \
	X(500000)

/* One CPU's, of one backend. A handshake that is not timed touches the first cache line alone. */
struct lb_outcome_counters {
	uint64_t recent[LB_EPOCHS_KEPT]; /* | epoch (32) | its balance (32, signed) | */
	uint64_t attempts, answered, completed;
	uint32_t timed_until; /* SYNs are timed while the low half of attempts is below this */
	uint32_t retries;
	uint64_t overdue; /* the balances of epochs that have left recent; signed */
	uint64_t refused, resets;
	uint64_t answer_us, answer_times[LB_ANSWER_BUCKETS];
};
_Static_assert(sizeof(struct lb_outcome_counters) == 192, "pinned: a new layout needs a new map");

/* When the timed SYNs passed. All CPUs share it. A collision loses a sample. */
struct lb_syn_times {
	uint64_t slot[LB_SYN_TIMES]; /* | hash of the flow and the epoch (32) | microseconds (32) | */
};

/* Sums since the backend got its id. Retransmissions do not count. */
struct lb_outcomes {
	uint64_t attempts;   /* first SYNs that were sent to it */
	uint64_t answered;   /* in time, and not by a reset */
	uint64_t refused;    /* in time, by a reset */
	uint64_t unanswered; /* for 1 to 2 s */
	uint64_t completed;  /* by the client's ACK */
	uint64_t retries;    /* a server's handshakes that were scheduled anew */
	uint64_t resets;     /* by the backend, of connections that it had answered and the client had not closed */
	uint64_t answer_us, answer_times[LB_ANSWER_BUCKETS]; /* of the timed SYNs; not cumulative */
};

/* Of a bucket; UINT32_MAX for the last. */
static inline uint32_t lb_answer_bound_us(uint32_t bucket)
{
#define LB_BOUND(us) us,
	const uint32_t bounds[LB_ANSWER_BUCKETS] = {LB_ANSWER_BOUNDS(LB_BOUND) UINT32_MAX};
#undef LB_BOUND

	return bounds[bucket % LB_ANSWER_BUCKETS];
}

/* The epoch of a task's flows: a tick (lb_env_ticks), or four where the kernel has 1,000 jiffies a second.
 * A server's epoch is the director's tick. */
lb_inline uint32_t lb_task_epoch(uint32_t ticks_per_minute, uint32_t ticks)
{
	return ticks_per_minute > 200 ? ticks >> 2 : ticks;
}

/* Adds one CPU's counters. The reader's epoch must not be ahead of the data plane's. A CPU's own balance may be
 * negative, so call lb_outcomes_end after the last. */
static inline void lb_outcomes_add(struct lb_outcomes *sum, const struct lb_outcome_counters *c, uint32_t epoch)
{
	sum->attempts += c->attempts;
	sum->answered += c->answered;
	sum->refused += c->refused;
	sum->completed += c->completed;
	sum->resets += c->resets;
	sum->retries += c->retries;
	sum->answer_us += c->answer_us;
	for (int i = 0; i < LB_ANSWER_BUCKETS; i++)
		sum->answer_times[i] += c->answer_times[i];
	sum->unanswered += c->overdue;
	for (int i = 0; i < LB_EPOCHS_KEPT; i++) {
		const int32_t age = (int32_t)(epoch - (uint32_t)(c->recent[i] >> 32));

		if (age >= LB_EPOCHS_IN_TIME || age < -LB_EPOCHS_KEPT)
			sum->unanswered += (uint64_t)(int32_t)c->recent[i];
	}
}

/* Answers to SYNs that an older release has forwarded leave a negative balance. */
static inline void lb_outcomes_end(struct lb_outcomes *sum)
{
	if ((int64_t)sum->unanswered < 0)
		sum->unanswered = 0;
}

/* Adds the counters of a CPU or lcore that has stopped to another's. */
static inline void lb_outcome_counters_merge(struct lb_outcome_counters *to, const struct lb_outcome_counters *from)
{
	to->attempts += from->attempts;
	to->answered += from->answered;
	to->completed += from->completed;
	to->overdue += from->overdue;
	to->refused += from->refused;
	to->resets += from->resets;
	to->retries += from->retries;
	to->answer_us += from->answer_us;
	for (int i = 0; i < LB_ANSWER_BUCKETS; i++)
		to->answer_times[i] += from->answer_times[i];
	for (int i = 0; i < LB_EPOCHS_KEPT; i++) {
		const uint64_t newer = to->recent[i] >> 32 > from->recent[i] >> 32 ? to->recent[i] : from->recent[i];
		const uint64_t older = to->recent[i] ^ from->recent[i] ^ newer;
		const bool same = newer >> 32 == older >> 32;

		to->recent[i] = newer >> 32 << 32 | (uint32_t)(same ? newer + older : newer);
		to->overdue += same ? 0 : (uint64_t)(int32_t)older;
	}
}
#endif
