/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Nodes on one loop, with real certificates, files and sockets on loopback: who joins, becomes a
 * manager, is one no more. What a daemon does when its session says so, the tests do by hand.
 */
#include "control/membership/membership.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "control/membership/founding.h"
#include "control/membership/internal.h"
#include "control/membership/joining.h"
#include "raft/transport/transport.h"
#include "tests/unit/control/link/bed.h"
#include "tests/unit/raft/transport/loopback.h"

enum { HOSTS = 4 };

static uv_loop_t loop;
static struct cluster_ca ca;
static char folder[64], cluster_id[ID_SIZE];

struct host {
	char state[96], address[32], raft_address[32];
	struct certificates *certificates;
	struct node_identity who;
	struct link_identity *identity;
	struct manager *manager; /* NULL: a worker, or dead */
	struct membership *membership;
	struct link_listener *listener;
	bool closed;

	struct joining *joining;
	unsigned int answers;
	struct error error;
	struct raft_members known;
	uint64_t removed; /* the last that it was told of */
};
static struct host hosts[HOSTS];
#define FOUNDER (&hosts[0])

/* -- what a daemon does ------------------------------------------------------------------------ */

static void has_failed(void *context, int code, const char *why)
{
	(void)context;
	fail_msg("%d: %s", code, why);
}

static void has_said(void *context, const char *line)
{
	if (getenv("VERBOSE"))
		fprintf(stderr, "%ld: %s\n", (struct host *)context - hosts, line);
}

static void received(void *context, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct host *host = context;

	if (kind == FL__KIND__PROPOSE)
		manager_take(host->manager, link, call, bytes, size);
	else
		membership_take(host->membership, link, kind, call, bytes, size);
}

static void link_gone(void *context, struct link *link, int code, const char *why)
{
	struct host *host = context;

	(void)code, (void)why;
	if (!host->manager)
		return;
	membership_gone(host->membership, link);
	manager_gone(host->manager, link);
}

static void accepted(void *context, struct link *link)
{
	(void)context, (void)link;
}

static void take_identity(struct host *host)
{
	const struct certificates *c = host->certificates;

	link_identity_release(host->identity);
	assert_int_equal(certificates_check(c, time(NULL), false, &host->who, NULL), 0);
	assert_int_equal(
	    link_identity_new(c->trust, c->certificate, c->file.key, &host->identity, NULL), 0);
}

static void open_manager(struct host *host, const struct transaction *founding)
{
	const struct manager_options options = {
	    .loop = &loop,
	    .state = host->state,
	    .raft_listen = host->raft_address,
	    .raft_advertise = host->raft_address,
	    .certificates = host->certificates,
	    .node_id = host->who.node,
	    .identity = host->identity,
	    .founding = founding,
	    .known = host->known.count ? &host->known : NULL,
	    .failed = has_failed,
	    .said = has_said,
	    .context = host,
	};
	struct error error = {0};

	host->closed = false;
	if (manager_open(&options, &host->manager, &error))
		fail_msg("%s", error.message);
	assert_int_equal(membership_open(&(struct membership_options){.loop = &loop,
								      .manager = host->manager,
								      .node_id = host->who.node,
								      .said = has_said,
								      .context = host},
					 &host->membership),
			 0);
	if (link_listen(&(struct link_listener_options){.loop = &loop,
							.address = host->address,
							.identity = host->identity,
							.events = {.received = received,
								   .closed = link_gone},
							.accepted = accepted,
							.said = has_said,
							.context = host},
			&host->listener, &error))
		fail_msg("%s", error.message);
}

static void was_closed(void *context)
{
	((struct host *)context)->closed = true;
}

static void close_manager(struct host *host)
{
	if (!host->manager)
		return;
	link_listener_close(host->listener);
	membership_close(host->membership);
	manager_close(host->manager, was_closed, host);
	host->manager = NULL;
	host->membership = NULL;
	link_bed_wait(&loop, host->closed);
}

static void answered(void *context, const struct error *error,
		     const Fl__CertificateReply *reply)
{
	struct host *host = context;

	host->joining = NULL;
	host->answers++;
	host->error = *error;
	assert_int_equal(!error->code, reply != NULL);
	host->known = (struct raft_members){0};
	if (reply && reply->n_removed_managers)
		host->removed = reply->removed_managers[reply->n_removed_managers - 1];
	for (size_t i = 0; reply && i < reply->n_managers; i++) {
		struct raft_member *member = &host->known.member[host->known.count++];

		member->id = reply->managers[i]->raft_id;
		member->role = RAFT_VOTER;
		strcpy(member->address, reply->managers[i]->raft_addr);
		if (i && member[-1].id > member->id) { /* they come by node, not by member */
			const struct raft_member other = member[-1];

			member[-1] = *member;
			*member = other;
		}
	}
}

