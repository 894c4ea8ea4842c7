// SPDX-License-Identifier: BSD-2-Clause
#include "agent/daemon/readiness.h"

#include "agent/director/director.h"
#include "control/base/notify.h"
#include "dataplane/sync_status.h"

enum {
	LOOK_MS = 100,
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

static bool is_ready(const struct node *node)
{
	struct dp_sync sync;

	if (!node->serves || !has_servers(node))
		return true;
	if (!director_has_applied(node->director))
		return false;
	return !dp_sync_read(node->settings->pin_dir, &sync) || !sync.written_ms || !sync.awaits_flows;
}

static void look(uv_timer_t *timer)
{
	struct readiness *readiness = timer->data;

	if (!is_ready(readiness->node)) {
		if (uv_now(timer->loop) < readiness->gives_up_at)
			return;
		say(LOG_WARN, "the node cannot stand in for a peer yet; see `fairlead doctor`");
	}
	uv_timer_stop(timer);
	say(LOG_INFO, "ready");
	notify_supervisor("READY=1");
}

void readiness_start(struct readiness *readiness, const struct node *node)
{
	*readiness = (struct readiness){.node = node, .gives_up_at = uv_now(node->loop) + PATIENCE_MS};
	uv_timer_init(node->loop, &readiness->timer);
	readiness->timer.data = readiness;
	uv_timer_start(&readiness->timer, look, LOOK_MS, LOOK_MS);
	look(&readiness->timer);
}

void readiness_stop(struct readiness *readiness)
{
	uv_close((uv_handle_t *)&readiness->timer, NULL);
}
