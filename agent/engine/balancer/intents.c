// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/intents.h"

#include <errno.h>
#include <inttypes.h>

#include "agent/engine/balancer/facts.h"
#include "agent/engine/balancer/file.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "lbtables/array.h"

#define ALL_SERVICES "*"

struct intent {
	uint64_t at;
	char kind[8], service[MESH_NAME_MAX], subject[sizeof(struct host_port_text)], value[8];
	struct host_port server;
	const char *loser;   /* a service that has had what it set, and loses that */
	const char *refuser; /* a service of its scope in which it cannot hold */
	bool holds;          /* somewhere after the rollback */
};

/* A service before or after the rollback. */
struct side {
	const char *name;
	json_t *facts;
	json_t *hosts;   /* {HOST: {SERVER: its port, or 0}} */
	json_t *names;   /* those servers that are names with plain addresses: {SERVER: its port, or 0} */
	json_t *clients; /* {canonical text: the text in its deny list} */
};

int intents_add(struct history_draft *draft, const char *kind, const char *service, const char *subject, const char *value)
{
	char *text;

	if (!ARRAY_ROOM(draft->intents, draft->intent_count))
		return -ENOMEM;
	if (asprintf(&text, "%s %s %s=%s", kind, service ?: ALL_SERVICES, subject, value) < 0)
		return -ENOMEM;
	draft->intents[draft->intent_count++] = text;
	return 0;
}

static bool is_kind(const struct intent *intent, const char *kind)
{
	return !strcmp(intent->kind, kind);
}

/* False: a later release has written it. */
static bool parse(const char *line, struct intent *intent)
{
	char *rest;

	_Static_assert(sizeof(intent->service) > 63 && sizeof(intent->subject) > 262, "the widths below");
	*intent = (struct intent){.at = strtoull(line, &rest, 10)};
	if (sscanf(rest, "%7s %63s %262[^=]=%7s", intent->kind, intent->service, intent->subject, intent->value) != 4)
		return false;
	if (is_kind(intent, "state") || is_kind(intent, "weight") || is_kind(intent, "server"))
		return host_port_parse(intent->subject, &intent->server);
	return is_kind(intent, "deny");
}

static void index_server(const struct side *side, const char *server)
{
	struct host_port at;

	if (!host_port_parse(server, &at))
		return;
	if (!json_object_get(side->hosts, at.host))
		json_object_set_new(side->hosts, at.host, json_object());
	json_object_set_new(json_object_get(side->hosts, at.host), server, json_integer(at.port));
	if (host_is_name(at.host) && *at.host != '_') /* only the nodes know the ports of SRV records */
		json_object_set_new(side->names, server, json_integer(at.port));
}

static struct side side_of(const char *name, json_t *facts)
{
	const struct side side = {name, facts, json_object(), json_object(), json_object()};
	struct access_range range;
	const char *fact;
	json_t *value;

	if (!json_object_get(facts, FACT_SERVICE))
		return side;
	json_object_foreach (facts, fact, value) {
		const char *server = facts_subject(fact, "server"), *client = facts_subject(fact, "deny");

		if (server)
			index_server(&side, server);
		else if (client && !access_range_parse(client, &range, NULL))
			json_object_set_new(side.clients, access_range_text(range).text, json_string(client));
	}
	return side;
}

static void side_clear(struct side *side)
{
	json_decref(side->hosts);
	json_decref(side->names);
	json_decref(side->clients);
}

static bool exists(const struct side *side)
{
	return json_object_get(side->facts, FACT_SERVICE);
}

/* A server without a port of its own listens at the service's targets. */
static bool is_at_port(const struct intent *intent, const struct side *side, json_int_t own_port)
{
	const json_t *port;
	size_t i;

	if (!intent->server.port)
		return true;
	if (own_port)
		return own_port == intent->server.port;
	json_array_foreach (json_object_get(side->facts, "key ports"), i, port)
		if (json_number_or(port, "target", json_number_or(port, "published", 0)) == intent->server.port)
			return true;
	return false;
}

/* As in overrides_select, a command for one service prefers the server with that very port. */
static bool means(const struct intent *intent, const struct side *side, const char *server)
{
	const json_t *servers = json_object_get(side->hosts, intent->server.host);
	const bool is_for_one = strcmp(intent->service, ALL_SERVICES) != 0;

	if (!json_object_get(servers, server))
		return false;
	if (is_for_one && intent->server.port && json_object_get(servers, intent->subject))
		return !strcmp(server, intent->subject);
	return is_at_port(intent, side, json_number_or(servers, server, 0));
}

static bool is_settled(const struct intents_scene *scene, const struct intent *intent, const struct side *side, const char *subject)
{
	return scene->is_set_since(scene->context, intent->at, side->name, fact_name(intent->kind, subject).text);
}

static void repeat_denial(const struct intents_scene *scene, struct intent *intent, const struct side *was, const struct side *is)
{
	const char *listed = json_text(is->clients, intent->subject);
	const bool denies = !strcmp(intent->value, "true");

	if (!exists(is)) {
		if (exists(was))
			intent->loser = was->name;
		return;
	}
	intent->holds = true;
	if (denies == (listed != NULL) || is_settled(scene, intent, is, listed ?: intent->subject))
		return;
	if (!denies) {
		json_object_del(is->facts, fact_name("deny", listed).text);
		json_object_del(is->clients, intent->subject);
	} else if (json_object_size(is->clients) < ACCESS_RANGES_MAX) {
		json_object_set_new(is->facts, fact_name("deny", intent->subject).text, json_true());
		json_object_set_new(is->clients, intent->subject, json_string(intent->subject));
	} else {
		intent->refuser = is->name;
	}
}