/* token NULL: a renewal. */
static void ask_at(struct host *host, const char *address, const char *token, uint32_t timeout_ms)
{
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	char name[] = "host0";
	const struct joining_options options = {
	    .loop = &loop,
	    .certificates = host->certificates,
	    .managers = &address,
	    .manager_count = 1,
	    .token = token,
	    .description = token ? &description : NULL,
	    .addr = host->address,
	    .raft_addr = host->raft_address,
	    .timeout_ms = timeout_ms,
	};
	const unsigned int before = host->answers;

	name[4] = (char)('0' + (host - hosts));
	description.hostname = name;
	assert_int_equal(joining_start(&options, answered, host, &host->joining), 0);
	assert_int_equal(host->answers, before);
	link_bed_wait(&loop, host->answers > before);
}

static void enter(struct host *host, const char *token)
{
	ask_at(host, FOUNDER->address, token, 0);
	if (host->error.code)
		fail_msg("%s", host->error.message);
	take_identity(host);
}

static const Fl__Node *node_at(const struct host *where, const struct host *host)
{
	return store_get(manager_view(where->manager), STORE_NODE, host->who.node);
}
#define node_of(host) node_at(FOUNDER, host)

static bool is(const struct host *where, const struct host *host,
	       Fl__ManagerStatus__Reachability reachability)
{
	const Fl__Node *node = node_at(where, host);

	return node && node->role == FL__NODE_SPEC__ROLE__MANAGER && node->manager_status &&
	       node->manager_status->reachability == reachability;
}
#define REACHABLE   FL__MANAGER_STATUS__REACHABILITY__REACHABLE
#define UNREACHABLE FL__MANAGER_STATUS__REACHABILITY__UNREACHABLE

static void enter_manager(struct host *host)
{
	enter(host, ca.manager_token);
	assert_int_equal(host->who.role, NODE_MANAGER);
	open_manager(host, NULL);
	link_bed_wait(&loop, is(FOUNDER, host, REACHABLE));
}

/* -- a user's wishes --------------------------------------------------------------------------- */

static unsigned int written;
static void was_written(void *context, const struct manager_outcome *outcome)
{
	(void)context;
	assert_int_equal(outcome->err, 0);
	assert_int_equal(outcome->outcomes[0], STORE_DONE);
	written++;
}

static void want(const struct host *where, const struct host *host, Fl__NodeSpec__Role role)
{
	struct transaction *transaction = transaction_new(manager_now(where->manager), false);
	Fl__Node update = *node_at(where, host);
	Fl__NodeSpec spec = *update.spec;
	const unsigned int before = written;

	spec.role = role;
	update.spec = &spec;
	assert_int_equal(transaction_update(transaction, &update.base), 0);
	manager_propose(where->manager, transaction, was_written, NULL);
	transaction_free(transaction);
	link_bed_wait(&loop, written > before);
}

/* -- setup ------------------------------------------------------------------------------------- */

static void found(void)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	struct host *host = FOUNDER;
	struct transaction *founding;
	char *csr, *certificate, *trust = cluster_ca_trust(&ca);
	struct signer_order order = {.cluster = cluster_id,
				     .node = "founder",
				     .role = NODE_MANAGER,
				     .raft_id = 0xf0,
				     .now_s = time(NULL),
				     .life_s = CA_NODE_LIFE_S};
	struct signer *signer;

	assert_int_equal(certificates_request(host->certificates, &csr, NULL), 0);
	assert_int_equal(cluster_ca_signer(&ca, &signer, NULL), 0);
	assert_int_equal(signer_issue(signer, pem_of(csr), &order, &certificate, NULL), 0);
	assert_int_equal(certificates_install(host->certificates, pem_of(trust),
					      pem_of(certificate), time(NULL), NULL, NULL),
			 0);
	signer_free(signer);
	free(csr);
	free(certificate);
	free(trust);
	take_identity(host);
	assert_int_equal(founding_make(&(struct founding_options){.cluster_id = cluster_id,
								  .node_id = "founder",
								  .raft_id = 0xf0,
								  .ca = &ca,
								  .request = &request,
								  .description = &description,
								  .address = "127.0.0.1",
								  .manager_addr = host->address,
								  .random = id_random_system,
								  .now = 1000},
				       &founding, NULL),
			 0);
	open_manager(host, founding);
	transaction_free(founding);
	link_bed_wait(&loop, manager_leads(host->manager));
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/membership-test-XXXXXX");
	if (!mkdtemp(folder) || uv_loop_init(&loop) ||
	    id_generate(id_random_system, NULL, cluster_id))
		return -1;
	ca = link_bed_authority();
	for (int i = 0; i < HOSTS; i++) {
		struct host *host = &hosts[i];

		*host = (struct host){0};
		snprintf(host->state, sizeof(host->state), "%s/%d", folder, i);
		snprintf(host->address, sizeof(host->address), "127.0.0.1:%u",
			 loopback_free_port());
		snprintf(host->raft_address, sizeof(host->raft_address), "127.0.0.1:%u",
			 loopback_free_port());
		if (mkdir(host->state, 0700) || certificates_open(host->state, id_random_system,
								  NULL, &host->certificates, NULL))
			return -1;
	}
	found();
	return 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	for (int i = HOSTS; i--;) {
		joining_cancel(hosts[i].joining);
		close_manager(&hosts[i]);
		link_identity_release(hosts[i].identity);
		certificates_close(hosts[i].certificates);
	}
	uv_run(&loop, UV_RUN_DEFAULT);
	cluster_ca_clear(&ca);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return uv_loop_close(&loop) || system(command);
}

