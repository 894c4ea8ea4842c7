/* SPDX-License-Identifier: BSD-2-Clause */
/* A task's sockets on the loop, and what comes in by UDP. */
#include <stddef.h>
#include <stdlib.h>

#include "agent/dns/server.h"

void client_asks(const struct client *client, const uint8_t *message, size_t size)
{
	struct listener *listener = client->listener;
	struct dns *dns = listener->dns;
	struct dns_question question;
	size_t room = client->stream ? UINT16_MAX : sizeof(dns->reply);

	switch (dns_answer(dns->zone, &listener->asker, message, size, !client->stream, &question,
			   dns->reply, &room)) {
	case DNS_IGNORE:
		return;
	case DNS_ANSWERED:
		dns_count(&dns->counters.own);
		client_reply(client, dns->reply, room);
		return;
	case DNS_ASK_OTHERS:
		forward(client, &question);
	}
}

/* What a full socket does not take is lost, as on any network: the asker asks again. */
void client_reply(const struct client *client, const uint8_t *bytes, size_t size)
{
	const uv_buf_t buffer = {.base = (char *)bytes, .len = size};

	if (client->stream)
		stream_reply(client->stream, bytes, size);
	else
		(void)uv_udp_try_send(&client->listener->udp, &buffer, 1,
				      (const struct sockaddr *)&client->from);
}

static void give_buffer(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
	const struct listener *listener = handle->data;

	(void)wanted;
	*out = uv_buf_init((char *)listener->dns->received, sizeof(listener->dns->received));
}

static void received(uv_udp_t *udp, ssize_t size, const uv_buf_t *buffer,
		     const struct sockaddr *from, unsigned int flags)
{
	if (size > 0 && from && from->sa_family == AF_INET && !(flags & UV_UDP_PARTIAL))
		client_asks(&(struct client){.listener = udp->data,
					     .from = *(const struct sockaddr_in *)from},
			    (const uint8_t *)buffer->base, (size_t)size);
}

/* -- its life ------------------------------------------------------------------------------ */
void listener_let_go(struct listener *listener)
{
	if (--listener->handles)
		return;
	text_pool_release(&listener->texts);
	free(listener);
}

static void closed(uv_handle_t *handle)
{
	listener_let_go(handle->data);
}

void listener_begin(struct loop_item *item)
{
	struct listener *listener =
	    (struct listener *)((char *)item - offsetof(struct listener, begin));
	uv_loop_t *loop = &listener->dns->loop;

	listener->handles = 2;
	listener->udp.data = listener->tcp.data = listener;
	uv_udp_init(loop, &listener->udp);
	uv_tcp_init(loop, &listener->tcp);
	/* Nothing here fails of sockets that are open and bound. */
	uv_udp_open(&listener->udp, listener->udp_fd);
	uv_tcp_open(&listener->tcp, listener->tcp_fd);
	uv_udp_recv_start(&listener->udp, give_buffer, received);
	uv_listen((uv_stream_t *)&listener->tcp, STREAMS_TASK_MAX, stream_take);
}

void listener_end(struct loop_item *item)
{
	struct listener *listener =
	    (struct listener *)((char *)item - offsetof(struct listener, end));

	forward_forget(listener, NULL);
	cache_leave(listener->dns->cache, &listener->cached);
	upstream_release(listener->upstream);
	streams_close(listener);
	uv_close((uv_handle_t *)&listener->udp, closed);
	uv_close((uv_handle_t *)&listener->tcp, closed);
}
