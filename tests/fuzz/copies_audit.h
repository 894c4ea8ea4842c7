/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_COPIES_AUDIT_H
#define FL_TESTS_FUZZ_COPIES_AUDIT_H
/* What copies_fuzz.c needs to know of the tables' insides. It is apart, because the bed has another struct lb_env. */
#include "dataplane/sync/channel.h"

enum { COPIES_IMAGE_PARTS = 10 };

/* The memory that packets and copies can change. New tables for each input would take most of the time. */
struct copies_image {
	struct copies_image_part {
		void *at, *kept;
		size_t size;
	} parts[COPIES_IMAGE_PARTS];
};

/* The tables must have their pool_count and server_count. */
void copies_image_take(struct copies_image *image, const struct lb_director_tables *t);
void copies_image_restore(const struct copies_image *image);

/* Of the flows, their notes and the servers. */
uint64_t copies_audit_digest(const struct copies *c);
/* These two abort at a fault. The first is for a frame that the node has sent. */
void copies_audit_frame(const struct frame *frame);
void copies_audit_round_trip(struct copies *c);
#endif
