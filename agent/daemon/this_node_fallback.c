/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A node that has a mesh serves it. That takes only its ID and its address, and neither is secret.
 *
 *   what is wrong                           state            hears the leader   tries again
 *   its key is locked                       LOCKED           no                 at `swarm unlock`
 *   its certificate is not valid now        EARLY, EXPIRED   no                 every NODE_REST_MS
 *   its certificates are lost or damaged    FAILED           no                 after a pause that grows
 *   its manager cannot start or go on       FAILED           yes, as a worker   after a pause that grows
 *
 * A manager that has lost its mesh makes none from its own store. Without a leader it cannot know how much of its log is committed,
 * so it would undo the last commands, and the store has neither the rings nor the key of the flows' copies.
 */
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/daemon/this_node.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"

static struct in_addr vtep_in_mesh(const struct node *node, const char *node_id)
{
	const Fl__MeshUpdate *mesh = worker_mesh(node->worker);

	for (size_t i = 0; mesh && i < mesh->n_nodes; i++)
		if (!strcmp(mesh->nodes[i]->id, node_id))
			return (struct in_addr){mesh->nodes[i]->vtep};
	return (struct in_addr){0};
}

int node_serve(struct node *node, const char *node_id)
{
	struct in_addr vtep = node->record.addresses.data_path;
	struct in_addr tunnel = node->record.addresses.tunnel;
	int rc;

	if (!vtep.s_addr) /* the record is lost */
		vtep = tunnel = vtep_in_mesh(node, node_id);
	rc = worker_set_node(node->worker, node_id, node->engine.hostname, vtep, tunnel);
	node->serves = !rc;
	return rc;
}

void node_note_lack_of_mesh(struct node *node, bool lacks)
{
	char path[PATH_MAX];

	node->lacks_mesh = lacks;
	if (!lacks) {
		snprintf(path, sizeof(path), "%s/" DP_NO_MESH_FILE, node->settings->run_dir);
		unlink(path);
		return;
	}
	say(LOG_WARN,
	    "%s/worker/mesh is missing or damaged, so the node serves nothing until it hears a leader; start a majority of the "
	    "managers, or if they are lost for good, run `fairlead swarm init --force-new-cluster` on one",
	    node->settings->state_dir);
	(void)durable_replace(node->settings->run_dir, DP_NO_MESH_FILE, "", 0, 0644);
}

/* Whom the certificate names, without its key and unverified. Records of earlier releases have no ID. */
static bool read_identity(const struct node *node, struct node_identity *who)
{
	PEM_OWNS(certificates) STACK_OF(X509) *chain = NULL;
	AUTO_FREE char *text = NULL;
	char path[PATH_MAX];
	size_t size;

	snprintf(path, sizeof(path), "%s/certificates/swarm-node.crt", node->settings->state_dir);
	if (durable_read(path, CA_PEM_SIZE_MAX, &text, &size))
		return false;
	if (pem_read_certificates((struct pem){text, size}, path, &chain, NULL))
		return false;
	return !node_identity_of(sk_X509_value(chain, 0), who);
}

static void serve_last_mesh(struct node *node)
{
	const char *node_id = node->record.id;
	struct node_identity who;

	if (!*node_id && read_identity(node, &who))
		node_id = who.node;
	if (!*node_id)
		return;
	node_use_addresses(node);
	if (!node_serve(node, node_id))
		say(LOG_WARN, "node %s goes on forwarding with the last configuration that it has", node_id);
}

static enum api_swarm_state state_after(const struct node *node, const struct error *problem)
{
	struct node_identity who;

	if (problem->code == -ENOKEY && !node->certificates->certificate)
		return API_SWARM_LOCKED;
	if (problem->code != -EKEYEXPIRED)
		return API_SWARM_FAILED;
	if (read_identity(node, &who) && time(NULL) < who.not_before_s)
		return API_SWARM_EARLY;
	return API_SWARM_EXPIRED;
}

static void try_again(uv_timer_t *timer)
{
	struct node *node = timer->data;

	if (node->manager_closing)
		uv_timer_start(timer, try_again, NODE_LEAD_WAIT_MS, 0);
	else
		node_resume(node);
}

/* A manager may start well and fail at its first write, so only a long time without failures ends the series. */
static uint64_t next_pause_ms(struct node *node)
{
	const uint64_t now = uv_now(node->loop);

	if (node->engine.state != API_SWARM_FAILED)
		return NODE_REST_MS; /* a machine is often told the time a moment after its boot */
	if (now - node->retry.failed_at > 2 * RETRY_MS_MAX)
		node->retry = (struct retry){0};
	retry_failed(&node->retry, now);
	return retry_wait_ms(&node->retry, now);
}

void node_fall_back(struct node *node, const struct error *problem)
{
	const enum api_swarm_state state = state_after(node, problem);
	const bool is_news = state != node->engine.state || problem->code != node->engine.failure.code;
	bool has_new_session = false;

	if (is_news)
		say(state == API_SWARM_LOCKED ? LOG_WARN : LOG_ERROR, "%s", problem->message);
	node->engine.state = state;
	node->engine.failure = *problem;
	node_manager_stop(node);
	if (state == API_SWARM_FAILED && node->identity && !node->session)
		has_new_session = !node_open_session(node);
	/* The worker then reports its tasks again. */
	if (has_new_session || !node->serves)
		serve_last_mesh(node);
	if (state != API_SWARM_LOCKED)
		uv_timer_start(&node->fallback, try_again, next_pause_ms(node), 0);
}

static void manager_has_failed(uv_timer_t *timer)
{
	struct node *node = timer->data;
	const struct error problem = node->engine.failure;

	node_close_session(node, false);
	node_fall_back(node, &problem);
	node_answer(node, 500, problem.message);
}

void node_fall_back_soon(struct node *node, const struct error *problem)
{
	node->engine.failure = *problem;
	uv_timer_start(&node->fallback, manager_has_failed, 0, 0);
}

static bool lacks_record(const struct node *node)
{
	return !*node->record.addresses.listen;
}

/* Leaving erases the mesh first and the ID last, so a node that has both has not begun to leave. */
static bool was_member(const struct node *node)
{
	return node->serves || (*node->record.id && worker_mesh(node->worker));
}

void node_resume(struct node *node)
{
	struct error problem = {0};
	int rc = 0;

	if (lacks_record(node))
		(void)node_record_read(node->settings->state_dir, &node->record, NULL);
	if (!node->certificates->certificate)
		rc = certificates_load(node->certificates, NULL, &problem);
	if (rc == -ENOENT && !was_member(node)) {
		node->engine.state = API_SWARM_INACTIVE;
		return;
	}
	if (rc == -ENOENT)
		error_set(&problem, rc,
			  "%s/certificates lacks this node's files; restore them, or leave the swarm with --force and join again",
			  node->settings->state_dir);
	if (!rc)
		rc = node_enter(node, NULL, NULL, false, &problem);
	if (rc && node->identity && lacks_record(node))
		error_set(&problem, rc, "%s/node.json lacks this node's addresses; restore it, or leave the swarm and join again",
			  node->settings->state_dir);
	if (rc)
		node_fall_back(node, &problem);
}
