/* SPDX-License-Identifier: BSD-2-Clause */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/dispatcher/internal.h"
#include "control/store/balancing.h"
#include "control/store/data_path.h"
#include "control/store/encryption.h"
#include "control/store/message.h"

static uint64_t hash_of(const uint8_t *bytes, size_t size)
{
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */

	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * 0x100000001b3;
	return hash;
}

/* -- what it lacks */

/* Whether all of the message that goes in parts is on its way. */
static bool send_parts(struct connection *connection)
{
	while (connection->bulk.bytes) {
		const size_t rest = connection->bulk.size - connection->bulk.sent;
		const bool last = rest <= CONNECTION_PART_SIZE;
		const size_t size = last ? rest : CONNECTION_PART_SIZE;

		if (link_waiting(connection->link) > CONNECTION_LAG_SIZE ||
		    link_send_bytes(connection->link, last ? FL__KIND__ASSIGNMENTS : FL__KIND__PART,
				    0, connection->bulk.bytes + connection->bulk.sent, size))
			return false;
		connection->bulk.sent += size;
		if (last) {
			free(connection->bulk.bytes);
			connection->bulk.bytes = NULL;
		}
	}
	return true;
}

static int update_info(struct connection *connection)
{
	struct dispatcher *d = connection->dispatcher;
	size_t size;
	uint8_t *bytes;
	uint64_t hash;
	int rc = 0;

	if (connection->info == d->info)
		return 0;
	bytes = dispatcher_info_pack(d, connection->node, &size);
	if (!bytes)
		return -ENOMEM;
	hash = hash_of(bytes, size);
	if (hash != connection->info_hash)
		rc = link_send_bytes(connection->link, FL__KIND__SESSION_INFO, 0, bytes, size);
	free(bytes);
	if (!rc) {
		connection->info_hash = hash;
		connection->info = d->info;
	}
	return rc;
}

static int update_assignments(struct connection *connection)
{
	const struct assignments *assignments = connection->node->assignments;
	size_t size;
	uint8_t *bytes;
	int rc;

	if (connection->assignments == assignments_version(assignments))
		return 0;
	rc = assignments_pack(assignments, manager_view(connection->dispatcher->manager),
			      connection->assignments, &bytes, &size);
	if (rc)
		return rc;
	connection->bulk.bytes = bytes;
	connection->bulk.size = size;
	connection->bulk.sent = 0;
	connection->assignments = assignments_version(assignments);
	return send_parts(connection) ? 0 : -ENOBUFS;
}

static int update_mesh(struct connection *connection)
{
	struct mesh_table *mesh = connection->dispatcher->mesh;
	int rc = 0;

	/* An inherited ring may be empty or name ended tasks. All nodes get the first build. */
	if (connection->dispatcher->mesh_unbuilt)
		return 0;
	while (!rc && connection->mesh != mesh_table_version(mesh)) {
		uint64_t version = connection->mesh;
		const void *bytes;
		size_t size;

		if (link_waiting(connection->link) > CONNECTION_LAG_SIZE)
			return -ENOBUFS;
		bytes = mesh_table_update(mesh, &version, &size);
		if (!bytes && size == SIZE_MAX)
			return -ENOMEM;
		if (!bytes)
			version = mesh_table_version(mesh);
		else
			rc = link_send_bytes(connection->link, FL__KIND__MESH_UPDATE, 0, bytes,
					     size);
		if (!rc)
			connection->mesh = version;
	}
	return rc;
}

void dispatcher_connection_update(struct connection *connection)
{
	connection->lags =
	    !send_parts(connection) || link_waiting(connection->link) > CONNECTION_LAG_SIZE;
	if (connection->node && !connection->lags)
		connection->lags = update_info(connection) || update_assignments(connection) ||
				   update_mesh(connection);
}

/* -- who comes and goes */

static const struct link_events connection_events;

static struct connection *connection_new(struct dispatcher *d, struct link *link)
{
	struct connection *connection = calloc(1, sizeof(*connection));

	if (!connection)
		return NULL;
	connection->dispatcher = d;
	connection->link = link;
	list_init(&connection->answer);
	list_init(&connection->wait);
	list_init(&connection->parts);
	list_append(&d->connections, &connection->entry);
	link_set_context(link, &connection_events, connection);
	return connection;
}

static void free_connection(struct connection *connection)
{
	dispatcher_logs_gone(connection);
	if (connection->node)
		connection->node->connection = NULL;
	list_remove(&connection->entry);
	list_remove(&connection->answer);
	list_remove(&connection->wait);
	free(connection->bulk.bytes);
	free(connection);
}

void dispatcher_connection_free(struct connection *connection)
{
	link_close(connection->link);
	free_connection(connection);
}

