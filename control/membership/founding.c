/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/membership/founding.h"

#include <errno.h>
#include <string.h>

#include "control/allocator/address.h"
#include "control/base/nanoseconds.h"

#define LOCK_SUBSYSTEM "manager"

/* Messages have no const. */
static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static ProtobufCBinaryData bytes_of(const void *data, size_t size)
{
	return (ProtobufCBinaryData){size, (uint8_t *)(uintptr_t)data};
}

static ProtobufCBinaryData bytes_of_text(const char *from)
{
	return bytes_of(from, strlen(from));
}

/* -- what dockerd refuses ---------------------------------------------------------------------- */

/* IPv4 alone: overlay networks get no other subnets by default. */
static int parse_pool(const char *pool, uint32_t subnet_size, struct prefix *prefix,
		      struct error *error)
{
	if (!strchr(pool, '/') || prefix_parse(pool, prefix))
		return error_set(error, -EINVAL,
				   "invalid base pool %s: invalid CIDR address: %s", pool, pool);
	if (!address_is_v4(prefix->first))
		return error_set(error, -EINVAL, "invalid base pool %s: not an IPv4 subnet",
				   pool);
	if (subnet_size < prefix->length)
		return error_set(error, -EINVAL,
				   "invalid CIDR: \"%s\". Subnet size is too small for pool: %u",
				   pool, subnet_size);
	return 0;
}

static uint32_t subnet_size_of(const Fl__SwarmInitRequest *request)
{
	return request->subnet_size ? request->subnet_size : FOUNDING_SUBNET_SIZE;
}

static int check_pools(const Fl__SwarmInitRequest *request, struct error *error)
{
	struct prefix pools[FOUNDING_POOLS_MAX];
	const uint32_t subnet_size = subnet_size_of(request);

	if (subnet_size > FOUNDING_SUBNET_SIZE_MAX)
		return error_set(error, -EINVAL, "subnet size is out of range: %u",
				   subnet_size);
	if (request->n_default_addr_pool > FOUNDING_POOLS_MAX)
		return error_set(error, -EINVAL, "more than %d default address pools",
				   FOUNDING_POOLS_MAX);
	for (size_t i = 0; i < request->n_default_addr_pool; i++) {
		const char *pool = request->default_addr_pool[i];
		const int err = parse_pool(pool, subnet_size, &pools[i], error);

		if (err)
			return err;
		for (size_t j = 0; j < i; j++)
			if (pools[j].first <= pools[i].last && pools[i].first <= pools[j].last)
				return error_set(error, -EINVAL,
						   "invalid base pool %s: Pool overlaps with other "
						   "one on this address space",
						   pool);
	}
	return 0;
}

int founding_check_spec(const Fl__ClusterSpec *spec, struct error *error)
{
	const Fl__CAConfig *ca = spec->ca_config;

	if (ca && ca->node_cert_expiry && ca->node_cert_expiry / NS_PER_S < CA_NODE_LIFE_MIN_S)
		return error_set(error, -EINVAL, "minimum certificate expiry time is: 1h0m0s");
	if (ca && ca->n_external_cas)
		return error_set(error, -EINVAL, "external CAs are not supported");
	if (spec->dispatcher && spec->dispatcher->heartbeat_period < 0)
		return error_set(error, -EINVAL,
				   "heartbeat time period cannot be a negative duration");
	return 0;
}

int founding_check(const Fl__SwarmInitRequest *request, struct error *error)
{
	const Fl__ClusterSpec *spec = request->spec;
	const uint32_t port = request->data_path_port;
	int err;

	if (spec && spec->name && *spec->name && strcmp(spec->name, "default"))
		return error_set(error, -EINVAL, "swarm spec must be named \"default\"");
	/* IANA's registered ports. */
	if (port && (port < 1024 || port > 49151))
		return error_set(error, -EINVAL,
				   "Datapath port number is not in valid range (1024-49151) : %u",
				   port);
	err = spec ? founding_check_spec(spec, error) : 0;
	return err ? err : check_pools(request, error);
}

/* -- the cluster ------------------------------------------------------------------------------- */

bool founding_is_locked(const Fl__SwarmInitRequest *request)
{
	const Fl__ClusterSpec *spec = request->spec;

	return request->auto_lock_managers ||
	       (spec && spec->encryption_config && spec->encryption_config->auto_lock_managers);
}

