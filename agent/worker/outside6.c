/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The way out by IPv6, from a node's first task that has one until it has left its cluster. It follows the IPv4 rules in a
 * step of its own, because a kernel may lack its modules. Forwarding is on only while the rules stand.
 */
#include <string.h>

#include "agent/network/forwarding6.h"
#include "agent/worker/internal.h"

void outside6_end(struct outside *outside)
{
	if (outside->ipv6.standing.guard || outside->plan.guards_ipv6)
		forwarding6_release();
	outside->ipv6 = (struct outside6){0};
}

void outside6_ran(struct outside *outside, const struct command *command)
{
	struct outside6 *ipv6 = &outside->ipv6;

	ipv6->awaited = false;
	ipv6->stands = !command->exit_code;
	ipv6->standing = ipv6->planned;
	if (ipv6->stands) {
		ipv6->retry = (struct retry){0};
		return;
	}
	retry_failed(&ipv6->retry, uv_now(outside->worker->options.loop));
	worker_say(outside->worker,
		   "warning: tasks have no way out by IPv6; that needs the modules nft_fib_ipv6 and nft_reject_ipv6. nft: %.*s",
		   (int)strcspn(command->output, "\n"), command->output);
	if (ipv6->planned.guard)
		(void)forwarding6_set(false);
}

static bool is_same(const struct outside6_rules *a, const struct outside6_rules *b)
{
	return a->guard == b->guard && a->tunnel_port == b->tunnel_port && a->ports_version == b->ports_version;
}

bool outside6_plan(struct outside *outside)
{
	const struct worker *worker = outside->worker;
	const Fl__MeshUpdate *mesh = worker->in_cluster ? mesh_apply_current(worker->mesh) : NULL;
	struct outside6 *ipv6 = &outside->ipv6;
	char source_ports[SOURCE_PORTS_RULE_MAX];
	struct firewall_want want = {.source_ports = source_ports, .uplink = worker->options.dataplane_options.uplink};
	int rc;

	ipv6->wanted |= outside->plan.has_ipv6; /* an earlier daemon's */
	if (!ipv6->wanted || !(outside->wanted || worker->in_cluster))
		return false;
	ipv6->planned = (struct outside6_rules){.guard = !forwarding6_is_wanted(ipv6->standing.guard || outside->plan.guards_ipv6),
						.tunnel_port = mesh ? (uint16_t)mesh->vxlan_port : ipv6->standing.tunnel_port,
						.ports_version = outside->ports_version};
	source_ports_rule(outside->ports, source_ports);
	want.guard = ipv6->planned.guard;
	want.known = ipv6->stands && is_same(&ipv6->planned, &ipv6->standing);
	rc = firewall_plan_ipv6(&want, ipv6->planned.tunnel_port, &outside->plan);
	if (!rc && *outside->plan.script)
		return true;
	ipv6->awaited = false;
	rc = rc ? rc : forwarding6_set(true);
	if (rc)
		worker_say(worker, "warning: tasks have no way out by IPv6: %s", strerror(-rc));
	return false;
}
