// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/channel.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/sync/siphash.h"

#define MAGIC "fairlead"

enum { VERSION = 1, CODE_SIZE = sizeof(uint64_t), ROOM_KEPT = 1 << 20, PROBE_MS = 1000, AHEAD_STEP = 256 << 10 };
enum { CONNECT_MS = 1500 };

static void fail(struct channel *c, int error)
{
	if (!c->error)
		c->error = error;
}

/* Room for so many bytes behind the end, or NULL. */
static char *reserve(struct channel *c, struct channel_buffer *b, size_t size)
{
	const size_t used = b->end - b->begin;
	char *bytes = NULL;

	if (b->end + size <= b->room)
		return b->bytes + b->end;
	if (used + size <= CHANNEL_QUEUE_MAX)
		bytes = malloc(2 * (used + size));
	if (!bytes) {
		fail(c, -ENOBUFS);
		return NULL;
	}
	if (used)
		memcpy(bytes, b->bytes + b->begin, used);
	free(b->bytes);
	*b = (struct channel_buffer){bytes, 0, used, 2 * (used + size)};
	return bytes + used;
}

struct channel *channel_open(int fd, const struct channel_ends *ends)
{
	struct channel *c = malloc(sizeof(*c));

	if (!c) {
		close(fd);
		return NULL;
	}
	*c = (struct channel){.fd = fd, .ends = *ends, .greeting[1] = VERSION, .heard_ms = dp_now_ms()};
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	memcpy(c->greeting, MAGIC, sizeof(*c->greeting));
	arc4random_buf(c->greeting + 2, 2 * sizeof(*c->greeting));
	if (reserve(c, &c->out, sizeof(c->greeting))) {
		memcpy(c->out.bytes, c->greeting, sizeof(c->greeting));
		c->out.end = sizeof(c->greeting);
	}
	return c;
}

void channel_close(struct channel **c)
{
	if (!*c)
		return;
	close((*c)->fd);
	free((*c)->in.bytes);
	free((*c)->out.bytes);
	free((*c)->backlog.bytes);
	free(*c);
	*c = NULL;
}

bool channel_has_failed(const struct channel *c, uint64_t now_ms)
{
	const uint64_t timeout_ms = c->sent ? CHANNEL_SILENCE_MS : CONNECT_MS;

	if (c->error)
		return true;
	return !channel_backlog(c) && now_ms >= c->heard_ms + timeout_ms;
}

void channel_send(struct channel *c, struct frame frame, const struct copy *copies)
{
	const size_t size = sizeof(frame) + frame.count * sizeof(*copies);
	char *at;

	if (c->error)
		return;
	at = reserve(c, &c->out, size + CODE_SIZE);
	if (!at)
		return;
	frame.number = c->sent++;
	memcpy(at, &frame, sizeof(frame));
	if (copies)
		memcpy(at + sizeof(frame), copies, size - sizeof(frame));
	memcpy(at + size, &(uint64_t){siphash(c->keys[0], at, size)}, CODE_SIZE);
	c->out.end += size + CODE_SIZE;
}

void channel_probe_path(struct channel *c, uint64_t now_ms)
{
	static struct copy zeros[FRAME_COPIES_MAX]; /* not const, so that it takes no room in the file */
	struct frame frame = {.type = FRAME_PADDING, .sent_ms = now_ms};
	uint32_t segment;

	if (!c->received || now_ms < c->probed_ms + PROBE_MS)
		return;
	c->probed_ms = now_ms;
	if (getsockopt(c->fd, IPPROTO_TCP, TCP_MAXSEG, &segment, &(socklen_t){sizeof(segment)}))
		return;
	frame.count = segment < sizeof(zeros) ? segment / (uint32_t)sizeof(*zeros) + 1 : FRAME_COPIES_MAX;
	channel_send(c, frame, zeros);
}

static void send_queued(struct channel *c)
{
	const bool has_imports = c->ends.dials && c->received;
	const ssize_t sent = send(c->fd, c->out.bytes + c->out.begin, channel_queued(c), MSG_NOSIGNAL);

	if (sent >= 0)
		c->out.begin += (size_t)sent;
	else if (errno != EAGAIN && !has_imports) /* a peer's last copies may still be unread */
		fail(c, -errno);
}