int founding_create_ca(const Fl__SwarmInitRequest *request, int64_t now_s, id_random *random,
		       void *context, struct cluster_ca *out, struct error *error)
{
	const Fl__CAConfig *wanted = request->spec ? request->spec->ca_config : NULL;
	struct ca_wish wish = {0};
	struct cluster_ca fresh, followed;
	int err = cluster_ca_create(now_s, random, context, &fresh, error);

	if (err)
		return err;
	if (wanted) {
		wish.certificate = pem_of(wanted->signing_ca_cert);
		wish.key = pem_of(wanted->signing_ca_key);
		/* This root is new already: a later update that repeats the number is no wish. */
		wish.force_rotate = fresh.last_forced_rotation = wanted->force_rotate;
	}
	err = cluster_ca_update(&fresh, &wish, now_s, &followed, error);
	cluster_ca_clear(&fresh);
	if (err || !cluster_ca_rotates(&followed)) {
		if (!err)
			*out = followed;
		return err;
	}
	/* Nobody has a certificate of the old one yet. */
	err = cluster_ca_finish(&followed, random, context, out);
	cluster_ca_clear(&followed);
	return err ? error_set(error, err, "join tokens: no random numbers") : 0;
}

/* A field that the user gave a value; 0 is as good as none. */
#define TAKE(to, from, field)                                                                      \
	do {                                                                                       \
		if ((from)->field)                                                                 \
			(to)->field = (from)->field;                                               \
	} while (0)

static void take_raft(const Fl__RaftConfig *wanted, Fl__RaftConfig *raft)
{
	TAKE(raft, wanted, snapshot_interval);
	if (wanted->has_keep_old_snapshots) /* 0 is a value */
		raft->keep_old_snapshots = wanted->keep_old_snapshots;
	TAKE(raft, wanted, log_entries_for_slow_followers);
	TAKE(raft, wanted, election_tick);
	TAKE(raft, wanted, heartbeat_tick);
}

/* What a request says of it, in the place of what is. */
static void take_spec(const Fl__ClusterSpec *wanted, struct founding_spec *made)
{
	if (wanted->name && *wanted->name)
		made->spec.name = wanted->name;
	if (wanted->n_labels) {
		made->spec.labels = wanted->labels;
		made->spec.n_labels = wanted->n_labels;
	}
	/* 0 is a value. */
	if (wanted->orchestration && wanted->orchestration->has_task_history_retention_limit)
		made->orchestration.task_history_retention_limit =
		    wanted->orchestration->task_history_retention_limit;
	if (wanted->raft)
		take_raft(wanted->raft, &made->raft);
	if (wanted->dispatcher)
		TAKE(&made->dispatcher, wanted->dispatcher, heartbeat_period);
	if (wanted->ca_config)
		TAKE(&made->ca, wanted->ca_config, node_cert_expiry);
	if (wanted->task_defaults)
		TAKE(&made->task_defaults, wanted->task_defaults, log_driver);
}

static void init_spec(struct founding_spec *made)
{
	fl__cluster_spec__init(&made->spec);
	fl__orchestration_config__init(&made->orchestration);
	fl__raft_config__init(&made->raft);
	fl__dispatcher_config__init(&made->dispatcher);
	fl__caconfig__init(&made->ca);
	fl__task_defaults__init(&made->task_defaults);
	fl__encryption_config__init(&made->encryption);
	made->spec.orchestration = &made->orchestration;
	made->spec.raft = &made->raft;
	made->spec.dispatcher = &made->dispatcher;
	made->spec.ca_config = &made->ca;
	made->spec.task_defaults = &made->task_defaults;
	made->spec.encryption_config = &made->encryption;
}

void founding_merge_spec(const Fl__ClusterSpec *is, const Fl__ClusterSpec *wanted,
			 struct founding_spec *merged)
{
	init_spec(merged);
	merged->spec.name = is->name;
	merged->spec.n_labels = is->n_labels;
	merged->spec.labels = is->labels;
	if (is->orchestration)
		merged->orchestration = *is->orchestration;
	if (is->raft)
		merged->raft = *is->raft;
	if (is->dispatcher)
		merged->dispatcher = *is->dispatcher;
	if (is->ca_config)
		merged->ca = *is->ca_config;
	if (is->task_defaults)
		merged->task_defaults = *is->task_defaults;
	take_spec(wanted, merged);
	/* Of these what is not said is none. */
	merged->encryption.has_auto_lock_managers = true;
	merged->encryption.auto_lock_managers =
	    wanted->encryption_config && wanted->encryption_config->auto_lock_managers;
	merged->ca.has_force_rotate = true;
	merged->ca.force_rotate = wanted->ca_config ? wanted->ca_config->force_rotate : 0;
	merged->ca.signing_ca_cert = wanted->ca_config ? wanted->ca_config->signing_ca_cert : NULL;
	merged->ca.signing_ca_key = wanted->ca_config ? wanted->ca_config->signing_ca_key : NULL;
	merged->ca.n_external_cas = wanted->ca_config ? wanted->ca_config->n_external_cas : 0;
	merged->ca.external_cas = wanted->ca_config ? wanted->ca_config->external_cas : NULL;
}

