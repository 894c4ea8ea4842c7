// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/events/tracker.h"

#include <sys/param.h>

#include "lbtables/director/entries.h"

enum {
	ROUND_NS = 1000 * 1000 * 1000,
	/* A handshake is over once its client has sent no SYN for so long. Linux's fifth comes 8 s after the fourth. */
	REFUSED_TICKS = 3,
	SILENT_TICKS = 10,
	EXPIRY_SLACK_TICKS = 30, /* a flow that is gone so near to its timeout has reached it */
};

static enum lb_log log_of(const struct tracker *t, uint32_t pool)
{
	return LB_ONCE(t->tables->director.pools[pool].log);
}

static uint32_t pool_of(const struct tracker *t, uint64_t word)
{
	return t->tables->director.servers[lb_conn_server(word)].pool;
}

static void report(const struct tracker *t, const struct flow_report *report)
{
	const enum lb_log log = log_of(t, report->pool);

	if (log == LB_LOG_ALL || (log == LB_LOG_ERRORS && flow_report_is_error(report)))
		t->report(t->context, report);
}

static void finish(struct tracker *t, struct open_flow *flow, enum flow_end end, uint64_t ended_ns)
{
	struct flow_report made = flow_report_of(t->tables, &flow->conn, &flow->whole, 0);

	made.end = end;
	made.began_ns = flow->began_ns;
	made.ended_ns = MAX(ended_ns, flow->began_ns);
	made.retries = flow->retries;
	report(t, &made);
	open_flows_remove(&t->flows, flow);
}

/* The table has only the tick of the last packet. */
static uint64_t last_packet_ns(const struct open_flow *flow)
{
	return MAX(flow->heard_ns, flow->conn.word >> 32 << LB_TICK_SHIFT);
}

static void finish_by_word(struct tracker *t, struct open_flow *flow)
{
	finish(t, flow, flow_end_of_word(&t->tables->director, flow->conn.word), last_packet_ns(flow));
}

static bool has_same_translation(const struct lb_conn *a, const struct lb_conn *b)
{
	return a->to_addrs == b->to_addrs && a->to_ports == b->to_ports;
}

/* Is the flow's handshake still the client's attempt, which a repeated SYN goes on with? A refused one has a retry for that. */
static bool is_waiting(const struct open_flow *flow)
{
	return lb_conn_is_half_open(flow->conn.word) && !(flow->conn.word & (LB_CONN_ABORTED | LB_CONN_ANSWERED));
}

/* The client has used its port again, and no event has told how the last flow ended. */
static void finish_replaced(struct tracker *t, struct open_flow *flow)
{
	if (flow->conn.word & LB_CONN_UDP)
		finish(t, flow, FLOW_END_IDLE, last_packet_ns(flow));
	else if (lb_conn_has_ended(flow->conn.word))
		finish_by_word(t, flow);
	else
		finish(t, flow, FLOW_END_UNKNOWN, last_packet_ns(flow));
}

static void take_opened(struct tracker *t, struct open_flow *flow, const struct flow_event *event)
{
	const bool is_retry = event->detail == LB_OPENING_RETRY;

	if (event->detail == LB_OPENING_ADOPTION) /* its entry looks like a handshake's, and only its end gets a report */
		return;
	if (flow && flow->began_ns && !is_retry && !is_waiting(flow)) {
		finish_replaced(t, flow);
		flow = NULL;
	}
	if (!flow)
		flow = open_flows_add(&t->flows, &event->conn, &event->whole);
	if (!flow)
		return;
	if (!flow->began_ns) /* it may have been adopted before its event was read */
		flow->began_ns = event->time_ns;
	flow->conn = event->conn;
	flow->whole = event->whole;
	flow->heard_ns = event->time_ns;
	flow->retries += is_retry;
	flow->is_overdue = false;
}

