// SPDX-License-Identifier: BSD-2-Clause
/* Facts about a node that publishes ports in IPv6. */
#include <net/route.h>
#include <stdlib.h>

#include "agent/show/doctor/facts.h"
#include "lbtables/mesh/lb_backend.h"

static bool has_default_route(void)
{
	FILE *routes = fopen("/proc/net/ipv6_route", "re");
	char line[256], length[3], flags[9];
	bool found = false;

	while (routes && !found && fgets(line, sizeof(line), routes))
		found = sscanf(line, "%*s %2s %*s %*s %*s %*s %*s %*s %8s", length, flags) == 2 && strcmp(length, "00") == 0 &&
			!(strtoul(flags, NULL, 16) & RTF_REJECT);
	if (routes)
		fclose(routes);
	return found;
}

/* 0: the kernel has no such setting. */
static char setting(const char *interface, const char *name)
{
	char line[8] = "";

	facts_read_line(line, sizeof(line), "/proc/sys/net/ipv6/conf/%s/%s", interface, name);
	return line[0];
}

static void read_frontends(struct ipv6_facts *facts, const struct lb_tables *tables, const struct names *names)
{
	for (struct frontend f = {.index = LB_PORTS_MAX}; frontends_next(tables, &f);) {
		const char *name = names ? names_service_of_frontend(names, tables, &f) : NULL;

		if (!*facts->service)
			snprintf(facts->service, sizeof(facts->service), "%.63s", name ? name : frontends_text(tables, &f).text);
		if (f.port.ring < tables->ring_count && tables->rings[f.port.ring].backend_count)
			facts->tunnel_mtu = tables->config->inner_mtu;
	}
}

void facts_of_ipv6(struct facts *all, const struct lb_tables *tables, const struct names *names)
{
	struct ipv6_facts *facts = &all->ipv6;

	read_frontends(facts, tables, names);
	if (!*facts->service)
		return;
	facts->no_address = true;
	for (uint32_t id = 1; id < LB_ADDRESSES6_MAX; id++)
		if (tables->ipv6.addresses[id].flags & LB_ADDRESS6_OWN)
			facts->no_address = false;
	facts->disabled = setting(all->uplink, "disable_ipv6") != '0';
	facts->no_route = !has_default_route();
	facts->ignores_advertisements = setting(all->uplink, "forwarding") == '1' && setting(all->uplink, "accept_ra") == '1';
	facts->lookups_off = setting("lo", "forwarding") == '0';
}
