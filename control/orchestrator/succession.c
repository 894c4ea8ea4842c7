/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/orchestrator/succession.h"

#include <string.h>

#include "control/allocator/holding.h"
#include "control/orchestrator/task.h"
#include "control/store/message.h"

static bool is_same(const char *a, const char *b)
{
	return a && b && !strcmp(a, b);
}

/* An attachment with the same first address as the wanted one. */
static bool has_address(Fl__NetworkAttachment *const *list, size_t count, const Fl__NetworkAttachment *wanted)
{
	for (size_t i = 0; wanted->n_addresses && i < count; i++)
		if (list[i]->n_addresses && is_same(list[i]->addresses[0], wanted->addresses[0]))
			return true;
	return false;
}

static void gather(struct succession *out, Fl__NetworkAttachment *const *list, size_t count)
{
	for (size_t i = 0; i < count && out->count < SUCCESSION_RESERVED_MAX; i++) {
		Fl__NetworkAttachment *item = &out->items[out->count];

		if (!list[i]->n_addresses || has_address(out->list, out->count, list[i]))
			continue;
		fl__network_attachment__init(item);
		item->network_id = list[i]->network_id;
		item->addresses = list[i]->addresses;
		item->n_addresses = list[i]->n_addresses;
		out->list[out->count++] = item;
	}
}

void succession_gather(const struct roster *roster, const struct instance *instance, struct succession *out)
{
	out->count = 0;
	for (size_t i = instance->count; i-- > 0;) {
		const struct roster_task *entry = roster_task(roster, instance, i);
		const Fl__Task *task = entry->task;

		if (entry->desired == FL__TASK_STATE__REMOVE)
			continue;
		if (task_awaits_addresses(task))
			gather(out, task->reserved, task->n_reserved);
		else if (task_holds_addresses(task))
			gather(out, task->networks_attachments, task->n_networks_attachments);
	}
}

/* --- Stop-first --- */

static const Fl__NetworkAttachment *attachment_to(const Fl__Task *task, const char *network_id)
{
	for (size_t i = 0; i < task->n_networks_attachments; i++)
		if (is_same(task->networks_attachments[i]->network_id, network_id))
			return task->networks_attachments[i];
	return NULL;
}

static bool has_virtual_ip(const Fl__Service *service, const char *network_id)
{
	for (size_t i = 0; service->endpoint && i < service->endpoint->n_virtual_ips; i++)
		if (is_same(service->endpoint->virtual_ips[i]->network_id, network_id))
			return true;
	return false;
}

/* The allocator has given the service the ports that its spec asks for. */
static bool has_its_ports(const Fl__Service *service)
{
	const Fl__EndpointSpec *wanted = service->spec->endpoint_spec;
	const Fl__EndpointSpec *given = service->endpoint ? service->endpoint->spec : NULL;

	if (service->allocation_error)
		return false;
	return !wanted || !wanted->n_ports || (given && message_equal(&given->base, &wanted->base) == 1);
}

/* The old task has an address on each network that its successor needs, and the service lacks nothing. */
static bool leaves_enough(const Fl__Service *service, const Fl__Task *old)
{
	const Fl__TaskSpec *task = service->spec->task_template;
	const Fl__EndpointSpec *endpoint = service->spec->endpoint_spec;
	const bool needs_virtual_ips = !endpoint || endpoint->mode != FL__ENDPOINT_SPEC__MODE__DNSRR;

	for (size_t i = 0; task && i < task->n_networks; i++) {
		const Fl__NetworkAttachment *had = attachment_to(old, task->networks[i]->target);

		if (!had || (had->n_addresses && needs_virtual_ips && !has_virtual_ip(service, had->network_id)))
			return false;
	}
	for (size_t i = 0; service->endpoint && i < service->endpoint->n_virtual_ips; i++)
		if (!attachment_to(old, service->endpoint->virtual_ips[i]->network_id))
			return false;
	return has_its_ports(service);
}

bool succession_is_safe(const struct roster *roster, const struct instance *instance, const struct roster_task *old)
{
	if (task_state(old->task) < FL__TASK_STATE__ASSIGNED || task_is_over(old->task))
		return true;
	for (size_t i = 0; i < instance->count; i++) {
		const struct roster_task *entry = roster_task(roster, instance, i);

		if (roster_is_live(roster, entry) && !entry->dirty &&
		    (task_state(entry->task) > FL__TASK_STATE__NEW || entry->task->fully_reserved))
			return true;
	}
	return leaves_enough(roster->service, old->task);
}

bool succession_is_starved(const struct roster *roster, const struct instance *instance)
{
	bool starved = false;

	for (size_t i = 0; i < instance->count; i++) {
		const struct roster_task *entry = roster_task(roster, instance, i);
		const Fl__Task *task = entry->task;

		if (!roster_is_live(roster, entry))
			continue;
		starved = task_awaits_addresses(task) && !task->n_reserved && task->status->err && *task->status->err;
		if (!starved)
			break;
	}
	return starved;
}

/* --- Start-first --- */

/* Another task of the service has got each of its addresses. */
static bool has_passed_on(const struct roster *roster, const Fl__Task *keeper)
{
	for (size_t k = 0; k < keeper->n_networks_attachments; k++) {
		const Fl__NetworkAttachment *kept = keeper->networks_attachments[k];
		bool taken = !kept->n_addresses;

		for (size_t i = 0; !taken && i < roster->task_count; i++) {
			const Fl__Task *task = roster->tasks[i].task;

			taken = task != keeper && task_holds_addresses(task) &&
				has_address(task->networks_attachments, task->n_networks_attachments, kept);
		}
		if (!taken)
			return false;
	}
	return true;
}

/* This pass stops it, because its successor serves. */
static bool is_replaced_now(const struct roster_task *entry)
{
	return entry->dirty && !entry->lost && task_desired(entry->task) == FL__TASK_STATE__RUNNING &&
	       task_state(entry->task) == FL__TASK_STATE__RUNNING && entry->task->n_networks_attachments;
}

/* Tasks that were stopped last come first: their addresses are certainly unused. */
void succession_keep_spares(struct roster *roster)
{
	uint64_t wanted = roster->due;

	for (size_t i = 0; roster->spares_max && i < roster->task_count; i++)
		wanted += !roster->tasks[i].dirty && task_awaits_addresses(roster->tasks[i].task);
	if (wanted > roster->spares_max)
		wanted = roster->spares_max;
	for (int earlier = 0; earlier < 2; earlier++) {
		for (size_t i = 0; wanted && i < roster->task_count; i++) {
			struct roster_task *entry = &roster->tasks[i];

			if (entry->desired != FL__TASK_STATE__SHUTDOWN || entry->keeps)
				continue;
			entry->keeps = earlier ? entry->task->keeps_addresses &&
						     (task_holds_addresses(entry->task) || !has_passed_on(roster, entry->task))
					       : is_replaced_now(entry);
			wanted -= entry->keeps;
		}
	}
}