void dispatcher_connection_dismiss(struct connection *connection)
{
	size_t size;
	uint8_t *bytes = dispatcher_info_pack(connection->dispatcher, NULL, &size);

	if (bytes)
		link_send_bytes(connection->link, FL__KIND__SESSION_INFO, 0, bytes, size);
	free(bytes);
	dispatcher_connection_free(connection);
}

/* The session is over: its agent asks whoever leads. */
static void redirect(struct connection *connection)
{
	const char *leader = manager_leader_address(connection->dispatcher->manager);
	Fl__Redirect redirect = FL__REDIRECT__INIT;

	redirect.addr = (char *)(uintptr_t)leader;
	link_send(connection->link, FL__KIND__REDIRECT, 0, &redirect.base);
	dispatcher_connection_free(connection);
}

void dispatcher_connection_redirect(struct dispatcher *d)
{
	while (!list_is_empty(&d->connections))
		redirect(LIST_ENTRY(d->connections.next, struct connection, entry));
}

/* -- what it says. Each returns -EBADMSG, -ENOMEM or the like where the connection is to end. */

static int describe(struct dispatcher_node *node, const Fl__NodeDescription *description)
{
	void *block;

	if (!description)
		return 0;
	block = malloc(message_block_size(&description->base));
	if (!block)
		return -ENOMEM;
	free(node->description);
	node->description = (Fl__NodeDescription *)message_block_copy(&description->base, block);
	return 0;
}

/* Where the node is: as a manager advertises itself, else where it comes from. */
static void note_address(struct dispatcher_node *node, const struct link *link, const char *addr)
{
	const struct link_peer *peer = link_peer(link);
	const char *colon = addr ? strrchr(addr, ':') : NULL;
	const bool bracketed = addr && *addr == '[' && colon && colon[-1] == ']';
	const char *from = bracketed ? addr + 1 : addr, *to = bracketed ? colon - 1 : colon;

	if (colon && peer->identity.role == NODE_MANAGER && to > from &&
	    (size_t)(to - from) < sizeof(node->address))
		snprintf(node->address, sizeof(node->address), "%.*s", (int)(to - from), from);
	else
		snprintf(node->address, sizeof(node->address), "%s", peer->host);
}

/* Whether an IPv4 address is one of the node's own. */
static bool is_own(const Fl__NodeAddresses *own, struct in_addr address)
{
	for (size_t i = 0; i < own->n_addresses; i++)
		if (own->addresses[i] == address.s_addr)
			return true;
	return address.s_addr == htonl(INADDR_LOOPBACK);
}

/* Whoever is on this side of what translates the node's address may not reach its tunnels' end. */
static void note_translation(struct dispatcher_node *node, const struct link *link)
{
	const char *from = link_peer(link)->host;
	const char *vtep = node->description ? node->description->vtep : NULL;
	struct in_addr outside, tunnel;

	if (node->translated || !node->addresses || !vtep ||
	    inet_pton(AF_INET, from, &outside) != 1 || inet_pton(AF_INET, vtep, &tunnel) != 1 ||
	    is_own(node->addresses, outside) || !is_own(node->addresses, tunnel))
		return;
	node->translated = true;
	dispatcher_say(node->dispatcher,
		       "warning: node %s comes from %s, which is none of its own addresses. Published ports "
		       "need a way between all nodes' data path addresses: if there is none to its "
		       "%s, let it join with --data-path-addr %s",
		       node->id, from, vtep, from);
}

static int begin_session(struct connection *connection, struct dispatcher_node *node,
			 const Fl__SessionOpen *open)
{
	struct dispatcher *d = connection->dispatcher;
	const bool resumes = open->session_id && !strcmp(open->session_id, node->session_id);

	if (!node->assignments)
		node->assignments = assignments_new(node->id);
	if (!node->assignments || describe(node, open->description) ||
	    dispatcher_node_addresses(d, node, open->addresses))
		return -ENOMEM;
	if (node->connection && node->connection != connection) {
		struct connection *older = node->connection;

		older->node = NULL;
		dispatcher_connection_free(older);
	}
	dispatcher_attach_forget(node);
	node->connection = connection;
	connection->node = node;
	connection->assignments = resumes ? open->assignments : 0;
	connection->mesh = open->mesh;
	note_address(node, connection->link, open->addr);
	note_translation(node, connection->link);
	dispatcher_node_heard(d, node);
	dispatcher_node_look(d, node->id);
	dispatcher_node_write(d, node);
	return 0;
}

/* A node of an older release would balance differently from the others, or send in the clear. So it gets no session and
 * goes down. */
