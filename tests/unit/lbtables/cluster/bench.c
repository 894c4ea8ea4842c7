// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/bench.h"

enum { HOPS_MAX = 3 * NODES_MAX, BUCKETS = 1 << 13 };

static struct cluster *running;
static struct scenario scenario = {.name = "bench", .flow_buckets = BUCKETS};
static struct figures figures;

int bench_stop(void **state)
{
	(void)state;
	for (uint32_t i = 0; running && i < NODES_MAX; i++)
		node_stop(&running->nodes[i]);
	free(running);
	running = NULL;
	return 0;
}

struct cluster *bench_start(uint32_t nodes, bool has_leader, const char *options)
{
	const char *seed = getenv("FL_SEED");
	struct cluster *c = calloc(1, sizeof(*c));

	assert_non_null(c);
	bench_stop(NULL);
	running = c;
	scenario.has_leader = has_leader;
	c->scenario = &scenario;
	c->figures = &figures;
	c->random = seed ? strtoull(seed, NULL, 0) : 1;
	cluster_choose_key(c);
	c->now = 1000;
	c->last_node = nodes;
	for (uint32_t i = 0; i < nodes; i++)
		c->draft.nodes[i] = (struct view_node){NODE_VTEP(i + 1), NODE_VTEP(i + 1), INNER_MTU, false};
	for (uint32_t i = 0; i < SERVICES; i++)
		c->views[0].services[i].generation = 1;
	bench_set_options(c, options);
	bench_publish(c);
	for (uint32_t i = 0; i < nodes; i++)
		node_start(c, &c->nodes[i], c->draft.nodes[i]);
	return c;
}

uint32_t bench_add_task(struct cluster *c, uint32_t node, uint16_t weight)
{
	struct view_service *s = &c->draft.services[0];
	const uint32_t serial = ++c->last_task;

	assert_in_range(s->backend_count, 0, BACKENDS_MAX - 1);
	c->tasks[serial] = (struct task){.serial = serial, .node = &c->nodes[node], .alive = true};
	s->backends[s->backend_count++] = (struct view_backend){serial, NODE_VTEP(node + 1), weight, false};
	return serial;
}

void bench_set_weight(struct cluster *c, uint32_t task, uint16_t weight)
{
	c->draft.services[0].backends[task - 1].weight = weight;
}

void bench_set_options(struct cluster *c, const char *options)
{
	char line[BALANCING_LINE_SIZE];

	c->draft.services[0].balancing = balancing_parse_line(options);
	balancing_format_line(&c->draft.services[0].balancing, line);
	assert_string_equal(line, options);
}

void bench_publish(struct cluster *c)
{
	for (uint32_t i = 0; scenario.has_leader && i < SERVICES; i++)
		view_plan_ring(&c->draft.services[i], &cluster_newest_view(c)->services[i]);
	c->draft.version++;
	c->views[c->draft.version % VIEWS_KEPT] = c->draft;
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX && n->alive; n++) {
		n->view = c->draft;
		node_write_tables(n);
	}
}

void bench_pass_time(struct cluster *c, uint32_t seconds)
{
	while (seconds--) {
		c->now++;
		for (uint32_t i = 0; i < c->last_node; i++)
			daemon_census(&c->nodes[i]);
	}
}

struct tuple bench_tuple(struct cluster *c, uint32_t client, uint16_t port)
{
	assert_in_range(++c->last_serial, 1, 60000);
	return (struct tuple){client, VIRTUAL_IP(0), (uint16_t)(1024 + c->last_serial), port, false};
}

struct flight bench_launch(struct cluster *c, struct tuple tuple, uint8_t tcp_flags)
{
	const struct label label = {0};

	return (struct flight){.frame = tcp_flags ? frame_tcp(label, tuple, &(struct segment){.flags = tcp_flags})
						  : frame_udp(label, tuple, 8),
			       .at = &c->nodes[cluster_below(c, c->last_node)]};
}

void bench_hop(struct cluster *c, struct flight *flight)
{
	const struct lb_verdict v = node_from_uplink(flight->at, flight->frame);

	flight->reason = v.reason;
	flight->seen = tuple_of(frame_ip(flight->frame));
	if (v.action == LB_ENCAP || v.action == LB_REENCAP) {
		flight->hops += v.reason != LB_REASON_ENTRY_REMOTE;
		assert_in_range(flight->hops, 0, HOPS_MAX);
		flight->at = cluster_find_node(c, flight->seen.daddr);
		return;
	}
	if (v.action == LB_DELIVER)
		flight->task = v.ifindex;
	else
		assert_int_equal(v.action, LB_ICMP);
	free(flight->frame);
	flight->frame = NULL;
}

struct flight bench_send(struct cluster *c, struct tuple tuple, uint8_t tcp_flags)
{
	struct flight flight = bench_launch(c, tuple, tcp_flags);

	while (flight.frame)
		bench_hop(c, &flight);
	return flight;
}

static void reply(struct cluster *c, const struct connection *connection, uint8_t tcp_flags)
{
	struct frame *f = frame_tcp((struct label){0}, tuple_reverse(connection->seen), &(struct segment){.flags = tcp_flags});
	const struct lb_verdict v = node_from_task(c->tasks[connection->task].node, f, connection->task);

	free(f);
	assert_true(v.action == LB_REPLY || v.action == LB_REPLY_TUNNEL);
}

static uint32_t reach_task(struct cluster *c, const struct connection *connection, uint8_t tcp_flags)
{
	const struct flight flight = bench_send(c, connection->tuple, tcp_flags);

	assert_int_equal(flight.task, connection->task);
	return flight.hops;
}

uint32_t bench_talk(struct cluster *c, const struct connection *connection)
{
	return reach_task(c, connection, TCP_ACK);
}

struct connection bench_open(struct cluster *c, struct tuple tuple)
{
	const struct flight syn = bench_send(c, tuple, TCP_SYN);
	const struct connection connection = {tuple, syn.seen, syn.task, syn.hops};

	if (syn.task) {
		reply(c, &connection, TCP_SYN | TCP_ACK);
		bench_talk(c, &connection);
	} else {
		assert_int_equal(syn.reason, LB_REASON_TASKS_FULL);
	}
	return connection;
}

void bench_close(struct cluster *c, const struct connection *connection)
{
	const uint32_t way = cluster_below(c, 4);

	if (way == 0) {
		reach_task(c, connection, TCP_FIN | TCP_ACK);
		reply(c, connection, TCP_FIN | TCP_ACK);
		bench_talk(c, connection);
	} else if (way == 1) {
		reply(c, connection, TCP_FIN | TCP_ACK);
		reach_task(c, connection, TCP_FIN | TCP_ACK);
	} else if (way == 2) {
		reach_task(c, connection, TCP_RST | TCP_ACK);
	} else {
		reply(c, connection, TCP_RST | TCP_ACK);
	}
}

int64_t bench_load(struct cluster *c, uint32_t task)
{
	return c->tasks[task].node->tables.loads[c->tasks[task].id];
}

uint64_t bench_count(const struct cluster *c, enum lb_reason reason)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < c->last_node; i++)
		count += c->nodes[i].env.reasons.packets[reason];
	return count;
}
