// SPDX-License-Identifier: BSD-2-Clause
/* The rules about the paths to the other nodes. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "agent/show/doctor/findings.h"

struct peer_text {
	char name[sizeof(((struct peer_facts *)0)->name) + INET6_ADDRSTRLEN + 4]; /* with the address */
	char prefix[INET6_ADDRSTRLEN + 4], via[INET6_ADDRSTRLEN + 8];             /* for `ip route` */
	bool ipv6;
};

static struct peer_text text_of(const struct peer_facts *peer)
{
	const struct ip_address_text address = ip_address_text(peer_data_path(peer));
	const struct ip_address gateway =
	    peer->gateway_be ? ip_address_of4((struct in_addr){peer->gateway_be}) : ip_address_of6(peer->gateway6);
	struct peer_text text = {.ipv6 = ip_address_is6(peer_data_path(peer))};

	snprintf(text.prefix, sizeof(text.prefix), "%s/%s", address.text, text.ipv6 ? "128" : "32");
	if (*peer->name)
		snprintf(text.name, sizeof(text.name), "%s (%s)", peer->name, address.text);
	else
		snprintf(text.name, sizeof(text.name), "%s", address.text);
	if (ip_address_is_set(gateway))
		snprintf(text.via, sizeof(text.via), " via %s", ip_address_text(gateway).text);
	return text;
}

static void judge_route(json_t *all, const struct facts *f, const struct peer_facts *peer, const struct peer_text *text)
{
	if (peer->no_route) {
		findings_add(all, FINDING_FAULT, "route", "there is no route to %s", text->name);
		findings_cure(all, "ip route add %s via GATEWAY dev %s", text->prefix, f->uplink);
		return;
	}
	if (text->ipv6 || !*peer->route_interface || !strcmp(peer->route_interface, f->uplink))
		return;
	findings_add(all, FINDING_WARNING, "route",
		     "the route to %s leaves by %s and not by the uplink, so XDP cannot send to that node", text->name,
		     peer->route_interface);
	findings_cure(all, "ip route replace %s dev %s   # add \"via GATEWAY\" if it is behind a router", text->prefix, f->uplink);
	/* Published ports and tunnels bypass rp_filter. ARP and the daemon's connections do not. */
	if (f->strict_rp_filter) {
		findings_add(all, FINDING_FAULT, "rp_filter",
			     "strict rp_filter drops ARP and cluster traffic from %s on %s, because the route back "
			     "leaves by %s",
			     text->name, f->uplink, peer->route_interface);
		findings_cure(all, "sysctl -w net/ipv4/conf/%s/rp_filter=2", f->uplink);
	}
}

static void cure_output(json_t *all, const struct facts *f)
{
	if (f->firewall == FIREWALL_UFW)
		findings_cure(all, "ufw allow out %u/udp", f->vxlan_port);
	else
		findings_cure(all, "nft insert rule inet filter output udp dport %u accept   # in your output chain",
			      f->vxlan_port);
}

/* Tunnel packets bypass the nodes' own input chains. This node's firewall tells which tool the site uses. */
static void cure_tunnel_port(json_t *all, const struct facts *f)
{
	static const char where[] = "   # on the router or hypervisor";

	if (f->firewall == FIREWALL_FIREWALLD)
		findings_cure(all, "firewall-cmd --permanent --add-port=%u/udp && firewall-cmd --reload%s", f->vxlan_port, where);
	else if (f->firewall == FIREWALL_UFW)
		findings_cure(all, "ufw route allow %u/udp%s", f->vxlan_port, where);
	else
		findings_cure(all, "nft insert rule inet filter forward udp dport %u accept%s", f->vxlan_port, where);
}

static void judge_tunnel(json_t *all, const struct facts *f, const struct peer_facts *peer, const struct peer_text *text)
{
	if (peer->output_blocked) {
		findings_add(all, FINDING_WARNING, "tunnel",
			     "this node's firewall drops the probes to %s, so the node cannot detect that peer's death",
			     text->name);
		cure_output(all, f);
	} else if (peer->silent && !peer->no_route) {
		findings_add(all, FINDING_FAULT, "tunnel",
			     "%s answers ping but no tunnel probe: its data plane is not attached, "
			     "or a firewall or security group on the path drops %u/udp",
			     text->name, f->vxlan_port);
		if (text->ipv6) /* the kernel receives this tunnel, behind the input chains */
			findings_cure(all, "nft insert rule inet filter input udp dport %u accept   # on both nodes",
				      f->vxlan_port);
		cure_tunnel_port(all, f);
	}
}

