// SPDX-License-Identifier: BSD-2-Clause
#include "agent/import/keepalived/vrrp.h"

#include <string.h>

/* The election needs none of these. */
#define PLAIN                                                                                                           \
	"state interface virtual_router_id priority advert_int authentication nopreempt preempt preempt_delay version " \
	"accept smtp_alert track_interface mcast_src_ip native_ipv6 group global_tracking"

struct vrrp {
	struct rules *rules;
	json_t *addresses, *nodes;        /* sets */
	const char *own;                  /* unicast_src_ip */
	const struct statement *obstacle; /* the first line that only keepalived can do */
};

static void add_obstacle(struct vrrp *v, const struct statement *line)
{
	if (!v->obstacle)
		v->obstacle = line;
}

/* ADDRESS[/LENGTH] */
static void add_address(struct vrrp *v, json_t *set, const struct statement *line)
{
	const char *text = job_copy(v->rules->job, line->words[0], strcspn(line->words[0], "/"));
	struct ip_address address;
	const bool is_address = ip_address_parse(text, &address);

	if (!is_address || IN6_IS_ADDR_LINKLOCAL(&address.in6))
		add_obstacle(v, line);
	else
		json_object_set_new(set, ip_address_text(address).text, json_true());
}

static void read_line(struct vrrp *v, const struct statement *line)
{
	if (statement_is(line, "virtual_ipaddress virtual_ipaddress_excluded unicast_peer")) {
		STATEMENTS_FOR_EACH (item, line)
			add_address(v, statement_is(line, "unicast_peer") ? v->nodes : v->addresses, item);
	} else if (statement_is(line, "unicast_src_ip")) {
		v->own = line->words[1];
	} else if (statement_is(line, "lvs_sync_daemon_interface lvs_sync_daemon")) {
		v->rules->peers_place = line->place;
	} else if (!statement_is(line, PLAIN) && strncmp(line->words[0], "garp_", strlen("garp_")) != 0) {
		add_obstacle(v, line);
	}
}

/* The first instance that names all its nodes counts, because others may be on other links. */
static void read_instance(struct vrrp *v, const struct statement *block)
{
	v->own = NULL;
	json_object_clear(v->nodes);
	STATEMENTS_FOR_EACH (line, block)
		read_line(v, line);
	if (!v->own || !json_object_size(v->nodes) || json_array_size(v->rules->nodes))
		return;
	json_object_del(v->nodes, v->own);
	json_array_append_new(v->rules->nodes, json_string(v->own));
	for (void *at = json_object_iter(v->nodes); at; at = json_object_iter_next(v->nodes, at))
		json_array_append_new(v->rules->nodes, json_string(json_object_iter_key(at)));
}

/* Marks those of the service's addresses false that VRRP moves, and counts them. */
static uint32_t mark_moved(const struct vrrp *v, const struct rule_service *service)
{
	uint32_t moved = 0;

	for (uint32_t i = 0; i < service->address_count; i++) {
		const struct ip_address_text address = ip_address_text(service->addresses[i]);

		if (!json_object_get(v->addresses, address.text))
			continue;
		json_object_set_new(v->addresses, address.text, json_false());
		moved++;
	}
	return moved;
}

/* NULL, or the obstacle. An address of no service is the gateway of nat servers, or else that of a program on the node. */
static const char *fit_services(const struct vrrp *v)
{
	bool has_nat = false;

	for (const struct rule_service *s = v->rules->first; s; s = s->next) {
		const uint32_t moved = mark_moved(v, s);

		if (moved && moved < s->address_count)
			return "a group with other addresses too";
		has_nat |= moved && s->servers && s->servers->forward.method == RULE_NAT;
	}
	for (void *at = json_object_iter(v->addresses); at && !has_nat; at = json_object_iter_next(v->addresses, at))
		if (json_is_true(json_object_iter_value(at)))
			return "an address without a virtual server";
	return json_object_size(v->addresses) ? NULL : "no address";
}

/* Does a server get packets for a moved address? Any of them may be a director, whose addresses the file need not name. */
static bool has_direct_server(const struct vrrp *v)
{
	for (const struct rule_service *s = v->rules->first; s; s = s->next) {
		if (!json_object_get(v->addresses, ip_address_text(s->addresses[0]).text))
			continue;
		for (const struct rule_server *server = s->servers; server; server = server->next)
			if (!rules_translates(server))
				return true;
	}
	return false;
}

static void announce(const struct vrrp *v, struct place instance)
{
	struct rules *rules = v->rules;
	const bool is_first = !rules->announced;

	job_note(rules->job, instance,
		 "vrrp_instance becomes \"announce\": \"arp\", for which its addresses must be in a subnet of the directors");
	if (is_first && has_direct_server(v))
		job_note(rules->job, instance,
			 "no interface of a director may have an announced address, so a server on a director must listen on its "
			 "own address or on all; or keep vrrp_instance, remove \"announce\" and list the addresses in \"vips\"");
	rules->announced = v->addresses;
	if (!rules->peers_place.file)
		rules->peers_place = instance;
}

void keepalived_vrrp_read(struct rules *rules, const struct statement *root)
{
	struct vrrp v = {
	    .rules = rules,
	    .addresses = job_keep(rules->job, json_object()),
	    .nodes = job_keep(rules->job, json_object()),
	};
	const char *obstacle;

	STATEMENTS_FOR_EACH (block, root)
		if (statement_is(block, "vrrp_instance vrrp_sync_group"))
			read_instance(&v, block);
	obstacle = v.obstacle ? v.obstacle->words[0] : fit_services(&v);
	STATEMENTS_FOR_EACH (block, root) {
		if (!statement_is(block, "vrrp_instance"))
			continue;
		if (obstacle)
			job_note(rules->job, block->place, "vrrp_instance stays with keepalived, because VRRP has %.60s", obstacle);
		else
			announce(&v, block->place);
	}
}
