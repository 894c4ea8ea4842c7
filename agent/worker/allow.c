/* SPDX-License-Identifier: BSD-2-Clause */
/* What the node's firewall lets through for a task (agent/network/firewall_sets.h), by its networks and ports. */
#include "agent/network/links6.h"
#include "agent/worker/internal.h"
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_bytes.h"

/* The mesh's own network leads to published ports alone, and has no part in who gets out. */
static bool gets_out(const struct network_plan *plan, int ingress)
{
	bool has_own = false;

	for (int i = 0; i < (int)plan->link_count; i++) {
		if (i != ingress && !plan->links[i].internal)
			return true;
		has_own |= i != ingress;
	}
	return !has_own && (ingress < 0 || !plan->links[ingress].internal);
}

/* As the node's own stack knows it. */
static struct in_addr address_of(const struct network_link *link)
{
	return link->node_address.s_addr ? link->node_address : link->address;
}

/* The address that the node's route to the task has as its source, so that UDP replies match. */
static void allow_gateway(struct task *task, const struct network_plan *plan)
{
	const struct in_addr node =
	    plan->publishes ? (struct in_addr){LB_SOCKET_SOURCE_BE} : worker_own_address(task->worker);
	char interface[IF_NAMESIZE];

	network_interface(task->order->id, 0, interface);
	/* The task's sockets reach other nodes' published ports at those nodes' addresses (lb_socket.h). */
	if (plan->links[0].gateway.s_addr && node.s_addr && !worker_knows_node(task->worker, plan->links[0].gateway))
		firewall_sets_gateway(&task->allowed, interface, plan->links[0].gateway, node);
}

void task_allow(struct task *task)
{
	struct firewall_sets *allowed = &task->allowed;
	const Fl__Endpoint *endpoint = task->order->endpoint;
	struct network_plan plan;
	const int ingress = task_plan(task, &plan);
	const bool out = gets_out(&plan, ingress);
	char interface[IF_NAMESIZE];

	firewall_sets_free(allowed);
	for (int i = 0; i < (int)plan.link_count; i++) {
		const struct network_link *link = &plan.links[i];

		/* It answers the node by its default route, whichever address it was asked by. */
		for (unsigned int by = 0; by < plan.link_count; by++) {
			network_interface(task->order->id, by, interface);
			firewall_sets_address(allowed, interface, address_of(link));
		}
		/* A translated link's network is no business of the node's routes. */
		for (unsigned int k = 0; i != ingress && !link->node_address.s_addr && k < link->subnet_count; k++)
			firewall_sets_member(allowed, link->subnets[k].address,
					     link->subnets[k].prefix, link->address);
		if (out)
			firewall_sets_outgoing(allowed, address_of(link));
	}
	if (links6_way_out(&plan) >= 0)
		outside_want_ipv6(&task->worker->outside);
	if (plan.link_count)
		allow_gateway(task, &plan);
	for (size_t i = 0; plan.link_count && endpoint && i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];

		firewall_sets_published(
		    allowed, address_of(&plan.links[ingress < 0 ? 0 : ingress]),
		    port->protocol == FL__PORT_CONFIG__PROTOCOL__UDP ? IPPROTO_UDP : IPPROTO_TCP,
		    (uint16_t)port->target_port);
	}
}
