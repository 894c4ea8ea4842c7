/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_IPV6_NODE6_H
#define FL_TESTS_UNIT_LBTABLES_IPV6_NODE6_H
/* Node 0 of mesh6.h on the host, with tables from the real writer. */
#include "lbtables/lb_host6.h"
#include "lbtables/write/tables.h"
#include "tests/unit/lbtables/ipv6/mesh6.h"

struct node6 {
	struct lb_tables tables;
	struct tables *writer;
	struct lb_env env;
	uint32_t task_ids[2];
};

static inline void node6_must(int err)
{
	if (err)
		abort();
}

static inline void node6_grace(void *context)
{
	(void)context;
}

/* For lb_env.socket and udp_is_closed, with the env as context. The tasks have listeners for IPv6, and no connections. */
static inline bool node6_lacks_listener(void *context, const struct lb_task *task)
{
	const struct lb_env *env = context;

	(void)task;
	return !env->ipv6 || env->packet6.translated;
}

static inline int node6_socket(void *context, const struct lb_task *task, struct lb_socket_query *query)
{
	(void)query;
	return node6_lacks_listener(context, task) ? LB_SOCKET_UNKNOWN : LB_SOCKET_NONE;
}

/* Forgets all that packets have left in the env. */
static inline void node6_new_env(struct lb_env *env, struct lb_tables *tables)
{
	memset(env, 0, sizeof(*env));
	env->tables = tables;
	env->ticks = 1000;
	env->now_ns = 1000ULL << 30;
	env->socket = node6_socket;
	env->udp_is_closed = node6_lacks_listener;
	env->socket_context = env;
}

/* options: as balancing_parse_line reads them. */
static inline void node6_publish(struct node6 *n, enum service6 which, const char *options)
{
	const uint16_t port_be = BE16(MESH6_PORT + which);
	const struct tables_port ports[] = {{lb_port_index6(port_be, false), BE16(MESH6_TARGET), 0},
					    {lb_port_index6(port_be, true), BE16(MESH6_TARGET), 0}};
	struct tables_backend backend = {.weight = 1, .vtep_be = BE32(NODE_VTEP(which == REMOTE))};
	const struct tables_service service = {.name = which + 1U,
					       .ports = ports,
					       .port_count = 2,
					       .backends = &backend,
					       .backend_count = which != EMPTY,
					       .balancing = balancing_parse_line(options)};

	backend.task = which < REMOTE ? n->task_ids[which] : 0;
	task_mac(backend.mac, which == REMOTE, which == TRANSLATED ? 2 : 1);
	node6_must(tables_set_service(n->writer, &service, NULL));
}

static inline void node6_write_vias(struct node6 *n)
{
	const uint32_t own = LB_ADDRESS6_OWN | LB_ADDRESS6_NODE;
	const struct tables_address6 addresses[] = {
	    {FRONTEND6(0), own}, {FRONTEND6(1), LB_ADDRESS6_NODE}, {VIP6, own}, {VIP6, LB_ADDRESS6_NODE}};
	struct lb_via vias[6];

	node6_must(tables_set_addresses6(n->writer, addresses, 4));
	for (uint32_t i = 0; i < 6; i++) {
		vias[i].vtep_be = BE32(NODE_VTEP(i % 2));
		vias[i].addr_be = i < 4 ? tables_handle(n->writer, &addresses[i].address) : vias[i].vtep_be;
	}
	node6_must(tables_set_vias(n->writer, vias, 6));
}

static inline void node6_write_tasks(struct node6 *n)
{
	const struct in6_addr addresses[2] = {TASK6};
	struct lb_task tasks[2];

	for (uint32_t t = 1; t <= 2; t++) {
		tasks[t - 1] = (struct lb_task){
		    .addr_be = BE32(TASK_ADDR(0, t)), .ifindex = TASK_IFINDEX(0, t), .mtu = NODE_INNER_MTU, .netns = 1};
		task_mac(tasks[t - 1].mac, 0, t);
		gateway_mac(tasks[t - 1].gateway_mac, 0);
	}
	node6_must(tables_set_tasks(n->writer, tasks, 2, n->task_ids));
	node6_must(tables_set_tasks6(n->writer, addresses, n->task_ids, 2));
}

static inline void node6_start(struct node6 *n, uint32_t flow_buckets)
{
	const struct lb_config config = {.addrs_be = {BE32(NODE_VTEP(0))},
					 .vtep_be = BE32(NODE_VTEP(0)),
					 .vni_be = BE32((uint32_t)NODE_VNI << 8),
					 .vxlan_port_be = BE16(4789),
					 .inner_mtu = NODE_INNER_MTU,
					 .uplink_mtu = NODE_MTU,
					 .key = {mesh6_key[0], mesh6_key[1]},
					 .ticks_closed = 10,
					 .ticks_new = 100,
					 .ticks_udp = 50};

	n->tables =
	    (struct lb_tables){.ring_count = 64, .slot_count = 1 << 18, .backend_count = 1 << 12, .flow_buckets = flow_buckets};
	node6_must(lb_tables_alloc(&n->tables) || lb_tables_alloc6(&n->tables));
	n->tables.config->table_key = 0x9e3779b97f4a7c15ULL;
	node6_new_env(&n->env, &n->tables);
	node6_must(tables_open(&n->tables, node6_grace, NULL, &n->writer) || tables_set_config(n->writer, &config));
	node6_must(tables_set_next_hop(n->writer, BE32(NODE_VTEP(1)), (const uint8_t[]){2, 0, 0, 0, 1, 1}, packet_mac_node));
	node6_write_vias(n);
	node6_write_tasks(n);
	for (enum service6 which = 0; which < SERVICES6; which++)
		node6_publish(n, which, "");
	node6_must(tables_set_nodes(n->writer, &(struct tables_node){BE32(NODE_VTEP(1)), LB_NODE_ANSWERED}, 1));
}

static inline void node6_stop(struct node6 *n)
{
	tables_close(n->writer);
	lb_tables_free(&n->tables);
}

/* A frame through the host build, from that interface or with 0 from the uplink. p becomes what would go out. */
static inline struct lb_verdict node6_decide(struct lb_env *env, uint32_t ifindex, struct packet *p)
{
	struct lb_host_frame f = {.bytes = p->bytes, .head = p->head, .length = p->length, .size = sizeof(p->bytes)};
	struct lb_verdict v;

	if (ifindex)
		lb_host_task_any(env, &f, ifindex, &v);
	else
		lb_host_uplink_any(env, &f, &v);
	p->head = f.head;
	p->length = f.length;
	return v;
}

/* What tc makes of a frame that the decision has left to it with LB_REASON_SEARCH_UNKNOWN. False: it drops it. */
static inline bool node6_reset(struct lb_env *env, const struct lb_verdict *v, struct packet *p)
{
	struct lb_host_frame f = {p->bytes, p->head + v->strip, p->length - v->strip, sizeof(p->bytes)};
	struct lb_frame frame = lb_host_frame_of(&f);
	bool made;

	env->ipv6 = true;
	made = lb_make_reset6(env, &frame, LB_ETH_LEN) && lb_host_put_front(&f, &env->packet6.front);
	env->ipv6 = false;
	p->head = f.head;
	p->length = f.length;
	return made;
}
#endif
