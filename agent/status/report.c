// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/report.h"

#include <errno.h>
#include <string.h>

#include "agent/status/lapses.h"
#include "agent/status/problem.h"
#include "agent/status/rates.h"
#include "agent/status/report_parts.h"
#include "agent/status/roster.h"
#include "agent/supervisor/faults.h"
#include "control/base/json_auto.h"
#include "dataplane/clock.h"
#include "dataplane/vtep6.h"

#define FLOWS_USED_MAX 0.8

enum {
	GRACE_MS = 3000,   /* for a lapse */
	RECENT_MS = 10000, /* so long a refusal stays a problem */
	RECENT_S = 3,      /* over which the node's rates are taken */
};

struct node_name {
	char text[64];
};

static struct node_name name_of(const struct reporting *r, uint32_t vtep_be)
{
	const char *known = names_node_of_vtep(r->names, vtep_be);
	struct node_name name;

	snprintf(name.text, sizeof(name.text), "%s", known ?: ip_address_text(dp_vtep_address(r->pin_dir, vtep_be)).text);
	return name;
}

/* Without a daemon, nothing will end it. */
static bool has_lasted(const struct reporting *r, enum lapse lapse)
{
	if (!r->readings)
		return true;
	return r->readings->lapse_since_ms[lapse] && dp_now_ms() >= r->readings->lapse_since_ms[lapse] + GRACE_MS;
}

static bool have_same(const json_t *a, const json_t *b, const char *key)
{
	return json_equal(json_object_get(a, key), json_object_get(b, key));
}

static bool is_of_usable_server(const json_t *fault, const json_t *usable)
{
	return json_object_get(json_object_get(usable, json_text(fault, "service")), json_text(fault, "server"));
}

/* A hole only stalls large transfers. Any other fault of a way fails clients once each usable server has it. */
static bool fails_clients(const json_t *fault, const json_t *faults, const json_t *services, const json_t *usable)
{
	const char *check = json_text(fault, "check") ?: "";
	const json_t *service = json_object_get(services, json_text(fault, "service") ?: ""), *other;
	AUTO_JSON json_t *servers = json_object();
	size_t i;

	if (!strcmp(check, "address"))
		return true;
	if (!json_text(fault, "server") || !strcmp(check, "server-mtu") || !json_is_true(json_object_get(service, "serves")))
		return false;
	json_array_foreach (faults, i, other)
		if (have_same(fault, other, "check") && have_same(fault, other, "service") && is_of_usable_server(other, usable))
			json_object_set_new(servers, json_text(other, "server"), json_true());
	return (json_int_t)json_object_size(servers) >= json_number_or(service, "usable", 0);
}

static void add_faults(const struct reporting *r, const json_t *faults, const json_t *services)
{
	AUTO_JSON json_t *usable = json_array_size(faults) ? report_usable_servers(r) : NULL;
	const json_t *fault;
	size_t i;

	json_array_foreach (faults, i, fault)
		problem_add(r->problems, fails_clients(fault, faults, services, usable) ? STATUS_CRITICAL : STATUS_WARNING,
			    json_text(fault, "service"), json_text(fault, "cure"), "%s", json_text(fault, "text") ?: "");
}

static bool has_fault(const json_t *faults, const char *address)
{
	const json_t *fault;
	size_t i;

	json_array_foreach (faults, i, fault)
		if (!strcmp(json_text(fault, "address") ?: "", address))
			return true;
	return false;
}

/* A route is withdrawn for a drain, or for a cause that is a problem by itself. */
static void judge_address(const struct reporting *r, const struct dp_address *a, const char *text)
{
	if (!strcmp(a->conflict, "local"))
		problem_add(r->problems, STATUS_CRITICAL, NULL, "fairlead doctor",
			    "address %s: an interface of the node has it too", text);
	else if (*a->conflict)
		problem_add(r->problems, STATUS_CRITICAL, NULL, "fairlead doctor", "address %s: the machine %s answers for it too",
			    text, a->conflict);
	else if (a->state == DP_ADDRESS_NO_LINK && (a->holder_be || has_lasted(r, LAPSE_HOLDER)))
		problem_add(r->problems, STATUS_WARNING, NULL, "fairlead doctor",
			    "address %s: no interface with a carrier is on its subnet", text);
}

