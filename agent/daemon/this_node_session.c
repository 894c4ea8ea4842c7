/* SPDX-License-Identifier: BSD-2-Clause */
/* A node's session with the leader: what it is told, what it says of itself and of its tasks. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/daemon/this_node_ports.h"
#include "control/base/clock.h"
#include "agent/autoscale/autoscaler.h"
#include "agent/autoscale/loads.h"
#include "agent/daemon/site_report.h"
#include "agent/daemon/this_node.h"
#include "agent/director/director.h"
#include "agent/engine/balancer/balancer.h"
#include "agent/engine/status/status.h"

/* -- what is said of the node ------------------------------------------------------------------ */

enum { GENERIC_KIND_SIZE = 64 };

/* --label KEY=VALUE, each a list's entry. */
static size_t engine_labels(const struct settings *settings, Fl__KeyValue *labels,
			    Fl__KeyValue **list, char *keys)
{
	size_t count = 0;

	for (const char *const *label = settings->labels; *label; label++) {
		const char *equals = strchrnul(*label, '=');

		fl__key_value__init(&labels[count]);
		labels[count].key = keys;
		labels[count].value = (char *)(*equals ? equals + 1 : equals);
		keys = mempcpy(keys, *label, (size_t)(equals - *label));
		*keys++ = 0;
		list[count] = &labels[count];
		count++;
	}
	return count;
}

/* What --node-generic-resource says, as a message. */
struct generic_resources {
	Fl__Resources resources;
	Fl__GenericResource items[SETTINGS_LIST_MAX], *list[SETTINGS_LIST_MAX];
	Fl__NamedGenericResource named[SETTINGS_LIST_MAX];
	Fl__DiscreteGenericResource discrete[SETTINGS_LIST_MAX];
	char kinds[SETTINGS_LIST_MAX][GENERIC_KIND_SIZE];
};

static void add_generic_resources(const struct settings *settings, struct generic_resources *out)
{
	size_t count = 0;

	for (const char *const *text = settings->generic_resources; *text; text++) {
		const char *equals = strchr(*text, '=');
		const int64_t amount = settings_resource_amount(*text);
		char *kind = out->kinds[count];

		snprintf(kind, GENERIC_KIND_SIZE, "%.*s", (int)(equals - *text), *text);
		fl__generic_resource__init(&out->items[count]);
		fl__named_generic_resource__init(&out->named[count]);
		fl__discrete_generic_resource__init(&out->discrete[count]);
		if (amount >= 0) {
			out->discrete[count].kind = kind;
			out->discrete[count].has_value = true;
			out->discrete[count].value = amount;
			out->items[count].discrete_resource_spec = &out->discrete[count];
		} else {
			out->named[count].kind = kind;
			out->named[count].value = (char *)(equals + 1);
			out->items[count].named_resource_spec = &out->named[count];
		}
		out->list[count] = &out->items[count];
		count++;
	}
	out->resources.generic_resources = out->list;
	out->resources.n_generic_resources = count;
}

enum { PROBLEM_SIZE = 256 };

/* The first, for there is room for one. */
static void note_problem(void *context, const char *text)
{
	char *problem = context;

	if (!*problem)
		snprintf(problem, PROBLEM_SIZE, "%s", text);
}

Fl__NodeDescription *node_describe(struct node *node)
{
	Fl__KeyValue labels[SETTINGS_LIST_MAX], *list[SETTINGS_LIST_MAX];
	Fl__NodeDescription *description = NULL, *out = NULL;
	struct ip_address_text vtep = ip_address_text(addresses_data_path(&node->record.addresses));
	char problem[PROBLEM_SIZE] = "", *keys;
	size_t size = 1;

	for (const char *const *label = node->settings->labels; *label; label++)
		size += strlen(*label) + 1;
	keys = malloc(size);
	if (keys && !worker_describe(node->worker, &description)) {
		Fl__NodeDescription copy = *description;
		Fl__EngineDescription engine = *copy.engine;
		struct generic_resources generic = {.resources = *copy.resources};
		struct joining_tls_info certificate;
		struct site_report site;
		struct kept_ports kept = {0};
		uint32_t ports[OWN_PORTS_MAX];

		node_list_ports(&node, &kept);
		for (uint32_t i = 0; i < kept.ports.count; i++)
			ports[copy.n_own_ports++] = kept.ports.at[i].number;
		copy.own_ports = ports;
		copy.vtep = vtep.text;
		site_report_read(&site, &copy);
		worker_each_problem(node->worker, note_problem, problem);
		copy.problem = *problem ? problem : NULL;
		copy.engine = &engine;
		copy.resources = &generic.resources;
		add_generic_resources(node->settings, &generic);
		if (node->who.node[0] && !joining_read_tls_info(node->certificates, &certificate))
			copy.tls_info = &certificate.info;
		engine.n_labels = engine_labels(node->settings, labels, list, keys);
		engine.labels = list;
		out = message_copy(&copy.base);
		fl__node_description__free_unpacked(description, NULL);
	}
	free(keys);
	return out;
}

