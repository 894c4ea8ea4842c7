/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/api/api_limits.h"
#include "raft/transport/address.h"
#include "raft/transport/listener.h"
#include "raft/transport/stream.h"

struct api_remote {
	struct stream_home home;
	struct api_remote_events events;
	struct tls_context *tls;
	bool asks_for_certificate;
	struct listener *listener;
	struct client *arriving[API_ARRIVING_MAX];
	unsigned int arriving_count;
};

struct client {
	struct api_remote *remote; /* NULL: it was let in, or nobody listens any more */
	struct stream *stream;     /* NULL: it has gone */
	struct sockaddr_storage address;
	uv_pipe_t pipe;
	bool piped;
	size_t waiting; /* bytes that libuv holds for the server */
	uv_shutdown_t shutdown;
};

struct handover {
	uv_write_t request;
	size_t size;
	char bytes[];
};

/* -- the end ----------------------------------------------------------------------------------- */

static void forget_arriving(struct client *client)
{
	struct api_remote *remote = client->remote;
	unsigned int i = 0;

	if (!remote)
		return;
	while (remote->arriving[i] != client)
		i++;
	remote->arriving[i] = remote->arriving[--remote->arriving_count];
	client->remote = NULL;
}

static void pipe_closed(uv_handle_t *handle)
{
	free(handle->data);
}

/* Its stream is closed, or will be without us. */
static void drop(struct client *client)
{
	forget_arriving(client);
	client->stream = NULL;
	if (!client->piped)
		free(client);
	else if (!uv_is_closing((uv_handle_t *)&client->pipe))
		uv_close((uv_handle_t *)&client->pipe, pipe_closed);
}

static void hang_up(struct client *client)
{
	stream_close(client->stream);
	drop(client);
}

static void stream_gone(void *owner, int err, const char *why)
{
	struct client *client = owner;
	char who[RAFT_ADDRESS_MAX];

	(void)err;
	if (client->remote) {
		raft_address_format((struct sockaddr *)&client->address, who);
		client->remote->events.refused(client->remote->events.context, who, why);
	}
	drop(client);
}

/* -- to the server ----------------------------------------------------------------------------- */

static void handed_over(uv_write_t *request, int status)
{
	struct handover *handover = (struct handover *)request;
	struct client *client = request->data;

	(void)status; /* a server that hung up is noticed by reading */
	client->waiting -= handover->size;
	free(handover);
	if (!client->waiting && client->stream)
		stream_pause(client->stream, false);
}

static void hand_over_later(struct client *client, const uint8_t *data, size_t size)
{
	struct handover *handover = malloc(sizeof(*handover) + size);
	uv_buf_t buffer;

	if (!handover) {
		hang_up(client);
		return;
	}
	handover->request.data = client;
	handover->size = size;
	memcpy(handover->bytes, data, size);
	buffer = uv_buf_init(handover->bytes, (unsigned int)size);
	if (uv_write(&handover->request, (uv_stream_t *)&client->pipe, &buffer, 1, handed_over)) {
		free(handover);
		return;
	}
	client->waiting += size;
	stream_pause(client->stream, true);
}

static void stream_data(void *owner, const uint8_t *data, size_t size)
{
	struct client *client = owner;
	uv_buf_t buffer = uv_buf_init((char *)(uintptr_t)data, (unsigned int)size);
	const int sent =
	    client->waiting ? 0 : uv_try_write((uv_stream_t *)&client->pipe, &buffer, 1);

	if (sent < 0 && sent != UV_EAGAIN)
		return; /* the server hung up: the rest of what it said is still to be read */
	if (sent > 0) {
		data += sent;
		size -= (size_t)sent;
	}
	if (size)
		hand_over_later(client, data, size);
}

static void half_closed(uv_shutdown_t *request, int status)
{
	(void)request, (void)status;
}

static void stream_ended(void *owner)
{
	struct client *client = owner;

	uv_shutdown(&client->shutdown, (uv_stream_t *)&client->pipe, half_closed);
}

/* -- to the client ----------------------------------------------------------------------------- */

static void lend_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
	(void)handle, (void)suggested;
	buffer->base = malloc(API_READ_BYTES);
	buffer->len = buffer->base ? API_READ_BYTES : 0;
}

