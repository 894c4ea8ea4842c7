/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_REPORT_PARTS_H
#define FL_AGENT_STATUS_REPORT_PARTS_H
/* What report.c and report_services.c share. */
#include "agent/mesh/server_list.h"
#include "agent/status/readings.h"
#include "agent/status/report.h"
#include "dataplane/addresses.h"

struct reporting {
	const char *pin_dir, *run_dir;
	enum status_detail detail;
	struct dp_view *view;
	struct names *names;
	struct server_list servers;
	struct dp_addresses *addresses;
	struct readings *readings; /* may be NULL */
	json_t *problems;
};

/* The report's "services", a new reference. */
json_t *report_services(const struct reporting *r);
/* {SERVICE: {SERVER: true}} for the servers that count as "usable" there, named as in a fault. A new reference. */
json_t *report_usable_servers(const struct reporting *r);
#endif
