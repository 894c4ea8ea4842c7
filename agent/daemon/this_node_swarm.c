/* SPDX-License-Identifier: BSD-2-Clause */
/* What the Engine API may ask of the node itself: init, join, leave, unlock. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "agent/worker/options/template.h"
#include "control/base/clock.h"
#include "control/base/nanoseconds.h"
#include "control/ca/signer.h"
#include "agent/daemon/this_node.h"
#include "agent/engine/balancer/balancer.h"
#include "agent/engine/container/networks.h"
#include "agent/engine/node/internal.h"
#include "control/membership/founding.h"
#include "raft/transport/lookup.h"

static const char already[] =
    "This node is already part of a swarm. Use \"docker swarm leave\" to leave "
    "this swarm and join another one.";

/* -- the request under way --------------------------------------------------------------------- */

static void answer_due(uv_timer_t *timer)
{
	struct node *node = timer->data;
	const struct node_request request = node->request;

	node->request.done = NULL;
	request.done(request.context, request.status, request.message);
}

void node_answer(struct node *node, unsigned int status, const char *message)
{
	if (!node->request.done || node->request.status)
		return;
	node->request.status = status;
	snprintf(node->request.message, sizeof(node->request.message), "%s", message);
	uv_timer_start(&node->request.timer, answer_due, 0, 0);
}

static void refuse(struct node *node, unsigned int status, const struct error *error)
{
	node_answer(node, status, error->message);
}

/* False: another request is under way, and `done` was told. */
static bool begin(struct node *node, enum node_wish wish, engine_done *done, void *context)
{
	if (node->request.done) {
		done(context, 503,
		     "This node is busy with another change of its swarm; try again.");
		return false;
	}
	node->request.done = done;
	node->request.context = context;
	node->request.status = 0;
	node->request.wish = wish;
	return true;
}

static void too_late(uv_timer_t *timer)
{
	node_answer(timer->data, 503,
		    "Timeout was reached before node joined. The attempt to join the swarm will "
		    "continue in "
		    "the background. Use the \"docker info\" command to see the current swarm "
		    "status of your "
		    "node.");
}

static bool is_member(const struct node *node)
{
	const struct manager *manager = node->engine.manager;
	const Fl__Node *own;

	if (!manager)
		return node->session && session_is_connected(node->session);
	/* A manager is one when it knows the cluster, a leader, and itself among the managers. */
	own = store_get(manager_view(manager), STORE_NODE, node->who.node);
	return own && own->manager_status &&
	       (manager_leads(manager) || manager_leader_address(manager));
}

void node_check_request(struct node *node)
{
	if (!node->request.done || node->request.status)
		return;
	switch (node->request.wish) {
	case NODE_WISH_INIT:
		if (node->engine.manager && manager_leads(node->engine.manager))
			node_answer(node, 200, node->who.node);
		return;
	case NODE_WISH_JOIN:
		if (node->engine.state != API_SWARM_PENDING && is_member(node))
			node_answer(node, 200, "");
		return;
	case NODE_WISH_LEAVE:
		if (!node->manager_closing)
			node_answer(node, 200, "");
		return;
	}
}

/* -- init -------------------------------------------------------------------------------------- */

/* The first manager signs its own certificate. */
static int certify(struct node *node, const struct cluster_ca *ca, const struct signer_order *order,
		   struct error *error)
{
	struct signer *signer = NULL;
	char *csr = NULL, *certificate = NULL, *trust = cluster_ca_trust(ca);
	int rc = trust ? cluster_ca_signer(ca, &signer, error) : -ENOMEM;

	if (!rc)
		rc = certificates_request(node->certificates, &csr, error);
	if (!rc)
		rc = signer_issue(signer, (struct pem){csr, strlen(csr)}, order, &certificate,
				  error);
	if (!rc)
		rc = certificates_install(node->certificates, (struct pem){trust, strlen(trust)},
					  (struct pem){certificate, strlen(certificate)},
					  order->now_s, NULL, error);
	signer_free(signer);
	free(csr);
	free(certificate);
	free(trust);
	return rc;
}

static int64_t certificate_life_s(const Fl__ClusterSpec *spec)
{
	return spec && spec->ca_config && spec->ca_config->node_cert_expiry
		   ? spec->ca_config->node_cert_expiry / NS_PER_S
		   : CA_NODE_LIFE_S;
}

