/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/service.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "agent/static/balancing.h"
#include "agent/static/field.h"
#include "agent/static/server.h"
#include "dataplane/library/rules.h"
#include "lbtables/lb_limits.h"
#include "lbtables/write/tables.h"

static int read_published(const struct json_place *place, struct dp_port *port)
{
	const char *text = json_string_value(place->value);
	unsigned long first, last;
	char *end;

	if (!text || !text[strspn(text, "0123456789")] || !strpbrk(text, "0123456789"))
		return mesh_field_port(place, &port->published);
	first = strtoul(text, &end, 10);
	last = *end == '-' ? strtoul(end + 1, &end, 10) : 0;
	if (*end || text[strspn(text, "0123456789-")] || !first || first > last || last > UINT16_MAX)
		return json_place_error(place, -EINVAL,
					"\"%s\" is not a range of ports; write the lower one first, as in \"10000-20000\"",
					json_shown(text).text);
	port->published = (uint16_t)first;
	port->last = last > first ? (uint16_t)last : 0;
	return 0;
}

static int read_port(const struct json_place *place, struct dp_port *port)
{
	static const char *const keys[] = {"published", "target", "protocol", NULL};
	static const char *const protocols[] = {"tcp", "udp", NULL};
	const struct json_place published_place = json_place_member(place, "published");
	const struct json_place target_place = json_place_member(place, "target");
	const struct json_place protocol_place = json_place_member(place, "protocol");
	unsigned int protocol = 0;
	int rc = json_place_object(place, keys);

	if (rc == 0)
		rc = read_published(&published_place, port);
	if (rc == 0 && port->last && json_place_given(&target_place))
		return json_place_error(&target_place, -EINVAL,
					"each port of a range is its own target; remove it, or give the servers a \"port\"");
	port->target = port->published;
	if (rc == 0 && json_place_given(&target_place))
		rc = mesh_field_port(&target_place, &port->target);
	if (rc == 0 && json_place_given(&protocol_place))
		rc = json_place_choice(&protocol_place, protocols, &protocol);
	if (rc < 0)
		return rc;
	port->protocol = protocol == 0 ? IPPROTO_TCP : IPPROTO_UDP;
	return 0;
}

static int read_ports(const struct json_place *place, struct static_service *service)
{
	int rc = json_place_list(place, 1, LB_PORTS_MAX, sizeof(*service->ports), &service->ports, &service->port_count);

	for (size_t i = 0; i < service->port_count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		rc = read_port(&item, &service->ports[i]);
	}
	return rc;
}

/* What the task's own node needs. Other nodes have no use for it, but it must be right. */
static int read_backend_link(const struct json_place *place, struct static_backend *backend)
{
	const struct json_place interface = json_place_member(place, "interface");
	const struct json_place gateway = json_place_member(place, "gateway");
	const struct json_place address6 = json_place_member(place, "address6");
	int rc = 0;

	if (json_place_given(&interface))
		rc = mesh_field_interface(&interface, backend->interface);
	if (rc == 0 && json_place_given(&address6))
		rc = mesh_field_address6(&address6, &backend->address6);
	if (rc == 0 && json_place_given(&gateway))
		rc = mesh_field_address(&gateway, &backend->gateway);
	return rc;
}

static int read_backend(const struct mesh_service_reader *reader, const struct json_place *place,
			struct static_backend *backend)
{
	static const char *const keys[] = {"node",    "address", "mac",   "interface",
					   "gateway", "weight",  "state", "address6", NULL};
	const struct json_place node = json_place_member(place, "node");
	const struct json_place address = json_place_member(place, "address");
	const struct json_place mac = json_place_member(place, "mac");
	struct in_addr ipv4 = {0};
	const char *name;
	int rc = json_place_object(place, keys);

	if (rc == 0)
		rc = json_place_string(&node, &name);
	if (rc == 0)
		rc = mesh_node_find(reader->nodes, &node, name, "", &backend->node);
	if (rc == 0)
		rc = mesh_field_address(&address, &ipv4);
	backend->address = ip_address_of4(ipv4);
	if (rc == 0 && json_place_given(&mac))
		rc = mesh_field_mac(&mac, backend->mac);
	if (rc == 0)
		rc = mesh_field_setting(place, 1, backend);
	if (rc == 0)
		rc = read_backend_link(place, backend);
	if (rc == 0 && !json_place_given(&mac))
		mesh_backend_default_mac(backend);
	return rc;
}

static int read_backends(struct mesh_service_reader *reader, const struct json_place *place,
			 struct static_service *service)
{
	size_t count = 0;
	int rc = json_place_array(place, 0, LB_SERVICE_BACKENDS_MAX - 1, &count);

