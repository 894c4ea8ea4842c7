/* SPDX-License-Identifier: BSD-2-Clause */
/* What `docker swarm init` begins with, against what a real swarm shows right after it. */
#include "control/membership/founding.h"

#include "tests/unit/control/ca/ca_bed.h"

#include "control/allocator/allocator.h"
#include "control/json/map.h"

static struct store *store;
static struct cluster_ca ca;
static uint64_t seed = 1;
static struct unlock_key unlock;

/* Of the recording: GET /swarm, but for the roots, the tokens and the times. */
static const char recorded_spec[] =
    "{\"Name\":\"default\",\"Labels\":{},\"Orchestration\":{\"TaskHistoryRetentionLimit\":5},"
    "\"Raft\":{\"SnapshotInterval\":10000,\"KeepOldSnapshots\":0,\"LogEntriesForSlowFollowers\":"
    "500,\"ElectionTick\":10,\"HeartbeatTick\":1},\"Dispatcher\":{\"HeartbeatPeriod\":5000000000},"
    "\"CAConfig\":{\"NodeCertExpiry\":7776000000000000},\"TaskDefaults\":{},\"EncryptionConfig\":"
    "{\"AutoLockManagers\":false}}";

static struct founding_options options_of(const Fl__SwarmInitRequest *request)
{
	static Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	static char host[] = "Master";

	description.hostname = host;
	return (struct founding_options){.cluster_id = "4z2cmijlqvqvvmb9x4l8wcnib",
					 .node_id = "vyhn81jk97qz1ntt1z0uxy0u4",
					 .raft_id = 7,
					 .ca = &ca,
					 .request = request,
					 .description = &description,
					 .address = "127.0.0.1",
					 .manager_addr = "127.0.0.1:2377",
					 .random = bed_random,
					 .random_context = &seed,
					 .now = 1000};
}

static void apply(struct transaction *transaction, uint64_t index)
{
	struct store_result result = {0};
	size_t size;
	const void *bytes = transaction_bytes(transaction, &size);

	assert_int_equal(store_apply(store, index, bytes, size, &result), 0);
	for (size_t i = 0; i < result.change_count; i++)
		assert_int_equal(result.outcomes[i], STORE_DONE);
	store_result_clear(&result);
	transaction_free(transaction);
}

static const Fl__Cluster *found(const struct founding_options *options)
{
	struct transaction *transaction;
	struct error error = {0};

	if (founding_make(options, &transaction, &error))
		fail_msg("%s", error.message);
	apply(transaction, 2);
	return store_get(store_now(store), STORE_CLUSTER, options->cluster_id);
}

static void check_json(const ProtobufCMessage *message, const char *expected)
{
	struct json_map *map = json_map_new();
	json_t *wanted = json_loads(expected, 0, NULL), *json = json_map_encode(map, message);

	if (!json_equal(wanted, json))
		fail_msg("%s", json_dumps(json, JSON_COMPACT));
	json_decref(wanted);
	json_decref(json);
	json_map_free(map);
}

static int set_up(void **state)
{
	(void)state;
	store = store_new();
	ca = bed_cluster(&seed);
	return unlock_key_generate(bed_random, &seed, &unlock);
}

static int tear_down(void **state)
{
	(void)state;
	cluster_ca_clear(&ca);
	store_free(store);
	return 0;
}

static void the_cluster_is_as_docker_shows_it(void **state)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const struct founding_options options = options_of(&request);
	const Fl__Cluster *cluster = found(&options);

	(void)state;
	check_json(&cluster->spec->base, recorded_spec);
	assert_int_equal(cluster->n_default_addr_pool, 0); /* "DefaultAddrPool": null */
	assert_int_equal(cluster->subnet_size, 24);
	assert_int_equal(cluster->data_path_port, 4789);
	assert_false(cluster->root_rotation_in_progress);
	assert_string_equal(cluster->join_tokens->worker, ca.worker_token);
	assert_string_equal(cluster->tls_info->trust_root, ca.root.certificate);
	/* CN=swarm-ca: MBMxETAPBgNVBAMTCHN3YXJtLWNh in base 64. */
	assert_int_equal(cluster->tls_info->cert_issuer_subject.len, 21);
	assert_memory_equal(cluster->tls_info->cert_issuer_subject.data + 13, "swarm-ca", 8);
	assert_int_equal(cluster->flow_key.len, 16);
	assert_null(founding_read_lock(cluster));
}

