/* SPDX-License-Identifier: BSD-2-Clause */
/* The manager's parts of a node, and the cluster's port. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/daemon/this_node.h"
#include "control/base/watchdog.h"
#include "control/membership/founding.h"

/* ":PORT" */
static const char *member_port(const struct node *node)
{
	const char *port = strrchr(node->settings->member_address, ':');

	return port ? port : ":7946";
}

void node_member_address(const struct node *node, char address[NODE_ADDRESS_SIZE])
{
	const char *host = node->record.addresses.host;

	snprintf(address, NODE_ADDRESS_SIZE, strchr(host, ':') ? "[%s]%s" : "%s%s", host,
		 member_port(node));
}

/* 0.0.0.0 covers an advertised IPv6 address, as it does for the swarm's port. */
static void member_listen(const struct node *node, char address[NODE_ADDRESS_SIZE])
{
	static const char any[] = "0.0.0.0:";
	const char *given = node->settings->member_address;

	if (strchr(node->record.addresses.host, ':') && !strncmp(given, any, strlen(any)))
		snprintf(address, NODE_ADDRESS_SIZE, "[::]%s", member_port(node));
	else
		snprintf(address, NODE_ADDRESS_SIZE, "%s", given);
}

/* -- the manager ------------------------------------------------------------------------------- */

static void failed(void *context, int code, const char *why)
{
	struct error problem;

	/* What is on disk is right: the next manager begins with it. */
	error_set(&problem, code, "the manager cannot go on: %s", why);
	node_fall_back_soon(context, &problem);
}

static void changed(void *context, const struct raft_status *status)
{
	struct node *node = context;

	cluster_count_leader(&node->counters, status);
	node_check_request(node);
}

/* Autolock is the cluster's wish; each manager seals its own files. */
static void apply_lock(struct node *node, const Fl__Cluster *cluster)
{
	struct error error;
	bool fresh = false;
	int rc;

	rc = certificates_set_unlock_key(node->certificates, founding_read_lock(cluster),
					 cluster->version, &fresh, &error);
	if (rc && rc != -ESTALE)
		say(LOG_ERROR, "the lock on this manager's files is not what the swarm wants: %s",
		    error.message);
	if (!rc && fresh)
		manager_rotate_key(node->engine.manager);
}

static void applied(void *context, const struct store_result *result)
{
	struct node *node = context;
	const Fl__Cluster *cluster = NULL;

	if (!node->engine.manager)
		return;
	if (result && manager_leads(node->engine.manager))
		cluster_count(&node->counters, manager_view(node->engine.manager), result,
			      manager_now(node->engine.manager));
	if (result)
		event_hub_tell_store(node->engine.events, result,
				     manager_now(node->engine.manager));
	else /* a snapshot has come: the lock is what it is there */
		cluster = store_cluster(manager_view(node->engine.manager));
	for (size_t i = 0; result && i < result->event_count; i++)
		if (result->events[i].table == STORE_CLUSTER && result->events[i].after)
			cluster = result->events[i].after;
	if (cluster)
		apply_lock(node, cluster);
	node_check_request(node);
}

/* Whom a joining manager can ask before the log has told it who is in. */
static void known_members(const Fl__CertificateReply *reply, struct raft_members *members)
{
	*members = (struct raft_members){0};
	for (size_t i = 0; reply && i < reply->n_managers && members->count < RAFT_MEMBERS_MAX;
	     i++) {
		const Fl__Manager *manager = reply->managers[i];
		uint32_t at = members->count;

		if (!manager->raft_id || !manager->raft_addr ||
		    strlen(manager->raft_addr) >= RAFT_ADDRESS_MAX)
			continue;
		for (; at && members->member[at - 1].id > manager->raft_id; at--)
			members->member[at] = members->member[at - 1];
		members->member[at] =
		    (struct raft_member){.id = manager->raft_id, .role = RAFT_VOTER};
		strcpy(members->member[at].address, manager->raft_addr);
		members->count++;
	}
}

