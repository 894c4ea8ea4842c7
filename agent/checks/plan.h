/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_PLAN_H
#define FL_AGENT_CHECKS_PLAN_H
/* A spec made ready to run on this machine. All servers with an equal spec share one plan. */
#include <sys/types.h>

#include "agent/checks/pattern.h"
#include "agent/checks/spec.h"
#include "lbtables/error.h"

enum { CHECK_GROUPS_MAX = 64 };

struct check_user {
	uid_t uid;
	gid_t gid, groups[CHECK_GROUPS_MAX];
	int group_count;
	char home[CHECK_TEXT_SIZE];
};

struct check_plan {
	struct check_spec spec;        /* without address and port */
	uint64_t digest;               /* of spec.request */
	struct check_pattern *pattern; /* NULL without a regex */
	struct check_user user;        /* of a command */
	unsigned int references;
};

/* In a forked child. False sets errno. */
bool check_user_become(const struct check_user *user);

/* Whether this machine has the request's CA file, or its program and a user that may run it. */
int check_request_validate(const struct check_request *request, struct error *error);

/* Finds or adds the plan in `plans`, a tree of tsearch(3), and takes a reference. */
int check_plan_get(void **plans, const struct check_spec *spec, struct check_plan **plan, struct error *error);
void check_plan_put(void **plans, struct check_plan *plan);

/* Identifies the request at a destination, whatever its timing. */
uint64_t check_plan_digest(const struct check_plan *plan, struct ip_address address, uint16_t port);
#endif
