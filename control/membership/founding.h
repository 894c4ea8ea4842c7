/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_MEMBERSHIP_FOUNDING_H
#define FL_CONTROL_MEMBERSHIP_FOUNDING_H
/*
 * What a new cluster begins with, as `swarm init` makes it: the cluster object (its authority, join
 * tokens, defaults of its spec as docker has them, the key of the mesh's flow hash), its first
 * node, a manager, the ingress network, to which the allocator gives its subnet, and what stands in
 * the cluster for each node's own networks, so that services can ask for them. Pure: one
 * transaction, to be applied by the first manager.
 */
#include "control/ca/cluster_ca.h"
#include "control/ca/issuer.h"
#include "control/ca/unlock_key.h"
#include "control/store/transaction.h"

#include "control/proto/api.pb-c.h"

enum {
	FOUNDING_SUBNET_SIZE = 24,
	FOUNDING_SUBNET_SIZE_MAX = 29, /* eight addresses */
	FOUNDING_POOLS_MAX = 64,       /* what the allocator looks at */
	FOUNDING_DATA_PATH_PORT = 4789,
	FOUNDING_FLOW_KEY_SIZE = 16,
	/* Docker's defaults, which the API shows. Raft has ticks of its own. */
	FOUNDING_ELECTION_TICK = 10,
	FOUNDING_HEARTBEAT_TICK = 1,
	/* The range in which the dispatcher follows a cluster's heartbeat period. It begins at the default. */
	FOUNDING_HEARTBEAT_S = 5,
	FOUNDING_HEARTBEAT_MAX_S = 300,
};
/* A label of nodes' own networks: "true". */
#define FOUNDING_PREDEFINED "com.docker.swarm.predefined"

struct founding_options {
	const char *cluster_id, *node_id; /* made by the caller (id_generate) */
	uint64_t raft_id;
	const struct cluster_ca *ca;
	const Fl__SwarmInitRequest *request; /* addresses in it are resolved ones */
	const Fl__NodeDescription *description;
	const char *address;             /* the node's, without port */
	const char *manager_addr;        /* HOST:PORT */
	const struct unlock_key *unlock; /* NULL: no autolock */
	id_random *random;
	void *random_context;
	int64_t now;
};
/* Whether the request makes sense, before anything is made for it: -EINVAL with dockerd's words
 * (address pools, subnet size, port, name). */
int founding_check(const Fl__SwarmInitRequest *request, struct error *error);
/* The same of what can be changed later as well. */
int founding_check_spec(const Fl__ClusterSpec *spec, struct error *error);
/* Whether managers are to be locked: clients say it beside the spec, in it, or in both. */
bool founding_is_locked(const Fl__SwarmInitRequest *request);
/* The authority that the request asks for: of SigningCACert where that is given, else a new one.
 * cluster_ca_clear frees *out. -EINVAL with Swarm's words. */
int founding_create_ca(const Fl__SwarmInitRequest *request, int64_t now_s, id_random *random,
		       void *context, struct cluster_ca *out, struct error *error);
/* Checks it too. transaction_free frees *out. */
int founding_make(const struct founding_options *options, struct transaction **out,
		  struct error *error);

/*
 * A spec that a client sends, upon the one that is: what it leaves out, or gives as 0, stays as it
 * is, as in dockerd; autolock, and whether the root is to rotate, it always says. *merged borrows
 * from both.
 */
struct founding_spec {
	Fl__ClusterSpec spec;
	Fl__OrchestrationConfig orchestration;
	Fl__RaftConfig raft;
	Fl__DispatcherConfig dispatcher;
	Fl__CAConfig ca;
	Fl__TaskDefaults task_defaults;
	Fl__EncryptionConfig encryption;
};
void founding_merge_spec(const Fl__ClusterSpec *is, const Fl__ClusterSpec *wanted,
			 struct founding_spec *merged);

/* The cluster's authority as the store has it. cluster_ca_clear frees *ca. -EBADMSG: the object has
 * none, or what is no text. */
int founding_read_ca(const Fl__Cluster *cluster, struct cluster_ca *ca);

/* And back, for a rotation of tokens or of the root:
 *
 *   struct founding_authority room;
 *   Fl__Cluster update = *cluster;
 *
 *   founding_write_ca(&changed, &room, &update);
 *   transaction_update(transaction, &update.base);
 *
 * The copy then points into *room and *ca, which stay the caller's and have to last until it is in
 * a transaction. -EINVAL: its certificate cannot be read. */
struct founding_authority {
	Fl__RootCA root;
	Fl__RootRotation rotation;
	Fl__JoinTokens tokens;
	Fl__TLSInfo tls_info;
	struct issuer issuer;
};
int founding_write_ca(const struct cluster_ca *ca, struct founding_authority *room,
		      Fl__Cluster *cluster);

/* The same for autolock: key NULL turns it off. */
struct founding_lock {
	Fl__UnlockKey key, *keys[1];
	Fl__ClusterSpec spec;
	Fl__EncryptionConfig encryption;
};
void founding_write_lock(const struct unlock_key *key, struct founding_lock *room,
			 Fl__Cluster *cluster);
/* NULL: the cluster is not locked. Else good as long as the object. */
const struct unlock_key *founding_read_lock(const Fl__Cluster *cluster);
#endif