static void make_spec(const Fl__ClusterSpec *wanted, struct founding_spec *made)
{
	init_spec(made);
	made->spec.name = text("default");
	made->orchestration.has_task_history_retention_limit = true;
	made->orchestration.task_history_retention_limit = 5;
	made->raft.has_snapshot_interval = made->raft.has_keep_old_snapshots = true;
	made->raft.has_log_entries_for_slow_followers = true;
	made->raft.has_election_tick = made->raft.has_heartbeat_tick = true;
	made->raft.snapshot_interval = 10000;
	made->raft.log_entries_for_slow_followers = 500;
	made->raft.election_tick = FOUNDING_ELECTION_TICK;
	made->raft.heartbeat_tick = FOUNDING_HEARTBEAT_TICK;
	made->dispatcher.has_heartbeat_period = true;
	made->dispatcher.heartbeat_period = FOUNDING_HEARTBEAT_S * NS_PER_S;
	made->ca.has_node_cert_expiry = true;
	made->ca.node_cert_expiry = CA_NODE_LIFE_S * NS_PER_S;
	made->encryption.has_auto_lock_managers = true;
	if (!wanted)
		return;
	take_spec(wanted, made);
	if (wanted->ca_config) {
		made->ca.has_force_rotate = true;
		made->ca.force_rotate = wanted->ca_config->force_rotate;
	}
}

static int add_cluster(const struct founding_options *options, struct transaction *transaction)
{
	const Fl__SwarmInitRequest *request = options->request;
	uint8_t flow_key[FOUNDING_FLOW_KEY_SIZE];
	struct founding_authority authority;
	struct founding_lock lock;
	struct founding_spec spec;
	Fl__Cluster cluster = FL__CLUSTER__INIT;
	int err;

	make_spec(request->spec, &spec);
	cluster.id = text(options->cluster_id);
	cluster.spec = &spec.spec;
	cluster.default_addr_pool = request->default_addr_pool;
	cluster.n_default_addr_pool = request->n_default_addr_pool;
	cluster.has_subnet_size = cluster.has_data_path_port = cluster.has_flow_key = true;
	cluster.subnet_size = subnet_size_of(request);
	cluster.data_path_port =
	    request->data_path_port ? request->data_path_port : FOUNDING_DATA_PATH_PORT;
	cluster.flow_key = bytes_of(flow_key, sizeof(flow_key));
	if (options->unlock)
		founding_write_lock(options->unlock, &lock, &cluster);
	err = options->random(options->random_context, flow_key, sizeof(flow_key));
	if (!err)
		err = founding_write_ca(options->ca, &authority, &cluster);
	return err ? err : transaction_create(transaction, &cluster.base);
}

/* -- its first node and network ---------------------------------------------------------------- */

static void write_tls_info(const struct issuer *issuer, const char *root, Fl__TLSInfo *info)
{
	fl__tlsinfo__init(info);
	info->trust_root = text(root);
	info->has_cert_issuer_subject = info->has_cert_issuer_public_key = true;
	info->cert_issuer_subject = bytes_of(issuer->subject, issuer->subject_size);
	info->cert_issuer_public_key = bytes_of(issuer->public_key, issuer->public_key_size);
}