	if (rc < 0)
		return rc;
	reader->backends_taken += tables_backends_taken((uint32_t)count);
	if (reader->backends_taken > tables_backends_room(reader->backends_max))
		return json_place_error(place, -EINVAL,
					"with these the services take %" PRIu64
					" places for backends, 16 at least each, and there are %" PRIu64
					"; raise limits.backends",
					reader->backends_taken,
					tables_backends_room(reader->backends_max));
	rc = json_place_room(place, count, sizeof(*service->backends), &service->backends);
	if (rc == 0)
		service->backend_count = (uint32_t)count;
	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		service->backends[i].position = (uint32_t)i;
		rc = read_backend(reader, &item, &service->backends[i]);
	}
	return rc;
}

static int read_ring_size(const struct json_place *place, struct static_service *service)
{
	static const struct json_range range = {
	    .min = 1,
	    .max = LB_RING_SIZE_MAX,
	    .noun = "a ring size",
	    .hint = ", 1 or an odd prime",
	};
	int64_t size;
	int rc;

	if (!json_place_given(place))
		return 0;
	rc = json_place_integer(place, &range, &size);
	if (rc < 0)
		return rc;
	service->ring_size = (uint32_t)size;
	return 0;
}

static int read_ranges(const struct json_place *place, size_t count_min, struct access_range **ranges, uint32_t *count)
{
	int rc = json_place_list(place, count_min, ACCESS_RANGES_MAX, sizeof(**ranges), ranges, count);

	for (size_t i = 0; i < *count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		struct error error;
		const char *text;

		rc = json_place_string(&item, &text);
		if (rc == 0 && access_range_parse(text, &(*ranges)[i], &error))
			rc = json_place_error(&item, -EINVAL, "%s", error.message);
	}
	return rc;
}

/* "deny" may be empty, so that a file can say that a cluster is to block nobody. */
static int read_access(const struct json_place *place, struct static_service *service)
{
	const struct json_place allow = json_place_member(place, "allow");
	const struct json_place deny = json_place_member(place, "deny");
	int rc = 0;

	if (json_place_given(&allow))
		rc = read_ranges(&allow, 1, &service->allowed, &service->allowed_count);
	if (rc == 0 && json_place_given(&deny))
		rc = read_ranges(&deny, 0, &service->denied, &service->denied_count);
	if (rc == 0 && mesh_service_admit(service))
		rc = json_place_error(&deny, -ENOMEM, "out of memory");
	return rc;
}

static int read_service(struct mesh_service_reader *reader, const struct json_place *place,
			struct static_service *service)
{
	const char *keys[8 + SERVER_OPTIONS_MAX + BALANCING_OPTIONS_MAX] = {
	    "name", "ports", "allow", "deny", "ring_size", "backends", reader->in_cluster ? "constraints" : NULL};
	const struct json_place constraints = json_place_member(place, "constraints");
	const struct json_place name = json_place_member(place, "name");
	const struct json_place ports = json_place_member(place, "ports");
	const struct json_place ring_size = json_place_member(place, "ring_size");
	const struct json_place backends = json_place_member(place, "backends");
	int rc;

	if (!reader->in_cluster && json_place_given(&constraints))
		return json_place_error(&constraints, -EINVAL,
					"chooses among a cluster's nodes; remove it, or give the file to `fairlead apply`");
	rc = json_place_room(place, 1, sizeof(*service->owners), &service->owners);
	if (rc < 0)
		return rc;
	*service->owners = 1;
	mesh_servers_keys(keys);
	mesh_balancing_keys(keys);
	rc = json_place_object(place, keys);
	if (rc == 0)
		rc = mesh_field_name(&name, service->name);
	if (rc == 0)
		rc = read_ports(&ports, service);
	if (rc == 0)
		rc = read_access(place, service);
	if (rc == 0)
		rc = mesh_balancing_read(place, &service->balancing);
	if (rc == 0)
		rc = read_ring_size(&ring_size, service);
	if (rc == 0)
		rc = mesh_servers_recognize(place, reader->nodes->count, service);
	if (rc == 0)
		rc = service->has_servers ? mesh_servers_read(place, service)
					  : read_backends(reader, &backends, service);
	return rc;
}

int mesh_services_read(const struct json_place *place, struct mesh_service_reader *reader,
		       struct mesh *mesh)
{
	struct mesh_servers_tally tally = {0};
	const char *excess;
	int rc = json_place_list(place, 0, MESH_SERVICES_MAX, sizeof(*mesh->services), &mesh->services, &mesh->service_count);

	for (size_t i = 0; i < mesh->service_count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		rc = read_service(reader, &item, &mesh->services[i]);
		if (rc == 0 && (excess = mesh_servers_tally(&tally, &mesh->services[i])))
			rc = json_place_error(&item, -EINVAL, "%s", excess);
	}
	return rc;
}
