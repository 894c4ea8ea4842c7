// SPDX-License-Identifier: BSD-2-Clause
/* The rules about ports that are published in IPv6. */
#include "agent/show/doctor/findings.h"
#include "lbtables/packet/lb_tunnel6.h"

static void judge_reach(json_t *all, const struct facts *f)
{
	const struct ipv6_facts *ipv6 = &f->ipv6;

	if (ipv6->disabled) {
		findings_add(all, FINDING_WARNING, "ipv6",
			     "%s is published in IPv6, but IPv6 is off on %s; IPv6 clients must enter at other nodes, and direct "
			     "return fails",
			     ipv6->service, f->uplink);
		findings_cure(all, "sysctl -w net/ipv6/conf/%s/disable_ipv6=0", f->uplink);
		return;
	}
	if (ipv6->no_address) {
		findings_add(
		    all, FINDING_WARNING, "ipv6",
		    "%s is published in IPv6, but this node has no IPv6 address for it; IPv6 clients must enter at other nodes",
		    ipv6->service);
		findings_cure(all, "ip -6 address show dev %s", f->uplink);
	}
	if (!ipv6->no_route)
		return;
	findings_add(all, FINDING_WARNING, "ipv6-route",
		     "%s is published in IPv6, but this node has no default route for IPv6, so replies to most clients are lost%s",
		     ipv6->service,
		     ipv6->ignores_advertisements ? "; an interface that forwards ignores router advertisements" : "");
	if (ipv6->ignores_advertisements)
		findings_cure(all, "sysctl -w net/ipv6/conf/%s/accept_ra=2", f->uplink);
	else
		findings_cure(all, "ip -6 route add default via ROUTER dev %s", f->uplink);
}

/* Clients ignore a Packet Too Big below 1,280 bytes (RFC 8201, section 4). */
static void judge_mtu(json_t *all, const struct facts *f)
{
	const uint32_t overhead = f->ipv6.tunnel_mtu && f->mtu > f->ipv6.tunnel_mtu ? f->mtu - f->ipv6.tunnel_mtu : 0;

	if (f->mtu && f->mtu < LB_MTU6_MIN + overhead) {
		findings_add(all, FINDING_FAULT, "ipv6-mtu",
			     "the MTU of %s leaves %u bytes for a client's packet, and IPv6 needs %d", f->uplink, f->mtu - overhead,
			     LB_MTU6_MIN);
		findings_cure(all, "ip link set dev %s mtu %u", f->uplink, LB_MTU6_MIN + overhead);
		return;
	}
	for (const struct peer_facts *peer = f->peers; overhead && peer < f->peers + f->peer_count; peer++) {
		const uint32_t mtu = peer->carried_mtu ? peer->carried_mtu : peer->mtu;
		const uint32_t least = LB_MTU6_MIN + lb_outer_length(peer->vtep_be);

		if (peer->down || !mtu || mtu >= least)
			continue;
		findings_add(all, FINDING_FAULT, "ipv6-mtu", "the path to %s carries %u bytes, and IPv6 in the tunnel needs %u",
			     *peer->name ? peer->name : "another node", mtu, least);
		return;
	}
}

void findings_of_ipv6(json_t *all, const struct facts *f)
{
	const size_t before = json_array_size(all);

	if (!*f->ipv6.service || !*f->uplink)
		return;
	judge_reach(all, f);
	judge_mtu(all, f);
	/* The daemon sets it without losing advertised routes, which sysctl would delete. */
	if (f->ipv6.lookups_off && !f->ipv6.disabled) {
		findings_add(all, FINDING_WARNING, "ipv6-route",
			     "net.ipv6.conf.lo.forwarding is 0, so replies to IPv6 clients all go through tc and leave by %s",
			     f->uplink);
		findings_cure(all, FINDING_RESTART);
	}
	if (json_array_size(all) == before)
		findings_add(all, FINDING_OK, "ipv6", "this node has an address, a default route and a large enough MTU for IPv6");
}