static bool is_admitted(struct dispatcher_node *node, const Fl__NodeDescription *description)
{
	struct dispatcher *d = node->dispatcher;
	struct error error;

	if (!balancing_admit_node(manager_view(d->manager), description, &error) &&
	    !encryption_admit_node(manager_view(d->manager), description, &error) &&
	    !data_path_admit_node(manager_view(d->manager), node->id, description, &error)) {
		free(node->refusal);
		node->refusal = NULL;
		return true;
	}
	if (node->refusal && strcmp(node->refusal, error.message) == 0)
		return false;
	dispatcher_say(d, "warning: node %s is refused: %s", node->id, error.message);
	free(node->refusal);
	node->refusal = strdup(error.message);
	dispatcher_node_write(d, node);
	return false;
}

static int take_open(struct connection *connection, const Fl__SessionOpen *open)
{
	struct dispatcher *d = connection->dispatcher;
	const char *id = link_peer(connection->link)->identity.node;
	struct dispatcher_node *node = id_map_get(&d->nodes, id);
	const Fl__Node *stored = store_get(manager_view(d->manager), STORE_NODE, id);

	if (!stored || !node) {
		dispatcher_connection_dismiss(connection);
		return 0;
	}
	if (stored->membership != FL__NODE__MEMBERSHIP__ACCEPTED) {
		redirect(connection);
		return 0;
	}
	if (!is_admitted(node, open->description)) {
		dispatcher_connection_free(connection); /* it tries again, with a growing delay */
		return 0;
	}
	return begin_session(connection, node, open);
}

static int take_report(struct connection *connection, uint64_t call, const Fl__TaskReport *report)
{
	struct dispatcher *d = connection->dispatcher;
	const int rc = reports_add(d->reports, manager_view(d->manager), connection->node->id,
				   report, manager_now(d->manager), &connection->ticket);

	if (rc)
		return rc;
	connection->call = call;
	list_remove(&connection->answer);
	list_append(&d->answers, &connection->answer);
	manager_wake(d->manager);
	return 0;
}

void dispatcher_answer(struct dispatcher *d)
{
	const uint64_t done = reports_done(d->reports);
	struct list *next;

	for (struct list *at = d->answers.next; at != &d->answers; at = next) {
		struct connection *connection = LIST_ENTRY(at, struct connection, answer);

		next = at->next;
		if (connection->ticket >= done)
			continue;
		if (link_send(connection->link, FL__KIND__TASK_REPORT_REPLY, connection->call,
			      NULL))
			connection->lags = true; /* it is owed */
		else
			list_remove(&connection->answer);
	}
}

void dispatcher_connection_pass(struct dispatcher *d)
{
	uint64_t passed = 0;
	bool waits = false;
	struct list *next;

	for (struct list *at = d->waits.next; at != &d->waits; at = next) {
		struct connection *connection = LIST_ENTRY(at, struct connection, wait);

		next = at->next;
		if (!connection->barrier && !d->mesh_changed)
			connection->barrier = mesh_table_version(d->mesh);
		/* Who came later waits for as much, or more. */
		waits |= !connection->barrier ||
			 (connection->barrier != passed &&
			  !dispatcher_mesh_is_everywhere(d, connection->barrier));
		if (waits)
			continue;
		passed = connection->barrier;
		if (!link_send(connection->link, FL__KIND__MESH_BARRIER, connection->barrier_call,
			       NULL))
			list_remove(at);
	}
}

static int take_description(struct connection *connection, const Fl__NodeDescription *description)
{
	const int rc = describe(connection->node, description);

	if (!rc)
		dispatcher_node_write(connection->dispatcher, connection->node);
	return rc;
}

static void free_message(void *at)
{
	protobuf_c_message_free_unpacked(*(void **)at, NULL);
}
#define AUTO_MESSAGE __attribute__((cleanup(free_message)))

