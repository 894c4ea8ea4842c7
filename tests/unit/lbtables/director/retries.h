/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_RETRIES_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_RETRIES_H
/*
 * Handshakes with servers that fail at random, in simulated time. It aborts if one of these does not hold:
 *
 *   - While one server fails and another is well, no client is refused or waits for more than 3.5 s.
 *   - The same holds for any number of failing servers while the daemon ejects them, and one has been well for 2 s.
 *   - An ejected server gets a first SYN if, and only if, no active one has room.
 *   - If all servers refuse, a client learns it within as many SYNs as there are tries.
 *   - A server that may have read a SYN's data is the only one to get that client's later packets.
 *   - A client with affinity keeps its server until that is ejected.
 *   - Without retries, each refusal reaches its client.
 */
#include "tests/unit/lbtables/director/bed.h"

struct retries_figures {
	uint32_t connected, moved, refused, pinned, kept, overflowed;
};

void retries_run(struct bed *b, uint64_t seed, uint32_t handshakes, struct retries_figures *figures);
#endif