static void the_node_is_its_leader(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const struct founding_options options = options_of(&request);
	const Fl__Node *node;

	(void)state;
	request.has_availability = true;
	request.availability = FL__NODE_SPEC__AVAILABILITY__DRAIN;
	found(&options);
	node = store_get(store_now(store), STORE_NODE, options.node_id);
	check_json(&node->spec->base,
		   "{\"Labels\":{},\"Role\":\"manager\",\"Availability\":\"drain\"}");
	check_json(&node->status->base, "{\"State\":\"ready\",\"Addr\":\"127.0.0.1\"}");
	check_json(&node->manager_status->base,
		   "{\"Leader\":true,\"Reachability\":\"reachable\",\"Addr\":\"127.0.0.1:2377\"}");
	assert_string_equal(node->description->hostname, "Master");
	assert_string_equal(node->description->tls_info->trust_root, ca.root.certificate);
	assert_int_equal(node->manager_status->raft_id, 7);
	assert_int_equal(node->role, FL__NODE_SPEC__ROLE__MANAGER);
	assert_int_equal(node->membership, FL__NODE__MEMBERSHIP__ACCEPTED);
}

static void the_allocator_completes_the_ingress_network(void **state)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const struct founding_options options = options_of(&request);
	struct allocator *allocator = allocator_new();
	struct transaction *transaction;
	const Fl__Network *network;
	const void *object;
	int64_t next;

	(void)state;
	found(&options);
	assert_int_equal(allocator_reset(allocator, store_now(store), 1), 0);
	assert_int_equal(allocator_run(allocator, 1, &transaction, &next), 0);
	assert_non_null(transaction);
	apply(transaction, 3);
	assert_int_equal(store_find(store_now(store), STORE_NETWORK, "ingress", &object, NULL), 0);
	network = object;
	check_json(
	    &network->spec->base,
	    "{\"Name\":\"ingress\",\"Labels\":{},\"DriverConfiguration\":{},\"Ingress\":true,"
	    "\"IPAMOptions\":{\"Driver\":{}},\"Scope\":\"swarm\"}");
	check_json(&network->ipam_options->base,
		   "{\"Driver\":{\"Name\":\"default\"},\"Configs\":[{\"Subnet\":\"10.0.0.0/24\","
		   "\"Gateway\":\"10.0.0.1\"}]}");
	check_json(&network->driver_state->base,
		   "{\"Name\":\"overlay\",\"Options\":{"
		   "\"com.docker.network.driver.overlay.vxlanid_list\":\"4096\"}}");
	allocator_free(allocator);
}

static void what_the_user_says_takes_the_place_of_defaults(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	Fl__OrchestrationConfig orchestration = FL__ORCHESTRATION_CONFIG__INIT;
	Fl__DispatcherConfig dispatcher = FL__DISPATCHER_CONFIG__INIT;
	struct founding_options options = options_of(&request);
	char pool[] = "10.20.0.0/16", *pools[] = {pool};
	const Fl__Cluster *cluster;

	(void)state;
	request.spec = &spec;
	request.default_addr_pool = pools;
	request.n_default_addr_pool = 1;
	request.subnet_size = 26;
	request.data_path_port = 4790;
	spec.orchestration = &orchestration;
	orchestration.has_task_history_retention_limit = true; /* 0 */
	spec.dispatcher = &dispatcher;
	dispatcher.heartbeat_period = 7;
	options.unlock = &unlock;
	cluster = found(&options);
	assert_int_equal(cluster->spec->orchestration->task_history_retention_limit, 0);
	assert_int_equal(cluster->spec->dispatcher->heartbeat_period, 7);
	assert_int_equal(cluster->spec->raft->snapshot_interval, 10000);
	assert_string_equal(cluster->default_addr_pool[0], pool);
	assert_int_equal(cluster->subnet_size, 26);
	assert_int_equal(cluster->data_path_port, 4790);
	assert_true(cluster->spec->encryption_config->auto_lock_managers);
	assert_true(unlock_key_equals(founding_read_lock(cluster), &unlock));
}

/* docker's client says it beside the spec; the SDK for Python, and so Ansible, in it alone. */
static void a_lock_is_asked_for_in_either_place(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	Fl__EncryptionConfig encryption = FL__ENCRYPTION_CONFIG__INIT;

	(void)state;
	assert_false(founding_is_locked(&request));
	request.spec = &spec;
	assert_false(founding_is_locked(&request));
	spec.encryption_config = &encryption;
	assert_false(founding_is_locked(&request));
	encryption.has_auto_lock_managers = encryption.auto_lock_managers = true;
	assert_true(founding_is_locked(&request));
	request.spec = NULL;
	request.auto_lock_managers = true;
	assert_true(founding_is_locked(&request));
}

static void create_ca(const Fl__SwarmInitRequest *request, struct cluster_ca *created)
{
	struct error error = {0};

	if (founding_create_ca(request, BED_NOW, bed_random, &seed, created, &error))
		fail_msg("%s", error.message);
	assert_false(cluster_ca_rotates(created));
}

