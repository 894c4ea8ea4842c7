/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_CLAIM_H
#define FL_LBTABLES_MESH_LB_CLAIM_H
/*
 * The data plane's part of outlier_quota.h. A query is a liveness probe with a backend's address as its origin, and with
 * the word | position in the batch (16) | batch (16) |. The answer has LB_CLAIM_* in `asked`.
 */
#include "lbtables/lb_env.h"
#include "lbtables/frontend/lb_index.h"

enum { LB_CLAIM_MADE = 1, LB_CLAIM_EJECTED = 2, LB_CLAIM_TRIES = 4 };

lb_cold uint32_t lb_claim_of(struct lb_env *env, uint32_t addr_be)
{
	const struct lb_config *config = env ? lb_env_config(env) : (const struct lb_config *)0;
	const uint32_t id = config ? lb_index_find(env, config, addr_be, LB_INDEX_TASK_ADDR) : 0;
	const struct lb_task *task = id ? lb_env_task(env, id) : (const struct lb_task *)0;

	if (!task || !task->claimed)
		return 0;
	return task->drains ? LB_CLAIM_MADE | LB_CLAIM_EJECTED : LB_CLAIM_MADE;
}

/* An answer that loses every race counts as missing, which is the safe side. */
lb_cold int lb_claim_note(struct lb_env *env, uint32_t query, uint32_t claim)
{
	union lb_backend *none = env ? (union lb_backend *)lb_env_backend(env, 0) : (union lb_backend *)0;
	const union lb_answers first = {.answered = 1, .claimed = claim & LB_CLAIM_MADE, .ejected = claim / LB_CLAIM_EJECTED & 1};
	const uint64_t bits = first.word << (query >> 16) % LB_BATCH_MAX;

	for (int i = 0; none && i < LB_CLAIM_TRIES; i++) {
		uint64_t *word = lb_answers_word(none, query);
		const union lb_answers old = {.word = lb_read_once(word)};

		if (old.batch != (uint16_t)query || __sync_val_compare_and_swap(word, old.word, old.word | bits) == old.word)
			break;
	}
	return 0;
}
#endif