void node_report(void *context, const char *task_id, const Fl__TaskStatus *status)
{
	const struct node *node = *(struct node **)context;

	if (node && node->session && session_report(node->session, task_id, status))
		say(LOG_WARN, "task %s: its state could not be kept to be reported", task_id);
}

void node_mesh_in_force(void *context, uint64_t version, bool failed)
{
	struct node *node = *(struct node **)context;

	const bool news = node && node->mesh_failed != failed;

	if (!node)
		return;
	node->mesh_in_force = version;
	node->mesh_failed = failed;
	if (!node->session)
		return;
	session_mesh_in_force(node->session, version, failed);
	if (news)
		node_describe_again(node);
}

void node_survey(void *context, const Fl__Survey *survey)
{
	const struct node *node = *(struct node **)context;

	if (node && node->session)
		session_survey(node->session, survey);
}

void node_keys_changed(void *context)
{
	struct node *node = *(struct node **)context;

	if (node && node->session)
		node_describe_again(node);
}

uint64_t node_await_mesh(void *context)
{
	const struct node *node = *(struct node **)context;

	return node && node->session ? session_await_mesh(node->session) : 0;
}

void node_happened_here(void *context, const char *type, const char *action, const char *id,
			const char *const *attributes)
{
	const struct node *node = context;

	event_hub_tell(node->engine.events, type, action, "local", id, attributes, clock_wall_ns());
}

void node_happened(void *context, const char *type, const char *action, const char *id,
		   const char *const *attributes)
{
	struct node *node = *(struct node **)context;

	if (node)
		node_happened_here(node, type, action, id, attributes);
}

void node_save_record(struct node *node)
{
	struct error error;

	if (node_record_write(node->settings->state_dir, &node->record, &error))
		say(LOG_WARN, "%s", error.message);
}

/* Clients may use each address that the machine has, and the one that it is known by, which need
 * not be among them: that one the leader knows. */
void node_use_addresses(struct node *node)
{
	const struct own_addresses_list *own = node->own ? own_addresses(node->own) : NULL;
	struct in_addr list[1 + OWN_ADDRESSES_MAX];
	size_t count = 0;
	int rc;

	if (!own)
		return;
	if (inet_pton(AF_INET, node->record.addresses.host, &list[0]) == 1)
		count++;
	for (size_t i = 0; i < own->count; i++)
		if (!count || own->address[i].s_addr != list[0].s_addr)
			list[count++] = own->address[i];
	/* A leader of an older release tells nobody, and other nodes' tasks could not answer. */
	if (node->told && !node->told->removed && !node->told->takes_addresses)
		rc = worker_set_addresses(node->worker, NULL, 0);
	else
		rc = worker_set_addresses(node->worker, list, count);
	if (rc)
		say(LOG_WARN, "the node's addresses could not be taken: %s", strerror(-rc));
	node_use_addresses6(node);
}

void node_use_addresses6(struct node *node)
{
	const struct own_addresses_list *own = own_addresses(node->own);

	worker_set_addresses6(node->worker, own->address6, own->count6);
}

void node_tell_addresses(struct node *node)
{
	const struct node_addresses *addresses = &node->record.addresses;
	const struct own_addresses_list *own = node->own ? own_addresses(node->own) : NULL;
	int rc;

	if (!own || !node->session)
		return;
	session_set_mtu(node->session, lb_is_vtep_alias(addresses->tunnel.s_addr) ? own_addresses_mtu6(node->own, &addresses->data_path6)
										  : own_addresses_mtu(node->own, addresses->tunnel));
	session_set_addresses6(node->session, own->address6, own->count6);
	rc = session_set_addresses(node->session, own->address, own->count);
	if (rc)
		say(LOG_WARN, "the leader could not be told of the node's addresses: %s",
		    strerror(-rc));
	if (own->left_out)
		say(LOG_WARN,
		    "published ports answer on %zu of this node's addresses, not on %zu more",
		    own->count + own->count6, own->left_out);
}

