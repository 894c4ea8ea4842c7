// SPDX-License-Identifier: BSD-2-Clause
/* One service in force: which servers it has, and in which states. */
#include <errno.h>

#include "agent/supervisor/internal.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"
#include "lbtables/array.h"
#include "lbtables/rules/ring.h"

enum { PROBLEMS_MAX = 32 };

void supervised_free(struct supervised *service, struct static_service *in_force)
{
	free(in_force->backends);
	free(in_force->named);
	free(service->previous);
	json_decref(service->problems);
	json_decref(service->reported);
	free(service->warnings);
	mesh_service_release(&service->configured);
}

static void retire_backends(struct supervised *service, struct static_service *in_force)
{
	if (!service->previous) {
		service->previous = steal_ptr(&in_force->backends);
		service->previous_count = in_force->backend_count;
	}
	free(steal_ptr(&in_force->backends));
	free(steal_ptr(&in_force->named));
	in_force->backend_count = 0;
	in_force->named_count = 0;
}

/* Starts over from the configured entries, with those that have a name set aside. */
static int list_entries(struct supervised *service, struct static_service *in_force)
{
	const struct static_service *configured = &service->configured;

	retire_backends(service, in_force);
	in_force->check = configured->check;
	in_force->backends = calloc(configured->backend_count + 1, sizeof(*in_force->backends));
	if (!in_force->backends)
		return -ENOMEM;
	for (uint32_t i = 0; i < configured->backend_count; i++) {
		const struct static_backend *entry = &configured->backends[i];

		if (!mesh_is_name(entry))
			in_force->backends[in_force->backend_count++] = *entry;
		else if (!ARRAY_ADD(in_force->named, in_force->named_count, *entry))
			return -ENOMEM;
	}
	return 0;
}

bool supervised_has(const struct supervised *service, const struct static_service *configured)
{
	return service->configured.owners == configured->owners && service->configured.is_reply_only == configured->is_reply_only;
}

int supervised_take(struct supervisor *s, uint32_t index, const struct static_service *configured)
{
	struct static_service *in_force = &s->mesh->services[index];
	struct supervised *service = &s->services[index];

	if (supervised_has(service, configured) && !service->is_due) {
		in_force->idle_nodes = configured->idle_nodes;
		in_force->replying_nodes = configured->replying_nodes;
		in_force->has_spares = configured->has_spares;
		in_force->is_leaving = configured->is_leaving;
		in_force->has_stray_source = configured->has_stray_source;
		return 0;
	}
	retire_backends(service, in_force);
	++*configured->owners;
	mesh_service_release(&service->configured);
	service->configured = *configured;
	*in_force = *configured;
	in_force->backends = NULL;
	in_force->backend_count = 0;
	service->is_due = true;
	s->is_unfinished = true;
	return list_entries(service, in_force);
}

/* Most services have no failed server, and need no lookups. */
static bool has_failures(const struct check_verdicts *verdicts)
{
	for (size_t i = 0; i < verdicts->count; i++)
		if (!check_verdict_admits(&verdicts->list[i]))
			return true;
	return false;
}

/* Would any client's completed handshake pass this check? */
static bool is_only_handshake(const struct check_spec *all)
{
	if (!all || all->request.type != CHECK_TCP || all->request.port || ip_address_is_set(all->address))
		return false;
	if (all->more && all[1].role == CHECK_REQUEST)
		return false;
	return !all->request.send.size && !all->request.expect.size && !all->request.regex[0];
}

/* The library's caller may have marked an entry itself. */
static void mark_server(const struct supervised *service, const struct check_verdict *verdict, struct static_backend *server)
{
	const struct static_backend *entry = &service->configured.backends[server->position];
	const bool resets = service->configured.server_options.flags & LB_POOL_RESETS;

	server->failed = entry->failed;
	server->is_pending = entry->is_pending;
	server->is_closed = false;
	if (server->state == DP_DOWN || (entry->failed && !entry->is_pending))
		return;
	if (service->cannot_check) {
		server->failed = true;
	} else if (verdict && !check_verdict_admits(verdict)) {
		server->failed = true;
		server->is_pending = resets && verdict->health.state == CHECK_PENDING;
		if (!resets && !verdict->yields && !entry->failed)
			server->is_closed = is_only_handshake(entry->check ?: service->configured.check);
	}
}

