// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/targets.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/position.h"
#include "dataplane/machine/source.h"
#include "lbtables/array.h"

static const char *source_fault(const struct mesh *mesh, const struct host *host, const struct check_spec *spec,
				struct ip_address server)
{
	const struct ip_address checked = ip_address_is_set(spec->address) ? spec->address : server;

	if (!ip_address_is_set(spec->source))
		return NULL;
	if (ip_address_is_set(checked) && ip_address_is6(spec->source) != ip_address_is6(checked))
		return "is of another family than the server; give that server a check with its own \"source\"";
	if (!host || static_is_own(host, spec->source))
		return NULL;
	if (!mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, spec->source))
		return "is not an address of this node; add it to an interface";
	return NULL;
}

int targets_validate(const struct mesh *mesh, const struct static_service *s, const struct host *host, struct error *error)
{
	struct error why;

	if (checks_validate(s->check, &why))
		return mesh_refuse(mesh, s, error, ".check: %s", why.message);
	for (uint32_t i = 0; i < s->backend_count; i++) {
		const struct check_spec *specs = mesh_server_check(s, &s->backends[i]);

		if (checks_validate(s->backends[i].check, &why))
			return mesh_refuse(mesh, s, error, ".backends[%u].check: %s", i, why.message);
		for (uint32_t part = 0; specs && part <= specs->more; part++) {
			const char *fault = source_fault(mesh, host, &specs[part], s->backends[i].address);

			if (fault)
				return mesh_refuse(mesh, s, error, ".backends[%u]: its check's source %s %s", i,
						   ip_address_text(specs[part].source).text, fault);
		}
	}
	return 0;
}

static bool is_in_directory(const char *program, const char *directory)
{
	size_t length = directory ? strlen(directory) : 0;

	while (length && directory[length - 1] == '/')
		length--;
	if (!length || strncmp(program, directory, length) != 0)
		return false;
	return strrchr(program, '/') == program + length;
}

static int check_commands(const struct check_spec *specs, const char *directory, struct error *why)
{
	for (uint32_t i = 0; specs && i <= specs->more; i++) {
		const struct check_request *r = &specs[i].request;

		if (r->type != CHECK_COMMAND)
			continue;
		if (!is_in_directory((const char *)r->command.bytes, directory))
			return error_set(why, -EPERM,
					 "its check may not run %.128s; "
					 "start fairleadd with --check-commands DIR, and put the program there",
					 r->command.bytes);
		if (strcmp(r->user, CHECK_USER) != 0)
			return error_set(why, -EPERM,
					 "in a cluster, a check's command runs as " CHECK_USER
					 "; remove \"user\" and \"notify_user\"");
	}
	return 0;
}

int targets_check_commands(const struct mesh *mesh, const struct static_service *s, const char *directory, struct error *error)
{
	struct error why;
	int err = check_commands(s->check, directory, &why);

	for (uint32_t i = 0; !err && i < s->backend_count; i++)
		err = check_commands(s->backends[i].check, directory, &why);
	if (err)
		return mesh_refuse(mesh, s, error, ": %s", why.message);
	return 0;
}

struct ip_address targets_source(const struct dp_mesh *plan, struct ip_address server)
{
	if (!plan->substitute_count)
		return (struct ip_address){0};
	return dp_substitute(plan->substitutes, plan->substitute_count, source_towards(server));
}

const struct dp_port *targets_port(const struct static_service *service, const struct check_spec *spec)
{
	const enum check_type type = spec ? spec->request.type : CHECK_NONE;
	const int protocol = type == CHECK_DNS || type == CHECK_UDP ? IPPROTO_UDP : IPPROTO_TCP;

	for (uint32_t i = 0; i < service->port_count && type != CHECK_COMMAND && type != CHECK_PING; i++)
		if (service->ports[i].protocol == protocol)
			return &service->ports[i];
	return service->ports;
}

struct frontends {
	struct ip_address at[BALANCING_ADDRESSES_MAX];
	uint8_t count;
};

/* A service without addresses is published at all of "vips", of which a server may need just one. */
static bool has_addresses(const struct balancing *options)
{
	return options->address_count || options->address6_count;
}

static struct frontends frontends4_of(const struct mesh *mesh, const struct balancing *options)
{
	struct frontends found = {0};

	if (!(balancing_families(options, mesh->families) & BALANCING_IPV4))
		return found;
	for (uint32_t i = 0; i < options->address_count; i++)
		found.at[found.count++] = ip_address_of4((struct in_addr){options->addresses_be[i]});
	if (has_addresses(options) || mesh->vip_count > BALANCING_ADDRESSES_MAX)
		return found;
	for (uint32_t i = 0; i < mesh->vip_count; i++)
		found.at[found.count++] = ip_address_of4(mesh->vips[i]);
	return found;
}

