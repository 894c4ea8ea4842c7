/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/roster.h"

#include <errno.h>
#include <search.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "lbtables/rules/ring.h"

struct builder {
	struct check_pool *pool;
	const struct check_verdicts *before;
	const struct check_verdict **by_digest; /* all of `before` */
	const struct check_spec *spec;          /* the last one seen, which most servers share */
	struct check_plan *plan;                /* of that spec */
	int64_t now_ms;
};

struct candidate {
	struct check_server server;
	const struct check_target *target;
};

struct check_server_text check_server_text(const struct check_server *server)
{
	struct check_server_text made;

	snprintf(made.text, sizeof(made.text), "%s: server %s", server->service,
		 ip_endpoint_text(server->address, server->port).text);
	return made;
}

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int by_server(const void *a, const void *b)
{
	return check_server_compare(a, b);
}

static int by_digest(const void *a, const void *b)
{
	return compare((*(const struct check_verdict *const *)a)->digest, (*(const struct check_verdict *const *)b)->digest);
}

/* A probe begins with its attempt. */
static int by_destination(const void *one, const void *other)
{
	const struct check_attempt *a = one, *b = other;

	if (a->plan != b->plan)
		return compare((uintptr_t)a->plan, (uintptr_t)b->plan);
	return ip_address_compare(a->address, b->address) ?: compare(a->port, b->port) ?: memcmp(&a->way, &b->way, sizeof(a->way))
		   ?: a->way.frontend_count ? memcmp(a->frontends, b->frontends, a->way.frontend_count * sizeof(*a->frontends)) : 0;
}

static const struct check_verdict *previous(const struct check_verdicts *before, const struct check_server *server)
{
	return check_verdicts_find(before, server->service, server->address, server->port);
}

/* The server's own verdict about this request, else that of another service. */
static void inherit(const struct builder *builder, const struct check_server *server, struct check_probe *probe)
{
	const struct check_verdict *own = previous(builder->before, server);
	const struct check_verdict *key = &(struct check_verdict){.digest = probe->digest};
	const struct check_verdict **found =
	    own && own->digest == probe->digest
		? &own
		: bsearch(&key, builder->by_digest, builder->before->count, sizeof(void *), by_digest);

	if (found && (*found)->type != CHECK_NONE)
		check_probe_inherit(probe, &(*found)->health, builder->now_ms);
	else
		probe->health = (struct check_health){.state = CHECK_PENDING, .since_ms = builder->now_ms};
}

static struct check_attempt attempt_of(const struct check_target *target, struct check_plan *plan)
{
	const struct check_request *request = &target->spec->request;
	struct check_attempt attempt = {.plan = plan,
					.address = target->spec->address,
					.port = request->port,
					.way = target->way,
					.frontends = target->frontends};

	if (!ip_address_is_set(attempt.address))
		attempt.address = ip_address_is_set(target->real_address) ? target->real_address : target->address;
	if (!attempt.port)
		attempt.port = target->real_port ? target->real_port : target->port;
	return attempt;
}

static struct check_probe *new_probe(const struct check_attempt *attempt)
{
	const size_t size = attempt->way.frontend_count * sizeof(*attempt->frontends);
	struct check_probe *made = malloc(sizeof(*made) + size);

	if (!made)
		return NULL;
	*made = (struct check_probe){
	    .attempt = *attempt, .digest = check_plan_digest(attempt->plan, attempt->address, attempt->port), .references = 1};
	if (size) {
		made->attempt.frontends = memcpy(made->frontends, attempt->frontends, size);
		made->digest ^= ring_name(made->frontends, size) + attempt->way.forward;
	}
	return made;
}

static int get_probe(struct builder *builder, const struct candidate *candidate, struct check_probe **probe, struct error *error)
{
	struct check_pool *pool = builder->pool;
	struct check_probe *made, **known;
	struct check_attempt attempt;

	if (candidate->target->spec != builder->spec) {
		struct check_plan *plan;
		struct error cause;

		if (check_plan_get(&pool->plans, candidate->target->spec, &plan, &cause))
			return error_set(error, cause.code, "%s: %.300s", check_server_text(&candidate->server).text,
					 cause.message);
		check_plan_put(&pool->plans, builder->plan);
		builder->spec = candidate->target->spec;
		builder->plan = plan;
	}
	attempt = attempt_of(candidate->target, builder->plan);
	known = tfind(&attempt, &pool->probes, by_destination);
	if (known) {
		*probe = *known;
		(*probe)->references++;
		return 0;
	}
	made = new_probe(&attempt);
	if (!made || !tsearch(made, &pool->probes, by_destination)) {
		free(made);
		return error_set(error, -ENOMEM, "out of memory");
	}
	attempt.plan->references++;
	inherit(builder, &candidate->server, made);
	*probe = made;
	return 0;
}