/* For a flow whose beginning the tracker has not seen, or that is one packet. */
static void take_end_alone(struct tracker *t, const struct flow_event *event, enum flow_end end)
{
	const struct lb_conn6 whole = flow_event_whole(&t->tables->director, event);
	struct flow_report made = flow_report_of(t->tables, &event->conn, &whole, flow_event_pool(event));

	made.end = end;
	made.ended_ns = event->time_ns;
	if (event->type != LB_EVENT_CHANGED)
		made.began_ns = event->time_ns;
	report(t, &made);
}

static void take_changed(struct tracker *t, struct open_flow *flow, const struct flow_event *event)
{
	const enum flow_end end = flow_end_of_event(&t->tables->director, event);
	const bool is_final = end != FLOW_END_NONE && !lb_conn_is_half_open(event->conn.word);

	if (flow && !has_same_translation(&flow->conn, &event->conn)) {
		finish_replaced(t, flow);
		flow = NULL;
	}
	if (!flow) {
		if (is_final)
			take_end_alone(t, event, end);
		return;
	}
	flow->conn.word = event->conn.word;
	flow->heard_ns = event->time_ns;
	if (is_final)
		finish(t, flow, end, event->time_ns);
}

static void take_refused(struct tracker *t, struct open_flow *flow, const struct flow_event *event)
{
	const enum flow_end end = flow_end_of_event(&t->tables->director, event);

	if (flow && is_waiting(flow))
		finish(t, flow, end, event->time_ns);
	else
		take_end_alone(t, event, end);
}

static void take_inherited(struct tracker *t, const struct flow_event *event)
{
	const struct lb_conn6 whole = flow_event_whole(&t->tables->director, event);

	if (lb_conn_is_open(event->conn.word))
		open_flows_add(&t->flows, &event->conn, &whole);
}

static void take(struct tracker *t, const struct flow_event *event)
{
	struct lb_env env = {.tables = &t->tables->director};
	struct open_flow *flow;

	if (event->type == LB_EVENT_SERVER_SPOKE || !event->time_ns)
		return;
	if (log_of(t, flow_event_pool(event) ?: pool_of(t, event->conn.word)) == LB_LOG_OFF)
		return;
	flow = open_flows_find(&t->flows, &event->conn, &event->whole);
	if (event->type == LB_EVENT_OPENED && lb_datagram_is_single(&env, event->conn.word))
		take_end_alone(t, event, FLOW_END_FORWARDED);
	else if (event->type == LB_EVENT_OPENED)
		take_opened(t, flow, event);
	else if (event->type == LB_EVENT_CHANGED)
		take_changed(t, flow, event);
	else if (event->type == LB_EVENT_REFUSED)
		take_refused(t, flow, event);
	else if (!flow)
		take_inherited(t, event);
}

void tracker_take(struct tracker *t, const struct flow_event *events, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		take(t, &events[i]);
}

static bool is_over(uint64_t word, int32_t idle)
{
	if (lb_conn_is_half_open(word))
		return idle >= (word & LB_CONN_CLOSING ? REFUSED_TICKS : SILENT_TICKS);
	return lb_conn_has_ended(word);
}

static void finish_gone(struct tracker *t, struct lb_env *env, struct open_flow *flow, uint32_t now)
{
	const uint64_t word = flow->conn.word;
	const bool has_expired = lb_conn_idle(word, now) + EXPIRY_SLACK_TICKS >= lb_conn_timeout(env, flow->conn.addrs, word);

	if (has_expired || (word & LB_CONN_UDP) || lb_conn_has_ended(word))
		finish_by_word(t, flow);
	else
		finish(t, flow, FLOW_END_UNKNOWN, last_packet_ns(flow));
}

static bool is_copy(const struct tracker *t, const struct entry *e)
{
	return t->is_copy && t->is_copy(t->context, e->index);
}