static void pipe_read(uv_stream_t *pipe, ssize_t size, const uv_buf_t *buffer)
{
	struct client *client = pipe->data;

	if (size < 0) { /* all that was read before is with the kernel */
		stream_finish(client->stream, API_FAREWELL_MS);
		drop(client);
	} else if (size > 0 && stream_write(client->stream, buffer->base, (size_t)size)) {
		hang_up(client);
	} else if (stream_busy(client->stream)) {
		uv_read_stop(pipe);
	}
	free(buffer->base);
}

static void stream_drained(void *owner)
{
	struct client *client = owner;

	if (client->piped && !uv_is_closing((uv_handle_t *)&client->pipe))
		uv_read_start((uv_stream_t *)&client->pipe, lend_buffer, pipe_read);
}

/* -- the beginning ----------------------------------------------------------------------------- */

static void stream_ready(void *owner, const struct tls_identity *peer)
{
	struct client *client = owner;
	const struct api_remote_events events = client->remote->events;
	struct api_caller caller;
	int ends[2];

	(void)peer;
	stream_settle(client->stream);
	if (client->remote->asks_for_certificate && !stream_chain(client->stream)) {
		hang_up(client); /* TLS has seen to it, but one without a certificate would have no limit */
		return;
	}
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends)) {
		hang_up(client);
		return;
	}
	uv_pipe_init(client->remote->home.loop, &client->pipe, 0);
	client->pipe.data = client;
	client->piped = true;
	forget_arriving(client);
	if (uv_pipe_open(&client->pipe, ends[0])) {
		close(ends[0]);
		close(ends[1]);
		hang_up(client);
		return;
	}
	uv_read_start((uv_stream_t *)&client->pipe, lend_buffer, pipe_read);
	api_caller_of_certificate(stream_chain(client->stream), &client->address, &caller);
	events.came(events.context, ends[1], &caller);
}

static int somebody_came(void *owner, uv_stream_t *listener)
{
	static const struct stream_events events = {.ready = stream_ready,
						    .data = stream_data,
						    .drained = stream_drained,
						    .ended = stream_ended,
						    .closed = stream_gone};
	struct api_remote *remote = owner;
	struct client *client = calloc(1, sizeof(*client));
	int err;

	if (!client)
		return -ENOMEM;
	err = stream_accept(&remote->home, listener, remote->tls, API_HANDSHAKE_MS, &events, client,
			    &client->stream);
	if (err) {
		free(client);
		return err;
	}
	stream_peer_address(client->stream, &client->address);
	if (remote->arriving_count == API_ARRIVING_MAX)
		hang_up(remote->arriving[(unsigned int)random() % API_ARRIVING_MAX]);
	client->remote = remote;
	remote->arriving[remote->arriving_count++] = client;
	return 0;
}

int api_remote_open(uv_loop_t *loop, const struct api_tcp *tcp,
		    const struct api_remote_events *events, struct api_remote **out,
		    struct error *problem)
{
	const struct tls_pem pem = {tcp->ca, tcp->certificate, tcp->key};
	struct api_remote *remote;
	struct raft_error error = {0};
	struct address address;
	uint16_t port;
	int err;

	if (raft_address_parse(tcp->address, &address) || !address.numeric)
		return error_set(problem, -EINVAL,
				   "%.256s: not an address to listen on: 0.0.0.0:2376 is one",
				   tcp->address);
	remote = calloc(1, sizeof(*remote));
	if (!remote)
		return error_set(problem, -ENOMEM, "no memory to listen");
	remote->home = (struct stream_home){.loop = loop, .patient = true};
	remote->events = *events;
	remote->asks_for_certificate = tcp->ca;
	err = tls_context_new_service(&pem, &remote->tls, &error);
	if (err) {
		free(remote);
		return error_set(problem, err, "%.256s: %.200s", tcp->address, error.text);
	}
	tls_context_allow_critical(remote->tls, API_LIMIT_EXTENSION);
	err = handshake_queue_open(loop, &remote->home.handshake_queue);
	if (!err)
		err = listener_open(loop, (const struct sockaddr *)&address.sockaddr, somebody_came,
				    remote, &port, &remote->listener);
	if (err) {
		handshake_queue_close(remote->home.handshake_queue);
		tls_context_free(remote->tls);
		free(remote);
		return error_set(problem, err, "listen tcp %.256s: %s", tcp->address,
				   strerror(-err));
	}
	*out = remote;
	return 0;
}

void api_remote_close(struct api_remote *remote)
{
	if (!remote)
		return;
	while (remote->arriving_count)
		hang_up(remote->arriving[0]);
	listener_close(remote->listener);
	handshake_queue_close(remote->home.handshake_queue);
	tls_context_free(remote->tls);
	free(remote);
}
