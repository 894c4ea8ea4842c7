/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_RAFT_TRANSPORT_STREAM_H
#define FL_RAFT_TRANSPORT_STREAM_H
/*
 * A TCP connection that speaks TLS, on a libuv loop; loop thread only. Its owner gets events until
 * stream_close or the closed event, whichever comes first. Owners may call stream_close in any
 * event.
 */
#include <uv.h>

#include "raft/transport/handshake_queue.h"
#include "raft/transport/tls.h"
#include "raft/transport/transport_limits.h"

/* What streams of a loop share: a read lasts no longer than its callback. */
struct stream_home {
	uv_loop_t *loop;
	/* TRANSPORT_READ_BYTES. NULL: of many streams that are mostly idle, each of which then has
	 * no buffer but while it reads or writes. */
	uint8_t *read_buffer;
	/* For people's clients: one that reads nothing for hours is not dead, one that answers no
	 * probe for a minute is; and who is refused is given time to hear why. */
	bool patient;
	/* Of a listener for strangers; NULL: a handshake goes on as soon as something comes. */
	struct handshake_queue *handshake_queue;
};

struct stream_events {
	/* Authenticated, as its tls_context says. */
	void (*ready)(void *owner, const struct tls_identity *peer);
	void (*data)(void *owner, const uint8_t *data, size_t size);
	void (*drained)(void *owner); /* all that was written is with the kernel */
	/* The peer sends nothing more and may still read. NULL: that is the connection's end. */
	void (*ended)(void *owner);
	/* err: negative errno; -EACCES: authentication. Not in answer to stream_close. */
	void (*closed)(void *owner, int err, const char *why);
};

struct stream;
/* timeout_ms: until stream_settle is called. */
int stream_dial(struct stream_home *home, const struct sockaddr *address, struct tls_context *tls,
		unsigned int timeout_ms, const struct stream_events *events, void *owner,
		struct stream **out);
int stream_accept(struct stream_home *home, uv_stream_t *listener, struct tls_context *tls,
		  unsigned int timeout_ms, const struct stream_events *events, void *owner,
		  struct stream **out);
/* The connection is what was wanted; the timeout no longer runs. */
void stream_settle(struct stream *stream);
/* After ready, while not busy. On failure the stream is of no more use: close it. */
int stream_write(struct stream *stream, const void *data, size_t size);
/* Something written is not with the kernel yet; drained will say when it is. */
bool stream_busy(const struct stream *stream);
/* While it is paused nothing is read from the socket: the peer's writes block in the end, and its
 * going is not noticed. What TLS has by then still comes: TRANSPORT_READ_BYTES at most. */
void stream_pause(struct stream *stream, bool paused);
/* After ready. */
const X509 *stream_certificate(const struct stream *stream); /* as tls_session_certificate */
const STACK_OF(X509) * stream_chain(const struct stream *stream); /* as tls_session_chain */
int stream_peer_address(const struct stream *stream, struct sockaddr_storage *address);
/* NULL is fine. Frees it. */
void stream_close(struct stream *stream);
/* The same after what was written has arrived, if that is within timeout_ms. (A socket that is
 * closed with something unread in it takes along what the peer has not got yet.) */
void stream_finish(struct stream *stream, unsigned int timeout_ms);
#endif
