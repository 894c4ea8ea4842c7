// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/wire.h"

#include "tests/unit/lbtables/cluster/cluster.h"

enum {
	LOSS_ONE_IN = 300,
	EXTRA_HOPS_MAX = NODES_MAX + 24, /* a walk, and all hints and redirects; more is a loop */
	HOPS_IN_RUN_MAX = 1 << 22,
};

static void enqueue(struct frame_queue *q, struct frame *f)
{
	f->next = NULL;
	if (q->first)
		q->last->next = f;
	else
		q->first = f;
	q->last = f;
}

/* Routers spread a virtual IP over the entry nodes by rendezvous hashing. */
struct node *wire_entry_node(struct cluster *c, struct tuple tuple)
{
	const bool is_virtual = tuple.daddr - VIRTUAL_IP(0) < VIRTUAL_IPS;
	struct node *best = NULL;
	uint64_t best_score = 0;

	if (tuple.daddr == FLOATING_IP)
		return c->floating;
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++) {
		uint64_t score;

		if (n->alive && n->self.address == tuple.daddr)
			return n;
		if (!is_virtual || !n->is_entry)
			continue;
		score =
		    cluster_mix(c->wire.ecmp_key + ((uint64_t)tuple.saddr << 32) + tuple.daddr + ((uint64_t)n->self.vtep << 16));
		if (score >= best_score) {
			best = n;
			best_score = score;
		}
	}
	return best;
}

bool wire_has_frontend(struct cluster *c, uint32_t address)
{
	return address - VIRTUAL_IP(0) < VIRTUAL_IPS || wire_entry_node(c, (struct tuple){.daddr = address});
}

static bool is_lost(struct cluster *c, const struct frame *f)
{
	if (c->wire.lossless || !cluster_one_in(c, LOSS_ONE_IN))
		return false;
	cluster_trace(c, f->label, "lost on the wire");
	return true;
}

void wire_from_client(struct cluster *c, struct frame *f)
{
	const struct node *n = wire_entry_node(c, tuple_of(frame_ip(f)));

	cluster_trace_frame(c, f, "client sends");
	if (!n || is_lost(c, f)) {
		free(f);
		return;
	}
	c->figures->segments += f->measured;
	c->figures->strays += !f->label.serial;
	f->to_vtep = n->self.vtep;
	enqueue(&c->wire.uplinks, f);
}

void wire_from_task(struct cluster *c, const struct task *t, struct frame *f)
{
	f->task = t->serial;
	cluster_trace_frame(c, f, "task sends");
	enqueue(&c->wire.veths, f);
}

static void to_client(struct cluster *c, const struct frame *f)
{
	cluster_trace_frame(c, f, "client gets");
	if (!frame_checksums_valid(f))
		check_fail(c, FAULT_CORRUPT, f->label, "a client got a wrong checksum");
	if (is_lost(c, f))
		return;
	if (frame_protocol(f) == PROTO_UDP)
		udp_client_receive(c, f);
	else
		clients_receive(c, f);
}

static void to_task(struct cluster *c, const struct node *n, uint32_t ifindex, const struct frame *f)
{
	struct task *t = task_find(c, ifindex);

	if (!t || !t->alive)
		return;
	cluster_trace_frame(c, f, "task gets");
	if (t->node != n)
		check_fail(c, FAULT_CORRUPT, f->label, "delivered to another node's interface");
	task_receive(c, t, f);
}

/* True if the frame is on its way to the node that its outer header names. */
static bool to_tunnel(struct cluster *c, const struct node *from, struct frame *f)
{
	const struct node *to = cluster_find_node(c, tuple_of(frame_ip(f)).daddr);
	const uint32_t inner = f->packet.length - LB_OUTER_LEN - LB_ETH_LEN;

	if (!ip_check_valid(frame_ip(f)))
		check_fail(c, FAULT_CORRUPT, f->label, "an outer header has a wrong checksum");
	if (f->extra_hops > EXTRA_HOPS_MAX) {
		check_fail(c, FAULT_LOOP, f->label, "a frame circles between nodes");
		return false;
	}
	if (!to || inner > to->self.mtu || inner > from->self.mtu) {
		cluster_trace(c, f->label, to ? "too long for the path" : "the next node is dead");
		return false;
	}
	f->to_vtep = to->self.vtep;
	enqueue(&c->wire.uplinks, f);
	return true;
}

