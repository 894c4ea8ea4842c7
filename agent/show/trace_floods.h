/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TRACE_FLOODS_H
#define FL_AGENT_SHOW_TRACE_FLOODS_H
/* The defences against floods in `fairlead trace`. */
#include "agent/show/trace.h"
#include "lbtables/lb_types.h"

/* Prints the lines for a packet to this published port, after the decision. */
void trace_floods_say(const struct show *s, struct lb_env *env, const struct trace *t, struct lb_port port);
#endif
