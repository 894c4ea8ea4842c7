/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_TRACK_H
#define FL_LBTABLES_DIRECTOR_LB_TRACK_H
/* Follows a flow that has been found: its state, and the numbers of its handshake and its close. */
#include "lbtables/director/lb_defer.h"
#include "lbtables/director/lb_doubt.h"
#include "lbtables/director/lb_note.h"
#include "lbtables/director/lb_open.h"
#include "lbtables/director/lb_proof.h"
#include "lbtables/director/lb_refusal.h"
#include "lbtables/director/lb_task_share.h"
#include "lbtables/packet/lb_packet6.h"

/* Is it a segment of a close that the port's lease follows? */
lb_inline bool lb_track_closes(const struct lb_conn *flow, uint32_t tcp_flags, uint32_t options)
{
	if (!(tcp_flags & LB_TCP_FIN) && (flow->word & LB_CONN_FINS) != LB_CONN_FINS)
		return false;
	if ((tcp_flags & (LB_TCP_SYN | LB_TCP_RST)) || (options & LB_POOL_RESTS_PORTS))
		return false;
	return (flow->word & LB_CONN_ANSWERED) && lb_conn_is_masqueraded(flow);
}

/* May lb_track drop or edit this segment of a translated connection? It is not lb_is_plainly_open. */
lb_inline bool lb_track_judges(const struct lb_conn *flow, uint32_t tcp_flags, uint32_t options)
{
	const uint64_t word = flow->word;

	if (lb_is_refusal(word, tcp_flags) || lb_node_port_is_reopened(word, tcp_flags))
		return true;
	if (options & LB_POOL_PROXY) {
		if ((word & (LB_CONN_ESTABLISHED | LB_CONN_RESET)) != LB_CONN_ESTABLISHED)
			return true;
		if (word & LB_CONN_REPLY)
			return tcp_flags & LB_TCP_SYN;
		return (tcp_flags & (LB_TCP_SYN | LB_TCP_FIN)) || (word & LB_CONN_FINS) == LB_CONN_FINS;
	}
	if ((word & (LB_CONN_ANSWERED | LB_CONN_LOCAL)) || !lb_conn_is_masqueraded(flow))
		return false;
	if (word & LB_CONN_REPLY)
		return !(tcp_flags & LB_TCP_SYN);
	return (tcp_flags & LB_TCP_SYN) && !(options & LB_POOL_RESTS_PORTS);
}

/* 1: lb_track_datagram goes on with this UDP reply or ICMP error. */
lb_cold int lb_track_needs_socket(struct lb_env *env, struct lb_directed *d, uint32_t is_answer)
{
	if (!env || !d || !lb_node_port_may_be_bound(env, &d->flow.conn))
		return 0;
	d->state = is_answer ? LB_CONN_ANSWERED : 0;
	return 1;
}

/* For health checks. A server limits its ICMP errors, and the clients' datagrams may use them all up. */
lb_cold int lb_direct_note_refusal(struct lb_env *env, const struct lb_directed *d)
{
	struct lb_server *server = env && d ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (struct lb_server *)0;

	if (server && server->forward < LB_FORWARD_DR)
		lb_write_once32(&server->refusal, d->flow.conn.ports << 16 | (uint16_t)d->now);
	return 0;
}

lb_inline bool lb_is_unreachable(const struct lb_ip *p)
{
	return p->ipv6 ? p->icmp[0] == LB_ICMP6_UNREACHABLE
		       : p->icmp[0] == LB_ICMP_UNREACHABLE && p->icmp[LB_ICMP_CODE] != LB_ICMP_NEEDS_FRAGMENTING;
}

/* Is an ICMP error for this flow one in place of the answer to its SYN? */
lb_inline bool lb_track_awaits_answer(uint64_t word)
{
	return lb_conn_is_half_open(word) && (word & (LB_CONN_ANSWERED | LB_CONN_ABORTED)) != LB_CONN_ANSWERED;
}

