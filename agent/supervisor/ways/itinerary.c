// SPDX-License-Identifier: BSD-2-Clause
/*
 * Each line begins with its key, and belongs to the last service:
 *
 *   service NAME CHECKED ALONE BY_ARP NAMES_FRONTENDS CHECKS_FIRST_PORT     these five are 0 or 1
 *   check INTERVAL_MS BY_PING
 *   port PUBLISHED TARGET
 *   range FIRST LAST
 *   frontend ADDRESS, source ADDRESS, gateway ADDRESS
 */
#include "agent/supervisor/ways/itinerary.h"

#include "agent/checks/spec.h"
#include "dataplane/library/flaws.h"
#include "dataplane/library/run_file.h"
#include "lbtables/array.h"
#include "lbtables/rules/ring.h"

static void print_address(FILE *file, const char *key, struct ip_address address)
{
	fprintf(file, "%s %s\n", key, ip_address_text(address).text);
}

/* A service without addresses is published at all of "vips". */
static void print_frontends(FILE *file, const char *key, const struct mesh *mesh, const struct static_service *s)
{
	for (uint32_t i = 0; i < mesh_address_count(s); i++)
		print_address(file, key, mesh_address_at(s, i));
	if (mesh_address_count(s))
		return;
	for (uint32_t i = 0; i < mesh->vip_count && i < ITINERARY_ADDRESSES_MAX / 2; i++)
		print_address(file, key, ip_address_of4(mesh->vips[i]));
	for (uint32_t i = 0; i < mesh->vips6.count && i < ITINERARY_ADDRESSES_MAX / 2; i++)
		print_address(file, key, ip_address_of6(mesh->vips6.at[i]));
}

/* Another balancer may run the same file if that has a key, or addresses that keepalived moves. */
static bool is_alone(const struct mesh *mesh)
{
	if (mesh->vip_count || mesh->vips6.count)
		return false;
	return mesh->node_count == 1 || (!mesh->node_count && !mesh->has_key);
}

static bool is_source(const struct mesh *mesh, struct ip_address address)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (mesh_sources_have(s->sources, s->source_count, address))
			return true;
	return false;
}

/* The floating addresses, with those first that can only be meant as a gateway. */
struct gateways {
	struct ip_address at[MESH_FLOATING_MAX];
	uint32_t count;
};

static struct gateways list_gateways(const struct mesh *mesh)
{
	struct gateways gateways = {0};

	for (int are_sources = 0; are_sources <= 1; are_sources++)
		for (uint32_t i = 0; i < mesh->floating_count; i++)
			if (is_source(mesh, mesh->floating[i]) == are_sources)
				gateways.at[gateways.count++] = mesh->floating[i];
	return gateways;
}

static void print_gateways(FILE *file, const struct mesh *mesh, const struct static_service *s, const struct gateways *floating)
{
	for (uint32_t i = 0; i < floating->count && i < ITINERARY_ADDRESSES_MAX; i++)
		print_address(file, "gateway", floating->at[i]);
	if (s->balancing.announce == BALANCING_ANNOUNCE_ARP && !is_alone(mesh))
		print_frontends(file, "gateway", mesh, s);
	if (!s->balancing.announce)
		print_frontends(file, "gateway", mesh, &(struct static_service){0});
}

static void print_ports(FILE *file, const struct static_service *s)
{
	uint32_t count = 0;

	for (const struct dp_port *p = s->ports; p < s->ports + s->port_count && count < ITINERARY_PORTS_MAX; p++) {
		if (p->protocol != IPPROTO_TCP)
			continue;
		if (p->last) {
			fprintf(file, "range %u %u\n", p->published, p->last);
			continue;
		}
		fprintf(file, "port %u %u\n", p->published, p->target);
		count++;
	}
}

static bool connects_to_first_port(const struct check_spec *check)
{
	if (!check || check->request.port || ip_address_is_set(check->address))
		return false;
	return check->request.type == CHECK_TCP || check->request.type == CHECK_HTTP || check->request.type == CHECK_HTTPS;
}

