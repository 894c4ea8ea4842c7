/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_REMOTE_H
#define FL_CONTROL_API_REMOTE_H
/*
 * Clients over TCP, each with a certificate of a CA that is trusted: TLS ends here, and the plain
 * end of a socket pair goes to the HTTP server, which sees a unix socket like any other.
 *
 *   client --TLS--> stream (raft/transport/stream.h) <--> pipe ==socket pair==> came(fd)
 *
 * Each direction is read only while the other side takes it; halves are closed as the client and
 * the server close them. Loop thread only.
 */
#include <uv.h>

#include "control/api/caller.h"
#include "lbtables/error.h"

/* PEM texts. */
struct api_tcp {
	const char *address; /* HOST:PORT, of numbers */
	const char *ca;      /* whose clients may come; NULL: no certificate is asked of them */
	const char *certificate, *key; /* NULL: plain HTTP, without remote.c (server.h) */
};

struct api_remote;

struct api_remote_events {
	void (*came)(void *context, int fd, const struct api_caller *caller); /* takes the descriptor */
	void (*refused)(void *context, const char *who, const char *why);
	void *context;
};

int api_remote_open(uv_loop_t *loop, const struct api_tcp *tcp,
		    const struct api_remote_events *events, struct api_remote **out,
		    struct error *error);
/* Frees it: no event comes any more. Who was let in stays until the server hangs up. NULL is fine.
 */
void api_remote_close(struct api_remote *remote);
#endif
