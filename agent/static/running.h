/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_RUNNING_H
#define FL_AGENT_STATIC_RUNNING_H
/* The configuration in force, and every change to it. A change that fails leaves the previous one in the tables. */
#include "agent/checks/checks.h"
#include "agent/static/daemon.h"
#include "agent/static/host.h"
#include "agent/static/mesh_file.h"

/* Everything that a reload reads. */
struct static_config {
	struct mesh *mesh; /* with its overrides, uplink and key */
	struct access_rules rules;
	struct host host;
};

/* Starts as zeros but for the options. */
struct running {
	const struct static_options *options;
	struct static_config config;
	struct dataplane *dp; /* NULL after the start: it could not be opened again, and the daemon must end */
	bool has_director;    /* dp was opened for servers */
	struct checks *checks;
	char *described; /* the last line logged about the data plane */
};

__attribute__((format(printf, 1, 2))) void static_log(const char *format, ...);

/* Reads the files and applies them; with options->check it only checks them. Logs the outcome. */
int running_reload(struct running *r, struct error *error);
/* A command of overrides.h. reply->message gets the outcome, good or bad. */
int running_override(struct running *r, const char *const *words, size_t count, struct error *reply);
/* Reads the node's addresses. 1: the tables need running_refresh; 0; or a negative errno. */
int running_follow_addresses(struct running *r);
/* Writes the same configuration again, with the current verdicts, addresses and interfaces. */
int running_refresh(struct running *r, bool logs, struct error *error);
/* Logs the data plane's description if it has changed. */
void running_describe(struct running *r);
/* The data plane goes on forwarding. */
void running_close(struct running *r);
#endif
