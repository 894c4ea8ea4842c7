/* SPDX-License-Identifier: BSD-2-Clause */
#include <stdlib.h>
#include <string.h>

#include "control/dispatcher/internal.h"
#include "control/membership/founding.h"
#include "control/membership/membership.h"

enum {
	MANAGERS_MAX = 64,                                                    /* that a node is told of */
	PATIENCE_MAX = 100 * FOUNDING_HEARTBEAT_MAX_S / FOUNDING_HEARTBEAT_S, /* percent */
};

/* Docker's 5 s between heartbeats stand for our shortest period: who wishes for more of them, for a
 * network that is slow, is given as much more patience. */
static int64_t patience_of(const Fl__Cluster *cluster)
{
	const Fl__DispatcherConfig *config =
	    cluster && cluster->spec ? cluster->spec->dispatcher : NULL;
	const int64_t percent = config ? config->heartbeat_period / (FOUNDING_HEARTBEAT_S * 1000000000LL / 100) : 0;

	return percent < 100 ? 100 : percent > PATIENCE_MAX ? PATIENCE_MAX : percent;
}

void dispatcher_info_changed(struct dispatcher *d, const struct store_view *view)
{
	d->info++;
	d->patience = patience_of(store_cluster(view));
	free(d->trust);
	d->trust = NULL;
}

static const char *trust_of(struct dispatcher *d, const Fl__Cluster *cluster)
{
	struct cluster_ca ca = {0};

	if (d->trust || !cluster || founding_read_ca(cluster, &ca))
		return d->trust;
	d->trust = cluster_ca_trust(&ca);
	cluster_ca_clear(&ca);
	return d->trust;
}

static size_t list_managers(const struct store_view *view, struct raft_status *raft,
			    Fl__Manager *managers, Fl__Manager **list)
{
	struct store_iterator nodes;
	const Fl__Node *node;
	size_t count = 0;

	store_iterate_index(view, STORE_NODES_BY_ROLE, store_role_key(FL__NODE_SPEC__ROLE__MANAGER),
			    &nodes);
	while (count < MANAGERS_MAX && (node = store_next(&nodes))) {
		const Fl__ManagerStatus *status = node->manager_status;
		const struct raft_member *member;

		if (!status || !status->addr)
			continue;
		managers[count] = (Fl__Manager)FL__MANAGER__INIT;
		managers[count].node_id = node->id;
		managers[count].addr = status->addr;
		member = raft_members_find(&raft->members, status->raft_id);
		managers[count].raft_addr = member ? (char *)(uintptr_t)member->address : NULL;
		managers[count].has_raft_id = status->has_raft_id;
		managers[count].raft_id = status->raft_id;
		managers[count].has_leader = managers[count].leader = status->leader;
		list[count] = &managers[count];
		count++;
	}
	return count;
}

/* A manager that is demoted stays one until the others have let it go (control/membership/membership.h). */
static Fl__NodeSpec__Role role_of(const Fl__Node *node)
{
	return node->spec && node->spec->role == FL__NODE_SPEC__ROLE__MANAGER ? node->spec->role
									      : node->role;
}

static bool must_renew(const Fl__Node *stored, const struct connection *connection)
{
	const struct link_peer *peer = connection ? link_peer(connection->link) : NULL;

	return (stored->certificate &&
		stored->certificate->state == FL__CERTIFICATE__STATE__ROTATE) ||
	       (peer && peer->identity.role == NODE_MANAGER &&
		peer->identity.raft_id != membership_raft_id(stored));
}

uint8_t *dispatcher_info_pack(struct dispatcher *d, const struct dispatcher_node *node,
			      size_t *size)
{
	const struct store_view *view = manager_view(d->manager);
	const Fl__Cluster *cluster = store_cluster(view);
	const Fl__Node *stored = node ? store_get(view, STORE_NODE, node->id) : NULL;
	Fl__Manager managers[MANAGERS_MAX], *list[MANAGERS_MAX];
	Fl__SessionInfo info = FL__SESSION_INFO__INIT;
	const char *trust = trust_of(d, cluster);
	struct raft_status raft;
	uint8_t *bytes;

	info.cluster_id = cluster ? cluster->id : NULL;
	info.has_removed = info.removed = !stored;
	if (stored) {
		raft_node_get_status(manager_raft(d->manager), &raft);
		info.session_id = (char *)(uintptr_t)node->session_id;
		info.has_heartbeat_period = true;
		info.heartbeat_period = dispatcher_period(d) * INT64_C(1000000);
		info.n_managers = list_managers(view, &raft, managers, list);
		info.managers = list;
		info.has_role = true;
		info.role = role_of(stored);
		info.has_takes_addresses = info.takes_addresses = true;
		info.has_takes_attachments = info.takes_attachments = true;
		info.has_renew_certificate = true;
		info.renew_certificate = must_renew(stored, node->connection);
	}
	if (trust) {
		info.has_trust = true;
		info.trust = (ProtobufCBinaryData){strlen(trust), (uint8_t *)(uintptr_t)trust};
	}
	*size = fl__session_info__get_packed_size(&info);
	bytes = malloc(*size + 1);
	if (bytes)
		fl__session_info__pack(&info, bytes);
	return bytes;
}
