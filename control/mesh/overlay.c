/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A service on overlay networks, as nodes are told of it. It is there from when a network that it
 * asks for has a VNI until its last task is gone:
 *
 *   networks   those that the service asks for, and those where it still has tasks. The latter have
 *              no virtual IP: it may be another's by now
 *   tasks      as for published ports (mesh_task_standing), each with all its addresses. And those
 *              that are on their way up, without names: what they ask of others must be answered,
 *              or one whose health check needs a database would never be healthy
 *   name       none once the service was removed: another may have it. Its tasks keep theirs
 *
 * A container of no service is told as a service without a name and with one task, which is found by the
 * container's names. Each of its networks is told alone, because it may have other names there.
 *
 * It is looked at whenever something about it may have changed, and compared with what was told.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "control/orchestrator/task.h"
#include "control/store/balancing.h"
#include "control/store/stop_delay.h"

enum { SHORT_ID_LENGTH = 12, NAMES_MAX = 3 };

struct mesh_overlay *mesh_overlay_new(const char *id)
{
	struct mesh_overlay *overlay = calloc(1, sizeof(*overlay));

	if (overlay && !mesh_item_init(&overlay->item, MESH_OVERLAY, id))
		return overlay;
	free(overlay);
	return NULL;
}

void mesh_overlay_free(struct mesh_overlay *overlay)
{
	if (!overlay)
		return;
	for (size_t i = 0; i < overlay->member_count; i++)
		free(overlay->members[i].told);
	free(overlay->members);
	free(overlay->head);
	ramps_free(&overlay->item.ramps);
	free(overlay->item.id);
	free(overlay);
}

/* -- a service in the making ------------------------------------------------------------------ */

struct presence {
	const char *network_id;
	Fl__OverlayPresence message;
	bool is_served; /* by a task whose node is neither suspect nor behind */
};

struct member {
	const Fl__Task *task;
	enum mesh_standing standing;
	uint32_t step; /* of its ramp */
};

struct draft {
	const struct mesh_table *table;
	const Fl__Service *service; /* NULL: it was removed, or there never was one */
	struct presence *networks;
	size_t network_count, network_room;
	struct member *members;
	size_t member_count, member_room;
};

/* The list with room for one more; NULL: no memory, and it is as it was. */
static void *with_room(void *items, size_t *room, size_t count, size_t size)
{
	const size_t wanted = *room ? 2 * *room : 8;

	if (count < *room)
		return items;
	items = reallocarray(items, wanted, size);
	if (items)
		*room = wanted;
	return items;
}

static struct presence *find_network(const struct draft *draft, const char *id)
{
	for (size_t i = 0; i < draft->network_count; i++)
		if (strcmp(draft->networks[i].network_id, id) == 0)
			return &draft->networks[i];
	return NULL;
}

/* As the store has it, with its prefix; 0: it is none of IPv4. */
static in_addr_t parse_address(const char *from)
{
	const size_t length = strcspn(from, "/");
	char text[INET_ADDRSTRLEN] = "";
	struct in_addr address;

	if (length >= sizeof(text))
		return 0;
	memcpy(text, from, length);
	return inet_pton(AF_INET, text, &address) == 1 ? address.s_addr : 0;
}

static in_addr_t virtual_ip_on(const Fl__Service *service, const char *network_id)
{
	const Fl__Endpoint *endpoint = service ? service->endpoint : NULL;

	for (size_t i = 0; endpoint && i < endpoint->n_virtual_ips; i++) {
		const Fl__EndpointVirtualIP *ip = endpoint->virtual_ips[i];

		if (ip->network_id && ip->addr && strcmp(ip->network_id, network_id) == 0)
			return parse_address(ip->addr);
	}
	return 0;
}

/* Once each; not the ingress network, and none without a VNI, be it that it has none yet. */
static int add_network(struct draft *draft, const char *id, char **aliases, size_t alias_count)
{
	const Fl__Network *network;
	struct presence *presence, *networks;

	if (!id || find_network(draft, id))
		return 0;
	network = store_get(draft->table->view, STORE_NETWORK, id);
	if (!network || !network->vni || (network->spec && network->spec->ingress))
		return 0;
	networks = with_room(draft->networks, &draft->network_room, draft->network_count,
			     sizeof(*networks));
	if (!networks)
		return -ENOMEM;
	draft->networks = networks;
	presence = &draft->networks[draft->network_count++];
	*presence = (struct presence){.network_id = network->id};
	fl__overlay_presence__init(&presence->message);
	presence->message.has_vni = true;
	presence->message.vni = network->vni;
	presence->message.virtual_ip = virtual_ip_on(draft->service, id);
	presence->message.has_virtual_ip = presence->message.virtual_ip != 0;
	if (draft->service) {
		presence->message.aliases = aliases;
		presence->message.n_aliases = alias_count;
	}
	return 0;
}

