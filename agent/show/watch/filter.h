/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_WATCH_FILTER_H
#define FL_AGENT_SHOW_WATCH_FILTER_H
/* From the options of `fairlead watch` to the data plane's filter. */
#include "agent/show/watch/packet.h"
#include "agent/show/watch/watch.h"
#include "lbtables/packet/lb_watch.h"

struct watch_filter {
	struct lb_watch_filter in_kernel;
	/* A service of tasks has no pool, so its published and target ports identify its packets. By lb_port_index. */
	uint64_t ports[LB_PORTS_MAX / 64];
};

/* -EINVAL: an option names nothing that this node has. */
int watch_filter_make(const struct show *s, const struct watch_options *options, struct watch_filter *filter, struct error *error);
/* For a packet that the data plane has let through. */
bool watch_filter_wants(const struct watch_filter *filter, const struct watched_packet *packet);
#endif
