/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_OFFLINE_H
#define FL_TESTS_FUZZ_OFFLINE_H
/*
 * Lets a target run code that opens sockets and reads the clock. Each socket is one end of a socket pair, and the target has
 * the other, so no byte leaves the process. The monotonic clock is a variable. tests/runner/fuzz.py names the calls that the
 * linker redirects.
 */
#include "lbtables/ip_address.h"

enum { OFFLINE_BEGIN_MS = 1000000 };

extern uint64_t offline_now_ms;

/* The far end of a socket that the product has connected. It does not block. */
struct offline_call {
	int fd;
	bool is_stream;
	struct ip_address to;
};

/* The oldest one, whose descriptor the caller now owns. False: there is none. */
bool offline_take_call(struct offline_call *call);
/* Makes a connection for the product's next accept4(), and returns the far end. */
int offline_dial(struct ip_address from);
/* Closes the calls that were not taken, and sets the clock back. */
void offline_reset(void);
#endif
