/* SPDX-License-Identifier: BSD-2-Clause */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/dispatcher/internal.h"
#include "control/store/message.h"

int64_t dispatcher_period(const struct dispatcher *d)
{
	const int64_t shortest = DISPATCHER_HEARTBEAT_MS * d->patience / 100;

	return shortest * (int64_t)(1 + d->nodes.count / DISPATCHER_NODES_A_PERIOD);
}

int64_t dispatcher_down(const struct dispatcher *d)
{
	return DISPATCHER_DOWN_MS * d->patience / 100;
}

/* The timer is for the earliest change; a later one is found when it fires. */
static void tick_by(struct dispatcher *d, int64_t at)
{
	const int64_t now = (int64_t)uv_now(d->loop);

	if (at == INT64_MAX || (uv_is_active((uv_handle_t *)&d->tick) && d->tick_at <= at))
		return;
	d->tick_at = at;
	uv_timer_start(&d->tick, dispatcher_nodes_tick, at > now ? (uint64_t)(at - now) : 0, 0);
}

void dispatcher_node_write(struct dispatcher *d, struct dispatcher_node *node)
{
	if (list_is_empty(&node->write))
		list_append(&d->writes, &node->write);
	manager_wake(d->manager);
}

static void machine_answered(void *context)
{
	struct dispatcher_node *node = context;
	const struct dispatcher *d = node->dispatcher;

	presence_answered(&node->times, dispatcher_down(d), (int64_t)uv_now(d->loop));
}

static void stop_probing(struct dispatcher_node *node)
{
	machine_probe_end(node->probe);
	node->probe = NULL;
	node->probe_at = 0;
}

/* Its daemon says nothing: what does its machine? *next is lowered to the next time. */
static void probe(struct dispatcher_node *node, int64_t *next)
{
	const struct dispatcher *d = node->dispatcher;
	const int64_t now = (int64_t)uv_now(d->loop);

	if (!d->machine_port)
		return;
	if (!node->probe_at)
		presence_probing(&node->times, dispatcher_period(d), now);
	if (now >= node->probe_at) {
		stop_probing(node);
		/* If it cannot be asked, it has not answered. */
		(void)machine_probe_begin(d->loop, node->address, d->machine_port, machine_answered,
					  node, &node->probe);
		node->probe_at = now + PRESENCE_PROBE_MS;
	}
	if (node->probe_at < *next)
		*next = node->probe_at;
}

static int tell_standing(struct dispatcher *d, const struct dispatcher_node *node)
{
	const int rc = mesh_table_behind(d->mesh, node->id, node->behind);

	return rc ? rc : mesh_table_suspect(d->mesh, node->id, node->away);
}

/*
 * An absent daemon alone changes no ring, because the kernel goes on forwarding. A machine that has
 * been silent may have rebooted and lost its data plane, so its answers to probes prove nothing: it
 * stays away until its daemon has the mesh in force.
 */
static int look_at_mesh(struct dispatcher *d, struct dispatcher_node *node)
{
	const bool behind = node->presence != PRESENCE_HERE || node->cannot ||
			    (node->behind && !mesh_version_covers(node->in_force, node->due));
	const bool away = node->silent || node->cannot || (node->away && behind);

	if (behind == node->behind && away == node->away)
		return 0;
	node->behind = behind;
	node->away = away;
	d->mesh_changed = true;
	dispatcher_hurry(d);
	return tell_standing(d, node);
}

void dispatcher_node_in_force(struct dispatcher *d, struct dispatcher_node *node,
			      const Fl__MeshInForce *told)
{
	node->cannot = told->failed;
	if (!told->failed)
		node->in_force = told->version;
	d->mesh_broken |= look_at_mesh(d, node) != 0;
	if (d->mesh_changed || d->gathers_at || !list_is_empty(&d->waits))
		dispatcher_hurry(d);
}

bool dispatcher_mesh_is_everywhere(const struct dispatcher *d, uint64_t version)
{
	const struct dispatcher_node *node;

	for (size_t slot = 0; (node = id_map_next(&d->nodes, &slot));) {
		if (!node->behind && node->connection &&
		    !mesh_version_covers(node->in_force, version))
			return false;
	}
	return true;
}

static int tell_addresses(struct dispatcher *d, const struct dispatcher_node *node)
{
	const Fl__NodeAddresses *told = node->addresses;

	mesh_table_set_mtu(d->mesh, node->id, told ? told->mtu : 0);
	mesh_table_set_addresses6(d->mesh, node->id, told ? told->addresses6 : (ProtobufCBinaryData){0});
	return mesh_table_set_addresses(d->mesh, node->id, told ? told->addresses : NULL,
					told ? told->n_addresses : 0);
}

