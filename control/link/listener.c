/* SPDX-License-Identifier: BSD-2-Clause */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/link/internal.h"
#include "raft/transport/address.h"
#include "raft/transport/handshake_queue.h"
#include "raft/transport/listener.h"

enum { SAID_MAX = 20, SAID_MS = 10000 };

struct link_listener {
	struct link_listener_options options; /* but address */
	struct link_identity *identity;
	struct listener *listener;
	struct link_door door;
	/* Whose handshake is not over, and who has shown no certificate. */
	struct link_crowd arriving, strangers;
	struct link *arriving_links[LINK_ARRIVING_MAX], *stranger_links[LINK_STRANGERS_MAX];
	char address[LINK_ADDRESS_SIZE];
	uint64_t said_since; /* loop time, ms */
	unsigned int said;   /* lines of those who were refused, and of those that were left out */
};

static void entered(void *owner, struct link *link)
{
	struct link_listener *listener = owner;

	if (!link_peer(link)->identified)
		link_enter_crowd(link, &listener->strangers);
	listener->options.accepted(listener->options.context, link);
}

/* Strangers choose how often. */
static bool may_say(struct link_listener *listener)
{
	const uint64_t now = uv_now(listener->options.loop);
	char line[64];

	if (now - listener->said_since >= SAID_MS) {
		if (listener->said > SAID_MAX) {
			snprintf(line, sizeof(line), "warning: and %u others were not let in", listener->said - SAID_MAX);
			listener->options.said(listener->options.context, line);
		}
		listener->said_since = now;
		listener->said = 0;
	}
	return listener->said++ < SAID_MAX;
}

static void refused(void *owner, const char *who, const char *why)
{
	struct link_listener *listener = owner;
	char line[LINK_ADDRESS_SIZE + 256];

	if (!listener->options.said || !may_say(listener))
		return;
	snprintf(line, sizeof(line), "warning: %s was not let in: %s", who, why);
	listener->options.said(listener->options.context, line);
}

static int somebody_came(void *owner, uv_stream_t *stream)
{
	struct link_listener *listener = owner;
	struct link *link;
	const int err = link_accept(listener->options.loop, stream, listener->identity,
				    &listener->options.events, listener->options.context,
				    &listener->door, &link);

	if (!err)
		link_enter_crowd(link, &listener->arriving);
	return err;
}

/* The address with the port that it is. */
static void write_address(struct link_listener *listener, const char *asked, uint16_t port)
{
	const int length = (int)(strrchr(asked, ':') - asked);

	snprintf(listener->address, sizeof(listener->address), "%.*s:%u", length, asked, port);
}

int link_listen(const struct link_listener_options *options, struct link_listener **out,
		struct error *error)
{
	struct link_listener *listener;
	struct address address;
	uint16_t port;
	int err;

	if (raft_address_parse(options->address, &address) || !address.numeric)
		return error_set(error, -EINVAL, "%.256s: not an address to listen on",
				   options->address);
	listener = calloc(1, sizeof(*listener));
	if (!listener)
		return error_set(error, -ENOMEM, "no memory to listen");
	listener->options = *options;
	listener->options.address = NULL;
	listener->door =
	    (struct link_door){.entered = entered, .refused = refused, .owner = listener};
	listener->arriving =
	    (struct link_crowd){.links = listener->arriving_links, .max = LINK_ARRIVING_MAX};
	listener->strangers =
	    (struct link_crowd){.links = listener->stranger_links, .max = LINK_STRANGERS_MAX};
	err = handshake_queue_open(options->loop, &listener->door.handshake_queue);
	if (!err)
		err = listener_open(options->loop, (const struct sockaddr *)&address.sockaddr,
				    somebody_came, listener, &port, &listener->listener);
	if (err) {
		const char *why = strerror(-err);

		handshake_queue_close(listener->door.handshake_queue);
		free(listener);
		return error_set(error, err, "listen tcp %.256s: bind: %c%s", options->address,
				   tolower((unsigned char)*why), why + 1);
	}
	listener->identity = link_identity_hold(options->identity);
	write_address(listener, options->address, port);
	*out = listener;
	return 0;
}

void link_listener_set_identity(struct link_listener *listener, struct link_identity *identity)
{
	link_identity_hold(identity);
	link_identity_release(listener->identity);
	listener->identity = identity;
}

const char *link_listener_address(const struct link_listener *listener)
{
	return listener->address;
}

void link_listener_close(struct link_listener *listener)
{
	if (!listener)
		return;
	while (listener->arriving.count)
		link_close(listener->arriving.links[0]);
	while (listener->strangers.count)
		link_leave_crowd(listener->strangers.links[0]);
	handshake_queue_close(listener->door.handshake_queue);
	listener_close(listener->listener);
	link_identity_release(listener->identity);
	free(listener);
}
