// SPDX-License-Identifier: BSD-2-Clause
#include "agent/mesh/names.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/outliers/report.h"
#include "lbtables/array.h"
#include "lbtables/mesh/lb_backend.h"

struct node_name {
	char name[64];
	uint32_t vtep_be, addr_be;
};
struct port_name {
	char service[64];
	uint32_t protocol, published;
	uint32_t ring; /* lb_ring.service, for a port of host mode or of a container */
};

struct service_options {
	char service[64];
	struct balancing balancing;
};

struct network_name {
	char name[64];
	uint32_t vni;
};

struct names {
	struct node_name *nodes;
	struct port_name *ports, *own_ports;
	struct names_backend *backends, *servers;
	struct names_backend *last; /* of the previous line, while the file is read */
	struct network_name *networks;
	struct service_options *options; /* of the services that have any */
	struct names_task *tasks;
	struct names_vip *vips;
	size_t own_port_count, task_count, vip_count;
	size_t node_count, port_count, backend_count, network_count, options_count, server_count;
};

struct ip_address_text names_address_text(struct ip_address address)
{
	struct ip_address_text made;

	if (ip_address_is6(address))
		return ip_address_text(address);
	snprintf(made.text, sizeof(made.text), "%08x", ip_address_to4(address).s_addr);
	return made;
}

static struct ip_address address_of(const char *text)
{
	struct ip_address address;

	return ip_address_parse(text, &address) ? address : ip_address_of4((struct in_addr){(in_addr_t)strtoul(text, NULL, 16)});
}

/* An override follows the line of its backend. For a server, the tables have the way of forwarding and the weight. */
static bool parse_backend(struct names *n, const char *line)
{
	struct names_task task = {.backend.weight = 1};
	struct names_backend *b = &task.backend, *last = n->last;
	char address[INET6_ADDRSTRLEN], real[INET6_ADDRSTRLEN], role[8];
	uint8_t *m = b->mac;

	n->last = NULL;
	if (sscanf(line, "backend %63s %63s %45s %2hhx%2hhx%2hhx%2hhx%2hhx%2hhx %u %7s %63s", b->service, b->node, address, &m[0],
		   &m[1], &m[2], &m[3], &m[4], &m[5], &b->weight, b->state, b->canary) >= 11) {
		b->address = address_of(address);
		return ARRAY_ADD(n->backends, n->backend_count, *b) && (n->last = &n->backends[n->backend_count - 1]);
	}
	if (sscanf(line, "task %63s %63s %45s %2hhx%2hhx%2hhx%2hhx%2hhx%2hhx %7s %95s %64s", b->service, b->node, address, &m[0],
		   &m[1], &m[2], &m[3], &m[4], &m[5], b->state, task.name, task.id) == 12) {
		b->address = address_of(address);
		return ARRAY_ADD(n->tasks, n->task_count, task);
	}
	if (sscanf(line, "server %63s %45s %hu %45s %*s %*u %7s %7s", b->service, address, &b->port, real, b->state, role) == 6) {
		b->address = address_of(address);
		b->real = address_of(real);
		b->backup = strcmp(role, "backup") == 0;
		b->is_reply_only = strcmp(role, "replies") == 0;
		b->position = (uint32_t)n->server_count;
		return ARRAY_ADD(n->servers, n->server_count, *b) && (n->last = &n->servers[b->position]);
	}
	if (last)
		sscanf(line, "override %*s %*s %*u %u %7s", &last->file_weight, last->file_state);
	return true;
}

_Static_assert(BALANCING_LINE_SIZE == 1024, "the width in parse_line");

/* False: no memory. A line that is not understood is left out. */
static bool parse_line(struct names *n, const char *line)
{
	struct service_options options;
	struct network_name network;
	struct port_name port = {0};
	struct node_name node;
	struct names_vip vip;
	char text[BALANCING_LINE_SIZE];

	if (strchr("bts", *line) || !strncmp(line, "override", 8))
		return parse_backend(n, line);
	if (sscanf(line, "node %63s %x %x", node.name, &node.vtep_be, &node.addr_be) == 3)
		return ARRAY_ADD(n->nodes, n->node_count, node);
	if (sscanf(line, "port %63s %u %u", port.service, &port.protocol, &port.published) == 3)
		return ARRAY_ADD(n->ports, n->port_count, port);
	if (sscanf(line, "here %63s %u %u %x", port.service, &port.protocol, &port.published, &port.ring) == 4)
		return ARRAY_ADD(n->own_ports, n->own_port_count, port);
	if (sscanf(line, "vip %63s %u %x %u", vip.service, &vip.vni, &vip.addr_be, &vip.tasks) == 4)
		return ARRAY_ADD(n->vips, n->vip_count, vip);
	if (sscanf(line, "network %63s %u", network.name, &network.vni) == 2)
		return ARRAY_ADD(n->networks, n->network_count, network);
	if (sscanf(line, "options %63s %1023[^\n]", options.service, text) != 2)
		return true;
	options.balancing = balancing_parse_line(text);
	return ARRAY_ADD(n->options, n->options_count, options);
}

