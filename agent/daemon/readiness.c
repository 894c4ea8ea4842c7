// SPDX-License-Identifier: BSD-2-Clause
#include "agent/daemon/readiness.h"

#include "agent/mesh/apply.h"
#include "control/base/notify.h"
#include "dataplane/sync_status.h"

enum {
	LOOK_MS = 100,
	USUAL_MS = 3000,     /* enough to find a leader, or to attach */
	PEERS_MS = 5000,     /* enough to connect to them */
	PATIENCE_MS = 60000, /* systemd has 90 s */
};

static bool has_servers(const struct node *node)
{
	const Fl__MeshUpdate *mesh = worker_mesh(node->worker);

	for (size_t i = 0; mesh && i < mesh->n_services; i++)
		if (mesh->services[i]->pool)
			return true;
	return false;
}

static bool has_address(const struct node *node)
{
	const struct in_addr own = node->record.addresses.tunnel; /* 0: the record is lost */
	char interface[IF_NAMESIZE];

	return !own.s_addr || !network_uplink(own, interface);
}

static bool serves_mesh(const struct node *node)
{
	return node->mesh_in_force && !node->mesh_failed && mesh_apply_has_followed(worker_mesh_apply(node->worker));
}

static bool lacks_a_peer(const struct dp_sync *sync)
{
	for (uint32_t i = 0; i < sync->peer_count; i++)
		if (!sync->peers[i].is_down && sync->peers[i].state != DP_SYNC_CURRENT)
			return true;
	return false;
}

/* The data plane may have given its peers up while the node had no address from which to reach them. */
static bool awaits_flows(const struct readiness *readiness, uint64_t now)
{
	struct dp_sync sync;

	if (!dp_sync_read(readiness->node->settings->pin_dir, &sync) || !sync.written_ms)
		return false;
	return sync.awaits_flows || (now < readiness->reaches_peers_at && lacks_a_peer(&sync));
}

/* NULL: nothing. Without a mesh the node cannot know whether it has servers, and a leader may never come, as in a restore. */
static const char *what_lacks(struct readiness *readiness, uint64_t now)
{
	const struct node *node = readiness->node;

	if (node->lacks_mesh && now < readiness->began_at + USUAL_MS)
		return "a configuration";
	if (!node->serves || !has_servers(node))
		return NULL;
	if (!has_address(node)) {
		readiness->reaches_peers_at = now + PEERS_MS;
		return "its address on the uplink";
	}
	if (!serves_mesh(node))
		return "a working data plane";
	if (awaits_flows(readiness, now))
		return "its peers' flows";
	return NULL;
}

static void look(uv_timer_t *timer)
{
	struct readiness *readiness = timer->data;
	const uint64_t waited_ms = uv_now(timer->loop) - readiness->began_at;
	const char *lack = what_lacks(readiness, uv_now(timer->loop));

	if (lack && waited_ms < PATIENCE_MS) {
		if (waited_ms >= USUAL_MS && !readiness->has_explained) {
			say(LOG_INFO, "the node waits for %s", lack);
			readiness->has_explained = true;
		}
		return;
	}
	if (lack)
		say(LOG_WARN, "the node cannot stand in for a peer yet, as it lacks %s; see `fairlead doctor`", lack);
	uv_timer_stop(timer);
	say(LOG_INFO, "ready");
	notify_supervisor("READY=1");
}

void readiness_start(struct readiness *readiness, const struct node *node)
{
	*readiness = (struct readiness){.node = node, .began_at = uv_now(node->loop)};
	uv_timer_init(node->loop, &readiness->timer);
	readiness->timer.data = readiness;
	uv_timer_start(&readiness->timer, look, LOOK_MS, LOOK_MS);
	look(&readiness->timer);
}

void readiness_stop(struct readiness *readiness)
{
	uv_close((uv_handle_t *)&readiness->timer, NULL);
}
