/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/link/link.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/link/internal.h"
#include "control/link/queue.h"
#include "raft/transport/address.h"
#include "raft/transport/frame.h"
#include "raft/transport/lookup.h"
#include "raft/transport/stream.h"

enum {
	HEADER_SIZE = 16,
	WRITE_SIZE = 64 << 10, /* given to TLS at a time */
	TURN_SIZE = 1 << 20,   /* in one turn of the loop: others want to write, too */
	HANDSHAKE_MS = 10000,  /* with a listener to whom a thousand nodes come back at once */
	LINGER_MS = 1000,
	HANDLES = 2,
	NAME_ATTEMPTS_MAX = 4,
};
_Static_assert((int)RAFT_ADDRESS_MAX <= (int)LINK_ADDRESS_SIZE, "any address that can be dialled");

enum stage {
	OPENING,
	OPEN,
	LEAVING, /* its owner has left; what waits is still sent */
	GONE,
};

struct link {
	struct stream_home home;
	struct link_identity *identity;
	struct stream *stream; /* NULL: a name is looked up, or it is gone */
	struct lookup *lookup;
	unsigned int refusals;        /* by the name's addresses */
	const struct link_door *door; /* came in by it, and has not entered yet */
	struct link_crowd *crowd;
	unsigned int place; /* in the crowd */

	struct link_events events;
	void *context;

	enum stage stage;
	unsigned int roles, handles;
	uint32_t timeout_ms;
	bool refused; /* -ENOBUFS was said, and drained is owed */
	struct frame_reader frames;
	struct link_queue queue;
	uv_idle_t writer; /* runs once in a turn that has brought something to write */
	uv_timer_t timer; /* for who dials, and who leaves */
	struct link_peer peer;
};

/* -- the end ----------------------------------------------------------------------------------- */

static void handle_closed(uv_handle_t *handle)
{
	struct link *link = handle->data;

	if (--link->handles)
		return;
	frame_reader_free(&link->frames);
	link_queue_free(&link->queue);
	link_identity_release(link->identity);
	free(link);
}

/* Memory stays until the loop turns: who calls may be in the midst of it. */
static void dispose(struct link *link)
{
	assert(link->stage != GONE);
	link->stage = GONE;
	link_leave_crowd(link);
	stream_close(link->stream);
	lookup_cancel(link->lookup);
	uv_close((uv_handle_t *)&link->writer, handle_closed);
	uv_close((uv_handle_t *)&link->timer, handle_closed);
}

static void fail(struct link *link, int code, const char *why)
{
	const enum stage before = link->stage;

	if (before == GONE)
		return;
	dispose(link);
	if (link->door)
		link->door->refused(link->door->owner, link->peer.address, why);
	else if (before != LEAVING)
		link->events.closed(link->context, link, code, why);
}

static void timed_out(uv_timer_t *timer)
{
	fail(timer->data, -ETIMEDOUT, "no answer in time");
}

static void finish(struct link *link)
{
	stream_finish(link->stream, LINGER_MS);
	link->stream = NULL;
	dispose(link);
}

void link_close(struct link *link)
{
	if (!link || link->stage == LEAVING || link->stage == GONE)
		return;
	if (link->stage == OPENING || !link_queue_size(&link->queue)) {
		finish(link);
		return;
	}
	link->stage = LEAVING;
	link_leave_crowd(link);
	uv_timer_start(&link->timer, timed_out, LINGER_MS, 0);
}

/* -- writing ----------------------------------------------------------------------------------- */

static void say_drained(struct link *link)
{
	if (!link->refused || link_queue_size(&link->queue) > LINK_QUEUE_SIZE_MAX / 2)
		return;
	link->refused = false;
	if (link->stage == OPEN && link->events.drained)
		link->events.drained(link->context, link);
}

static void turn(uv_idle_t *writer);