/* Those that the service asks for. */
static int add_wanted_networks(struct draft *draft)
{
	const Fl__ServiceSpec *spec = draft->service ? draft->service->spec : NULL;
	const Fl__TaskSpec *task = spec ? spec->task_template : NULL;
	const bool of_task = task && task->n_networks;
	const size_t count = of_task ? task->n_networks : spec ? spec->n_networks : 0;
	int rc = 0;

	for (size_t i = 0; !rc && i < count; i++) {
		const Fl__NetworkAttachmentConfig *from =
		    of_task ? task->networks[i] : spec->networks[i];

		rc = add_network(draft, from->target, from->aliases, from->n_aliases);
	}
	return rc;
}

/* The networks that it is on, and whether it serves there. */
static int add_member(struct draft *draft, const Fl__Task *task, enum mesh_standing standing)
{
	struct member *members;
	bool is_on_any = false;

	for (size_t i = 0; i < task->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *at = task->networks_attachments[i];
		struct presence *presence;

		if (add_network(draft, at->network_id, at->aliases, at->n_aliases))
			return -ENOMEM;
		presence = at->network_id ? find_network(draft, at->network_id) : NULL;
		if (!presence)
			continue;
		is_on_any = true;
		presence->is_served |= standing == MESH_SERVES && mesh_node_of(draft->table, task)->weight;
	}
	if (!is_on_any)
		return 0;
	members =
	    with_room(draft->members, &draft->member_room, draft->member_count, sizeof(*members));
	if (!members)
		return -ENOMEM;
	draft->members = members;
	draft->members[draft->member_count++] = (struct member){.task = task, .standing = standing};
	return 0;
}

static enum mesh_standing standing_of(const struct draft *draft, const Fl__Task *task)
{
	enum mesh_standing standing;

	if (mesh_task_is_coming(task))
		return mesh_node_of(draft->table, task) ? MESH_DRAINS : MESH_GONE;
	standing = mesh_task_standing(draft->table, task);
	if (standing == MESH_SERVES && mesh_node_of(draft->table, task)->behind)
		standing = MESH_MAY_SERVE;
	return standing > MESH_DRAINS && !draft->service ? MESH_DRAINS : standing;
}

static int add_members(struct draft *draft, const char *service_id)
{
	const Fl__Task *task = store_get(draft->table->view, STORE_TASK, service_id);
	struct store_iterator i;
	int rc = 0;

	if (task && task_is_attachment(task)) {
		const enum mesh_standing standing = mesh_task_standing(draft->table, task);

		return standing == MESH_GONE ? 0 : add_member(draft, task, standing);
	}
	store_iterate_index(draft->table->view, STORE_TASKS_BY_SERVICE, service_id, &i);
	while (!rc && draft->member_count < MESH_MEMBERS_MAX && (task = store_next(&i))) {
		const enum mesh_standing standing = standing_of(draft, task);

		if (standing != MESH_GONE)
			rc = add_member(draft, task, standing);
	}
	return rc;
}

/* -- its tasks -------------------------------------------------------------------------------- */

/* One on a suspect node takes connections where nobody else does. */
static bool is_active(const struct draft *draft, const struct member *member)
{
	if (member->standing != MESH_MAY_SERVE)
		return member->standing == MESH_SERVES;
	for (size_t i = 0; i < member->task->n_networks_attachments; i++) {
		const char *id = member->task->networks_attachments[i]->network_id;
		const struct presence *presence = id ? find_network(draft, id) : NULL;

		if (presence && !presence->is_served)
			return true;
	}
	return false;
}

in_addr_t mesh_attachment_address(const Fl__NetworkAttachment *attachment)
{
	in_addr_t address = 0;

	for (size_t i = 0; !address && i < attachment->n_addresses; i++)
		address = parse_address(attachment->addresses[i]);
	return address;
}

