/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/shortage.h"

#include <inttypes.h>
#include <string.h>

#include "control/allocator/holding.h"
#include "control/allocator/survey.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/service_spec.h"
#include "control/store/balancing.h"
#include "lbtables/lb_limits.h"
#include "lbtables/rules/ring.h"

enum {
	CLUSTER_WARNINGS_MAX = 10,
	SLOT_UNIT = 32, /* in which the tables give out ring slots */
	DYNAMIC_PORTS = ALLOCATOR_PORT_LAST - ALLOCATOR_PORT_FIRST + 1,
};

/* A spec that a user has sent. */
struct request {
	const struct store_view *view;
	const char *service_id; /* NULL: a new service */
	const Fl__ServiceSpec *spec;
	json_t *warnings;
};

static bool is_same(const char *a, const char *b)
{
	return a && b && !strcmp(a, b);
}

/* How many tasks run at once, as far as the spec says. */
static uint64_t tasks_of(const struct store_view *view, const Fl__ServiceSpec *spec)
{
	const Fl__ServiceMode *mode = spec ? spec->mode : NULL;
	const Fl__Placement *placement = spec && spec->task_template ? spec->task_template->placement : NULL;

	if (mode && mode->replicated) /* so that sums cannot overflow */
		return mode->replicated->replicas < UINT32_MAX ? mode->replicated->replicas : UINT32_MAX;
	if (mode && mode->global && !(placement && placement->n_constraints))
		return store_count(view, STORE_NODE);
	return 1;
}

/* --- Addresses --- */

static bool is_on(const Fl__ServiceSpec *spec, const Fl__Network *network)
{
	const Fl__TaskSpec *task = spec ? spec->task_template : NULL;

	if (task && network->spec && network->spec->ingress)
		return service_spec_publishes(spec->endpoint_spec) || *service_balancing(spec).canary_of;
	for (size_t i = 0; task && i < task->n_networks; i++)
		if (is_same(task->networks[i]->target, network->id))
			return true;
	return false;
}

static uint64_t virtual_ips_of(const Fl__ServiceSpec *spec, const Fl__Network *network)
{
	if (network->spec && network->spec->ingress)
		return service_spec_publishes(spec->endpoint_spec);
	return !spec->endpoint_spec || spec->endpoint_spec->mode != FL__ENDPOINT_SPEC__MODE__DNSRR;
}

/* Addresses of one network. */
struct usage {
	uint64_t own;    /* that the service's tasks hold */
	uint64_t others; /* that everything else holds, or asks for if that is more */
};

static struct usage count_usage(const struct request *request, const Fl__Network *network)
{
	uint64_t own = 0, held = 0, asked = 0, virtual_ips = 0;
	struct store_iterator iterator;
	const Fl__Service *service;
	const Fl__Task *task;

	store_iterate(request->view, STORE_TASK, &iterator);
	while ((task = store_next(&iterator))) {
		for (size_t i = 0; task_holds_addresses(task) && i < task->n_networks_attachments; i++) {
			if (!is_same(task->networks_attachments[i]->network_id, network->id))
				continue;
			*(is_same(task->service_id, request->service_id) ? &own : &held) += 1;
			asked += task_is_attachment(task);
		}
	}
	store_iterate(request->view, STORE_SERVICE, &iterator);
	while ((service = store_next(&iterator))) {
		if (is_same(service->id, request->service_id) || !is_on(service->spec, network))
			continue;
		asked += tasks_of(request->view, service->spec);
		virtual_ips += virtual_ips_of(service->spec, network);
	}
	return (struct usage){own, virtual_ips + (asked > held ? asked : held)};
}

static const char *cure_for(const Fl__Network *network)
{
	return network->spec->ingress ? "Run fewer published tasks, or replace the network by one with a larger --subnet"
				      : "Run fewer tasks on it, or use a network with a larger --subnet";
}

