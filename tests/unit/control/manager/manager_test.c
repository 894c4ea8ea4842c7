/* SPDX-License-Identifier: BSD-2-Clause */
/* One manager, three, and one that is left over. */
#include "tests/unit/control/manager/bed.h"

#include "control/manager/clock.h"

#define SECOND UINT64_C(1000000000)

/* -- one manager ------------------------------------------------------------------------------- */

static void a_cluster_begins_with_one(void **state)
{
	const struct store_view *view;
	const void *network;

	(void)state;
	open_host(&hosts[0], FOUNDS);
	assert_false(manager_leads(hosts[0].manager));
	assert_true(holds(leads, &hosts[0]));
	view = manager_view(hosts[0].manager);
	assert_non_null(store_get(view, STORE_CLUSTER, cluster_id));
	assert_non_null(store_get(view, STORE_NODE, hosts[0].node_id));
	assert_int_equal(store_find(view, STORE_NETWORK, "ingress", &network, NULL), 0);
	assert_null(manager_leader_address(hosts[0].manager));
	serve(&hosts[0], "web", 3);
}

static void was_read(void *context, int err)
{
	struct answer *answer = context;

	answer->count++;
	answer->err = err;
}

static void a_restart_changes_nothing(void **state)
{
	struct answer answer = {0};

	(void)state;
	open_host(&hosts[0], FOUNDS);
	serve(&hosts[0], "web", 3);
	close_host(&hosts[0]);
	/* What it is founded with is passed over: there is a cluster. */
	open_host(&hosts[0], FOUNDS);
	manager_read(hosts[0].manager, was_read, &answer);
	assert_int_equal(answer.count, 0);
	assert_true(holds(has_answer, &answer));
	assert_int_equal(answer.err, 0);
	assert_int_equal(store_count(manager_view(hosts[0].manager), STORE_TASK), 3);
	assert_true(holds(leads, &hosts[0]));
	assert_int_equal(store_count(manager_view(hosts[0].manager), STORE_CLUSTER), 1);
	serve(&hosts[0], "db", 2);
}

static void who_waits_when_it_closes_is_answered(void **state)
{
	struct answer proposal, read = {0};

	(void)state;
	open_host(&hosts[0], FOUNDS);
	put_service(&hosts[0], "web", 1, &proposal);
	manager_read(hosts[0].manager, was_read, &read);
	assert_int_equal(proposal.count + read.count, 0);
	drop_guests(&hosts[0]);
	manager_close(hosts[0].manager, was_closed, &hosts[0]);
	hosts[0].manager = NULL;
	assert_int_equal(proposal.count + read.count, 2);
	assert_int_equal(proposal.err, -ESHUTDOWN);
	assert_int_equal(read.err, -ESHUTDOWN);
	assert_true(holds(is_closed, &hosts[0]));
}

/* -- loops of others --------------------------------------------------------------------------- */

struct probe {
	unsigned int resets, settles, stops;
	int err; /* of the next handle */
	bool wants;
	size_t seen; /* services, at the last run */
};

static int probe_reset(void *context, const struct store_view *view, int64_t now)
{
	(void)view;
	assert_true(now > 0);
	((struct probe *)context)->resets++;
	return 0;
}

static int probe_handle(void *context, const struct store_view *view,
			const struct store_result *result, int64_t now)
{
	struct probe *probe = context;
	const int err = probe->err;

	(void)now;
	assert_int_equal(store_view_index(view), result->index);
	probe->err = 0;
	return err;
}

static int probe_settle(void *context, const struct store_view *view, int64_t now)
{
	(void)view, (void)now;
	((struct probe *)context)->settles++;
	return 0;
}

/* A config, when it is asked for one. */
static int probe_run(void *context, const struct store_view *view, int64_t now,
		     struct transaction **transaction, int64_t *next)
{
	struct probe *probe = context;
	Fl__Config config = FL__CONFIG__INIT;
	char id[] = "config1";

	probe->seen = store_count(view, STORE_SERVICE);
	*next = INT64_MAX;
	if (!probe->wants)
		return 0;
	probe->wants = false;
	*transaction = transaction_new(now, false);
	config.id = id;
	return transaction_create(*transaction, &config.base);
}

static void probe_stop(void *context)
{
	((struct probe *)context)->stops++;
}

