// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/answers.h"

#include <errno.h>
#include <sys/param.h>

#include "agent/engine/balancer/serving.h"
#include "agent/static/field.h"
#include "control/base/json_auto.h"
#include "control/scheduler/constraint.h"
#include "control/store/older_nodes.h"
#include "dataplane/library/position.h"

#define FOR_EACH_NODE(view, i, node) for (store_iterate(view, STORE_NODE, &(i)); ((node) = store_next(&(i)));)

bool answers_are_due_from(const Fl__Node *node)
{
	if (!node->description || node->description->balancing_level < BALANCING_SERVERS_LEVEL)
		return false;
	return node->status && node->status->state != FL__NODE_STATUS__STATE__DOWN;
}

static json_t *said_of(const json_t *answers, const Fl__Node *node, const char *service)
{
	return json_object_get(json_object_get(json_object_get(answers, node->id), "services"), service);
}

/* notes: the nodes that say each text, so that it is printed once. */
static void note(json_t *notes, const char *text, const Fl__Node *node)
{
	const char *others;

	if (!text)
		return;
	others = json_text(notes, text);
	if (others)
		json_object_set_new(notes, text, json_sprintf("%s, %s", others, node_name_of(node)));
	else
		json_object_set_new(notes, text, json_string(node_name_of(node)));
}

static void warn(json_t *notes, struct change *change)
{
	const char *text;
	json_t *nodes;

	json_object_foreach (notes, text, nodes)
		json_array_append_new(change->warnings, json_sprintf("%s (on %s)", text, json_string_value(nodes)));
}

/* What a node says of a proposed service: its refusal, or else its warnings. A node of 9bc188d2 gives only the first. */
static json_t *remarks_of(const json_t *said)
{
	if (json_object_get(said, "remarks"))
		return json_incref(json_object_get(said, "remarks"));
	if (json_text(said, "refusal"))
		return json_pack("[s]", json_text(said, "refusal"));
	return json_pack("[s*]", json_text(said, "warning"));
}

struct judgement {
	struct change *change;
	json_t *notes;
	json_t *firsts;    /* the first service of each remark. One that many share, as that of a failover, is given once */
	struct error last; /* remark, with its position */
};

static void take_remarks(struct judgement *j, size_t service, const json_t *said, const Fl__Node *node)
{
	AUTO_JSON json_t *remarks = remarks_of(said);
	const json_t *remark;
	size_t i;

	json_array_foreach (remarks, i, remark) {
		const char *text = json_string_value(remark) ?: "";

		if (mesh_continues_position(text))
			change_refuse(j->change, service, text, &j->last);
		else
			error_set(&j->last, -EINVAL, "%s", text);
		if (!json_object_get(j->firsts, text))
			json_object_set_new(j->firsts, text, json_integer((json_int_t)service));
		if (json_number_or(j->firsts, text, -1) == (json_int_t)service)
			note(j->notes, j->last.message, node);
	}
}

int answers_judge(const struct store_view *view, json_t *answers, struct change *change)
{
	AUTO_JSON json_t *notes = json_object(), *firsts = json_object();
	struct judgement judgement = {.change = change, .notes = notes, .firsts = firsts};
	struct store_iterator i;
	const Fl__Node *node;
	json_t *entry;
	size_t index;

	json_array_foreach (json_object_get(change->file, "services"), index, entry) {
		const Fl__Node *refuser = NULL;
		bool is_taken = false;

		FOR_EACH_NODE (view, i, node) {
			const json_t *said = said_of(answers, node, json_text(entry, "name"));

			if (json_text(said, "refusal"))
				refuser = node;
			else if (said)
				is_taken = true;
			take_remarks(&judgement, index, said, node);
		}
		if (refuser && !is_taken)
			return error_set(&change->error, -EINVAL, "%s (on %s)", judgement.last.message, node_name_of(refuser));
	}
	warn(notes, change);
	return 0;
}

static const char *state_of_change(const Fl__Node *node, const json_t *answer)
{
	if (json_text(answer, "failure"))
		return "failed";
	if (answer)
		return "applied";
	return answers_are_due_from(node) ? "pending" : "down";
}

