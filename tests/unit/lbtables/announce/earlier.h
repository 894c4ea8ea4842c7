/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_ANNOUNCE_EARLIER_H
#define FL_TESTS_UNIT_LBTABLES_ANNOUNCE_EARLIER_H
/* The election of 9bc188d2. earlier.c is built against that release's sources, as a shared object. Its table has today's layout. */
#include <stdbool.h>
#include <stdint.h>

struct earlier_node {
	void *table;
	const struct earlier_node *leader; /* the family that this one follows, if any */
	bool ipv6, is_tied, is_waiting;
	uint64_t state[2048]; /* all zeros when its daemon starts */
};

struct earlier_release {
	void (*tick)(struct earlier_node *node, uint64_t now_ms, void (*send)(void *, uint32_t, const uint8_t *, uint32_t),
		     void *context);
	/* True: the frame has become the answer. */
	bool (*receive)(struct earlier_node *node, uint8_t *frame, uint32_t ifindex, uint64_t now_ms);
};
#endif
