/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TRACE_SERVERS_H
#define FL_AGENT_SHOW_TRACE_SERVERS_H
/* The director's part of `fairlead trace`. It decides on copies, so it makes no flow and takes no scheduler's turn. */
#include "agent/show/trace.h"
#include "lbtables/lb_host.h"

/* Replaces the director's tables that the decision writes by copies. False: no memory. End it either way. */
bool trace_servers_begin(struct lb_director_tables *tables);
void trace_servers_end(struct lb_director_tables *tables);

/* Prints the servers of a frontend. */
void trace_servers_say(const struct show *s, uint32_t pool);
/* Runs the director, and prints its verdict. False: the packet is not the director's, and the frame is as it was. */
bool trace_servers_decide(const struct show *s, struct lb_env *env, struct lb_host_frame *frame);
#endif
