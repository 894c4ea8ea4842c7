/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_TRACE_H
#define FL_AGENT_SHOW_TRACE_H
/*
 * One packet through the forwarding decision, said aloud: the same code as in the kernel, over a copy
 * of the tables as they are now, so that nothing is changed by looking.
 */
#include "agent/show/show.h"
#include "dataplane/dry_run.h"

/* What is done with a packet, in words. */
const char *trace_action(enum lb_action action);
/* The client's network as "ADDRESS/LENGTH", by the prefix length of its family. */
struct ip_endpoint_text trace_network(const struct trace *trace, uint32_t prefix, uint32_t prefix6);

int trace_packet(const struct show *show, struct trace *trace);
#endif
