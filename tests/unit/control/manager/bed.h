/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_CONTROL_MANAGER_BED_H
#define FL_TESTS_UNIT_CONTROL_MANAGER_BED_H
/* Managers on one loop, with real certificates, files and sockets on loopback, and what the daemon
 * is to them: the cluster's port. */
#include "control/manager/manager.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "control/membership/founding.h"
#include "control/proto/cluster.pb-c.h"
#include "tests/unit/raft/transport/loopback.h"

enum { HOSTS = 3, PATIENCE_MS = 30000 };

static uv_loop_t loop;
static struct cluster_ca ca;
static char folder[64], cluster_id[ID_SIZE];

struct host {
	char state[96], node_id[ID_SIZE], raft_address[32], address[32];
	uint64_t raft_id;
	struct certificates *certificates;
	struct manager *manager; /* NULL: not running */
	struct link_identity *identity;
	struct link_listener *listener;
	struct link *guests[8]; /* that came in */
	bool closed;
	unsigned int changes;
};
static struct host hosts[HOSTS];

/* -- waiting ----------------------------------------------------------------------------------- */

static void wake(uv_timer_t *timer)
{
	(void)timer;
}

static bool holds(bool (*condition)(void *), void *context)
{
	const uint64_t deadline = uv_hrtime() / 1000000 + PATIENCE_MS;
	static uv_timer_t timer;
	bool good;

	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, wake, 5, 5);
	while (!(good = condition(context)) && uv_hrtime() / 1000000 < deadline)
		uv_run(&loop, UV_RUN_ONCE);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_NOWAIT);
	return good;
}

/* -- hosts ------------------------------------------------------------------------------------- */

static void has_failed(void *context, int code, const char *why)
{
	(void)context;
	fail_msg("%d: %s", code, why);
}

static void has_changed(void *context, const struct raft_status *status)
{
	(void)status;
	((struct host *)context)->changes++;
}

static void has_said(void *context, const char *line)
{
	if (getenv("VERBOSE"))
		fprintf(stderr, "%s: %s\n", ((struct host *)context)->node_id, line);
}

static void certify(struct host *host)
{
	const struct signer_order order = {.cluster = cluster_id,
					   .node = host->node_id,
					   .role = host->raft_id ? NODE_MANAGER : NODE_WORKER,
					   .raft_id = host->raft_id,
					   .now_s = time(NULL),
					   .life_s = CA_NODE_LIFE_S};
	struct error error = {0};
	struct signer *signer = NULL;
	char *csr = NULL, *certificate = NULL, *trust = cluster_ca_trust(&ca);

	if (certificates_open(host->state, id_random_system, NULL, &host->certificates, &error) ||
	    certificates_request(host->certificates, &csr, &error) ||
	    cluster_ca_signer(&ca, &signer, &error) ||
	    signer_issue(signer, pem_of(csr), &order, &certificate, &error) ||
	    certificates_install(host->certificates, pem_of(trust), pem_of(certificate), time(NULL),
				 NULL, &error))
		fail_msg("%s", error.message);
	if (link_identity_new(trust, certificate, host->certificates->file.key, &host->identity,
			      &error))
		fail_msg("%s", error.message);
	signer_free(signer);
	free(csr);
	free(certificate);
	free(trust);
}

/* -- the cluster's port, as the daemon has it -------------------------------------------------- */

static struct link **guest_of(struct host *host, const struct link *link)
{
	for (int i = 0; i < 8; i++)
		if (host->guests[i] == link)
			return &host->guests[i];
	fail_msg("too many links");
	return NULL;
}

static void guest_accepted(void *context, struct link *link)
{
	*guest_of(context, NULL) = link;
}

static void guest_received(void *context, struct link *link, uint32_t kind, uint64_t call,
			   const uint8_t *bytes, size_t size)
{
	assert_int_equal(kind, FL__KIND__PROPOSE);
	manager_take(((struct host *)context)->manager, link, call, bytes, size);
}

static void guest_closed(void *context, struct link *link, int code, const char *why)
{
	struct host *host = context;

	(void)code, (void)why;
	manager_gone(host->manager, link);
	*guest_of(host, link) = NULL;
}

static void listen_to_guests(struct host *host)
{
	const struct link_listener_options options = {
	    .loop = &loop,
	    .address = host->address,
	    .identity = host->identity,
	    .events = {.received = guest_received, .closed = guest_closed},
	    .accepted = guest_accepted,
	    .context = host};
	struct error error = {0};

	if (link_listen(&options, &host->listener, &error))
		fail_msg("%s", error.message);
}

static void drop_guests(struct host *host)
{
	link_listener_close(host->listener);
	for (int i = 0; i < 8; i++) {
		if (!host->guests[i])
			continue;
		manager_gone(host->manager, host->guests[i]);
		link_close(host->guests[i]);
		host->guests[i] = NULL;
	}
}

/* -- life -------------------------------------------------------------------------------------- */

static struct transaction *founding_of(const struct host *host)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	const struct founding_options options = {.cluster_id = cluster_id,
						 .node_id = host->node_id,
						 .raft_id = host->raft_id,
						 .ca = &ca,
						 .request = &request,
						 .description = &description,
						 .address = "127.0.0.1",
						 .manager_addr = host->address,
						 .random = id_random_system,
						 .now = 1000};
	struct transaction *transaction;

	assert_int_equal(founding_make(&options, &transaction, NULL), 0);
	return transaction;
}

enum opening { COMES_BACK, FOUNDS, JOINS, FORCES };