/* Leaves the number that a reset would acknowledge, for lb_track_error. */
lb_inline int lb_track_describe_error(struct lb_directed *d, const struct lb_ip *p)
{
	const uint8_t *quoted = p->quoted_ports ? p->quoted_ports : p->icmp + LB_ICMP_LEN + LB_IP_MIN;

	d->segment.numbers.ack = LB_BE32(lb_load32(quoted + LB_TCP_SEQ)) + 1;
	d->state = 0;
	return LB_DIRECT_TRACK;
}

lb_inline bool lb_direct_is_cut_off(struct lb_env *env, uint64_t word)
{
	const struct lb_server *server = lb_env_server(env, lb_conn_server(word));

	return server && lb_server_is_cut_off(LB_PEEK(server->state), lb_conn_options(env, word));
}

/*
 * May a client's packet for this closed flow belong to a later connection, which a peer has opened?
 * A closed one-way copy is dormant.
 */
lb_inline bool lb_direct_may_be_stale(struct lb_env *env, const struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;
	const struct lb_director *director;

	if (!(word & (LB_CONN_FIN_SERVER | LB_CONN_RESET)) || (word & (LB_CONN_UDP | LB_CONN_REPLY | LB_CONN_LOCAL)))
		return false;
	director = lb_env_director(env);
	if (!director || !LB_PEEK(director->awaits))
		return false;
	if (d->opening || lb_conn_is_open(word))
		return false;
	return word & LB_CONN_ONE_WAY ? word & LB_CONN_DORMANT : lb_conn_idle(word, d->now) >= LB_TICKS_SETTLED;
}

/* For a reply. Only such a one can make its flow await the client, for which lb_note.h must know whether it has data. */
lb_inline bool lb_track_ends_silence(uint64_t word, uint32_t now)
{
	return (word & (LB_CONN_UDP | LB_CONN_LOCAL | LB_CONN_ESTABLISHED)) == LB_CONN_ESTABLISHED &&
	       lb_conn_idle(word, now) >= LB_TICKS_SETTLED;
}

enum lb_track_need { LB_NEEDS_NOTHING, LB_NEEDS_NOTE, LB_NEEDS_TRACK };

/*
 * For a packet of d->flow, with d->state. Most change neither state nor tick. A connection that is not open may lose its port
 * within a tick, so each of its packets looks for the other entry.
 */
lb_cold int lb_track_need_of(struct lb_env *env, const struct lb_directed *d, uint32_t tcp_flags)
{
	uint64_t word;

	if (!env || !d)
		return LB_NEEDS_NOTHING;
	word = d->flow.conn.word;
	if (word & LB_CONN_UNPROVEN)
		return LB_NEEDS_TRACK;
	if (word & LB_CONN_REPLY ? lb_track_ends_silence(word, d->now) : lb_direct_may_be_stale(env, d))
		return LB_NEEDS_TRACK;
	if (lb_conn_outlives_no_reply(env, word))
		return LB_NEEDS_TRACK;
	if (!(word & LB_CONN_REPLY) && d->opening && lb_conn_is_half_open(word))
		return LB_NEEDS_TRACK;
	if (!lb_is_plainly_open(word, tcp_flags) && !(word & (LB_CONN_UDP | LB_CONN_ONE_WAY))) {
		const uint32_t options = lb_conn_options(env, word);

		if (word & LB_CONN_LOCAL)
			return lb_track_judges(&d->flow.conn, tcp_flags, options) ? LB_NEEDS_TRACK : LB_NEEDS_NOTE;
		if (tcp_flags & LB_TCP_SYN ? lb_may_be_superseded(env, word) : lb_awaits_later_connection(env, word, tcp_flags))
			return LB_NEEDS_TRACK;
		if (lb_track_closes(&d->flow.conn, tcp_flags, options) || lb_track_judges(&d->flow.conn, tcp_flags, options))
			return LB_NEEDS_TRACK;
		return LB_NEEDS_NOTE;
	}
	if (lb_conn_with_state(word, d->state) != word)
		return LB_NEEDS_NOTE;
	if (lb_conn_idle(word, d->now) <= 0)
		return LB_NEEDS_NOTHING;
	if (lb_note_is_alone(env, &d->flow, d->now) && lb_note_time(env, &d->flow, d->now, 0))
		return LB_NEEDS_NOTHING;
	return LB_NEEDS_NOTE;
}

