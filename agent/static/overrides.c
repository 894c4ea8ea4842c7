// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/overrides.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/static/json_place.h"
#include "dataplane/library/run_file.h"

#define OVERRIDES_FILE "overrides"

static bool parse_number(const char *text, uint16_t *number)
{
	const size_t digits = strspn(text, "0123456789");
	const unsigned long value = strtoul(text, NULL, 10);

	if (!digits || text[digits] || value > UINT16_MAX)
		return false;
	*number = (uint16_t)value;
	return true;
}

/* A namespace on this node needs its interface to leave the state "down". */
static bool can_run(const struct mesh *mesh, const struct static_backend *backend)
{
	return backend->node != mesh->self || *backend->interface;
}

static void restore_line(struct mesh *mesh, const char *line)
{
	char name[MESH_NAME_MAX], host[INET6_ADDRSTRLEN], port_text[8], field[8], old[8], new[8];
	const struct static_service *service;
	struct static_backend *b;
	struct ip_address address;
	uint16_t port, weight;

	if (sscanf(line, "%63s %45s %7s %7s %7s %7s", name, host, port_text, field, old, new) != 6 ||
	    !ip_address_parse(host, &address) || !parse_number(port_text, &port))
		return;
	service = mesh_find_service(mesh, name);
	b = service ? mesh_find_backend(service, address, port) : NULL;
	if (b && !strcmp(field, "weight") && parse_number(old, &weight) && weight == b->file_weight && parse_number(new, &weight) &&
	    (weight || service->has_servers))
		b->weight = weight;
	if (b && !strcmp(field, "state") && !strcmp(old, mesh_state_names[b->file_state]) && can_run(mesh, b))
		for (enum dp_state state = DP_ACTIVE; state <= DP_DRAIN; state++)
			if (!strcmp(new, mesh_state_names[state]))
				b->state = state;
}

int overrides_restore(const char *run_dir, struct mesh *mesh, struct error *error)
{
	FILE *file = run_file_open(run_dir, OVERRIDES_FILE);
	char line[256];

	if (!file && (errno == ENOENT || errno == ENOTDIR))
		return 0;
	if (!file)
		return error_set(error, -errno, "cannot read %s/" OVERRIDES_FILE ": %s", run_dir, strerror(errno));
	while (fgets(line, sizeof(line), file))
		restore_line(mesh, line);
	fclose(file);
	return 0;
}

static void print(FILE *file, const void *context)
{
	const struct mesh *mesh = context;

	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (uint32_t i = 0; i < s->backend_count; i++) {
			const struct static_backend *b = &s->backends[i];
			const struct ip_address_text host = ip_address_text(b->address);

			if (b->state != b->file_state)
				fprintf(file, "%s %s %u state %s %s\n", s->name, host.text, b->port,
					mesh_state_names[b->file_state], mesh_state_names[b->state]);
			if (b->weight != b->file_weight)
				fprintf(file, "%s %s %u weight %u %u\n", s->name, host.text, b->port, b->file_weight, b->weight);
		}
	}
}

int overrides_store(const char *run_dir, const struct mesh *mesh, struct error *error)
{
	return run_file_write(run_dir, OVERRIDES_FILE, print, mesh, error);
}

static bool listens_on(const struct static_service *service, const struct static_backend *b, uint16_t port)
{
	for (uint32_t i = 0; i < service->port_count; i++)
		if (mesh_server_port(b, &service->ports[i]) == port)
			return true;
	return false;
}

/* ADDRESS or [ADDRESS], which give port 0; IPV4:PORT or [ADDRESS]:PORT. */
static bool parse_backend(const char *text, struct ip_address *address, uint16_t *port)
{
	const bool brackets = *text == '[';
	const size_t length = strcspn(text + brackets, brackets ? "]" : ":");
	const char *rest = text + brackets + length;
	char host[INET6_ADDRSTRLEN];

	*port = 0;
	if (ip_address_parse(text, address))
		return true;
	if (length >= sizeof(host) || (brackets && *rest++ != ']'))
		return false;
	snprintf(host, sizeof(host), "%.*s", (int)length, text + brackets);
	return ip_address_parse(host, address) && (!*rest || (*rest == ':' && parse_number(rest + 1, port) && *port));
}

static int find_backend(const struct static_service *service, const char *text, struct static_backend **found, struct error *error)
{
	struct ip_address address;
	uint32_t matches = 0;
	uint16_t port;

	if (!parse_backend(text, &address, &port))
		return error_set(error, -EINVAL, "\"%s\" is not a backend; write ADDRESS or ADDRESS:PORT, for IPv6 [ADDRESS]:PORT",
				 json_shown(text).text);
	*found = port ? mesh_find_backend(service, address, port) : NULL;
	if (*found)
		return 0;
	for (uint32_t i = 0; i < service->backend_count; i++) {
		struct static_backend *b = &service->backends[i];

		if (ip_address_equals(b->address, address) && (!port || listens_on(service, b, port))) {
			*found = b;
			matches++;
		}
	}
	if (matches > 1)
		return error_set(error, -EINVAL, "service %s has %u backends at %s; add the port, as in %s", service->name, matches,
				 text, ip_endpoint_text(address, mesh_server_port(*found, service->ports)).text);
	return matches ? 0
		       : error_set(error, -ENOENT, "service %s has no backend %s; see: fairlead backends --service %s",
				   service->name, text, service->name);
}

int override_parse(const struct mesh *mesh, const char *const *words, size_t count, struct override *override, struct error *error)
{
	const bool weighs = count == 4 && !strcmp(words[0], "weight");
	const bool drains = count == 3 && !strcmp(words[0], "drain");
	const struct static_service *service;
	struct override o = {0};
	int err;

	if (!weighs && !drains && (count != 3 || strcmp(words[0], "enable") != 0))
		return error_set(error, -EINVAL, "the daemon does not know this command; restart it after an upgrade");
	service = mesh_find_service(mesh, words[1]);
	if (!service)
		return error_set(error, -ENOENT, "no service is called \"%s\"; see: fairlead services", json_shown(words[1]).text);
	err = find_backend(service, words[2], &o.backend, error);
	if (err)
		return err;
	snprintf(o.name, sizeof(o.name), "%s: backend %s", service->name, words[2]);
	o.weight = o.backend->weight;
	o.state = weighs ? o.backend->state : drains ? DP_DRAIN : DP_ACTIVE;
	if (weighs && (!parse_number(words[3], &o.weight) || (!o.weight && !service->has_servers)))
		return error_set(error, -EINVAL, "\"%s\" is not a weight; use %d to %d, or: fairlead drain",
				 json_shown(words[3]).text, !service->has_servers, UINT16_MAX);
	if (!weighs && !can_run(mesh, o.backend))
		return error_set(error, -EINVAL, "%s is down and has no \"interface\"; add that to the file", o.name);
	*override = o;
	return 0;
}

void override_swap(struct override *override)
{
	const struct override wanted = *override;

	override->state = wanted.backend->state;
	override->weight = wanted.backend->weight;
	wanted.backend->state = wanted.state;
	wanted.backend->weight = wanted.weight;
}
