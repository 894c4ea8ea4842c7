// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead flows`. */
#include "agent/show/family.h"
#include "agent/show/servers.h"
#include "agent/show/show.h"
#include "dataplane/view_ipv6.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/write/address6.h"

enum { ENDPOINT_WIDTH = 21, ENDPOINT6_WIDTH = 47, NODE_WIDTH = 15 };

struct flow_listing {
	const struct show *show;
	json_t *all;
	double tick;
	uint32_t now;
	uint64_t shown;
	int client_width, published_width, node_width;
};

static const char *state_name(uint64_t key, uint32_t state)
{
	if (lb_flow_is_udp(key))
		return state & LB_FLOW_REPLIED ? "replied" : "new";
	if (!lb_flow_is_open(state))
		return "closed";
	if (state & LB_FLOW_CLOSED)
		return "closing";
	return state & LB_FLOW_ESTABLISHED ? "established" : "new";
}

/* A UDP flow follows its task's sockets. If those are not known, the pseudo address is shown, so that a search finds it. */
static bool is_translated(const struct lb_tables *tables, struct lb_flow flow, const struct lb_via *via)
{
	struct frontend f;

	if (!lb_flow_is_udp(flow.key))
		return flow.value & LB_FLOW_TRANSLATED;
	f = frontends_find(tables, lb_port_index6(lb_flow_port(flow.value), true), via->addr_be);
	return family_of_task(tables, lb_flow_task(flow.key), true, f.port.target_port_be) != TASK_FAMILY_IPV6;
}

/* client6: NULL for an IPv4 flow. */
static void list(struct flow_listing *l, struct lb_flow flow, const struct lb_addr6 *client6)
{
	const struct show *s = l->show;
	const struct lb_via *via = &s->tables->vias[lb_flow_via(flow.value)];
	const bool udp = lb_flow_is_udp(flow.key), aliased = flow.value & LB_FLOW_ALIASED;
	const uint32_t index = (client6 ? lb_port_index6 : lb_port_index)(lb_flow_port(flow.value), udp);
	const struct frontend at = {.index = index, .address_be = via->addr_be};
	const char *service = names_service_of_frontend(s->names, s->tables, &at);
	const char *state = state_name(flow.key, (uint32_t)flow.value & LB_FLOW_STATE_MASK), *pseudo, *task;
	const double idle = lb_flow_age(flow.value, l->now) * l->tick;
	struct ip_endpoint_text from, to;

	if ((s->limit && l->shown == s->limit) || !show_is_wanted(s, service))
		return;
	l->shown++;
	from = ip_endpoint_text(client6 ? ip_address_of6(address6_unpack(*client6))
					: ip_address_of4((struct in_addr){(uint32_t)flow.key}),
				ntohs((uint16_t)(flow.key >> 32)));
	to = ip_endpoint_text(frontends_address(s->tables, &at), (uint16_t)index);
	pseudo = client6 && is_translated(s->tables, flow, via) ? show_ip((uint32_t)flow.key) : NULL;
	task = show_ip(s->tables->tasks[lb_flow_task(flow.key)].addr_be);
	if (s->json)
		json_array_append_new(l->all,
				      json_pack("{s:s?,s:s,s:s,s:s,s:s,s:s,s:s,s:f,s:b,s:s,s:s?}", "service", service, "protocol",
						udp ? "udp" : "tcp", "client", from.text, "published", to.text, "entry",
						show_vtep(s, via->vtep_be), "task", task, "state", state, "idle_seconds", idle,
						"aliased", aliased, "family", client6 ? "ipv6" : "ipv4", "pseudo_address", pseudo));
	else
		printf("%-20s %-4s %-*s %-*s %-*s %-15s %-11s %8.0f%s%s%s\n", service ? service : "-", udp ? "udp" : "tcp",
		       l->client_width, from.text, l->published_width, to.text, l->node_width, show_vtep(s, via->vtep_be), task,
		       state, idle, aliased ? "  aliased" : "", pseudo ? "  as " : "", pseudo ? pseudo : "");
}

static void list_flow(void *context, const struct lb_flow *flow)
{
	const struct lb_flow read = {lb_read_once(&flow->key), lb_read_once(&flow->value)};

	if (lb_flow_task(read.key) && lb_read_once(&flow->key) == read.key)
		list(context, read, NULL);
}

static void list_flow6(struct flow_listing *l, const struct lb_flow_bucket6 *bucket, uint32_t way)
{
	const struct lb_flow *flow = &bucket->flows.way[way];
	struct lb_flow read = {.key = lb_read_once(&flow->key)};
	struct lb_addr6 client;

	if (!lb_flow_task(read.key))
		return;
	read.value = lb_read_once(&flow->value);
	client = lb_addr6_read(&bucket->client[way]);
	if (lb_read_once(&flow->key) == read.key)
		list(l, read, &client);
}

static void list_spilled6(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow)
{
	list(context, (struct lb_flow){key->flow, flow->value}, &flow->client);
}

static void widen_for_ipv6(struct flow_listing *l, const struct lb_tables6 *tables)
{
	l->client_width = ENDPOINT6_WIDTH;
	for (uint32_t id = 1; id < LB_ADDRESSES6_MAX; id++) {
		const struct ip_address address = ip_address_of6(address6_unpack(tables->addresses[id].addr));
		const int width = ip_address_is_set(address) ? (int)strlen(ip_endpoint_text(address, UINT16_MAX).text) : 0;

		l->published_width = width > l->published_width ? width : l->published_width;
	}
}

static void list_task_flows(struct flow_listing *l)
{
	const struct show *s = l->show;
	const struct lb_tables *t = s->tables;
	const int own_width = (int)strlen(show_vtep(s, t->config->vtep_be));

	l->node_width = own_width > NODE_WIDTH ? own_width : NODE_WIDTH;
	if (t->ipv6.config)
		widen_for_ipv6(l, &t->ipv6);
	if (!s->json)
		printf("%-20s %-4s %-*s %-*s %-*s %-15s %-11s %8s\n", "SERVICE", "", l->client_width, "CLIENT", l->published_width,
		       "PUBLISHED", l->node_width, "ENTRY NODE", "TASK", "STATE", "IDLE (s)");
	for (uint32_t i = 0; i < t->flow_buckets * LB_WAYS; i++)
		list_flow(l, &t->flows[i / LB_WAYS].way[i % LB_WAYS]);
	dp_view_spilled(s->view, list_flow, l);
	if (!t->ipv6.config)
		return;
	for (uint32_t i = 0; i < t->ipv6.flow_buckets * LB_WAYS; i++)
		list_flow6(l, &t->ipv6.flows[i / LB_WAYS], i % LB_WAYS);
	dp_view_spilled6(s->view, list_spilled6, l);
}

int show_flows(const struct show *s)
{
	struct flow_listing l = {.show = s, .all = json_array(), .client_width = ENDPOINT_WIDTH, .published_width = ENDPOINT_WIDTH};

	l.now = dp_view_ticks(s->view, &l.tick);
	if (!show_has_servers_alone(s))
		list_task_flows(&l);
	if (show_begin_servers(s))
		show_server_flows(s, l.all, l.shown);
	if (s->json)
		return show_json(l.all);
	json_decref(l.all);
	return 0;
}