int dispatcher_node_addresses(struct dispatcher *d, struct dispatcher_node *node,
			      const Fl__NodeAddresses *told)
{
	void *block;

	if (told && (told->n_addresses > CONNECTION_ADDRESSES_MAX ||
		     told->addresses6.len > CONNECTION_ADDRESSES_MAX * sizeof(struct in6_addr)))
		return -EMSGSIZE;
	block = told ? malloc(message_block_size(&told->base)) : NULL;
	if (told && !block)
		return -ENOMEM;
	free(node->addresses);
	node->addresses = told ? (Fl__NodeAddresses *)message_block_copy(&told->base, block) : NULL;
	d->mesh_broken |= tell_addresses(d, node) != 0;
	d->mesh_changed = true;
	dispatcher_hurry(d);
	return 0;
}

int dispatcher_nodes_tell_mesh(struct dispatcher *d)
{
	struct dispatcher_node *node;
	int rc = 0;

	for (size_t slot = 0; !rc && (node = id_map_next(&d->nodes, &slot));) {
		node->due = mesh_table_version(d->mesh);
		rc = tell_standing(d, node);
		/* Of others the leader before may have known more. */
		if (!rc && node->connection)
			rc = tell_addresses(d, node);
	}
	return rc;
}

static void log_presence(const struct dispatcher *d, struct dispatcher_node *node)
{
	if (node->presence == PRESENCE_DOWN) {
		node->is_logged_as_down = true;
		dispatcher_say(d, "warning: node %s is down; check its link and its daemon", node->id);
	} else if (node->presence == PRESENCE_HERE && node->is_logged_as_down) {
		node->is_logged_as_down = false;
		dispatcher_say(d, "node %s is up again", node->id);
	}
}

/* Whether the node is there may have changed. */
static void judge(struct dispatcher *d, struct dispatcher_node *node, int64_t *next)
{
	const int64_t now = (int64_t)uv_now(d->loop);
	const enum presence before = node->presence;
	enum presence presence;
	bool dead;

	if (!strcmp(node->id, d->node_id))
		presence_own(&node->times, dispatcher_down(d), now);
	presence = presence_at(&node->times, now, next);
	dead = presence == PRESENCE_DOWN && (node->away || !presence_has_outlasted(&node->times, now));
	if (!dead && presence_is_due(node->times.probe, now, next))
		probe(node, next);
	else
		stop_probing(node);
	node->presence = presence;
	node->silent = dead || presence_is_due(node->times.silent, now, next);
	if (presence != before)
		node->due = mesh_table_version(d->mesh);
	/* No memory: the table has said so to nobody, and is begun anew. */
	d->mesh_broken |= look_at_mesh(d, node) != 0;
	if (presence == before)
		return;
	log_presence(d, node);
	dispatcher_hurry(d);
	if (presence == PRESENCE_DOWN && node->connection) {
		/* It hangs; should it wake, it comes anew. */
		struct connection *connection = node->connection;

		node->connection = NULL;
		connection->node = NULL;
		dispatcher_connection_free(connection);
	}
	if (presence != PRESENCE_SUSPECT)
		dispatcher_node_write(d, node);
}

static void judge_soon(struct dispatcher *d, struct dispatcher_node *node)
{
	int64_t next = INT64_MAX;

	judge(d, node, &next);
	tick_by(d, next);
}

void dispatcher_nodes_tick(uv_timer_t *timer)
{
	struct dispatcher *d = timer->data;
	const int64_t late = (int64_t)uv_now(d->loop) - d->tick_at;
	struct dispatcher_node *node;
	int64_t next = INT64_MAX;

	if (!d->leads)
		return;
	for (size_t slot = 0; (node = id_map_next(&d->nodes, &slot));) {
		if (late > 2 * DISPATCHER_HEARTBEAT_MS && node->presence != PRESENCE_DOWN)
			presence_excuse(&node->times, late);
		else if (late > 2 * DISPATCHER_HEARTBEAT_MS && !node->away)
			node->times.silent += late;
		judge(d, node, &next);
	}
	tick_by(d, next);
}

void dispatcher_node_heard(struct dispatcher *d, struct dispatcher_node *node)
{
	presence_heard(&node->times, dispatcher_period(d), dispatcher_down(d),
		       (int64_t)uv_now(d->loop));
	if (node->presence != PRESENCE_HERE || node->probe_at)
		judge_soon(d, node);
}

void dispatcher_node_lost(struct dispatcher *d, struct dispatcher_node *node)
{
	presence_lost(&node->times, dispatcher_down(d), (int64_t)uv_now(d->loop));
	judge_soon(d, node);
}

void dispatcher_node_left(struct dispatcher *d, struct dispatcher_node *node)
{
	presence_left(&node->times, (int64_t)uv_now(d->loop));
	judge_soon(d, node);
}

/* -- following the store */

static void free_node(struct dispatcher_node *node)
{
	list_remove(&node->look);
	list_remove(&node->write);
	dispatcher_attach_forget(node);
	stop_probing(node);
	if (node->connection)
		node->connection->node = NULL;
	assignments_free(node->assignments);
	free(node->description);
	free(node->refusal);
	free(node->addresses);
	free(node);
}

