/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_SITE_REPORT_H
#define FL_AGENT_DAEMON_SITE_REPORT_H
/* This node's IPv4 addresses and routes. The leader keeps new subnets away from them. */
#include <netinet/in.h>

#include "control/proto/objects.pb-c.h"

enum { SITE_REPORT_MAX = 64 };

struct site_report_list {
	char texts[SITE_REPORT_MAX][INET_ADDRSTRLEN + sizeof("/32")], *items[SITE_REPORT_MAX];
	size_t count;
};

struct site_report {
	struct site_report_list addresses, routes;
};

/* Sets the description's addresses and routes, which point into the report. Skips what it cannot read. */
void site_report_read(struct site_report *report, Fl__NodeDescription *description);
#endif