/* -- joining ----------------------------------------------------------------------------------- */

static void a_worker_joins(void **state)
{
	struct cluster_ca other = link_bed_authority();
	struct joining_tls_info info;
	struct certificates mixed;
	const Fl__Node *node;

	(void)state;
	enter(&hosts[1], ca.worker_token);
	assert_int_equal(hosts[1].who.role, NODE_WORKER);
	assert_string_equal(hosts[1].who.cluster, cluster_id);
	node = node_of(&hosts[1]);
	assert_non_null(node);
	assert_string_equal(node->description->hostname, "host1");
	assert_string_equal(node->status->addr, "127.0.0.1");
	assert_int_equal(node->membership, FL__NODE__MEMBERSHIP__ACCEPTED);
	assert_null(node->manager_status);
	assert_int_equal(joining_read_tls_info(hosts[1].certificates, &info), 0);
	assert_string_equal(info.info.trust_root, ca.root.certificate);
	mixed = *hosts[1].certificates;
	mixed.trust = other.root.certificate;
	assert_int_not_equal(joining_read_tls_info(&mixed, &info), 0);
	cluster_ca_clear(&other);

	ask_at(&hosts[1], FOUNDER->address, NULL, 0); /* and renews */
	assert_int_equal(hosts[1].error.code, 0);
	assert_int_equal(store_count(manager_view(FOUNDER->manager), STORE_NODE), 2);
}

static void refused(const char *address, const char *token, int code, const char *why)
{
	ask_at(&hosts[1], address, token, 1000);
	assert_int_equal(hosts[1].error.code, code);
	assert_string_equal(hosts[1].error.message, why);
	assert_int_equal(store_count(manager_view(FOUNDER->manager), STORE_NODE), 1);
}

static void who_is_not_let_in(void **state)
{
	struct cluster_ca other = link_bed_authority(), same = {0};
	char why[256], address[32];
	uint8_t digest[ROOT_CA_DIGEST_SIZE];

	(void)state;
	refused(FOUNDER->address, "SWMTKN-1-no", -EINVAL, "invalid join token");
	cluster_ca_copy(&ca, &same);
	assert_int_equal(cluster_ca_rotate_tokens(&same, true, true, link_bed_random, NULL), 0);
	refused(FOUNDER->address, same.worker_token, -EACCES,
		"rpc error: code = InvalidArgument desc = A valid join token is necessary to join "
		"this cluster");
	assert_int_equal(join_token_parse(other.worker_token, digest, NULL), 0);
	strcpy(why, "remote CA does not match fingerprint. Expected: ");
	for (unsigned int i = 0; i < sizeof(digest); i++)
		sprintf(why + strlen(why), "%02x", digest[i]);
	refused(FOUNDER->address, other.worker_token, -EKEYREJECTED, why);
	snprintf(address, sizeof(address), "127.0.0.1:%u", loopback_free_port());
	snprintf(why, sizeof(why),
		 "rpc error: code = Unavailable desc = connection error: desc = \"transport: Error "
		 "while dialing dial tcp %s: connect: connection refused\"",
		 address);
	refused(address, ca.worker_token, -ECONNREFUSED, why);
	cluster_ca_clear(&other);
	cluster_ca_clear(&same);
}

