// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/user/target.h"
/* after the target */
#include "dataplane/burst/entry.h"
#include "dataplane/user/rcu.h"

void fairlead_burst(struct fairlead_worker *worker, struct fairlead_frame *frames, size_t count)
{
	for (size_t i = 0; !worker && frames && i < count; i++)
		frames[i].verdict = FAIRLEAD_PASS;
	while (worker && frames && count) {
		struct forwarder *f = &worker->forwarder;
		const uint16_t part = count < BURST_MAX ? (uint16_t)count : BURST_MAX;
		const struct user_snapshot *snapshot;
		struct fairlead_frame *in[BURST_MAX];

		for (uint32_t i = 0; i < part; i++)
			in[i] = frames++;
		count -= part;
		user_read_lock();
		snapshot = __atomic_load_n(&f->user->snapshot, __ATOMIC_ACQUIRE);
		f->env.tables = &snapshot->tables;
		f->env.old_groups = snapshot->old_groups;
		f->env.director_counters = snapshot->directs ? &worker->director_counters : NULL;
		burst_run(f, in, part, NULL);
		user_read_unlock(f->user);
	}
}
