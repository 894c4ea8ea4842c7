// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/witnesses.h"

#include <errno.h>
#include <stdlib.h>

/* The route to these leads to the default router. Nothing is sent there: they are for documentation (RFC 5737, RFC 9637). */
#define FAR_AWAY4 "203.0.113.1"
#define FAR_AWAY6 "3fff::1"

struct search {
	const struct witnesses *witnesses;
	struct speaker *speaker;
	bool ipv6, is_router;
};

static int compare_addresses(const void *a, const void *b)
{
	return ip_address_compare(*(const struct ip_address *)a, *(const struct ip_address *)b);
}

int witnesses_set_nodes(struct witnesses *w, const struct dp_mesh *mesh)
{
	struct ip_address *all =
	    calloc((size_t)mesh->via_count + mesh->via6_count + mesh->peer_count + mesh->vtep6_count + 1, sizeof(*all));
	size_t count = 0;

	if (!all)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->via_count; i++)
		all[count++] = ip_address_of4((struct in_addr){mesh->vias[i].addr_be});
	for (uint32_t i = 0; i < mesh->via6_count; i++)
		all[count++] = ip_address_of6(mesh->vias6[i].address);
	for (uint32_t i = 0; i < mesh->peer_count; i++)
		all[count++] = ip_address_of4(mesh->peers[i]);
	for (uint32_t i = 0; i < mesh->vtep6_count; i++)
		all[count++] = ip_address_of6(mesh->vteps6[i]);
	qsort(all, count, sizeof(*all), compare_addresses);
	free(w->of_nodes);
	w->of_nodes = all;
	w->count = count;
	return 0;
}

static bool is_a_nodes(const struct witnesses *w, struct ip_address address)
{
	return w->count && bsearch(&address, w->of_nodes, w->count, sizeof(address), compare_addresses);
}

static void list_server(struct witnesses *w, const struct director_server *server)
{
	const struct ip_address address =
	    server->addr_be ? ip_address_of4((struct in_addr){server->addr_be}) : ip_address_of6(server->address6);

	if (server->forward != LB_FORWARD_LOCAL && !is_a_nodes(w, address))
		survey_add_target(&w->servers, (struct survey_target){.address = address});
}

void witnesses_list_servers(struct witnesses *w, const struct dp_mesh *mesh)
{
	w->servers.count = 0;
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (s->balancing.announce != BALANCING_ANNOUNCE_ARP)
			continue;
		for (uint32_t i = 0; i < s->server_count && w->servers.count < SURVEY_SERVERS_MAX; i++)
			list_server(w, &s->servers[i]);
	}
}

static bool has_address_on(const struct lb_announce *table, uint32_t ifindex)
{
	for (uint32_t i = 0; i < table->count; i++)
		if (table->entries[i].ifindex == ifindex)
			return true;
	return false;
}

static void offer(void *context, uint32_t ifindex, struct ip_address address, const uint8_t *mac)
{
	const struct search *search = context;
	struct election *e;

	if (!ifindex || is_a_nodes(search->witnesses, address))
		return;
	e = speaker_lock(search->speaker, search->ipv6);
	if (has_address_on(e->table, ifindex))
		witness_add(election_link(e, ifindex), address, mac ? lb_load_mac(mac) : 0, search->is_router);
	speaker_unlock(search->speaker);
}

/* A neighbour may have joined since it became a witness. */
static void remove_nodes(const struct witnesses *w, struct speaker *speaker, bool ipv6)
{
	struct election *e = speaker_lock(speaker, ipv6);

	for (struct witness_link *link = e->links; link < e->links + e->link_count; link++)
		for (uint32_t i = 0; i < WITNESSES_MAX; i++)
			if (is_a_nodes(w, link->witnesses[i].address))
				witness_remove(link, &link->witnesses[i]);
	speaker_unlock(speaker);
}

bool witnesses_find(struct witnesses *w, struct neighbours *neighbours, struct speaker *speaker, bool ipv6)
{
	struct ip_address far_away = {0};
	struct neighbours_route route;

	remove_nodes(w, speaker, ipv6);
	(void)neighbours_list(neighbours, ipv6, offer, &(struct search){w, speaker, ipv6, false});
	ip_address_parse(ipv6 ? FAR_AWAY6 : FAR_AWAY4, &far_away);
	w->router = (struct survey_target){0};
	if (neighbours_route(neighbours, far_away, (struct ip_address){0}, &route))
		return false;
	w->router = (struct survey_target){route.gateway, route.ifindex};
	if (ip_address_is6(route.gateway) == ipv6)
		offer(&(struct search){w, speaker, ipv6, true}, route.ifindex, route.gateway, NULL);
	return true;
}
