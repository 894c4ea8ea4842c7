/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/mesh.h"

#include <string.h>

#include "agent/import/import_limits.h"
#include "agent/static/mesh_file.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/lb_limits.h"

static const char *const method_names[] = {
    [RULE_NAT] = "nat", [RULE_DR] = "dr", [RULE_IPIP] = "ipip", [RULE_GUE] = "gue", [RULE_FULLNAT] = "fullnat"};

#define SERVERS_FOR_EACH(server, service) \
	for (const struct rule_server *(server) = (service)->servers; server; (server) = (server)->next)

static void put(json_t *object, const char *key, json_t *value)
{
	job_need(json_object_set_new(object, key, value) ? NULL : object);
}

static void push(json_t *list, json_t *value)
{
	job_need(json_array_append_new(list, value) ? NULL : list);
}

static json_t *duration(uint32_t seconds, uint8_t prefix, bool ipv6)
{
	const uint32_t unit = seconds % 60 ? 1 : seconds % 3600 ? 60 : 3600;
	char tail[16] = "";

	if (prefix && prefix < (ipv6 ? 128 : 32))
		snprintf(tail, sizeof(tail), "%s,/%u", ipv6 ? ",/32" : "", prefix);
	return json_sprintf("%u%c%s", seconds / unit, unit == 1 ? 's' : unit == 60 ? 'm' : 'h', tail);
}

/* IPVS's sh and mh differ in their tables. Fairlead's differ in whether they hash the ports. */
static const char *scheduler_of(const struct rule_options *options)
{
	const char *name = options->scheduler ?: "wlc";

	if (!strcmp(name, "sh") || !strcmp(name, "mh"))
		return options->hash_port ? "mh" : "sh";
	return name;
}

/* Only NAT changes the port. */
static uint16_t port_of(const struct rule_service *service, const struct rule_server *server)
{
	return rules_translates(server) && server->at.port ? server->at.port : service->port;
}

static uint32_t heaviest(const struct rule_service *service)
{
	uint32_t most = 0;

	SERVERS_FOR_EACH (server, service)
		most = server->weight > most ? server->weight : most;
	return most;
}

/* Weights that are too large keep their ratios, or for fo their order. */
static uint32_t weight_of(const struct rule_service *service, const struct rule_server *server, uint32_t most)
{
	uint32_t divisor = 0, rank = 1;

	if (most <= LB_WEIGHT_MAX || !server->weight || server->backup)
		return server->weight;
	SERVERS_FOR_EACH (other, service) {
		rank += other->weight && other->weight < server->weight;
		for (uint32_t rest = other->backup ? 0 : other->weight; rest;) {
			const uint32_t next = divisor % rest;

			divisor = rest;
			rest = next;
		}
	}
	if (!strcmp(scheduler_of(&service->options), "fo"))
		return rank;
	if (most / divisor <= LB_WEIGHT_MAX)
		return server->weight / divisor;
	return (uint32_t)(((uint64_t)server->weight * LB_WEIGHT_MAX + most / 2) / most) ?: 1;
}

/* A check without a port goes to the server's. */
static json_t *check_of(const struct rule_service *service, const struct rule_server *server)
{
	json_t *check = job_need(server->check ? json_copy(server->check) : json_pack("{ss}", "type", "none"));

	if (json_number_or(check, "port", 0) == port_of(service, server))
		json_object_del(check, "port");
	return check;
}

/* The first server sets the service's target, method and check. The others state their differences. */
static json_t *backend_of(const struct rule_service *service, const struct rule_server *server, uint32_t weight, uint16_t target)
{
	json_t *backend = job_need(json_pack("{ss}", "address", ip_address_text(server->at.address).text));
	AUTO_JSON json_t *check = check_of(service, server), *usual = check_of(service, service->servers);

	if (port_of(service, server) != target)
		put(backend, "port", json_integer(port_of(service, server)));
	if (server->forward.method != service->servers->forward.method)
		put(backend, "forward", json_string(method_names[server->forward.method]));
	if (weight != 1)
		put(backend, "weight", json_integer(weight));
	if (server->max_connections)
		put(backend, "max_connections", json_integer(server->max_connections));
	if (server->backup)
		put(backend, "backup", json_true());
	if (!json_equal(check, usual))
		put(backend, "check", json_incref(check));
	return backend;
}

