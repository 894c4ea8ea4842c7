/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/this_node.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "control/base/nanoseconds.h"
#include "control/base/rooted.h"
#include "control/ca/renewal.h"
#include "control/manager/memory_trim.h"
#include "raft/transport/lookup.h"

static int64_t now_s(void)
{
	return (int64_t)time(NULL);
}

static bool is_in_force(const struct node *node)
{
	const int64_t now = now_s();

	return now >= node->who.not_before_s && now < node->who.not_after_s;
}

static uint32_t random_bits(void)
{
	uint32_t bits = 0;

	id_random_system(NULL, &bits, sizeof(bits));
	return bits;
}

static void rested(uv_timer_t *timer)
{
	memory_trim(timer->loop);
}

/* -- being in a cluster ------------------------------------------------------------------------ */

void node_remove_log(const struct node *node)
{
	const int state = open(node->settings->state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int rc = state < 0 ? -errno : tree_delete(state, "raft");

	if (state >= 0)
		close(state);
	if (rc)
		say(LOG_WARN, "what is left of the manager in %s/raft could not be removed: %s",
		    node->settings->state_dir, strerror(-rc));
}

static void renewal_due(uv_timer_t *timer)
{
	node_renew(timer->data);
}

/* The machine's clock may be set, or it may sleep, and the loop's does not know: whichever comes
 * first counts. */
static void look_at_clocks(uv_timer_t *timer)
{
	struct node *node = timer->data;
	const uint64_t now_ms = uv_now(node->loop);

	if (!is_in_force(node) || now_s() >= node->renewal_at_s || now_ms >= node->renewal_at_ms)
		node_renew(node);
	else
		uv_timer_start(timer, look_at_clocks,
			       node->renewal_at_ms - now_ms < NODE_CLOCK_MS
				   ? node->renewal_at_ms - now_ms
				   : NODE_CLOCK_MS,
			       0);
}

static void schedule_renewal(struct node *node)
{
	const int64_t now = now_s();

	node->renewal_at_s =
	    renewal_moment(node->who.not_before_s, node->who.not_after_s, now, random_bits());
	node->renewal_at_ms = uv_now(node->loop) + (uint64_t)(node->renewal_at_s - now) * 1000;
	uv_timer_start(&node->renewal, look_at_clocks, 0, 0);
}

/* any_time: its certificate may be out of force, for a manager that is to sign itself another one.
 */
static int take_identity(struct node *node, bool any_time, struct error *problem)
{
	const struct certificates *c = node->certificates;
	struct link_identity *identity = NULL;
	int rc = certificates_check(c, now_s(), any_time, &node->who, problem);

	if (!rc)
		rc = link_identity_new(c->trust, c->certificate, c->file.key, &identity, problem);
	if (rc)
		return rc;
	link_identity_release(node->identity);
	node->identity = identity;
	snprintf(node->engine.node_id, sizeof(node->engine.node_id), "%.25s", node->who.node);
	snprintf(node->engine.address, sizeof(node->engine.address), "%.63s",
		 node->record.addresses.host);
	schedule_renewal(node);
	return 0;
}

/* Managers are told by the next certificate where this one is: it asks for one at once. */
static bool follow_address(struct node *node)
{
	struct node_addresses *addresses = &node->record.addresses;
	struct address manager;

	for (unsigned int i = 0; i < node->record.manager_count; i++)
		if (strcmp(node->record.managers[i], addresses->advertise) &&
		    !raft_address_parse(node->record.managers[i], &manager) && manager.numeric)
			return addresses_follow(addresses, (struct sockaddr *)&manager.sockaddr);
	return addresses_follow(addresses, NULL);
}

int node_enter(struct node *node, const struct transaction *founding,
	       const Fl__CertificateReply *known, bool force, struct error *problem)
{
	int rc;

	node->moved |= follow_address(node) || force;
	rc = take_identity(node, force, problem);
	if (!rc && node->who.role == NODE_MANAGER)
		rc = node_manager_start(node, founding, known, force, problem);
	else if (!rc) /* of a manager that it was, and that was killed before it was done */
		node_remove_log(node);
	/* The session first: it takes what the worker reports of the tasks that it has. */
	if (!rc) {
		node_close_session(node, false); /* that of a fallback */
		rc = node_open_session(node);
	}
	if (!rc)
		rc = node_serve(node, node->who.node);
	if (rc) {
		if (!*problem->message)
			error_set(problem, rc, "%s", strerror(-rc));
		problem->code = rc;
		return rc;
	}
	memcpy(node->record.id, node->engine.node_id, sizeof(node->record.id));
	node->engine.state = node->engine.manager ? API_SWARM_MANAGER : API_SWARM_WORKER;
	if (!node->record.gateway_created)
		node->record.gateway_created = now_s() * NS_PER_S;
	node->engine.gateway_created = node->record.gateway_created;
	node_save_record(node);
	uv_timer_start(&node->rest, rested, NODE_REST_MS, 0);
	if (node->moved)
		uv_timer_start(&node->renewal, renewal_due, 0, 0);
	node->moved = false;
	say(LOG_INFO, "node %s of swarm %s, a %s", node->who.node, node->who.cluster,
	    node->engine.manager ? "manager" : "worker");
	return 0;
}

void node_withdraw(struct node *node, bool orderly)
{
	if (node->joining)
		joining_cancel(node->joining);
	node->joining = NULL;
	lookup_cancel(node->lookup);
	node->lookup = NULL;
	fl__swarm_join_request__free_unpacked(node->wish, NULL);
	node->wish = NULL;
	uv_timer_stop(&node->renewal);
	uv_timer_stop(&node->fallback);
	node_close_session(node, orderly);
	node_manager_stop(node);
	node->engine.state = API_SWARM_INACTIVE;
}

void node_forget(struct node *node)
{
	const int64_t gateway = node->record.gateway_created;
	struct error problem;

	worker_set_node(node->worker, NULL, node->engine.hostname, (struct in_addr){0},
			(struct in_addr){0});
	if (certificates_remove(node->certificates, &problem))
		say(LOG_ERROR, "%s", problem.message);
	attachments_set_leader(node->attachments, ATTACHMENTS_NO_SWARM);
	link_identity_release(node->identity);
	node->identity = NULL;
	node->serves = node->moved = false;
	node_note_lack_of_mesh(node, false);
	node->who = (struct node_identity){0};
	*node->engine.node_id = *node->engine.address = 0;
	node->record = (struct node_record){.gateway_created = gateway};
	node_save_record(node);
}

/* -- another certificate ----------------------------------------------------------------------- */

/* A rotation of the root waits to hear of a new certificate. */
void node_describe_again(struct node *node)
{
	Fl__NodeDescription *description = node_describe(node);

	if (!description || session_describe(node->session, description))
		say(LOG_WARN, "the leader could not be told what has changed on this node");
	if (description)
		fl__node_description__free_unpacked(description, NULL);
}

/* The same node with other certificates, its own or those that it trusts. */
static void show_identity(struct node *node)
{
	session_set_identity(node->session, node->identity);
	node_manager_identity(node);
	node_describe_again(node);
}

void node_take_trust(struct node *node, const ProtobufCBinaryData *trust)
{
	const struct pem pem = {(const char *)trust->data, trust->len};
	const char *known = node->certificates->trust;
	struct error problem;

	if (strlen(known) == pem.size && !memcmp(known, pem.text, pem.size))
		return;
	if (certificates_set_trust(node->certificates, pem, now_s(), &problem) ||
	    take_identity(node, false, &problem))
		say(LOG_WARN, "the cluster's new roots were not taken: %s", problem.message);
	else
		show_identity(node);
}

static void renewed(void *context, const struct error *problem, const Fl__CertificateReply *reply)
{
	struct node *node = context;
	const struct node_identity before = node->who;
	struct error own = {0};

	node->joining = NULL;
	if (problem->code) {
		const uint32_t wait = renewal_retry_ms(++node->renewal_failures, random_bits());

		say(LOG_WARN, "the node's certificate was not renewed, next try in %u s: %s",
		    wait / 1000, problem->message);
		uv_timer_start(&node->renewal, renewal_due, wait, 0);
		return;
	}
	node->renewal_failures = 0;
	if (take_identity(node, false, &own)) {
		say(LOG_ERROR, "%s", own.message);
		return;
	}
	if (node->who.role == before.role && node->who.raft_id == before.raft_id) {
		show_identity(node);
		return;
	}
	/* Another role: the same node begins anew as what it is now. Its tasks do not notice. */
	say(LOG_INFO, "this node is to be a %s",
	    node->who.role == NODE_MANAGER ? "manager" : "worker");
	node->enters = true;
	node->erases = before.role == NODE_MANAGER;
	node->known = message_copy(&reply->base);
	node_withdraw(node, false);
	if (!node->manager_closing)
		node_manager_gone(node);
}

static void handle_closed(uv_handle_t *handle)
{
	struct node *node = handle->data;

	if (!--node->closing_parts)
		node->closed(node->closed_context);
}

static void close_rest(struct node *node)
{
	if (node->manager_closing)
		return;
	node->closing_parts = 4;
	attachments_free(node->attachments);
	own_addresses_close(node->own);
	node->own = NULL;
	uv_close((uv_handle_t *)&node->renewal, handle_closed);
	uv_close((uv_handle_t *)&node->fallback, handle_closed);
	uv_close((uv_handle_t *)&node->rest, handle_closed);
	uv_close((uv_handle_t *)&node->request.timer, handle_closed);
}

/* The ways that had to wait for the manager's end. */
void node_manager_gone(struct node *node)
{
	struct error problem = {0};

	if (node->erases)
		node_remove_log(node);
	node->erases = false;
	if (node->enters && !node->closing &&
	    node_enter(node, NULL, node->known, node->forces, &problem)) {
		node_fall_back(node, &problem);
		node_answer(node, 500, problem.message);
	}
	node->enters = node->forces = false;
	fl__certificate_reply__free_unpacked(node->known, NULL);
	node->known = NULL;
	node_check_request(node);
	if (node->closing)
		close_rest(node);
}

static bool is_alone(const struct node *node)
{
	struct raft_status status;

	if (!node->engine.manager)
		return false;
	raft_node_get_status(manager_raft(node->engine.manager), &status);
	return status.members.count == 1;
}

/* Nobody would talk to it, but it has the root's key: after --force-new-cluster, or when the clock
 * was far off and is right again. */
static void renew_alone(struct node *node)
{
	struct error problem;

	if (!manager_leads(node->engine.manager)) {
		uv_timer_start(&node->renewal, renewal_due, NODE_LEAD_WAIT_MS, 0);
	} else if (node_certify_again(node, &problem) || take_identity(node, false, &problem)) {
		say(LOG_ERROR, "%s", problem.message);
		uv_timer_start(&node->renewal, renewal_due, NODE_REST_MS, 0);
	} else {
		show_identity(node);
	}
}

void node_renew(struct node *node)
{
	const char *managers[NODE_MANAGERS_MAX + 1], *own = node->record.addresses.advertise;
	char raft[NODE_ADDRESS_SIZE], here[ADDRESSES_TEXT];
	size_t count = 0;

	if (node->joining || !node->session)
		return;
	if (!is_in_force(node) && is_alone(node)) {
		renew_alone(node);
		return;
	}
	for (unsigned int i = 0; i < node->record.manager_count; i++)
		if (strcmp(node->record.managers[i], own))
			managers[count++] = node->record.managers[i];
	/* Who is to be a manager no more is let down by itself, and that takes its time. */
	addresses_here(&node->record.addresses, here);
	if (node->engine.manager)
		managers[count++] = here;
	node_member_address(node, raft);
	if (joining_start(&(struct joining_options){.loop = node->loop,
						    .certificates = node->certificates,
						    .managers = managers,
						    .manager_count = count,
						    .addr = node->record.addresses.advertise,
						    .raft_addr = raft},
			  renewed, node, &node->joining))
		uv_timer_start(&node->renewal, renewal_due, 1000, 0);
}

/* -- opening and closing ----------------------------------------------------------------------- */

static void init_engine(struct node *node)
{
	static char hostname[256];

	gethostname(hostname, sizeof(hostname) - 1);
	node->engine = (struct engine){
	    .loop = node->loop,
	    .json = json_map_new(),
	    .ops = &node_swarm_ops,
	    .node = node,
	    .events = event_hub_new(),
	    .hostname = hostname,
	    .started = now_s() * NS_PER_S,
	    .gateway_created = node->record.gateway_created,
	};
}

static void addresses_changed(void *context)
{
	node_use_addresses(context);
}

static void addresses6_changed(void *context)
{
	node_use_addresses6(context);
}

static void addresses_told(void *context)
{
	struct node *node = context;

	node_tell_addresses(node);
	if (node->session)
		node_describe_again(node);
}

int node_open(const struct settings *settings, uv_loop_t *loop, struct worker *worker,
	      struct node **out, struct error *error)
{
	struct node *node = calloc(1, sizeof(*node));
	struct error problem = {0};
	int rc;

	if (!node)
		return error_set(error, -ENOMEM, "out of memory");
	node->settings = settings;
	node->loop = loop;
	node->worker = worker;
	list_init(&node->log_wishes);
	if (node_record_read(settings->state_dir, &node->record, error) == -EBADMSG)
		say(LOG_WARN, "%s", error->message);
	init_engine(node);
	if (!node->engine.json || !node->engine.events) {
		free(node);
		return error_set(error, -ENOMEM, "out of memory");
	}
	rc = attachments_new(
	    &(struct attachments_options){
		.loop = loop, .changed = node_tell_attachments, .said = said_line, .context = node},
	    &node->attachments);
	if (rc) {
		free(node);
		return error_set(error, rc, "out of memory");
	}
	uv_timer_init(loop, &node->renewal);
	uv_timer_init(loop, &node->rest);
	uv_timer_init(loop, &node->request.timer);
	uv_timer_init(loop, &node->fallback);
	node->fallback.data = node->renewal.data = node->rest.data = node->request.timer.data = node;
	uv_timer_start(&node->rest, rested, NODE_REST_MS, 0);
	rc = own_addresses_open(
	    loop, &(struct own_addresses_events){addresses_changed, addresses_told, node, addresses6_changed},
	    &node->own);
	if (rc)
		say(LOG_WARN,
		    "this node's addresses cannot be read: published ports answer on the one that "
		    "it "
		    "advertises alone: %s",
		    strerror(-rc));
	rc = certificates_open(settings->state_dir, id_random_system, NULL, &node->certificates,
			       &problem);
	if (!rc)
		node_resume(node);
	node_note_lack_of_mesh(node, node->serves && !worker_mesh(worker));
	*out = node;
	return rc ? error_set(error, rc, "%s", problem.message) : 0;
}

void node_close(struct node *node, void (*closed)(void *context), void *context)
{
	node->closing = true;
	node->closed = closed;
	node->closed_context = context;
	node_withdraw(node, false);
	close_rest(node);
}

void node_free(struct node *node)
{
	certificates_close(node->certificates);
	link_identity_release(node->identity);
	json_map_free((struct json_map *)node->engine.json);
	event_hub_free(node->engine.events);
	cluster_counters_release(&node->counters);
	free(node);
}
