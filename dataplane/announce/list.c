// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/list.h"

#include <errno.h>
#include <stdlib.h>

static int compare_items(const void *a, const void *b)
{
	return ip_address_compare(((const struct announce_item *)a)->address, ((const struct announce_item *)b)->address);
}

static bool has(const struct in_addr *addresses, uint32_t count, uint32_t addr_be)
{
	for (uint32_t i = 0; i < count; i++)
		if (addresses[i].s_addr == addr_be)
			return true;
	return false;
}

/* Returns their number, with duplicates. items NULL: only counts. */
static uint32_t collect(const struct dp_mesh *mesh, struct announce_item *items)
{
	uint32_t count = 0;

	for (uint32_t s = 0; s < mesh->service_count; s++) {
		const struct balancing *options = &mesh->services[s].balancing;
		const uint8_t method = options->announce == BALANCING_ANNOUNCE_ARP ? LB_ANNOUNCE_ARP : LB_ANNOUNCE_ROUTE;
		struct ip_address address;

		for (uint32_t i = 0; ip_address_is_set(address = announce_address(options, i)); i++, count++)
			if (items)
				items[count] = (struct announce_item){.address = address, .methods = method};
	}
	for (uint32_t i = 0; items && i < mesh->floating_count; i++)
		items[count + i] = (struct announce_item){
		    .address = mesh->floating[i].address,
		    .methods = mesh->floating[i].home.s_addr ? LB_ANNOUNCE_ARP | LB_ANNOUNCE_HOMED : LB_ANNOUNCE_ARP,
		    .is_away = mesh->floating[i].home.s_addr != mesh->vtep.s_addr};
	return count + mesh->floating_count;
}

static void merge_and_limit(struct announce_list *list, uint32_t count, uint32_t nodes)
{
	const uint32_t room = announce_room(nodes);
	uint32_t kept = 0;

	qsort(list->items, count, sizeof(*list->items), compare_items);
	for (uint32_t i = 0; i < count; i++)
		if (kept && ip_address_equals(list->items[kept - 1].address, list->items[i].address))
			list->items[kept - 1].methods |= list->items[i].methods;
		else
			list->items[kept++] = list->items[i];
	list->count = kept < room ? kept : room;
	list->skipped = kept - list->count;
	while (list->ipv4_count < list->count && !ip_address_is6(list->items[list->ipv4_count].address))
		list->ipv4_count++;
}

static void add_own(struct announce_list *list, uint32_t addr_be)
{
	if (!has(list->addresses, list->mesh.address_count, addr_be))
		list->addresses[list->mesh.address_count++].s_addr = addr_be;
}

/* The first addresses get the fast path: the node's main one, then the announced ones. */
static int add_addresses(struct announce_list *list, const struct dp_mesh *mesh)
{
	list->addresses = calloc(mesh->address_count + list->count + 1, sizeof(*list->addresses));
	if (!list->addresses)
		return -ENOMEM;
	list->mesh.addresses = list->addresses;
	list->mesh.address_count = 0;
	if (mesh->address_count)
		add_own(list, mesh->addresses[0].s_addr);
	for (uint32_t i = 0; i < list->ipv4_count; i++)
		add_own(list, ip_address_to4(list->items[i].address).s_addr);
	for (uint32_t i = 0; i < mesh->address_count; i++)
		add_own(list, mesh->addresses[i].s_addr);
	return 0;
}

static int add_vias(struct announce_list *list, const struct dp_mesh *mesh)
{
	uint32_t count = 0;

	list->vias = calloc(mesh->via_count + (size_t)list->count * (mesh->peer_count + 1) + 1, sizeof(*list->vias));
	if (!list->vias)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->via_count; i++)
		list->vias[count++] = mesh->vias[i];
	for (uint32_t i = 0; i < list->ipv4_count; i++) {
		const uint32_t addr_be = ip_address_to4(list->items[i].address).s_addr;

		list->items[i].is_vtep = has(mesh->peers, mesh->peer_count, addr_be);
		list->vias[count++] = (struct lb_via){addr_be, mesh->vtep.s_addr};
		for (uint32_t p = 0; p < mesh->peer_count; p++)
			list->vias[count++] = (struct lb_via){addr_be, mesh->peers[p].s_addr};
	}
	list->mesh.vias = list->vias;
	list->mesh.via_count = count;
	return 0;
}

static bool is_another_nodes(const struct dp_mesh *mesh, const struct in6_addr *address)
{
	bool found = false;

	for (uint32_t i = 0; i < mesh->via6_count; i++) {
		if (!IN6_ARE_ADDR_EQUAL(&mesh->vias6[i].address, address))
			continue;
		if (mesh->vias6[i].vtep.s_addr == mesh->vtep.s_addr)
			return false;
		found = true;
	}
	return found;
}

static int add_vias6(struct announce_list *list, const struct dp_mesh *mesh)
{
	const size_t added = (size_t)(list->count - list->ipv4_count) * (mesh->peer_count + 1);
	uint32_t count = 0;

	list->vias6 = calloc(mesh->via6_count + added + 1, sizeof(*list->vias6));
	if (!list->vias6)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->via6_count; i++)
		list->vias6[count++] = mesh->vias6[i];
	for (struct announce_item *item = list->items + list->ipv4_count; item < list->items + list->count; item++) {
		item->is_vtep = is_another_nodes(mesh, &item->address.in6);
		list->vias6[count++] = (struct dp_via6){item->address.in6, mesh->vtep};
		for (uint32_t p = 0; p < mesh->peer_count; p++)
			list->vias6[count++] = (struct dp_via6){item->address.in6, mesh->peers[p]};
	}
	list->mesh.vias6 = list->vias6;
	list->mesh.via6_count = count;
	return 0;
}

static bool is_withheld(const struct dp_mesh *mesh, struct ip_address address)
{
	for (uint32_t i = 0; i < mesh->withheld_count; i++)
		if (ip_address_equals(mesh->withheld[i], address))
			return true;
	return false;
}

static void drop_withheld(struct announce_list *list)
{
	const uint32_t count = list->count;

	list->count = list->ipv4_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (is_withheld(&list->mesh, list->items[i].address))
			continue;
		list->ipv4_count += !ip_address_is6(list->items[i].address);
		list->items[list->count++] = list->items[i];
	}
}

int announce_list_make(const struct dp_mesh *mesh, struct announce_list *list)
{
	const uint32_t count = collect(mesh, NULL);
	int err;

	*list = (struct announce_list){.mesh = *mesh};
	if (!count)
		return 0;
	list->items = calloc(count, sizeof(*list->items));
	if (!list->items)
		return -ENOMEM;
	collect(mesh, list->items);
	merge_and_limit(list, count, mesh->peer_count + 1);
	err = add_addresses(list, mesh);
	if (!err)
		err = add_vias(list, mesh);
	if (!err)
		err = add_vias6(list, mesh);
	drop_withheld(list);
	return err;
}

void announce_list_free(struct announce_list *list)
{
	free(list->items);
	free(list->addresses);
	free(list->vias);
	free(list->vias6);
	*list = (struct announce_list){0};
}