int node_certify_again(struct node *node, struct error *error)
{
	const struct node_identity who = node->who;
	const Fl__Cluster *cluster = store_cluster(manager_view(node->engine.manager));
	struct cluster_ca ca;
	int rc;

	if (!cluster || founding_read_ca(cluster, &ca))
		return error_set(error, -ENOENT, "the swarm's root is not in its store");
	rc = certify(node, &ca,
		     &(struct signer_order){.cluster = who.cluster,
					    .node = who.node,
					    .role = who.role,
					    .raft_id = who.raft_id,
					    .now_s = time(NULL),
					    .life_s = certificate_life_s(cluster->spec)},
		     error);
	cluster_ca_clear(&ca);
	return rc;
}

static int found(struct node *node, const Fl__SwarmInitRequest *request, struct error *error)
{
	char cluster[ID_SIZE], id[ID_SIZE];
	struct cluster_ca ca = {0};
	struct unlock_key unlock;
	struct transaction *founding = NULL;
	Fl__NodeDescription *description = node_describe(node);
	uint64_t raft_id = 0;
	struct founding_options options = {
	    .cluster_id = cluster,
	    .node_id = id,
	    .ca = &ca,
	    .request = request,
	    .description = description,
	    .address = node->record.addresses.host,
	    .manager_addr = node->record.addresses.advertise,
	    .random = id_random_system,
	    .now = clock_wall_ns(),
	};
	int rc = description ? 0 : -ENOMEM;

	if (!rc)
		rc = id_generate(id_random_system, NULL, cluster);
	if (!rc)
		rc = id_generate(id_random_system, NULL, id);
	while (!rc && !raft_id)
		rc = id_random_system(NULL, &raft_id, sizeof(raft_id));
	options.raft_id = raft_id;
	if (!rc)
		rc = founding_create_ca(request, time(NULL), id_random_system, NULL, &ca, error);
	if (!rc && founding_is_locked(request)) {
		rc = unlock_key_generate(id_random_system, NULL, &unlock);
		options.unlock = &unlock;
	}
	if (!rc)
		rc = founding_make(&options, &founding, error);
	if (!rc)
		rc = certify(node, &ca,
			     &(struct signer_order){.cluster = cluster,
						    .node = id,
						    .role = NODE_MANAGER,
						    .raft_id = raft_id,
						    .now_s = time(NULL),
						    .life_s = certificate_life_s(request->spec)},
			     error);
	if (!rc) {
		rc = node_enter(node, founding, NULL, false, error);
		if (rc)
			node_leave(node);
	}
	transaction_free(founding);
	cluster_ca_clear(&ca);
	if (description)
		fl__node_description__free_unpacked(description, NULL);
	return rc;
}

/* This manager alone goes on with what it has: the others are lost for good. */
static int force(struct node *node, struct error *error)
{
	int rc;

	if (!node->certificates->certificate)
		return error_set(error, -EBADMSG, "%s; restore this manager's backup first", node->engine.failure.message);
	rc = certificates_check(node->certificates, time(NULL), true, &node->who, error);
	if (!rc && node->who.role != NODE_MANAGER)
		rc = error_set(
		    error, -EPERM,
		    "This node is not a swarm manager: --force-new-cluster needs what a manager "
		    "has on its disk.");
	if (rc)
		return rc;
	node->forces = node->enters = true;
	node_withdraw(node, false);
	if (!node->manager_closing)
		node_manager_gone(node);
	return 0;
}

/* Certificates that begin in the past would have ended when the clock is put right. The program is younger than any
 * time that its machine can truthfully tell; a day is for clocks in local time. */
static int check_clock(struct error *error)
{
	enum { DAY_S = 24 * 60 * 60 };
	const time_t now = time(NULL);
	char says[32], built[32];
	struct stat program;
	struct tm parts;

	if (stat("/proc/self/exe", &program) || now + DAY_S >= program.st_mtime)
		return 0;
	strftime(says, sizeof(says), "%F", gmtime_r(&now, &parts));
	strftime(built, sizeof(built), "%F", gmtime_r(&program.st_mtime, &parts));
	return error_set(error, -EINVAL,
			   "the machine's clock says %s, but fairleadd was built on %s: put the clock right "
			   "first, or the swarm's certificates would soon be expired",
			   says, built);
}

