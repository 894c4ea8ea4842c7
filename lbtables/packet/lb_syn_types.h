/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_SYN_TYPES_H
#define FL_LBTABLES_PACKET_LB_SYN_TYPES_H
/* Scratch space for SYN cookies (lb_cookie.h), in each CPU's arrival. */
#include <stdint.h>

/* A segment as a task would get it: an IPv4 and a TCP header with the fields that a cookie depends on. */
struct lb_cookie_query {
	uint8_t version, unused[11];
	uint32_t client_be, task_be; /* laid out as struct bpf_sock_tuple */
	uint16_t client_port_be, port_be;
	uint32_t seq_be, ack_seq_be;
	uint8_t offset, flags, unused2[6];
	uint32_t mss_option_be;
	uint32_t cookie; /* out, for a SYN */
};
_Static_assert(__builtin_offsetof(struct lb_cookie_query, client_port_be) == 20, "TCP follows IPv4");
_Static_assert(__builtin_offsetof(struct lb_cookie_query, mss_option_be) == 40, "options follow TCP");

enum lb_cookie_status {
	LB_COOKIE_NO, /* a SYN needs no cookie; an ACK has none */
	LB_COOKIE_YES,
	LB_COOKIE_DISABLED, /* the task's kernel neither makes nor takes cookies */
};

struct lb_syn {
	/* IPv4 and TCP headers of the SYN, then of its SYN-ACK: 80 bytes, and room for the verifier's idea of
	 * an option that begins at the last one. */
	uint8_t headers[88] __attribute__((aligned(8)));
	struct lb_cookie_query query;
	uint32_t timestamp_be; /* the client's */
	uint16_t mss;
	uint8_t scale;
	uint8_t options;              /* that a cookie can keep: bits by enum lb_tcp_option */
	uint16_t pseudo_sum, tcp_sum; /* of the SYN-ACK */
	uint8_t length;               /* of the headers */
};
#endif
