/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_TCP_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_TCP_H
/*
 * One end of a TCP connection, as Linux behaves (RFC 9293, RFC 5961). Clients and tasks share it.
 * It has a fixed window, no options and no queue for segments that arrive out of order.
 * Pure: the caller passes segments and time in, and fills in addresses and ports.
 */
#include <stdbool.h>
#include <stdint.h>

enum { TCP_WINDOW = 0x7fff };

struct segment {
	uint32_t seq, ack;
	uint16_t length; /* of the payload */
	uint8_t flags;
};

enum tcp_state {
	TCP_CLOSED,
	TCP_SYN_SENT,
	TCP_SYN_RECEIVED,
	TCP_OPEN, /* established, or closing: see fin_sent and fin_received */
	TCP_TIME_WAIT,
};

struct tcp {
	enum tcp_state state;
	uint32_t snd_una, snd_nxt, rcv_nxt;
	uint32_t challenged_at; /* tick of the last answer to an invalid segment */
	uint16_t mss;
	bool fin_sent, fin_received, closed_first;
};

enum tcp_result {
	TCP_SILENT,
	TCP_ANSWER,    /* send *out */
	TCP_WAS_RESET, /* the segment closed this end */
};

void tcp_connect(struct tcp *t, uint32_t isn, uint16_t mss);
void tcp_accept(struct tcp *t, const struct segment *syn, uint32_t isn, uint16_t mss);
/* Queue data or a FIN for tcp_output. False: this end cannot send any more. */
bool tcp_write(struct tcp *t, uint32_t bytes);
bool tcp_shutdown(struct tcp *t);
/* Closes this end and returns the reset, which has the ACK flag. */
struct segment tcp_abort(struct tcp *t);

/* The oldest unacknowledged segment, or else a bare ACK. */
struct segment tcp_output(const struct tcp *t);
enum tcp_result tcp_input(struct tcp *t, const struct segment *in, uint32_t now, struct segment *out);
/* The answer of a kernel that has no socket for the segment. False: none. */
bool tcp_refuse(const struct segment *in, struct segment *out);

bool tcp_has_unacked(const struct tcp *t);
/* True if this SYN may replace a socket in TIME-WAIT (RFC 1122 section 4.2.2.13). */
bool tcp_reopens(const struct tcp *t, const struct segment *in);
#endif
