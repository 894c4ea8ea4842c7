// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/ipsec.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <string.h>

#include "dataplane/kernel/tunnel/policy_map.h"
#include "dataplane/kernel/xdp.h"

/* -- which policies touch the mesh ------------------------------------------------------------- */

static uint32_t tunnel_of(const struct dp_mesh *mesh)
{
	return mesh->tunnel.s_addr ? mesh->tunnel.s_addr : mesh->vtep.s_addr;
}

static bool has_local(const struct lb_selector *s, uint32_t address_be)
{
	return (address_be & s->local_mask_be) == s->local_be;
}

/* Other nodes' addresses count, because direct replies leave with them. */
static bool has_frontend_address(const struct lb_selector *s, const struct dp_mesh *mesh)
{
	for (uint32_t i = 0; i < mesh->via_count; i++)
		if (has_local(s, mesh->vias[i].addr_be))
			return true;
	return has_local(s, tunnel_of(mesh));
}

/* s NULL: any port of the family will do. */
static bool has_published_port(const struct lb_selector *s, const struct dp_mesh *mesh, uint8_t family)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		for (uint32_t p = 0; p < mesh->services[i].port_count; p++) {
			const struct dp_port *port = &mesh->services[i].ports[p];
			const struct lb_policy_flow flow = {.local_be = s ? s->local_be : 0,
							    .ports = lb_policy_ports(htons(port->published), 0),
							    .ports_known = lb_policy_ports(0xffff, 0),
							    .proto = port->protocol};

			if (dp_port_families(mesh, &mesh->services[i], port) & family && (!s || lb_selector_matches(s, &flow)))
				return true;
		}
	return false;
}

static struct lb_policy_flow tunnel_flow(const struct dp_mesh *mesh, uint32_t peer_be, uint32_t direction)
{
	return lb_policy_tunnel(tunnel_of(mesh), htons(mesh->vxlan_port), peer_be, (enum lb_direction)direction);
}

static void note_clients(const struct policy *policy, struct lb_ipsec *status)
{
	const uint8_t bits = (uint8_t)(policy->key.bits - policies_key(LB_INBOUND, 0, 0).bits);

	if (!status->client_policies++) {
		status->client_be = policy->key.remote_be[0];
		status->client_bits = bits;
	}
	if (status->client_be != policy->key.remote_be[0] || status->client_bits != bits)
		status->more_clients = 1;
}

/* Bypass policies are not looked at: a policy that they shadow costs speed, and refuses nobody. */
static void note_policy(const struct policy *policy, const struct dp_mesh *mesh, struct lb_ipsec *status)
{
	const struct lb_selector *s = &policy->selector;
	const struct lb_policy_flow tunnel = tunnel_flow(mesh, 0, policy->key.direction);
	const bool to_tunnel_port = (uint16_t)s->ports_mask && (uint16_t)s->ports == htons(mesh->vxlan_port);
	bool published;

	if (!s->covers || !has_frontend_address(s, mesh))
		return;
	published = has_published_port(s, mesh, BALANCING_IPV4);
	if (published && !to_tunnel_port)
		note_clients(policy, status);
	status->policies += published || !s->proto || s->proto == IPPROTO_ICMP || lb_selector_matches(s, &tunnel);
}

/* The kernel itself applies the policies to a tunnel over IPv6, so only clients count. */
static void note_policy6(const struct lb_selector *s, const struct dp_mesh *mesh, struct lb_ipsec *status)
{
	const bool to_tunnel_port = (uint16_t)s->ports_mask && (uint16_t)s->ports == htons(mesh->vxlan_port);
	const bool published = s->covers && has_published_port(s, mesh, BALANCING_IPV6);
	const bool icmp = s->covers && (!s->proto || s->proto == IPPROTO_ICMPV6);

	if (published && !to_tunnel_port)
		status->clients6 = 1;
	status->policies += published || (icmp && has_published_port(NULL, mesh, BALANCING_IPV6));
}

static struct lb_ipsec summarize(const struct ipsec *ipsec, const struct dp_mesh *mesh)
{
	struct lb_ipsec status = {.device = ipsec->status.device, .error = ipsec->status.error, .tunnel6 = ipsec->status.tunnel6};

