/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_STREAM_H
#define FL_PERF_LOAD_STREAM_H
/*
 * A non-blocking connection of TCP, TLS or UDP. Calls return -EAGAIN when they must be repeated
 * after an event, and -EPROTO when TLS fails. The process must ignore SIGPIPE.
 */
#include <sys/types.h>

#include "perf/load_plan.h"

struct load_stream {
	int fd; /* -1: closed */
	SSL *tls;
	bool wants_write; /* the last call waits for room to send */
};

/* NULL: the CAs cannot be loaded. ca_file NULL: the system's. */
SSL_CTX *load_stream_tls_context(const char *ca_file, bool insecure);

/* Makes the socket. An error is the client's own, not the target's. */
int load_stream_open(struct load_stream *stream, const struct load_plan *plan, const struct load_target *target);
/* Begins to connect. Once the socket is writable, load_stream_establish() tells the outcome. */
int load_stream_connect(struct load_stream *stream, const struct load_target *target);
int load_stream_establish(struct load_stream *stream);

ssize_t load_stream_write(struct load_stream *stream, const char *bytes, size_t size);
/* 0: the peer has closed. size must hold a whole TLS record, or epoll would miss its rest. */
ssize_t load_stream_read(struct load_stream *stream, char *bytes, size_t size);

/* Describes the error that a call has just returned. */
void load_stream_explain(const struct load_stream *stream, int error, char *text, size_t size);
void load_stream_close(struct load_stream *stream);
#endif