static void check_addresses(const struct request *request, struct allocator *survey, const Fl__Network *network)
{
	const Fl__UpdateConfig *update = request->spec->update_config;
	const uint64_t tasks = tasks_of(request->view, request->spec);
	const struct usage usage = count_usage(request, network);
	const uint64_t taken = usage.others + virtual_ips_of(request->spec, network);
	const uint64_t capacity = survey_capacity(survey, network->id, taken + tasks + 1);
	const uint64_t room = capacity > taken + usage.own ? capacity - taken : usage.own;
	const char *name = network->spec->name;
	json_t *text = NULL;

	if (network->allocation_error)
		text =
		    json_sprintf("network %s has no subnet, so the service's tasks will wait: %s", name, network->allocation_error);
	else if (tasks > room)
		text = json_sprintf("network %s has addresses for %" PRIu64 " of the service's %" PRIu64
				    " tasks, and the others will wait. %s",
				    name, room, tasks, cure_for(network));
	else if (tasks && tasks == room && update && update->order == FL__UPDATE_CONFIG__ORDER__START_FIRST)
		text = json_sprintf("network %s has no address to spare, so a start-first update will wait. "
				    "Use --update-order stop-first",
				    name);
	else if (tasks && taken + tasks > capacity)
		text = json_sprintf("network %s is full: this service keeps its addresses, but other tasks wait. %s", name,
				    cure_for(network));
	if (text)
		json_array_append_new(request->warnings, text);
}

static void check_networks(const struct request *request)
{
	const Fl__TaskSpec *task = request->spec->task_template;
	struct allocator *survey = NULL;

	for (size_t i = 0; task && i <= task->n_networks; i++) {
		const Fl__Network *network =
		    i ? store_get(request->view, STORE_NETWORK, task->networks[i - 1]->target) : lookup_ingress(request->view);

		if (!network || !network->spec || !is_on(request->spec, network))
			continue;
		survey = survey ?: allocator_survey(request->view);
		if (survey)
			check_addresses(request, survey, network);
	}
	allocator_free(survey);
}

/* --- Ports --- */

static bool is_dynamic(uint32_t port)
{
	return port >= ALLOCATOR_PORT_FIRST && port <= ALLOCATOR_PORT_LAST;
}

static uint32_t free_ports(const struct request *request, Fl__PortConfig__Protocol protocol)
{
	bool taken[DYNAMIC_PORTS] = {false};
	uint32_t count = DYNAMIC_PORTS;
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(request->view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const Fl__Endpoint *endpoint = is_same(service->id, request->service_id) ? NULL : service->endpoint;

		for (size_t i = 0; endpoint && i < endpoint->n_ports; i++) {
			const Fl__PortConfig *port = endpoint->ports[i];

			if (port->protocol != protocol || !is_dynamic(port->published_port))
				continue;
			count -= !taken[port->published_port - ALLOCATOR_PORT_FIRST];
			taken[port->published_port - ALLOCATOR_PORT_FIRST] = true;
		}
	}
	return count;
}

static void check_ports(const struct request *request, Fl__PortConfig__Protocol protocol, const char *name)
{
	const Fl__EndpointSpec *endpoint = request->spec->endpoint_spec;
	uint32_t chosen = 0, named = 0, left;

	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];

		if (port->protocol != protocol || port->publish_mode != FL__PORT_CONFIG__PUBLISH_MODE__INGRESS)
			continue;
		chosen += !port->published_port;
		named += is_dynamic(port->published_port);
	}
	if (!chosen)
		return;
	left = free_ports(request, protocol);
	left -= named < left ? named : left;
	if (chosen > left)
		json_array_append_new(request->warnings,
				      json_sprintf("%u %s ports of %d-%d are free and the service needs %u, so its new "
						   "tasks will wait. Name the published ports",
						   left, name, ALLOCATOR_PORT_FIRST, ALLOCATOR_PORT_LAST, chosen));
}

/* --- Ring slots --- */

