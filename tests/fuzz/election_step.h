/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_ELECTION_STEP_H
#define FL_TESTS_FUZZ_ELECTION_STEP_H
/* The input of election_fuzz.c. */
#include "tests/unit/lbtables/announce/simulator.h"

enum action {
	RECEIVE, /* the frame, with its checksum put right if it is one of neighbour discovery */
	RECEIVE_AS_IT_IS,
	RECEIVE_CUT, /* each beginning of it that is too short for a tag, as ARP */
	REPEAT,      /* as RECEIVE, in each of the next `value` ticks, of which 5 bits count */
	CROWD,       /* as RECEIVE, from `value` + 1 machines with other MACs and addresses */
	SWITCH_POWER,
	SWITCH_DRAIN,
	ACTIONS,
};

enum { PLAN_IPV6 = 1, PLAN_TIED = 2, PLAN_BOTH_FAMILIES = 4, PLAN_ONLY_TASKS = 8, PLAN_NO_NEIGHBOUR = 16 };

struct step {
	uint8_t plan; /* only the first step's counts */
	uint8_t action;
	uint8_t nodes;   /* a bit for each that the action concerns */
	uint8_t wait_20; /* the time before the action, in units of 20 ms */
	uint8_t value;
	uint8_t unused[5];
	uint8_t frame[LB_ND_FRAME];
};

enum { STEPS_MAX = 12, SITE_NODES = 3, SITE_ADDRESSES = 2 };

static inline void begin_site(uint8_t plan)
{
	const bool has_both = plan & PLAN_BOTH_FAMILIES;

	site.random_state = 1;
	site_begin((struct site_plan){.node_count = SITE_NODES,
				      .address_count = SITE_ADDRESSES,
				      .ipv6 = (plan & PLAN_IPV6) && !has_both,
				      .is_tied = (plan & PLAN_TIED) || has_both,
				      .partner_link = has_both ? LINK : 0,
				      .has_only_tasks = plan & PLAN_ONLY_TASKS,
				      .knows_no_neighbour = plan & PLAN_NO_NEIGHBOUR});
}

/* The linker puts the first between the nodes and the simulator's switch. */
void tap_send(int from, const uint8_t *frame, uint32_t length) __asm__("__wrap_network_send");
void real_send(int from, const uint8_t *frame, uint32_t length) __asm__("__real_network_send");
#endif
