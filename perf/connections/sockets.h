/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_SOCKETS_H
#define FL_PERF_CONNECTIONS_SOCKETS_H
/* The servers' sockets: which tuples are open, and which rest in TIME-WAIT as Linux keeps it. Zeros are an empty table. */
#include "perf/connections/segment.h"

struct sockets {
	struct server_socket *slots;
	uint32_t capacity, used;
};

enum syn_answer {
	SYN_ACCEPTED,
	SYN_REFUSED,  /* by TIME-WAIT. A Linux client resets that and tries again, so the socket is open all the same */
	SYN_COLLIDES, /* with an open connection */
};

/* Makes room for so many SYNs. 0 or -ENOMEM. */
int sockets_reserve(struct sockets *all, uint32_t count, uint32_t now_ms);
void sockets_free(struct sockets *all);
/* Opens a socket. A SYN that ends a TIME-WAIT changes *first_seq, the server's initial sequence number. */
enum syn_answer sockets_accept(struct sockets *all, const struct segment *syn, uint32_t now_ms, uint32_t *first_seq);
/* The client's FIN has followed the server's. */
void sockets_rest(struct sockets *all, const struct segment *fin, uint32_t now_ms);
/* Closes an open socket without TIME-WAIT. */
void sockets_abort(struct sockets *all, const struct tuple *tuple);
#endif