static int compare_macs(const void *a, const void *b)
{
	return memcmp(((const struct names_backend *)a)->mac,
		      ((const struct names_backend *)b)->mac,
		      sizeof(((const struct names_backend *)a)->mac));
}

static int compare_ports(const void *a, const void *b)
{
	const struct port_name *x = a, *y = b;
	const uint32_t left = x->protocol << 16 | x->published,
		       right = y->protocol << 16 | y->published;

	return (left > right) - (left < right);
}

static int compare_services(const void *a, const void *b)
{
	return strcmp(a, b); /* the name comes first */
}

static int compare_servers(const void *a, const void *b)
{
	const struct names_backend *x = a, *y = b;

	return ip_address_compare(x->real, y->real) ?: x->port - y->port ?: strcmp(x->service, y->service);
}

static int compare_vips(const void *a, const void *b)
{
	const struct names_vip *x = a, *y = b;
	const uint64_t left = (uint64_t)x->vni << 32 | x->addr_be, right = (uint64_t)y->vni << 32 | y->addr_be;

	return (left > right) - (left < right);
}

/* In static mode the file has the states of the mesh file. */
static void mark_ejected(struct names *n, const char *run_dir)
{
	struct outlier_report report = outlier_report_read(run_dir);

	for (size_t i = 0; report.count && i < n->backend_count; i++) {
		struct names_backend *b = &n->backends[i];
		const struct outlier_row *row = outlier_report_find(&report, b->service, b->address, 0);

		if (row && row->ejected)
			strcpy(b->state, "ejected");
	}
	outlier_report_free(&report);
}

struct names *names_load(const char *run_dir)
{
	struct names *n = calloc(1, sizeof(*n));
	char path[PATH_MAX], line[128 + BALANCING_LINE_SIZE];
	FILE *f;

	if (!n)
		return NULL;
	snprintf(path, sizeof(path), "%s/names", run_dir);
	f = fopen(path, "re");
	while (f && fgets(line, sizeof(line), f))
		if (!parse_line(n, line))
			break;
	if (f)
		fclose(f);
	mark_ejected(n, run_dir);
	if (n->backend_count)
		qsort(n->backends, n->backend_count, sizeof(*n->backends), compare_macs);
	if (n->port_count)
		qsort(n->ports, n->port_count, sizeof(*n->ports), compare_ports);
	if (n->options_count)
		qsort(n->options, n->options_count, sizeof(*n->options), compare_services);
	if (n->server_count)
		qsort(n->servers, n->server_count, sizeof(*n->servers), compare_servers);
	if (n->vip_count)
		qsort(n->vips, n->vip_count, sizeof(*n->vips), compare_vips);
	return n;
}

void names_free(struct names *n)
{
	if (!n)
		return;
	free(n->nodes);
	free(n->ports);
	free(n->backends);
	free(n->networks);
	free(n->options);
	free(n->servers);
	free(n->own_ports);
	free(n->tasks);
	free(n->vips);
	free(n);
}

void names_print_options(FILE *f, const char *service, const struct balancing *options)
{
	char line[BALANCING_LINE_SIZE];

	balancing_format_line(options, line);
	if (*line)
		fprintf(f, "options %s %s\n", service, line);
}

const struct balancing *names_options_of(const struct names *n, const char *service)
{
	static const struct balancing none;
	const struct service_options *found =
	    service && n->options_count
		? bsearch(service, n->options, n->options_count, sizeof(*n->options), compare_services)
		: NULL;

	return found ? &found->balancing : &none;
}

const char *names_service_with_options(const struct names *n, size_t i)
{
	return i < n->options_count ? n->options[i].service : NULL;
}

const struct names_backend *names_backends(const struct names *n, size_t *count)
{
	*count = n->backend_count;
	return n->backends;
}

const struct names_task *names_tasks(const struct names *n, size_t *count)
{
	*count = n->task_count;
	return n->tasks;
}

const struct names_vip *names_vips(const struct names *n, size_t *count)
{
	*count = n->vip_count;
	return n->vips;
}

const struct names_vip *names_vip_of(const struct names *n, uint32_t vni, uint32_t addr_be)
{
	const struct names_vip wanted = {.vni = vni, .addr_be = addr_be};

	return n->vip_count ? bsearch(&wanted, n->vips, n->vip_count, sizeof(wanted), compare_vips) : NULL;
}