static void write_some(struct link *link)
{
	size_t left = TURN_SIZE, size;

	while (left && !stream_busy(link->stream) && (size = link_queue_size(&link->queue))) {
		int err;

		if (size > WRITE_SIZE)
			size = WRITE_SIZE;
		err = stream_write(link->stream, link->queue.data + link->queue.start, size);
		if (err) {
			fail(link, err, "cannot write");
			return;
		}
		link_queue_drop(&link->queue, size);
		left -= size;
	}
	/* Where it is busy, was_drained goes on. */
	if (stream_busy(link->stream) || !link_queue_size(&link->queue))
		uv_idle_stop(&link->writer);
	else
		uv_idle_start(&link->writer, turn);
	say_drained(link);
	if (link->stage == LEAVING && !link_queue_size(&link->queue))
		finish(link);
}

static void turn(uv_idle_t *writer)
{
	write_some(writer->data);
}

static void write_soon(struct link *link)
{
	if (link->stage != OPENING && !stream_busy(link->stream))
		uv_idle_start(&link->writer, turn);
}

static void put(uint8_t *at, uint64_t value, unsigned int size)
{
	while (size--) {
		at[size] = (uint8_t)value;
		value >>= 8;
	}
}

/* Where the message is to be written. */
static int begin_message(struct link *link, uint32_t kind, uint64_t call, size_t size, uint8_t **at)
{
	if (link->stage == LEAVING || link->stage == GONE)
		return -EPIPE;
	if (size > LINK_MESSAGE_SIZE_MAX)
		return -EMSGSIZE;
	if (link_queue_size(&link->queue) + HEADER_SIZE + size > LINK_QUEUE_SIZE_MAX) {
		link->refused = true;
		return -ENOBUFS;
	}
	*at = link_queue_add(&link->queue, HEADER_SIZE + size);
	if (!*at)
		return -ENOMEM;
	put(*at, size, 4);
	put(*at + 4, kind, 4);
	put(*at + 8, call, 8);
	*at += HEADER_SIZE;
	write_soon(link);
	return 0;
}

int link_send(struct link *link, uint32_t kind, uint64_t call, const ProtobufCMessage *message)
{
	uint8_t *at;
	const int err = begin_message(
	    link, kind, call, message ? protobuf_c_message_get_packed_size(message) : 0, &at);

	if (!err && message)
		protobuf_c_message_pack(message, at);
	return err;
}

int link_send_bytes(struct link *link, uint32_t kind, uint64_t call, const void *bytes, size_t size)
{
	uint8_t *at;
	const int err = begin_message(link, kind, call, size, &at);

	if (!err && size)
		memcpy(at, bytes, size);
	return err;
}

size_t link_waiting(const struct link *link)
{
	return link_queue_size(&link->queue);
}

/* -- reading ----------------------------------------------------------------------------------- */

static uint64_t get(const uint8_t *at, unsigned int size)
{
	uint64_t value = 0;

	while (size--)
		value = value << 8 | *at++;
	return value;
}

/* An empty message of no kind tells the dialler that its certificate was accepted, which TLS 1.3
 * does not. */
static void take_greeting(struct link *link, uint32_t kind)
{
	if (kind) {
		fail(link, -EPROTO, "it does not greet");
		return;
	}
	uv_timer_stop(&link->timer);
	stream_settle(link->stream);
	link->stage = OPEN;
	if (link_queue_size(&link->queue))
		write_soon(link);
	if (link->events.opened)
		link->events.opened(link->context, link);
}

static void take_frame(struct link *link, const struct frame *frame)
{
	enum { REST = HEADER_SIZE - WIRE_HEADER }; /* the length is cut off */
	const uint32_t kind = (uint32_t)get(frame->payload, 4);
	const uint64_t call = get(frame->payload + 4, 8);

	if (link->stage == OPENING)
		take_greeting(link, kind);
	else if (kind)
		link->events.received(link->context, link, kind, call, frame->payload + REST,
				      frame->size - REST);
}