/* Of a node that has a session. */
static int take(struct connection *connection, uint32_t kind, uint64_t call, const uint8_t *bytes,
		size_t size)
{
	struct dispatcher *d = connection->dispatcher;

	switch (kind) {
	case FL__KIND__HEARTBEAT:
		/* Not taken: the next one is answered. */
		link_send(connection->link, FL__KIND__HEARTBEAT, call, NULL);
		return 0;
	case FL__KIND__TASK_REPORT: {
		AUTO_MESSAGE Fl__TaskReport *task_report =
		    fl__task_report__unpack(NULL, size, bytes);

		return task_report ? take_report(connection, call, task_report) : -EBADMSG;
	}
	case FL__KIND__NODE_REPORT: {
		AUTO_MESSAGE Fl__NodeDescription *node_description =
		    fl__node_description__unpack(NULL, size, bytes);

		return node_description ? take_description(connection, node_description) : -EBADMSG;
	}
	case FL__KIND__NODE_ADDRESSES: {
		AUTO_MESSAGE Fl__NodeAddresses *node_addresses =
		    fl__node_addresses__unpack(NULL, size, bytes);

		return node_addresses
			   ? dispatcher_node_addresses(d, connection->node, node_addresses)
			   : -EBADMSG;
	}
	case FL__KIND__NODE_ATTACHMENTS: {
		AUTO_MESSAGE Fl__NodeAttachments *node_attachments =
		    fl__node_attachments__unpack(NULL, size, bytes);

		return node_attachments ? dispatcher_attach(connection->node, node_attachments)
					: -EBADMSG;
	}
	case FL__KIND__MESH_IN_FORCE: {
		AUTO_MESSAGE Fl__MeshInForce *mesh_in_force =
		    fl__mesh_in_force__unpack(NULL, size, bytes);

		if (!mesh_in_force)
			return -EBADMSG;
		dispatcher_node_in_force(d, connection->node, mesh_in_force);
		return 0;
	}
	case FL__KIND__SURVEY:
		return dispatcher_survey_take(connection, bytes, size);
	case FL__KIND__MESH_BARRIER:
		connection->barrier = 0;
		connection->barrier_call = call;
		if (list_is_empty(&connection->wait))
			list_append(&d->waits, &connection->wait);
		dispatcher_hurry(d);
		return 0;
	case FL__KIND__SESSION_CLOSE: {
		static const Fl__NodeAttachments none = FL__NODE_ATTACHMENTS__INIT;
		struct dispatcher_node *node = connection->node;

		/* Its containers are on no network any more, or end. */
		(void)dispatcher_attach(node, &none);
		node->connection = NULL;
		connection->node = NULL;
		dispatcher_node_left(d, node);
		return -ESHUTDOWN;
	}
	case FL__KIND__LOGS_MESSAGE:
		dispatcher_hurry(d);
		return dispatcher_logs_take(connection, call, bytes, size);
	default:
		return 0; /* of a newer version */
	}
}

/* There may be room again for what was kept back. */
static void catch_up(struct connection *connection)
{
	dispatcher_connection_update(connection);
	if (!list_is_empty(&connection->answer) ||
	    (connection->node && !list_is_empty(&connection->node->attach)))
		manager_wake(connection->dispatcher->manager);
}

/* Of another manager, who reads logs. */
static int take_of_reader(struct connection *connection, uint32_t kind, uint64_t call,
			  const uint8_t *bytes, size_t size)
{
	if (kind == FL__KIND__LOGS_SUBSCRIBE) {
		AUTO_MESSAGE Fl__LogsRequest *logs_request =
		    fl__logs_request__unpack(NULL, size, bytes);

		return logs_request ? dispatcher_logs_serve(connection, logs_request) : -EBADMSG;
	}
	return connection->logs && kind == FL__KIND__LOGS_MESSAGE
		   ? dispatcher_logs_take(connection, call, bytes, size)
		   : -EPROTO;
}

static void received(void *context, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct connection *connection = context;
	struct dispatcher *d = connection->dispatcher;
	int rc;

	/* A leader that has lost its quorum does not know it at once. */
	if (!d->leads || !manager_leads(d->manager)) {
		redirect(connection);
		return;
	}
	if (size > CONNECTION_MESSAGE_SIZE_MAX && kind != FL__KIND__SURVEY) {
		rc = -EMSGSIZE;
	} else if (kind == FL__KIND__SESSION_OPEN) {
		AUTO_MESSAGE Fl__SessionOpen *session_open =
		    fl__session_open__unpack(NULL, size, bytes);

		rc = session_open ? take_open(connection, session_open) : -EBADMSG;
	} else if (connection->node) {
		dispatcher_node_heard(d, connection->node);
		if (connection->lags)
			catch_up(connection);
		rc = take(connection, kind, call, bytes, size);
	} else {
		rc = take_of_reader(connection, kind, call, bytes, size);
	}
	if (!rc)
		return; /* the connection may be gone */
	if (rc != -ESHUTDOWN)
		dispatcher_say(d, "warning: node %s at %s: session ends: %s", link_peer(link)->identity.node,
			       link_peer(link)->address, strerror(-rc));
	if (connection->node)
		dispatcher_node_lost(d, connection->node);
	dispatcher_connection_free(connection);
}

static void drained(void *context, struct link *link)
{
	struct connection *connection = context;

	(void)link;
	if (connection->lags)
		catch_up(connection);
}

static void closed(void *context, struct link *link, int code, const char *why)
{
	struct connection *connection = context;
	struct dispatcher *d = connection->dispatcher;
	struct dispatcher_node *node = connection->node;

	(void)link;
	(void)code;
	(void)why;
	free_connection(connection);
	if (node)
		dispatcher_node_lost(d, node);
}

static const struct link_events connection_events = {
    .received = received, .drained = drained, .closed = closed};

void dispatcher_take(struct dispatcher *d, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct connection *connection = connection_new(d, link);

	if (connection)
		received(connection, link, kind, call, bytes, size);
	else
		link_close(link);
}
