/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/store/data_path.h"

#include <errno.h>
#include <string.h>

#include "lbtables/packet/vtep6.h"

bool data_path_is_ipv6(const Fl__NodeDescription *description)
{
	return description && description->vtep && strchr(description->vtep, ':');
}

static bool share_an_alias(struct ip_address own, const char *text)
{
	struct ip_address other;

	return ip_address_parse(text, &other) && !ip_address_equals(own, other) && vtep_of(own).s_addr == vtep_of(other).s_addr;
}

int data_path_admit_node(const struct store_view *view, const char *id, const Fl__NodeDescription *description, struct error *error)
{
	const bool ipv6 = data_path_is_ipv6(description);
	struct store_iterator nodes;
	struct ip_address own;
	const Fl__Node *node;

	if (!description || !description->vtep || !ip_address_parse(description->vtep, &own))
		return 0;
	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const Fl__NodeDescription *other = node->description;

		if (!other || !other->vtep || (id && !strcmp(id, node->id)))
			continue;
		if (data_path_is_ipv6(other) != ipv6)
			return error_set(error, -EINVAL,
					 "this node's data path address is %.45s, and the swarm's data path is %s; "
					 "join with --data-path-addr and an address of that family",
					 description->vtep, ipv6 ? "IPv4" : "IPv6");
		if (ipv6 && share_an_alias(own, other->vtep))
			return error_set(error, -EINVAL,
					 "this node's data path address %.45s has the same 32-bit alias as %.45s of node %.25s; "
					 "join with another address in --data-path-addr",
					 description->vtep, other->vtep, node->id);
	}
	return 0;
}