/* False: the server is left out, after an error. */
static bool fits(struct job *job, const struct rule_service *service, const struct rule_server *server, uint16_t gue_port)
{
	if (server->at.port && server->at.port != port_of(service, server))
		job_note(job, server->place, "port %u is left out: as in IPVS, only NAT changes the service's port",
			 server->at.port);
	if (server->forward.method == RULE_GUE && server->forward.gue_port != gue_port)
		return job_error(job, server->place, "a service has one GUE port; use %u for this server too", gue_port);
	for (const struct rule_server *other = service->servers; other != server; other = other->next)
		if (ip_address_equals(other->at.address, server->at.address) && port_of(service, other) == port_of(service, server))
			return job_error(job, server->place, "the service already has this server, at %s:%u; keep one",
					 other->place.file, other->place.line);
	return true;
}

static uint16_t target_of(const struct rule_service *service)
{
	SERVERS_FOR_EACH (server, service)
		if (!rules_translates(server) || !service->port)
			return service->port;
	return service->servers ? port_of(service, service->servers) : service->port;
}

static uint16_t gue_port_of(const struct rule_service *service)
{
	SERVERS_FOR_EACH (server, service)
		if (server->forward.method == RULE_GUE)
			return server->forward.gue_port;
	return 0;
}

/* A name has no colons, so 2001:db8::10 becomes 2001.db8..10. */
static struct ip_address_text name_part(struct ip_address of)
{
	struct ip_address_text address = ip_address_text(of);

	for (char *colon = address.text; (colon = strchr(colon, ':'));)
		*colon = '.';
	return address;
}

static json_t *name_of(const struct rule_service *service)
{
	return json_sprintf("%s-%u%s", name_part(service->addresses[0]).text, service->port, service->udp ? "-udp" : "");
}

/* Port 0 stands for all that no other service has. A node cannot give away those of its own connections. */
static json_t *ports_of(const struct rules *rules, const struct rule_service *service)
{
	enum { LOCAL_FIRST = 32768, LOCAL_LAST = 60999, END = 65536 };
	const char *protocol = service->udp ? "udp" : NULL;
	bool *is_taken;
	json_t *ports;

	if (service->port)
		return json_pack("[{si so* ss*}]", "published", service->port, "target",
				 target_of(service) == service->port ? NULL : json_integer(target_of(service)), "protocol",
				 protocol);
	job_note(rules->job, service->place,
		 "port 0 becomes all ports but %d-%d, from which the node connects; add the part of them that you need",
		 LOCAL_FIRST, LOCAL_LAST);
	job_spend(rules->job, service->place, (size_t)16 * END);
	is_taken = job_alloc(rules->job, END + 1);
	memset(is_taken + LOCAL_FIRST, true, LOCAL_LAST - LOCAL_FIRST + 1);
	for (const struct rule_service *other = rules->first; other; other = other->next)
		for (uint32_t i = 0; !other->deleted && other->udp == service->udp && i < other->address_count; i++)
			is_taken[other->port] |= mesh_sources_have(service->addresses, service->address_count, other->addresses[i]);
	ports = json_array();
	for (uint32_t first = 1, port = 1; port <= END; port++) {
		if (port < END && !is_taken[port])
			continue;
		if (first < port)
			push(ports,
			     json_pack("{so ss*}", "published", json_sprintf("%u-%u", first, port - 1), "protocol", protocol));
		first = port + 1;
	}
	return ports;
}

