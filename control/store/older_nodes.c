// SPDX-License-Identifier: BSD-2-Clause
#include "control/store/older_nodes.h"

#include <errno.h>
#include <string.h>

const char *node_name_of(const Fl__Node *node)
{
	return node->description && node->description->hostname ? node->description->hostname : node->id;
}

static void append(struct error *error, const char *separator, const char *name)
{
	const size_t length = strlen(error->message);

	snprintf(error->message + length, sizeof(error->message) - length, "%s %.64s", separator, name);
}

void older_nodes_add(struct older_nodes *older, const Fl__Node *node, const char *setting, const char *lack)
{
	const char *name = node_name_of(node);

	if (!older->count)
		error_set(older->error, -EINVAL,
			  "%s: node %.64s runs an older release %s; upgrade all nodes first, or remove that node", setting, name,
			  lack);
	else if (older->error)
		append(older->error, older->count == 1 ? "; likewise" : ",", name);
	older->count++;
}

int older_nodes_verdict(const struct older_nodes *older)
{
	return older->count ? -EINVAL : 0;
}
