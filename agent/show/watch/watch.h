/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_WATCH_WATCH_H
#define FL_AGENT_SHOW_WATCH_WATCH_H
/* `fairlead watch`: the packets that the filters let through, as lines or as a capture file. */
#include "agent/show/show.h"

/* As the user has typed them; NULL: not given. The service and the limit are in struct show. */
struct watch_options {
	const char *client, *server;
	const char *file; /* "-": the standard output */
	uint32_t one_in;  /* a power of two */
	bool only_dropped;
};

/* Returns an exit code. */
int show_watch(const struct show *s);
#endif
