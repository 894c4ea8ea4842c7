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
	return check_server_compare(a, b)
		   ?: compare((uintptr_t)((const struct candidate *)a)->target, (uintptr_t)((const struct candidate *)b)->target);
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

static int get_plan(struct builder *builder, const struct candidate *candidate, struct error *error)
{
	struct check_plan *plan;
	struct error cause;

	if (candidate->target->spec == builder->spec)
		return 0;
	if (check_plan_get(&builder->pool->plans, candidate->target->spec, &plan, &cause))
		return error_set(error, cause.code, "%s: %.300s", check_server_text(&candidate->server).text, cause.message);
	check_plan_put(&builder->pool->plans, builder->plan);
	builder->spec = candidate->target->spec;
	builder->plan = plan;
	return 0;
}

static int get_probe(struct builder *builder, const struct candidate *candidate, struct check_probe **probe, struct error *error)
{
	const struct check_attempt attempt = attempt_of(candidate->target, builder->plan);
	struct check_pool *pool = builder->pool;
	struct check_probe *made, **known;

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

struct check_health check_roster_health(const struct check_link *server)
{
	struct check_health all = server->probe->health;

	for (const struct check_link *link = server + 1; link->server == server && link->probe; link++) {
		const struct check_health *one = &link->probe->health, sums = all;

		if (one->state == all.state ? one->state == CHECK_UP && one->since_ms > all.since_ms
					    : all.state == CHECK_UP || one->state == CHECK_DOWN)
			all = *one;
		all.runs = sums.runs + one->runs;
		all.failures = sums.failures + one->failures;
		all.skipped = sums.skipped + one->skipped;
		all.transitions = sums.transitions + one->transitions;
	}
	return all;
}

/* The file has one verdict for all of a server's probes, so after a restart each begins with that. The first gets its counters. */
static void finish_server(const struct builder *builder, const struct check_link *server)
{
	struct check_verdict *verdict = server->verdict;
	const struct check_verdict *own = server[1].server == server ? previous(builder->before, &verdict->server) : NULL;
	struct check_health health = own ? own->health : (struct check_health){0};

	for (const struct check_link *link = server; own && own->digest == verdict->digest && link->server == server; link++) {
		if (link->probe && link->probe->phase == PROBE_NEW && link->probe->health.state == CHECK_PENDING)
			check_probe_inherit(link->probe, &health, builder->now_ms);
		health.runs = health.failures = health.skipped = health.transitions = 0;
	}
	verdict->type = server->probe->attempt.plan->spec.request.type;
	verdict->health = check_roster_health(server);
	verdict->usable = verdict->health.state != CHECK_DOWN;
}

static int add_link(struct builder *builder, const struct candidate *candidate, struct check_roster *roster, struct error *error)
{
	const struct check_link *last = roster->link_count ? &roster->links[roster->link_count - 1] : NULL;
	struct check_link *link = &roster->links[roster->link_count++];
	const struct check_target *target = candidate->target;
	const bool continues = last && !check_server_compare(&last->verdict->server, &candidate->server);
	int rc;

	if (continues && !target->continues)
		return error_set(error, -EINVAL, "%s is listed twice; remove one", check_server_text(&candidate->server).text);
	if (!continues)
		roster->verdicts.list[roster->verdicts.count++] =
		    (struct check_verdict){.server = candidate->server, .usable = true};
	*link = (struct check_link){
	    .verdict = &roster->verdicts.list[roster->verdicts.count - 1],
	    .server = continues ? last->server : link,
	    .service = last && !strcmp(last->verdict->server.service, candidate->server.service) ? last->service : link,
	    .port = target->real_port,
	    .weight = target->weight,
	    .backup = target->backup};
	if (link->service == link && target->service_spec) {
		link->quorum = target->service_spec->quorum;
		link->hysteresis = target->service_spec->hysteresis;
	}
	if (!target->spec || target->spec->request.type == CHECK_NONE ||
	    (target->spec->role >= CHECK_QUORUM_UP && link->server != link->service))
		return 0;
	rc = get_plan(builder, candidate, error)
		 ?: target->spec->role == CHECK_REQUEST ? get_probe(builder, candidate, &link->probe, error)
							: 0;
	if (link->probe) {
		link->verdict->digest += link->probe->digest;
	} else if (rc == 0) {
		link->command = builder->plan;
		link->command->references++;
	}
	return rc;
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
		rc = add_link(builder, &candidates[i], roster, error);
	for (const struct check_link *link = roster->links; rc == 0 && link->server; link++)
		if (link->server == link && link->probe)
			finish_server(builder, link);
	check_plan_put(&builder->pool->plans, builder->plan);
	for (struct check_verdict *service = list; rc == 0 && service < list + roster->verdicts.count;)
		service = admit_pending(before, service, list + roster->verdicts.count);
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
	for (size_t i = 0; roster->links && i < roster->link_count; i++) {
		struct check_probe *probe = roster->links[i].probe;

		check_plan_put(&pool->plans, roster->links[i].command);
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
