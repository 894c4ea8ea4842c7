/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/holding.h"
#include "control/allocator/state.h"
#include "control/store/balancing.h"

enum { FAMILIES = 2, MAC_SIZE = 6 };

/* It was stopped before it had a node, so no agent will ever report its end. */
static bool was_never_placed(const Fl__Task *task)
{
	return task->status && task->status->state == FL__TASK_STATE__PENDING &&
	       task->desired_state == FL__TASK_STATE__SHUTDOWN && task->n_networks_attachments;
}

bool task_needs(const Fl__Task *task)
{
	return task_awaits_addresses(task) || was_never_placed(task);
}

int task_take(struct allocator *allocator, struct allocation *record)
{
	const Fl__Task *task = record->object;
	int rc = 0;

	reserve_enlist(allocator, record);
	for (size_t i = 0; task_holds_addresses(task) && i < task->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *attachment = task->networks_attachments[i];

		for (size_t j = 0; !rc && j < attachment->n_addresses; j++)
			rc = network_retake_address(allocator, attachment->network_id,
						    attachment->addresses[j], &record->claims);
	}
	return rc;
}

/* An attachment in the making. */
struct draft {
	Fl__NetworkAttachment message;
	char *addresses[FAMILIES];
	char texts[FAMILIES][ADDRESS_TEXT_SIZE];
	uint8_t mac[MAC_SIZE];
};

/* Docker's: locally administered, and the IPv4 address. */
static void write_mac(struct draft *draft, ip_address number)
{
	draft->mac[0] = 0x02;
	draft->mac[1] = 0x42;
	for (int i = MAC_SIZE - 1; i > 1; i--, number >>= 8)
		draft->mac[i] = (uint8_t)number;
	draft->message.has_mac = true;
	draft->message.mac = (ProtobufCBinaryData){MAC_SIZE, draft->mac};
}

/* On an overlay network: one of each family that it has. */
static int take_addresses(const struct allocator *allocator, struct allocation *network, const char *wish,
			  struct draft *draft, struct claims *claims, struct error *error)
{
	size_t count = 0;

	for (int v4 = 1; v4 >= 0; v4--) {
		ip_address number;
		const int rc = v4 && wish
				   ? network_take_wish(allocator, network, wish, claims, draft->texts[count],
						       &number, error)
				   : network_take_address(allocator, network, v4, claims, draft->texts[count],
							  &number, error);

		if (rc == -ENOENT)
			continue;
		if (rc)
			return rc;
		draft->addresses[count] = draft->texts[count];
		count++;
		if (v4 || count == 1)
			write_mac(draft, number);
	}
	draft->message.addresses = draft->addresses;
	draft->message.n_addresses = count;
	return 0;
}

static int attach(struct allocator *allocator, const char *network_id,
		  const Fl__NetworkAttachmentConfig *config, struct draft *draft,
		  struct claims *claims, struct error *error)
{
	struct allocation *network =
	    network_id ? id_map_get(&allocator->objects[ALLOCATION_NETWORKS], network_id) : NULL;
	const int rc = network_is_ready(network, error);

	if (rc)
		return rc;
	fl__network_attachment__init(&draft->message);
	draft->message.network_id = text_field(network_id);
	if (config) {
		draft->message.aliases = config->aliases;
		draft->message.n_aliases = config->n_aliases;
		draft->message.driver_opts = config->driver_opts;
		draft->message.n_driver_opts = config->n_driver_opts;
	}
	if (!network_is_overlay(network_of(network)))
		return 0;
	return take_addresses(allocator, network, config ? config->address : NULL, draft, claims, error);
}

/* The ports of a canary's main service; NULL: it has none, or this is no canary. */
static const Fl__EndpointSpec *main_ports_of(const struct allocator *allocator, const char *main)
{
	const struct allocation *other;

	for (size_t slot = 0; *main && (other = id_map_next(&allocator->objects[ALLOCATION_SERVICES], &slot));) {
		const Fl__ServiceSpec *spec = service_of(other)->spec;

		if (spec && spec->name && strcmp(spec->name, main) == 0)
			return spec->endpoint_spec;
	}
	return NULL;
}

/* Nobody has to place a container that its node has already. */
static int write_allocated(const Fl__Task *task, const Fl__Service *service, const Fl__EndpointSpec *main,
			   Fl__NetworkAttachment **attachments, size_t count, int64_t now,
			   struct transaction *transaction)
{
	const bool is_placed = task_is_attachment(task);
	Fl__TaskStatus status = *task->status;
	Fl__Endpoint endpoint = FL__ENDPOINT__INIT;
	Fl__Task update = *task;

	status.has_state = status.has_timestamp = true;
	status.state = is_placed ? FL__TASK_STATE__READY : FL__TASK_STATE__PENDING;
	status.timestamp = now;
	status.message = text_field(is_placed ? "ready" : "pending task scheduling");
	status.err = NULL;
	update.status = &status;
	update.networks_attachments = attachments;
	update.n_networks_attachments = count;
	update.n_reserved = 0;
	update.has_fully_reserved = update.fully_reserved = false;
	if (service && service->endpoint) /* else it has its spec's */
		update.endpoint = service->endpoint;
	if (main) {
		endpoint = update.endpoint ? *update.endpoint : endpoint;
		endpoint.main_ports = main->ports;
		endpoint.n_main_ports = main->n_ports;
		update.endpoint = &endpoint;
	}
	return transaction_update(transaction, &update.base);
}

/* One decision on a task. */
struct attempt {
	struct allocator *allocator;
	struct allocation *record;
	const Fl__Service *service; /* NULL: it has none */
	struct balancing options;
	int64_t now;
	struct transaction *transaction;
	/* Room for an attachment to each network, and in list for Task.reserved as well. */
	struct draft *drafts;
	Fl__NetworkAttachment **list;
	size_t count;
};