static const struct manager_loop probe_loop = {.reset = probe_reset,
					       .handle = probe_handle,
					       .settle = probe_settle,
					       .run = probe_run,
					       .stop = probe_stop};

static bool has_settled(void *context)
{
	return ((struct probe *)context)->settles;
}

static bool has_begun_twice(void *context)
{
	return ((struct probe *)context)->resets == 2;
}

static void a_loop_begins_anew_where_it_missed_something(void **state)
{
	struct probe probe = {0}, late = {0};
	struct manager_loop loops[] = {probe_loop, probe_loop};
	struct manager *manager;

	(void)state;
	loops[0].context = &probe;
	loops[1].context = &late;
	open_host(&hosts[0], FOUNDS);
	manager = hosts[0].manager;
	assert_int_equal(manager_add_loop(manager, &loops[0]), 0);
	serve(&hosts[0], "web", 1);
	assert_int_equal(probe.resets, 1);
	assert_int_equal(probe.seen, 1);
	probe.wants = true;
	manager_wake(manager);
	assert_true(holds(has_settled, &probe));
	assert_int_equal(store_count(manager_view(manager), STORE_CONFIG), 1);
	probe.err = -ENOMEM;
	serve(&hosts[0], "db", 1);
	assert_true(holds(has_begun_twice, &probe));
	assert_int_equal(probe.seen, 2);
	/* One that goes hears nothing any more, and makes room. */
	for (int i = 0; i < 2 * MANAGER_LOOPS_MAX; i++) {
		manager_forget(manager, i ? &late : &probe);
		assert_int_equal(manager_add_loop(manager, &loops[1]), 0);
	}
	probe = (struct probe){0};
	serve(&hosts[0], "cache", 1);
	assert_int_equal(probe.resets + probe.seen, 0);
	assert_int_equal(late.resets, 1);
	assert_int_equal(late.seen, 3);
}

static void time_never_goes_back(void **state)
{
	struct manager_clock clock = {0};

	(void)state;
	assert_int_equal(manager_clock_read(&clock, 1000, 10), 1000);
	assert_int_equal(manager_clock_read(&clock, 1010, 20), 1010);
	assert_int_equal(manager_clock_read(&clock, 5000, 30), 5000); /* set ahead */
	assert_int_equal(manager_clock_read(&clock, 4000, 50), 5010); /* set back: half speed */
	assert_int_equal(manager_clock_read(&clock, 6060, 2110), 6060);
}

/* -- three managers ---------------------------------------------------------------------------- */

static struct host *leading;

static bool somebody_leads(void *context)
{
	(void)context;
	leading = NULL;
	for (int i = 0; i < HOSTS && !leading; i++)
		if (hosts[i].manager && manager_leads(hosts[i].manager))
			leading = &hosts[i];
	return leading;
}

static struct host *leader(void)
{
	assert_true(holds(somebody_leads, NULL));
	return leading;
}

static struct host *other_than(const struct host *host)
{
	for (int i = 0; i < HOSTS; i++)
		if (&hosts[i] != host && hosts[i].manager)
			return &hosts[i];
	return NULL;
}

/* What membership does when a node joins as a manager. */
static void put_node(struct host *host)
{
	struct transaction *transaction = transaction_new(1, false);
	Fl__Node node = FL__NODE__INIT;
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;
	Fl__ManagerStatus manager = FL__MANAGER_STATUS__INIT;
	struct answer answer = {0};

	node.id = host->node_id;
	node.spec = &spec;
	node.status = &status;
	node.manager_status = &manager;
	node.has_role = spec.has_role = status.has_state = manager.has_raft_id = true;
	node.role = spec.role = FL__NODE_SPEC__ROLE__MANAGER;
	status.state = FL__NODE_STATUS__STATE__READY;
	manager.addr = host->address;
	manager.raft_id = host->raft_id;
	assert_int_equal(transaction_create(transaction, &node.base), 0);
	manager_propose(leader()->manager, transaction, answered, &answer);
	transaction_free(transaction);
	assert_true(holds(has_answer, &answer));
	assert_int_equal(answer.outcome, STORE_DONE);
}

static void ignored(void *context, int err, uint64_t index, uint64_t result)
{
	(void)context, (void)err, (void)index, (void)result;
}

