// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace_floods.h"

#include <stdlib.h>
#include <time.h>

#include "lbtables/lb_host.h"

void trace_floods_begin(const struct show *s, struct lb_env *env)
{
	const struct lb_floods *live = dp_view_floods(s->view);
	struct timespec now;

	env->floods = live ? malloc(sizeof(*live)) : NULL;
	if (env->floods)
		memcpy(env->floods, live, sizeof(*live));
	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	env->now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

void trace_floods_say(struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const struct lb_settings *settings = lb_env_settings(env, port.ring);

	if (!port.ring || !settings || !env->floods || t->protocol != LB_PROTO_TCP)
		return;
	if (settings->rate)
		printf("  rate: at most %u new connections a second from %s/%u\n", settings->rate,
		       show_ip(t->saddr_be & lb_prefix_mask_be(settings->rate_prefix)), settings->rate_prefix);
}