static struct frontends frontends6_of(const struct mesh *mesh, const struct balancing *options)
{
	struct frontends found = {0};

	if (!(balancing_families(options, mesh->families) & BALANCING_IPV6))
		return found;
	for (uint32_t i = 0; i < options->address6_count; i++)
		found.at[found.count++] = ip_address_of6(options->addresses6[i]);
	if (has_addresses(options) || mesh->vips6.count > BALANCING_ADDRESSES_MAX)
		return found;
	for (uint32_t i = 0; i < mesh->vips6.count; i++)
		found.at[found.count++] = ip_address_of6(mesh->vips6.at[i]);
	return found;
}

/* The first of fullnat's sources that an interface has, or none. */
static struct ip_address own_source(const struct host *host, const struct static_service *s, struct ip_address server)
{
	for (uint32_t i = 0; i < s->source_count; i++)
		if (ip_address_is6(s->sources[i]) == ip_address_is6(server) && static_is_own(host, s->sources[i]))
			return s->sources[i];
	return (struct ip_address){0};
}

static void set_way(struct check_target *target, const struct host *host, const struct static_service *s, uint8_t forward,
		    const struct frontends *frontends)
{
	const struct check_request *request = &target->spec->request;
	const struct dp_port *port = targets_port(s, target->spec);
	const bool awaits_datagram =
	    (request->type == CHECK_DNS || request->require_reply) && (!request->port || request->port == port->published);
	struct check_way *way = &target->way;

	way->source = target->spec->source;
	if (ip_address_is_set(target->spec->address))
		return;
	if (forward == LB_FORWARD_FULLNAT && !ip_address_is_set(way->source))
		way->source = own_source(host, s, target->address);
	way->is_for_fullnat = mesh_sources_have(s->sources, s->source_count, way->source);
	if (forward < LB_FORWARD_DR || (port->protocol == IPPROTO_UDP && !awaits_datagram))
		return;
	target->frontends = frontends->at;
	way->frontend_count = frontends->count;
	way->needs_one = !has_addresses(&s->balancing);
	way->forward = forward;
	way->tunnel_port = mesh_gue_port(s);
	way->port = port->published;
	way->udp = port->protocol == IPPROTO_UDP;
	for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++)
		if (p->protocol == port->protocol && dp_port_has(p, request->port))
			way->port = request->port;
}

struct target_list {
	const struct host *host;
	struct check_target *all;
	size_t count;
	bool failed;
};

static void add_target(struct target_list *list, const struct static_service *s, const struct static_backend *b,
		       const struct check_spec *spec, const struct frontends *own)
{
	struct check_target target = {
	    .service = s->name,
	    .address = b->address,
	    .port = b->port,
	    .real_address = static_server_address(list->host, b),
	    .real_port = mesh_server_port(b, targets_port(s, spec)),
	    .spec = spec,
	    .continues = spec != mesh_server_check(s, b),
	    .service_spec = s->check,
	    .weight = b->file_state == DP_DOWN ? 0 : b->file_weight,
	    .backup = b->backup,
	};

	if (spec)
		set_way(&target, list->host, s, static_server_forward(list->host, b), &own[ip_address_is6(b->address)]);
	list->failed |= !ARRAY_ADD(list->all, list->count, target);
}

static void add_server(struct target_list *list, const struct static_service *s, const struct static_backend *b,
		       const struct frontends *own)
{
	const struct check_spec *spec = mesh_server_check(s, b);

	add_target(list, s, b, spec, own);
	for (uint32_t i = 1; spec && i <= spec->more; i++)
		add_target(list, s, b, &spec[i], own);
	for (uint32_t i = 1; b->check && s->check && i <= s->check->more; i++)
		if (s->check[i].role >= CHECK_QUORUM_UP)
			add_target(list, s, b, &s->check[i], own);
}

int targets_set(struct checks *checks, const struct mesh *mesh, const struct host *host, struct error *error)
{
	AUTO_FREE struct frontends *frontends = calloc(2 * (size_t)mesh->service_count + 1, sizeof(*frontends));
	struct target_list list = {.host = host, .failed = !frontends};
	int err;

	for (const struct static_service *s = mesh->services; frontends && s < mesh->services + mesh->service_count; s++) {
		struct frontends *own = &frontends[2 * (s - mesh->services)];

		own[0] = frontends4_of(mesh, &s->balancing);
		own[1] = frontends6_of(mesh, &s->balancing);
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			add_server(&list, s, &s->backends[i], own);
	}
	err = list.failed ? error_set(error, -ENOMEM, "out of memory") : checks_set(checks, list.all, list.count, error);
	free(list.all);
	return err;
}
