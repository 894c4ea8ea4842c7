/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_RAFT_TRANSPORT_LOOKUP_H
#define FL_RAFT_TRANSPORT_LOOKUP_H
/* A name's address, from the system's resolver in libuv's pool. Loop thread only. */
#include <uv.h>

#include "raft/transport/address.h"

struct lookup; /* frees itself */
/* err 0: address is good during the call. Comes out of the loop. */
typedef void lookup_done(void *owner, int err, const struct sockaddr *address);
/* attempt: 0 takes the name's first address, and each further one the next, in a circle. */
int lookup_start(uv_loop_t *loop, const struct address *address, unsigned int attempt, lookup_done *done, void *owner,
		 struct lookup **out);
/* done does not come any more. NULL is fine. */
void lookup_cancel(struct lookup *lookup);
#endif
