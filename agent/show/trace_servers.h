/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TRACE_SERVERS_H
#define FL_AGENT_SHOW_TRACE_SERVERS_H
/* The director's part of `fairlead trace`. It decides on copies, so it makes no flow and takes no scheduler's turn. */
#include "agent/show/trace.h"

/* Prints the servers of a frontend. */
void trace_servers_say(const struct show *s, uint32_t pool);
/* Before the decision: prints the packet's flow and its client's binding. */
void trace_servers_say_flow(const struct show *s, struct dry_run *run);
/* After a decision that was the director's. */
void trace_servers_say_verdict(const struct show *s, const struct dry_run *run);
/* The same as the keys "action", "counter" and "server". */
json_t *trace_servers_verdict_json(const struct show *s, const struct dry_run *run);
#endif
