// SPDX-License-Identifier: BSD-2-Clause
/* The rules about the copies of flows. Forwarding works without them, so none is a fault. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/show/doctor/findings.h"

#define CURE_FILES   "fairlead reload   # with the same file on all nodes"
#define CURE_MEMBERS "fairlead node ls   # on a manager: both nodes must be ready members of its cluster"

enum { LAG_MAX_MS = 2000 };

static void cure_port(json_t *all, const struct facts *f)
{
	if (f->firewall == FIREWALL_FIREWALLD)
		findings_cure(all, "firewall-cmd --permanent --add-port=%u/tcp && firewall-cmd --reload   # on both nodes",
			      f->sync.port);
	else if (f->firewall == FIREWALL_UFW)
		findings_cure(all, "ufw allow %u/tcp   # on both nodes", f->sync.port);
	else
		findings_cure(all, "nft insert rule inet filter input tcp dport %u accept   # on both nodes", f->sync.port);
}

/* NULL: the tables do not list it. */
static const struct peer_facts *node_of(const struct facts *f, const struct dp_sync_peer *p)
{
	for (size_t i = 0; i < f->peer_count; i++)
		if (f->peers[i].vtep_be == p->vtep_be)
			return &f->peers[i];
	return NULL;
}

struct peer_name {
	char text[sizeof(((struct peer_facts *)0)->name) + IP_ENDPOINT_SIZE + sizeof(" ()")];
};

static struct peer_name name_of(const struct facts *f, const struct dp_sync_peer *p)
{
	const struct ip_endpoint_text endpoint = ip_endpoint_text(p->address, f->sync.port);
	const struct peer_facts *node = node_of(f, p);
	struct peer_name name;

	if (node && *node->name)
		snprintf(name.text, sizeof(name.text), "%s (%s)", node->name, endpoint.text);
	else
		snprintf(name.text, sizeof(name.text), "%s", endpoint.text);
	return name;
}

/* A node that is off or refuses the connection needs no firewall rule. */
static bool may_be_filtered(const struct facts *f, const struct dp_sync_peer *p)
{
	const struct peer_facts *node = node_of(f, p);

	if (f->no_carrier || (node && peer_is_gone(node)))
		return false;
	return p->state != DP_SYNC_COPYING && p->state != DP_SYNC_REFUSES;
}

static void judge_peer(json_t *all, const struct facts *f, const struct dp_sync_peer *p)
{
	const struct peer_name peer = name_of(f, p);

	if (p->state != DP_SYNC_CURRENT || !p->is_subscribed) {
		findings_add(all, FINDING_WARNING, "sync", "this node exchanges no flows with %s, which %s", peer.text,
			     p->state == DP_SYNC_CURRENT ? "does not reach this node's port" : dp_sync_state_text(p->state));
		if (p->state == DP_SYNC_WRONG_KEY)
			findings_cure(all, "%s", f->is_static ? CURE_FILES : CURE_MEMBERS);
		else if (may_be_filtered(f, p))
			cure_port(all, f);
		return;
	}
	findings_add(all, p->is_incomplete || p->lag_ms > LAG_MAX_MS ? FINDING_WARNING : FINDING_OK, "sync",
		     "flows of %s: lag %.1f s; dropped copies: %" PRIu64 " for a full table, %" PRIu64
		     " of unknown services, %" PRIu64 " for a slow peer",
		     peer.text, (double)p->lag_ms / 1000, p->full, p->unknown, p->slow);
	if (p->is_incomplete && p->full)
		findings_cure(all, "fairlead export   # raise limits.flows in that file, apply it, and reboot each node in turn");
	else if (p->is_incomplete)
		findings_cure(all, "%s", f->is_static ? CURE_FILES : CURE_MEMBERS);
}

/* A single balancer has promised no failover. */
static void judge_survival(json_t *all, const struct dp_survival *survival)
{
	const bool is_as_meant = survival->reason == DP_SURVIVAL_ASSURED || survival->reason == DP_SURVIVAL_ALONE;

	if (survival->reason != DP_SURVIVAL_NO_SERVERS)
		findings_add(all, is_as_meant ? FINDING_OK : FINDING_WARNING, "failover", "%s", dp_survival_text(survival).text);
}

void findings_of_sync(json_t *all, const struct facts *f)
{
	judge_survival(all, &f->survival);
	if (f->sync.peer_count && !f->sync.written_ms) {
		findings_add(all, FINDING_WARNING, "sync", "no daemon copies this node's flows");
		return;
	}
	if (f->sync.error)
		findings_add(all, FINDING_WARNING, "sync", "cannot copy flows at TCP port %u: %s", f->sync.port,
			     strerror(-f->sync.error));
	if (f->sync.error == -EADDRINUSE)
		findings_cure(all, "ss -tlnp sport = %u   # stop that program, or set \"sync_port\"", f->sync.port);
	for (uint32_t i = 0; i < f->sync.peer_count; i++)
		if (!f->sync.peers[i].is_down)
			judge_peer(all, f, &f->sync.peers[i]);
}
