/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_SUMMARY_H
#define FL_AGENT_STATUS_SUMMARY_H
/* Sums up the nodes' reports as one status, and judges it. README.md has both formats. Pure. */
#include "agent/status/report.h"

/* A new reference. It trusts no field of a report, because another node has written it. NULL: no memory. */
json_t *status_sum_up(json_t *site, enum status_detail detail);

/* As this node alone knows it. mode: "static" or "cluster". problems may be NULL. It blocks, and fails as status_report. */
json_t *status_of_node(const char *pin_dir, const char *run_dir, const char *mode, json_t *problems, enum status_detail detail,
		       struct error *error);
#endif
