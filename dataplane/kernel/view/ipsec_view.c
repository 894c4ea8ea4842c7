// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/ipsec.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/tunnel/policy_map.h"
#include "dataplane/vtep6.h"

static int open_map(const char *pin_dir, enum xdp_map map)
{
	return pins_open_map(pin_dir ? pin_dir : DP_PIN_DIR, map, NULL);
}

struct ip_address dp_vtep_address(const char *pin_dir, uint32_t vtep_be)
{
	const int fd = lb_is_vtep_alias(vtep_be) ? open_map(pin_dir, XDP_MAP_VTEPS6) : -1;
	struct ip_address address = ip_address_of4((struct in_addr){vtep_be});

	if (fd < 0)
		return address;
	(void)bpf_map_lookup_elem(fd, &(struct lb_vtep6_key){32, vtep_be}, &address.in6); /* writes only what it finds */
	close(fd);
	return address;
}

bool dp_ipsec_read(const char *pin_dir, struct lb_ipsec *out)
{
	const int fd = open_map(pin_dir, XDP_MAP_IPSEC);
	const uint32_t key = 0;

	if (fd < 0 || bpf_map_lookup_elem(fd, &key, out))
		*out = (struct lb_ipsec){0};
	if (fd >= 0)
		close(fd);
	return out->policies || dp_ipsec_refuses_peers(out);
}

bool dp_ipsec_refuses_peers(const struct lb_ipsec *ipsec)
{
	return ipsec->error || ((ipsec->peers || ipsec->tunnel6) && !ipsec->device);
}

__attribute__((format(printf, 2, 3))) static void add(char *text, const char *format, ...)
{
	const size_t length = strlen(text);
	va_list args;

	va_start(args, format);
	vsnprintf(text + length, DP_IPSEC_TEXT_MAX - length, format, args);
	va_end(args);
}

static void add_address(char *text, uint32_t address_be)
{
	char address[INET_ADDRSTRLEN];

	add(text, "%s", inet_ntop(AF_INET, &address_be, address, sizeof(address)));
}

static void describe_peers(const struct lb_ipsec *ipsec, char *text)
{
	add(text, "; the tunnel to ");
	add_address(text, ipsec->peer_be);
	if (ipsec->peers > 1)
		add(text, " and %u more", ipsec->peers - 1);
	add(text, "%s",
	    ipsec->device ? " goes through the kernel's IPsec"
			  : " is refused, because the device flvxlan cannot be created: free the tunnel's UDP "
			    "port, load the module vxlan, and restart fairleadd");
}

static void describe_clients(const struct lb_ipsec *ipsec, char *text)
{
	add(text, "; ");
	if (ipsec->client_policies) {
		add(text, "covered clients in ");
		add_address(text, ipsec->client_be);
		add(text, "/%u%s", ipsec->client_bits, ipsec->more_clients ? " and others" : "");
	}
	if (ipsec->clients6)
		add(text, "%scovered IPv6 clients", ipsec->client_policies ? " and " : "");
	add(text, " are refused: exempt the published ports from the policies, or use a VPN with an interface");
}

void dp_ipsec_describe(const struct lb_ipsec *ipsec, char text[DP_IPSEC_TEXT_MAX])
{
	*text = 0;
	if (ipsec->error == E2BIG) {
		add(text, "all clients are refused, because the host has more than %d IPsec policies: merge them", LB_POLICIES_MAX);
	} else if (ipsec->error) {
		add(text, "all clients are refused until the host's IPsec policies can be read: %s", strerror((int)ipsec->error));
	} else if (ipsec->tunnel6 && !ipsec->device) {
		add(text, "the tunnel over IPv6 is down, because the device flvxlan cannot be created: free the tunnel's UDP "
			  "port, load the module vxlan, and restart fairleadd");
	} else if (ipsec->policies) {
		add(text, "IPsec policies apply, so tc forwards all packets");
		if (ipsec->peers)
			describe_peers(ipsec, text);
		if (ipsec->client_policies || ipsec->clients6)
			describe_clients(ipsec, text);
	}
}

enum dp_ipsec_way dp_ipsec_way(const char *pin_dir, const struct lb_config *config, uint32_t peer_be)
{
	const struct lb_policy_flow in = lb_policy_tunnel(config->tunnel_be, config->vxlan_port_be, peer_be, LB_INBOUND);
	const struct lb_policy_flow out = lb_policy_tunnel(config->tunnel_be, config->vxlan_port_be, peer_be, LB_OUTBOUND);
	struct lb_ipsec ipsec;
	bool covered;
	int fd;

	if (!dp_ipsec_read(pin_dir, &ipsec) || ipsec.tunnel6)
		return DP_IPSEC_DIRECT;
	fd = open_map(pin_dir, XDP_MAP_POLICIES);
	covered = ipsec.error || policy_map_covers(fd, &in) || policy_map_covers(fd, &out);
	if (fd >= 0)
		close(fd);
	if (!covered)
		return DP_IPSEC_DIRECT;
	return ipsec.device ? DP_IPSEC_KERNEL : DP_IPSEC_REFUSED;
}