static bool is_member(void *context)
{
	struct host *host = context;
	struct raft_node *node = manager_raft(leading->manager);
	struct raft_change change = {.member = {.id = host->raft_id, .role = RAFT_LEARNER}};
	const struct raft_member *member;
	struct raft_status status;

	raft_node_get_status(node, &status);
	member = raft_members_find(&status.members, host->raft_id);
	if (member && member->role == RAFT_VOTER)
		return true;
	strcpy(change.member.address, host->raft_address);
	change.type = member ? RAFT_PROMOTE : RAFT_ADD_LEARNER;
	(void)raft_node_change(node, &change, ignored, NULL);
	return false;
}

static void open_all(void)
{
	open_host(&hosts[0], FOUNDS);
	for (int i = 1; i < HOSTS; i++) {
		leader();
		put_node(&hosts[i]);
		open_host(&hosts[i], JOINS);
		assert_true(holds(is_member, &hosts[i]));
	}
}

static void a_follower_takes_what_the_leader_does(void **state)
{
	struct host *follower;

	(void)state;
	open_all();
	follower = other_than(leader());
	serve(follower, "web", 6);
	assert_string_equal(manager_leader_address(follower->manager), leader()->address);
	/* Two on each node: agents are what the store says of them. */
	for (int i = 0; i < HOSTS; i++) {
		struct store_iterator tasks;
		size_t count = 0;

		store_iterate_index(manager_view(follower->manager), STORE_TASKS_BY_NODE,
				    hosts[i].node_id, &tasks);
		while (store_next(&tasks))
			count++;
		assert_int_equal(count, 2);
	}
}

static void it_goes_on_without_its_leader(void **state)
{
	struct host *was, *follower;
	uint64_t begin, took;

	(void)state;
	open_all();
	was = leader();
	follower = other_than(was);
	serve(follower, "web", 1);
	close_host(was);
	begin = uv_hrtime();
	serve(follower, "db", 1);
	took = uv_hrtime() - begin;
	print_message("leader gone -> another service's task assigned: %.0f ms\n",
		      (double)took / 1e6);
	assert_true(took < 10 * SECOND); /* less than one, and Docker Swarm's 12 */
	open_host(was, COMES_BACK);
	serve(was, "cache", 1);
	for (int i = 0; i < HOSTS; i++)
		close_host(&hosts[i]);
	for (int i = 0; i < HOSTS; i++)
		open_host(&hosts[i], COMES_BACK);
	serve(&hosts[1], "late", 3);
	assert_int_equal(store_count(manager_view(hosts[1].manager), STORE_TASK), 6);
}

static void a_proposal_that_is_lost_with_its_leader_has_no_outcomes(void **state)
{
	struct host *was, *follower;
	struct answer answer;

	(void)state;
	open_all();
	was = leader();
	follower = other_than(was);
	serve(follower, "web", 1); /* opens its link to the leader */
	put_service(follower, "db", 1, &answer);
	close_host(was);
	assert_true(holds(has_answer, &answer));
	assert_int_equal(answer.err, -ETIMEDOUT);
}

static void without_a_quorum_nothing_is_promised(void **state)
{
	struct answer proposal, read = {0};
	struct error error;
	struct host *follower;

	(void)state;
	open_all();
	follower = other_than(leader());
	for (int i = 0; i < HOSTS; i++)
		if (&hosts[i] != follower)
			close_host(&hosts[i]);
	put_service(follower, "web", 1, &proposal);
	manager_read(follower->manager, was_read, &read);
	assert_true(holds(has_answer, &proposal));
	assert_true(holds(has_answer, &read));
	assert_int_equal(proposal.err, -ENOLINK);
	assert_int_equal(read.err, -ENOLINK);
	manager_explain(follower->manager, proposal.err, &error);
	assert_string_equal(error.message,
			    "The swarm does not have a leader. It's possible that too few managers "
			    "are online. Make sure more than half of the managers are online.");
}

