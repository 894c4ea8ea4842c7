// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/facts.h"

#include <string.h>

#include "agent/engine/balancer/file.h"
#include "agent/static/field.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/store/servers.h"
#include "lbtables/rules/ring.h"

#define FACT_ORDER "order"

/* What an override can set. */
static const struct {
	const char *kind, *standard;
} settables[] = {{"state", "active"}, {"weight", "1"}};
enum { SETTABLES = sizeof(settables) / sizeof(settables[0]) };

struct fact_name fact_name(const char *kind, const char *subject)
{
	struct fact_name name;

	snprintf(name.text, sizeof(name.text), "%s %s", kind, subject);
	return name;
}

const char *facts_subject(const char *fact, const char *kind)
{
	const size_t length = strlen(kind);

	return !strncmp(fact, kind, length) && fact[length] == ' ' ? fact + length + 1 : NULL;
}

/* A state or a weight, as an override's line has it. */
struct word {
	char text[24];
};

static struct word word_of(const json_t *value, const char *standard)
{
	struct word word;

	if (json_is_integer(value))
		snprintf(word.text, sizeof(word.text), "%lld", json_integer_value(value));
	else
		snprintf(word.text, sizeof(word.text), "%s", json_string_value(value) ?: standard);
	return word;
}

void facts_visit_overrides(const char *text, override_visitor *visit, void *context)
{
	AUTO_FREE char *copy = strdup(text ?: "");
	char *rest = copy;

	while (rest) {
		char service[64], port[8], kind[8], value[8];
		struct host_port at;

		if (sscanf(strsep(&rest, "\n"), "%63s %254s %7s %7s %*s %7s", service, at.host, port, kind, value) != 5)
			continue;
		at.port = (uint16_t)strtoul(port, NULL, 10);
		visit(context, service, kind, host_port_text(&at).text, value);
	}
}

void facts_set_in_force(json_t *facts, const char *kind, const char *server, const char *value)
{
	const bool is_weight = !strcmp(kind, "weight");
	const bool is_listed = json_object_get(facts, fact_name("server", server).text);

	if (is_listed && !strcmp(value, settables[is_weight].standard))
		json_object_del(facts, fact_name(kind, server).text);
	else if (is_weight)
		json_object_set_new(facts, fact_name(kind, server).text, json_integer(strtol(value, NULL, 10)));
	else
		json_object_set_new(facts, fact_name(kind, server).text, json_string(value));
}

static void add_override(void *facts, const char *service, const char *kind, const char *server, const char *value)
{
	(void)service;
	facts_set_in_force(facts, kind, server, value);
}

static void add_keys(json_t *facts, json_t *object)
{
	const char *key;
	json_t *value;

	json_object_foreach (object, key, value)
		if (strcmp(key, "name") != 0 && strcmp(key, "backends") != 0 && strcmp(key, "services") != 0 &&
		    strcmp(key, "deny") != 0)
			json_object_set(facts, fact_name("key", key).text, value);
}

static void add_denied(json_t *facts, const json_t *denied)
{
	const json_t *client;
	size_t i;

	json_array_foreach (denied, i, client)
		json_object_set_new(facts, fact_name("deny", json_string_value(client)).text, json_true());
}

static void add_servers(json_t *facts, const json_t *backends)
{
	json_t *order = json_array(), *backend;
	size_t i;

	json_array_foreach (backends, i, backend) {
		const struct host_port_text server = mesh_field_backend(backend);

		json_array_append_new(order, json_string(server.text));
		json_object_set(facts, fact_name("server", server.text).text, backend);
		for (size_t k = 0; k < SETTABLES; k++)
			if (json_object_get(backend, settables[k].kind))
				facts_set_in_force(facts, settables[k].kind, server.text,
						   word_of(json_object_get(backend, settables[k].kind), "").text);
	}
	json_object_set_new(facts, FACT_ORDER, order);
}

static json_t *describe_rest(const Fl__ServiceSpec *spec)
{
	json_t *labels = json_object();

	for (size_t i = 0; i < spec->n_labels; i++) {
		const char *key = spec->labels[i]->key;

		if (!servers_is_label(key) || !strcmp(key, SERVERS_APPLIED_LABEL))
			json_object_set_new(labels, key, json_string(spec->labels[i]->value ?: ""));
	}
	return json_pack("{so sb}", "labels", labels, "tasks", file_has_tasks(spec));
}

json_t *facts_of_service(const Fl__Service *service)
{
	AUTO_JSON json_t *facts = json_object(), *entry = NULL;

	if (!service || !service_has_pool(service->spec))
		return steal_ptr(&facts);
	entry = servers_entry(service->spec, NULL);
	if (!entry || json_object_set_new(facts, FACT_SERVICE, describe_rest(service->spec)))
		return NULL;
	add_keys(facts, entry);
	add_denied(facts, json_object_get(entry, "deny"));
	add_servers(facts, json_object_get(entry, "backends"));
	facts_visit_overrides(service->server_overrides, add_override, facts);
	return steal_ptr(&facts);
}

json_t *facts_of_settings(const Fl__ClusterSpec *spec)
{
	AUTO_JSON json_t *file = servers_file(spec);
	json_t *facts = json_object();

	add_keys(facts, file);
	return facts;
}

