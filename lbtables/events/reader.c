// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/events/reader.h"

enum {
	STUCK_NS = 100 * 1000 * 1000,  /* a writer in user space may be preempted amid an event, or killed */
	HEADROOM = LB_EVENT_SLOTS / 8, /* of a reader that was overtaken, so that it is not again at once */
};

static uint64_t head_of(const struct lb_events *ring)
{
	return __atomic_load_n(&ring->head, __ATOMIC_SEQ_CST);
}

struct event_reader event_reader_at_head(struct lb_events *ring)
{
	return (struct event_reader){.ring = ring, .position = head_of(ring)};
}

/* The lower half of a finished slot's trailer, or 0. */
static uint32_t read_trailer(const struct lb_events *ring, uint64_t position)
{
	const uint64_t trailer = LB_ONCE(ring->slots[position % LB_EVENT_SLOTS].trailer);

	return trailer >> 32 == (uint32_t)position ? (uint32_t)trailer : 0;
}

static void read_event(const struct lb_events *ring, uint64_t position, uint32_t trailer, struct flow_event *event)
{
	const struct lb_event *slot = &ring->slots[position % LB_EVENT_SLOTS];
	const struct lb_event *next = &ring->slots[(position + 1) % LB_EVENT_SLOTS];

	*event = (struct flow_event){.conn = {.addrs = LB_ONCE(slot->conn.addrs),
					      .ports = LB_ONCE(slot->conn.ports),
					      .to_ports = LB_ONCE(slot->conn.to_ports),
					      .to_addrs = LB_ONCE(slot->conn.to_addrs),
					      .word = LB_ONCE(slot->conn.word)},
				     .time_ns = LB_ONCE(slot->time_ns),
				     .type = trailer & LB_EVENT_TYPE_MASK,
				     .detail = trailer >> LB_EVENT_DETAIL_SHIFT};
	if (!(trailer & LB_EVENT_FOLLOWED))
		return;
	for (int half = 0; half < 2; half++) {
		event->whole.client.half[half] = LB_ONCE(next->whole.client.half[half]);
		event->whole.source.half[half] = LB_ONCE(next->whole.source.half[half]);
	}
	if (event->whole.client.half[0]) /* a refused client's key does not tell */
		event->conn.word |= LB_CONN_CLIENT6;
}

/* False: the reader must wait for this slot. */
static bool skip_if_stuck(struct event_reader *reader, uint64_t now_ns)
{
	if (!reader->stuck_ns)
		reader->stuck_ns = now_ns;
	if (now_ns - reader->stuck_ns < STUCK_NS)
		return false;
	reader->position++;
	reader->lost++;
	return true;
}

static uint32_t take_up_to(struct event_reader *reader, uint64_t head, struct flow_event *events, uint32_t room, uint64_t now_ns)
{
	uint32_t count = 0;

	while (count < room && reader->position < head) {
		const uint32_t trailer = read_trailer(reader->ring, reader->position);

		if (!trailer) {
			if (skip_if_stuck(reader, now_ns))
				continue;
			break;
		}
		reader->stuck_ns = 0;
		if ((trailer & LB_EVENT_TYPE_MASK) != LB_EVENT_ADDRESSES) /* else its event was lost */
			read_event(reader->ring, reader->position, trailer, &events[count++]);
		reader->position += trailer & LB_EVENT_FOLLOWED ? 2 : 1;
	}
	return count;
}

/* A writer moves the head before it touches a slot, so the head afterwards tells whether any that was read has changed. */
uint32_t event_reader_take(struct event_reader *reader, struct flow_event *events, uint32_t room, uint64_t now_ns)
{
	for (;;) {
		const struct event_reader before = *reader;
		uint64_t head = head_of(reader->ring);
		uint32_t count = 0;

		if (head - before.position <= LB_EVENT_SLOTS) {
			count = take_up_to(reader, head, events, room, now_ns);
			head = head_of(reader->ring);
		}
		if (head - before.position <= LB_EVENT_SLOTS)
			return count;
		reader->position = head - LB_EVENT_SLOTS + HEADROOM;
		reader->lost = before.lost + (reader->position - before.position);
		reader->stuck_ns = 0;
	}
}

bool event_reader_has_more(const struct event_reader *reader)
{
	return head_of(reader->ring) != reader->position;
}

bool event_reader_await(const struct event_reader *reader)
{
	__atomic_store_n(&reader->ring->is_awaited, 1, __ATOMIC_SEQ_CST);
	return !event_reader_has_more(reader);
}

void events_set_wanted(struct lb_events *ring, uint32_t reader, bool is_wanted)
{
	if (is_wanted)
		__atomic_fetch_or(&ring->readers, reader, __ATOMIC_SEQ_CST);
	else
		__atomic_fetch_and(&ring->readers, ~reader, __ATOMIC_SEQ_CST);
}
