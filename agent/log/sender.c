/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/log/sender.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/un.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "control/base/json_auto.h"

/* A GELF message that does not fit into a datagram comes in pieces, each after 12 bytes: two of
 * magic, eight that all pieces share, the piece's number and how many there are. */
enum { GELF_DATAGRAM_MAX = 1420, GELF_HEAD = 12, GELF_PIECES_MAX = 128 };

/* {"network": "udp", "address": "192.0.2.1" or a path, "port": 514}. */
static int take_address(struct log_sender *sender, const json_t *remote)
{
	const char *network = json_text(remote, "network"), *address = json_text(remote, "address");
	const uint16_t port = htons((uint16_t)json_number_or(remote, "port", 0));
	struct sockaddr_un *local = (struct sockaddr_un *)&sender->address;
	struct sockaddr_in *four = (struct sockaddr_in *)&sender->address;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)&sender->address;

	if (!network || !address)
		return -EINVAL;
	sender->type =
	    !strcmp(network, "udp") || !strcmp(network, "unixgram") ? SOCK_DGRAM : SOCK_STREAM;
	if (!strncmp(network, "unix", 4)) {
		if (strlen(address) >= sizeof(local->sun_path))
			return -EINVAL;
		local->sun_family = AF_UNIX;
		strcpy(local->sun_path, address);
		sender->address_size = sizeof(*local);
	} else if (inet_pton(AF_INET, address, &four->sin_addr) == 1) {
		four->sin_family = AF_INET;
		four->sin_port = port;
		sender->address_size = sizeof(*four);
	} else if (inet_pton(AF_INET6, address, &six->sin6_addr) == 1) {
		six->sin6_family = AF_INET6;
		six->sin6_port = port;
		sender->address_size = sizeof(*six);
	} else {
		return -EINVAL;
	}
	return 0;
}

int log_sender_open(struct log_sender *sender, const char *text)
{
	AUTO_JSON json_t *remote = json_loads(text, 0, NULL);
	int rc;

	memset(&sender->address, 0, sizeof(sender->address));
	sender->fd = -1;
	sender->paused_until_ms = 0;
	sender->wait_ms = SENDER_WAIT_MS;
	sender->pause_ms = json_number_or(remote, "pause_ms", SENDER_PAUSE_MS);
	sender->wants_ack = json_is_true(json_object_get(remote, "ack"));
	memset(sender->envelopes, 0, sizeof(sender->envelopes));
	if (getrandom(sender->ids, sizeof(sender->ids), 0) < 0)
		return -errno;
	rc = take_address(sender, remote);
	return rc < 0 ? rc : log_wire_open(&sender->wire, remote);
}

static bool is_connected(struct log_sender *sender)
{
	const struct timeval wait = {.tv_sec = sender->wait_ms / 1000,
				     .tv_usec = sender->wait_ms % 1000 * 1000};

	if (sender->fd >= 0)
		return true;
	if (clock_steady_ms() < sender->paused_until_ms)
		return false;
	sender->fd = socket(sender->address.ss_family, sender->type | SOCK_CLOEXEC, 0);
	if (sender->fd < 0)
		return false;
	/* It bounds connect(2), too. */
	setsockopt(sender->fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
	setsockopt(sender->fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	if (!connect(sender->fd, (struct sockaddr *)&sender->address, sender->address_size))
		return true;
	log_sender_close(sender);
	sender->paused_until_ms = clock_steady_ms() + sender->pause_ms;
	return false;
}

static int send_all(const struct log_sender *sender, const char *bytes, size_t length)
{
	while (length) {
		const ssize_t sent = send(sender->fd, bytes, length, MSG_NOSIGNAL);

		if (sent < 0 && errno == EINTR)
			continue;
		if (sent < 0)
			return -errno;
		bytes += sent;
		length -= (size_t)sent;
	}
	return 0;
}

static int send_in_pieces(struct log_sender *sender, const char *bytes, size_t length)
{
	enum { ROOM = GELF_DATAGRAM_MAX - GELF_HEAD };
	const size_t count = (length + ROOM - 1) / ROOM;
	const uint64_t id = sender->ids[1]++;
	char piece[GELF_DATAGRAM_MAX] = {0x1e, 0x0f};
	int rc = 0;

	if (count > GELF_PIECES_MAX)
		return 0; /* GELF has no way to say it */
	memcpy(piece + 2, &id, sizeof(id));
	piece[11] = (char)count;
	for (size_t i = 0; !rc && i < count; i++) {
		const size_t rest = length - i * ROOM, size = rest < ROOM ? rest : ROOM;

		piece[10] = (char)i;
		memcpy(piece + GELF_HEAD, bytes + i * ROOM, size);
		rc = send_all(sender, piece, GELF_HEAD + size);
	}
	return rc;
}

static int send_message(struct log_sender *sender, size_t length)
{
	if (sender->wire.kind != WIRE_GELF || sender->type != SOCK_DGRAM)
		return send_all(sender, sender->message, length);
	length--; /* its NUL is for connections */
	if (length > GELF_DATAGRAM_MAX)
		return send_in_pieces(sender, sender->message, length);
	return send_all(sender, sender->message, length);
}

/* {"ack": ID}. The ID comes last in it, whichever MessagePack types the receiver chooses. */
static int await_ack(const struct log_sender *sender, const char *id)
{
	char answer[128] = {0};
	size_t used = 0;

	while (!memmem(answer, used, id, strlen(id))) {
		const ssize_t got = used < sizeof(answer)
					? recv(sender->fd, answer + used, sizeof(answer) - used, 0)
					: 0;

		if (got < 0 && errno == EINTR)
			continue;
		if (got <= 0)
			return got ? -errno : -ECONNRESET;
		used += (size_t)got;
	}
	return 0;
}

static void new_id(struct log_sender *sender, char id[LOG_ID_SIZE])
{
	snprintf(id, LOG_ID_SIZE, "%016" PRIx64 "%016" PRIx64, sender->ids[0], sender->ids[1]++);
}

void log_sender_send(struct log_sender *sender, const struct log_message *message)
{
	struct log_envelope *envelope = &sender->envelopes[message->stream];
	size_t length;

	if (message->partial && !envelope->ordinal)
		new_id(sender, envelope->line_id);
	envelope->ordinal += message->partial || envelope->ordinal;
	if (sender->wants_ack)
		new_id(sender, envelope->chunk_id);
	length = log_wire_encode(&sender->wire, message, envelope, sender->message);
	if (!message->partial)
		envelope->ordinal = 0;
	/* Once more, for a receiver that was started anew since the last. */
	for (int tries = 0; length && tries < 2 && is_connected(sender); tries++) {
		int rc = send_message(sender, length);

		if (!rc && sender->wants_ack)
			rc = await_ack(sender, envelope->chunk_id);
		if (!rc || rc == -EMSGSIZE)
			return;
		log_sender_close(sender);
		if (rc == -EAGAIN)
			sender->paused_until_ms = clock_steady_ms() + sender->pause_ms;
	}
}

void log_sender_close(struct log_sender *sender)
{
	if (sender->fd >= 0)
		close(sender->fd);
	sender->fd = -1;
}