/* A service without its backends. */
static json_t *head_of(const struct rules *rules, const struct rule_service *service)
{
	json_t *head = job_need(json_object()), *addresses = json_array();
	const struct rule_options *options = &service->options;
	const struct rule_server *first = service->servers;
	const bool ipv6 = ip_address_is6(service->addresses[0]);

	for (uint32_t i = 0; i < service->address_count; i++)
		push(addresses, json_string(ip_address_text(service->addresses[i]).text));
	put(head, "name", name_of(service));
	put(head, "addresses", addresses);
	if (json_object_get(rules->announced, ip_address_text(service->addresses[0]).text))
		put(head, "announce", json_string("arp"));
	put(head, "ports", ports_of(rules, service));
	put(head, "scheduler", json_string(scheduler_of(options)));
	if (options->persistence_s)
		put(head, "affinity", duration(options->persistence_s, ipv6 ? options->prefix6 : options->prefix, ipv6));
	if (first)
		put(head, "forward", json_string(method_names[first->forward.method]));
	if (options->one_packet && service->udp) /* IPVS ignores it for TCP */
		put(head, "udp_per_datagram", json_true());
	if (gue_port_of(service))
		put(head, "gue_port", json_integer(gue_port_of(service)));
	if (service->sources)
		put(head, "sources", json_incref(service->sources));
	if (first && (first->check || json_object_size(service->quorum))) {
		put(head, "check", check_of(service, first));
		json_object_update(json_object_get(head, "check"), service->quorum);
	}
	return head;
}

/* NULL if the daemon takes the document, else its reason, without the file's name. */
static const char *fault_of(const json_t *document, struct error *error)
{
	AUTO_FREE char *text = job_need(json_dumps(document, JSON_COMPACT));
	struct mesh *mesh = NULL;
	const int rc = mesh_parse(text, strlen(text), "-", NULL, NULL, &mesh, error);

	mesh_free(mesh);
	return rc ? error->message + strlen("-: ") : NULL;
}

static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) ? text : text + strlen(prefix);
}

/* Reports each backend that the daemon would refuse, and takes it out to find the next. */
static void verify(struct job *job, struct place place, json_t *service, struct place *places)
{
	AUTO_JSON json_t *document =
	    job_need(json_pack("{sO s[O]}", "vips", json_object_get(service, "addresses"), "services", service));
	json_t *backends = json_object_get(service, "backends");
	struct error error;
	const char *fault;

	while (!job->stopped && (fault = fault_of(document, &error))) {
		const char *rest = after(fault, "services[0].backends[");
		char *end;
		const size_t i = strtoul(rest, &end, 10), count = json_array_size(backends);

		if (rest == fault || i >= count) {
			job_error(job, place, "%s", after(after(fault, "services[0]"), "."));
			return;
		}
		job_error(job, places[i], "%s", after(after(end, "]."), "]: "));
		job_spend(job, places[i], count * IMPORT_STEP_BYTES);
		json_array_remove(backends, i);
		memmove(&places[i], &places[i + 1], (count - i - 1) * sizeof(*places));
	}
}

/* IPVS gives a service on FTP's port the data connections too, and its module ip_vs_ftp rewrites the addresses in the commands. */
static void note_ftp(struct job *job, const struct rule_service *service)
{
	enum { FTP_PORT = 21 };
	bool is_ftp = service->port == FTP_PORT, is_translated = false;

	SERVERS_FOR_EACH (server, service) {
		is_ftp |= port_of(service, server) == FTP_PORT;
		is_translated |= rules_translates(server);
	}
	if (!is_ftp || service->udp)
		return;
	job_note(job, service->place,
		 "FTP's data connections need more: add the servers' passive ports to this service's \"ports\", "
		 "as {\"published\": \"30000-30999\"}, and give it an \"affinity\"");
	if (is_translated)
		job_note(job, service->place,
			 "nothing rewrites FTP's commands as ip_vs_ftp does: clients must use passive mode, "
			 "and IPv4 servers must name the service's address (vsftpd: pasv_address)");
}

static json_t *service_of(const struct rules *rules, const struct rule_service *service)
{
	struct job *job = rules->job;
	const uint16_t target = target_of(service), gue_port = gue_port_of(service);
	json_t *made = head_of(rules, service), *backends = json_array();
	struct place places[IMPORT_SERVICE_SERVERS_MAX];
	const uint32_t most = heaviest(service);

	if (most > LB_WEIGHT_MAX)
		job_note(job, service->place, "the weights are scaled down to at most %d", LB_WEIGHT_MAX);
	if (most > LB_WEIGHT_MAX && json_object_get(service->quorum, "quorum"))
		job_error(job, service->place, "a quorum needs weights of at most %d; lower them", LB_WEIGHT_MAX);
	if (!service->servers && !job->errors)
		job_note(job, service->place, "the service has no servers, so it refuses connections");
	note_ftp(job, service);
	put(made, "backends", backends);
	SERVERS_FOR_EACH (server, service) {
		/* A group repeats its servers in many services. */
		if (!job_spend(job, server->place, 32 * IMPORT_STEP_BYTES) || !fits(job, service, server, gue_port))
			continue;
		places[json_array_size(backends)] = server->place;
		push(backends, backend_of(service, server, weight_of(service, server, most), target));
	}
	verify(job, service->place, made, places);
	return made;
}