/* -- the session ------------------------------------------------------------------------------- */

static void assigned(void *context, const Fl__Assignments *assignments)
{
	struct node *node = context;
	const int rc = worker_assign(node->worker, assignments);

	if (!rc)
		return;
	say(LOG_WARN, "assignments could not be taken: %s", strerror(-rc));
	session_forget(node->session);
}

static void mesh(void *context, const Fl__MeshUpdate *update)
{
	struct node *node = context;
	const int rc = worker_set_mesh(node->worker, update);

	if (node->lacks_mesh && worker_mesh(node->worker))
		node_note_lack_of_mesh(node, false);
	if (!rc)
		return;
	say(LOG_WARN, "a change of the routing mesh could not be taken: %s", strerror(-rc));
	session_forget(node->session);
}

static void mesh_everywhere(void *context, uint64_t ticket)
{
	worker_mesh_everywhere(((struct node *)context)->worker, ticket);
}

/* Where the managers are, for the next start. */
static void note_managers(struct node *node, const Fl__SessionInfo *info)
{
	struct node_record record = node->record;

	record.manager_count = 0;
	for (size_t i = 0; i < info->n_managers && record.manager_count < NODE_MANAGERS_MAX; i++) {
		const char *addr = info->managers[i]->addr;

		if (addr && *addr && strlen(addr) < NODE_ADDRESS_SIZE)
			strcpy(record.managers[record.manager_count++], addr);
	}
	if (!record.manager_count)
		return;
	for (unsigned int i = record.manager_count; i < NODE_MANAGERS_MAX; i++)
		*record.managers[i] = 0;
	if (record.manager_count == node->record.manager_count) {
		unsigned int same = 0;

		while (same < record.manager_count &&
		       !strcmp(record.managers[same], node->record.managers[same]))
			same++;
		if (same == record.manager_count)
			return;
	}
	node->record = record;
	node_save_record(node);
}

static void told(void *context, const Fl__SessionInfo *info)
{
	struct node *node = context;
	const bool manages = node->who.role == NODE_MANAGER;
	Fl__SessionInfo *copy = message_copy(&info->base);
	const bool took_addresses = !node->told || node->told->takes_addresses;

	if (copy) {
		fl__session_info__free_unpacked(node->told, NULL);
		node->told = copy;
		node->engine.session = copy;
	}
	if (took_addresses != info->takes_addresses)
		node_use_addresses(node);
	note_managers(node, info);
	if (info->has_trust && info->trust.len)
		node_take_trust(node, &info->trust);
	if (info->removed)
		say(LOG_WARN, "this node was removed from the swarm: `fairlead swarm leave` ends it");
	else if (info->renew_certificate ||
		 (info->has_role && (info->role == FL__NODE_SPEC__ROLE__MANAGER) != manages))
		node_renew(node);
}

static void connected(void *context, bool is)
{
	struct node *node = context;

	if (!is || !node->told)
		attachments_set_leader(node->attachments, ATTACHMENTS_NO_LEADER);
	else
		attachments_set_leader(node->attachments, node->told->takes_attachments
							      ? ATTACHMENTS_LEADER
							      : ATTACHMENTS_OLD_LEADER);

	say(LOG_DEBUG, is ? "connected to the leader" : "the connection to the leader is lost");
	node_check_request(node);
}

static void surveyed(void *context, const Fl__Survey *survey)
{
	const struct node *node = context;

	if (status_api_take(node->status_api, survey))
		return;
	if (survey->answer) {
		balancer_api_take(node->balancer_api, survey);
		autoscaler_take(node->autoscaler, survey);
	} else if (survey->n_loads_of) {
		load_meter_ask(node->load_meter, survey);
	} else {
		director_survey(node->director, survey);
	}
}

static void attached(void *context, const Fl__AttachmentAnswer *answer)
{
	attachments_take(((struct node *)context)->attachments, answer);
}

void node_tell_attachments(void *context, const Fl__NodeAttachments *all)
{
	const struct node *node = context;

	if (node->session && session_set_attachments(node->session, all))
		say(LOG_WARN, "the leader could not be told which containers are on its networks");
}