/* A node of 9bc188d2 gives only the first. */
static void note_problems(json_t *notes, const json_t *said, const Fl__Node *node)
{
	const json_t *problems = json_object_get(said, "problems");

	note(notes, json_text(said, "problem"), node);
	for (size_t i = 1; i < json_array_size(problems); i++)
		note(notes, json_string_value(json_array_get(problems, i)), node);
}

json_t *answers_nodes(const struct store_view *view, json_t *answers, struct change *change)
{
	AUTO_JSON json_t *notes = json_object();
	json_t *nodes = json_array(), *position;
	struct store_iterator i;
	const Fl__Node *node;
	const char *service;

	FOR_EACH_NODE (view, i, node) {
		const json_t *answer = json_object_get(answers, node->id);
		const char *failure = json_text(answer, "failure");

		json_array_append_new(nodes, json_pack("{ss ss ss*}", "node", node_name_of(node), "state",
						       state_of_change(node, answer), "reason", failure));
		if (change->file_name)
			note(notes, json_text(answer, "warning"), node);
		json_object_foreach (change->touched, service, position)
			note_problems(notes, said_of(answers, node, service), node);
	}
	warn(notes, change);
	return nodes;
}

static bool serves_change(const struct store_view *view, json_t *answers, const Fl__Node *node, const struct change *change,
			  const char **held)
{
	const json_t *entry;
	size_t i;

	json_array_foreach (json_object_get(change->file, "services"), i, entry)
		if (serving_includes(answers, node, service_named(view, json_text(entry, "name")), held))
			return true;
	return change->concerns_all && serving_includes(answers, node, NULL, held);
}

#define NOT_APPLIED "the change is stored, but node %s has not applied it: "
#define CURE        "; restart its daemon and let it reach the managers, or run `fairlead detach` there, or power it off"

static const char *find_outsider(const struct store_view *view, json_t *answers, const struct change *change, const char **held)
{
	const json_t *entry;
	size_t i;

	if (change->concerns_all)
		return serving_find_outsider(view, answers, NULL, held);
	json_array_foreach (json_object_get(change->file, "services"), i, entry) {
		const char *vtep = serving_find_outsider(view, answers, service_named(view, json_text(entry, "name")), held);

		if (vtep)
			return vtep;
	}
	return NULL;
}

/* A node that was removed while its daemon was down has not heard of that, and its kernel keeps the address. */
static int confirm_holders(const struct store_view *view, json_t *answers, struct change *change)
{
	const char *held;
	const char *vtep = find_outsider(view, answers, change, &held);

	if (!vtep)
		return 0;
	return error_set(&change->error, -ETIMEDOUT,
			 "the change is stored, but the machine at %s has not applied it: it is no member of the cluster, "
			 "and still holds %s; run `fairlead detach` there, or power it off",
			 vtep, held);
}

int answers_confirm(const struct store_view *view, json_t *answers, struct change *change)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const json_t *answer = json_object_get(answers, node->id);
		const char *failure = json_text(answer, "failure"), *held;

		if (answer && !failure)
			continue;
		if (!serves_change(view, answers, node, change, &held) || serving_has_rejoined(view, answers, node))
			continue;
		if (failure)
			return error_set(&change->error, -ETIMEDOUT, NOT_APPLIED "%s", node_name_of(node), failure);
		if (held)
			return error_set(&change->error, -ETIMEDOUT, NOT_APPLIED "it does not answer, and holds %s" CURE,
					 node_name_of(node), held);
		return error_set(&change->error, -ETIMEDOUT, NOT_APPLIED "it does not answer, and still forwards" CURE,
				 node_name_of(node));
	}
	return confirm_holders(view, answers, change);
}

/* from: a node's row, or a backend of the file. */
static json_t *row_of(json_t *rows, const char *service, const char *server, const json_t *from)
{
	if (!json_object_get(rows, server))
		json_object_set_new(rows, server,
				    json_pack("{ss ss ss* ss sI si si si s[]}", "service", service, "server", server, "name",
					      json_text(from, "name"), "state", json_text(from, "state") ?: "active", "weight",
					      json_number_or(from, "weight", 1), "up", 0, "connections", 0, "uses", 0,
					      "directors"));
	return json_object_get(rows, server);
}