/* No socket of the node itself listens on a published port. */
static void to_node_kernel(struct cluster *c, const struct node *n, const struct frame *f)
{
	const uint8_t *ip = frame_ip(f);
	struct segment in, out;
	struct frame *reset;

	if (frame_protocol(f) != PROTO_TCP || (tuple_of(ip).daddr == FLOATING_IP && c->floating != n))
		return;
	in = segment_of(ip);
	if (!tcp_refuse(&in, &out))
		return;
	reset = frame_tcp(f->label, tuple_reverse(tuple_of(ip)), &out);
	to_client(c, reset);
	free(reset);
}

static void trace_verdict(struct cluster *c, const struct node *n, const struct frame *f, const struct lb_verdict *v)
{
#define REASON_NAME(name, text, help) text,
	static const char *const reasons[] = {LB_REASONS(REASON_NAME)};
#undef REASON_NAME

	cluster_trace(c, f->label, "  node %u (view %u): %s", NODE_NUMBER(n->self.vtep), n->view.version, reasons[v->reason]);
}

/* Only tiny tables evict, and others take too long to search. */
static void note_evicted_handshakes(struct cluster *c, const struct node *n)
{
	if (c->scenario->flow_buckets != BUCKETS_TINY)
		return;
	for (struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		if (t->alive && t->node == n)
			task_note_evicted_handshakes(c, t);
}

/* These two return true if the frame is back in the queue. */
static bool hop_from_uplink(struct cluster *c, struct node *n, struct frame *f)
{
	struct lb_verdict v;

	if (f->label.serial && c->clients[f->label.client].tcp.state == TCP_SYN_SENT)
		note_evicted_handshakes(c, n);
	v = node_from_uplink(n, f);
	trace_verdict(c, n, f, &v);
	switch (v.action) {
	case LB_ENCAP:
	case LB_REENCAP:
		f->extra_hops += v.reason != LB_REASON_ENTRY_REMOTE;
		c->figures->stray_hops += !f->label.serial;
		cluster_trace(c, f->label, "    step %x, asked %x, word %x", v.search.step, v.search.asked, v.search.word);
		return to_tunnel(c, n, f);
	case LB_DELIVER:
	case LB_DELIVER_TRANSLATED:
		to_task(c, n, v.ifindex, f);
		return false;
	case LB_PASS:
		f->packet.head += v.strip;
		f->packet.length -= v.strip;
		to_node_kernel(c, n, f);
		return false;
	case LB_DROP:
		return false;
	default:
		if (v.reason == LB_REASON_ICMP_UNREACHABLE)
			check_unreachable(c, n, f);
		to_client(c, f);
		return false;
	}
}

static bool hop_from_task(struct cluster *c, struct task *t, struct frame *f)
{
	const struct lb_verdict v = node_from_task(t->node, f, t->serial);

	trace_verdict(c, t->node, f, &v);
	if (v.action == LB_REPLY_TUNNEL)
		return to_tunnel(c, t->node, f);
	if (v.action == LB_REPLY)
		to_client(c, f);
	else if (v.action == LB_ICMP)
		task_receive(c, t, f);
	else if (v.action == LB_PASS && frame_protocol(f) == PROTO_TCP)
		task_lacks_flow(c, t, f);
	return false;
}

static bool hop(struct cluster *c, struct frame *f)
{
	struct node *n;

	if (!f->to_vtep) {
		struct task *t = task_find(c, f->task);

		return t && t->alive && hop_from_task(c, t, f);
	}
	n = cluster_find_node(c, f->to_vtep);
	return n && hop_from_uplink(c, n, f);
}

void wire_run_some(struct cluster *c, uint32_t hops)
{
	while (c->wire.veths.first || (c->wire.uplinks.first && hops--)) {
		struct frame_queue *q = c->wire.veths.first ? &c->wire.veths : &c->wire.uplinks;
		struct frame *f = q->first;

		q->first = f->next;
		if (!hop(c, f))
			free(f);
	}
}

void wire_run(struct cluster *c)
{
	wire_run_some(c, HOPS_IN_RUN_MAX);
	MUST(c->wire.uplinks.first ? -ELOOP : 0);
}