static void put_timeouts(const struct rules *rules, json_t *mesh)
{
	AUTO_JSON json_t *timeouts = job_need(json_object()), *trial = NULL;
	struct error error;
	const char *fault;

	if (rules->tcp_timeout_s)
		put(timeouts, "tcp", duration(rules->tcp_timeout_s, 0, false));
	if (rules->udp_timeout_s)
		put(timeouts, "udp", duration(rules->udp_timeout_s, 0, false));
	if (!json_object_size(timeouts))
		return;
	put(mesh, "timeouts", json_incref(timeouts));
	trial = job_need(json_pack("{sO s[]}", "timeouts", timeouts, "services"));
	if ((fault = fault_of(trial, &error)))
		job_error(rules->job, rules->timeouts_place, "%s", fault);
}

static json_t *draw_key(void)
{
	return json_sprintf("%08x%08x%08x%08x", arc4random(), arc4random(), arc4random(), arc4random());
}

/* VRRP and IPVS's sync daemon use multicast, so their files need not name the peers. */
static void put_nodes(const struct rules *rules, struct place file, json_t *mesh)
{
	AUTO_JSON json_t *nodes = job_need(json_array());
	struct ip_address address;

	for (size_t i = 0; i < json_array_size(rules->nodes); i++)
		if (rules_address(rules->job, file, json_string_value(json_array_get(rules->nodes, i)), &address))
			push(nodes, json_pack("{ss ss}", "name", name_part(address).text, "vtep", ip_address_text(address).text));
	if (!json_array_size(nodes)) {
		if (rules->peers_place.file)
			job_note(rules->job, rules->peers_place,
				 "the directors copy their connections only if the file lists them; "
				 "import again with --nodes OWN_ADDRESS,PEER_ADDRESS");
		return;
	}
	put(mesh, "node", json_incref(json_object_get(json_array_get(nodes, 0), "name")));
	put(mesh, "key", draw_key());
	put(mesh, "sync_key", draw_key());
	put(mesh, "nodes", json_incref(nodes));
	job_note(rules->job, file,
		 "the directors copy their connections; give each this file, with the same keys and its own \"node\"");
}

static void put_floating(const struct rules *rules, json_t *mesh)
{
	AUTO_JSON json_t *floating = job_need(json_array());

	for (void *at = json_object_iter(rules->announced); at; at = json_object_iter_next(rules->announced, at))
		if (json_is_true(json_object_iter_value(at)))
			push(floating, json_string(json_object_iter_key(at)));
	if (json_array_size(floating))
		put(mesh, "floating", json_incref(floating));
}

const json_t *import_mesh(const struct rules *rules, struct place file)
{
	struct job *job = rules->job;
	json_t *mesh = job_keep(job, json_object()), *seen = job_keep(job, json_object());
	json_t *vips = json_array(), *services = json_array();
	struct error error;
	const char *fault;

	put_nodes(rules, file, mesh);
	put_floating(rules, mesh);
	put(mesh, "vips", vips);
	put_timeouts(rules, mesh);
	put(mesh, "services", services);
	for (const struct rule_service *at = rules->first; at && !job->stopped; at = at->next) {
		for (uint32_t i = 0; !at->deleted && i < at->address_count; i++) {
			const struct ip_address_text address = ip_address_text(at->addresses[i]);

			if (!json_object_get(seen, address.text) && !json_object_get(rules->announced, address.text))
				push(vips, json_string(address.text));
			put(seen, address.text, json_true());
		}
		if (!at->deleted)
			push(services, service_of(rules, at));
	}
	if (!json_array_size(vips))
		json_object_del(mesh, "vips");
	if (!job->errors && !json_array_size(services))
		job_error(job, file, "defines no virtual service, so there is nothing to import");
	if (!job->errors && (fault = fault_of(mesh, &error)))
		job_error(job, file, "%s", fault);
	return mesh;
}