/* The daemon's own fault of an address has the cure. */
static json_t *report_addresses(const struct reporting *r, const json_t *faults)
{
	json_t *rows = json_array();

	for (const struct dp_address *a = r->addresses->at; a < r->addresses->at + r->addresses->count; a++) {
		const struct ip_address_text address = ip_address_text(a->address);
		const struct node_name holder = name_of(r, a->holder_be);

		json_array_append_new(rows, json_pack("{ss ss sb ss? sb}", "address", address.text, "announce", a->method, "holds",
						      a->state == DP_ADDRESS_HOLDER || a->state == DP_ADDRESS_EXPORTED, "holder",
						      a->holder_be ? holder.text : NULL, "lapsed",
						      lapse_of_holder(a) && has_lasted(r, LAPSE_HOLDER)));
		if (!has_fault(faults, address.text))
			judge_address(r, a, address.text);
	}
	if (r->addresses->skipped)
		problem_add(r->problems, STATUS_CRITICAL, NULL, "fairlead addresses",
			    "%u addresses are beyond the limit of %d, and are not announced", r->addresses->skipped,
			    LB_ANNOUNCED_MAX);
	return rows;
}

struct peers {
	const struct reporting *reporting;
	json_t *rows;
};

static json_t *peer_of(const struct peers *peers, uint32_t vtep_be)
{
	const struct reporting *r = peers->reporting;
	const struct ip_address_text address = ip_address_text(dp_vtep_address(r->pin_dir, vtep_be));

	if (!json_object_get(peers->rows, address.text))
		json_object_set_new(peers->rows, address.text, json_pack("{ss}", "name", name_of(r, vtep_be).text));
	return json_object_get(peers->rows, address.text);
}

static void take_roster_entry(void *context, uint32_t vtep_be, bool is_silent)
{
	const struct peers *peers = context;

	if (vtep_be != dp_view_tables(peers->reporting->view)->config->vtep_be)
		json_object_set_new(peer_of(peers, vtep_be), "silent", json_boolean(is_silent));
}

static void take_copies(const struct peers *peers, const struct dp_sync *sync, const struct dp_sync_peer *p)
{
	const struct reporting *r = peers->reporting;
	json_t *peer = peer_of(peers, p->vtep_be);
	const char *why = p->state == DP_SYNC_CURRENT ? "does not reach this node's port" : dp_sync_state_text(p->state);

	if (p->is_down)
		json_object_set_new(peer, "down", json_true());
	if (!sync->written_ms || !lapse_of_copies(p) || !has_lasted(r, LAPSE_COPIES))
		return;
	json_object_set_new(peer, "no_copies", json_sprintf("%s (TCP port %u)", why, sync->port));
}

/* By their addresses. */
static json_t *report_peers(const struct reporting *r, const struct dp_sync *sync)
{
	struct peers peers = {r, json_object()};

	(void)roster_visit(r->view, take_roster_entry, &peers);
	for (uint32_t i = 0; i < sync->peer_count; i++)
		take_copies(&peers, sync, &sync->peers[i]);
	return peers.rows;
}

/* The text has the successor's address, and a status calls nodes by their names. */
static json_t *survival_text(const struct reporting *r, const struct dp_survival *survival, const struct dp_sync *sync)
{
	const struct dp_survival_text said = dp_survival_text(survival);
	const struct ip_address_text peer = ip_address_text(survival->peer);
	const char *at = ip_address_is_set(survival->peer) ? strstr(said.text, peer.text) : NULL;

	for (uint32_t i = 0; at && i < sync->peer_count; i++)
		if (ip_address_equals(sync->peers[i].address, survival->peer))
			return json_sprintf("%.*s%s%s", (int)(at - said.text), said.text, name_of(r, sync->peers[i].vtep_be).text,
					    at + strlen(peer.text));
	return json_string(said.text);
}

/* A configuration that copies no flows, or moves no address, has not asked for more. */
static json_t *report_survival(const struct reporting *r, const struct dp_sync *sync)
{
	const struct dp_survival survival = dp_survival_read(r->pin_dir);
	AUTO_JSON json_t *text = survival_text(r, &survival, sync);
	const bool is_as_configured = survival.reason == DP_SURVIVAL_CONFIGURATION && !(sync->peer_count && r->addresses->count);

	if (survival.reason == DP_SURVIVAL_NO_SERVERS)
		return json_null();
	if (lapse_of_survival(&survival) && !is_as_configured && has_lasted(r, LAPSE_SURVIVAL))
		problem_add(r->problems, STATUS_WARNING, NULL, NULL, "%s", json_string_value(text) ?: "");
	return json_pack("{sb ss sO}", "survives", survival.reason == DP_SURVIVAL_ASSURED, "reason",
			 dp_survival_name(survival.reason), "text", text);
}