json_t *facts_undo(json_t *before, json_t *after)
{
	json_t *undo, *value;
	const char *fact;

	if (json_object_get(after, FACT_SERVICE) && !json_object_get(before, FACT_SERVICE))
		return json_null();
	undo = json_object();
	json_object_foreach (before, fact, value)
		if (!json_equal(value, json_object_get(after, fact)))
			json_object_set(undo, fact, value);
	json_object_foreach (after, fact, value)
		if (!json_object_get(before, fact))
			json_object_set_new(undo, fact, json_null());
	if (json_object_get(after, FACT_SERVICE)) /* the rest of a service that stays is Docker's */
		json_object_del(undo, FACT_SERVICE);
	return undo;
}

/* The facts of one kind, by their subjects. */
static json_t *select_kind(json_t *facts, const char *kind)
{
	json_t *selected = json_object(), *value;
	const char *fact;

	json_object_foreach (facts, fact, value)
		if (facts_subject(fact, kind))
			json_object_set(selected, facts_subject(fact, kind), value);
	return selected;
}

static json_t *backend_in_force(json_t *facts, const char *server, json_t *backend)
{
	json_t *copy = json_copy(backend);

	for (size_t k = 0; k < SETTABLES; k++) {
		json_t *value = json_object_get(facts, fact_name(settables[k].kind, server).text);

		if (value)
			json_object_set(copy, settables[k].kind, value);
		else
			json_object_del(copy, settables[k].kind);
	}
	return copy;
}

/* Those that the order lacks have registered later, and come last. */
static json_t *list_backends(json_t *facts, bool in_force)
{
	AUTO_JSON json_t *servers = select_kind(facts, "server"), *sorted = json_object();
	json_t *backends = json_array(), *item;
	const char *server;
	size_t i;

	json_array_foreach (json_object_get(facts, FACT_ORDER), i, item)
		json_object_set(sorted, json_string_value(item), json_object_get(servers, json_string_value(item)));
	json_object_update_missing(sorted, servers);
	json_object_foreach (sorted, server, item)
		json_array_append_new(backends, in_force ? backend_in_force(facts, server, item) : json_incref(item));
	return backends;
}

/* NULL: there are none. */
static json_t *list_denied(json_t *facts)
{
	AUTO_JSON json_t *clients = select_kind(facts, "deny");
	json_t *denied = json_object_size(clients) ? json_array() : NULL, *value;
	const char *client;

	json_object_foreach (clients, client, value)
		json_array_append_new(denied, json_string(client));
	return denied;
}

json_t *facts_entry(const char *name, json_t *facts, bool in_force)
{
	json_t *entry = select_kind(facts, "key");

	json_object_set_new(entry, "name", json_string(name));
	json_object_set_new(entry, "deny", list_denied(facts));
	json_object_set_new(entry, "backends", list_backends(facts, in_force));
	return entry;
}

json_t *facts_settings(json_t *facts)
{
	json_t *file = select_kind(facts, "key");

	json_object_set_new(file, "services", json_array());
	return file;
}

static void print_override(const char *service, const char *server, const char *kind, const char *was, const char *value, FILE *out)
{
	struct host_port at;

	if (strcmp(was, value) != 0 && host_port_parse(server, &at))
		fprintf(out, "%s %s %u %s %s %s\n", service, at.host, at.port, kind, was, value);
}

/* The overrides for single addresses of a name come after the name's, because they apply in order. */
static void print_overrides(const char *name, json_t *facts, const char *kind, const char *standard, FILE *out)
{
	AUTO_JSON json_t *servers = select_kind(facts, "server"), *in_force = select_kind(facts, kind);
	const char *server;
	json_t *item;

	json_object_foreach (servers, server, item)
		print_override(name, server, kind, word_of(json_object_get(item, kind), standard).text,
			       word_of(json_object_get(in_force, server), standard).text, out);
	json_object_foreach (in_force, server, item)
		if (!json_object_get(servers, server))
			print_override(name, server, kind, "-", word_of(item, standard).text, out);
}

json_t *facts_overrides(const char *name, json_t *facts)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (size_t k = 0; k < SETTABLES; k++)
		print_overrides(name, facts, settables[k].kind, settables[k].standard, out);
	return fclose(out) ? NULL : json_string(text);
}

uint64_t facts_mark(const char *service, const char *kind, const char *server)
{
	char text[STORE_NAME_LENGTH_MAX + 1 + sizeof(struct fact_name)];

	snprintf(text, sizeof(text), "%s %s", service, fact_name(kind, server).text);
	return ring_name(text, strlen(text));
}

size_t facts_guards(const char *service, const char *fact, uint64_t marks[2])
{
	if (facts_subject(fact, "deny")) {
		marks[0] = facts_mark(service, "deny", facts_subject(fact, "deny"));
		return 1;
	}
	if (facts_subject(fact, "server")) {
		marks[0] = facts_mark(service, "server", facts_subject(fact, "server"));
		return 1;
	}
	for (size_t k = 0; k < SETTABLES; k++) {
		const char *server = facts_subject(fact, settables[k].kind);

		if (!server)
			continue;
		marks[0] = facts_mark(service, "server", server);
		marks[1] = facts_mark(service, settables[k].kind, server);
		return 2;
	}
	return 0;
}
