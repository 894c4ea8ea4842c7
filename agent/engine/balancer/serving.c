// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/serving.h"

#include "control/base/json_auto.h"
#include "control/scheduler/constraint.h"
#include "control/store/balancing.h"
#include "lbtables/announce/announce.h"
#include "lbtables/packet/vtep6.h"

/* As the answers name it. */
static struct ip_address_text vtep_text(const Fl__Node *node)
{
	struct ip_address address = {0};

	if (node && node->description && node->description->vtep)
		(void)ip_address_parse(node->description->vtep, &address);
	return ip_address_text(ip_address_of4(vtep_of(address)));
}

/* The answers' own copy of the address, if one of them names this holder for it. vtep NULL: any holder. */
static const char *find_held(json_t *answers, struct ip_address address, const char *vtep)
{
	const char *id;
	json_t *answer;

	json_object_foreach (answers, id, answer) {
		void *entry = json_object_iter_at(json_object_get(answer, "holders"), ip_address_text(address).text);
		const char *holder = json_string_value(json_object_iter_value(entry));

		if (holder && (!vtep || !strcmp(holder, vtep)))
			return json_object_iter_key(entry);
	}
	return NULL;
}

static bool answers_probes(json_t *answers, const char *vtep)
{
	const char *id;
	json_t *answer;

	json_object_foreach (answers, id, answer) {
		const json_t *silent = json_object_get(answer, "silent");

		if (silent && !json_object_get(silent, vtep))
			return true;
	}
	return false;
}

bool serving_includes(json_t *answers, const Fl__Node *node, const Fl__Service *service, const char **held)
{
	const struct balancing options = service_balancing(service ? service->spec : NULL);
	const struct ip_address_text vtep = vtep_text(node);
	bool stands_by = options.announce == BALANCING_ANNOUNCE_ARP;

	*held = NULL;
	if (!node->description || (service && !constraints_admit(service->spec, node)))
		return false;
	for (uint32_t i = 0;; i++) {
		const struct ip_address address = announce_address(&options, i);

		if (!ip_address_is_set(address))
			break;
		*held = find_held(answers, address, vtep.text);
		if (*held)
			return true;
		if (!find_held(answers, address, NULL))
			stands_by = false;
	}
	return !stands_by && answers_probes(answers, vtep.text);
}

bool serving_has_rejoined(const struct store_view *view, json_t *answers, const Fl__Node *node)
{
	const char *id;
	json_t *answer;

	json_object_foreach (answers, id, answer) {
		const Fl__Node *other = store_get(view, STORE_NODE, id);

		if (other != node && !strcmp(vtep_text(other).text, vtep_text(node).text))
			return true;
	}
	return false;
}

static bool is_member(const struct store_view *view, const char *vtep)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes)))
		if (!strcmp(vtep_text(node).text, vtep))
			return true;
	return false;
}

static bool has_address(const Fl__Service *service, const char *text)
{
	const struct balancing options = service_balancing(service->spec);

	for (uint32_t i = 0;; i++) {
		const struct ip_address address = announce_address(&options, i);

		if (!ip_address_is_set(address))
			return false;
		if (!strcmp(ip_address_text(address).text, text))
			return true;
	}
}

const char *serving_find_outsider(const struct store_view *view, json_t *answers, const Fl__Service *service, const char **held)
{
	const char *id, *address;
	json_t *answer, *holder;

	json_object_foreach (answers, id, answer) {
		json_object_foreach (json_object_get(answer, "holders"), address, holder) {
			const char *vtep = json_string_value(holder);

			if (service && !has_address(service, address))
				continue;
			if (!vtep || is_member(view, vtep))
				continue;
			*held = address;
			return vtep;
		}
	}
	return NULL;
}
