// SPDX-License-Identifier: BSD-2-Clause
/* Reads the configuration back, and changes single backends of it. */
#include <errno.h>
#include <strings.h>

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
	if (room->failed)
		return library_out_of_memory();
	return copy_array(nodes, count, made, mesh->node_count, sizeof(*made), "nodes[0]");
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
	if (room->failed)
		return library_out_of_memory();
	return copy_array(services, count, made, mesh->service_count, sizeof(*made), "services[0]");
}

static int describe_named(struct fairlead *lb, const char *name, struct dp_plan *room, struct fairlead_service *service)
{
	const struct static_service *found = library_newest_service(lb, name);

	*service = (struct fairlead_service){0};
	if (!found)
		return -ENOENT;
	*service = library_describe_service(library_newest(lb), found, room);
	if (room->failed)
		return library_out_of_memory();
	return 0;
}

int fairlead_ports_get(struct fairlead *lb, const char *service, struct fairlead_port *ports, size_t count)
{
	LIBRARY_CALL(lb);
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;
	const int err = describe_named(lb, service, &room, &s);

	if (err)
		return err;
	return copy_array(ports, count, s.ports, s.port_count, sizeof(*s.ports), "ports[0]");
}

int fairlead_backends_get(struct fairlead *lb, const char *service, struct fairlead_backend *backends, size_t count)
{
	LIBRARY_CALL(lb);
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;
	const int err = describe_named(lb, service, &room, &s);

	if (err)
		return err;
	return copy_array(backends, count, s.backends, s.backend_count, sizeof(*s.backends), "backends[0]");
}

/* What identifies a backend within its service. */
struct backend_key {
	const char *name; /* NULL: the address does */
	struct ip_address address;
	uint16_t port;
};

static bool has_key(const struct fairlead_backend *b, const struct backend_key *key)
{
	struct ip_address address;

	if (b->port != key->port)
		return false;
	if (key->name)
		return b->name && !strcasecmp(b->name, key->name);
	if (b->name)
		return false;
	return library_address_in(&b->address, &address) && ip_address_equals(address, key->address);
}

static int refuse_unknown(const char *service, const struct backend_key *key)
{
	if (key->name)
		return library_refuse(-ENOENT, "service %s has no backend %.254s with the port %u", service, key->name, key->port);
	return library_refuse(-ENOENT, "service %s has no backend %s", service, ip_endpoint_text(key->address, key->port).text);
}

/* next NULL: removes it. */
static int replace_backend(struct fairlead *lb, const char *name, const struct backend_key *key,
			   const struct fairlead_backend *next)
{
	AUTO_PLAN struct dp_plan room = {0};
	struct fairlead_service s;
	const int err = describe_named(lb, name, &room, &s);
	struct fairlead_backend *all = (struct fairlead_backend *)s.backends;
	size_t i = 0;

	if (err)
		return err;
	while (i < s.backend_count && !has_key(&all[i], key))
		i++;
	if (i == s.backend_count) {
		if (!next)
			return refuse_unknown(s.name, key);
		s.backend_count++;
	}
	if (next) {
		all[i] = *next;
		all[i].size = sizeof(*all);
	} else {
		s.backend_count--;
		memmove(&all[i], &all[i + 1], (s.backend_count - i) * sizeof(*all));
	}
	return fairlead_service_set(lb, &s);
}

int fairlead_backend_set(struct fairlead *lb, const char *service, const struct fairlead_backend *backend)
{
	LIBRARY_CALL(lb);
	struct fairlead_backend b;
	struct backend_key key;
	const int err = library_copy_in(&b, sizeof(b), backend, "backend");

	if (err)
		return err;
	key = (struct backend_key){.name = b.name, .port = b.port};
	if (!library_address_in(&b.address, &key.address))
		return library_refuse(-EINVAL, "address: " LIBRARY_NO_ADDRESS);
	return replace_backend(lb, service, &key, &b);
}

int fairlead_backend_remove(struct fairlead *lb, const char *service, const struct fairlead_address *address, uint16_t port)
{
	LIBRARY_CALL(lb);
	struct backend_key key = {.port = port};

	if (!address || !library_address_in(address, &key.address))
		return library_refuse(-EINVAL, "address: " LIBRARY_NO_ADDRESS);
	return replace_backend(lb, service, &key, NULL);
}

int fairlead_backend_remove_named(struct fairlead *lb, const char *service, const char *name, uint16_t port)
{
	LIBRARY_CALL(lb);

	if (!name)
		return library_refuse_null("name");
	return replace_backend(lb, service, &(struct backend_key){.name = name, .port = port}, NULL);
}
