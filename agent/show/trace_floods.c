// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/trace_floods.h"

#include "lbtables/lb_host.h"

/* Of the task of this node that the packet was for. */
static void say_task(const struct show *s, const struct lb_env *env)
{
	const uint32_t now = lb_flood_second(env->now_ns);
	const struct lb_syn_guard *guard = lb_syn_guard_of(env->floods, env->arrival.task);

	if (!env->tables->tasks[env->arrival.task].netns)
		fprintf(s->out, "    not for this task: its interface does not lead to another network namespace\n");
	else if (now < guard->disabled_until)
		fprintf(s->out, "    not for this task: set net.ipv4.tcp_syncookies=1 in its network namespace\n");
	else if (now < guard->offset_until)
		fprintf(s->out, "    not for this task's clients with TCP timestamps: set net.ipv4.tcp_timestamps=2 in its "
				"network namespace\n");
	if (now < guard->cookies_until)
		fprintf(s->out, "    this task's SYN queue is full now\n");
}

static void say_cookies(const struct show *s, const struct lb_env *env, uint32_t threshold)
{
	if (threshold == LB_SYN_COOKIES_OFF) {
		fprintf(s->out, "  SYN cookies: off\n");
		return;
	}
	fprintf(s->out, "  SYN cookies: above %u SYNs a second to a task whose SYN queue is full\n",
		threshold ? threshold : LB_SYN_COOKIES_DEFAULT);
	if (env->arrival.task && env->arrival.task < LB_TASKS_MAX)
		say_task(s, env);
}

void trace_floods_say(const struct show *s, struct lb_env *env, const struct trace *t, struct lb_port port)
{
	const struct lb_settings *settings = lb_env_settings(env, port.ring);

	if (!port.ring || !settings || !env->floods || t->protocol != LB_PROTO_TCP)
		return;
	if (settings->rate)
		fprintf(
		    s->out, "  rate: at most %u new connections a second from %s\n", settings->rate,
		    trace_network(t, settings->rate_prefix, t->ipv6 ? env->tables->ipv6.settings[port.ring].rate_prefix : 0).text);
	say_cookies(s, env, settings->syn_cookies);
}
