/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_RECORDED_H
#define FL_CONTROL_ENGINE_CLUSTER_RECORDED_H
/*
 * Proposes a change together with its record in the history. All changes compete for the next number, so after losing that race it
 * proposes again by itself. The caller sees only the conflicts of its own objects.
 *
 * If the leader does not answer, it proposes the same once more, and the history then tells whether the change is stored.
 * -ETIMEDOUT remains if that gets no answer either, or if the change has no record in its transaction.
 */
#include "control/engine/cluster/engine.h"

/* As manager_propose_done, but it may come before the call returns. number: of the record; 0: there is none. */
typedef void recorded_done(void *context, const struct manager_outcome *outcome, uint64_t number);

/* The transaction is atomic, may be empty, and stays the caller's. The draft is taken, and left as zeros. */
void recorded_propose(struct engine *engine, const struct transaction *transaction, struct history_draft *draft,
		      recorded_done *done, void *context);
#endif