static void one_goes_on_alone(void **state)
{
	const struct store_view *view;
	struct raft_status status;

	(void)state;
	open_all();
	serve(leader(), "web", 3);
	for (int i = 0; i < HOSTS; i++)
		close_host(&hosts[i]);
	open_host(&hosts[2], FORCES);
	assert_true(holds(leads, &hosts[2]));
	raft_node_get_status(manager_raft(hosts[2].manager), &status);
	assert_int_equal(status.members.count, 1);
	view = manager_view(hosts[2].manager);
	assert_non_null(store_get(view, STORE_CLUSTER, cluster_id));
	assert_int_equal(store_count(view, STORE_TASK), 3);
	for (int i = 0; i < HOSTS; i++) {
		const Fl__Node *node = store_get(view, STORE_NODE, hosts[i].node_id);

		assert_int_equal(node->role, i == 2 ? FL__NODE_SPEC__ROLE__MANAGER
						    : FL__NODE_SPEC__ROLE__WORKER);
		assert_int_equal(node->spec->role, node->role);
		assert_int_equal(node->manager_status != NULL, i == 2);
	}
	serve(&hosts[2], "db", 1);
}

static bool an_old_one_leads(void *context)
{
	(void)context;
	return manager_leads(hosts[0].manager) || manager_leads(hosts[1].manager);
}

/* They were only away, and are a majority of the cluster that was. */
static void those_left_behind_do_not_take_it_back(void **state)
{
	struct raft_status status;

	(void)state;
	open_all();
	for (int i = 0; i < HOSTS; i++)
		close_host(&hosts[i]);
	open_host(&hosts[2], FORCES);
	serve(&hosts[2], "web", 1);
	open_host(&hosts[0], COMES_BACK);
	open_host(&hosts[1], COMES_BACK);
	assert_true(holds(an_old_one_leads, NULL));
	serve(&hosts[2], "db", 1);
	/* A restart is long enough for an election, in which they have a say or not. */
	for (int i = 0; i < 3; i++) {
		close_host(&hosts[2]);
		open_host(&hosts[2], COMES_BACK);
		assert_true(holds(leads, &hosts[2]));
	}
	serve(&hosts[2], "cache", 1);
	raft_node_get_status(manager_raft(hosts[2].manager), &status);
	assert_int_equal(status.members.count, 1);
	assert_int_equal(store_count(manager_view(hosts[2].manager), STORE_SERVICE), 3);
}

/* -- what others send -------------------------------------------------------------------------- */

static uint8_t rubbish[STORE_TRANSACTION_SIZE_MAX + 1] = {0xff, 0xff, 0xff};

static void guest_opened(void *context, struct link *link)
{
	Fl__ProposeRequest request = FL__PROPOSE_REQUEST__INIT;
	const struct answer *answer = context;

	request.has_transaction = true;
	request.transaction = (ProtobufCBinaryData){answer->index, rubbish};
	assert_int_equal(link_send(link, FL__KIND__PROPOSE, 5, &request.base), 0);
}

static void guest_replied(void *context, struct link *link, uint32_t kind, uint64_t call,
			  const uint8_t *bytes, size_t size)
{
	Fl__ProposeReply *reply = fl__propose_reply__unpack(NULL, size, bytes);
	struct answer *answer = context;

	(void)link;
	assert_int_equal(kind, FL__KIND__PROPOSE_REPLY);
	assert_int_equal(call, 5);
	answer->count++;
	answer->err = reply->err;
	fl__propose_reply__free_unpacked(reply, NULL);
}

static void guest_lost(void *context, struct link *link, int code, const char *why)
{
	(void)context, (void)link;
	fail_msg("%d: %s", code, why);
}

/* A transaction of so many bytes that are none. */
static int send_rubbish(const struct host *from, const struct host *to, size_t size)
{
	static const struct link_events events = {
	    .opened = guest_opened, .received = guest_replied, .closed = guest_lost};
	struct answer answer = {.index = size};
	struct link *link;

	assert_int_equal(link_dial(&loop, to->address, from->identity, NODE_ROLE_MANAGERS, 5000,
				   &events, &answer, &link),
			 0);
	assert_true(holds(has_answer, &answer));
	link_close(link);
	return answer.err;
}