static int add_node(struct dispatcher *d, const Fl__Node *stored, int64_t patience)
{
	struct dispatcher_node *node = calloc(1, sizeof(*node) + strlen(stored->id) + 1);
	const int64_t now = (int64_t)uv_now(d->loop);

	if (!node)
		return -ENOMEM;
	strcpy(node->id_text, stored->id);
	node->id = node->id_text;
	node->dispatcher = d;
	list_init(&node->look);
	list_init(&node->write);
	list_init(&node->attach);
	if (id_generate(id_random_system, NULL, node->session_id) || id_map_add(&d->nodes, node)) {
		free_node(node);
		return -ENOMEM;
	}
	if (d->nodes.count % DISPATCHER_NODES_A_PERIOD == 0)
		d->info++; /* the period is another */
	presence_lost(&node->times, dispatcher_down(d), now + patience);
	node->times.suspect += DISPATCHER_SUSPECT_MS;
	node->times.silent = node->times.suspect;
	node->times.probe = node->times.suspect - dispatcher_period(d) * 3 / 2;
	if (stored->status && stored->status->addr)
		snprintf(node->address, sizeof(node->address), "%s", stored->status->addr);
	if (stored->status && stored->status->state == FL__NODE_STATUS__STATE__DOWN)
		presence_left(&node->times, now);
	judge_soon(d, node);
	return 0;
}

int dispatcher_nodes_reset(struct dispatcher *d, const struct store_view *view)
{
	const int64_t patience = (int64_t)store_count(view, STORE_NODE) * DISPATCHER_NODE_MS;
	struct dispatcher_node *node, *gone;
	struct store_iterator nodes;
	const Fl__Node *stored;
	int rc = 0;

	do {
		gone = NULL;
		for (size_t slot = 0; !gone && (node = id_map_next(&d->nodes, &slot));) {
			if (!store_get(view, STORE_NODE, node->id))
				gone = node;
		}
		if (gone)
			dispatcher_nodes_changed(d, (&(Fl__Node){.id = gone->id_text}), NULL);
	} while (gone);
	store_iterate(view, STORE_NODE, &nodes);
	while (!rc && (stored = store_next(&nodes))) {
		node = id_map_get(&d->nodes, stored->id);
		if (node)
			dispatcher_node_write(d, node);
		else
			rc = add_node(d, stored, patience);
	}
	dispatcher_nodes_look(d);
	return rc;
}

int dispatcher_nodes_changed(struct dispatcher *d, const Fl__Node *before, const Fl__Node *after)
{
	struct dispatcher_node *node = id_map_get(&d->nodes, after ? after->id : before->id);

	if (!after && node) {
		struct connection *connection = node->connection;

		id_map_remove(&d->nodes, node->id);
		free_node(node);
		if (connection)
			dispatcher_connection_dismiss(connection);
		return 0;
	}
	/* Managers are named to all. */
	if ((before && before->manager_status) || (after && after->manager_status))
		d->info++;
	if (!after)
		return 0;
	if (!node)
		return add_node(d, after, 0);
	if (node->connection)
		node->connection->info = 0;
	dispatcher_node_look(d, node->id);
	dispatcher_node_write(d, node);
	return node->addresses ? tell_addresses(d, node) : 0;
}

void dispatcher_nodes_clear(struct dispatcher *d)
{
	struct dispatcher_node *node;

	for (size_t slot = 0; (node = id_map_next(&d->nodes, &slot));)
		free_node(node);
	id_map_clear(&d->nodes);
	uv_timer_stop(&d->tick);
}

void dispatcher_node_look(struct dispatcher *d, const char *id)
{
	struct dispatcher_node *node = id && *id ? id_map_get(&d->nodes, id) : NULL;

	if (node && node->connection && list_is_empty(&node->look))
		list_append(&d->looks, &node->look);
	dispatcher_hurry(d);
}

void dispatcher_nodes_look(struct dispatcher *d)
{
	struct dispatcher_node *node;

	for (size_t slot = 0; (node = id_map_next(&d->nodes, &slot));)
		dispatcher_node_look(d, node->id);
}

int dispatcher_nodes_write(struct dispatcher *d, const struct store_view *view,
			   struct transaction *transaction)
{
	struct list *next;
	int rc = 0;

	for (struct list *at = d->writes.next; !rc && at != &d->writes; at = next) {
		struct dispatcher_node *node = LIST_ENTRY(at, struct dispatcher_node, write);
		const struct presence_words words = {.description = node->description,
						     .refusal = node->refusal,
						     .address =
							 node->address[0] ? node->address : NULL};
		const Fl__Node *stored = store_get(view, STORE_NODE, node->id);
		struct presence_draft draft;

		next = at->next;
		/* Who has not come to this leader yet is what the one before knew. */
		rc = stored && (node->connection || node->presence == PRESENCE_DOWN)
			 ? presence_write(stored, node->presence, &words, &draft)
			 : 0;
		if (!rc)
			list_remove(&node->write);
		else if (rc > 0)
			rc = transaction_update(transaction, &draft.node.base);
	}
	return rc == -ENOSPC ? 0 : rc;
}