static void nobody_answers(void **state)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	char text[32];

	(void)state;
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 1), 0);
	getsockname(fd, (struct sockaddr *)&address, &size);
	snprintf(text, sizeof(text), "127.0.0.1:%u", ntohs(address.sin_port));
	refused(text, ca.worker_token, -ETIMEDOUT,
		"Timeout was reached before node joined. The attempt to join the swarm will "
		"continue in the background. Use the \"docker info\" command to see the current "
		"swarm status of your node.");
	close(fd);
}

/* -- managers ---------------------------------------------------------------------------------- */

static void three_managers(void **state)
{
	(void)state;
	enter_manager(&hosts[1]);
	enter_manager(&hosts[2]);
	/* Any of them lets nodes in. */
	ask_at(&hosts[3], hosts[2].address, ca.worker_token, 0);
	assert_int_equal(hosts[3].error.code, 0);
	assert_int_equal(hosts[3].known.count, 3);
	link_bed_wait(&loop, is(&hosts[2], &hosts[1], REACHABLE));

	/* Killed, and back with what it has on disk. */
	close_manager(&hosts[1]);
	link_bed_wait(&loop, is(FOUNDER, &hosts[1], UNREACHABLE));
	open_manager(&hosts[1], NULL);
	link_bed_wait(&loop, is(FOUNDER, &hosts[1], REACHABLE));
	assert_int_equal(node_of(&hosts[1])->manager_status->raft_id, hosts[1].who.raft_id);

	/* The leader: another takes over, and says so. */
	close_manager(FOUNDER);
	link_bed_wait(&loop, manager_leads(hosts[1].manager) || manager_leads(hosts[2].manager));
	link_bed_wait(&loop, is(&hosts[1], FOUNDER, UNREACHABLE));
	assert_false(node_at(&hosts[1], FOUNDER)->manager_status->leader);
}

static void promoted_and_demoted(void **state)
{
	uint64_t first;

	(void)state;
	enter_manager(&hosts[1]);
	enter(&hosts[2], ca.worker_token);
	want(FOUNDER, &hosts[2], FL__NODE_SPEC__ROLE__MANAGER);
	enter(&hosts[2], NULL);
	assert_int_equal(hosts[2].who.role, NODE_MANAGER);
	first = hosts[2].who.raft_id;
	open_manager(&hosts[2], NULL);
	link_bed_wait(&loop, is(FOUNDER, &hosts[2], REACHABLE));

	want(FOUNDER, &hosts[2], FL__NODE_SPEC__ROLE__WORKER);
	link_bed_wait(&loop, node_of(&hosts[2])->role == FL__NODE_SPEC__ROLE__WORKER);
	assert_null(node_of(&hosts[2])->manager_status);
	/* It is to be one again before it has heard that it was not: a worker first. */
	want(FOUNDER, &hosts[2], FL__NODE_SPEC__ROLE__MANAGER);
	enter(&hosts[2], NULL);
	assert_int_equal(hosts[2].who.role, NODE_WORKER);
	close_manager(&hosts[2]);
	enter(&hosts[2], NULL);
	assert_int_equal(hosts[2].who.role, NODE_MANAGER);
	assert_int_not_equal(hosts[2].who.raft_id, first);
}

/* -- a certificate that outlives its office ---------------------------------------------------- */

static void drop_message(void *context, struct raft_message *message)
{
	(void)context;
	raft_message_clear(message);
}

static void ignore_loss(void *context, uint64_t id)
{
	(void)context, (void)id;
}

/* Says that it leads, in the next term. What the founder makes of it. */
static void claim_to_lead(const struct host *host)
{
	const struct certificates *c = host->certificates;
	const struct transport_options options = {
	    .loop = &loop,
	    .pem = {c->trust, c->certificate, c->file.key},
	    .listen = "127.0.0.1:0",
	    .events = {.received = drop_message, .lost = ignore_loss},
	};
	struct raft_node *founder = manager_raft(FOUNDER->manager);
	const uint64_t received = raft_node_counters(founder)->received;
	struct raft_message message = {.type = RAFT_HEARTBEAT};
	struct raft_status before, after;
	struct transport *transport;

	assert_int_equal(transport_open(&options, &transport, NULL), 0);
	assert_int_equal(transport_set_peer(transport, 0xf0, FOUNDER->raft_address), 0);
	link_bed_wait(&loop, transport_is_up(transport, 0xf0));
	raft_node_get_status(founder, &before);
	message.from = host->who.raft_id;
	message.to = before.id;
	message.term = before.term + 1;
	assert_int_equal(transport_send(transport, &message), 0);
	transport_flush(transport);
	link_bed_wait(&loop, raft_node_counters(founder)->received > received);
	raft_node_get_status(founder, &after);
	transport_close(transport);
	assert_int_equal(after.term, before.term);
	assert_int_equal(after.leader, 0xf0);
}