static int add_node(const struct founding_options *options, struct transaction *transaction)
{
	const struct root_ca *root = &options->ca->root;
	Fl__Node node = FL__NODE__INIT;
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__NodeDescription description = *options->description;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;
	Fl__ManagerStatus manager = FL__MANAGER_STATUS__INIT;
	Fl__TLSInfo tls_info;
	struct issuer issuer;
	int err = issuer_of_pem(pem_of(root->certificate), &issuer, NULL);

	if (err)
		return err;
	write_tls_info(&issuer, root->certificate, &tls_info);
	if (!description.tls_info)
		description.tls_info = &tls_info;
	spec.has_role = spec.has_availability = true;
	spec.role = FL__NODE_SPEC__ROLE__MANAGER;
	spec.availability = options->request->availability;
	status.has_state = true;
	status.state = FL__NODE_STATUS__STATE__READY;
	status.addr = text(options->address);
	manager.has_leader = manager.has_reachability = manager.has_raft_id = true;
	manager.leader = true;
	manager.reachability = FL__MANAGER_STATUS__REACHABILITY__REACHABLE;
	manager.addr = text(options->manager_addr);
	manager.raft_id = options->raft_id;

	node.id = text(options->node_id);
	node.spec = &spec;
	node.description = &description;
	node.status = &status;
	node.manager_status = &manager;
	node.has_membership = node.has_role = true;
	node.membership = FL__NODE__MEMBERSHIP__ACCEPTED;
	node.role = FL__NODE_SPEC__ROLE__MANAGER;
	return transaction_create(transaction, &node.base);
}

/* Subnet and VNI are the allocator's: 10.0.0.0/24 and 4096 where nothing else is asked for. */
static int add_ingress(const struct founding_options *options, struct transaction *transaction)
{
	char id[ID_SIZE];
	Fl__Network network = FL__NETWORK__INIT;
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Driver driver = FL__DRIVER__INIT, ipam_driver = FL__DRIVER__INIT;
	Fl__IPAMOptions ipam = FL__IPAMOPTIONS__INIT;
	int err = id_generate(options->random, options->random_context, id);

	if (err)
		return err;
	ipam.driver = &ipam_driver;
	spec.name = text("ingress");
	spec.driver_configuration = &driver;
	spec.has_ingress = spec.ingress = true;
	spec.ipam_options = &ipam;
	spec.scope = text("swarm");
	network.id = id;
	network.spec = &spec;
	return transaction_create(transaction, &network.base);
}

/* `docker service create --network host`. */
static int add_predefined(const struct founding_options *options, const char *name,
			  struct transaction *transaction)
{
	char id[ID_SIZE];
	Fl__Network network = FL__NETWORK__INIT;
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;
	Fl__KeyValue label = FL__KEY_VALUE__INIT, *labels[] = {&label};
	int err = id_generate(options->random, options->random_context, id);

	if (err)
		return err;
	label.key = text(FOUNDING_PREDEFINED);
	label.value = text("true");
	driver.name = text(name); /* each has a driver of its own */
	spec.name = text(name);
	spec.labels = labels;
	spec.n_labels = 1;
	spec.driver_configuration = &driver;
	spec.scope = text("swarm");
	network.id = id;
	network.spec = &spec;
	return transaction_create(transaction, &network.base);
}

int founding_make(const struct founding_options *options, struct transaction **out,
		  struct error *error)
{
	struct transaction *transaction;
	int err = founding_check(options->request, error);

	if (err)
		return err;
	transaction = transaction_new(options->now, true);
	err = transaction ? add_cluster(options, transaction) : -ENOMEM;
	if (!err)
		err = add_node(options, transaction);
	if (!err)
		err = add_ingress(options, transaction);
	if (!err)
		err = add_predefined(options, "bridge", transaction);
	if (!err)
		err = add_predefined(options, "host", transaction);
	if (err) {
		transaction_free(transaction);
		return error_set(error, err, "cannot make the new cluster: %s", strerror(-err));
	}
	*out = transaction;
	return 0;
}

/* -- the authority, there and back ------------------------------------------------------------- */

int founding_write_ca(const struct cluster_ca *ca, struct founding_authority *room,
		      Fl__Cluster *cluster)
{
	const int err =
	    issuer_of_pem(pem_of(cluster_ca_desired(ca)->certificate), &room->issuer, NULL);

	if (err)
		return err;
	fl__root_ca__init(&room->root);
	fl__root_rotation__init(&room->rotation);
	fl__join_tokens__init(&room->tokens);
	write_tls_info(&room->issuer, ca->root.certificate, &room->tls_info);
	room->root.has_ca_cert = true;
	room->root.ca_cert = bytes_of_text(ca->root.certificate);
	room->root.has_ca_key = ca->root.key != NULL;
	if (ca->root.key)
		room->root.ca_key = bytes_of_text(ca->root.key);
	room->root.has_last_forced_rotation = true;
	room->root.last_forced_rotation = ca->last_forced_rotation;
	if (cluster_ca_rotates(ca)) {
		room->root.rotation = &room->rotation;
		room->rotation.has_ca_cert = room->rotation.has_cross_signed_cert = true;
		room->rotation.ca_cert = bytes_of_text(ca->next.certificate);
		room->rotation.has_ca_key = ca->next.key != NULL;
		if (ca->next.key)
			room->rotation.ca_key = bytes_of_text(ca->next.key);
		room->rotation.cross_signed_cert = bytes_of_text(ca->cross_signed);
	}
	room->tokens.worker = text(ca->worker_token);
	room->tokens.manager = text(ca->manager_token);
	cluster->root_ca = &room->root;
	cluster->join_tokens = &room->tokens;
	cluster->tls_info = &room->tls_info;
	cluster->has_root_rotation_in_progress = true;
	cluster->root_rotation_in_progress = cluster_ca_rotates(ca);
	return 0;
}