/* Returns onward, or LB_DIRECT_TRACK, or for a request LB_DIRECT_SKIP if its flow has ended. */
lb_inline int lb_direct_follow(struct lb_env *env, struct lb_directed *d, const struct lb_ip *p, int onward)
{
	const uint64_t word = d->flow.conn.word;
	int need;

	if (p->icmp && onward == LB_DIRECT_TO_CLIENT && lb_is_unreachable(p)) {
		if (lb_track_awaits_answer(word))
			return lb_track_describe_error(d, p);
		if (word & LB_CONN_UDP)
			lb_direct_note_refusal(env, d);
	}
	if (onward == LB_DIRECT_TO_CLIENT && lb_conn_passes_no_reply(word))
		return lb_direct_drop(d, LB_REASON_DROP_NO_REPLY);
	if (LB_SEES_SOCKETS && onward == LB_DIRECT_TO_CLIENT && (word & LB_CONN_UDP) && lb_track_needs_socket(env, d, !p->icmp))
		return LB_DIRECT_TRACK;
	if (p->icmp)
		return onward;
	d->state = lb_direct_state(p->tcp_flags, word);
	if (onward == LB_DIRECT_TO_CLIENT && !(word & (LB_CONN_UDP | LB_CONN_LOCAL)) && lb_direct_is_cut_off(env, word))
		return lb_direct_reset(d);
	lb_segment_locate(&d->segment, p);
	need = lb_track_need_of(env, d, p->tcp_flags);
	if (need == LB_NEEDS_TRACK)
		return LB_DIRECT_TRACK;
	if (need == LB_NEEDS_NOTHING || lb_direct_note(env, d, 0))
		return onward;
	return onward == LB_DIRECT_TO_CLIENT ? lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE) : LB_DIRECT_SKIP;
}

/* A SYN that comes again: from XDP to tc, or from the client. A TIME-WAIT may have refused it in silence, as FreeBSD's does. */
lb_inline int lb_track_syn(struct lb_env *env, struct lb_directed *d)
{
	if (!lb_lease_is_inherited(env, d))
		return LB_DIRECT_TO_SERVER;
	if (lb_conn_idle(d->flow.conn.word, d->now) > 0 && !(d->flow.conn.word & LB_CONN_RESET))
		return LB_DIRECT_OPEN;
	if (!d->segment.unstamps)
		return LB_DIRECT_TO_SERVER;
	lb_segment_blank(&d->segment, d->segment.stamp_at, LB_TCP_STAMP_LEN);
	return LB_DIRECT_EDIT;
}

/* For an unanswered SYN's reply that is neither a SYN-ACK nor a reset. The server still has the port's last connection. */
lb_inline int lb_track_collision(struct lb_env *env, struct lb_directed *d)
{
	if (lb_segment_payload(&d->segment) || (d->segment.numbers.flags & LB_TCP_FIN))
		return LB_DIRECT_DROP;
	lb_refusal_note_collision(env, d);
	return LB_DIRECT_SKIP; /* the bare ACK makes the client reset that connection */
}

/* Judges d->segment. Returns as lb_track, but LB_DIRECT_SKIP for a reply that changes no state. */
lb_inline int lb_track_numbers(struct lb_env *env, struct lb_directed *d, bool reply)
{
	const uint32_t options =
	    lb_conn_options(env, d->flow.conn.word) | (lb_conn_is_masqueraded(&d->flow.conn) ? 0 : LB_POOL_RESTS_PORTS);
	int action = reply ? LB_DIRECT_TO_CLIENT : LB_DIRECT_TO_SERVER;

	d->reason = LB_REASON_DROP_SERVER_STALE;
	if (options & LB_POOL_PROXY) {
		const int judged = reply ? lb_doubt_reply(env, d) : lb_doubt_request(env, d);

		if (judged != LB_DIRECT_TRACK)
			return judged;
	}
	if (!(d->flow.conn.word & LB_CONN_ANSWERED)) {
		if (reply && !(d->segment.numbers.flags & (LB_TCP_SYN | LB_TCP_RST)))
			return (options & LB_POOL_PROXY) && lb_proxy_is_at_gap(env, d) ? LB_DIRECT_DROP
										       : lb_track_collision(env, d);
		if (!reply && d->opening && !(options & LB_POOL_RESTS_PORTS))
			action = lb_track_syn(env, d);
	}
	if ((options & LB_POOL_PROXY) && action != LB_DIRECT_OPEN) {
		const int proxied = reply ? lb_proxy_reply(env, d) : lb_proxy_request(env, d);

		if (proxied != LB_DIRECT_TO_SERVER && proxied != LB_DIRECT_TO_CLIENT)
			return proxied;
	}
	return action;
}

