// SPDX-License-Identifier: BSD-2-Clause
#include "perf/dpdk_flow_side.h"

#include <rte_branch_prediction.h>
#include <rte_prefetch.h>
#include <stdlib.h>

#include "lbtables/lb_host.h"
/* after the host's environment */
#include "lbtables/mesh/lb_task_fast.h"

struct flow_side {
	struct lb_env env;
};

struct flow_side *flow_side_open(struct lb_tables *tables)
{
	struct flow_side *s = calloc(1, sizeof(*s));

	if (s)
		s->env.tables = tables;
	return s;
}

static inline struct lb_frame frame_of(const struct rte_mbuf *m)
{
	uint8_t *data = rte_pktmbuf_mtod(m, uint8_t *);

	return (struct lb_frame){data, data + m->data_len, m->pkt_len};
}

/* Both lines of the flow's bucket, if the frame is TCP; else it does no harm. */
static inline void ask_ahead(struct flow_side *s, const uint8_t *data, uint32_t task)
{
	const uint64_t key = lb_flow_key(lb_load32(data + 26), lb_load16(data + 34), task, false);
	const struct lb_flow_bucket *bucket =
	    lb_flow_bucket_of(&s->env, s->env.tables->config, key);

	rte_prefetch0(bucket);
	rte_prefetch0(&bucket->way[LB_WAYS / 2]);
}

static __attribute__((noinline)) bool decide(struct flow_side *s, struct lb_frame frame)
{
	struct lb_verdict v;

	lb_uplink(&s->env, &frame, &v);
	lb_env_count(&s->env, v.reason);
	return v.action == LB_DELIVER;
}

/* In three steps, so that slots and then flows come from memory while other frames are looked at. */
uint32_t flow_side_burst(struct flow_side *s, struct rte_mbuf **frames, uint32_t count)
{
	const struct lb_config *config = s->env.tables->config;
	struct lb_fast fast[FLOW_SIDE_BURST];
	uint32_t delivered = 0;
	struct lb_verdict v;
	uint8_t reason;

	for (uint32_t i = 0; i < count; i++) {
		const struct lb_frame frame = frame_of(frames[i]);

		fast[i].ring = NULL;
		if (likely(lb_is_for_node(&s->env, config, &frame, &reason)))
			lb_entry_fast_slot(&s->env, config, &frame, &fast[i]);
		if (likely(fast[i].ring))
			rte_prefetch0(&s->env.tables->slots[fast[i].slot]);
	}
	for (uint32_t i = 0; i < count; i++) {
		fast[i].task = 0;
		if (likely(fast[i].ring))
			lb_entry_fast_backend(&s->env, frames[i]->pkt_len, &fast[i]);
		if (likely(fast[i].task))
			ask_ahead(s, rte_pktmbuf_mtod(frames[i], const uint8_t *), fast[i].task);
	}
	for (uint32_t i = 0; i < count; i++) {
		const struct lb_frame frame = frame_of(frames[i]);

		if (likely(fast[i].task && lb_task_fast_here(&s->env, config, &frame, &fast[i], &v))) {
			lb_env_count(&s->env, v.reason);
			delivered += v.action == LB_DELIVER;
		} else {
			delivered += decide(s, frame);
		}
	}
	return delivered;
}
