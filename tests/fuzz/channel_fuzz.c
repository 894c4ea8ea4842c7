// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over what a node reads from a peer before it has authenticated it: the greeting and the frames of the copy protocol.
 * A real channel sends, and the input is a wire that lacks the key. The receiver must deliver exactly those frames that lie
 * wholly before the first byte that the wire has changed, and must fail once it has read a whole frame's worth behind it.
 *
 * Input: | who dials | and then records of | action | size | bytes |. Only XOR and INSERT have the bytes.
 */
#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/sync/channel.h"
#include "tests/fuzz/need.h"

enum action {
	SEND,     /* the sender queues a frame of `size` copies, or twice as many by the action's top bit */
	PASS,     /* the wire hands on `size` of the sender's bytes */
	PASS_ALL, /* or all that it has */
	XOR,      /* or so many, changed */
	DROP,     /* it loses some */
	INSERT,   /* it adds its own */
	REPLAY,   /* it repeats the last 8 * `size` bytes */
	REFLECT,  /* it returns the receiver's own greeting and proof */
	HOLD,     /* the receiver begins or ends a time in which it only reads ahead */
	HANG_UP,
	ACTIONS,
};

enum {
	RECORDS_MAX = 32,
	GREETING_SIZE = 32,
	CODE_SIZE = 8,
	FRAME_SIZE_MAX = sizeof(struct frame) + FRAME_COPIES_MAX * sizeof(struct copy) + CODE_SIZE,
	STREAM_MAX = 3 * FRAME_SIZE_MAX,
};

struct stream {
	size_t size;
	uint8_t bytes[STREAM_MAX];
};

struct wire {
	struct channel *sender, *receiver;
	int to_sender, to_receiver;
	struct stream sent, arrived, returned; /* by the sender, at the receiver, by the receiver */
	size_t taken;                          /* of `sent`, by the wire */
	size_t intact;                         /* the bytes at the start of `arrived` that are the sender's */
	size_t delivered;                      /* the end of the last frame that the receiver has returned */
	bool is_held, has_hung_up;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct channel *open_end(const struct channel_ends *ends, int *far)
{
	struct channel *channel;
	int pair[2];

	NEED(!socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair));
	channel = channel_open(pair[0], ends);
	NEED(channel);
	*far = pair[1];
	return channel;
}

static void collect(struct channel *channel, int far, struct stream *stream)
{
	ssize_t got;

	do {
		channel_flush(channel);
		got = read(far, stream->bytes + stream->size, STREAM_MAX - stream->size);
		stream->size += (size_t)MAX(got, 0);
	} while (got > 0);
}

/* The sender has the receiver's greeting at once, so `sent` begins with its greeting and its proof. */
static void open_wire(struct wire *w, bool receiver_dials)
{
	w->sent.size = w->arrived.size = w->returned.size = w->taken = w->intact = 0;
	w->delivered = GREETING_SIZE;
	w->is_held = w->has_hung_up = false;
	w->sender = open_end(&(struct channel_ends){{1, 2}, 7, 10, 20, !receiver_dials}, &w->to_sender);
	w->receiver = open_end(&(struct channel_ends){{1, 2}, 8, 20, 10, receiver_dials}, &w->to_receiver);
	collect(w->receiver, w->to_receiver, &w->returned);
	NEED(write(w->to_sender, w->returned.bytes, w->returned.size) == GREETING_SIZE);
	NEED(!channel_receive(w->sender));
	collect(w->sender, w->to_sender, &w->sent);
}

static size_t size_of_frame_at(const struct stream *stream, size_t offset)
{
	struct frame frame;

	memcpy(&frame, stream->bytes + offset, sizeof(frame));
	return sizeof(frame) + frame.count * sizeof(struct copy) + CODE_SIZE;
}

static void receive(struct wire *w)
{
	const struct frame *frame;

	while ((frame = channel_receive(w->receiver))) {
		const size_t size = sizeof(*frame) + frame->count * sizeof(struct copy);

		NEED(w->delivered + size + CODE_SIZE <= w->intact);
		NEED(!memcmp(frame, w->sent.bytes + w->delivered, size));
		w->delivered += size + CODE_SIZE;
	}
	NEED(w->receiver->in.room <= 2 * FRAME_SIZE_MAX);
	collect(w->receiver, w->to_receiver, &w->returned);
}