static void judge_flow_table(const struct reporting *r)
{
	const struct lb_director_tables *tables = &dp_view_tables(r->view)->director;
	uint64_t entries = 0;

	for (const struct server_row *row = r->servers.rows; row < r->servers.rows + r->servers.count; row++)
		entries += (uint64_t)row->active * (row->entry.forward < LB_FORWARD_DR ? 2 : 1);
	if ((double)entries > FLOWS_USED_MAX * tables->groups * LB_CONN_WAYS)
		problem_add(r->problems, STATUS_WARNING, NULL, "fairlead usage   # raise limits.flows",
			    "open connections fill over %.0f %% of the table of flows", 100 * FLOWS_USED_MAX);
}

static void judge_node(const struct reporting *r)
{
	char why[DP_DPDK_WHY_MAX];

	if (dp_dpdk_down(r->run_dir, why))
		problem_add(r->problems, STATUS_WARNING, NULL, "fairlead dataplane show", "%s", why);
	judge_flow_table(r);
	if (!r->readings) {
		problem_add(r->problems, STATUS_WARNING, NULL, "systemctl status fairleadd fairlead-balancer",
			    "no daemon of this release runs, so servers go unchecked and rates unknown; the kernel forwards");
		return;
	}
	for (int i = 0; i < REFUSALS; i++)
		if (refusals[i].why && r->readings->refused_ms[i] && dp_now_ms() < r->readings->refused_ms[i] + RECENT_MS)
			problem_add(r->problems, STATUS_CRITICAL, NULL, refusals[i].cure, "clients are turned away, because %s",
				    refusals[i].why);
}

static json_t *report_rates(const struct readings *readings)
{
	const uint32_t seconds = readings->seconds < RECENT_S ? readings->seconds : RECENT_S;
	float rates[RATES] = {0};

	for (uint32_t i = readings->seconds - seconds; i < readings->seconds; i++)
		for (int rate = 0; rate < RATES; rate++)
			rates[rate] += readings->history[i][rate] / (float)seconds;
	return rates_json(rates);
}

static json_t *report_history(const struct readings *readings)
{
	json_t *history = json_object();

	for (int rate = 0; rate < RATES; rate++) {
		json_t *values = json_array();

		for (uint32_t i = 0; i < readings->seconds; i++)
			json_array_append_new(values, rate_json(readings->history[i][rate]));
		json_object_set_new(history, rate_names[rate], values);
	}
	return history;
}

static json_t *compose(const struct reporting *r)
{
	const uint32_t vtep_be = dp_view_tables(r->view)->config->vtep_be;
	AUTO_JSON json_t *faults = faults_read(r->run_dir);
	json_t *services = report_services(r);
	struct dp_sync sync;
	json_t *report;

	if (!dp_sync_read(r->pin_dir, &sync))
		sync = (struct dp_sync){0};
	add_faults(r, faults, services);
	judge_node(r);
	report = json_pack("{ss* ss so so so so sb sO}", "name", names_node_of_vtep(r->names, vtep_be), "address",
			   ip_address_text(dp_vtep_address(r->pin_dir, vtep_be)).text, "services", services, "addresses",
			   report_addresses(r, faults), "peers", report_peers(r, &sync), "survival", report_survival(r, &sync),
			   "copies", sync.peer_count != 0, "problems", r->problems);
	if (report && r->readings)
		json_object_set_new(report, "rates", report_rates(r->readings));
	if (report && r->readings && r->detail == STATUS_DETAILED)
		json_object_set_new(report, "history", report_history(r->readings));
	return report;
}

static int gather(struct reporting *r)
{
	int err;

	dp_view_reach_server_flows(r->view);
	err = dp_view_reach(r->view, LB_PART_RINGS, dp_view_tables(r->view)->ring_count);
	if (err)
		return err;
	r->addresses = dp_addresses_read(r->pin_dir);
	if (!r->addresses)
		return -errno;
	r->names = names_load(r->run_dir);
	r->problems = json_array();
	if (!r->names || !r->problems)
		return -ENOMEM;
	r->readings = readings_load(r->run_dir);
	return server_list_read(&r->servers, r->view, r->names, r->run_dir);
}

json_t *status_report(const char *pin_dir, const char *run_dir, enum status_detail detail, struct error *error)
{
	struct reporting r = {.pin_dir = pin_dir ?: DP_PIN_DIR, .run_dir = run_dir, .detail = detail};
	json_t *report = NULL;
	int err;

	if (dp_view_glance(pin_dir, run_dir, &r.view, error))
		return NULL;
	err = gather(&r);
	if (!err)
		report = compose(&r);
	if (!report)
		error_set(error, err ?: -ENOMEM, "cannot read the data plane's tables: %s", strerror(err ? -err : ENOMEM));
	json_decref(r.problems);
	server_list_free(&r.servers);
	free(r.readings);
	free(r.addresses);
	names_free(r.names);
	dp_view_close(r.view);
	return report;
}
