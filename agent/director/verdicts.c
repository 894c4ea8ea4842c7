// SPDX-License-Identifier: BSD-2-Clause
#include "agent/director/verdicts.h"

#include "agent/checks/verdicts.h"

enum state { PASSES, PENDING, UNCHECKED, BACKUPS, FAILS, EMPTY };
static const char *const state_names[] = {"passes", "pending", "unchecked", "backups", "fails", "empty"};

/* A known server keeps its state until a changed check has a result, so `failed` alone would tell the past. */
static enum state state_of(const struct static_backend *b, const struct check_verdict *verdict)
{
	const enum check_state check = verdict ? verdict->health.state : CHECK_UNCHECKED;

	if (b->state != DP_ACTIVE || !b->weight)
		return EMPTY;
	if (check == CHECK_DOWN || (check == CHECK_UNCHECKED && b->failed))
		return FAILS;
	if (check == CHECK_PENDING)
		return PENDING;
	if (b->backup)
		return BACKUPS;
	return check == CHECK_UP ? PASSES : UNCHECKED;
}

static json_t *judge(const struct director *d, uint32_t index)
{
	const struct static_service *s = &d->mesh->services[index];
	const struct check_verdicts verdicts = supervisor_verdicts(d->supervisor, index);
	json_t *problem = json_array_get(supervisor_problems(d->supervisor, index), 0);
	const struct check_verdict *failure = NULL;
	enum state best = problem || (s->named_count && !s->backend_count) ? FAILS : EMPTY;
	json_t *reason = NULL;

	for (uint32_t i = 0; i < s->backend_count && best != PASSES; i++) {
		const struct static_backend *b = &s->backends[i];
		const struct check_verdict *verdict =
		    mesh_server_check(s, b) ? check_verdicts_find(&verdicts, s->name, b->address, b->port) : NULL;
		const enum state state = state_of(b, verdict);

		if (state == FAILS && !failure && verdict && verdict->health.state == CHECK_DOWN)
			failure = verdict;
		if (state < best)
			best = state;
	}
	if (best < BACKUPS)
		return json_pack("{ss}", "state", state_names[best]);
	if (failure)
		reason = json_sprintf("server %s fails its check: %s",
				      ip_endpoint_text(failure->server.address, failure->server.port).text, failure->health.reason);
	else if (problem)
		reason = json_incref(problem);
	else if (best == FAILS && s->named_count)
		reason = json_sprintf("the name %s has no address", s->named->name);
	return json_pack("{ss so*}", "state", state_names[best], "reason", reason);
}

json_t *director_verdicts(const struct director *d)
{
	json_t *all = json_object();

	for (uint32_t i = 0; i < d->mesh->service_count; i++) {
		json_t *verdict;

		if (d->mesh->services[i].is_reply_only || d->mesh->services[i].is_leaving)
			continue;
		verdict = judge(d, i);
		json_object_set_new(verdict, "address_fault", json_string(supervisor_address_fault(d->supervisor, i)));
		json_object_set_new(all, d->mesh->services[i].name, verdict);
	}
	return all;
}
