// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/journal.h"

#include <string.h>
#include <unistd.h>

#include "agent/mesh/names.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/run_file.h"

struct journal {
	const struct mesh *mesh;
	const struct host *host;
};

static void print_nodes(FILE *f, const struct mesh *m, const struct host *host)
{
	char name[MESH_NAME_MAX];

	for (uint32_t i = 0; i < m->node_count; i++)
		for (uint32_t a = 0; a < m->nodes[i].address_count; a++)
			fprintf(f, "node %s %08x %08x%s\n", m->nodes[i].name, m->nodes[i].vtep.s_addr,
				m->nodes[i].addresses[a].s_addr, i == m->self ? " self" : "");
	memcpy(name, m->name, sizeof(name));
	if (!*name)
		gethostname(name, sizeof(name) - 1);
	name[strcspn(name, " \t\n")] = 0;
	for (uint32_t a = 0; !m->node_count && a < (host->address_count ?: 1); a++)
		fprintf(f, "node %s %08x %08x self\n", *name ? name : "localhost", static_lone_vtep(host).s_addr,
			host->address_count ? host->addresses[a].s_addr : static_lone_vtep(host).s_addr);
}

static void print_namespace(FILE *f, const struct mesh *m, const char *service, const struct static_backend *b)
{
	const uint8_t *mac = b->mac;

	fprintf(f, "backend %s %s %08x %02x%02x%02x%02x%02x%02x %u %s\n", service, m->nodes[b->node].name,
		ip_address_to4(b->address).s_addr, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], b->weight,
		mesh_state_names[mesh_backend_state(m, b)]);
}

static const char *role_of(const struct static_service *service, const struct static_backend *b)
{
	if (service->is_reply_only)
		return "replies";
	return b->backup ? "backup" : "primary";
}

static void print_server(FILE *f, const struct host *host, const struct static_service *service, const struct static_backend *b)
{
	const struct check_spec *check = mesh_server_check(service, b);

	fprintf(f, "server %s %s %u %s %s %u %s %s %s\n", service->name, names_address_text(b->address).text, b->port,
		names_address_text(static_server_address(host, b)).text, director_forward_name(static_server_forward(host, b)),
		b->weight, mesh_state_names[b->state], role_of(service, b),
		check_type_names[check ? check->request.type : CHECK_NONE]);
}

void journal_print_backends(FILE *f, const struct mesh *m, const struct host *host, const struct static_service *s)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		const struct static_backend *b = &s->backends[i];

		if (s->has_servers)
			print_server(f, host, s, b);
		else
			print_namespace(f, m, s->name, b);
		if (b->weight != b->file_weight || b->state != b->file_state)
			fprintf(f, "override %s %s %u %u %s\n", s->name, names_address_text(b->address).text, b->port,
				b->file_weight, mesh_state_names[b->file_state]);
	}
}

static void print(FILE *f, const void *context)
{
	const struct journal *journal = context;
	const struct mesh *m = journal->mesh;

	print_nodes(f, m, journal->host);
	for (const struct static_service *s = m->services; s < m->services + m->service_count; s++) {
		names_print_options(f, s->name, &s->balancing);
		for (uint32_t p = 0; p < s->port_count; p++)
			for (uint32_t number = s->ports[p].published; number <= dp_port_last(&s->ports[p]); number++)
				fprintf(f, "port %s %u %u\n", s->name, s->ports[p].protocol, number);
		journal_print_backends(f, m, journal->host, s);
	}
}

int journal_write(const char *run_dir, const struct mesh *mesh, const struct host *host, struct error *error)
{
	return run_file_write(run_dir, "names", print, &(struct journal){mesh, host}, error);
}