static void only_managers_propose(void **state)
{
	struct host worker = {.node_id = "worker1"};

	(void)state;
	snprintf(worker.state, sizeof(worker.state), "%s/worker", folder);
	assert_int_equal(mkdir(worker.state, 0700), 0);
	certify(&worker);
	open_host(&hosts[0], FOUNDS);
	leader();
	assert_int_equal(send_rubbish(&worker, &hosts[0], 3), -EACCES);
	/* A manager by its certificate alone. */
	assert_int_equal(send_rubbish(&hosts[1], &hosts[0], 3), -EACCES);
	put_node(&hosts[1]);
	assert_int_equal(send_rubbish(&hosts[1], &hosts[0], 3), -EBADMSG);
	assert_int_equal(send_rubbish(&hosts[1], &hosts[0], sizeof(rubbish) - 1), -EBADMSG);
	assert_int_equal(send_rubbish(&hosts[1], &hosts[0], sizeof(rubbish)), -EMSGSIZE);
	serve(&hosts[0], "web", 1);
	certificates_close(worker.certificates);
	link_identity_release(worker.identity);
}

/* -- keys -------------------------------------------------------------------------------------- */

static void the_log_is_sealed_with_the_newest_key(void **state)
{
	struct certificates *certificates = hosts[0].certificates;
	struct disk_keyring ring = {0};
	char path[128];
	const struct disk_options options = {.path = path, .keyring = &ring};
	struct raft_restored restored;
	struct unlock_key unlock;
	bool new_data_key;
	struct disk *disk;

	(void)state;
	open_host(&hosts[0], FOUNDS);
	serve(&hosts[0], "web", 1);
	assert_int_equal(unlock_key_generate(id_random_system, NULL, &unlock), 0);
	assert_int_equal(certificates_set_unlock_key(certificates, &unlock, 1, &new_data_key, NULL),
			 0);
	assert_true(new_data_key);
	manager_rotate_key(hosts[0].manager);
	serve(&hosts[0], "db", 1);
	close_host(&hosts[0]);
	assert_int_equal(certificates->file.data.count, 2);
	assert_int_equal(certificates->file.data.active, 2);
	/* The old key alone no longer opens it. */
	ring.count = ring.active = ring.keys[0].id = 1;
	memcpy(ring.keys[0].bytes, certificates->file.data.keys[0].bytes, DISK_KEY_SIZE);
	snprintf(path, sizeof(path), "%s/raft", hosts[0].state);
	assert_int_equal(disk_open(&options, &disk, &restored, NULL), -ENOKEY);
	open_host(&hosts[0], COMES_BACK);
	assert_int_equal(certificates->file.data.count, 2);
	serve(&hosts[0], "cache", 1);
	assert_int_equal(store_count(manager_view(hosts[0].manager), STORE_SERVICE), 3);
}

/* -- how fast ---------------------------------------------------------------------------------- */

/* From the proposal of a service with one replica to its task's place. */
static void the_chain_of_commits_is_short(void **state)
{
	enum { ROUNDS = 50 };
	uint64_t total = 0, most = 0;

	(void)state;
	open_host(&hosts[0], FOUNDS);
	assert_true(holds(leads, &hosts[0]));
	for (int i = 0; i < ROUNDS; i++) {
		char name[16];
		uint64_t begin = uv_hrtime(), took;

		snprintf(name, sizeof(name), "s%d", i);
		serve(&hosts[0], name, 1);
		took = uv_hrtime() - begin;
		total += took;
		most = took > most ? took : most;
	}
	print_message("service create -> task assigned: %.2f ms mean, %.2f ms most\n",
		      (double)total / ROUNDS / 1e6, (double)most / 1e6);
	/* Four entries, and nothing that waits for a timer: 0.3 ms, and what the disk takes. */
	assert_true(total / ROUNDS < SECOND);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_cluster_begins_with_one, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(a_restart_changes_nothing, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(who_waits_when_it_closes_is_answered, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(a_loop_begins_anew_where_it_missed_something, set_up, tear_down),
	    cmocka_unit_test(time_never_goes_back),
	    cmocka_unit_test_setup_teardown(a_follower_takes_what_the_leader_does, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(it_goes_on_without_its_leader, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(a_proposal_that_is_lost_with_its_leader_has_no_outcomes, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(without_a_quorum_nothing_is_promised, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(one_goes_on_alone, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(those_left_behind_do_not_take_it_back, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(only_managers_propose, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(the_log_is_sealed_with_the_newest_key, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(the_chain_of_commits_is_short, set_up, tear_down),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