static void judge_mtu(json_t *all, const struct facts *f, const struct peer_facts *peer, const struct peer_text *text)
{
	if (f->ways.common_hole)
		return;
	if (peer->carried_mtu) {
		findings_add(all, FINDING_FAULT, "path-mtu",
			     "the path to %s carries %u bytes and the tunnel sends %u, so large transfers hang; apply "
			     "the cure on both nodes",
			     text->name, peer->carried_mtu, peer->mtu);
		findings_cure(all, "ip route replace %s%s dev %s mtu %u", text->prefix, text->via,
			      *peer->route_interface ? peer->route_interface : f->uplink, peer->carried_mtu);
	} else if (peer->mtu < f->mtu && !peer->ipsec) {
		findings_add(all, FINDING_WARNING, "path-mtu",
			     "the path to %s has an MTU of %u and the uplink of %u, so large packets need ICMP errors "
			     "or fragments",
			     text->name, peer->mtu, f->mtu);
		findings_cure(all, "ip link set dev %s mtu %u", f->uplink, peer->mtu);
	}
}

static void judge_holder(json_t *all, const struct facts *f)
{
	if (!ip_address_is_set(f->outsider))
		return;
	findings_add(all, FINDING_WARNING, "holder", "the machine at %s holds %s, but is no member, so changes do not reach it",
		     ip_address_text(f->outsider).text, ip_address_text(f->outsider_holds).text);
	findings_cure(all, "fairlead detach   # on that machine, or power it off");
}

static bool are_all_gone(const struct facts *f)
{
	for (size_t i = 0; i < f->peer_count; i++)
		if (!peer_is_gone(&f->peers[i]))
			return false;
	return true;
}

/* In static mode only the operator marks a node down. */
static void judge_absence(json_t *all, const struct facts *f, const struct peer_facts *peer, const struct peer_text *text)
{
	if (peer->down && f->is_static)
		findings_add(all, FINDING_WARNING, "peers", "%s is marked down, and was not checked", text->name);
	else if (peer_is_gone(peer))
		findings_add(
		    all, FINDING_FAULT, "tunnel",
		    "%s answers neither ping nor tunnel probes: it is offline; check its power, its cable and its switch port%s",
		    text->name, are_all_gone(f) ? ", and this node's, because no other node answers" : "");
	else if (peer->no_route)
		judge_route(all, f, peer, text);
	else
		findings_add(all, FINDING_WARNING, "peers",
			     "%s is marked down, but answers ping; start its daemon, and let it reach the managers", text->name);
}

void findings_of_peers(json_t *all, const struct facts *facts)
{
	size_t measured = 0, unmeasured = 0;

	if (facts->no_carrier) /* that finding explains them all */
		return;
	judge_holder(all, facts);
	for (size_t i = 0; i < facts->peer_count; i++) {
		const struct peer_facts *peer = &facts->peers[i];
		const struct peer_text text = text_of(peer);
		const size_t before = json_array_size(all);

		if (peer->down || peer_is_gone(peer)) {
			judge_absence(all, facts, peer, &text);
			continue;
		}
		judge_route(all, facts, peer, &text);
		judge_tunnel(all, facts, peer, &text);
		judge_mtu(all, facts, peer, &text);
		if (json_array_size(all) == before)
			++*(peer->answers_ping ? &measured : &unmeasured);
	}
	if (measured)
		findings_add(all, FINDING_OK, "peers", "full-size packets reach %zu of %zu other nodes", measured,
			     facts->peer_count);
	if (unmeasured)
		findings_add(all, FINDING_WARNING, "peers",
			     "%zu of %zu other nodes answer no ping, so the MTU of their paths was not checked", unmeasured,
			     facts->peer_count);
}