static void print_service(FILE *file, const struct mesh *mesh, const struct static_service *s, const struct gateways *floating)
{
	bool is_checked = true, checks_first_port = true, checks_by_ping = false, has_nat = false;
	uint32_t interval_ms = 0;

	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++) {
		const struct check_spec *check = mesh_server_check(s, b);
		const bool has_check = check && check->request.type != CHECK_NONE;

		is_checked &= has_check;
		checks_by_ping |= has_check && check->request.type == CHECK_PING;
		if (has_check && check->timing.interval_ms > interval_ms)
			interval_ms = check->timing.interval_ms;
		checks_first_port &= connects_to_first_port(check);
		has_nat |= b->forward == LB_FORWARD_NAT;
	}
	fprintf(file, "service %s %d %d %d %d %d\n", s->name, is_checked, is_alone(mesh),
		s->balancing.announce == BALANCING_ANNOUNCE_ARP, mesh_address_count(s) != 0, checks_first_port);
	fprintf(file, "check %u %d\n", interval_ms, checks_by_ping);
	print_ports(file, s);
	print_frontends(file, "frontend", mesh, s);
	for (uint32_t i = 0; i < s->source_count && i < ITINERARY_ADDRESSES_MAX; i++)
		print_address(file, "source", s->sources[i]);
	if (has_nat)
		print_gateways(file, mesh, s, floating);
}

static void print(FILE *file, const void *context)
{
	const struct mesh *mesh = context;
	const struct gateways floating = list_gateways(mesh);

	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (s->has_servers && !s->is_reply_only)
			print_service(file, mesh, s, &floating);
}

int itinerary_write(const char *run_dir, const struct mesh *mesh, struct error *error)
{
	if (mesh_has_servers(mesh))
		return run_file_write(run_dir, ITINERARY_FILE, print, mesh, error);
	return run_file_remove(run_dir, ITINERARY_FILE, error);
}

static bool read_service(struct itinerary *itinerary, const char *line)
{
	struct itinerary_service s = {0};
	char flags[5];

	if (sscanf(line, "service %63s %c %c %c %c %c", s.name, &flags[0], &flags[1], &flags[2], &flags[3], &flags[4]) != 6)
		return false;
	s.hash = ring_name(s.name, strlen(s.name));
	s.is_checked = flags[0] == '1';
	s.is_alone = flags[1] == '1';
	s.is_by_arp = flags[2] == '1';
	s.names_frontends = flags[3] == '1';
	s.checks_first_port = flags[4] == '1';
	return ARRAY_ADD(itinerary->services, itinerary->count, s);
}

static void read_address(struct itinerary_addresses *list, const char *text)
{
	struct ip_address address;

	if (ip_address_parse(text, &address))
		(void)ARRAY_ADD(list->at, list->count, address);
}

static void read_detail(struct itinerary_service *s, const char *line)
{
	char key[16], first[64], second[8] = "";

	if (sscanf(line, "%15s %63s %7s", key, first, second) < 2)
		return;
	if (!strcmp(key, "frontend")) {
		read_address(&s->frontends, first);
	} else if (!strcmp(key, "source")) {
		read_address(&s->sources, first);
	} else if (!strcmp(key, "gateway")) {
		read_address(&s->gateways, first);
	} else if (!strcmp(key, "check")) {
		s->check_interval_ms = (uint32_t)strtoul(first, NULL, 10);
		s->checks_by_ping = *second == '1';
	} else if (!strcmp(key, "range")) {
		s->has_range = true;
	} else if (!strcmp(key, "port") && s->port_count < ITINERARY_PORTS_MAX) {
		s->published[s->port_count] = (uint16_t)strtoul(first, NULL, 10);
		s->targets[s->port_count++] = (uint16_t)strtoul(second, NULL, 10);
	}
}

static int compare_hashes(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

struct itinerary itinerary_read(const char *run_dir)
{
	FILE *file = run_file_open(run_dir, ITINERARY_FILE);
	struct itinerary itinerary = {0};
	bool has_service = false;
	char line[128];

	if (!file)
		return itinerary;
	while (fgets(line, sizeof(line), file)) {
		if (!strncmp(line, "service ", strlen("service ")))
			has_service = read_service(&itinerary, line);
		else if (has_service)
			read_detail(&itinerary.services[itinerary.count - 1], line);
	}
	fclose(file);
	if (itinerary.count)
		qsort(itinerary.services, itinerary.count, sizeof(*itinerary.services), compare_hashes);
	return itinerary;
}

void itinerary_free(struct itinerary *itinerary)
{
	for (size_t i = 0; i < itinerary->count; i++) {
		free(itinerary->services[i].frontends.at);
		free(itinerary->services[i].sources.at);
		free(itinerary->services[i].gateways.at);
	}
	free(itinerary->services);
	*itinerary = (struct itinerary){0};
}

const struct itinerary_service *itinerary_find(const struct itinerary *itinerary, uint64_t hash)
{
	if (!itinerary->count)
		return NULL;
	return bsearch(&hash, itinerary->services, itinerary->count, sizeof(*itinerary->services), compare_hashes);
}
