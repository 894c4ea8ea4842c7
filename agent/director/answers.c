// SPDX-License-Identifier: BSD-2-Clause
/* What this node answers to a manager's survey. README.md has the format. */
#include "agent/director/internal.h"
#include "agent/director/verdicts.h"
#include "agent/mesh/server_list.h"
#include "agent/status/roster.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/message_copy.h"
#include "control/mesh/table.h"
#include "dataplane/addresses.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/library/capacity.h"
#include "dataplane/library/failover.h"
#include "dataplane/library/fit.h"
#include "dataplane/library/position.h"
#include "lbtables/array.h"

enum { WAITING_MAX = 1024 };

static json_t *entry_of(json_t *services, const char *name)
{
	if (!json_object_get(services, name))
		json_object_set_new(services, name, json_object());
	return json_object_get(services, name);
}

/* `kind` is "refusal" or "warning". A manager of 9bc188d2 reads only that key, and always puts a position in front. */
static void note(json_t *entry, const char *kind, const struct error *error)
{
	const char *joint = mesh_continues_position(error->message) ? "" : ": ";

	if (!json_object_get(entry, kind))
		json_object_set_new(entry, kind, json_sprintf("%s%s", joint, error->message));
	if (!json_object_get(entry, "remarks") || !strcmp(kind, "refusal"))
		json_object_set_new(entry, "remarks", json_array());
	json_array_append_new(json_object_get(entry, "remarks"), json_string(error->message));
}

static void note_warning(void *entry, struct error *warning)
{
	note(entry, "warning", warning);
}

static int try_service(const struct director *d, const struct mesh *mesh, const struct static_service *s, json_t *entry,
		       struct error *error)
{
	const struct fit fit = {.mesh = mesh, .running = d->mesh, .host = &d->host, .warn = note_warning, .context = entry};
	int err = failover_check_sources(mesh, s, error);

	if (!err)
		err = targets_check_commands(mesh, s, d->setup.check_commands, error);
	if (!err)
		err = fit_check_service(&fit, s, error);
	if (!err)
		err = targets_validate(mesh, s, &d->host, error);
	return err;
}

/* The manager has gone by the file's limits, but this node's tables may be older than those. */
static int check_own_capacity(const struct director *d, const struct mesh *mesh, struct error *error)
{
	const struct dp_options options = {.pin_dir = d->setup.pin_dir, .slots = mesh->slots_max, .backends = mesh->backends_max};
	const struct lb_tables own = sizes_capacity(&options, true), assumed = sizes_capacity_of_new(&options);

	if (own.director.cell_count >= assumed.director.cell_count && own.backend_count >= assumed.backend_count)
		return 0;
	return capacity_check(mesh, &own, error);
}

/* The faults that no proposed service has by itself. */
static int try_whole(const struct director *d, struct mesh *mesh, uint32_t first, struct error *error)
{
	mesh->naming = MESH_IN_WORDS;
	for (uint32_t i = first; i < mesh->service_count; i++)
		if (failover_check_sources(mesh, &mesh->services[i], error))
			return 0;
	if (failover_check(mesh, error))
		return error->code;
	return check_own_capacity(d, mesh, error);
}

/* A proposal can deal shared sources anew, also those of the services that it leaves alone. */
static void warn_of_others(const struct director *d, const struct mesh *mesh, uint32_t first, json_t *entry)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + first; s++) {
		const struct static_service *running = mesh_find_service(d->mesh, s->name);
		const char *gap = failover_sharing_gap(mesh, s);
		struct error warning;

		if (!gap || (running && failover_sharing_gap(d->mesh, running) == gap))
			continue;
		error_set(&warning, 0, "service %s: its connections would no longer survive the loss of a node, because %s",
			  s->name, gap);
		note(entry, "warning", &warning);
		return;
	}
}

static void try_services(const struct director *d, struct mesh *mesh, uint32_t first, json_t *services)
{
	struct error error;
	const int err = try_whole(d, mesh, first, &error);
	json_t *taken = NULL;

	mesh->naming = MESH_UNNAMED;
	for (uint32_t i = first; i < mesh->service_count; i++) {
		json_t *entry;

		if (mesh->services[i].is_reply_only)
			continue;
		entry = entry_of(services, mesh->services[i].name);
		if (err || try_service(d, mesh, &mesh->services[i], entry, &error))
			note(entry, "refusal", &error);
		else
			taken = entry;
	}
	if (taken)
		warn_of_others(d, mesh, first, taken);
}