static void hand_on(struct wire *w, const uint8_t *bytes, size_t size)
{
	const ssize_t written = write(w->to_receiver, bytes, MIN(size, STREAM_MAX - w->arrived.size));
	const size_t end = w->arrived.size + (size_t)MAX(written, 0);

	memcpy(w->arrived.bytes + w->arrived.size, bytes, end - w->arrived.size);
	w->arrived.size = end;
}

/* A random nonce or code may equal the bytes that have replaced it. */
static void find_intact(struct wire *w)
{
	const size_t end = MIN(w->sent.size, w->arrived.size);

	if (!memcmp(w->sent.bytes, w->arrived.bytes, end))
		w->intact = end;
	while (w->intact < end && w->sent.bytes[w->intact] == w->arrived.bytes[w->intact])
		w->intact++;
}

static void send_frame(struct wire *w, uint32_t count)
{
	static struct copy copies[FRAME_COPIES_MAX];

	if (w->sent.size + FRAME_SIZE_MAX > STREAM_MAX)
		return;
	memset(copies, (int)count, count * sizeof(*copies));
	channel_send(w->sender, (struct frame){.type = FRAME_COPIES, .count = count, .value = w->sent.size}, copies);
	collect(w->sender, w->to_sender, &w->sent);
}

static void pass(struct wire *w, size_t size)
{
	size = MIN(size, w->sent.size - w->taken);
	hand_on(w, w->sent.bytes + w->taken, size);
	w->taken += size;
}

static void pass_changed(struct wire *w, const uint8_t *changes, size_t size)
{
	uint8_t bytes[UINT8_MAX];

	size = MIN(size, w->sent.size - w->taken);
	for (size_t i = 0; i < size; i++)
		bytes[i] = w->sent.bytes[w->taken++] ^ changes[i];
	hand_on(w, bytes, size);
}

/* Returns how many of the bytes behind the record's head belong to it. */
static size_t act(struct wire *w, const uint8_t *record, size_t left)
{
	const size_t size = record[1], given = MIN(size, left), repeated = MIN(8 * size, w->arrived.size);

	switch ((record[0] & 0x7f) % ACTIONS) {
	case SEND:
		send_frame(w, record[0] >> 7 ? 2 * (record[1] + 1U) : record[1]);
		return 0;
	case PASS:
		pass(w, size);
		return 0;
	case PASS_ALL:
		pass(w, STREAM_MAX);
		return 0;
	case XOR:
		pass_changed(w, record + 2, given);
		return given;
	case DROP:
		w->taken = MIN(w->taken + size, w->sent.size);
		return 0;
	case INSERT:
		hand_on(w, record + 2, given);
		return given;
	case REPLAY:
		hand_on(w, w->arrived.bytes + w->arrived.size - repeated, repeated);
		return 0;
	case REFLECT:
		if (w->arrived.size < w->returned.size)
			hand_on(w, w->returned.bytes + w->arrived.size, w->returned.size - w->arrived.size);
		return 0;
	case HOLD:
		w->is_held = !w->is_held;
		return 0;
	default:
		w->has_hung_up = !shutdown(w->to_receiver, SHUT_WR);
		return 0;
	}
}

static void judge_end(struct wire *w)
{
	const int error = w->receiver->error;
	const bool is_spoilt = w->intact < w->arrived.size;

	if (w->delivered < w->intact)
		NEED(w->delivered + size_of_frame_at(&w->sent, w->delivered) > w->intact);
	if (w->arrived.size >= w->delivered + FRAME_SIZE_MAX)
		NEED(error == -EBADMSG);
	if (error == -EBADMSG)
		NEED(is_spoilt);
	else
		NEED(error == (w->has_hung_up ? -ECONNRESET : 0));
	/* A stranger gets a greeting and a proof, and nothing more. */
	NEED(w->returned.size <= GREETING_SIZE + sizeof(struct frame) + CODE_SIZE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct wire w;
	size_t at = 1;

	if (!size)
		return 0;
	open_wire(&w, data[0] & 1);
	for (int i = 0; i < RECORDS_MAX && at + 2 <= size && !w.has_hung_up; i++) {
		at += 2 + act(&w, data + at, size - at - 2);
		find_intact(&w);
		if (w.is_held)
			channel_read_ahead(w.receiver);
		else
			receive(&w);
	}
	for (int i = 0; i < 4; i++) /* a read that ends the backlog, or the socket's buffer, may end within a frame */
		receive(&w);
	judge_end(&w);
	channel_close(&w.sender);
	channel_close(&w.receiver);
	close(w.to_sender);
	close(w.to_receiver);
	return 0;
}
