/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_DOCTOR_FINDINGS_H
#define FL_AGENT_SHOW_DOCTOR_FINDINGS_H
/* The rules of `fairlead doctor`: facts in, findings out. Pure. docs/troubleshooting.md lists the checks. */
#include <jansson.h>

#include "agent/show/doctor/facts.h"

#define FINDING_OK      "ok"
#define FINDING_WARNING "warning" /* it costs speed or safety */
#define FINDING_FAULT   "fault"   /* traffic is lost, or containers cannot run */

enum { FINDINGS_NAMED_MAX = 5 }; /* of the servers or addresses to which one rule applies */

#define FINDING_RESTART "systemctl restart fairleadd"

/* A new array of {"check", "level", "message", "cure"}. A cure is a shell command, or null. */
json_t *findings_of(const struct facts *facts);

/* For the files with the rules. Each new finding is the array's last, and findings_cure completes that one. */
__attribute__((format(printf, 4, 5))) void findings_add(json_t *all, const char *level, const char *check, const char *format, ...);
__attribute__((format(printf, 2, 3))) void findings_cure(json_t *all, const char *format, ...);
void findings_of_nics(json_t *all, const struct facts *facts);
void findings_of_ipv6(json_t *all, const struct facts *facts);
void findings_of_peers(json_t *all, const struct facts *facts);
void findings_of_servers(json_t *all, const struct facts *facts);
void findings_of_ways(json_t *all, const struct facts *facts);
void findings_of_sync(json_t *all, const struct facts *facts);
void findings_of_log(json_t *all, const struct facts *facts);
#endif