	for (uint32_t i = 0; i < ipsec->policies.count; i++)
		note_policy(&ipsec->policies.at[i], mesh, &status);
	for (uint32_t i = 0; status.policies && !lb_is_vtep_alias(mesh->vtep.s_addr) && i < mesh->peer_count; i++) {
		const struct lb_policy_flow in = tunnel_flow(mesh, mesh->peers[i].s_addr, LB_INBOUND);
		const struct lb_policy_flow out = tunnel_flow(mesh, mesh->peers[i].s_addr, LB_OUTBOUND);

		if ((policies_cover(&ipsec->policies, &in) || policies_cover(&ipsec->policies, &out)) && !status.peers++)
			status.peer_be = mesh->peers[i].s_addr;
	}
	for (uint32_t i = 0; i < ipsec->policies6.count; i++)
		note_policy6(&ipsec->policies6.at[i].selector, mesh, &status);
	return status;
}

/* -- the maps ---------------------------------------------------------------------------------- */

static void set_status(struct dataplane *dp, const struct lb_ipsec *status)
{
	const uint32_t key = 0;

	if (!memcmp(&dp->ipsec.status, status, sizeof(*status)))
		return;
	dp->ipsec.status = *status;
	(void)bpf_map_update_elem(dp->maps.fd[XDP_MAP_IPSEC], &key, status, BPF_ANY); /* an array has room */
}

static void enforce(struct dataplane *dp, bool enforced)
{
	struct lb_config config = *dp->maps.tables.config;

	dp->ipsec.enforced = enforced;
	if (!config.vtep_be || enforced == !!(config.flags & LB_CONFIG_IPSEC))
		return;
	config.flags ^= LB_CONFIG_IPSEC;
	(void)tables_set_config(dp->tables, &config); /* fails only for the first config */
}

static bool covers_any(const struct policies *policies)
{
	for (uint32_t i = 0; i < policies->count; i++)
		if (policies->at[i].selector.covers)
			return true;
	return false;
}

static int read_both(struct ipsec *ipsec, struct policies *now, struct policies *now6)
{
	int err;

	policies_free(now);
	policies_free(now6);
	err = xfrm_read(&ipsec->xfrm, AF_INET, now);
	return err ? err : xfrm_read(&ipsec->xfrm, AF_INET6, now6);
}

static int keep_covering(const struct policies *before, struct policies *now)
{
	int err = 0;

	for (uint32_t i = 0; !err && i < before->count; i++)
		if (before->at[i].selector.covers && now->count < LB_POLICIES_MAX)
			err = policies_add(now, &before->at[i]);
	return err;
}

/* A dump that overlaps a change may lack a policy that was only replaced. Those that covered then stay until the next
 * dump. */
static int read_policies(struct ipsec *ipsec, struct policies *now, struct policies *now6)
{
	int err = read_both(ipsec, now, now6);

	for (int again = 0; again < 2 && !err && (ipsec->stale = xfrm_heard(&ipsec->xfrm)); again++)
		err = read_both(ipsec, now, now6);
	if (!err && ipsec->stale)
		ipsec->stale = xfrm_heard(&ipsec->xfrm);
	if (!err && ipsec->stale)
		err = keep_covering(&ipsec->policies, now);
	if (!err && ipsec->stale)
		err = keep_covering(&ipsec->policies6, now6);
	policies_sort(now);
	policies_sort(now6);
	return err;
}

static bool are_equal(const struct policies *a, const struct policies *b)
{
	return a->count == b->count && (!a->count || !memcmp(a->at, b->at, a->count * sizeof(*a->at)));
}

/* first: the trie holds what another daemon left. True: something has changed. */
static bool follow(struct dataplane *dp, bool first)
{
	struct ipsec *ipsec = &dp->ipsec;
	struct lb_ipsec status = ipsec->status;
	struct policies now = {0}, now6 = {0};
	int err = read_policies(ipsec, &now, &now6);
	bool changed = first || status.error || !are_equal(&now, &ipsec->policies) || !are_equal(&now6, &ipsec->policies6);

	if (!err && changed)
		err = policy_map_write(dp->maps.fd[XDP_MAP_POLICIES], &now);
	if (!err && changed)
		err = policy_map_write(dp->maps.fd[XDP_MAP_POLICIES6], &now6);
	if (err) {
		policies_free(&now);
		policies_free(&now6);
		ipsec->stale = err != -E2BIG; /* only a change helps there */
		changed = status.error != (uint32_t)-err;
	}
	policies_free(&ipsec->policies);
	policies_free(&ipsec->policies6);
	ipsec->policies = now;
	ipsec->policies6 = now6;
	status.error = (uint32_t)-err;
	set_status(dp, &status);
	if (changed && (err || covers_any(&now) || covers_any(&now6)))
		enforce(dp, true);
	return changed;
}

