/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_FAST6_H
#define FL_TESTS_UNIT_LBTABLES_FAST6_H
/* lb_fast6.h on the host, in the order of bpf/ipv6/uplink.h. */
#include "lbtables/lb_host6.h"
/* after the host's accessors */
#include "lbtables/mesh/lb_fast6.h"

static inline bool fast6_entry(struct lb_env *env, struct lb_host_frame *f, struct lb_verdict *v)
{
	const struct lb_frame frame = lb_host_frame_of(f);
	struct lb_fast fast = {0};

	lb_entry_fast6(env, env->tables->config, &frame, &fast);
	if (fast.task)
		return lb_task_fast6_here(env, env->tables->config, &frame, &fast, v) && lb_host_apply6(env, f, v);
	if (!fast.template) {
		*v = (struct lb_verdict){.action = LB_PASS, .reason = LB_REASON_IPV6};
		return fast.foreign;
	}
	lb_env_count_backend(env, fast.backend, fast.total, fast.opening);
	f->head -= LB_OUTER_LEN;
	f->length += LB_OUTER_LEN;
	lb_write_fast6(f->bytes + f->head, &fast, frame.length);
	*v = (struct lb_verdict){.action = LB_ENCAP, .reason = LB_REASON_ENTRY_REMOTE};
	return true;
}

/* For a frame that lb_is_for_uplink6. False: the fast paths leave it to the whole decision. They count no reason. */
static inline bool fast6_decide(struct lb_env *env, struct lb_host_frame *f, struct lb_verdict *v)
{
	const struct lb_frame frame = lb_host_frame_of(f);
	bool decided;

	*v = (struct lb_verdict){0};
	env->ipv6 = true;
	if (lb_is_ipv6_frame(&frame))
		decided = fast6_entry(env, f, v);
	else
		decided =
		    (lb_task_fast6(env, env->tables->config, &frame, v) || lb_open_fast6(env, env->tables->config, &frame, v)) &&
		    lb_host_apply6(env, f, v);
	env->ipv6 = false;
	return decided;
}
#endif