/* What the leader before has told this node goes on, if it is to lead. */
static const Fl__MeshUpdate *own_mesh(void *context)
{
	const struct node *node = context;

	return worker_mesh(node->worker);
}

static void accepted(void *context, struct link *link)
{
	const struct node *node = context;

	callers_accept(node->callers, link);
}

static int start_parts(struct node *node, struct error *error)
{
	int rc = membership_open(&(struct membership_options){.loop = node->loop,
							      .manager = node->engine.manager,
							      .node_id = node->who.node,
							      .said = said_line},
				 &node->engine.membership);

	if (!rc)
		rc = dispatcher_open(&(struct dispatcher_options){.loop = node->loop,
								  .manager = node->engine.manager,
								  .node_id = node->who.node,
								  .identity = node->identity,
								  .machine_port = (uint16_t)atoi(
								      member_port(node) + 1),
								  .mesh = own_mesh,
								  .said = said_line,
								  .context = node},
				     &node->engine.dispatcher);
	if (!rc)
		rc = callers_open(&(struct callers_options){.cluster = node->who.cluster,
							    .manager = node->engine.manager,
							    .membership = node->engine.membership,
							    .dispatcher = node->engine.dispatcher,
							    .said = said_line},
				  &node->callers);
	if (!rc)
		rc = link_listen(
		    &(struct link_listener_options){.loop = node->loop,
						    .address = node->record.addresses.listen,
						    .identity = node->identity,
						    .accepted = accepted,
						    .said = said_line,
						    .context = node},
		    &node->listener, error);
	return rc;
}

int node_manager_start(struct node *node, const struct transaction *founding,
		       const Fl__CertificateReply *known, bool force, struct error *error)
{
	char address[NODE_ADDRESS_SIZE], listen[NODE_ADDRESS_SIZE];
	struct raft_members members;
	int rc;

	assert(!node->engine.manager && !node->manager_closing);
	watchdog_expect(WATCHDOG_LOOP, WATCHDOG_LONG_WORK); /* it reads the whole log */
	/* A new member begins with nothing. */
	if (founding || known)
		node_remove_log(node);
	node_member_address(node, address);
	member_listen(node, listen);
	known_members(known, &members);
	rc = manager_open(
	    &(struct manager_options){.loop = node->loop,
				      .state = node->settings->state_dir,
				      .raft_listen = listen,
				      .raft_advertise = address,
				      .certificates = node->certificates,
				      .node_id = node->who.node,
				      .identity = node->identity,
				      .founding = founding,
				      .known = members.count ? &members : NULL,
				      .removed = known ? known->removed_managers : NULL,
				      .removed_count = known ? known->n_removed_managers : 0,
				      .force_new_cluster = force,
				      .failed = failed,
				      .changed = changed,
				      .applied = applied,
				      .said = said_line,
				      .context = node},
	    &node->engine.manager, error);
	return rc ? rc : start_parts(node, error);
}

static void manager_closed(void *context)
{
	struct node *node = context;

	node->manager_closing = false;
	node_manager_gone(node);
}

void node_manager_stop(struct node *node)
{
	if (!node->engine.manager)
		return;
	callers_close(node->callers);
	if (node->listener)
		link_listener_close(node->listener);
	if (node->engine.dispatcher)
		dispatcher_close(node->engine.dispatcher);
	if (node->engine.membership)
		membership_close(node->engine.membership);
	node->manager_closing = true;
	manager_close(node->engine.manager, manager_closed, node);
	node->callers = NULL;
	node->listener = NULL;
	node->engine.dispatcher = NULL;
	node->engine.membership = NULL;
	node->engine.manager = NULL;
}

void node_manager_identity(struct node *node)
{
	if (!node->engine.manager)
		return;
	link_listener_set_identity(node->listener, node->identity);
	manager_set_identity(node->engine.manager, node->identity);
	dispatcher_set_identity(node->engine.dispatcher, node->identity);
}