/* -- logs of tasks ----------------------------------------------------------------------------- */

/* One subscription of the leader's; they are few. */
struct log_wish {
	struct list link;
	uint64_t subscription;
	struct worker_logs *logs;
	struct node *node;
};

static int send_logs(void *context, const Fl__LogsMessage *message)
{
	struct log_wish *wish = context;

	return wish->node->session ? session_send_logs(wish->node->session, message) : -ENOTCONN;
}

static void logs_cancelled(void *context, uint64_t subscription)
{
	struct node *node = context;

	for (struct list *l = node->log_wishes.next; l != &node->log_wishes; l = l->next) {
		struct log_wish *wish = LIST_ENTRY(l, struct log_wish, link);

		if (wish->subscription != subscription)
			continue;
		worker_logs_close(wish->logs);
		list_remove(l);
		free(wish);
		return;
	}
}

static void logs_drained(void *context, uint64_t subscription)
{
	const struct node *node = context;

	for (struct list *l = node->log_wishes.next; l != &node->log_wishes; l = l->next) {
		const struct log_wish *wish = LIST_ENTRY(l, struct log_wish, link);

		if (wish->subscription == subscription)
			worker_logs_resume(wish->logs);
	}
}

static void logs_wanted(void *context, const Fl__AgentLogsRequest *request)
{
	struct node *node = context;
	struct log_wish *wish = calloc(1, sizeof(*wish));
	int rc = wish ? 0 : -ENOMEM;

	logs_cancelled(node, request->subscription);
	if (!rc) {
		wish->node = node;
		wish->subscription = request->subscription;
		rc = worker_logs_open(node->worker, request, send_logs, wish, &wish->logs);
	}
	if (!rc) {
		list_append(&node->log_wishes, &wish->link);
		return;
	}
	free(wish);
	say(LOG_WARN, "logs that a manager asked for could not be opened: %s", strerror(-rc));
}

static void drop_log_wishes(struct node *node)
{
	while (!list_is_empty(&node->log_wishes))
		logs_cancelled(
		    node, LIST_ENTRY(node->log_wishes.next, struct log_wish, link)->subscription);
}

/* -- its beginning and end --------------------------------------------------------------------- */

int node_open_session(struct node *node)
{
	const bool manages = node->engine.manager != NULL;
	const char *managers[NODE_MANAGERS_MAX + 1];
	Fl__NodeDescription *description = node_describe(node);
	char raft[NODE_ADDRESS_SIZE], here[ADDRESSES_TEXT];
	size_t count = 0;
	int rc;

	if (!description)
		return -ENOMEM;
	addresses_here(&node->record.addresses, here);
	if (manages)
		managers[count++] = node->record.addresses.advertise;
	for (unsigned int i = 0; i < node->record.manager_count; i++)
		managers[count++] = node->record.managers[i];
	node_member_address(node, raft);
	rc = session_open(
	    &(struct session_options){
		.loop = node->loop,
		.identity = node->identity,
		.managers = managers,
		.manager_count = count,
		.description = description,
		.addr = manages ? node->record.addresses.advertise : NULL,
		.raft_addr = manages ? raft : NULL,
		.own_addr = manages ? here : NULL,
		.events = {.assigned = assigned,
			   .mesh = mesh,
			   .mesh_everywhere = mesh_everywhere,
			   .told = told,
			   .logs_wanted = logs_wanted,
			   .logs_cancelled = logs_cancelled,
			   .logs_drained = logs_drained,
			   .attached = attached,
			   .surveyed = surveyed,
			   .connected = connected,
			   .said = said_line,
			   .context = node},
	    },
	    &node->session);
	fl__node_description__free_unpacked(description, NULL);
	if (rc)
		return rc;
	session_mesh_in_force(node->session, node->mesh_in_force, node->mesh_failed);
	node_use_addresses(node);
	node_tell_addresses(node);
	attachments_set_leader(node->attachments, ATTACHMENTS_NO_LEADER);
	attachments_tell(node->attachments);
	return 0;
}

void node_close_session(struct node *node, bool orderly)
{
	drop_log_wishes(node);
	if (node->session)
		session_close(node->session, orderly);
	node->session = NULL;
	node->engine.session = NULL;
	fl__session_info__free_unpacked(node->told, NULL);
	node->told = NULL;
}
