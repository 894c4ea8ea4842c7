/* SPDX-License-Identifier: BSD-2-Clause */
/* A worker that answers as if it led: nobody tells it anything. */
#include "tests/unit/agent/daemon/callers_bed.h"

/* Answers at the leader's address, and has a worker's certificate. */
static struct impostor {
	unsigned int called;
	uint32_t told; /* the last kind that it should not have heard */
} impostor;

static void impostor_called(void *context, struct link *link)
{
	(void)context, (void)link;
	impostor.called++;
}

/* Anybody may be asked for the root: the token says whether it is the right one. */
static void impostor_received(void *context, struct link *link, uint32_t kind, uint64_t call,
			      const uint8_t *bytes, size_t size)
{
	const char *root = cluster.ca.root.certificate;
	Fl__RootReply reply = FL__ROOT_REPLY__INIT;

	(void)context, (void)bytes, (void)size;
	if (kind != FL__KIND__ROOT_REQUEST) {
		impostor.told = kind;
		return;
	}
	reply.has_ca_cert = true;
	reply.ca_cert = (ProtobufCBinaryData){strlen(root), (uint8_t *)(uintptr_t)root};
	assert_int_equal(link_send(link, FL__KIND__ROOT_REPLY, call, &reply.base), 0);
}

static void impostor_left(void *context, struct link *link, int code, const char *why)
{
	(void)context, (void)link, (void)code, (void)why;
}

static void let_impostor_answer(void)
{
	struct link_identity *identity = test_cluster_certify(&cluster, "worker", 0);
	const struct link_listener_options options = {
	    .loop = &loop,
	    .address = host.address,
	    .identity = identity,
	    .events = {.received = impostor_received, .closed = impostor_left},
	    .accepted = impostor_called,
	};

	impostor = (struct impostor){0};
	link_listener_close(host.listener);
	uv_run(&loop, UV_RUN_NOWAIT);
	assert_int_equal(link_listen(&options, &host.listener, NULL), 0);
	link_identity_release(identity);
}

static struct error why_not;

static bool joining_over;

static void has_joined(void *context, const struct error *error, const Fl__CertificateReply *reply)
{
	(void)context;
	assert_null(reply);
	why_not = *error;
	joining_over = true;
}

/* token NULL: a renewal. */
static void join(struct certificates *certificates, const char *token)
{
	const char *const address = host.address;
	const struct joining_options options = {.loop = &loop,
						.certificates = certificates,
						.managers = &address,
						.manager_count = 1,
						.token = token};
	struct joining *joining;

	joining_over = false;
	why_not = (struct error){0};
	assert_int_equal(joining_start(&options, has_joined, NULL, &joining), 0);
	link_bed_wait(&loop, joining_over || impostor.told);
	if (!joining_over)
		joining_cancel(joining);
	if (!strstr(why_not.message, "unauthorized peer role: swarm-worker"))
		print_error("%s: %s\n", token ? "joining" : "renewal", why_not.message);
}

/* Twice: then it has hung up on the first. */
static void wait_for_calls(void)
{
	const unsigned int before = impostor.called;

	link_bed_wait(&loop, impostor.called > before + 1 || impostor.told);
}

static void was_proposed(void *context, const struct manager_outcome *result)
{
	(void)result;
	++*(unsigned int *)context;
}

static bool no_lines(void *context, const Fl__LogsMessage *message)
{
	(void)context, (void)message;
	return true;
}

static void no_more_lines(void *context, const char *error)
{
	(void)context, (void)error;
}

static void a_worker_who_answers_as_the_leader_is_told_nothing(void **state)
{
	const Fl__LogsRequest request = FL__LOGS_REQUEST__INIT;
	struct sim_agent_options agent_options = {
	    .loop = &loop, .manager = host.address, .hostname = "worker", .said = said};
	struct certificates *fresh;
	struct test_host follower;
	struct dispatcher_logs *logs;
	struct transaction *nothing;
	struct sim_agent *agent;
	unsigned int answers = 0;
	char folder[96];

	(void)state;
	test_host_init(&follower, &cluster, 1);
	test_host_join(&follower, &host);
	link_bed_wait(&loop, manager_leader_address(follower.manager));
	let_impostor_answer();

	snprintf(folder, sizeof(folder), "%s/fresh", cluster.folder);
	assert_int_equal(mkdir(folder, 0700), 0);
	assert_int_equal(certificates_open(folder, id_random_system, NULL, &fresh, NULL), 0);
	join(fresh, cluster.ca.worker_token);
	join(follower.certificates, NULL);
	certificates_close(fresh);

	agent_options.identity = test_cluster_certify(&cluster, "worker", 0);
	assert_int_equal(sim_agent_open(&agent_options, &agent), 0);
	wait_for_calls();
	sim_agent_close(agent, false);
	link_identity_release(agent_options.identity);

	nothing = transaction_new(1, false);
	manager_propose(follower.manager, nothing, was_proposed, &answers);
	transaction_free(nothing);
	wait_for_calls();
	assert_int_equal(dispatcher_logs_open(follower.dispatcher, &request, no_lines,
					      no_more_lines, NULL, &logs),
			 0);
	wait_for_calls();
	dispatcher_logs_close(logs);
	test_host_free(&follower);
	assert_int_equal(answers, 1);
	assert_int_equal(impostor.told, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_worker_who_answers_as_the_leader_is_told_nothing,
					    set_up, tear_down),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests_name("callers", tests, NULL, NULL);
}
