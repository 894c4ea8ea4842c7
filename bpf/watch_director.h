/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_WATCH_DIRECTOR_H
#define FL_BPF_WATCH_DIRECTOR_H
/* The director's packets for `fairlead watch`, which gets each as it came and as it leaves, and so has both legs of a flow. */
#include "bpf/director_env.h"
#include "bpf/watch.h"
#include "lbtables/director/lb_watch_flow.h"

lb_global int fl_watch_describe(uint32_t action)
{
	const struct lb_directed *d = &FL_CPU(directed)->d;
	struct lb_watching *w = FL_CPU(watching);

	lb_watch_describe(&(struct lb_env){0}, &d->flow.conn, d->ring, &w->packet);
	w->packet.is_dropped = action == LB_DIRECT_DROP || action == LB_DIRECT_ICMP || action == LB_DIRECT_RESET;
	w->sample = (struct lb_sample){.backend = lb_conn_server(d->flow.conn.word), .hook = LB_HOOK_DIRECTOR, .reason = d->reason};
	if (action == LB_DIRECT_EDIT)
		w->sample.reason = d->flow.conn.word & LB_CONN_REPLY ? LB_REASON_SERVER_REPLY : LB_REASON_SERVER_REQUEST;
	return 0;
}

/* Before the packet changes. After LB_DIRECT_EDIT the caller comes again with the verdict. ip_at: where the IP header is. */
lb_global int fl_watch_arrival(LB_ENV_HOOK *ctx, uint32_t action, uint32_t ip_at)
{
	struct lb_watching *w = FL_CPU(watching);

	fl_watch_describe(action);
	w->ip_at = ip_at;
	if (w->has_arrived) {
		w->has_arrived = false;
		return 0;
	}
	w->has_arrived = action == LB_DIRECT_EDIT;
	fl_watch_select();
	fl_watch_send(ctx, false);
	return 0;
}

/* After that, for the translated packet or the answer. */
lb_global int fl_watch_departure(LB_ENV_HOOK *ctx)
{
	fl_watch_send(ctx, true);
	FL_CPU(watching)->watches = 0;
	return 0;
}

static __always_inline bool fl_is_watched(void)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	return config && config->is_watched;
}
#endif