/* -- the driver's calls ------------------------------------------------------------------------ */

int ipsec_open(struct dataplane *dp, struct error *error)
{
	const struct lb_config *config = dp->maps.tables.config;
	struct ipsec *ipsec = &dp->ipsec;
	const uint32_t key = 0;
	const int err = xfrm_open(&ipsec->xfrm);

	if (err)
		return error_set(error, err, "cannot watch the host's IPsec policies: %s", strerror(-err));
	(void)bpf_map_lookup_elem(dp->maps.fd[XDP_MAP_IPSEC], &key, &ipsec->status);
	ipsec->enforced = config->flags & LB_CONFIG_IPSEC;
	/* The device of the last daemon carries traffic: creating it anew would lose packets. */
	if (config->flags & (LB_CONFIG_IPSEC | LB_CONFIG_TUNNEL6) && ipsec->status.device &&
	    ipsec->status.device == tunnel_port_device())
		dp->tunnel_port = (struct tunnel_port){.number = ntohs(config->vxlan_port_be), .external = true};
	follow(dp, true);
	return 0;
}

void ipsec_close(struct ipsec *ipsec)
{
	xfrm_close(&ipsec->xfrm);
	policies_free(&ipsec->policies);
	policies_free(&ipsec->policies6);
}

int ipsec_fd(const struct ipsec *ipsec)
{
	return xfrm_fd(&ipsec->xfrm);
}

bool ipsec_work(struct dataplane *dp)
{
	struct ipsec *ipsec = &dp->ipsec;
	const bool changed = (xfrm_heard(&ipsec->xfrm) || ipsec->stale) && follow(dp, false);

	if (!ipsec->attached || ipsec->attached == tunnel_port_device())
		return changed;
	ipsec->attached = 0;
	dp->tunnel_port.number = 0; /* the next apply creates the device again */
	return true;
}

void ipsec_begin(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct lb_ipsec status;

	(void)ipsec_work(dp); /* the event loop does not call it while applies follow each other */
	status = summarize(&dp->ipsec, mesh);
	dp->ipsec.enforced = dp->ipsec.enforced || status.policies;
	dp->ipsec.needs_device = status.peers || status.error || dp->tunnel6.alias_be;
}

static bool attach_programs(struct dataplane *dp, uint32_t device)
{
	tunnel_port_admit_clients(dp->neighbours, TUNNEL_PORT_DEVICE, device);
	if (dp->tunnel6.alias_be)
		tunnel6_admit_replies();
	/* fl_unwrap first: the decision must not see a frame without its outer header. */
	return !attach_tc(device, loader_program(dp, FL_PROGRAM_UNWRAP), NULL) &&
	       !attach_tc_behind(device, loader_program(dp, FL_PROGRAM_UPLINK), NULL);
}

void ipsec_attach(struct dataplane *dp)
{
	struct ipsec *ipsec = &dp->ipsec;
	struct lb_ipsec status = ipsec->status;

	status.device = ipsec->needs_device ? tunnel_port_device() : 0;
	status.tunnel6 = dp->tunnel6.alias_be != 0;
	if (status.device && status.device != ipsec->attached && !attach_programs(dp, status.device))
		status.device = 0;
	ipsec->attached = status.device;
	set_status(dp, &status);
}

void ipsec_end(struct dataplane *dp, const struct dp_mesh *mesh)
{
	const struct lb_ipsec status = summarize(&dp->ipsec, mesh);

	enforce(dp, status.policies || status.error);
	set_status(dp, &status);
}

bool ipsec_covers_peer(const struct dataplane *dp, struct in_addr peer)
{
	const struct lb_config *config = dp->maps.tables.config;
	const struct lb_policy_flow flow = lb_policy_tunnel(config->tunnel_be, config->vxlan_port_be, peer.s_addr, LB_OUTBOUND);

	return dp->ipsec.enforced && policies_cover(&dp->ipsec.policies, &flow);
}
