/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_RUNNING_H
#define FL_AGENT_STATIC_RUNNING_H
/* The configuration in force, and every change to it. A change that fails leaves the previous one in the tables. */
#include "agent/static/daemon.h"
#include "agent/static/log.h"
#include "control/base/json_file.h"
#include "dataplane/library/daemon.h"

/* Starts as zeros but for the options. */
struct running {
	const struct static_options *options;
	struct fairlead *lb;
	struct access_rules rules; /* which its committed mesh borrows */
	struct json_file_name file_name;
	bool lost;               /* the data plane could not be opened again, and the daemon must end */
	struct error work_error; /* the last one logged */
	char *described;         /* the last line logged about the data plane */
};

/* Reads the files and applies them; with options->check it only checks them. Logs the outcome. */
int running_reload(struct running *r, struct error *error);
/* A command of overrides.h. reply->message gets the outcome, good or bad. */
int running_override(struct running *r, const char *const *words, size_t count, struct error *reply);
/* words: "connections" with [SERVICE] BACKEND. reply->message gets the number of its open ones. */
int running_count(struct running *r, const char *const *words, size_t count, struct error *reply);
/* Call it when fairlead_fd(r->lb) is readable. Returns a set of enum fairlead_events. */
int running_work(struct running *r);
/* The data plane goes on forwarding. */
void running_close(struct running *r);
#endif