/* As `fairleadd --check` does for a file. The proposed pools come after those that the change leaves alone. */
static void try_proposal(struct director *d, const Fl__Survey *question, json_t *services)
{
	AUTO_FREE struct pool *all = calloc(d->pool_count + question->n_proposal, sizeof(*all));
	AUTO_JSON json_t *names = json_object();
	struct pool *proposed = all + d->pool_count;
	struct mesh mesh = {0};

	if (!all)
		return;
	if (!d->supervisor && host_refresh(&d->host, d->uplink) < 0)
		return;
	for (size_t i = 0; i < question->n_proposal; i++) {
		proposed[i].told = question->proposal[i];
		proposed[i].is_proposed = true;
		pool_read(&proposed[i]);
		proposed[i].is_directed = proposed[i].file && pool_is_directed_by(proposed[i].told, d->node_id);
		if (proposed[i].file)
			json_object_set_new(names, proposed[i].file->services->name, json_true());
	}
	for (size_t i = 0; i < question->n_removed; i++)
		json_object_set_new(names, question->removed[i], json_true());
	for (size_t i = 0; i < d->pool_count; i++)
		if (d->pools[i].file && !json_object_get(names, d->pools[i].file->services->name))
			all[i] = d->pools[i];
	if (!pools_compose(d, all, d->pool_count + question->n_proposal, &mesh))
		try_services(d, &mesh, proposed->service, services);
	pools_decompose(&mesh);
	for (size_t i = 0; i < question->n_proposal; i++)
		mesh_free(proposed[i].file);
}

/* Why a server is not up. NULL: it has failed without a check of its own, so the service's problem is the reason. */
static const char *reason_of(const struct static_backend *b, const struct server_row *row)
{
	if (row->check && !row->check->usable)
		return *row->check->health.reason ? row->check->health.reason : "not checked yet";
	if (b && b->failed)
		return NULL;
	return row->state;
}

static json_t *row_of(const struct static_service *s, const struct server_row *row)
{
	const struct static_backend *b = mesh_find_backend(s, row->address, ntohs(row->entry.port_be));
	const bool fails = row->check && !row->check->usable;
	const bool is_up =
	    !fails && row->entry.ifindex && !lb_server_has_failed(row->entry.state) && row->entry.state != LB_SERVER_EJECTED;
	const char *reason = is_up ? NULL : reason_of(b, row);
	const char *name = NULL, *state = "removed";
	int weight = row->entry.weight;

	if (b) {
		name = b->name;
		state = mesh_state_names[b->state];
		weight = b->weight;
	}
	return json_pack("{ss ss* ss si sI sI sb ss*}", "server", row->name, "name", name, "state", state, "weight", weight,
			 "connections", (json_int_t)row->active, "uses", (json_int_t)row->uses, "up", is_up, "reason", reason);
}

/* To the services that have an array "servers". */
static void add_rows(const struct director *d, const struct server_list *list, json_t *services)
{
	const struct static_service *s = NULL;

	for (uint32_t i = 0; i < list->count; i++) {
		const struct server_row *row = &list->rows[i];
		json_t *rows = json_object_get(json_object_get(services, row->service), "servers");

		if (!rows)
			continue;
		if (!s || strcmp(s->name, row->service) != 0)
			s = mesh_find_service(d->mesh, row->service);
		if (!lb_server_is_removed(row->entry.state) || row->active || row->uses)
			json_array_append_new(rows, row_of(s, row));
	}
}

static void list_servers(const struct director *d, const char *only, json_t *services)
{
	struct server_list list = {0};
	struct dp_view *view;
	struct names *names;

	if (!d->mesh->service_count || dp_view_open(d->setup.pin_dir, d->setup.run_dir, &view, NULL))
		return;
	mesh_apply_write_names(d->setup.mesh);
	names = names_load(d->setup.run_dir);
	for (uint32_t i = 0; i < d->mesh->service_count; i++)
		if (!d->mesh->services[i].is_reply_only && (!*only || !strcmp(only, d->mesh->services[i].name)))
			json_object_set_new(entry_of(services, d->mesh->services[i].name), "servers", json_array());
	if (!server_list_read(&list, view, names, d->setup.run_dir) && !server_list_count_uses(&list, view))
		add_rows(d, &list, services);
	server_list_free(&list);
	names_free(names);
	dp_view_close(view);
}

static struct ip_address_text vtep_text(uint32_t vtep_be)
{
	return ip_address_text(ip_address_of4((struct in_addr){vtep_be}));
}

static json_t *list_holders(const struct director *d)
{
	AUTO_FREE struct dp_addresses *all = dp_addresses_read(d->setup.pin_dir);
	json_t *holders = json_object();

	for (uint32_t i = 0; all && i < all->count; i++)
		if (all->at[i].holder_be)
			json_object_set_new(holders, ip_address_text(all->at[i].address).text,
					    json_string(vtep_text(all->at[i].holder_be).text));
	return holders;
}

