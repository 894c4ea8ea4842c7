/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_CHANNEL_H
#define FL_DATAPLANE_SYNC_CHANNEL_H
/* Authenticated frames on a stream socket (README.md). Nothing blocks. */
#include "lbtables/copies/copies.h"

enum { FRAME_COPIES_MAX = 512, CHANNEL_QUEUE_MAX = 32 << 20, CHANNEL_SILENCE_MS = 5000 };

enum frame_type {
	FRAME_PROOF, /* the first in each direction; value: copy_notes.id */
	FRAME_COPIES,
	FRAME_COMPLETE, /* the receiver has had all flows */
	FRAME_SCANNED,  /* and all changes up to this scan; value: its number */
	FRAME_ACK,      /* value: the last such number */
	/* These two come before each FRAME_ACK, but not from 9bc188d2. */
	FRAME_FITNESS,  /* value: from the top, the configuration's digest in 32 bits, FITNESS_* in 16, and the unserved count */
	FRAME_REVISION, /* value: the configuration's index */
	FRAME_PADDING,  /* its copies are zeros */
	FRAME_MTU,      /* before each FRAME_ACK too; value: the uplink's */
	FRAME_ENTRIES,  /* likewise; value: about how many entries of the flow table are in use */
	FRAME_LOANS,    /* among the copies, with a struct loan_statement in their place; value: 1 for IPv6 */
};

enum { FITNESS_CUT_OFF = 1 << 16, FITNESS_INCOMPLETE = 1 << 17, FITNESS_EXCHANGES_PROOFS = 1 << 18 };

/* Its copies and its code follow. */
struct frame {
	uint32_t type, count;
	uint64_t number, sent_ms, value;
};

struct channel_ends {
	uint64_t key[2], id;
	uint32_t own_be, peer_be; /* VTEPs */
	bool dials;
};

struct channel_buffer {
	char *bytes;
	size_t begin, end, room;
};

struct channel {
	int fd;
	int error; /* the first. -EBADMSG: a wrong code, -ENOBUFS: the peer reads too slowly */
	struct channel_ends ends;
	uint64_t greeting[4], keys[2][2]; /* for sending and receiving */
	uint64_t sent, received;          /* frames */
	uint64_t heard_ms;                /* of the last valid one, or the opening */
	uint64_t probed_ms;
	struct channel_buffer in, out;
	struct channel_buffer backlog; /* read from the socket, and not yet looked at */
};

/* Takes the socket, which may still be connecting. NULL: no memory. */
struct channel *channel_open(int fd, const struct channel_ends *ends);
void channel_close(struct channel **channel);
/* By an error, or by silence. A peer is not silent while its frames wait in the backlog. */
bool channel_has_failed(const struct channel *channel, uint64_t now_ms);
/* Queues a frame, once the peer's proof has come. */
void channel_send(struct channel *channel, struct frame frame, const struct copy *copies);
/* Once a second it queues a frame that fills a TCP segment. A path that drops large packets then fails before the load does it. */
void channel_probe_path(struct channel *channel, uint64_t now_ms);
void channel_flush(struct channel *channel);
/* Valid until the next call. NULL: none has come, or channel->error is set. */
const struct frame *channel_receive(struct channel *channel);
/* For a receiver that cannot take frames now: keeps what has come, which the sender's death would else take along.
 * False: do not poll for more, because the backlog is full or the connection has ended. */
bool channel_read_ahead(struct channel *channel);

/* poll() does not tell of these bytes. */
static inline size_t channel_backlog(const struct channel *channel)
{
	return channel->backlog.end - channel->backlog.begin;
}

static inline size_t channel_queued(const struct channel *channel)
{
	return channel->out.end - channel->out.begin;
}
#endif
