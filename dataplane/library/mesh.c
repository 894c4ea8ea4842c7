// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/mesh.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/vtep6.h"

const char *const mesh_state_names[] = {[DP_ACTIVE] = "active", [DP_DRAIN] = "drain", [DP_DOWN] = "down", NULL};

/* Sets *failed if there is no memory. */
static void *copy_of(const void *items, size_t count, size_t size, bool *failed)
{
	void *copy = count ? reallocarray(NULL, count, size) : NULL;

	*failed |= count && !copy;
	return copy ? memcpy(copy, items, count * size) : NULL;
}

struct mesh *mesh_copy(const struct mesh *mesh)
{
	bool failed = false;
	struct mesh *copy = copy_of(mesh, 1, sizeof(*mesh), &failed);

	if (!copy)
		return NULL;
	copy->vips = copy_of(mesh->vips, mesh->vip_count, sizeof(*mesh->vips), &failed);
	copy->vips6.at = copy_of(mesh->vips6.at, mesh->vips6.count, sizeof(*mesh->vips6.at), &failed);
	copy->nodes = copy_of(mesh->nodes, mesh->node_count, sizeof(*mesh->nodes), &failed);
	copy->node_count = copy->nodes ? mesh->node_count : 0;
	for (uint32_t i = 0; i < copy->node_count; i++) {
		struct static_node *n = &copy->nodes[i];

		n->addresses = copy_of(n->addresses, n->address_count, sizeof(*n->addresses), &failed);
		n->addresses6.at = copy_of(n->addresses6.at, n->addresses6.count, sizeof(*n->addresses6.at), &failed);
	}
	copy->services = copy_of(mesh->services, mesh->service_count, sizeof(*mesh->services), &failed);
	copy->service_count = copy->services ? mesh->service_count : 0;
	for (uint32_t i = 0; i < copy->service_count; i++)
		++*copy->services[i].owners;
	if (!failed)
		return copy;
	mesh_free(copy);
	return NULL;
}

static void free_backends(struct static_backend *backends, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		if (mesh_is_resolved(&backends[i]))
			continue;
		free(backends[i].check);
		free(backends[i].check_text);
		free(backends[i].name);
	}
	free(backends);
}

int mesh_service_admit(struct static_service *s)
{
	size_t count;

	if (!s->denied_count)
		return 0;
	if (access_subtract((struct access_list){s->allowed, s->allowed_count}, (struct access_list){s->denied, s->denied_count},
			    &s->admitted, &count))
		return -ENOMEM;
	s->admitted_count = (uint32_t)count;
	return 0;
}

void mesh_service_release(struct static_service *service)
{
	if (service->owners && --*service->owners)
		return;
	free_backends(service->backends, service->backend_count);
	free(service->ports);
	free(service->allowed);
	free(service->denied);
	free(service->admitted);
	free(service->sources);
	free(service->check);
	free(service->check_text);
	free(service->owners);
}

void mesh_nodes_free(struct static_node *nodes, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		free(nodes[i].addresses);
		free(nodes[i].addresses6.at);
	}
	free(nodes);
}

void mesh_free(struct mesh *mesh)
{
	if (!mesh)
		return;
	mesh_nodes_free(mesh->nodes, mesh->node_count);
	for (uint32_t i = 0; i < mesh->service_count; i++)
		mesh_service_release(&mesh->services[i]);
	free(mesh->services);
	free(mesh->vips);
	free(mesh->vips6.at);
	free(mesh);
}

const struct static_service *mesh_find_service(const struct mesh *mesh, const char *name)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (!strcmp(mesh->services[i].name, name))
			return &mesh->services[i];
	return NULL;
}

struct static_backend *mesh_find_backend(const struct static_service *service, struct ip_address address, uint16_t port)
{
	for (uint32_t i = 0; i < service->backend_count; i++)
		if (ip_address_equals(service->backends[i].address, address) && service->backends[i].port == port)
			return &service->backends[i];
	return NULL;
}

bool mesh_names_are_ipv6(const struct mesh *mesh, const struct static_service *service)
{
	if (service->source_count)
		return ip_address_is6(*service->sources);
	return balancing_families(&service->balancing, mesh->families) == BALANCING_IPV6;
}

const struct static_node *static_node_at(const struct mesh *mesh, struct ip_address address)
{
	for (const struct static_node *n = mesh->nodes; n < mesh->nodes + mesh->node_count; n++)
		if (ip_address_equals(ip_address_of4(n->vtep), address) ||
		    mesh_either_has(n->addresses, n->address_count, &n->addresses6, address))
			return n;
	return NULL;
}

bool static_names_address(const struct static_service *service, struct ip_address address)
{
	return ip_address_is6(address) ? balancing_has_address6(&service->balancing, &address.in6)
				       : balancing_has_address(&service->balancing, ip_address_to4(address).s_addr);
}

int mesh_node_default_addresses(struct static_node *node)
{
	bool failed = false;

	node->address_count = 1;
	node->addresses = copy_of(&node->vtep, 1, sizeof(node->vtep), &failed);
	node->addresses6.count = lb_is_vtep_alias(node->vtep.s_addr);
	node->addresses6.at = copy_of(&node->vtep6, node->addresses6.count, sizeof(node->vtep6), &failed);
	return failed ? -ENOMEM : 0;
}

void mesh_backend_default_mac(struct static_backend *backend)
{
	const struct in_addr address = ip_address_to4(backend->address);

	backend->mac[0] = 0x02;
	backend->mac[1] = 0x42;
	memcpy(backend->mac + 2, &address, sizeof(address));
}