static void mark_failed(const struct supervisor *s, uint32_t index)
{
	const struct static_service *in_force = &s->mesh->services[index];
	struct check_verdicts verdicts;
	bool looks_up;

	if (!s->checks || !in_force->has_servers)
		return;
	verdicts = checks_verdicts_of(s->checks, in_force->name);
	looks_up = has_failures(&verdicts);
	for (uint32_t i = 0; i < in_force->backend_count; i++) {
		struct static_backend *server = &in_force->backends[i];
		const struct check_verdict *verdict = NULL;

		if (looks_up)
			verdict = check_verdicts_find(&verdicts, in_force->name, server->address, server->port);
		mark_server(&s->services[index], verdict, server);
	}
}

static uint64_t digest_of_states(const struct static_service *in_force)
{
	uint64_t digest = 0;

	for (uint32_t i = 0; i < in_force->backend_count; i++) {
		const struct static_backend *b = &in_force->backends[i];
		const uint64_t words[] = {digest, b->weight | (uint64_t)b->state << 16 | (uint64_t)b->failed << 24 |
						      (uint64_t)b->is_pending << 25 | (uint64_t)b->is_closed << 26};

		digest = ring_name(words, sizeof(words));
	}
	return digest;
}

bool supervisor_update(struct supervisor *s, uint32_t index)
{
	struct supervised *service = &s->services[index];
	const uint64_t before = service->updated;

	checks_write_ahead(s->checks);
	mark_failed(s, index);
	service->updated = digest_of_states(&s->mesh->services[index]);
	return service->updated != before;
}

/* The warnings of one derivation. */
struct warnings {
	const struct supervisor *supervisor;
	struct supervised *service;
	uint64_t *digests;
	size_t count;
};

static void log_if_new(void *context, struct error *warning)
{
	const uint64_t digest = ring_name(warning->message, strlen(warning->message));
	struct warnings *warnings = context;

	(void)ARRAY_ADD(warnings->digests, warnings->count, digest); /* else it is logged again */
	for (size_t i = 0; i < warnings->service->warning_count; i++)
		if (warnings->service->warnings[i] == digest)
			return;
	supervisor_warn(warnings->supervisor, warning);
}

static void note_problem(void *context, struct error *warning)
{
	struct supervised *service = ((struct warnings *)context)->service;

	log_if_new(context, warning);
	if (!service->problems)
		service->problems = json_array();
	if (json_array_size(service->problems) < PROBLEMS_MAX)
		json_array_append_new(service->problems, json_string(warning->message));
}

static void drop_checks(struct static_service *in_force)
{
	in_force->check = NULL;
	for (uint32_t i = 0; i < in_force->backend_count; i++)
		in_force->backends[i].check = NULL;
	for (uint32_t i = 0; i < in_force->named_count; i++)
		in_force->named[i].check = NULL;
}

/* The servers may admit no checks from a node that does not direct them. */
static void leave_to_directors(struct supervised *service, struct static_service *in_force)
{
	service->cannot_check = false;
	drop_checks(in_force);
}

/* Other nodes may take what this one cannot, so it applies the rest. The data plane copes with a missing route by itself. */
static void leave_out_unfit(const struct supervisor *s, uint32_t index, struct warnings *warnings)
{
	struct fit fit = {
	    .mesh = s->mesh, .host = s->options.host, .await_network = true, .warn = note_problem, .context = warnings};
	struct static_service *in_force = &s->mesh->services[index];
	struct supervised *service = &s->services[index];
	struct error error;
	int err = targets_check_commands(s->mesh, &service->configured, s->options.check_commands, &error);

	if (!err)
		err = targets_validate(s->mesh, &service->configured, NULL, &error);
	service->cannot_check = err != 0;
	if (service->cannot_check) {
		note_problem(warnings, &error);
		drop_checks(in_force);
	}
	fit_remove_servers(&fit, in_force, 0);
}

/* The other modes hear this when they check a configuration. */
static void warn_of_the_rest(const struct supervisor *s, uint32_t index, struct warnings *warnings)
{
	const struct fit fit = {
	    .mesh = s->mesh, .host = s->options.host, .await_network = true, .warn = log_if_new, .context = warnings};
	struct error error;

	if (fit_check_service(&fit, &s->mesh->services[index], &error))
		note_problem(warnings, &error);
}