/* The live generations of its ring, and the next one. */
static uint64_t slots_of(const struct store_view *view, const Fl__ServiceSpec *spec)
{
	if (!spec || !service_spec_publishes(spec->endpoint_spec))
		return 0;
	return (uint64_t)(ring_size_fit_equal(tasks_of(view, spec)) + SLOT_UNIT - 1) / SLOT_UNIT * SLOT_UNIT *
	       (LB_GENERATIONS_MAX + 1);
}

/* slots: of the service that is left out. */
static void check_slots(const struct store_view *view, const char *left_out, uint64_t slots, json_t *warnings)
{
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		slots += is_same(service->id, left_out) ? 0 : slots_of(view, service->spec);
	if (slots > LB_SLOTS_DEFAULT)
		json_array_append_new(warnings,
				      json_sprintf("the published services need %" PRIu64 " ring slots and a node has %d, so "
						   "some ports will not answer. Publish fewer or smaller services",
						   slots, LB_SLOTS_DEFAULT));
}

/* --- Answers --- */

void shortage_of_service(const struct store_view *view, const char *service_id, const Fl__ServiceSpec *spec, json_t *warnings)
{
	const struct request request = {view, service_id, spec, warnings};
	const uint64_t slots = slots_of(view, spec);

	check_networks(&request);
	check_ports(&request, FL__PORT_CONFIG__PROTOCOL__TCP, "TCP");
	check_ports(&request, FL__PORT_CONFIG__PROTOCOL__UDP, "UDP");
	if (slots)
		check_slots(view, service_id, slots, warnings);
}

json_t *shortage_of_network(const struct store_view *view, const Fl__NetworkSpec *spec)
{
	struct allocator *survey = allocator_survey(view);
	struct error warning;
	const bool warns = survey && survey_warns_of_spec(survey, view, spec, &warning);

	allocator_free(survey);
	return json_string(warns ? warning.message : "");
}

/* NULL: the service and its tasks lack nothing. */
static json_t *service_waits(const struct store_view *view, const Fl__Service *service)
{
	const char *name = service->spec && service->spec->name ? service->spec->name : service->id, *why = NULL;
	struct store_iterator tasks;
	const Fl__Task *task;
	size_t count = 0;

	if (service->allocation_error)
		return json_sprintf("service %s cannot start new tasks: %s", name, service->allocation_error);
	store_iterate_index(view, STORE_TASKS_BY_SERVICE, service->id, &tasks);
	while ((task = store_next(&tasks))) {
		if (task_awaits_addresses(task) && task->status->err && *task->status->err) {
			why = task->status->err;
			count++;
		}
	}
	return why ? json_sprintf("service %s cannot start %zu of its tasks: %s", name, count, why) : NULL;
}

/* NULL: the network has subnets, and they hold no node's address. */
static json_t *network_trouble(const struct allocator *survey, const struct store_view *view, const Fl__Network *network)
{
	struct error warning;

	if (network->allocation_error && network->spec)
		return json_sprintf("network %s has no subnet: %s", network->spec->name, network->allocation_error);
	return survey && survey_warns_of_network(survey, view, network, &warning) ? json_string(warning.message) : NULL;
}

static void add_bounded(json_t *warnings, size_t *count, json_t *text)
{
	if (text && ++*count <= CLUSTER_WARNINGS_MAX)
		json_array_append(warnings, text);
	json_decref(text);
}

void shortage_of_cluster(const struct store_view *view, json_t *warnings)
{
	struct allocator *survey = allocator_survey(view);
	struct store_iterator iterator;
	const void *object;
	size_t count = 0;

	store_iterate(view, STORE_SERVICE, &iterator);
	while ((object = store_next(&iterator)))
		add_bounded(warnings, &count, service_waits(view, object));
	store_iterate(view, STORE_NETWORK, &iterator);
	while ((object = store_next(&iterator)))
		add_bounded(warnings, &count, network_trouble(survey, view, object));
	allocator_free(survey);
	if (count > CLUSTER_WARNINGS_MAX)
		json_array_append_new(warnings, json_sprintf("%zu more warnings about services and networks are not shown",
							     count - CLUSTER_WARNINGS_MAX));
	check_slots(view, NULL, 0, warnings);
}
