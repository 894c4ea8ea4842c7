// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/tcp.h"

#include "tests/unit/lbtables/packets.h"

static bool after(uint32_t a, uint32_t b)
{
	return (int32_t)(a - b) > 0;
}

static uint32_t end_of(const struct segment *s)
{
	return s->seq + s->length + !!(s->flags & TCP_SYN) + !!(s->flags & TCP_FIN);
}

void tcp_connect(struct tcp *t, uint32_t isn, uint16_t mss)
{
	*t = (struct tcp){.state = TCP_SYN_SENT, .snd_una = isn, .snd_nxt = isn + 1, .mss = mss};
}

void tcp_accept(struct tcp *t, const struct segment *syn, uint32_t isn, uint16_t mss)
{
	tcp_connect(t, isn, mss);
	t->state = TCP_SYN_RECEIVED;
	t->rcv_nxt = syn->seq + 1;
}

bool tcp_write(struct tcp *t, uint32_t bytes)
{
	if (t->state != TCP_OPEN || t->fin_sent)
		return false;
	if (!tcp_has_unacked(t))
		t->snd_nxt += bytes;
	return true;
}

bool tcp_shutdown(struct tcp *t)
{
	if (t->state != TCP_OPEN || t->fin_sent)
		return false;
	t->fin_sent = true;
	t->closed_first = !t->fin_received;
	t->snd_nxt++;
	return true;
}

static struct segment bare_ack(const struct tcp *t)
{
	return (struct segment){.seq = t->snd_nxt, .ack = t->rcv_nxt, .flags = TCP_ACK};
}

struct segment tcp_abort(struct tcp *t)
{
	struct segment reset = bare_ack(t);

	reset.flags |= TCP_RST;
	t->state = TCP_CLOSED;
	return reset;
}

bool tcp_has_unacked(const struct tcp *t)
{
	return t->state != TCP_CLOSED && t->snd_una != t->snd_nxt;
}

struct segment tcp_output(const struct tcp *t)
{
	struct segment out = {.seq = t->snd_una, .ack = t->rcv_nxt, .flags = TCP_ACK};
	const uint32_t bytes = t->snd_nxt - t->snd_una - t->fin_sent;

	if (t->state == TCP_SYN_SENT) {
		out.flags = TCP_SYN;
	} else if (t->state == TCP_SYN_RECEIVED) {
		out.flags |= TCP_SYN;
	} else if (tcp_has_unacked(t)) {
		out.length = bytes < t->mss ? (uint16_t)bytes : t->mss;
		if (t->fin_sent && out.length == bytes)
			out.flags |= TCP_FIN;
	}
	return out;
}

bool tcp_refuse(const struct segment *in, struct segment *out)
{
	if (in->flags & TCP_ACK)
		*out = (struct segment){.seq = in->ack, .flags = TCP_RST};
	else
		*out = (struct segment){.ack = end_of(in), .flags = TCP_RST | TCP_ACK};
	return !(in->flags & TCP_RST);
}

bool tcp_reopens(const struct tcp *t, const struct segment *in)
{
	return t->state == TCP_TIME_WAIT && in->flags == TCP_SYN && after(in->seq, t->rcv_nxt);
}

static enum tcp_result refuse(const struct segment *in, struct segment *out)
{
	return tcp_refuse(in, out) ? TCP_ANSWER : TCP_SILENT;
}

/* Linux limits the rate of these ACKs (tcp_invalid_ratelimit), except in answer to data. */
static enum tcp_result challenge(struct tcp *t, const struct segment *in, uint32_t now, struct segment *out)
{
	if (!in->length && !(in->flags & TCP_FIN)) {
		if (t->challenged_at == now)
			return TCP_SILENT;
		t->challenged_at = now;
	}
	*out = t->state == TCP_SYN_RECEIVED ? tcp_output(t) : bare_ack(t);
	if (t->state == TCP_SYN_RECEIVED && in->seq + 1 != t->rcv_nxt)
		*out = bare_ack(t);
	return TCP_ANSWER;
}

static enum tcp_result input_syn_sent(struct tcp *t, const struct segment *in, struct segment *out)
{
	if (!(in->flags & TCP_ACK))
		return TCP_SILENT;
	if (in->ack != t->snd_nxt)
		return refuse(in, out);
	if (in->flags & TCP_RST) {
		t->state = TCP_CLOSED;
		return TCP_WAS_RESET;
	}
	if (!(in->flags & TCP_SYN))
		return TCP_SILENT;
	t->state = TCP_OPEN;
	t->snd_una = in->ack;
	t->rcv_nxt = in->seq + 1;
	*out = bare_ack(t);
	return TCP_ANSWER;
}

/* A segment in the window, with an acceptable ACK. */
static enum tcp_result input_valid(struct tcp *t, const struct segment *in, struct segment *out)
{
	const bool acks_more = after(in->ack, t->snd_una);

	if (acks_more)
		t->snd_una = in->ack;
	if (!after(in->seq, t->rcv_nxt) && after(end_of(in), t->rcv_nxt)) {
		t->rcv_nxt = end_of(in);
		t->fin_received = in->flags & TCP_FIN;
	}
	if (t->state == TCP_SYN_RECEIVED)
		t->state = TCP_OPEN;
	if (t->fin_sent && t->fin_received && !tcp_has_unacked(t))
		t->state = t->closed_first ? TCP_TIME_WAIT : TCP_CLOSED;
	if (acks_more && tcp_has_unacked(t)) {
		*out = tcp_output(t);
		return TCP_ANSWER;
	}
	*out = bare_ack(t);
	return end_of(in) != in->seq ? TCP_ANSWER : TCP_SILENT;
}

enum tcp_result tcp_input(struct tcp *t, const struct segment *in, uint32_t now, struct segment *out)
{
	const bool in_window = !after(t->rcv_nxt, end_of(in)) && !after(in->seq, t->rcv_nxt + TCP_WINDOW);

	if (t->state == TCP_CLOSED)
		return refuse(in, out);
	if (t->state == TCP_SYN_SENT)
		return input_syn_sent(t, in, out);
	if (in->flags & TCP_RST) {
		if (in->seq != t->rcv_nxt)
			return in_window ? challenge(t, in, now, out) : TCP_SILENT;
		t->state = TCP_CLOSED;
		return TCP_WAS_RESET;
	}
	/* tcp_check_req: the listener resets a wrong ACK before it looks at the sequence number. */
	if (t->state == TCP_SYN_RECEIVED && (in->flags & TCP_ACK) && in->ack != t->snd_nxt)
		return refuse(in, out);
	if (!in_window || (in->flags & TCP_SYN))
		return challenge(t, in, now, out);
	if (!(in->flags & TCP_ACK) || after(in->ack, t->snd_nxt))
		return TCP_SILENT;
	return input_valid(t, in, out);
}