static void fill_endpoints(Fl__OverlayTask *message, const struct draft *draft,
			   const Fl__Task *task, Fl__OverlayEndpoint *endpoints)
{
	for (size_t i = 0; i < task->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *at = task->networks_attachments[i];
		const struct presence *presence =
		    at->network_id ? find_network(draft, at->network_id) : NULL;
		const in_addr_t address = presence ? mesh_attachment_address(at) : 0;
		Fl__OverlayEndpoint *endpoint = &endpoints[message->n_endpoints];

		if (!address)
			continue;
		fl__overlay_endpoint__init(endpoint);
		endpoint->has_vni = endpoint->has_address = true;
		endpoint->vni = presence->message.vni;
		endpoint->address = address;
		message->endpoints[message->n_endpoints++] = endpoint;
	}
}

static void add_name(Fl__OverlayTask *message, char *name)
{
	for (size_t i = 0; name && i < message->n_names; i++)
		if (strcmp(message->names[i], name) == 0)
			return;
	if (name && *name)
		message->names[message->n_names++] = name;
}

/* Given to it; NULL: none. What comes of a template its node says. */
static char *hostname_of(const Fl__Task *task)
{
	const Fl__ContainerSpec *spec = task->spec ? task->spec->container_spec : NULL;
	const Fl__ContainerStatus *container = task->status->container_status;

	if (spec && spec->hostname && strstr(spec->hostname, "{{"))
		return container ? container->hostname : NULL;
	return spec ? spec->hostname : NULL;
}

/* Its user may have given it others on a network. */
static size_t alias_count(const Fl__Task *task)
{
	return task_is_attachment(task) ? task->networks_attachments[0]->n_aliases : 0;
}

/* What docker finds a container by: its name, its short ID, its hostname. */
static int tell_member(const struct draft *draft, const struct member *member,
		       struct mesh_telling *telling)
{
	const Fl__Task *task = member->task;
	const size_t aliases = alias_count(task);
	const Fl__ContainerStatus *container = task->status->container_status;
	const size_t count = task->n_networks_attachments;
	char title[TASK_NAME_SIZE], short_id[SHORT_ID_LENGTH + 1] = "";
	char **names = calloc(NAMES_MAX + aliases, sizeof(*names));
	Fl__OverlayEndpoint *endpoints = calloc(count, sizeof(*endpoints));
	Fl__OverlayEndpoint **list = calloc(count, sizeof(*list));
	Fl__OverlayTask message = FL__OVERLAY_TASK__INIT;
	int rc = -ENOMEM;

	task_write_name(task, title);
	if (container && container->container_id)
		strncpy(short_id, container->container_id, SHORT_ID_LENGTH);
	message.id = task_is_attachment(task) ? task->spec->network_attachment_spec->id : task->id;
	message.node_id = task->node_id;
	message.has_state = true;
	message.state = is_active(draft, member) ? FL__MESH_BACKEND__STATE__ACTIVE
						 : FL__MESH_BACKEND__STATE__DRAIN;
	message.has_ejected = message.ejected =
	    message.state == FL__MESH_BACKEND__STATE__DRAIN && mesh_task_is_ejected(draft->table, task);
	message.weight = mesh_node_of(draft->table, task)->weight * (telling->overlay->item.ramps.due_ms ? member->step : 1);
	message.has_weight = message.weight != 1;
	message.names = names;
	message.endpoints = list;
	if (names && endpoints && list) {
		if (task_is_up(task)) {
			add_name(&message, title);
			add_name(&message, short_id);
			add_name(&message, hostname_of(task));
			for (size_t i = 0; i < aliases; i++)
				add_name(&message, task->networks_attachments[0]->aliases[i]);
		}
		fill_endpoints(&message, draft, task, endpoints);
		rc = mesh_telling_add(telling, &message);
	}
	free(endpoints);
	free(list);
	free(names);
	return rc;
}

/* -- the whole -------------------------------------------------------------------------------- */

