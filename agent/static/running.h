/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_RUNNING_H
#define FL_AGENT_STATIC_RUNNING_H
/* The configuration in force, and every change to it. A change that fails leaves the previous one in the tables. */
#include "agent/checks/checks.h"
#include "agent/resolver/resolver.h"
#include "agent/static/daemon.h"
#include "agent/static/overrides.h"
#include "control/base/json_file.h"
#include "dataplane/library/daemon.h"
#include "dataplane/plan.h"

/* Everything that a reload reads. */
struct static_config {
	struct mesh *mesh; /* with its overrides, verdicts and uplink */
	struct access_rules rules;
	struct overrides overrides;
	char *bytes; /* the file's, until they are in the run directory */
	size_t length;
};

/* Starts as zeros but for the options. */
struct running {
	const struct static_options *options;
	struct static_config config;
	struct fairlead *lb;
	struct json_file_name file_name;
	bool lost;               /* the data plane could not be opened again, and the daemon must end */
	bool restages;           /* a failed commit has discarded verdicts or an override that config has */
	struct error work_error; /* the last one logged */
	struct dp_plan sources;  /* only its substitutes, for the checks */
	struct checks *checks;
	struct resolver *resolver;
	bool has_new_names;        /* or the machine may now take addresses that it has refused */
	int64_t next_count_ns;     /* 0: the counters have not been read yet */
	uint64_t refused_flows[2]; /* by then, for lack of a source port and of room */
	char *described;           /* the last line logged about the data plane */
};

__attribute__((format(printf, 1, 2))) void static_log(const char *format, ...);

/* Reads the files and applies them; with options->check it only checks them. Logs the outcome. */
int running_reload(struct running *r, struct error *error);
/* A command of overrides.h. reply->message gets the outcome, good or bad. */
int running_override(struct running *r, const char *const *words, size_t count, struct error *reply);
/* words: "connections" with [SERVICE] BACKEND. reply->message gets the number of its open ones. */
int running_count(struct running *r, const char *const *words, size_t count, struct error *reply);
/* Call it when resolver_fd is readable, and once a second. True: checks_work and running_refresh are due. */
bool running_follow_names(struct running *r);
/* Commits the current verdicts and overrides. */
int running_refresh(struct running *r, struct error *error);
/* Call it when fairlead_fd(r->lb) is readable. True: checks_work is due. */
bool running_work(struct running *r);
/* The data plane goes on forwarding. */
void running_close(struct running *r);
#endif