/* LB_NOTE_* of d->segment. */
lb_inline uint32_t lb_track_shown(struct lb_env *env, const struct lb_directed *d)
{
	const struct lb_numbers *n = &d->segment.numbers;
	const bool closes = lb_track_closes(&d->flow.conn, n->flags, lb_conn_options(env, d->flow.conn.word));

	return lb_note_needs_ack(n->flags, n->payload) | (closes ? LB_NOTE_CLOSE : 0);
}

/* The rest of lb_direct_follow for a UDP reply to an address of the machine. An ICMP error has no d->state. */
lb_inline int lb_track_datagram(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;

	if ((word & LB_CONN_UNPROVEN) && !lb_proof_by_time(env, d))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
	if (lb_node_port_cedes(env, hook, d))
		return lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
	if (!d->state || ((word & LB_CONN_ANSWERED) && lb_conn_idle(word, d->now) <= 0))
		return LB_DIRECT_TO_CLIENT;
	return lb_direct_note(env, d, 0) ? LB_DIRECT_TO_CLIENT : lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
}

/* For a SYN that has found a half-open flow. LB_DIRECT_TRACK: it stays with that flow. */
lb_cold int lb_track_retry(struct lb_env *env, struct lb_directed *d)
{
	const struct lb_server *server =
	    env && d ? lb_env_server(env, lb_conn_server(d->flow.conn.word)) : (const struct lb_server *)0;
	int retry;

	if (!env || !d || !server)
		return LB_DIRECT_DROP;
	if (LB_ENV_PAUSED(env)) /* if lb_open held it, it would come back as a first SYN */
		return lb_direct_drop(d, LB_REASON_FLOW_HELD);
	retry = lb_retry_judge(env, d);
	if (retry == LB_RETRY_STAYS)
		return LB_DIRECT_TRACK;
	if (lb_open_is_left_to_tc(env, server->pool)) /* which would not know the server to avoid */
		return LB_DIRECT_LEAVE;
	if (!lb_conn_remove(env, d->flow.index, d->flow.conn.word))
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	if (retry == LB_RETRY_MOVES)
		lb_retry_count(env, d);
	if (lb_is_for_tasks(env, d, 0)) /* they get the client's next SYN */
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	d->state = lb_direct_state(LB_TCP_SYN, 0);
	return LB_DIRECT_OPEN;
}

/* For a server's reset of a SYN. LB_DIRECT_TRACK: the client gets it. */
lb_cold int lb_track_refusal(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d)
		return LB_DIRECT_DROP;
	if ((lb_conn_options(env, d->flow.conn.word) & LB_POOL_PROXY) && lb_proxy_is_no_refusal(env, d))
		return LB_DIRECT_TRACK;
	if (lb_retry_withholds(env, d)) {
		if (!lb_direct_note(env, d, 0))
			return lb_direct_drop(d, LB_REASON_DROP_SERVER_STALE);
		lb_segment_make_stray(&d->segment);
		return LB_DIRECT_EDIT;
	}
	return !(d->flow.conn.word & LB_CONN_ABORTED) && lb_refusal_hide(env, d) ? LB_DIRECT_EDIT : LB_DIRECT_TRACK;
}

/* For an ICMP error in place of the answer to a SYN. One that is withheld counts as a refusal. */
lb_cold int lb_track_error(struct lb_env *env, struct lb_directed *d)
{
	if (!env || !d)
		return LB_DIRECT_DROP;
	if (!lb_retry_withholds(env, d))
		return LB_DIRECT_TO_CLIENT;
	d->state = lb_direct_state(LB_TCP_RST, d->flow.conn.word);
	lb_direct_note(env, d, 0);
	return lb_direct_drop(d, LB_REASON_REFUSAL_WITHHELD);
}