/* Whether a node may have connections that no answer counts. */
static bool is_unknown(const struct store_view *view, json_t *answers, const Fl__Node *node, const char *service)
{
	const char *held;

	if (said_of(answers, node, service))
		return false;
	if (answers_are_due_from(node))
		return true;
	return serving_includes(answers, node, service_named(view, service), &held) && !serving_has_rejoined(view, answers, node);
}

/* said: a node's answer for the service. from: the server's row in it. */
static const char *why_down(const json_t *said, const json_t *from)
{
	if (!said)
		return "the node does not answer";
	return json_text(from, "reason") ?: json_text(said, "problem");
}

/* Directors that copy their flows each count all connections. */
static void add_count(json_t *row, const char *key, json_int_t more, bool copies)
{
	const json_int_t sum = json_number_or(row, key, 0);

	json_integer_set(json_object_get(row, key), copies ? MAX(sum, more) : sum + more);
}

static void add_director(const struct store_view *view, json_t *rows, json_t *answers, const Fl__Node *node, const char *service)
{
	const char *no_state = is_unknown(view, answers, node, service) ? "unknown" : "absent";
	const json_t *said = said_of(answers, node, service);
	const bool copies = json_is_true(json_object_get(json_object_get(answers, node->id), "copies"));
	AUTO_JSON json_t *own = json_object();
	const char *server;
	json_t *row;
	size_t i;

	json_array_foreach (json_object_get(said, "servers"), i, row)
		json_object_set(own, json_text(row, "server"), row);
	json_object_foreach (rows, server, row) {
		const json_t *from = json_object_get(own, server);
		const json_int_t more = json_number_or(from, "connections", 0);
		const bool is_up = json_is_true(json_object_get(from, "up"));
		const char *state = json_text(from, "state") ?: no_state;
		const char *reason = is_up ? NULL : why_down(said, from);

		if (is_up)
			json_integer_set(json_object_get(row, "up"), json_number_or(row, "up", 0) + 1);
		add_count(row, "connections", more, copies);
		add_count(row, "uses", json_number_or(from, "uses", more), copies); /* an earlier release tells none */
		json_array_append_new(json_object_get(row, "directors"),
				      json_pack("{ss sb ss sI sI ss*}", "node", node_name_of(node), "up", is_up, "state", state,
						"weight", json_number_or(from, "weight", 0), "connections", more, "reason",
						reason));
	}
}

/* The leader has chosen other directors. */
static bool is_spare(const json_t *answers, const Fl__Node *node, const char *service)
{
	return json_is_true(json_object_get(said_of(answers, node, service), "spare"));
}

/* A name has a row of its own only while it has no address. */
static void list_service(const struct store_view *view, json_t *answers, const json_t *entry, json_t *list)
{
	const char *service = json_text(entry, "name"), *server;
	const Fl__ServiceSpec *spec = service_named(view, service)->spec;
	AUTO_JSON json_t *rows = json_object(), *resolved = json_object();
	struct store_iterator nodes;
	const Fl__Node *node;
	struct host_port at;
	json_t *row;
	size_t i;

	json_array_foreach (json_object_get(entry, "backends"), i, row)
		row_of(rows, service, mesh_field_backend(row).text, row);
	FOR_EACH_NODE (view, nodes, node) {
		json_array_foreach (json_object_get(said_of(answers, node, service), "servers"), i, row) {
			json_t *listed = row_of(rows, service, json_text(row, "server") ?: "", row);

			json_object_set(resolved, json_text(row, "name") ?: "", listed);
		}
	}
	FOR_EACH_NODE (view, nodes, node)
		if (constraints_admit(spec, node) && !is_spare(answers, node, service))
			add_director(view, rows, answers, node, service);
	json_object_foreach (rows, server, row)
		if (host_port_parse(server, &at) && !json_object_get(resolved, at.host))
			json_array_append(list, row);
}

json_t *answers_servers(const struct store_view *view, json_t *answers, const char *service)
{
	AUTO_JSON json_t *names = service ? json_pack("{sn}", service) : NULL;
	AUTO_JSON json_t *file = file_export(view, names, NULL);
	json_t *list = json_array(), *entry;
	size_t i;

	json_array_foreach (json_object_get(file, "services"), i, entry)
		list_service(view, answers, entry, list);
	return list;
}