static void who_was_a_manager_leads_nobody(void **state)
{
	(void)state;
	enter_manager(&hosts[1]);
	want(FOUNDER, &hosts[1], FL__NODE_SPEC__ROLE__WORKER);
	link_bed_wait(&loop, node_of(&hosts[1])->role == FL__NODE_SPEC__ROLE__WORKER);
	close_manager(&hosts[1]);
	claim_to_lead(&hosts[1]);
	/* Nor one that has it from the disk, or that was not there. */
	close_manager(FOUNDER);
	open_manager(FOUNDER, NULL);
	link_bed_wait(&loop, manager_leads(FOUNDER->manager));
	claim_to_lead(&hosts[1]);
	enter(&hosts[2], ca.manager_token);
	assert_int_equal(hosts[2].removed, hosts[1].who.raft_id);
}

static void the_leader_is_demoted(void **state)
{
	(void)state;
	enter_manager(&hosts[1]);
	enter_manager(&hosts[2]);
	want(&hosts[1], FOUNDER, FL__NODE_SPEC__ROLE__WORKER);
	link_bed_wait(&loop, node_at(&hosts[1], FOUNDER)->role == FL__NODE_SPEC__ROLE__WORKER);
	link_bed_wait(&loop, manager_leads(hosts[1].manager) || manager_leads(hosts[2].manager));
	link_bed_wait(&loop,
		      is(&hosts[1], &hosts[1], REACHABLE) && is(&hosts[1], &hosts[2], REACHABLE));
}

static void leave_was_answered(void *context, struct link *link, uint32_t kind, uint64_t call,
			       const uint8_t *bytes, size_t size)
{
	Fl__LeaveReply *reply = fl__leave_reply__unpack(NULL, size, bytes);

	(void)link;
	assert_int_equal(kind, FL__KIND__LEAVE_REPLY);
	assert_int_equal(call, 9);
	*(int *)context = reply->refusal ? reply->refusal->code : 1;
	fl__leave_reply__free_unpacked(reply, NULL);
}

static int ask_to_leave(struct host *host, const char *id)
{
	const struct link_events events = {.received = leave_was_answered};
	Fl__LeaveRequest request = FL__LEAVE_REQUEST__INIT;
	struct link *link;
	int answer = 0;

	request.node_id = (char *)(uintptr_t)id;
	assert_int_equal(link_dial(&loop, FOUNDER->address, host->identity, NODE_ROLE_MANAGERS,
				   5000, &events, &answer, &link),
			 0);
	assert_int_equal(link_send(link, FL__KIND__LEAVE_REQUEST, 9, &request.base), 0);
	link_bed_wait(&loop, answer);
	link_close(link);
	return answer;
}

static void a_manager_takes_its_leave(void **state)
{
	(void)state;
	enter_manager(&hosts[1]);
	enter_manager(&hosts[2]);
	assert_int_equal(ask_to_leave(&hosts[2], hosts[1].who.node), -EACCES);
	assert_int_equal(ask_to_leave(&hosts[2], hosts[2].who.node), 1);
	link_bed_wait(&loop, node_of(&hosts[2])->role == FL__NODE_SPEC__ROLE__WORKER);
}

static void the_last_one_stays(void **state)
{
	struct error error;

	(void)state;
	assert_int_equal(membership_may_leave(FOUNDER->membership, "founder", &error), -EPERM);
	assert_string_equal(error.message,
			    "rpc error: code = FailedPrecondition desc = can't remove member from "
			    "the raft: this would result in a loss of quorum");
	want(FOUNDER, FOUNDER, FL__NODE_SPEC__ROLE__WORKER);
	enter(&hosts[1], ca.worker_token);
	assert_true(manager_leads(FOUNDER->manager));
	assert_int_equal(node_of(FOUNDER)->role, FL__NODE_SPEC__ROLE__MANAGER);
}

int main(int argc, char **argv)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(a_worker_joins),        CASE(who_is_not_let_in),
	    CASE(nobody_answers),        CASE(three_managers),
	    CASE(promoted_and_demoted),  CASE(who_was_a_manager_leads_nobody),
	    CASE(the_leader_is_demoted), CASE(a_manager_takes_its_leave),
	    CASE(the_last_one_stays),
	};

	signal(SIGPIPE, SIG_IGN);
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests_name("membership", tests, NULL, NULL);
}