static void swarm_init(void *context, const Fl__SwarmInitRequest *request, engine_done *done,
		       void *done_context)
{
	struct node *node = context;
	const bool forced = request->force_new_cluster && node->engine.state != API_SWARM_INACTIVE;
	struct error error = {0};
	struct node_addresses addresses;
	int rc = 0;

	if (!begin(node, NODE_WISH_INIT, done, done_context))
		return;
	if (node->engine.state != API_SWARM_INACTIVE && !forced) {
		node_answer(node, 503, already);
		return;
	}
	rc = check_clock(&error);
	/* Who goes on has its addresses, unless it is told others. */
	if (!rc && (!forced || (request->advertise_addr && *request->advertise_addr))) {
		rc = addresses_resolve(request->listen_addr, request->advertise_addr,
				       request->data_path_addr, NULL, &addresses, &error);
		if (!rc)
			node->record.addresses = addresses;
	}
	if (!rc)
		rc = forced ? force(node, &error) : found(node, request, &error);
	if (rc)
		node_answer(node, rc == -EINVAL ? 400 : 500,
			    *error.message ? error.message : strerror(-rc));
	else
		uv_timer_start(&node->request.timer, too_late, NODE_JOIN_TIMEOUT_MS, 0);
	node_check_request(node);
}

/* -- join -------------------------------------------------------------------------------------- */

static void joined(void *context, const struct error *error, const Fl__CertificateReply *reply)
{
	struct node *node = context;
	struct error own = {0};

	node->joining = NULL;
	if (error->code) {
		say(LOG_WARN, "this node has not joined a swarm: %s", error->message);
		node->engine.state = API_SWARM_INACTIVE;
		refuse(node, error->code == -EINVAL || error->code == -EACCES ? 400 : 500,
		       error);
		return;
	}
	if (node_enter(node, NULL, reply, false, &own)) {
		refuse(node, 500, &own);
		node_leave(node);
		return;
	}
	node_check_request(node);
}

static void note_managers(struct node *node, const Fl__SwarmJoinRequest *request)
{
	node->record.manager_count = 0;
	for (size_t i = 0; i < request->n_remote_addrs && i < NODE_MANAGERS_MAX; i++) {
		const char *address = request->remote_addrs[i], *colon = strrchr(address, ':');
		struct ip_address bare;

		if (ip_address_parse(address, &bare))
			snprintf(node->record.managers[i], NODE_ADDRESS_SIZE, "%s", ip_endpoint_text(bare, ADDRESSES_PORT).text);
		else
			snprintf(node->record.managers[i], NODE_ADDRESS_SIZE, "%s%s", address,
				 colon && !strchr(colon, ']') ? "" : ":2377");
		node->record.manager_count++;
	}
}

static int start_joining(struct node *node, const Fl__SwarmJoinRequest *request,
			 struct error *error)
{
	Fl__NodeDescription *description = node_describe(node);
	const char *managers[NODE_MANAGERS_MAX];
	char raft[NODE_ADDRESS_SIZE];
	int rc;

	if (!description)
		return error_set(error, -ENOMEM, "out of memory");
	node_member_address(node, raft);
	for (unsigned int i = 0; i < node->record.manager_count; i++)
		managers[i] = node->record.managers[i];
	rc = joining_start(&(struct joining_options){.loop = node->loop,
						     .certificates = node->certificates,
						     .managers = managers,
						     .manager_count = node->record.manager_count,
						     .token = request->join_token,
						     .timeout_ms = NODE_JOIN_PERSISTS_MS,
						     .description = description,
						     .availability = request->availability,
						     .addr = node->record.addresses.advertise,
						     .raft_addr = raft},
			   joined, node, &node->joining);
	fl__node_description__free_unpacked(description, NULL);
	return rc ? error_set(error, rc, "cannot begin to join: %s", strerror(-rc)) : 0;
}

/* manager: whom it dials first; NULL: not known. */
static void join(struct node *node, const Fl__SwarmJoinRequest *request,
		 const struct sockaddr *manager)
{
	struct error error = {0};
	int rc =
	    addresses_resolve(request->listen_addr, request->advertise_addr,
			      request->data_path_addr, manager, &node->record.addresses, &error);

	if (!rc)
		rc = start_joining(node, request, &error);
	if (!rc)
		return;
	node->engine.state = API_SWARM_INACTIVE;
	refuse(node, rc == -EINVAL ? 400 : 500, &error);
}

static void looked_up(void *context, int err, const struct sockaddr *manager)
{
	struct node *node = context;
	Fl__SwarmJoinRequest *request = node->wish;

	node->lookup = NULL;
	node->wish = NULL;
	join(node, request, err ? NULL : manager);
	fl__swarm_join_request__free_unpacked(request, NULL);
}