static int compare_positions(const void *a, const void *b)
{
	const struct static_backend *x = a, *y = b;

	if (x->position != y->position)
		return x->position < y->position ? -1 : 1;
	if (!ip_address_equals(x->address, y->address))
		return ip_address_compare(x->address, y->address);
	return x->port - y->port;
}

/* The resolver has put the backups and the worst priorities last. */
static void leave_out_excess(const struct supervisor *s, uint32_t index, struct warnings *warnings)
{
	struct static_service *in_force = &s->mesh->services[index];
	const uint32_t room = supervised_room(s, index);
	struct error warning;

	if (room == in_force->backend_count)
		return;
	error_set(&warning, -ENOSPC,
		  "service %s: %u servers of its names are left out, because the tables are full; "
		  "raise limits.slots, and keep to %d servers in all",
		  in_force->name, in_force->backend_count - room, LB_SERVERS_MAX - 1);
	note_problem(warnings, &warning);
	in_force->backend_count = room;
}

/* They take their entry's place in the order. One that is in force already stays while its route is missing (fit.h). */
static void add_servers_of_names(const struct supervisor *s, uint32_t index, struct warnings *warnings)
{
	struct static_service *in_force = &s->mesh->services[index];
	struct static_service before = *in_force;
	const struct mesh running = {.services = &before, .service_count = 1};
	const struct fit fit = {
	    .mesh = s->mesh, .running = &running, .host = s->options.host, .warn = note_problem, .context = warnings};

	before.backends = s->services[index].previous;
	before.backend_count = s->services[index].previous_count;
	resolver_expand(s->resolver, &fit, in_force);
	leave_out_excess(s, index, warnings);
	qsort(in_force->backends, in_force->backend_count, sizeof(*in_force->backends), compare_positions);
}

/* All that an answer of DNS decides. */
static bool is_same_server(const struct static_backend *a, const struct static_backend *b)
{
	if (compare_positions(a, b))
		return false;
	if (a->backup != b->backup || a->rank != b->rank)
		return false;
	return a->record_weight == b->record_weight;
}

static bool has_same_servers(const struct supervised *service, const struct static_service *in_force)
{
	if (service->previous_count != in_force->backend_count)
		return false;
	for (uint32_t i = 0; i < in_force->backend_count; i++)
		if (!is_same_server(&service->previous[i], &in_force->backends[i]))
			return false;
	return true;
}

int supervised_derive(struct supervisor *s, uint32_t index)
{
	const bool in_cluster = s->options.mode == SUPERVISOR_CLUSTER;
	struct static_service *in_force = &s->mesh->services[index];
	struct supervised *service = &s->services[index];
	struct warnings warnings = {.supervisor = s, .service = service};
	const bool could_not_check = service->cannot_check;

	if (list_entries(service, in_force))
		return -ENOMEM;
	json_decref(steal_ptr(&service->problems));
	json_decref(steal_ptr(&service->reported));
	if (in_force->is_reply_only)
		leave_to_directors(service, in_force);
	else if (in_cluster)
		leave_out_unfit(s, index, &warnings);
	if (in_force->named_count)
		add_servers_of_names(s, index, &warnings);
	if (in_cluster && !service->cannot_check && !in_force->is_reply_only)
		warn_of_the_rest(s, index, &warnings);
	overrides_apply_to_service(&s->overrides, s->mesh, in_force);
	mark_failed(s, index);

	if (service->cannot_check != could_not_check || !has_same_servers(service, in_force))
		s->has_new_servers = true;
	free(steal_ptr(&service->previous));
	free(service->warnings);
	service->warnings = warnings.digests;
	service->warning_count = warnings.count;
	service->retries = service->cannot_check || (in_force->named_count && service->problems);
	service->server_count = in_force->backend_count;
	service->is_due = false;
	return 0;
}

struct check_verdicts supervisor_verdicts(const struct supervisor *s, uint32_t index)
{
	return checks_verdicts_of(s->checks, s->mesh->services[index].name);
}

json_t *supervisor_problems(const struct supervisor *s, uint32_t index)
{
	return s->services[index].reported ?: s->services[index].problems;
}