static void take_data(void *owner, const uint8_t *data, size_t size)
{
	struct link *link = owner;

	while (size && (link->stage == OPENING || link->stage == OPEN)) {
		const size_t most =
		    link->peer.identified ? LINK_MESSAGE_SIZE_MAX : LINK_STRANGER_SIZE_MAX;
		struct frame frame;
		const ssize_t taken =
		    frame_reader_feed(&link->frames, most + link->frames.extra, data, size, &frame);

		if (taken < 0) {
			fail(link, (int)taken,
			     taken == -EMSGSIZE ? "too large a message" : "no memory");
			return;
		}
		data += taken;
		size -= (size_t)taken;
		if (frame.payload)
			take_frame(link, &frame);
		/* Small questions have large answers. */
		if (!link->peer.identified &&
		    link_queue_size(&link->queue) > LINK_STRANGER_SIZE_MAX)
			fail(link, -ENOBUFS, "it asks and does not read");
	}
	if (!link->frames.size)
		frame_reader_free(&link->frames);
}

/* -- who is there ------------------------------------------------------------------------------ */

/* 0, also for who shows no certificate. */
static int identify(struct link *link, struct error *error)
{
	const X509 *certificate = stream_certificate(link->stream);
	const char *cluster = link->identity->cluster;
	struct node_identity found;

	if (!certificate)
		return 0;
	if (node_identity_of(certificate, &found))
		return error_set(error, -EACCES, "its certificate names no node");
	if (cluster[0] && strcmp(found.cluster, cluster))
		return error_set(error, -EACCES,
				   "Permission denied: remote certificate not part of "
				   "organization: %s",
				   cluster);
	if (!(link->roles & 1U << found.role))
		return error_set(error, -EACCES,
				   "Permission denied: unauthorized peer role: %s",
				   node_role_unit(found.role));
	link->peer.identity = found;
	link->peer.identified = true;
	return 0;
}

/* An IPv4 client of a socket for both is to look like one. */
static void unmap(struct sockaddr_storage *address)
{
	const struct sockaddr_in6 v6 = *(const struct sockaddr_in6 *)address;
	struct sockaddr_in *v4 = (struct sockaddr_in *)address;

	if (v6.sin6_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr))
		return;
	*v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = v6.sin6_port};
	memcpy(&v4->sin_addr, v6.sin6_addr.s6_addr + 12, 4);
}

static void read_address(struct link *link)
{
	struct sockaddr_storage address;

	if (stream_peer_address(link->stream, &address))
		return;
	unmap(&address);
	uv_ip_name((const struct sockaddr *)&address, link->peer.host, sizeof(link->peer.host));
	if (!link->peer.address[0])
		raft_address_format((const struct sockaddr *)&address, link->peer.address);
}

static void enter(struct link *link)
{
	static const uint8_t greeting[HEADER_SIZE];
	const struct link_door *door = link->door;
	const int err = stream_write(link->stream, greeting, sizeof(greeting));

	if (err) {
		fail(link, err, "cannot write");
		return;
	}
	stream_settle(link->stream);
	link->stage = OPEN;
	link->door = NULL;
	link_leave_crowd(link);
	door->entered(door->owner, link);
}

static void became_ready(void *owner, const struct tls_identity *unused)
{
	struct link *link = owner;
	struct error error;

	(void)unused;
	read_address(link);
	if (identify(link, &error))
		fail(link, error.code, error.message);
	else if (link->door)
		enter(link);
}

static void was_drained(void *owner)
{
	struct link *link = owner;

	if (link->stage != OPENING)
		write_some(link);
}

static lookup_done looked_up;

/* A name often has an IPv6 address first, and a manager listens on IPv4 by default. False: the link has failed. */
static bool try_next_address(struct link *link, int err)
{
	struct address address;

	if (err != -ECONNREFUSED || link->stage != OPENING)
		return false;
	if (raft_address_parse(link->peer.address, &address) || address.numeric)
		return false;
	if (++link->refusals == NAME_ATTEMPTS_MAX)
		return false;
	return !lookup_start(link->home.loop, &address, link->refusals, looked_up, link, &link->lookup);
}

