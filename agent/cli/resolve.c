// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/resolve.h"

#include <ctype.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"

void resolver_open(struct resolver *resolver, struct cli *cli, bool off)
{
	*resolver = (struct resolver){.cli = cli, .names = json_object(), .off = off};
}

void resolver_close(struct resolver *resolver)
{
	json_decref(resolver->names);
}

static const char *keep(struct resolver *resolver, const char *id, const char *name)
{
	json_object_set_new(resolver->names, id, json_string(name && *name ? name : id));
	return json_text(resolver->names, id);
}

const char *resolve_node(struct resolver *resolver, const char *id)
{
	AUTO_JSON json_t *node = NULL;
	const char *name = json_text(resolver->names, id);

	if (name || resolver->off || !*id)
		return name ?: id;
	if (api_get(resolver->cli->api, NULL, &node, "nodes", id))
		return keep(resolver, id, NULL);
	name = json_text(json_object_get(node, "Spec"), "Name");
	return keep(resolver, id,
		    name && *name ? name
				  : json_text(json_object_get(node, "Description"), "Hostname"));
}

const char *resolve_service(struct resolver *resolver, const char *id)
{
	AUTO_JSON json_t *service = NULL;
	const char *name = json_text(resolver->names, id);

	if (name || resolver->off || !*id)
		return name ?: id;
	if (api_get(resolver->cli->api, json_pack("{ss}", "insertDefaults", "false"), &service,
		    "services", id))
		return keep(resolver, id, NULL);
	return keep(resolver, id, json_text(json_object_get(service, "Spec"), "Name"));
}

int resolve_get_node(struct cli *cli, const char *name, json_t **node)
{
	AUTO_JSON json_t *info = NULL, *nodes = NULL;
	const char *id;
	int code;

	if (strcmp(name, "self"))
		return api_get(cli->api, NULL, node, "nodes", name);
	code = api_get(cli->api, NULL, &info, "info");
	if (code)
		return code;
	id = json_text(json_object_get(info, "Swarm"), "NodeID");
	/* A node that is no manager does not say why; the list of nodes does. */
	return id && *id ? api_get(cli->api, NULL, node, "nodes", id)
			 : api_get(cli->api, NULL, &nodes, "nodes");
}

int natural_compare(const char *a, const char *b)
{
	while (*a && *b) {
		if (isdigit((unsigned char)*a) && isdigit((unsigned char)*b)) {
			size_t a_digits, b_digits;
			int order;

			a += strspn(a, "0");
			b += strspn(b, "0");
			a_digits = strspn(a, "0123456789");
			b_digits = strspn(b, "0123456789");
			if (a_digits != b_digits)
				return a_digits < b_digits ? -1 : 1;
			order = memcmp(a, b, a_digits);
			if (order)
				return order;
			a += a_digits;
			b += b_digits;
		} else if (*a != *b) {
			break;
		} else {
			a++;
			b++;
		}
	}
	return (unsigned char)*a - (unsigned char)*b;
}
