// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/family.h"

#include "lbtables/write/address6.h"

enum task_family family_of_task(const struct lb_tables *tables, uint32_t task, bool udp, uint16_t port_be)
{
	const uint32_t listener = task << 17 | (uint32_t)udp << 16 | port_be; /* as lb_listener6_word */

	if (!lb_read_once(&tables->ipv6.tasks[task].half[0]))
		return TASK_FAMILY_TRANSLATED;
	for (uint32_t i = 0; i < LB_LISTENERS6; i++) {
		const uint64_t answer = lb_read_once(&tables->ipv6.config->listeners[i]);

		if (answer >> 32 == listener)
			return answer & 1 ? TASK_FAMILY_TRANSLATED : TASK_FAMILY_IPV6;
	}
	return TASK_FAMILY_UNKNOWN;
}

struct ip_address family_node_address(const struct lb_tables *tables, uint32_t vtep_be)
{
	for (const struct lb_via *via = tables->vias; via < tables->vias + LB_VIAS_MAX; via++) {
		const struct lb_address6 *entry = &tables->ipv6.addresses[lb_handle_id(via->addr_be) % LB_ADDRESSES6_MAX];

		if (via->vtep_be == vtep_be && lb_is_handle(via->addr_be) && entry->flags & LB_ADDRESS6_NODE)
			return ip_address_of6(address6_unpack(entry->addr));
	}
	return (struct ip_address){0};
}
