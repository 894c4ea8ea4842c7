// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/udp.h"

#include "tests/unit/lbtables/cluster/cluster.h"

enum { SHORT_DATAGRAM = 32, LONG_DATAGRAM = 900, FRAGMENT = 512, SHARED_PORTS = 4 };

/* Each four flows share an address and a port, towards any frontends. The first two such addresses are the twins. */
static void begin_flow(struct cluster *c, struct udp_flow *flow)
{
	const uint32_t index = (uint32_t)(flow - c->udp_flows);
	const uint32_t host = index / SHARED_PORTS;
	const struct published_port *port = cluster_pick_port(c, true);
	const struct tuple tuple = {.saddr = host < 2 ? TWIN(host) : IP4(100, 65, host, 1),
				    .daddr = cluster_pick_frontend(c),
				    .sport = (uint16_t)(5000 + c->now / 64 % 1000),
				    .dport = port->port,
				    .ipv6 = host < 2 || cluster_one_in(c, 2)};

	for (uint32_t i = 0; i < UDP_FLOWS; i++)
		if (tuple_equal(c->udp_flows[i].tuple, tuple))
			return;
	*flow =
	    (struct udp_flow){.tuple = tuple, .label = {++c->last_serial, (uint16_t)index, tuple.sport}, .service = port->service};
	c->figures->udp_flows++;
}

/* From a task, or from the client if that is NULL. */
static void send_datagram(struct cluster *c, struct task *t, struct label label, struct tuple tuple, bool in_fragments)
{
	struct frame *frames[2] = {frame_udp(label, tuple, in_fragments ? LONG_DATAGRAM : SHORT_DATAGRAM)};

	if (in_fragments)
		frames[1] = frame_split(frames[0], ++c->last_ip_id, FRAGMENT);
	for (int i = 0; i < 2 && frames[i]; i++)
		if (t)
			wire_from_task(c, t, frames[i]);
		else
			wire_from_client(c, frames[i]);
}

void udp_send(struct cluster *c, struct udp_flow *flow)
{
	flow->answered = false;
	send_datagram(c, NULL, flow->label, flow->tuple, flow->label.serial % 4 == 0);
}

void udp_act(struct cluster *c)
{
	for (struct udp_flow *flow = c->udp_flows; flow < c->udp_flows + UDP_FLOWS; flow++) {
		if (!wire_has_frontend(c, flow->tuple.daddr) || cluster_one_in(c, 60))
			begin_flow(c, flow);
		if (flow->label.serial && cluster_one_in(c, 4))
			udp_send(c, flow);
	}
}

/* True when f completes a datagram, whose addresses and ports are then in r->tuple. */
static bool reassemble(struct cluster *c, struct reassembly *r, uint32_t receiver, const struct frame *f)
{
	const uint8_t *ip = frame_ip(f);
	const struct tuple tuple = tuple_of(ip);
	const struct upper_layer u = upper_layer(ip);

	if (tuple.dport)
		*r = (struct reassembly){.tuple = tuple, .receiver = receiver, .id = u.id};
	else if (r->receiver != receiver || r->id != u.id || r->tuple.saddr != tuple.saddr)
		return false;
	r->sum = sum16(ip + u.at, u.length, r->sum);
	r->bytes += u.length;
	if (u.more)
		return false;
	if (sum16(NULL, 0, r->sum + pseudo_header_sum(ip, PROTO_UDP, r->bytes)) != 0xffff)
		check_fail(c, FAULT_CORRUPT, f->label, "a datagram has a wrong checksum");
	return true;
}

static struct udp_flow *flow_of(struct cluster *c, const struct frame *f)
{
	struct udp_flow *flow = &c->udp_flows[f->label.client];

	return flow->label.serial == f->label.serial ? flow : NULL;
}

void udp_task_receive(struct cluster *c, struct task *t, const struct frame *f)
{
	struct udp_flow *flow = flow_of(c, f);

	if (flow && reassemble(c, &flow->request, t->serial, f))
		send_datagram(c, t, f->label, tuple_reverse(flow->request.tuple), flow->request.bytes > FRAGMENT);
}

void udp_client_receive(struct cluster *c, const struct frame *f)
{
	struct udp_flow *flow = flow_of(c, f);
	const struct task *before;

	if (!flow || !reassemble(c, &flow->reply, f->task, f))
		return;
	if (!tuple_equal(tuple_reverse(flow->reply.tuple), flow->tuple)) {
		check_fail(c, FAULT_CROSSED, f->label, "a datagram came back to another flow");
		return;
	}
	before = task_find(c, flow->task);
	c->figures->udp_moved += before && before->alive && before->serial != f->task;
	flow->task = f->task;
	flow->answered = true;
}
