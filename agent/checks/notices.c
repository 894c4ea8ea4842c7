// SPDX-License-Identifier: BSD-2-Clause
#include "agent/checks/notices.h"

#include <stdlib.h>

#include "control/base/nanoseconds.h"

enum { WAITING_MAX = 1 << 15 };

struct check_notice {
	struct check_attempt attempt;
	struct check_server server;
	struct check_notice *next;
};

bool check_notices_add(struct check_notices *notices, const struct check_link *server, enum check_role role)
{
	const struct check_link *link = server;
	struct check_notice *made;

	while (link->server == server && !(link->command && link->command->spec.role == role))
		link++;
	if (link->server != server)
		return true;
	if (notices->count >= WAITING_MAX)
		return false;
	made = calloc(1, sizeof(*made));
	if (!made)
		return false;
	made->server = link->verdict->server;
	made->attempt = (struct check_attempt){
	    .plan = link->command, .service = made->server.service, .address = made->server.address, .port = link->port};
	link->command->references++;
	if (notices->count)
		notices->last->next = made;
	else
		notices->first = made;
	notices->count++;
	notices->last = made;
	return true;
}

int64_t check_notices_due_ns(const struct check_notices *notices, const struct check_runner *runner, int64_t now_ns)
{
	if (notices->deadline_ns)
		return notices->deadline_ns;
	if (notices->count && check_runner_has_room(runner))
		return now_ns;
	return INT64_MAX;
}

void check_notices_step(struct check_notices *notices, struct check_runner *runner, int64_t now_ns)
{
	struct check_attempt *attempt = &notices->first->attempt;

	if (notices->deadline_ns)
		check_runner_expire(runner, attempt);
	else
		check_runner_start(runner, attempt);
	notices->deadline_ns = now_ns + attempt->plan->spec.timing.timeout_ms * NS_PER_MS;
}

void check_notices_pop(struct check_notices *notices, struct check_pool *pool)
{
	struct check_notice *first = notices->first;

	notices->first = first->next;
	notices->count--;
	notices->deadline_ns = 0;
	check_plan_put(&pool->plans, first->attempt.plan);
	free(first);
}
