/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_RESOLVER_ANSWER_H
#define FL_TESTS_FUZZ_RESOLVER_ANSWER_H
/*
 * The input of resolver_fuzz.c is a series of answers, each behind this head. An answer is a DNS message without its ID, its
 * count of questions and its question, which the target takes from the query:
 *
 *   | head | flags | counts of answers, authorities and additionals | records |
 */
#include <stdint.h>

enum asker { FOR_A, FOR_AAAA, FOR_SRV, FOR_TASK, ASKERS };

enum manner {
	AS_IT_IS = 1 << 0,     /* the answer is a whole message, of which only the ID is put right */
	IN_PIECES = 1 << 1,    /* on TCP */
	HANGS_UP = 1 << 2,     /* on TCP, before the last byte */
	OVERSIZED = 1 << 3,    /* on UDP, by zeros */
	AFTER_A_TURN = 1 << 4, /* so the client has asked again, or elsewhere */
	LASTING = 1 << 5,      /* the same goes to each query of this kind that comes in the next 4 s */
	TO_NEWEST = 1 << 6,    /* of the open queries, and not to the oldest */
};

struct answer_head {
	uint8_t asker;   /* whose query it answers: the resolver's by type, or the one that is forwarded for a task */
	uint8_t manner;  /* enum manner */
	uint8_t size[2]; /* little-endian; 11 bits count */
};

#define TASKS_NAME "www.example.test"
#endif