/* It is asked for by its name, and this machine may have several addresses. */
static bool look_up(struct node *node, const Fl__SwarmJoinRequest *request,
		    const struct address *manager)
{
	node->wish = message_copy(&request->base);
	if (node->wish && !lookup_start(node->loop, manager, 0, looked_up, node, &node->lookup))
		return true;
	fl__swarm_join_request__free_unpacked(node->wish, NULL);
	node->wish = NULL;
	return false;
}

static void swarm_join(void *context, const Fl__SwarmJoinRequest *request, engine_done *done,
		       void *done_context)
{
	struct node *node = context;
	struct address manager;
	bool known;

	if (!begin(node, NODE_WISH_JOIN, done, done_context))
		return;
	if (node->engine.state != API_SWARM_INACTIVE) {
		node_answer(node, 503, already);
		return;
	}
	if (!request->n_remote_addrs) {
		node_answer(node, 400, "at least 1 RemoteAddr is required to join");
		return;
	}
	node->engine.state = API_SWARM_PENDING;
	uv_timer_start(&node->request.timer, too_late, NODE_JOIN_TIMEOUT_MS, 0);
	note_managers(node, request);
	known = !raft_address_parse(node->record.managers[0], &manager);
	if (known && !manager.numeric && look_up(node, request, &manager))
		return;
	join(node, request,
	     known && manager.numeric ? (const struct sockaddr *)&manager.sockaddr : NULL);
}

/* -- leave, unlock ----------------------------------------------------------------------------- */

void node_leave(struct node *node)
{
	node->erases = true;
	node_withdraw(node, true);
	node_forget(node);
	if (!node->manager_closing)
		node_manager_gone(node);
}

/* Whoever waits for it is told, before somebody else can. */
static void give_up_joining(struct node *node)
{
	const struct node_request request = node->request;

	node->request.done = NULL;
	uv_timer_stop(&node->request.timer);
	if (request.done)
		request.done(request.context, 503,
			     "This node left the swarm before it had joined.");
}

static void swarm_leave(void *context, bool forced, engine_done *done, void *done_context)
{
	struct node *node = context;
	struct error error = {0};

	if (node->engine.state == API_SWARM_PENDING)
		give_up_joining(node);
	if (!begin(node, NODE_WISH_LEAVE, done, done_context))
		return;
	if (node->engine.state == API_SWARM_INACTIVE) {
		node_answer(node, 503, "This node is not part of a swarm");
		return;
	}
	if (!forced && node->engine.state == API_SWARM_FAILED) {
		node_answer(node, 503,
			    "This node cannot open its swarm state, and leaving erases it. Use `--force` to leave anyway.");
		return;
	}
	if (!forced && node->engine.membership &&
	    membership_may_leave(node->engine.membership, node->who.node, &error)) {
		refuse(node, 503, &error);
		return;
	}
	say(LOG_INFO, "leaving the swarm");
	node_leave(node);
	node_check_request(node);
}

static void swarm_unlock(void *context, const char *text, engine_done *done, void *done_context)
{
	struct node *node = context;
	struct error error = {0};
	struct unlock_key key;
	int rc;

	if (!begin(node, NODE_WISH_JOIN, done, done_context))
		return;
	if (node->engine.state != API_SWARM_LOCKED) {
		node_answer(node, 409, "swarm is not locked");
		return;
	}
	rc = unlock_key_parse(text, &key, &error);
	if (!rc)
		rc = certificates_load(node->certificates, &key, &error);
	if (!rc) {
		rc = node_enter(node, NULL, NULL, false, &error);
		if (rc)
			node_fall_back(node, &error);
	}
	if (!rc)
		node_answer(node, 200, "");
	else
		refuse(node, rc == -EINVAL ? 400 : rc == -EKEYREJECTED ? 401 : 500, &error);
}

static void each_network(void *context, void (*visit)(void *context, const Fl__Network *network),
			 void *visit_context)
{
	struct node *node = context;

	worker_each_network(node->worker, visit, visit_context);
}

static json_t *bridge_containers(void *context, bool gateway)
{
	const struct node *node = context;

	return container_networks_bridge(node->worker, gateway);
}

static json_t *network_containers(void *context, const char *network_id)
{
	return container_networks_on(((const struct node *)context)->worker, network_id);
}

const struct engine_ops node_swarm_ops = {
    .init = swarm_init,
    .join = swarm_join,
    .leave = swarm_leave,
    .unlock = swarm_unlock,
    .each_network = each_network,
    .check_task = node_check_task,
    .check_servers = balancer_check_servers,
    .describe_change = balancer_describe_change,
    .check_template = template_check,
    .bridge_containers = bridge_containers,
    .network_containers = network_containers,
};