/* Containers and a service may have one port at different addresses, and their rings tell them apart. ring 0: any. */
static const char *own_service_of(const struct names *n, const struct lb_tables *tables, const struct port_name *port, uint32_t ring)
{
	for (const struct port_name *own = n->own_ports; n->own_port_count && own < n->own_ports + n->own_port_count; own++)
		if (!compare_ports(own, port) && (!ring || (ring < tables->ring_count && tables->rings[ring].service == own->ring)))
			return own->service;
	return NULL;
}

bool names_is_host_mode(const struct names *n, const struct lb_ring *ring)
{
	for (size_t i = 0; i < n->own_port_count; i++)
		if (n->own_ports[i].ring == ring->service)
			return true;
	return false;
}

/* The file lacks the default families. A service that names the frontend's family comes before one that names none. */
const char *names_service_of_frontend(const struct names *n, const struct lb_tables *tables, const struct frontend *f)
{
	const struct port_name wanted = {.protocol = lb_port_is_udp(f->index) ? IPPROTO_UDP : IPPROTO_TCP,
					 .published = (uint16_t)f->index};
	const uint8_t family = lb_port_is_ipv6(f->index) ? BALANCING_IPV6 : BALANCING_IPV4;
	const struct ip_address address = frontends_address(tables, f);
	const struct port_name *at =
	    n->port_count ? bsearch(&wanted, n->ports, n->port_count, sizeof(wanted), compare_ports)
			  : NULL;
	const char *own = f->port.ring || !at ? own_service_of(n, tables, &wanted, f->port.ring) : NULL;
	const char *elsewhere = NULL;

	if (own)
		return own;
	while (at && at > n->ports && !compare_ports(at - 1, &wanted))
		at--;
	for (; at && at < n->ports + n->port_count && !compare_ports(at, &wanted); at++) {
		const struct balancing *options = names_options_of(n, at->service);

		if (family == BALANCING_IPV6 ? balancing_has_address6(options, &address.in6)
					     : balancing_has_address(options, f->address_be))
			return at->service;
		if (options->address_count || options->address6_count)
			continue;
		if (options->families ? options->families & family : !elsewhere)
			elsewhere = at->service;
	}
	return elsewhere;
}

const struct names_backend *names_backend_of(const struct names *n, const char *service,
					     const uint8_t mac[6])
{
	const struct names_backend *end = n->backends + n->backend_count, *at = NULL;
	struct names_backend wanted;

	memcpy(wanted.mac, mac, sizeof(wanted.mac));
	if (n->backend_count)
		at = bsearch(&wanted, n->backends, n->backend_count, sizeof(wanted), compare_macs);
	while (at && at > n->backends && !compare_macs(at - 1, &wanted))
		at--;
	for (; at && at < end && !compare_macs(at, &wanted); at++)
		if (!service || !strcmp(at->service, service))
			return at;
	for (size_t i = 0; i < n->task_count; i++) {
		at = &n->tasks[i].backend;
		if (!compare_macs(at, &wanted) && (!service || !strcmp(at->service, service)))
			return at;
	}
	return NULL;
}

const struct names_backend *names_servers(const struct names *n, size_t *count)
{
	*count = n->server_count;
	return n->servers;
}

const struct names_backend *names_server_of(const struct names *n, const char *service, struct ip_address real, uint16_t port)
{
	struct names_backend wanted = {.real = real, .port = port};

	if (!service || !n->server_count)
		return NULL;
	snprintf(wanted.service, sizeof(wanted.service), "%s", service);
	return bsearch(&wanted, n->servers, n->server_count, sizeof(wanted), compare_servers);
}

const char *names_node_of_vtep(const struct names *n, uint32_t vtep_be)
{
	for (size_t i = 0; i < n->node_count; i++)
		if (n->nodes[i].vtep_be == vtep_be)
			return n->nodes[i].name;
	return NULL;
}

const char *names_network(const struct names *n, uint32_t vni)
{
	for (size_t i = 0; i < n->network_count; i++)
		if (n->networks[i].vni == vni)
			return n->networks[i].name;
	return NULL;
}

uint32_t names_vtep_of_node(const struct names *n, const char *node)
{
	for (size_t i = 0; i < n->node_count; i++)
		if (strcmp(n->nodes[i].name, node) == 0)
			return n->nodes[i].vtep_be;
	return 0;
}

uint32_t names_address_of_node(const struct names *n, const char *node)
{
	for (size_t i = 0; i < n->node_count; i++)
		if (!strcmp(n->nodes[i].name, node))
			return n->nodes[i].addr_be;
	return 0;
}
