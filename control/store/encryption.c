/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/store/encryption.h"

#include <errno.h>

#include "control/store/data_path.h"
#include "control/store/older_nodes.h"

static bool knows_encryption(const Fl__NodeDescription *description)
{
	return description && description->knows_encryption;
}

int encryption_check_nodes(const struct store_view *view, struct error *error)
{
	struct older_nodes older = {.error = error};
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		if (data_path_is_ipv6(node->description))
			return error_set(error, -EINVAL,
					 "--opt encrypted needs an IPv4 data path, and this swarm's is IPv6; "
					 "protect the tunnel's UDP port with the hosts' IPsec policies instead");
		if (!knows_encryption(node->description))
			older_nodes_add(&older, node, "--opt encrypted", "that cannot encrypt");
	}
	return older_nodes_verdict(&older);
}

int encryption_admit_node(const struct store_view *view, const Fl__NodeDescription *description, struct error *error)
{
	struct store_iterator networks;
	const Fl__Network *network;

	if (knows_encryption(description))
		return 0;
	store_iterate(view, STORE_NETWORK, &networks);
	while ((network = store_next(&networks)))
		if (network->encrypted)
			return error_set(error, -EINVAL,
					 "this node's release cannot encrypt, and network %.64s is encrypted; "
					 "upgrade the node, or remove the network",
					 network->spec && network->spec->name ? network->spec->name : network->id);
	return 0;
}
