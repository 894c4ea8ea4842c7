// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/targets.h"

#include <errno.h>

#include "agent/static/health.h"
#include "control/base/cleanup.h"
#include "dataplane/library/convert.h"
#include "dataplane/machine/source.h"
#include "lbtables/array.h"

static const char *source_fault(const struct mesh *mesh, const struct host *host, const struct check_spec *spec,
				struct ip_address server)
{
	if (!spec || !ip_address_is_set(spec->source))
		return NULL;
	if (ip_address_is6(spec->source) != ip_address_is6(ip_address_is_set(spec->address) ? spec->address : server))
		return "is of another family than the server; give that server a check with its own \"source\"";
	if (host && !static_is_own(host, spec->source) && !mesh_either_has(mesh->vips, mesh->vip_count, &mesh->vips6, spec->source))
		return "is not an address of this node; add it to an interface";
	return NULL;
}

int targets_validate(const struct mesh *mesh, const struct host *host, bool await_network, struct error *error)
{
	struct error why;

	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		if (checks_validate(s->check, &why))
			return error_set(error, -EINVAL, "services[%td].check: %s", s - mesh->services, why.message);
		for (uint32_t i = 0; i < s->named_count; i++)
			if (checks_validate(s->named[i].check, &why))
				return error_set(error, -EINVAL, "services[%td].backends: the check of %s: %s", s - mesh->services,
						 s->named[i].name, why.message);
		for (uint32_t i = 0; i < s->backend_count; i++) {
			const struct check_spec *spec = mesh_server_check(s, &s->backends[i]);
			const char *fault = NULL;

			for (uint32_t left = spec ? spec->more : 0;
			     !(fault = source_fault(mesh, await_network ? NULL : host, spec, s->backends[i].address)) && left;
			     left--)
				spec++;
			if (checks_validate(s->backends[i].check, &why))
				return error_set(error, -EINVAL, "services[%td].backends[%u].check: %s", s - mesh->services, i,
						 why.message);
			if (fault)
				return error_set(error, -EINVAL, "services[%td].backends[%u]: its check's source %s %s",
						 s - mesh->services, i, ip_address_text(spec->source).text, fault);
		}
	}
	return 0;
}

/* Most services have no failed server, and need no lookups. */
bool targets_take_verdicts(struct static_service *s, const struct checks *checks)
{
	const struct check_verdicts verdicts = checks_verdicts_of(checks, s->name);
	const bool resets = s->server_options.flags & LB_POOL_RESETS;
	bool any_failed = false, changed = false;

	for (size_t i = 0; i < verdicts.count; i++)
		any_failed |= !check_verdict_admits(&verdicts.list[i]);
	for (struct static_backend *b = s->backends; s->has_servers && b < s->backends + s->backend_count; b++) {
		const struct check_verdict *verdict =
		    any_failed ? check_verdicts_find(&verdicts, s->name, b->address, b->port) : NULL;
		const bool failed = verdict && !check_verdict_admits(verdict) && b->state != DP_DOWN;
		const bool is_pending = failed && resets && verdict->health.state == CHECK_PENDING;

		changed |= failed != b->failed || is_pending != b->is_pending;
		b->is_pending = is_pending;
		b->failed = failed;
	}
	return changed;
}

struct ip_address targets_source(const struct dp_mesh *plan, struct ip_address server)
{
	return plan->substitute_count ? dp_substitute(plan->substitutes, plan->substitute_count, source_towards(server))
				      : (struct ip_address){0};
}

struct frontends {
	struct ip_address at[BALANCING_ADDRESSES_MAX];
	uint8_t count;
};

/* A service without addresses is published at all of "vips", of which a server may need just one. */
static struct frontends frontends_of(const struct mesh *mesh, const struct balancing *options, bool ipv6)
{
	const bool named = options->address_count || options->address6_count;
	const uint32_t count = ipv6    ? (named ? options->address6_count : mesh->vips6.count)
			       : named ? options->address_count
				       : mesh->vip_count;
	struct frontends found = {0};

	if (count > BALANCING_ADDRESSES_MAX ||
	    !(balancing_families(options, mesh->families) & (ipv6 ? BALANCING_IPV6 : BALANCING_IPV4)))
		return found;
	for (uint32_t i = 0; i < count; i++)
		found.at[found.count++] = ipv6 ? ip_address_of6((named ? options->addresses6 : mesh->vips6.at)[i])
					       : ip_address_of4(named ? (struct in_addr){options->addresses_be[i]} : mesh->vips[i]);
	return found;
}

static void set_way(struct check_target *target, const struct host *host, const struct static_service *s, uint8_t forward,
		    const struct frontends *frontends)
{
	const struct check_request *request = &target->spec->request;
	const struct dp_port *port = mesh_health_port(s, target->spec);
	const bool awaits_datagram =
	    (request->type == CHECK_DNS || request->require_reply) && (!request->port || request->port == port->published);
	struct check_way *way = &target->way;

	way->source = target->spec->source;
	if (ip_address_is_set(target->spec->address))
		return;
	for (uint32_t i = 0; forward == LB_FORWARD_FULLNAT && !ip_address_is_set(way->source) && i < s->source_count; i++)
		if (ip_address_is6(s->sources[i]) == ip_address_is6(target->address) && static_is_own(host, s->sources[i]))
			way->source = s->sources[i];
	way->is_for_fullnat = mesh_sources_have(s->sources, s->source_count, way->source);
	if (forward < LB_FORWARD_DR || (port->protocol == IPPROTO_UDP && !awaits_datagram))
		return;
	target->frontends = frontends->at;
	way->frontend_count = frontends->count;
	way->needs_one = !s->balancing.address_count && !s->balancing.address6_count;
	way->forward = forward;
	way->tunnel_port = s->gue_port ?: DIRECTOR_GUE_PORT;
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
	    .real_port = mesh_server_port(b, mesh_health_port(s, spec)),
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

		for (int ipv6 = 0; ipv6 <= 1; ipv6++)
			own[ipv6] = frontends_of(mesh, &s->balancing, ipv6);
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			add_server(&list, s, &s->backends[i], own);
	}
	err = list.failed ? error_set(error, -ENOMEM, "out of memory") : checks_set(checks, list.all, list.count, error);
	free(list.all);
	return err;
}
