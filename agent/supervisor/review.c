// SPDX-License-Identifier: BSD-2-Clause
/* Keeps the file of standing faults (faults.h). */
#include "agent/supervisor/faults.h"
#include "agent/supervisor/internal.h"
#include "agent/supervisor/ways/itinerary.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/addresses.h"
#include "dataplane/clock.h"
#include "dataplane/library/flaws.h"

enum { REVIEW_MS = 900, FLAWS_MS = 5000 /* a route's change is no event here */ };

static void add_problems(const struct supervisor *s, json_t *faults)
{
	for (uint32_t i = 0; i < s->mesh->service_count; i++) {
		const json_t *problems = s->services[i].problems;

		for (size_t n = 0; n < json_array_size(problems) && !s->mesh->services[i].is_reply_only; n++)
			faults_add(faults, &(struct fault){.check = "servers",
							   .service = s->mesh->services[i].name,
							   .text = json_string_value(json_array_get(problems, n))});
	}
}

static void add_name(void *faults, const char *text)
{
	faults_add(faults, &(struct fault){.check = "names", .text = text});
}

/* service NULL: the address is a floating one. */
static void add_address(json_t *faults, const char *check, const struct static_service *service, struct ip_address address,
			const char *why)
{
	const struct ip_address_text at = ip_address_text(address);
	char text[512];

	snprintf(text, sizeof(text), "%s: %s %s", service ? service->name : "floating", at.text, why);
	faults_add(faults,
		   &(struct fault){.check = check, .service = service ? service->name : NULL, .address = at.text, .text = text});
}

static void add_flaw(void *context, const struct flaw *flaw)
{
	static const char *const checks[] = {[FLAW_CERTAIN] = "address",
					     [FLAW_LIKELY] = "address",
					     [FLAW_IF_UNANSWERED] = DOUBT_IF_UNANSWERED,
					     [FLAW_IF_ANSWERED] = DOUBT_IF_ANSWERED};
	const struct review *review = context;

	add_address(flaw->certainty == FLAW_CERTAIN ? review->flaws : review->doubts, checks[flaw->certainty], flaw->service,
		    flaw->address, flaw->why);
}

static bool has_flaw(const struct review *review, struct ip_address address)
{
	const struct ip_address_text at = ip_address_text(address);

	for (size_t i = 0; i < json_array_size(review->flaws); i++)
		if (!strcmp(json_text(json_array_get(review->flaws, i), "address"), at.text))
			return true;
	return false;
}

static bool needs_address_on_servers(const struct static_service *service)
{
	for (uint32_t i = 0; service && i < service->backend_count; i++)
		if (service->backends[i].forward >= LB_FORWARD_DR)
			return true;
	return false;
}

/* service NULL: the address is a floating one. */
static void add_conflict_of(const struct static_service *service, const struct dp_address *at, json_t *conflicts)
{
	const char *cure = "choose a free address, or remove it there";
	char why[320];

	if (needs_address_on_servers(service) && !ip_address_is6(at->address))
		cure = "`ip neighbour` names it. If it is a server, it must keep the address without answering ARP: run "
		       "`sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2` there";
	snprintf(why, sizeof(why), "is in use by another machine, with the MAC %s; %s", at->conflict, cure);
	add_address(conflicts, "address", service, at->address, why);
}

static void add_conflict(const struct supervisor *s, const struct dp_address *at, json_t *conflicts)
{
	const struct mesh *mesh = s->mesh;

	if (mesh_sources_have(mesh->floating, mesh->floating_count, at->address))
		add_conflict_of(NULL, at, conflicts);
	for (const struct static_service *service = mesh->services; service < mesh->services + mesh->service_count; service++)
		if (!service->is_reply_only && static_names_address(service, at->address))
			add_conflict_of(service, at, conflicts);
}

/* The election's probes have found these. An interface of this node is a flaw already. */
static json_t *find_conflicts(const struct supervisor *s)
{
	AUTO_FREE struct dp_addresses *all = dp_addresses_read(s->options.pin_dir);
	json_t *conflicts = json_array();

	for (uint32_t i = 0; all && i < all->count; i++) {
		const struct dp_address *at = &all->at[i];

		if (*at->conflict && strcmp(at->conflict, "local") != 0 && !has_flaw(&s->review, at->address))
			add_conflict(s, at, conflicts);
	}
	return conflicts;
}

/* A floating address concerns each service. */
static void report_conflicts(struct supervised *service, const char *name, const json_t *conflicts)
{
	json_decref(steal_ptr(&service->reported));
	for (size_t i = 0; i < json_array_size(conflicts); i++) {
		const json_t *row = json_array_get(conflicts, i);

		if (strcmp(json_text(row, "service") ?: name, name) != 0)
			continue;
		if (!service->reported)
			service->reported = service->problems ? json_copy(service->problems) : json_array();
		json_array_append(service->reported, json_object_get(row, "text"));
	}
}

static void add_rows(json_t *faults, const json_t *rows)
{
	for (size_t i = 0; i < json_array_size(rows) && json_array_size(faults) < FAULTS_MAX; i++)
		json_array_append(faults, json_array_get(rows, i));
}

