// SPDX-License-Identifier: BSD-2-Clause
#include "tests/fuzz/copies_audit.h"

#include "lbtables/copies/internal.h"
#include "lbtables/loans/loans.h"
#include "lbtables/rules/ring.h"
#include "tests/fuzz/need.h"

#define PART(array, count) {.at = (array), .size = (count) * sizeof(*(array))}

void copies_image_take(struct copies_image *image, const struct lb_director_tables *t)
{
	const size_t entries = t->groups * LB_CONN_WAYS;

	*image = (struct copies_image){{PART(t->director, 1), PART(t->state, 1), PART(t->pools, t->pool_count),
					PART(t->servers, t->server_count), PART(t->ipv6.servers, t->server_count),
					PART(t->loads, LB_SERVERS_MAX), PART(t->tags, t->groups), PART(t->conns, entries),
					PART(t->ipv6.conns, entries), PART(t->leases, lb_lease_buckets(t->groups))}};
	for (struct copies_image_part *part = image->parts; part < image->parts + COPIES_IMAGE_PARTS; part++) {
		part->kept = malloc(part->size);
		NEED(part->kept);
		memcpy(part->kept, part->at, part->size);
	}
}

void copies_image_restore(const struct copies_image *image)
{
	for (const struct copies_image_part *part = image->parts; part < image->parts + COPIES_IMAGE_PARTS; part++)
		memcpy(part->at, part->kept, part->size);
}

uint64_t copies_audit_digest(const struct copies *c)
{
	const struct lb_director_tables *t = &c->tables->director;

	return ring_name(t->conns, c->entries * sizeof(*t->conns)) + ring_name(c->notes->at, c->entries * sizeof(*c->notes->at)) +
	       ring_name(t->servers, t->server_count * sizeof(*t->servers));
}

void copies_audit_frame(const struct frame *frame)
{
	const struct copy *copies = (const void *)(frame + 1);

	NEED(frame->type <= FRAME_LOANS);
	for (uint32_t i = 0; frame->type == FRAME_COPIES && i < frame->count; i++)
		NEED(copy_is_valid(&copies[i]));
	if (frame->type == FRAME_LOANS) {
		static struct loans loans;

		NEED(!loans_receive(&loans, loans.peers, 1, copies, frame->count * sizeof(*copies)));
	}
}

void copies_audit_round_trip(struct copies *c)
{
	for (uint32_t i = 0; i < c->entries; i++) {
		struct entry e, decoded;
		struct copy copy;

		if (!entry_read(&c->tables->director, i, &e) || !note_for(&e.conn).check)
			continue;
		if (!copy_encode(c, &e, COPY_RETURNED, &copy))
			continue;
		NEED(copy_decode(c, &copy, 0, &decoded) == COPY_TAKEN);
		NEED(decoded.conn.addrs == e.conn.addrs && decoded.conn.ports == e.conn.ports);
		NEED(decoded.conn.to_addrs == e.conn.to_addrs && decoded.conn.to_ports == e.conn.to_ports);
		NEED(state_of(decoded.conn.word) == state_of(e.conn.word));
	}
}
