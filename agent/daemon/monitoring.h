/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_MONITORING_H
#define FL_AGENT_DAEMON_MONITORING_H
/* The metrics and the live page of a cluster's daemon, as its settings want them. On the loop's thread. */
#include "agent/daemon/listeners.h"
#include "agent/daemon/this_node.h"

struct monitoring {
	const struct node *node;
	struct metrics *metrics; /* NULL: not wanted, or not open yet */
	struct page *page;       /* likewise */
	char *page_token;        /* NULL: none is asked for */
};

int monitoring_open(struct monitoring *monitoring, const struct node *node, struct listeners *listeners, struct error *error);
/* closed: when no reader asks the node any more; perhaps during the call. */
void monitoring_close(struct monitoring *monitoring, void (*closed)(void *context), void *context);
#endif