static void look_at(struct tracker *t, struct open_flow *flow, uint64_t now_ns)
{
	struct lb_env env = {.tables = &t->tables->director};
	const uint32_t now = (uint32_t)(now_ns >> LB_TICK_SHIFT);
	const bool was_overdue = flow->is_overdue;
	struct entry e = {.conn = flow->conn, .whole = flow->whole};
	const bool is_there = entry_find(&env, e, &e) && has_same_translation(&e.conn, &flow->conn);
	const bool is_elsewhere = lb_conn_is_elsewhere(&env, flow->conn.word);
	const bool is_removed = director_pool_is_removed(&env.tables->pools[pool_of(t, flow->conn.word)]);

	if (log_of(t, pool_of(t, flow->conn.word)) == LB_LOG_OFF) {
		open_flows_remove(&t->flows, flow);
		return;
	}
	/* A copy passes for the node's own in the moment of its import. */
	if (flow->is_unconfirmed && !flow->heard_ns && is_there && is_copy(t, &e)) {
		open_flows_remove(&t->flows, flow);
		return;
	}
	flow->is_unconfirmed = false;
	if (is_there)
		flow->conn.word = e.conn.word;
	flow->is_overdue = !is_there || is_elsewhere || is_removed || is_over(e.conn.word, lb_conn_idle(e.conn.word, now));
	if (!flow->is_overdue || !was_overdue)
		return;
	if (is_removed && !lb_conn_has_ended(flow->conn.word))
		finish(t, flow, FLOW_END_SERVICE_REMOVED, now_ns);
	else if (is_elsewhere)
		finish(t, flow, FLOW_END_MOVED, now_ns);
	else if (is_there)
		finish_by_word(t, flow);
	else
		finish_gone(t, &env, flow, now);
}

void tracker_look(struct tracker *t, uint32_t count, uint64_t now_ns)
{
	if (!t->next) {
		if (now_ns - t->round_ns < ROUND_NS)
			return;
		t->round_ns = now_ns;
		t->next = 1;
	}
	for (; count && t->next <= t->flows.end; count--, t->next++)
		if (t->flows.at[t->next].conn.word)
			look_at(t, &t->flows.at[t->next], now_ns);
	if (t->next <= t->flows.end)
		return;
	t->next = 0;
	if (!t->flows.count)
		open_flows_clear(&t->flows);
}

static bool is_own_and_open(struct lb_env *env, uint64_t word)
{
	if ((word & (LB_CONN_LIVE | LB_CONN_REPLY | LB_CONN_BINDING | LB_CONN_UNPROVEN)) != LB_CONN_LIVE ||
	    lb_conn_is_elsewhere(env, word))
		return false;
	if (director_pool_is_removed(lb_conn_pool(env, word))) /* it has had its line */
		return false;
	return (word & LB_CONN_UDP) || lb_conn_is_open(word);
}

static void adopt(struct tracker *t, const struct entry *e)
{
	struct open_flow *flow;

	if (is_copy(t, e) || open_flows_find(&t->flows, &e->conn, &e->whole))
		return;
	flow = open_flows_add(&t->flows, &e->conn, &e->whole);
	if (flow)
		flow->is_unconfirmed = true;
}

void tracker_adopt(struct tracker *t, uint32_t first_group, uint32_t count)
{
	struct lb_env env = {.tables = &t->tables->director};
	const uint32_t end = MIN(first_group + count, env.tables->groups) * LB_CONN_WAYS;
	struct entry e;

	for (uint32_t index = first_group * LB_CONN_WAYS; index < end; index++) {
		if (!lb_read_once(&env.tables->tags[index / LB_CONN_WAYS]) || !entry_read(env.tables, index, &e))
			continue;
		if (is_own_and_open(&env, e.conn.word) && log_of(t, pool_of(t, e.conn.word)) != LB_LOG_OFF)
			adopt(t, &e);
	}
}

void tracker_free(struct tracker *t)
{
	open_flows_clear(&t->flows);
}