lb_inline int lb_track_finish(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, int action)
{
	if (action != LB_DIRECT_EDIT || lb_segment_finish(env, hook, &d->segment))
		return action;
	return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
}

/* For a server's segment whose entry has LB_CONN_UNPROVEN. LB_DIRECT_TRACK: it goes on like any other. */
lb_inline int lb_track_unproven_reply(struct lb_env *env, struct lb_directed *d)
{
	int action;

	if (lb_proof_accepts_probe(d)) {
		d->state = lb_direct_state(LB_TCP_RST, d->flow.conn.word);
		lb_direct_note(env, d, 0);
		d->state = 0;
		return lb_direct_reset(d);
	}
	action = lb_proof_reply(env, d);
	if (action == LB_DIRECT_EDIT && d->segment.numbers.payload) { /* a client that ignores the keep-alive has vanished */
		d->state = lb_direct_state(LB_TCP_ACK, d->flow.conn.word);
		lb_direct_note(env, d, LB_NOTE_NEEDS_ACK);
	}
	return action;
}

/* lb_track for a server's packet. */
lb_cold int lb_track_reply(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	int action = LB_DIRECT_TRACK;

	if (!env || !d)
		return LB_DIRECT_DROP;
	if (d->flow.conn.word & LB_CONN_UDP)
		return lb_track_datagram(env, hook, d);
	if (!d->state) /* as there */
		return lb_track_error(env, d);
	if (!lb_segment_read(env, hook, &d->segment))
		return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
	if (lb_is_refusal(d->flow.conn.word, d->segment.numbers.flags))
		action = lb_track_refusal(env, d);
	if (action != LB_DIRECT_TRACK)
		return lb_track_finish(env, hook, d, action);
	if (lb_awaits_later_connection(env, d->flow.conn.word, d->segment.numbers.flags))
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	if (lb_node_port_is_in_doubt(d->flow.conn.word, d->segment.numbers.flags) && lb_node_port_cedes(env, hook, d))
		return LB_DIRECT_LEAVE;
	if (d->flow.conn.word & LB_CONN_UNPROVEN)
		action = lb_track_unproven_reply(env, d);
	if (action != LB_DIRECT_TRACK)
		return lb_track_finish(env, hook, d, action);
	action = lb_track_numbers(env, d, true);
	if (action == LB_DIRECT_SKIP || action == LB_DIRECT_DROP)
		return action == LB_DIRECT_SKIP ? LB_DIRECT_TO_CLIENT : action;
	/* A turned reply is no packet of either direction. */
	if ((d->flow.conn.word & LB_CONN_REPLY) && !lb_direct_note(env, d, lb_track_shown(env, d)))
		return LB_DIRECT_DROP;
	return lb_track_finish(env, hook, d, action);
}

/* For a SYN that has found a flow. LB_DIRECT_TRACK: it stays with that flow. */
lb_inline int lb_track_second_syn(struct lb_env *env, struct lb_directed *d)
{
	const uint64_t word = d->flow.conn.word;

	if ((word & LB_CONN_ABORTED) || !lb_may_be_superseded(env, word) || lb_client_has_returned(env, d))
		return lb_conn_is_half_open(d->flow.conn.word) ? lb_track_retry(env, d) : LB_DIRECT_TRACK;
	if (!(d->flow.conn.word & LB_CONN_ESTABLISHED)) /* the SYN may be a repetition, whose SYN-ACK is on its way */
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	lb_conn_remove(env, d->flow.index, d->flow.conn.word);
	d->state = lb_direct_state(LB_TCP_SYN, 0);
	return LB_DIRECT_OPEN;
}

/* For a datagram whose flow is unproven, or passes no reply although its service does. */
lb_inline int lb_track_request_datagram(struct lb_env *env, struct lb_directed *d)
{
	if (!lb_conn_outlives_no_reply(env, d->flow.conn.word) && lb_proof_by_time(env, d) && lb_direct_note(env, d, 0))
		return LB_DIRECT_TO_SERVER;
	lb_conn_remove(env, d->flow.index, d->flow.conn.word);
	return LB_DIRECT_OPEN;
}

