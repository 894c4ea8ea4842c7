/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_ROSTER_H
#define FL_AGENT_STATUS_ROSTER_H
/* The other nodes, as this node's data plane probes them. */
#include "dataplane/dataplane.h"

/* is_silent: its data plane does not answer the probes. */
typedef void roster_visitor(void *context, uint32_t vtep_be, bool is_silent);
/* False: the node cannot tell. */
bool roster_visit(struct dp_view *view, roster_visitor *visit, void *context);
#endif