/* A removal has lost its point only if the host returns: at a port that it does not cover, or in place of its service. */
static void repeat_removal(const struct intents_scene *scene, struct intent *intent, const struct side *was, const struct side *is)
{
	json_t *servers = json_object_get(is->hosts, intent->server.host), *port;
	const json_t *present = json_object_get(was->hosts, intent->server.host);
	AUTO_JSON json_t *meant = json_object();
	const char *server;

	if (exists(was) && !exists(is) && !strcmp(intent->service, was->name))
		intent->loser = was->name;
	json_object_foreach (servers, server, port) {
		if (is_settled(scene, intent, is, server))
			continue;
		if (means(intent, is, server))
			json_object_set(meant, server, port);
		else if (!json_object_get(present, server))
			intent->refuser = is->name;
	}
	json_object_foreach (meant, server, port) {
		json_object_del(is->facts, fact_name("server", server).text);
		json_object_del(is->facts, fact_name("state", server).text);
		json_object_del(is->facts, fact_name("weight", server).text);
		json_object_del(servers, server);
	}
}

static void set_override(const struct intents_scene *scene, struct intent *intent, const struct side *is, const char *server)
{
	intent->holds = true;
	if (!is_settled(scene, intent, is, server))
		facts_set_in_force(is->facts, intent->kind, server, intent->value);
}

/* A name that returns may stand for the address. If it does not, the override has no effect. */
static void repeat_for_names(const struct intents_scene *scene, struct intent *intent, const struct side *was,
			     const struct side *is)
{
	struct host_port at = intent->server;
	const char *name;
	json_t *port;

	json_object_foreach (is->names, name, port) {
		if (json_object_get(was->names, name) || !is_at_port(intent, is, json_integer_value(port)))
			continue;
		at.port = (uint16_t)json_integer_value(port);
		set_override(scene, intent, is, host_port_text(&at).text);
	}
}

static void repeat_override(const struct intents_scene *scene, struct intent *intent, const struct side *was, const struct side *is)
{
	json_t *present = json_object_get(was->hosts, intent->server.host), *port;
	json_t *wanted = json_object_get(is->hosts, intent->server.host);
	const char *server;

	json_object_foreach (present, server, port)
		if (means(intent, was, server) && !json_object_get(wanted, server))
			intent->loser = was->name;
	json_object_foreach (wanted, server, port)
		if (means(intent, is, server))
			set_override(scene, intent, is, server);
	if (!wanted && !host_is_name(intent->server.host))
		repeat_for_names(scene, intent, was, is);
	if (exists(was) && !exists(is) && !strcmp(intent->service, was->name))
		intent->loser = was->name;
}

static void repeat_in_service(const struct intents_scene *scene, struct intent *intents, size_t count, const char *name)
{
	struct side was = side_of(name, json_object_get(scene->present, name));
	struct side is = side_of(name, json_object_get(scene->wanted, name));

	for (struct intent *intent = intents; intent < intents + count; intent++) {
		if (strcmp(intent->service, ALL_SERVICES) != 0 && strcmp(intent->service, name) != 0)
			continue;
		if (is_kind(intent, "deny"))
			repeat_denial(scene, intent, &was, &is);
		else if (is_kind(intent, "server"))
			repeat_removal(scene, intent, &was, &is);
		else
			repeat_override(scene, intent, &was, &is);
	}
	side_clear(&was);
	side_clear(&is);
}

static const char *verb_of(const struct intent *intent)
{
	if (is_kind(intent, "deny"))
		return strcmp(intent->value, "true") ? "deny --remove" : "deny";
	if (is_kind(intent, "state"))
		return strcmp(intent->value, "drain") ? "enable" : "drain";
	return is_kind(intent, "server") ? "server rm" : "weight";
}

/* As a user would type it. */
static void print_command(const struct intent *intent, char *text, size_t size)
{
	if (!strcmp(intent->service, ALL_SERVICES))
		snprintf(text, size, "%s %s", verb_of(intent), intent->subject);
	else
		snprintf(text, size, "%s %s %s", verb_of(intent), intent->service, intent->subject);
	if (is_kind(intent, "weight"))
		snprintf(text + strlen(text), size - strlen(text), " %s", intent->value);
}

/* NULL: it holds. */
static json_t *describe_loss(const struct intent *intent)
{
	char command[sizeof(*intent)];

	print_command(intent, command, sizeof(command));
	if (intent->refuser && is_kind(intent, "deny"))
		return json_sprintf("service %s: `%s` is not carried over, because its deny list is full", intent->refuser,
				    command);
	if (intent->refuser)
		return json_sprintf("service %s: `%s` is not carried over, because that host returns at another port",
				    intent->refuser, command);
	if (intent->loser && !intent->holds)
		return json_sprintf("service %s: `%s` is not carried over, because the rollback removes what it was for",
				    intent->loser, command);
	return NULL;
}

int intents_repeat(const struct intents_scene *scene, json_t *losses)
{
	const struct history *history = scene->history;
	AUTO_FREE struct intent *intents = calloc(history->intent_count + 1, sizeof(*intents));
	size_t count = 0;
	const char *name;
	json_t *facts;

	if (!intents)
		return -ENOMEM;
	for (size_t i = 0; i < history->intent_count; i++)
		if (parse(history->intents[i], &intents[count]) && intents[count].at >= scene->since)
			count++;
	json_object_foreach (scene->wanted, name, facts)
		repeat_in_service(scene, intents, count, name);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(losses, describe_loss(&intents[i]));
	return 0;
}
