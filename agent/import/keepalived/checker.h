/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_CHECKER_H
#define FL_AGENT_IMPORT_KEEPALIVED_CHECKER_H
/* keepalived's checkers (TCP_CHECK, HTTP_GET, ...) as the `check` of a mesh file. */
#include "agent/import/keepalived/tree.h"
#include "agent/import/rules.h"

/* What a virtual server, a real server and a checker can each set; the innermost one counts. */
struct checker_settings {
	struct place service; /* takes the notes that would repeat for each server */
	uint32_t interval_ms, timeout_ms;
	uint32_t retry, retry_delay_ms;      /* UINT32_MAX: by the checker's type */
	const struct statement *host, *user; /* virtualhost and script_user, or NULL */
};

struct checker_settings checker_defaults(struct place service, const struct statement *user);
/* False: the line is no such setting. */
bool checker_setting(struct job *job, const struct statement *line, struct checker_settings *to);

bool checker_is(const struct statement *line);
/* The check of a real_server block, or NULL. */
json_t *checker_read(struct job *job, const struct statement *block, struct rule_endpoint server,
		     const struct checker_settings *settings);
/* The keys for the quorum of a virtual_server block. They will join `first`, its first server's check, which may be NULL. */
json_t *checker_read_quorum(struct job *job, const struct statement *block, const struct checker_settings *settings,
			    const json_t *first);
#endif