/* -EBADMSG: not a text. */
static int read_text(protobuf_c_boolean has, const ProtobufCBinaryData *data, char **out)
{
	if (!has || !data->len)
		return 0;
	if (memchr(data->data, 0, data->len))
		return -EBADMSG;
	*out = pem_copy((struct pem){(const char *)data->data, data->len});
	return *out ? 0 : -ENOMEM;
}

static int read_rotation(const Fl__RootRotation *rotation, struct cluster_ca *ca)
{
	int err = read_text(rotation->has_ca_cert, &rotation->ca_cert, &ca->next.certificate);

	if (!err)
		err = read_text(rotation->has_ca_key, &rotation->ca_key, &ca->next.key);
	if (!err)
		err = read_text(rotation->has_cross_signed_cert, &rotation->cross_signed_cert,
				&ca->cross_signed);
	return err || (ca->next.certificate && ca->cross_signed) ? err : -EBADMSG;
}

static int read_token(const char *token, char out[JOIN_TOKEN_SIZE])
{
	if (!token || strlen(token) != JOIN_TOKEN_LENGTH)
		return -EBADMSG;
	strcpy(out, token);
	return 0;
}

int founding_read_ca(const Fl__Cluster *cluster, struct cluster_ca *ca)
{
	const Fl__RootCA *root = cluster->root_ca;
	struct cluster_ca read = {0};
	int err;

	if (!root || !cluster->join_tokens)
		return -EBADMSG;
	read.last_forced_rotation = root->last_forced_rotation;
	err = read_token(cluster->join_tokens->worker, read.worker_token);
	if (!err)
		err = read_token(cluster->join_tokens->manager, read.manager_token);
	if (!err)
		err = read_text(root->has_ca_cert, &root->ca_cert, &read.root.certificate);
	if (!err)
		err = read_text(root->has_ca_key, &root->ca_key, &read.root.key);
	if (!err && !read.root.certificate)
		err = -EBADMSG;
	if (!err && root->rotation)
		err = read_rotation(root->rotation, &read);
	if (err)
		cluster_ca_clear(&read);
	else
		*ca = read;
	return err;
}

/* -- autolock ---------------------------------------------------------------------------------- */

void founding_write_lock(const struct unlock_key *key, struct founding_lock *room,
			 Fl__Cluster *cluster)
{
	if (cluster->spec)
		room->spec = *cluster->spec;
	else
		fl__cluster_spec__init(&room->spec);
	fl__encryption_config__init(&room->encryption);
	room->encryption.has_auto_lock_managers = true;
	room->encryption.auto_lock_managers = key != NULL;
	room->spec.encryption_config = &room->encryption;
	cluster->spec = &room->spec;
	fl__unlock_key__init(&room->key);
	room->keys[0] = &room->key;
	room->key.subsystem = text(LOCK_SUBSYSTEM);
	room->key.has_key = true;
	if (key)
		room->key.key = bytes_of(key->bytes, sizeof(key->bytes));
	cluster->unlock_keys = key ? room->keys : NULL;
	cluster->n_unlock_keys = key ? 1 : 0;
}

const struct unlock_key *founding_read_lock(const Fl__Cluster *cluster)
{
	_Static_assert(sizeof(struct unlock_key) == CA_KEY_SIZE, "it is its bytes");

	for (size_t i = 0; i < cluster->n_unlock_keys; i++) {
		const Fl__UnlockKey *key = cluster->unlock_keys[i];

		if (key->subsystem && !strcmp(key->subsystem, LOCK_SUBSYSTEM) && key->has_key &&
		    key->key.len == CA_KEY_SIZE)
			return (const struct unlock_key *)key->key.data;
	}
	return NULL;
}