static bool has_reserved(const Fl__Task *task, const char *network_id)
{
	for (size_t i = 0; network_id && i < task->n_reserved; i++)
		if (task->reserved[i]->network_id && !strcmp(task->reserved[i]->network_id, network_id))
			return true;
	return false;
}

/* The ingress network first, as Docker shows them. only_unreserved: skips the networks in Task.reserved. */
static int attach_all(struct attempt *at, bool only_unreserved, struct claims *claims, struct error *error)
{
	const Fl__Task *task = at->record->object;
	const struct allocation *ingress = at->allocator->ingress;
	/* A canary's main service may publish ports, now or later. */
	const bool on_ingress = at->service && (service_publishes(at->service) || (*at->options.canary_of && ingress));
	int rc = 0;

	at->count = 0;
	for (size_t i = on_ingress ? 0 : 1; !rc; i++) {
		const Fl__NetworkAttachmentConfig *config =
		    i ? attachment_at(task->spec, at->service ? at->service->spec : NULL, i - 1) : NULL;
		const char *network_id = config ? config->target : ingress ? ingress->id : NULL;

		if (i && !config)
			break;
		if (only_unreserved && has_reserved(task, network_id))
			continue;
		rc = attach(at->allocator, network_id, config, &at->drafts[at->count], claims, error);
		at->list[at->count] = &at->drafts[at->count].message;
		at->count++;
	}
	return rc;
}

static int allocate(struct attempt *at, struct error *error)
{
	struct claims claims = {0};
	int rc = attach_all(at, false, &claims, error);

	if (!rc)
		rc = write_allocated(at->record->object, at->service, main_ports_of(at->allocator, at->options.canary_of),
				     at->list, at->count, at->now, at->transaction);
	if (!rc)
		rc = claims_move(&at->record->claims, &claims);
	claims_cancel(&claims); /* what is left of them: it did not come to be */
	return rc;
}

/* Reserves an address on each network where the task inherits none. The orchestrator then stops the predecessor. */
static int reserve_rest(struct attempt *at, struct error *error)
{
	Fl__Task update = *(const Fl__Task *)at->record->object;
	struct claims claims = {0};
	int rc = attach_all(at, true, &claims, error);

	if (!rc) {
		memcpy(at->list + at->count, update.reserved, update.n_reserved * sizeof(Fl__NetworkAttachment *));
		update.reserved = at->list;
		update.n_reserved += at->count;
		update.has_fully_reserved = update.fully_reserved = true;
		rc = transaction_update(at->transaction, &update.base);
	}
	if (!rc)
		rc = claims_move(&at->record->claims, &claims);
	claims_cancel(&claims);
	return rc;
}

static bool starts_first(const Fl__Service *service)
{
	const Fl__UpdateStatus__State state = service && service->update_status ? service->update_status->state : 0;
	const Fl__UpdateConfig *config = NULL;

	if (state == FL__UPDATE_STATUS__STATE__UPDATING)
		config = service->spec->update_config;
	else if (state == FL__UPDATE_STATUS__STATE__ROLLBACK_STARTED)
		config = service->spec->rollback_config;
	return config && config->order == FL__UPDATE_CONFIG__ORDER__START_FIRST;
}

/* Reserved addresses come last, because they have had no rest. */
static int allocate_or_reserve(struct attempt *at, struct error *error)
{
	const Fl__Task *task = at->record->object;
	int rc = allocate(at, error);

	if (rc == -EINVAL && reserve_open(at->allocator, at->record)) {
		rc = allocate(at, error);
		if (reserve_close(at->allocator, at->record))
			return -ENOMEM;
	}
	if (rc != -EINVAL || !task->n_reserved)
		return rc;
	if (!task->fully_reserved)
		return reserve_rest(at, error);
	snprintf(error->message + strlen(error->message), sizeof(error->message) - strlen(error->message),
		 starts_first(at->service) ? "; a start-first update needs a free address"
					   : "; waiting for the address of the task that it replaces");
	return rc;
}

/* The store must show that the addresses are free, or a leader of an older release would count them twice. */
static int write_without_addresses(const Fl__Task *task, struct transaction *transaction)
{
	Fl__Task update = *task;

	update.n_networks_attachments = 0;
	return transaction_update(transaction, &update.base);
}

int task_allocate(struct allocator *allocator, struct allocation *record, int64_t now,
		  struct transaction *transaction, struct error *error)
{
	const Fl__Task *task = record->object;
	const Fl__Service *service = NULL;
	struct attempt at = {.allocator = allocator, .record = record, .now = now, .transaction = transaction};
	size_t targets = 0;
	int rc;

	if (was_never_placed(task))
		return write_without_addresses(task, transaction);
	if (task->service_id && *task->service_id) {
		const struct allocation *owner =
		    id_map_get(&allocator->objects[ALLOCATION_SERVICES], task->service_id);
		int needs;

		if (!owner)
			return -EAGAIN;
		service = service_of(owner);
		needs = service_needs(allocator, service);
		if (needs < 0)
			return needs;
		if (needs && service->allocation_error)
			return error_set(error, -EINVAL, "%s", service->allocation_error);
		if (needs)
			return -EAGAIN;
	}
	while (attachment_at(task->spec, service ? service->spec : NULL, targets))
		targets++;
	at.service = service;
	at.options = service_balancing(service ? service->spec : NULL);
	at.drafts = calloc(targets + 1, sizeof(*at.drafts));
	at.list = calloc(targets + 1 + task->n_reserved, sizeof(Fl__NetworkAttachment *));
	rc = at.drafts && at.list ? allocate_or_reserve(&at, error) : -ENOMEM;
	free(at.list);
	free(at.drafts);
	return rc;
}