static void was_closed(void *owner, int err, const char *why)
{
	struct link *link = owner;

	link->stream = NULL;
	if (try_next_address(link, err))
		return;
	fail(link, err, why);
}

static const struct stream_events events_of_stream = {
    .ready = became_ready,
    .data = take_data,
    .drained = was_drained,
    .closed = was_closed,
};

/* -- the beginning ----------------------------------------------------------------------------- */

static struct link *make(uv_loop_t *loop, struct link_identity *identity,
			 const struct link_events *events, void *context)
{
	struct link *link = calloc(1, sizeof(*link));

	if (!link)
		return NULL;
	link->home.loop = loop;
	link->identity = link_identity_hold(identity);
	link->events = *events;
	link->context = context;
	link->frames.extra = HEADER_SIZE - WIRE_HEADER;
	link->handles = HANDLES;
	uv_idle_init(loop, &link->writer);
	uv_timer_init(loop, &link->timer);
	link->writer.data = link->timer.data = link;
	return link;
}

static int dial(struct link *link, const struct sockaddr *address)
{
	return stream_dial(&link->home, address, link->identity->tls, link->timeout_ms,
			   &events_of_stream, link, &link->stream);
}

static void looked_up(void *owner, int err, const struct sockaddr *address)
{
	struct link *link = owner;

	link->lookup = NULL;
	if (!err)
		err = dial(link, address);
	if (err)
		fail(link, err, uv_strerror(err));
}

int link_dial(uv_loop_t *loop, const char *text, struct link_identity *identity, unsigned int roles,
	      uint32_t timeout_ms, const struct link_events *events, void *context,
	      struct link **out)
{
	struct address address;
	struct link *link;
	int err;

	if (raft_address_parse(text, &address))
		return -EINVAL;
	link = make(loop, identity, events, context);
	if (!link)
		return -ENOMEM;
	strcpy(link->peer.address, text);
	link->roles = roles;
	link->timeout_ms = timeout_ms;
	err = address.numeric ? dial(link, (const struct sockaddr *)&address.sockaddr)
			      : lookup_start(loop, &address, 0, looked_up, link, &link->lookup);
	if (!err)
		err = uv_timer_start(&link->timer, timed_out, timeout_ms, 0);
	if (err)
		dispose(link);
	else
		*out = link;
	return err;
}

int link_accept(uv_loop_t *loop, uv_stream_t *stream, struct link_identity *identity,
		const struct link_events *events, void *context, const struct link_door *door,
		struct link **out)
{
	struct link *link = make(loop, identity, events, context);
	int err;

	if (!link)
		return -ENOMEM;
	link->roles = NODE_ROLE_WORKERS | NODE_ROLE_MANAGERS;
	link->home.handshake_queue = door->handshake_queue;
	err = stream_accept(&link->home, stream, identity->tls, HANDSHAKE_MS, &events_of_stream,
			    link, &link->stream);
	if (err) {
		dispose(link);
		return err;
	}
	link->door = door;
	read_address(link);
	*out = link;
	return 0;
}

/* -- crowds ------------------------------------------------------------------------------------ */

void link_leave_crowd(struct link *link)
{
	struct link_crowd *crowd = link->crowd;

	if (!crowd)
		return;
	link->crowd = NULL;
	crowd->links[link->place] = crowd->links[--crowd->count];
	crowd->links[link->place]->place = link->place;
}

void link_enter_crowd(struct link *link, struct link_crowd *crowd)
{
	assert(!link->crowd);
	if (crowd->count == crowd->max)
		fail(crowd->links[crowd->turn++ * 2654435761U % crowd->count], -ECONNRESET,
		     "too many strangers");
	link->crowd = crowd;
	link->place = crowd->count;
	crowd->links[crowd->count++] = link;
}

/* -- the owner's ------------------------------------------------------------------------------- */

const struct link_peer *link_peer(const struct link *link)
{
	return &link->peer;
}

void link_set_context(struct link *link, const struct link_events *events, void *context)
{
	link->events = *events;
	link->context = context;
}