static void note_silent(void *silent, uint32_t vtep_be, bool is_silent)
{
	if (is_silent)
		json_object_set_new(silent, vtep_text(vtep_be).text, json_true());
}

/* The nodes whose data planes do not answer this one's probes. NULL: it cannot tell. */
static json_t *list_silent(struct dp_view *view)
{
	AUTO_JSON json_t *silent = json_object();

	return roster_visit(view, note_silent, silent) ? steal_ptr(&silent) : NULL;
}

/* The manager must know whether a node that gives no answer serves clients. */
static void tell_of_peers(const struct director *d, json_t *all)
{
	struct dp_view *view;

	json_object_set_new(all, "holders", list_holders(d));
	if (dp_view_glance(d->setup.pin_dir, d->setup.run_dir, &view, NULL))
		return;
	json_object_set_new(all, "silent", list_silent(view));
	dp_view_close(view);
}

static void tell_of_pools(const struct director *d, const Fl__Survey *question, json_t *all)
{
	json_t *services = json_object_get(all, "services");

	for (size_t i = 0; i < d->pool_count; i++) {
		const struct pool *p = &d->pools[i];
		const bool is_spare = !p->is_directed && p->told->n_copiers;

		if (!p->file)
			json_object_set_new(all, "failure", json_string(p->problem.message));
		else if (is_spare && question->servers_of)
			json_object_set_new(entry_of(services, p->file->services->name), "spare", json_true());
	}
	for (uint32_t i = 0; i < d->mesh->service_count; i++) {
		json_t *problems = supervisor_problems(d->supervisor, i);
		json_t *entry;

		if (!problems || d->mesh->services[i].is_reply_only)
			continue;
		entry = entry_of(services, d->mesh->services[i].name);
		json_object_set(entry, "problem", json_array_get(problems, 0));
		json_object_set(entry, "problems", problems);
	}
}

static void answer(struct director *d, const Fl__Survey *question)
{
	const char *failure = mesh_apply_problem(d->setup.mesh);
	AUTO_JSON json_t *all = json_pack("{s{} sb}", "services", "copies", failover_sync_port(d->mesh));
	json_t *services = json_object_get(all, "services");
	Fl__Survey reply = FL__SURVEY__INIT;

	if (question->n_proposal && d->state)
		try_proposal(d, question, services);
	if (!question->n_proposal)
		tell_of_peers(d, all);
	if (question->n_proposal || question->has_mesh)
		json_object_set_new(all, "verdicts", director_verdicts(d));
	if (question->servers_of)
		list_servers(d, question->servers_of, services);
	if (d->limits_warning.code)
		json_object_set_new(all, "warning", json_string(d->limits_warning.message));
	if (*failure)
		json_object_set_new(all, "failure", json_string(failure));
	if (!question->n_proposal)
		tell_of_pools(d, question, all);
	reply.has_number = true;
	reply.number = question->number;
	reply.to = (char *[]){question->from};
	reply.n_to = 1;
	reply.answer = json_dumps(all, JSON_COMPACT);
	if (reply.answer)
		d->setup.answer(d->setup.context, &reply);
	free(reply.answer);
}

/* Whether the question's change is in force. Local overrides end only after the mesh has come, or the value before would show. */
static bool bring_into_force(struct director *d, const Fl__Survey *question)
{
	struct overrides decided = {0};
	int err;

	if (!mesh_version_covers(d->in_force, question->mesh))
		return false;
	err = overrides_parse(question->decided, &decided);
	director_end_overrides(d, &decided);
	overrides_free(&decided);
	return !err && d->saved_change >= d->ending_change;
}

void director_survey(struct director *d, const Fl__Survey *question)
{
	Fl__Survey *copy;

	if (!question->has_mesh || bring_into_force(d, question)) {
		answer(d, question);
		return;
	}
	if (d->waiting_count == WAITING_MAX || !ARRAY_ROOM(d->waiting, d->waiting_count))
		return;
	copy = message_copy(&question->base);
	if (copy)
		d->waiting[d->waiting_count++].question = copy;
}

/* The question of an earlier leader is dropped, and its manager asks again. */
void director_answer_waiting(struct director *d)
{
	size_t kept = 0;

	for (size_t i = 0; i < d->waiting_count; i++) {
		Fl__Survey *question = d->waiting[i].question;

		if (bring_into_force(d, question)) {
			answer(d, question);
		} else if (mesh_version_covers(mesh_apply_version(d->setup.mesh), question->mesh)) {
			d->waiting[kept++].question = question;
			continue;
		}
		fl__survey__free_unpacked(question, NULL);
	}
	d->waiting_count = kept;
}
