/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OUTCOME_ENV_H
#define FL_BPF_OUTCOME_ENV_H
/* The accessors of lb_outcome.h. The servers' are in director_env.h. */
#include "lbtables/frontend/lb_outcome_types.h"

lb_inline struct lb_outcome_counters *lb_env_task_outcomes(struct lb_env *env, uint32_t task)
{
	(void)env;
	return fl_counts_outcomes ? FL_LOOKUP(fl_task_outcomes, task) : (struct lb_outcome_counters *)0;
}
lb_inline struct lb_syn_times *lb_env_syn_times(struct lb_env *env)
{
	(void)env;
	return FL_LOOKUP(fl_syn_times, 0);
}
lb_inline uint64_t lb_env_precise_ns(struct lb_env *env)
{
	(void)env;
	return bpf_ktime_get_ns();
}
#endif