/* By a standing that a daemon's restart does not change. */
static void ramp_members(struct mesh_item *item, const struct draft *draft, uint32_t slow_start_s)
{
	ramps_begin(&item->ramps, draft->table->now_ms);
	ramps_enter(&item->ramps, 0, slow_start_s);
	for (size_t i = 0; slow_start_s && i < draft->member_count; i++) {
		const Fl__Task *task = draft->members[i].task;

		draft->members[i].step = mesh_task_standing(draft->table, task) == MESH_SERVES ? mesh_ramp_step(item, task) : 1;
	}
	ramps_end(&item->ramps);
}

static int tell_draft(struct mesh_overlay *overlay, const struct draft *draft, uint64_t change)
{
	Fl__OverlayService service = FL__OVERLAY_SERVICE__INIT;
	const struct balancing options = service_balancing(draft->service ? draft->service->spec : NULL);
	const int32_t stop_delay_ms = stop_delay_of(draft->service ? draft->service->spec : NULL);
	char balancing[BALANCING_LINE_SIZE];
	struct mesh_telling telling;
	int rc, changed;

	ramp_members(&overlay->item, draft, options.slow_start_s);
	balancing_format_line(&options, balancing);
	service.balancing = *balancing ? balancing : NULL;
	service.has_stop_delay_ms = stop_delay_ms >= 0;
	service.stop_delay_ms = stop_delay_ms >= 0 ? (uint32_t)stop_delay_ms : 0;
	service.id = overlay->item.id;
	service.name = draft->service && draft->service->spec ? draft->service->spec->name : NULL;
	service.networks = calloc(draft->network_count, sizeof(*service.networks));
	if (!service.networks)
		return -ENOMEM;
	for (size_t i = 0; i < draft->network_count; i++)
		service.networks[service.n_networks++] = &draft->networks[i].message;
	rc = mesh_telling_begin(&telling, overlay, change, &service, draft->member_count);
	free(service.networks);
	if (rc)
		return rc;
	for (size_t i = 0; !rc && i < draft->member_count; i++)
		rc = tell_member(draft, &draft->members[i], &telling);
	changed = mesh_telling_end(&telling);
	return rc ? rc : changed;
}

int mesh_overlay_build(struct mesh_overlay *overlay, const struct mesh_table *table,
		       uint64_t change, bool *listed)
{
	struct draft draft = {
	    .table = table,
	    .service = store_get(table->view, STORE_SERVICE, overlay->item.id),
	};
	int rc = add_wanted_networks(&draft);

	if (!rc)
		rc = add_members(&draft, overlay->item.id);
	*listed = draft.network_count > 0;
	if (!rc && *listed)
		rc = tell_draft(overlay, &draft, change);
	free(draft.members);
	free(draft.networks);
	return rc;
}

/* -- whom a change concerns ------------------------------------------------------------------- */

bool mesh_task_is_coming(const Fl__Task *task)
{
	return task->service_id && !task_is_attachment(task) && !task_is_up(task) &&
	       task_state(task) >= FL__TASK_STATE__ASSIGNED &&
	       task_state(task) < FL__TASK_STATE__RUNNING;
}

bool mesh_is_on_overlay(const struct mesh_table *table, const Fl__Task *task)
{
	for (size_t i = 0; i < task->n_networks_attachments; i++) {
		const char *id = task->networks_attachments[i]->network_id;

		if (id && (!table->ingress || strcmp(id, table->ingress) != 0))
			return true;
	}
	return false;
}

static bool is_on(const struct mesh_overlay *overlay, uint32_t vni)
{
	for (size_t i = 0; overlay->head && i < overlay->head->n_networks; i++)
		if (overlay->head->networks[i]->vni == vni)
			return true;
	return false;
}

int mesh_overlay_mark_network(struct mesh_table *table, const Fl__Network *before,
			      const Fl__Network *after)
{
	const uint32_t old = before ? before->vni : 0, vni = after ? after->vni : 0;
	struct mesh_overlay *overlay;
	struct store_iterator i;
	const Fl__Service *service;
	size_t slot = 0;
	int rc = 0;

	if (old == vni)
		return 0;
	while (old && (overlay = id_map_next(&table->overlays, &slot)))
		if (is_on(overlay, old))
			mesh_item_mark(table, &overlay->item);
	if (!vni)
		return 0;
	store_iterate_index(table->view, STORE_SERVICES_BY_NETWORK, after->id, &i);
	while (!rc && (service = store_next(&i)))
		rc = mesh_mark(table, MESH_OVERLAY, service->id);
	return rc;
}