void channel_flush(struct channel *c)
{
	if (channel_queued(c))
		send_queued(c);
	if (channel_queued(c))
		return;
	c->out.begin = c->out.end = 0;
	if (c->out.room > ROOM_KEPT) {
		free(c->out.bytes);
		c->out = (struct channel_buffer){0};
	}
}

static void free_empty_backlog(struct channel *c)
{
	if (channel_backlog(c))
		return;
	free(c->backlog.bytes);
	c->backlog = (struct channel_buffer){0};
}

/* The connection's end counts only once fill() meets it, behind the backlog. */
bool channel_read_ahead(struct channel *c)
{
	bool is_open;
	ssize_t got;
	char *at;

	if (channel_backlog(c) + AHEAD_STEP > CHANNEL_QUEUE_MAX)
		return false;
	at = reserve(c, &c->backlog, AHEAD_STEP);
	if (!at)
		return false;
	got = recv(c->fd, at, AHEAD_STEP, 0);
	is_open = got > 0 || (got < 0 && errno == EAGAIN);
	if (got > 0)
		c->backlog.end += (size_t)got;
	free_empty_backlog(c);
	return is_open;
}

/* As recv(). */
static ssize_t read_bytes(struct channel *c, char *to, size_t size)
{
	const size_t taken = MIN(size, channel_backlog(c));

	if (!taken)
		return recv(c->fd, to, size, 0);
	memcpy(to, c->backlog.bytes + c->backlog.begin, taken);
	c->backlog.begin += taken;
	free_empty_backlog(c);
	return (ssize_t)taken;
}

/* Reads no further, so that poll() tells whether another frame waits. */
static bool fill(struct channel *c, size_t size)
{
	ssize_t got;
	char *at;

	if (c->error)
		return false;
	if (c->in.end >= size)
		return true;
	at = reserve(c, &c->in, size - c->in.end);
	if (!at)
		return false;
	got = read_bytes(c, at, size - c->in.end);
	if (got > 0)
		c->in.end += (size_t)got;
	else if (!got)
		fail(c, -ECONNRESET);
	else if (errno != EAGAIN)
		fail(c, -errno);
	return c->in.end >= size;
}

/* A key is good for one direction of one connection between two certain nodes. */
static void take_greeting(struct channel *c)
{
	if (memcmp(c->in.bytes, MAGIC, sizeof(*c->greeting)) != 0)
		fail(c, -EBADMSG);
	for (uint32_t receives = 0; receives < 2; receives++) {
		struct {
			uint64_t greetings[2][4]; /* the sender's first */
			uint32_t vteps_be[2], sender_dials, half;
		} input = {.sender_dials = c->ends.dials ^ receives};

		memcpy(input.greetings[receives], c->greeting, sizeof(c->greeting));
		memcpy(input.greetings[!receives], c->in.bytes, sizeof(c->greeting));
		input.vteps_be[receives] = c->ends.own_be;
		input.vteps_be[!receives] = c->ends.peer_be;
		for (; input.half < 2; input.half++)
			c->keys[receives][input.half] = siphash(c->ends.key, &input, sizeof(input));
	}
	c->in.end = 0;
	channel_send(c, (struct frame){.type = FRAME_PROOF, .sent_ms = dp_now_ms(), .value = c->ends.id}, NULL);
	channel_flush(c);
}

const struct frame *channel_receive(struct channel *c)
{
	struct frame frame;
	uint64_t code;
	size_t size;

	if (!c->sent && fill(c, sizeof(c->greeting)))
		take_greeting(c);
	if (!c->sent || !fill(c, sizeof(frame)))
		return NULL;
	memcpy(&frame, c->in.bytes, sizeof(frame));
	if (frame.number != c->received || frame.count > (c->received ? FRAME_COPIES_MAX : 0))
		fail(c, -EBADMSG);
	size = sizeof(frame) + frame.count * sizeof(struct copy);
	if (!fill(c, size + CODE_SIZE))
		return NULL;
	memcpy(&code, c->in.bytes + size, CODE_SIZE);
	if (code != siphash(c->keys[1], c->in.bytes, size)) {
		fail(c, -EBADMSG);
		return NULL;
	}
	c->in.end = 0;
	c->received++;
	c->heard_ms = dp_now_ms();
	return (const void *)c->in.bytes;
}
