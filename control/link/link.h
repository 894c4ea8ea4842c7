/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_LINK_LINK_H
#define FL_CONTROL_LINK_LINK_H
/*
 * Connections between nodes on the cluster's port (2377): messages of control/proto/cluster.proto
 * over TLS 1.3 on a libuv loop. Who dials and who listens have the same to say afterwards: a link
 * carries messages both ways until it closes.
 *
 *     0        4        8                16
 *     +--------+--------+----------------+-----------------------+
 *     | size   | kind   | call           | message, size bytes   |     big-endian
 *     +--------+--------+----------------+-----------------------+
 *
 * call ties a reply to its request: who asks chooses a number that it has not in use, who answers
 * gives it back; 0 where nothing is tied.
 *
 * Both sides show a certificate of the cluster's CA, whose subject says who they are
 * (ca/node_certificate.h). There is one exception: a node that joins has none yet, and is let in as
 * a stranger (link_peer.identified is false), to ask for the root and for a certificate and for
 * nothing else: that is for the receiver to see to.
 *
 * Order is kept. Nothing is repeated: what was sent when a link closes may or may not have arrived.
 *
 * Threads: all of it belongs to the loop's. Callbacks come out of the loop, never out of a call;
 * from them anything may be called, link_close too. SIGPIPE is ignored by main.
 */
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "control/ca/node_certificate.h"
#include "lbtables/error.h"

enum {
	LINK_MESSAGE_SIZE_MAX = 16 << 20,  /* of one message; a larger one ends the link */
	LINK_QUEUE_SIZE_MAX = 64 << 20,    /* what waits to be sent; then -ENOBUFS */
	LINK_STRANGER_SIZE_MAX = 64 << 10, /* of one message from a peer without a certificate, and
					    * of what waits for it when it says more */
	LINK_STRANGERS_MAX = 64,           /* on a listener; one more makes a random one go */
	LINK_ARRIVING_MAX = 1024,          /* the same, of those whose handshake is not over */
	LINK_ADDRESS_SIZE = 272,           /* HOST:PORT with its NUL */
};

/* -- who we are ------------------------------------------------------------------------------- */

/* Trusted roots and, but for a node that joins, our certificate and key. Immutable, counted; links
 * keep what they need of it, so it may be released at once. */
struct link_identity;
/* PEM texts. certificate and key NULL: a stranger's. trust NULL: whoever answers is believed, which
 * is for fetching the root alone (join_token_pin then tells whether it is the right one). */
int link_identity_new(const char *trust, const char *certificate, const char *key,
		      struct link_identity **out, struct error *error);
/* For who dials again later. Returns identity. */
struct link_identity *link_identity_hold(struct link_identity *identity);
void link_identity_release(struct link_identity *identity); /* NULL is fine */

/* -- a link ----------------------------------------------------------------------------------- */

struct link;

struct link_peer {
	bool identified; /* it has shown a certificate: */
	struct node_identity identity;
	char address[LINK_ADDRESS_SIZE]; /* as it was dialled, or where it comes from */
	char host[64];                   /* its IP address alone, as text */
};

struct link_events {
	/* The peer has let us in. Of a dialled one, what was sent before this goes out now; those
	 * that came in begin with link_listener's. May be NULL. */
	void (*opened)(void *context, struct link *link);
	/* bytes: good during the call. */
	void (*received)(void *context, struct link *link, uint32_t kind, uint64_t call,
			 const uint8_t *bytes, size_t size);
	/* After -ENOBUFS: half of the queue is free again. May be NULL. */
	void (*drained)(void *context, struct link *link);
	/* The last of them, once, also where it never opened; link is not to be used after it.
	 * code: a negative errno; why: for people. Not called after link_close. */
	void (*closed)(void *context, struct link *link, int code, const char *why);
};

/* Dials "HOST:PORT" (a name is looked up); roles: set of NODE_ROLE_..., what the peer's certificate
 * must be of. Opens or closes within timeout_ms. */
int link_dial(uv_loop_t *loop, const char *address, struct link_identity *identity,
	      unsigned int roles, uint32_t timeout_ms, const struct link_events *events,
	      void *context, struct link **out);

/* 0; -ENOBUFS: too much waits, the message was not taken; -EMSGSIZE; -EPIPE: it is closing;
 * -ENOMEM. message NULL: a kind that says all. */
int link_send(struct link *link, uint32_t kind, uint64_t call, const ProtobufCMessage *message);
/* The same for bytes that are a message already. */
int link_send_bytes(struct link *link, uint32_t kind, uint64_t call, const void *bytes,
		    size_t size);
/* Bytes that wait. */
size_t link_waiting(const struct link *link);

/* What waits is still sent if the peer takes it within a second. No callback comes any more. */
void link_close(struct link *link);

const struct link_peer *link_peer(const struct link *link);
/* The owner's, for what it keeps of a link that came in. */
void link_set_context(struct link *link, const struct link_events *events, void *context);

/* -- a listener ------------------------------------------------------------------------------- */

struct link_listener;

struct link_listener_options {
	uv_loop_t *loop;
	const char *address; /* "0.0.0.0:2377"; port 0: any */
	struct link_identity *identity;
	struct link_events events; /* of the links that came in, until link_set_context */
	/* A link that came in, authenticated or a stranger's. */
	void (*accepted)(void *context, struct link *link);
	void (*said)(void *context, const char *line); /* for a log; NULL is fine */
	void *context;
};
int link_listen(const struct link_listener_options *options, struct link_listener **out,
		struct error *error);
/* For links to come. */
void link_listener_set_identity(struct link_listener *listener, struct link_identity *identity);
const char *link_listener_address(const struct link_listener *listener); /* with the real port */
/* The listener alone: links that came in are closed by who owns them. */
void link_listener_close(struct link_listener *listener);
#endif