static void open_host(struct host *host, enum opening how)
{
	struct transaction *founding = how == FOUNDS ? founding_of(host) : NULL;
	struct raft_members known = {.count = 1, .member = {{.id = hosts[0].raft_id}}};
	const struct manager_options options = {.loop = &loop,
						.state = host->state,
						.raft_listen = host->raft_address,
						.raft_advertise = host->raft_address,
						.certificates = host->certificates,
						.node_id = host->node_id,
						.identity = host->identity,
						.founding = founding,
						.known = how == JOINS ? &known : NULL,
						.force_new_cluster = how == FORCES,
						.failed = has_failed,
						.changed = has_changed,
						.said = has_said,
						.context = host};
	struct error error = {0};

	strcpy(known.member[0].address, hosts[0].raft_address);
	known.member[0].role = RAFT_VOTER;
	host->closed = false;
	if (manager_open(&options, &host->manager, &error))
		fail_msg("%s", error.message);
	transaction_free(founding);
	listen_to_guests(host);
}

static void was_closed(void *context)
{
	((struct host *)context)->closed = true;
}

static bool is_closed(void *context)
{
	return ((struct host *)context)->closed;
}

static void close_host(struct host *host)
{
	if (!host->manager)
		return;
	drop_guests(host);
	manager_close(host->manager, was_closed, host);
	host->manager = NULL;
	assert_true(holds(is_closed, host));
}

static bool leads(void *context)
{
	return manager_leads(((struct host *)context)->manager);
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/manager-test-XXXXXX");
	if (!mkdtemp(folder) || uv_loop_init(&loop) ||
	    id_generate(id_random_system, NULL, cluster_id) ||
	    cluster_ca_create(time(NULL), id_random_system, NULL, &ca, NULL))
		return -1;
	for (unsigned int i = 0; i < HOSTS; i++) {
		struct host *host = &hosts[i];

		*host = (struct host){.raft_id = 0xa0 + i};
		snprintf(host->state, sizeof(host->state), "%s/%u", folder, i);
		snprintf(host->node_id, sizeof(host->node_id), "node%021u", i);
		snprintf(host->raft_address, sizeof(host->raft_address), "127.0.0.1:%u",
			 loopback_free_port());
		snprintf(host->address, sizeof(host->address), "127.0.0.1:%u",
			 loopback_free_port());
		if (mkdir(host->state, 0700))
			return -1;
		certify(host);
	}
	return 0;
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	for (int i = 0; i < HOSTS; i++) {
		close_host(&hosts[i]);
		certificates_close(hosts[i].certificates);
		link_identity_release(hosts[i].identity);
	}
	uv_run(&loop, UV_RUN_DEFAULT);
	cluster_ca_clear(&ca);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return uv_loop_close(&loop) || system(command);
}

/* -- services ---------------------------------------------------------------------------------- */

struct answer {
	unsigned int count;
	int err;
	uint8_t outcome;
	uint64_t index;
};

static void answered(void *context, const struct manager_outcome *outcome)
{
	struct answer *answer = context;

	answer->count++;
	answer->err = outcome->err;
	if (outcome->err) {
		assert_int_equal(outcome->count, 0);
		return;
	}
	answer->outcome = outcome->outcomes[0];
	answer->index = outcome->index;
}

static bool has_answer(void *context)
{
	return ((struct answer *)context)->count;
}

static void put_service(struct host *host, const char *name, uint64_t replicas,
			struct answer *answer)
{
	struct transaction *transaction = transaction_new(manager_now(host->manager), false);
	Fl__Service service = FL__SERVICE__INIT;
	Fl__ServiceSpec spec = FL__SERVICE_SPEC__INIT;
	Fl__TaskSpec task = FL__TASK_SPEC__INIT;
	Fl__ContainerSpec container = FL__CONTAINER_SPEC__INIT;
	Fl__ServiceMode mode = FL__SERVICE_MODE__INIT;
	Fl__ReplicatedService replicated = FL__REPLICATED_SERVICE__INIT;
	char id[ID_SIZE];

	snprintf(id, sizeof(id), "service%s", name);
	service.id = id;
	service.spec = &spec;
	spec.name = id + 7;
	spec.task_template = &task;
	task.container_spec = &container;
	spec.mode = &mode;
	mode.replicated = &replicated;
	replicated.has_replicas = true;
	replicated.replicas = replicas;
	assert_int_equal(transaction_create(transaction, &service.base), 0);
	*answer = (struct answer){0};
	manager_propose(host->manager, transaction, answered, answer);
	transaction_free(transaction);
}

struct assignment {
	const struct host *host; /* whose view */
	const char *service;
	size_t wanted;
};

static bool is_assigned(void *context)
{
	const struct assignment *assignment = context;
	struct store_iterator i;
	const Fl__Task *task;
	size_t count = 0;

	store_iterate_index(manager_view(assignment->host->manager), STORE_TASKS_BY_SERVICE,
			    assignment->service, &i);
	while ((task = store_next(&i)))
		count += task->status && task->status->state == FL__TASK_STATE__ASSIGNED &&
			 task->node_id;
	return count == assignment->wanted;
}

static void serve(struct host *host, const char *name, uint64_t replicas)
{
	char id[ID_SIZE];
	struct assignment assignment = {host, id, replicas};
	struct answer answer;

	snprintf(id, sizeof(id), "service%s", name);
	put_service(host, name, replicas, &answer);
	assert_true(holds(has_answer, &answer));
	assert_int_equal(answer.err, 0);
	assert_int_equal(answer.outcome, STORE_DONE);
	assert_true(store_view_index(manager_view(host->manager)) >= answer.index);
	assert_true(holds(is_assigned, &assignment));
}
#endif