/*
 * For a client's segment that may be of a later connection, whose copy has not come. A finished flow serves only a repeated FIN.
 * Its server's TIME-WAIT would answer other data by an ACK, for a minute.
 */
lb_inline bool lb_track_is_of_lost_connection(const struct lb_directed *d)
{
	return lb_conn_is_finished(d->flow.conn.word) && d->segment.numbers.payload && !(d->segment.numbers.flags & LB_TCP_FIN);
}

/* lb_track for a client's packet. */
lb_cold int lb_track_request(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	int action;

	if (!env || !d)
		return LB_DIRECT_DROP;
	if (d->flow.conn.word & LB_CONN_UDP)
		return lb_track_request_datagram(env, d);
	if (!lb_segment_read(env, hook, &d->segment))
		return lb_direct_drop(d, LB_REASON_DROP_MALFORMED);
	if (lb_direct_may_be_stale(env, d)) {
		if (lb_open_awaits_copy(env, d))
			return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
		if (lb_track_is_of_lost_connection(d))
			return lb_direct_reset(d);
	}
	action = d->opening ? lb_track_second_syn(env, d) : LB_DIRECT_TRACK;
	if (action != LB_DIRECT_TRACK)
		return action;
	if (d->flow.conn.word & LB_CONN_ONE_WAY)
		return lb_direct_note(env, d, 0) ? LB_DIRECT_TO_SERVER : lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	if (lb_awaits_later_connection(env, d->flow.conn.word, d->segment.numbers.flags))
		return lb_direct_drop(d, LB_REASON_AWAITS_COPY);
	/* The reset has the segment's own number, so a forged one ends nothing. */
	if ((d->flow.conn.word & LB_CONN_UNPROVEN) && lb_proof_refutes_request(env, d))
		return lb_may_be_superseded(env, d->flow.conn.word) ? lb_direct_drop(d, LB_REASON_AWAITS_COPY) : lb_direct_reset(d);
	action = lb_track_numbers(env, d, false);
	/* These three leave the flow's state as it is. */
	if (action == LB_DIRECT_LEAVE || action == LB_DIRECT_DROP || action == LB_DIRECT_RESET)
		return action == LB_DIRECT_RESET ? lb_direct_reset(d) : action;
	if (action == LB_DIRECT_OPEN && !lb_conn_remove(env, d->flow.index, d->flow.conn.word))
		return lb_direct_drop(d, LB_REASON_DROP_FLOW_RACE);
	if (action != LB_DIRECT_OPEN && lb_direct_note(env, d, lb_track_shown(env, d)))
		return lb_track_finish(env, hook, d, action);
	/* The flow has ended, so the packet opens another. Its header is read again, because the copy may have been edited. */
	if (!lb_segment_read(env, hook, &d->segment))
		return LB_DIRECT_DROP;
	d->state = lb_direct_state(d->segment.numbers.flags, 0);
	return LB_DIRECT_OPEN;
}

/* After LB_DIRECT_TRACK. Returns enum lb_direct_action; LB_DIRECT_OPEN: the client's packet needs a new flow. */
lb_inline int lb_track(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d)
{
	return d->flow.conn.word & LB_CONN_REPLY ? lb_track_reply(env, hook, d) : lb_track_request(env, hook, d);
}

lb_inline bool lb_direct_is_undecided(int action)
{
	return action == LB_DIRECT_OPEN || action == LB_DIRECT_TRACK;
}

/* Goes on after either of these. */
lb_inline int lb_direct_decide(struct lb_env *env, LB_ENV_HOOK *hook, struct lb_directed *d, int action)
{
	if (action == LB_DIRECT_TRACK)
		action = lb_track(env, hook, d);
	if (action == LB_DIRECT_OPEN && d->opening)
		lb_client_note_return(env, d);
	d->repeat = LB_REPEAT_NO;
	return action == LB_DIRECT_OPEN ? lb_open(env, hook, d) : action;
}
#endif