static bool has_row(const json_t *rows, const json_t *row)
{
	for (size_t i = 0; i < json_array_size(rows); i++)
		if (json_equal(json_object_get(json_array_get(rows, i), "text"), json_object_get(row, "text")))
			return true;
	return false;
}

/* The other faults are logged where they are found. repaired: the line for the end of the last one. */
static void log_changes(struct supervisor *s, const json_t *before, const json_t *now, const char *repaired)
{
	enum { LINES_MAX = 8 };
	size_t lines = 0;
	struct error warning;

	for (size_t i = 0; i < json_array_size(now) && lines < LINES_MAX; i++) {
		if (has_row(before, json_array_get(now, i)))
			continue;
		error_set(&warning, 0, "%s", json_text(json_array_get(now, i), "text"));
		supervisor_warn(s, &warning);
		lines++;
	}
	if (json_array_size(before) && !json_array_size(now))
		supervisor_log(s, repaired);
}

static void take_ways(struct supervisor *s)
{
	struct review *review = &s->review;
	json_t *ways = review->watch ? way_watch_take(review->watch) : NULL;

	if (!ways)
		return;
	log_changes(s, review->ways, ways, "the ways to all servers work again");
	json_decref(review->ways);
	review->ways = ways;
	review->due_ms = 0;
}

static void review_routers(struct supervisor *s)
{
	struct review *review = &s->review;
	json_t *routers = json_array();

	routers_review(review->router_memories, s->mesh, s->options.pin_dir, routers);
	log_changes(s, review->routers, routers, "the default route has no fault any more");
	json_decref(review->routers);
	review->routers = routers;
}

static void find_flaws_if_due(struct supervisor *s)
{
	struct review *review = &s->review;
	AUTO_JSON json_t *old_doubts = NULL;

	if (dp_now_ms() < review->flaws_due_ms)
		return;
	review->flaws_due_ms = dp_now_ms() + FLAWS_MS;
	json_decref(review->flaws);
	review->flaws = json_array();
	old_doubts = review->doubts;
	review->doubts = json_array();
	flaws_find(s->mesh, s->options.host, 0, s->mesh->service_count, add_flaw, review);
	if (!json_equal(review->doubts, old_doubts) && doubts_write(s->options.run_dir, review->doubts, NULL))
		json_decref(steal_ptr(&review->doubts));
}

void supervisor_review(struct supervisor *s)
{
	AUTO_JSON json_t *faults = json_array(), *conflicts = NULL;
	struct review *review = &s->review;

	if (s->is_unfinished)
		return;
	review->due_ms = dp_now_ms() + REVIEW_MS;
	find_flaws_if_due(s);
	conflicts = find_conflicts(s);
	for (uint32_t i = 0; i < s->mesh->service_count; i++)
		report_conflicts(&s->services[i], s->mesh->services[i].name, conflicts);
	add_rows(faults, review->routers);
	add_rows(faults, review->flaws);
	add_rows(faults, conflicts);
	add_problems(s, faults);
	resolver_list_faults(s->resolver, add_name, faults);
	add_rows(faults, review->ways);
	if (json_equal(faults, review->written) || faults_write(s->options.run_dir, faults, NULL))
		return;
	json_decref(review->written);
	review->written = json_incref(faults);
}

const char *supervisor_address_fault(const struct supervisor *s, uint32_t index)
{
	const char *name = s->mesh->services[index].name;
	const json_t *row;
	size_t i;

	json_array_foreach (s->review.written, i, row)
		if (json_text(row, "address") && !strcmp(json_text(row, "service") ?: name, name))
			return json_text(row, "text");
	return NULL;
}

static bool is_a_daemons(const struct supervisor *s)
{
	return s->options.mode == SUPERVISOR_STATIC || s->options.mode == SUPERVISOR_CLUSTER;
}

void review_follow(struct supervisor *s)
{
	struct review *review = &s->review;

	if (!is_a_daemons(s))
		return;
	review->due_ms = review->flaws_due_ms = 0;
	review->lacks_itinerary = itinerary_write(s->options.run_dir, s->mesh, NULL) != 0;
}

static void start_watch(struct supervisor *s)
{
	struct review *review = &s->review;

	review->watch = way_watch_start(s->options.pin_dir, s->options.run_dir);
	if (review->watch && supervisor_watch(s, way_watch_fd(review->watch), NULL))
		way_watch_stop(steal_ptr(&review->watch));
}

void review_work(struct supervisor *s)
{
	struct review *review = &s->review;

	if (!is_a_daemons(s))
		return;
	take_ways(s);
	if (dp_now_ms() < review->due_ms)
		return;
	if (review->lacks_itinerary)
		review_follow(s);
	if (!review->watch && !s->options.no_probes && mesh_has_servers(s->mesh))
		start_watch(s);
	review_routers(s);
	supervisor_review(s);
}

void review_close(struct supervisor *s)
{
	struct review *review = &s->review;

	way_watch_stop(review->watch);
	if (review->written)
		(void)faults_write(s->options.run_dir, NULL, NULL);
	if (review->doubts)
		(void)doubts_write(s->options.run_dir, NULL, NULL);
	json_decref(review->flaws);
	json_decref(review->doubts);
	json_decref(review->routers);
	json_decref(review->ways);
	json_decref(review->written);
}
