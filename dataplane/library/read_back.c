// SPDX-License-Identifier: BSD-2-Clause
/* Reads the configuration back, and changes single backends of it. */
#include <errno.h>

#include "dataplane/library/describe.h"
#include "dataplane/library/handle.h"

static struct dp_plan *fresh_room(struct fairlead *lb, enum library_result result)
{
	dp_plan_free(&lb->results[result]);
	return &lb->results[result];
}

static int copy_array(void *to, size_t count, const void *from, size_t total, size_t size, const char *what)
{
	const int err = count ? library_check_out(to, what) : 0;

	for (size_t i = 0; !err && i < count && i < total; i++)
		library_copy_out(to, i, (const char *)from + i * size, size);
	return err ?: (int)total;
}

int fairlead_settings_get(struct fairlead *lb, struct fairlead_settings *settings)
{
	LIBRARY_CALL(lb);
	struct dp_plan *room = fresh_room(lb, LIBRARY_SETTINGS);
	const struct fairlead_settings made = library_describe_settings(library_newest(lb), room);
	const int err = room->failed ? library_out_of_memory() : library_check_out(settings, "settings");

	if (!err)
		library_copy_out(settings, 0, &made, sizeof(made));
	return err;
}

int fairlead_nodes_get(struct fairlead *lb, struct fairlead_node *nodes, size_t count, const char **self)
{
	LIBRARY_CALL(lb);
	struct dp_plan *room = fresh_room(lb, LIBRARY_NODES);
	const struct mesh *mesh = library_newest(lb);
	const struct fairlead_node *made = library_describe_nodes(mesh, room);

	if (self)
		*self = library_describe_self(mesh);
	return room->failed ? library_out_of_memory() : copy_array(nodes, count, made, mesh->node_count, sizeof(*made), "nodes[0]");
}

int fairlead_services_get(struct fairlead *lb, struct fairlead_service *services, size_t count)
{
	LIBRARY_CALL(lb);
	struct dp_plan *room = fresh_room(lb, LIBRARY_SERVICES);
	const struct mesh *mesh = library_newest(lb);
	struct fairlead_service *made = dp_plan_take(room, mesh->service_count, sizeof(*made));

	for (uint32_t i = 0; made && i < mesh->service_count && i < count; i++) {
		made[i] = library_describe_service(mesh, &mesh->services[i], room);
		made[i].ports = NULL; /* the caller's structs may have another size */
		made[i].backends = NULL;
	}
	return room->failed ? library_out_of_memory()
			    : copy_array(services, count, made, mesh->service_count, sizeof(*made), "services[0]");
}

static int describe_named(struct fairlead *lb, const char *name, struct dp_plan *room, struct fairlead_service *service)
{
	const struct static_service *found = library_newest_service(lb, name);

	*service = found ? library_describe_service(library_newest(lb), found, room) : (struct fairlead_service){0};
	return !found ? -ENOENT : room->failed ? library_out_of_memory() : 0;
}

int fairlead_ports_get(struct fairlead *lb, const char *service, struct fairlead_port *ports, size_t count)
{
	LIBRARY_CALL(lb);
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;

	return describe_named(lb, service, &room, &s)
		   ?: copy_array(ports, count, s.ports, s.port_count, sizeof(*s.ports), "ports[0]");
}

int fairlead_backends_get(struct fairlead *lb, const char *service, struct fairlead_backend *backends, size_t count)
{
	LIBRARY_CALL(lb);
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;

	return describe_named(lb, service, &room, &s)
		   ?: copy_array(backends, count, s.backends, s.backend_count, sizeof(*s.backends), "backends[0]");
}

/* next NULL: removes it. */
static int replace_backend(struct fairlead *lb, const char *name, const struct fairlead_address *given, uint16_t port,
			   const struct fairlead_backend *next)
{
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;
	const int err = describe_named(lb, name, &room, &s);
	struct fairlead_backend *all = (struct fairlead_backend *)s.backends;
	struct ip_address address, other;
	size_t i = 0;

	if (err)
		return err;
	if (!given || !library_address_in(given, &address))
		return library_refuse(-EINVAL, "address: " LIBRARY_NO_ADDRESS);
	while (i < s.backend_count &&
	       !(library_address_in(&all[i].address, &other) && ip_address_equals(other, address) && all[i].port == port))
		i++;
	if (next) {
		all[i] = *next;
		all[i].size = sizeof(*all);
		s.backend_count += i == s.backend_count;
	} else if (i < s.backend_count) {
		memmove(&all[i], &all[i + 1], (--s.backend_count - i) * sizeof(*all));
	} else {
		return library_refuse(-ENOENT, "service %s has no backend %s", s.name, ip_endpoint_text(address, port).text);
	}
	return fairlead_service_set(lb, &s);
}

int fairlead_backend_set(struct fairlead *lb, const char *service, const struct fairlead_backend *backend)
{
	LIBRARY_CALL(lb);
	struct fairlead_backend b;

	return library_copy_in(&b, sizeof(b), backend, "backend") ?: replace_backend(lb, service, &b.address, b.port, &b);
}

int fairlead_backend_remove(struct fairlead *lb, const char *service, const struct fairlead_address *address, uint16_t port)
{
	LIBRARY_CALL(lb);

	return replace_backend(lb, service, address, port, NULL);
}
