// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/verdicts.h"

#include "control/base/json_auto.h"
#include "control/store/older_nodes.h"

/* In the order of verdicts.h. */
enum state { FAILS, PENDING, FAILED, BACKUPS, UNKNOWN, UNCHECKED, EMPTY, SERVES };
static const char *const state_names[] = {VERDICT_FAILS, VERDICT_PENDING,   VERDICT_FAILED, "backups",
					  "unknown",     VERDICT_UNCHECKED, "empty",        "serves"};

struct verdict {
	enum state state;
	struct error reason; /* continues "service NAME " */
};

static const json_t *said_of(const json_t *answers, const Fl__Node *node, const char *service)
{
	return json_object_get(json_object_get(json_object_get(answers, node->id), "verdicts"), service);
}

static bool says(const json_t *said, const char *state)
{
	return !strcmp(json_text(said, "state") ?: "", state);
}

/* 2: its servers take connections. 1: only backups do. */
static int level_of(const json_t *said)
{
	if (!said || says(said, "fails") || says(said, "empty"))
		return 0;
	return says(said, "backups") ? 1 : 2;
}

__attribute__((format(printf, 2, 3))) static struct verdict verdict_of(enum state state, const char *format, ...)
{
	struct verdict verdict = {.state = state};
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(verdict.reason.message, sizeof(verdict.reason.message), format, arguments);
	va_end(arguments);
	return verdict;
}

/* was NULL: the node did not direct the service. */
static struct verdict judge_node(const json_t *was, const json_t *is)
{
	const char *why = json_text(is, "reason") ?: "it has no active server";
	const char *lack = says(is, "backups") ? "has only its backups" : "does not serve";

	if (json_text(is, "address_fault") &&
	    !json_equal(json_object_get(is, "address_fault"), json_object_get(was, "address_fault")))
		return verdict_of(FAILS, "has an address that cannot work: %s", json_text(is, "address_fault"));
	if (says(is, "pending"))
		return verdict_of(PENDING, "has no result of its checks yet, so it may not serve");
	if (json_text(is, "address_fault"))
		return verdict_of(FAILED, "has an address that cannot work: %s", json_text(is, "address_fault"));
	if (level_of(is) == 2)
		return (struct verdict){.state = says(is, "unchecked") ? UNCHECKED : SERVES};
	if (level_of(is) < level_of(was))
		return verdict_of(FAILS, "%s: %s", level_of(is) ? lack : "no longer serves", why);
	if (!json_text(is, "reason"))
		return (struct verdict){.state = level_of(is) ? SERVES : EMPTY};
	if (!was || says(was, "empty"))
		return verdict_of(FAILS, "%s: %s", lack, why);
	return verdict_of(level_of(is) ? BACKUPS : FAILED, "%s: %s", lack, why);
}

/* The worst verdict of a director, with the names of all that share its state. The directors may not have been asked
 * before a change that leaves the service alone. */
static struct verdict judge_nodes(const struct store_view *view, const json_t *before, const json_t *after, const char *service,
				  bool changes)
{
	struct verdict worst = verdict_of(UNKNOWN, "is not verified, because its directors do not answer, or need an upgrade");
	struct store_iterator nodes;
	const Fl__Node *node;
	char names[160] = "";

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const json_t *was = said_of(before, node, service), *is = said_of(after, node, service);
		struct verdict own;

		if (!is)
			continue;
		own = judge_node(was || changes ? was : is, is);
		if (!*names || own.state < worst.state) {
			worst = own;
			names[0] = '\0';
		}
		if (own.state == worst.state)
			snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s", *names ? ", " : "",
				 node_name_of(node));
	}
	if (*names && *worst.reason.message)
		return verdict_of(worst.state, "%s (on %s)", worst.reason.message, names);
	return worst;
}

static struct verdict judge_trial(const struct trial *trial)
{
	const struct ip_endpoint_text first = ip_endpoint_text(trial->servers->address, trial->servers->port);

	switch (trial->result) {
	case TRIAL_RUNS:
		return verdict_of(PENDING, "has no result for port %u yet", trial->published);
	case TRIAL_REFUSED:
		return verdict_of(trial->is_kept ? FAILED : FAILS,
				  "does not serve port %u: its servers refuse this manager's connections, as at %s",
				  trial->published, first.text);
	case TRIAL_SILENT:
		return verdict_of(UNKNOWN,
				  "may not serve port %u: no check covers it, and its servers do not answer this manager, as at %s",
				  trial->published, first.text);
	default:
		return (struct verdict){.state = SERVES};
	}
}

/* A trial is only for a service that the directors have nothing against. */
static struct verdict judge_trials(const struct trials *trials, const char *service, struct verdict verdict)
{
	if (verdict.state < BACKUPS)
		return verdict;
	for (size_t i = 0; i < trials->count; i++) {
		const struct verdict own = judge_trial(&trials->at[i]);

		if (strcmp(trials->at[i].service, service) != 0)
			continue;
		if (own.state < verdict.state || verdict.state == UNCHECKED)
			verdict = own;
	}
	if (verdict.state == UNCHECKED)
		return verdict_of(UNCHECKED, "is not verified, because nothing has tried its servers; give it a \"check\"");
	return verdict;
}

json_t *verdicts_judge(const struct store_view *view, const json_t *before, const json_t *after, const struct change *change)
{
	json_t *list = json_array(), *changes;
	const char *service;

	json_object_foreach (change->judged, service, changes) {
		const struct verdict of_nodes = judge_nodes(view, before, after, service, json_is_true(changes));
		const struct verdict verdict = judge_trials(&change->trials, service, of_nodes);
		json_t *reason = *verdict.reason.message ? json_sprintf("service %s %s", service, verdict.reason.message) : NULL;

		json_array_append_new(
		    list, json_pack("{ss ss so*}", "service", service, "state", state_names[verdict.state], "reason", reason));
	}
	return list;
}
