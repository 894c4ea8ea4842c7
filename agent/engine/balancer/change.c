// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/change.h"

#include <errno.h>

#include "agent/engine/balancer/facts.h"
#include "agent/engine/balancer/intents.h"
#include "agent/engine/balancer/record.h"
#include "agent/static/field.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "lbtables/array.h"

void change_clear(struct change *c)
{
	transaction_free(steal_ptr(&c->transaction));
	history_draft_clear(&c->draft);
	json_decref(steal_ptr(&c->removed));
	json_decref(steal_ptr(&c->restored));
	json_decref(steal_ptr(&c->judged));
	trials_clear(&c->trials);
	json_decref(steal_ptr(&c->file));
	json_decref(steal_ptr(&c->touched));
	free(steal_ptr(&c->decided));
	json_decref(steal_ptr(&c->lines));
	json_decref(steal_ptr(&c->warnings));
	while (c->proposal_count)
		fl__mesh_pool__free_unpacked(c->proposal[--c->proposal_count], NULL);
	free((void *)steal_ptr(&c->proposal));
	free((void *)steal_ptr(&c->gone));
	c->gone_count = 0;
}

void change_name(struct change *c, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(c->command, sizeof(c->command), format, arguments);
	va_end(arguments);
}

static int describe(struct change *c)
{
	struct record_origin origin = {c->caller, c->command, FL__HISTORY_RECORD__KIND__CONFIGURATION, c->undoes};

	if (c->is_of_servers)
		origin.kind = FL__HISTORY_RECORD__KIND__SERVERS;
	else if (c->undoes)
		origin.kind = FL__HISTORY_RECORD__KIND__UNDO;
	if (record_describe(c->view, c->transaction, &origin, &c->draft))
		return error_set(&c->error, -ENOMEM, "out of memory");
	if (c->draft.record && !c->is_of_servers && !c->draft.record->has_undo)
		json_array_append_new(c->warnings, json_sprintf("no rollback can undo this change, because what it replaces takes "
								"more than %d MiB in the history",
								HISTORY_UNDO_BYTES_MAX >> 20));
	return 0;
}

int change_plan(struct change *c, change_planner *planner)
{
	change_clear(c);
	c->concerns_all = c->is_of_servers = false;
	c->undoes = 0;
	c->follows = history_of(c->view).head->last;
	c->transaction = transaction_new(clock_wall_ns(), true);
	c->removed = json_object();
	c->restored = json_object();
	c->judged = json_object();
	c->touched = json_object();
	c->lines = json_array();
	c->warnings = json_array();
	error_set(&c->error, -ENOMEM, "out of memory");
	if (!c->transaction || !c->removed || !c->restored || !c->judged || !c->touched || !c->lines || !c->warnings)
		return c->error.code;
	c->error.code = planner(c);
	return c->error.code ?: describe(c);
}

