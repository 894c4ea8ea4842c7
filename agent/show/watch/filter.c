// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/watch/filter.h"

#include <errno.h>
#include <stdlib.h>

#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/address6.h"

enum { MAPPED_BITS = 96 };

static int set_client(const char *text, struct lb_watch_filter *filter, struct error *error)
{
	const size_t length = strcspn(text, "/");
	char host[INET6_ADDRSTRLEN] = "", *end = NULL;
	struct ip_address address;
	unsigned long prefix, most;

	if (length < sizeof(host))
		memcpy(host, text, length);
	if (!ip_address_parse(host, &address))
		return error_set(error, -EINVAL,
				 "--client needs an address without a port, or a prefix such as 10.0.0.0/8, not %.60s", text);
	most = ip_address_is6(address) ? 128 : 32;
	prefix = text[length] ? strtoul(text + length + 1, &end, 10) : most;
	if (prefix > most || (end && (*end || end == text + length + 1)))
		return error_set(error, -EINVAL, "--client %.60s: the prefix needs a length from 0 to %lu", text, most);
	if (!ip_address_is6(address))
		prefix += MAPPED_BITS;
	filter->has_client = true;
	filter->client = address6_pack(&address.in6);
	filter->client_mask = lb_addr6_mask((struct lb_addr6){{UINT64_MAX, UINT64_MAX}}, (uint32_t)prefix);
	return 0;
}

/* A server without a port of its own has those of its service, and the connection log names it by them. */
static bool is_named_by(const struct server_row *row, const char *text, uint16_t *port_be)
{
	const char *colon = strrchr(text, ':');
	const uint16_t port = colon ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
	struct ip_address address;

	*port_be = 0;
	if (ip_address_parse(text, &address))
		return ip_address_equals(address, row->address) || ip_address_equals(address, row->real);
	*port_be = row->entry.port_be ?: htons(port);
	return !strcmp(text, row->name) || !strcmp(text, ip_endpoint_text(row->real, ntohs(*port_be)).text);
}

static int set_server(const struct show *s, const char *text, struct lb_watch_filter *filter, struct error *error)
{
	for (const struct server_row *row = s->servers.rows; row < s->servers.rows + s->servers.count; row++) {
		if (!show_is_wanted(s, row->service) || !is_named_by(row, text, &filter->server_port_be))
			continue;
		filter->has_server = true;
		filter->server = address6_pack(&row->real.in6);
		return 0;
	}
	return error_set(error, -EINVAL, "--server %.60s: %s has no such server; `fairlead backends` lists them", text,
			 s->filter ? "that service" : "this node");
}

static void add_port(struct watch_filter *filter, uint16_t port_be, bool is_udp)
{
	const uint32_t index = lb_port_index(port_be, is_udp);

	filter->ports[index / 64] |= 1ULL << index % 64;
}

static int set_service(const struct show *s, struct watch_filter *filter, struct error *error)
{
	for (uint32_t pool = 1; s->servers.pools && pool < LB_POOLS_MAX; pool++) {
		if (s->servers.pools[pool].count && !strcmp(s->servers.pools[pool].service, s->filter)) {
			filter->in_kernel.pool = (uint16_t)pool;
			return 0;
		}
	}
	FRONTENDS_FOR_EACH (s->tables, f) {
		const char *name = f.port.ring < s->tables->ring_count ? names_service_of_frontend(s->names, s->tables, &f) : NULL;

		if (!show_is_wanted(s, name))
			continue;
		filter->in_kernel.only_tasks = true;
		add_port(filter, htons((uint16_t)f.index), lb_port_is_udp(f.index));
		add_port(filter, f.port.target_port_be, lb_port_is_udp(f.index));
	}
	if (filter->in_kernel.only_tasks)
		return 0;
	return error_set(error, -EINVAL, "--service %.60s: this node publishes no such service; `fairlead services` lists them",
			 s->filter);
}

int watch_filter_make(const struct show *s, const struct watch_options *options, struct watch_filter *filter, struct error *error)
{
	int err = 0;

	*filter = (struct watch_filter){.in_kernel = {.only_dropped = options->only_dropped, .skip_mask = options->one_in - 1}};
	if (options->client)
		err = set_client(options->client, &filter->in_kernel, error);
	if (!err && s->filter)
		err = set_service(s, filter, error);
	if (!err && options->server)
		err = set_server(s, options->server, &filter->in_kernel, error);
	return err;
}

static bool has_port(const struct watch_filter *filter, const struct watched_packet *packet, uint16_t port)
{
	const uint32_t index = lb_port_index(htons(port), packet->protocol == IPPROTO_UDP);

	return port && (filter->ports[index / 64] >> index % 64 & 1);
}

bool watch_filter_wants(const struct watch_filter *filter, const struct watched_packet *packet)
{
	if (!filter->in_kernel.only_tasks)
		return true;
	return has_port(filter, packet, packet->from_port) || has_port(filter, packet, packet->to_port);
}