/* Who sends the spec back as it is shown does not ask for another root. */
static void a_forced_rotation_is_done_with_the_first_root(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	Fl__CAConfig config = FL__CACONFIG__INIT;
	struct founding_options options = options_of(&request);
	const struct ca_wish same = {.force_rotate = 3}, next = {.force_rotate = 4};
	struct cluster_ca created, read, updated;
	const Fl__Cluster *cluster;

	(void)state;
	request.spec = &spec;
	spec.ca_config = &config;
	config.has_force_rotate = true;
	config.force_rotate = 3;
	create_ca(&request, &created);
	options.ca = &created;
	cluster = found(&options);
	assert_int_equal(cluster->spec->ca_config->force_rotate, 3);
	assert_int_equal(founding_read_ca(cluster, &read), 0);
	assert_int_equal(cluster_ca_update(&read, &same, BED_NOW, &updated, NULL), 0);
	assert_false(cluster_ca_rotates(&updated));
	cluster_ca_clear(&updated);
	assert_int_equal(cluster_ca_update(&read, &next, BED_NOW, &updated, NULL), 0);
	assert_true(cluster_ca_rotates(&updated));
	cluster_ca_clear(&updated);
	cluster_ca_clear(&read);
	cluster_ca_clear(&created);
}

static void a_root_that_is_given_is_taken(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	Fl__CAConfig config = FL__CACONFIG__INIT;
	struct error error = {0};
	struct cluster_ca created;

	(void)state;
	request.spec = &spec;
	spec.ca_config = &config;
	config.signing_ca_cert = ca.root.certificate;
	config.signing_ca_key = ca.root.key;
	create_ca(&request, &created);
	assert_string_equal(created.root.certificate, ca.root.certificate);
	assert_string_equal(created.root.key, ca.root.key);
	cluster_ca_clear(&created);

	config.signing_ca_cert = NULL;
	assert_int_equal(
	    founding_create_ca(&request, BED_NOW, bed_random, &seed, &created, &error), -EINVAL);
	assert_string_equal(error.message, "if a signing CA key is provided, the signing CA cert "
					     "must also be provided");
	request.spec = NULL;
	assert_int_equal(
	    founding_create_ca(&request, BED_NOW, bed_no_random, NULL, &created, &error), -ENOSYS);
}

static void refuse(const char *pools, uint32_t subnet_size, uint32_t port, const char *words)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	char text[128], *list[8], *rest = text;
	struct error error = {0};

	snprintf(text, sizeof(text), "%s", pools);
	request.default_addr_pool = list;
	while (*text && rest)
		list[request.n_default_addr_pool++] = strsep(&rest, ",");
	request.subnet_size = subnet_size;
	request.data_path_port = port;
	assert_int_equal(founding_check(&request, &error), words ? -EINVAL : 0);
	assert_string_equal(error.message, words ? words : "");
}

static void what_makes_no_sense_is_refused(void **state)
{
	(void)state;
	refuse("", 0, 0, NULL);
	refuse("10.0.0.0/8,20.0.0.0/16", 24, 1024, NULL);
	refuse("10.0.0.0/8", 30, 0, "subnet size is out of range: 30");
	refuse("10.0.0.0", 0, 0, "invalid base pool 10.0.0.0: invalid CIDR address: 10.0.0.0");
	refuse("x/8", 0, 0, "invalid base pool x/8: invalid CIDR address: x/8");
	refuse("10.0.0.0/25", 24, 0,
	       "invalid CIDR: \"10.0.0.0/25\". Subnet size is too small for pool: 24");
	refuse("10.0.0.0/8,10.1.0.0/16", 24, 0,
	       "invalid base pool 10.1.0.0/16: Pool overlaps with other one on this address space");
	refuse("", 0, 1023, "Datapath port number is not in valid range (1024-49151) : 1023");
	refuse("", 0, 49152, "Datapath port number is not in valid range (1024-49151) : 49152");
}

/* In the words of a later change, whose rules are the same. */
static void nor_is_such_a_spec(void **state)
{
	Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	Fl__DispatcherConfig dispatcher = FL__DISPATCHER_CONFIG__INIT;
	Fl__CAConfig authority = FL__CACONFIG__INIT;
	struct error error;

	(void)state;
	request.spec = &spec;
	spec.ca_config = &authority;
	spec.dispatcher = &dispatcher;
	authority.node_cert_expiry = INT64_C(3600000000000);
	assert_int_equal(founding_check(&request, &error), 0);
	authority.node_cert_expiry--;
	assert_int_equal(founding_check(&request, &error), -EINVAL);
	assert_string_equal(error.message, "minimum certificate expiry time is: 1h0m0s");
	authority.node_cert_expiry = 0;
	dispatcher.heartbeat_period = -1;
	assert_int_equal(founding_check(&request, &error), -EINVAL);
	assert_string_equal(error.message, "heartbeat time period cannot be a negative duration");
}