/* The keys with which static mode describes its nodes. */
static int drop_node_keys(struct change *c)
{
	static const struct {
		const char *key;
		const char *cure; /* NULL: the key is ignored */
	} rows[] = {
	    {"key", NULL},
	    {"sync_key", NULL},
	    {"nodes", NULL},
	    {"node", NULL},
	    {"uplink", "start each node with fairleadd --uplink NAME"},
	    {"vxlan_port", "a cluster gets it by swarm init --data-path-port"},
	    {"vni", "a cluster chooses its own"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (json_object_del(c->file, rows[i].key))
			continue;
		if (rows[i].cure)
			return error_set(&c->error, -EINVAL, "%s: %s: applies only to static mode; remove it: %s", c->file_name,
					 rows[i].key, rows[i].cure);
		json_array_append_new(c->warnings,
				      json_sprintf("%s: %s: ignored, because the cluster has its own", c->file_name, rows[i].key));
	}
	return 0;
}

/* A service without "backends" keeps those that it has, which may have registered themselves. */
static int complete_backends(struct change *c, size_t index, json_t *entry)
{
	const Fl__Service *old = service_named(c->view, json_text(entry, "name") ?: "");
	AUTO_JSON json_t *stored = NULL;

	if (json_object_get(json_array_get(json_object_get(entry, "backends"), 0), "node"))
		return change_refuse(c, index,
				     ".backends[0].node: only static mode has network namespaces as backends; "
				     "list servers, or create a service of containers",
				     &c->error);
	if (json_object_get(entry, "backends"))
		return 0;
	stored = old ? servers_entry(old->spec, NULL) : json_pack("{s[]}", "backends");
	json_object_set(entry, "backends", json_object_get(stored, "backends"));
	return 0;
}

/* A file without "deny" does not unblock those whom `fairlead deny` has blocked, unless it prunes. */
static void complete_denied(const struct change *c, json_t *entry)
{
	const Fl__Service *old = service_named(c->view, json_text(entry, "name") ?: "");

	if (old && !c->prunes && !json_object_get(entry, "deny"))
		json_object_set_new(entry, "deny", servers_denied(old->spec));
}

static int list_pruned(struct change *c)
{
	struct store_iterator services;
	const Fl__Service *service;
	const json_t *entry;
	size_t i;

	store_iterate(c->view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (file_may_prune(service) && json_object_set_new(c->removed, service->spec->name, json_true()))
			return -ENOMEM;
	json_array_foreach (json_object_get(c->file, "services"), i, entry)
		json_object_del(c->removed, json_text(entry, "name") ?: "");
	return 0;
}

/* A copy in which keys of the file and of its services can be set. The body stays for a second attempt. */
static json_t *copy_file(json_t *body)
{
	json_t *file = json_copy(body), *services = json_object_get(body, "services"), *entry;
	size_t i;

	if (json_is_array(services))
		json_object_set_new(file, "services", json_array());
	json_array_foreach (services, i, entry)
		json_array_append_new(json_object_get(file, "services"), json_copy(entry));
	return file;
}

/* A setting that the file leaves out stays, unless it prunes. "families" is the tasks' too, so it always stays. */
int change_apply(struct change *c)
{
	AUTO_JSON json_t *stored = servers_file(store_cluster(c->view)->spec);
	const char *key;
	json_t *value;
	size_t i;

	change_name(c, "apply -f %s%s%s", c->file_name, c->prunes ? " --prune" : "", c->verifies ? " --verify" : "");
	c->file = copy_file(c->body);
	json_object_del(c->file, "$schema");
	json_object_del(stored, "services");
	json_object_foreach (stored, key, value)
		if (!json_object_get(c->file, key) && (!c->prunes || !strcmp(key, "families")))
			json_object_set(c->file, key, value);
	json_array_foreach (json_object_get(c->file, "services"), i, value) {
		if (complete_backends(c, i, value))
			return c->error.code;
		complete_denied(c, value);
	}
	if (drop_node_keys(c))
		return c->error.code;
	if (c->prunes && list_pruned(c))
		return -ENOMEM;
	return change_write(c);
}

/* For the history. The mesh is that of load(). */
static void name_command(struct change *c, const struct mesh *mesh, const char *verb, const char *value)
{
	c->is_of_servers = true;
	change_name(c, "%s %s%s%s%s%s", verb, c->service ? mesh->services->name : "", c->service ? " " : "", c->server,
		    value ? " " : "", value ?: "");
}

/* The mesh is that of load(), in which the command has found its server. */
static int note_intent(struct change *c, const struct mesh *mesh, const char *kind, const char *value)
{
	struct host_port at;

	if (!host_port_parse(c->server, &at))
		return 0;
	if (intents_add(&c->draft, kind, c->service ? mesh->services->name : NULL, host_port_text(&at).text, value))
		return error_set(&c->error, -ENOMEM, "out of memory");
	return 0;
}

/* Sets file to the stored service that the request names, or to all. */
static int load(struct change *c, struct overrides *overrides, struct mesh **mesh)
{
	const Fl__Service *service = NULL;
	AUTO_JSON json_t *names = NULL;

	if (c->service)
		service = service_named(c->view, c->service) ?: store_get(c->view, STORE_SERVICE, c->service);
	if (c->service && !service)
		return error_set(&c->error, -ENOENT, "no service is called \"%s\"; see: fairlead service ls",
				 json_shown(c->service).text);
	if (service && !service_has_pool(service->spec))
		return error_set(&c->error, -EINVAL,
				 "service %s has tasks and no servers; use `service scale` or `node update --availability drain`",
				 service->spec->name);
	names = service ? json_pack("{sn}", service->spec->name) : NULL;
	c->file = file_export(c->view, names, overrides);
	return mesh_read_for_cluster(c->file, "the stored services", mesh, &c->error);
}

static json_t *backends_of(const struct change *c, size_t service)
{
	return json_object_get(json_array_get(json_object_get(c->file, "services"), service), "backends");
}

/* Returns the position that it had, or else the end. */
static size_t remove_backend(json_t *backends, const struct host_port *at)
{
	for (size_t i = 0; i < json_array_size(backends); i++) {
		if (strcmp(mesh_field_backend(json_array_get(backends, i)).text, host_port_text(at).text) != 0)
			continue;
		json_array_remove(backends, i);
		return i;
	}
	return json_array_size(backends);
}

int change_put_server(struct change *c)
{
	AUTO_OVERRIDES struct overrides overrides = {0};
	AUTO_MESH struct mesh *mesh = NULL;
	AUTO_JSON json_t *server = NULL;
	struct host_port at;
	size_t position;

	if (!host_port_parse(c->server, &at))
		return error_set(&c->error, -EINVAL, "\"%s\" is not a server; write HOST or HOST:PORT, for IPv6 [ADDRESS]:PORT",
				 json_shown(c->server).text);
	if (!json_is_object(c->body) || json_object_get(c->body, "address") || json_object_get(c->body, "port"))
		return error_set(&c->error, -EINVAL,
				 "the body must be an object such as {\"weight\": 2}; the path has the address and the port");
	if (load(c, &overrides, &mesh) || !mesh)
		return c->error.code;
	name_command(c, mesh, "server add", NULL);
	if (record_mark(&c->draft, facts_mark(mesh->services->name, "server", host_port_text(&at).text)))
		return -ENOMEM;
	position = remove_backend(backends_of(c, 0), &at);
	server = json_pack("{ss so*}", "address", at.host, "port", at.port ? json_integer(at.port) : NULL);
	if (json_object_update(server, c->body))
		return -ENOMEM;
	if (json_array_insert(backends_of(c, 0), position, server))
		return -ENOMEM;
	return change_write(c);
}

struct removal {
	struct change *change;
	struct mesh *mesh;
};

static int remove_selected(void *context, const struct static_service *service, const struct static_backend *server,
			   struct error *error)
{
	const struct removal *r = context;
	const struct host_port at = overrides_host_port(server);

	remove_backend(backends_of(r->change, (size_t)(service - r->mesh->services)), &at);
	if (record_mark(&r->change->draft, facts_mark(service->name, "server", host_port_text(&at).text)))
		return error_set(error, -ENOMEM, "out of memory");
	return 0;
}

int change_remove_server(struct change *c)
{
	AUTO_OVERRIDES struct overrides overrides = {0};
	AUTO_MESH struct mesh *mesh = NULL;

	if (load(c, &overrides, &mesh) || !mesh)
		return c->error.code;
	name_command(c, mesh, "server rm", NULL);
	if (overrides_select(mesh, c->service ? mesh->services->name : NULL, c->server, remove_selected, &(struct removal){c, mesh},
			     &c->error))
		return c->error.code;
	if (note_intent(c, mesh, "server", "removed"))
		return c->error.code;
	return change_write(c);
}

static int add_servers_of_name(const struct change *c, struct static_service *s, struct static_backend server)
{
	const json_t *row;
	size_t i;

	json_array_foreach (c->servers, i, row) {
		struct host_port at;

		if (strcmp(json_text(row, "service"), s->name) != 0)
			continue;
		if (strcmp(json_text(row, "name") ?: "", server.name) != 0)
			continue;
		if (!host_port_parse(json_text(row, "server"), &at) || !ip_address_parse(at.host, &server.address))
			continue;
		if (mesh_find_backend(s, server.address, at.port))
			continue;
		if (!array_resize((void *)&s->backends, s->backend_count + 1, sizeof(server)))
			return -ENOMEM;
		server.port = at.port;
		s->backends[s->backend_count++] = server;
	}
	return 0;
}

static int add_resolved(const struct change *c, struct static_service *s)
{
	if (mesh_has_names(s) && !c->servers)
		return -EAGAIN;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (mesh_is_name(&s->backends[i]) && add_servers_of_name(c, s, s->backends[i]))
			return -ENOMEM;
	return 0;
}

static int run_command(struct change *c, const struct mesh *mesh, struct overrides *overrides, const char *verb, const char *weight)
{
	const char *words[4] = {verb, c->service ? mesh->services->name : NULL};
	size_t count = c->service ? 2 : 1;
	struct override_result last;

	name_command(c, mesh, verb, weight);
	words[count++] = c->server;
	if (weight)
		words[count++] = weight;
	if (overrides_command(overrides, mesh, NULL, words, count, &last, &c->error))
		return c->error.code;
	json_array_clear(c->lines);
	return json_array_append_new(c->lines, json_string(c->error.message)) ? -ENOMEM : 0;
}

static void mark_override(void *change, const char *service, const char *kind, const char *server, const char *value)
{
	struct change *c = change;

	(void)value;
	if (record_mark(&c->draft, facts_mark(service, kind, server)))
		c->error.code = -ENOMEM;
}

/* The store may stay as it is, as when `enable` meets a server that only one node drains. So the nodes are told what was meant. */
static int note_decided(struct change *c, const struct mesh *mesh, bool sets_state, bool sets_weight)
{
	const char *service = c->service ? mesh->services->name : NULL;
	AUTO_OVERRIDES struct overrides decided = {0};

	if (sets_state && overrides_add_meant(&decided, mesh, service, c->server, false, &c->error))
		return c->error.code;
	if (sets_weight && overrides_add_meant(&decided, mesh, service, c->server, true, &c->error))
		return c->error.code;
	c->decided = overrides_text(&decided, NULL);
	c->error.code = 0;
	facts_visit_overrides(c->decided, mark_override, c);
	if (!c->decided || c->error.code)
		return error_set(&c->error, -ENOMEM, "out of memory");
	return 0;
}

/* A server that has left its name or the file needs no drain, but the caller may want to wait for its connections. */
static int drain_departed(struct change *c, const struct mesh *mesh)
{
	struct host_port at;
	const json_t *row;
	size_t i;

	if (!c->servers)
		return -EAGAIN;
	if (!host_port_parse(c->server, &at))
		return c->error.code;
	json_array_foreach (c->servers, i, row) {
		if (strcmp(json_text(row, "state") ?: "", "removed") != 0)
			continue;
		if (!mesh_find_service(mesh, json_text(row, "service")) || !overrides_means(&at, json_text(row, "server")))
			continue;
		if (note_intent(c, mesh, "state", "drain"))
			return c->error.code;
		error_set(&c->error, 0, OVERRIDES_HAS_LEFT, c->server);
		return json_array_append_new(c->lines, json_string(c->error.message)) ? -ENOMEM : 0;
	}
	return c->error.code;
}

static bool is_override(json_t *body)
{
	const char *state = json_text(body, "state") ?: "";
	const char *key;
	json_t *value;

	json_object_foreach (body, key, value)
		if (strcmp(key, "state") != 0 && strcmp(key, "weight") != 0)
			return false;
	if (json_object_get(body, "state"))
		return !strcmp(state, "drain") || !strcmp(state, "active");
	return json_object_get(body, "weight");
}

int change_override(struct change *c)
{
	const char *state = json_text(c->body, "state");
	AUTO_FREE char *weight = json_dumps(json_object_get(c->body, "weight"), JSON_ENCODE_ANY);
	AUTO_OVERRIDES struct overrides overrides = {0};
	AUTO_MESH struct mesh *mesh = NULL;
	int err = 0;

	if (!is_override(c->body))
		return error_set(&c->error, -EINVAL,
				 "the body must have a \"state\" of \"drain\" or \"active\", a \"weight\", or both");
	if (load(c, &overrides, &mesh) || !mesh)
		return c->error.code;
	for (uint32_t i = 0; !err && i < mesh->service_count; i++)
		err = add_resolved(c, &mesh->services[i]);
	if (!err && state)
		err = run_command(c, mesh, &overrides, strcmp(state, "drain") ? "enable" : "drain", NULL);
	if (err == -ENOENT && state && !strcmp(state, "drain") && !weight)
		return drain_departed(c, mesh);
	if (!err && weight)
		err = run_command(c, mesh, &overrides, "weight", weight);
	if (!err)
		err = note_decided(c, mesh, state != NULL, weight != NULL);
	if (!err && state)
		err = note_intent(c, mesh, "state", state);
	if (!err && weight)
		err = note_intent(c, mesh, "weight", weight);
	for (uint32_t i = 0; !err && i < mesh->service_count; i++) {
		Fl__Service service = *service_named(c->view, mesh->services[i].name);
		AUTO_FREE char *text = overrides_text(&overrides, service.spec->name);

		if (text && !strcmp(text, service.server_overrides ?: ""))
			continue;
		service.server_overrides = text;
		err = text ? transaction_update(c->transaction, &service.base) : -ENOMEM;
		if (err)
			error_set(&c->error, err, "cannot store the change: %s", strerror(-err));
	}
	return err;
}