static int add_server(struct builder *builder, const struct candidate *candidate, struct check_roster *roster, struct error *error)
{
	struct check_verdict *verdict = &roster->verdicts.list[roster->verdicts.count];
	struct check_probe **probe = &roster->links[roster->verdicts.count].probe;
	const struct check_spec *spec = candidate->target->spec;
	int rc;

	if (roster->verdicts.count && !check_server_compare(&verdict[-1].server, &candidate->server))
		return error_set(error, -EINVAL, "%s is listed twice; remove one", check_server_text(&candidate->server).text);
	*verdict = (struct check_verdict){.server = candidate->server, .usable = true};
	roster->verdicts.count++;
	if (!spec || spec->request.type == CHECK_NONE)
		return 0;
	rc = get_probe(builder, candidate, probe, error);
	if (rc < 0)
		return rc;
	verdict->type = spec->request.type;
	verdict->digest = (*probe)->digest;
	verdict->health = (*probe)->health;
	verdict->usable = verdict->health.state != CHECK_DOWN;
	return 0;
}

/*
 * Until its first result a known server stays as it was. A new one waits if the service has a
 * known server to rely on; otherwise waiting would only refuse clients. Returns the next service.
 */
static struct check_verdict *admit_pending(const struct check_verdicts *before, struct check_verdict *first,
					   const struct check_verdict *last)
{
	struct check_verdict *end = first;
	bool served = false;

	for (; end < last && !strcmp(end->server.service, first->server.service); end++) {
		const struct check_verdict *old = previous(before, &end->server);

		if (old && end->health.state == CHECK_PENDING)
			end->usable = old->usable;
		served |= old && end->usable;
	}
	for (struct check_verdict *verdict = first; verdict < end; verdict++)
		if (verdict->health.state == CHECK_PENDING && !previous(before, &verdict->server))
			verdict->usable = !served;
	return end;
}

static int build(struct builder *builder, const struct candidate *candidates, size_t count, struct check_roster *roster,
		 struct error *error)
{
	const struct check_verdicts *before = builder->before;
	struct check_verdict *list = roster->verdicts.list;
	int rc = 0;

	for (size_t i = 0; i < before->count; i++)
		builder->by_digest[i] = &before->list[i];
	qsort(builder->by_digest, before->count, sizeof(void *), by_digest);
	for (size_t i = 0; i < count && rc == 0; i++)
		rc = add_server(builder, &candidates[i], roster, error);
	check_plan_put(&builder->pool->plans, builder->plan);
	for (struct check_verdict *service = list; rc == 0 && service < list + count;)
		service = admit_pending(before, service, list + count);
	return rc;
}

int check_roster_make(struct check_pool *pool, const struct check_roster *before, const struct check_target *targets, size_t count,
		      int64_t now_ms, struct check_roster *roster, struct error *error)
{
	AUTO_FREE struct candidate *candidates = calloc(count + 1, sizeof(*candidates));
	AUTO_FREE const struct check_verdict **index = calloc(before->verdicts.count + 1, sizeof(void *));
	struct builder builder = {.pool = pool, .before = &before->verdicts, .by_digest = index, .now_ms = now_ms};
	struct check_roster made = {.verdicts.list = calloc(count + 1, sizeof(struct check_verdict)),
				    .links = calloc(count + 1, sizeof(struct check_link)),
				    .heap = calloc(count + 1, sizeof(void *))};
	int rc;

	if (!candidates || !index || !made.verdicts.list || !made.links || !made.heap) {
		check_roster_free(pool, &made);
		return error_set(error, -ENOMEM, "out of memory");
	}
	for (size_t i = 0; i < count; i++) {
		candidates[i] = (struct candidate){{.address = targets[i].address, .port = targets[i].port}, &targets[i]};
		snprintf(candidates[i].server.service, CHECK_SERVICE_SIZE, "%s", targets[i].service);
	}
	qsort(candidates, count, sizeof(*candidates), by_server);
	rc = build(&builder, candidates, count, &made, error);
	if (rc < 0)
		check_roster_free(pool, &made);
	else
		*roster = made;
	return rc;
}

void check_roster_free(struct check_pool *pool, struct check_roster *roster)
{
	for (size_t i = 0; roster->links && i < roster->verdicts.count; i++) {
		struct check_probe *probe = roster->links[i].probe;

		if (!probe || --probe->references)
			continue;
		tdelete(probe, &pool->probes, by_destination);
		check_plan_put(&pool->plans, probe->attempt.plan);
		free(probe);
	}
	check_verdicts_free(&roster->verdicts);
	free(roster->links);
	free(roster->heap);
	*roster = (struct check_roster){0};
}