/* Through the store, as a rotation of the root goes. */
static void an_authority_comes_back_as_it_was(void **state)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const struct founding_options options = options_of(&request);
	const Fl__Cluster *cluster = found(&options);
	const struct ca_wish wish = {.force_rotate = 1};
	struct transaction *transaction = transaction_new(1, false);
	struct cluster_ca read, rotating, again;
	struct founding_authority room;
	Fl__Cluster update;

	(void)state;
	assert_int_equal(founding_read_ca(cluster, &read), 0);
	assert_string_equal(read.root.certificate, ca.root.certificate);
	assert_string_equal(read.root.key, ca.root.key);
	assert_string_equal(read.manager_token, ca.manager_token);
	assert_false(cluster_ca_rotates(&read));
	assert_int_equal(cluster_ca_update(&read, &wish, BED_NOW, &rotating, NULL), 0);
	assert_true(cluster_ca_rotates(&rotating));

	update = *cluster;
	assert_int_equal(founding_write_ca(&rotating, &room, &update), 0);
	assert_int_equal(transaction_update(transaction, &update.base), 0);
	apply(transaction, 3);
	cluster = store_get(store_now(store), STORE_CLUSTER, options.cluster_id);
	assert_true(cluster->root_rotation_in_progress);
	assert_int_equal(founding_read_ca(cluster, &again), 0);
	assert_string_equal(again.next.certificate, rotating.next.certificate);
	assert_string_equal(again.next.key, rotating.next.key);
	assert_string_equal(again.cross_signed, rotating.cross_signed);
	assert_int_equal(again.last_forced_rotation, 1);
	cluster_ca_clear(&read);
	cluster_ca_clear(&rotating);
	cluster_ca_clear(&again);
}

/* A cluster whose authority a manager could not go on with. */
static void half_an_authority_is_none(void **state)
{
	const Fl__SwarmInitRequest request = FL__SWARM_INIT_REQUEST__INIT;
	const struct founding_options options = options_of(&request);
	const Fl__Cluster *cluster = found(&options);
	const ProtobufCBinaryData none = {0}, cut = {3, (uint8_t *)"a\0b"},
				  pem = cluster->root_ca->ca_cert;
	Fl__RootRotation rotation = FL__ROOT_ROTATION__INIT;
	Fl__JoinTokens tokens = *cluster->join_tokens;
	Fl__RootCA root = *cluster->root_ca;
	Fl__Cluster update = *cluster;
	struct cluster_ca read;

	(void)state;
	update.root_ca = &root;
	update.join_tokens = &tokens;
	assert_int_equal(founding_read_ca(&update, &read), 0);
	cluster_ca_clear(&read);
	root.ca_cert = none;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	root.ca_cert = cut;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	root.ca_cert = pem;
	root.ca_key = cut;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	root.ca_key = none; /* kept elsewhere */
	assert_int_equal(founding_read_ca(&update, &read), 0);
	assert_null(read.root.key);
	cluster_ca_clear(&read);

	root.rotation = &rotation;
	rotation.has_ca_cert = rotation.has_cross_signed_cert = true;
	rotation.ca_cert = pem;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	rotation.ca_cert = none;
	rotation.cross_signed_cert = pem;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	rotation.ca_cert = pem;
	assert_int_equal(founding_read_ca(&update, &read), 0);
	cluster_ca_clear(&read);
	root.rotation = NULL;

	tokens.worker = (char *)(uintptr_t) "SWMTKN-1-short";
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	tokens.worker = cluster->join_tokens->worker;
	tokens.manager = NULL;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	update.join_tokens = NULL;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
	update.join_tokens = &tokens;
	update.root_ca = NULL;
	assert_int_equal(founding_read_ca(&update, &read), -EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(the_cluster_is_as_docker_shows_it, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(the_node_is_its_leader, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(the_allocator_completes_the_ingress_network, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(what_the_user_says_takes_the_place_of_defaults, set_up,
					    tear_down),
	    cmocka_unit_test(a_lock_is_asked_for_in_either_place),
	    cmocka_unit_test_setup_teardown(a_forced_rotation_is_done_with_the_first_root, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(a_root_that_is_given_is_taken, set_up, tear_down),
	    cmocka_unit_test(what_makes_no_sense_is_refused),
	    cmocka_unit_test(nor_is_such_a_spec),
	    cmocka_unit_test_setup_teardown(an_authority_comes_back_as_it_was, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(half_an_authority_is_none, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
