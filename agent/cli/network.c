// SPDX-License-Identifier: BSD-2-Clause
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/fields.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/prune.h"
#include "agent/cli/resolve.h"

static json_t *yes_or_no(const json_t *network, const char *field)
{
	return json_string(json_is_true(json_object_get(network, field)) ? "true" : "false");
}

static int by_name(const void *a, const void *b)
{
	return natural_compare(json_text(*(json_t *const *)a, "Name"),
			       json_text(*(json_t *const *)b, "Name"));
}

static int network_ls(struct cli *cli)
{
	static const struct column columns[] = {
	    {"ID", "NETWORK ID", false},
	    {"Name", "NAME", false},
	    {"Driver", "DRIVER", false},
	    {"Scope", "SCOPE", false},
	    {"CreatedAt", "CREATED AT", true},
	    {"IPv4", "IPV4", true},
	    {"IPv6", "IPV6", true},
	    {"Internal", "INTERNAL", true},
	    {"Labels", "LABELS", true},
	    {0},
	};
	AUTO_JSON json_t *networks = NULL, *filters = cli_filters(cli);
	const json_t *network;
	json_t *rows;
	char created[HUMAN_SIZE];
	size_t i;

	if (api_get(cli->api, filters ? json_pack("{sO}", "filters", filters) : NULL, &networks,
		    "networks"))
		return cli_fail_api(cli);
	rows = json_array();
	json_array_foreach (networks, i, network) {
		const char *id = json_text(network, "Id") ?: "";

		human_time(json_text(network, "Created"), "UTC", created);
		json_array_append_new(
		    rows, json_pack("{so ss ss ss ss so so so so}", "ID",
				    cli_true(cli, "no-trunc") ? json_string(id) : human_id(id),
				    "Name", json_text(network, "Name") ?: "", "Driver",
				    json_text(network, "Driver") ?: "", "Scope",
				    json_text(network, "Scope") ?: "", "CreatedAt", created, "IPv4",
				    yes_or_no(network, "EnableIPv4"), "IPv6",
				    yes_or_no(network, "EnableIPv6"), "Internal",
				    yes_or_no(network, "Internal"), "Labels",
				    human_labels(json_object_get(network, "Labels"))));
	}
	listing_sort(rows, by_name);
	return listing_print(cli, columns, "ID", rows);
}

/* Whether an address (or a subnet's first one) is in a subnet. */
static bool contains(const char *subnet, const char *address)
{
	unsigned char net[16] = {0}, own[16] = {0};
	const char *slash = strchr(subnet, '/');
	const int family = strchr(subnet, ':') ? AF_INET6 : AF_INET;
	unsigned long bits = slash ? strtoul(slash + 1, NULL, 10) : 128;

	if (inet_pton(family, strndupa(subnet, strcspn(subnet, "/")), net) != 1 ||
	    inet_pton(family, strndupa(address, strcspn(address, "/")), own) != 1)
		return false;
	if (bits > (family == AF_INET ? 32 : 128))
		bits = family == AF_INET ? 32 : 128;
	return !memcmp(net, own, bits / 8) &&
	       !((net[bits / 8 % 16] ^ own[bits / 8 % 16]) & (0xff00 >> bits % 8) & 0xff);
}

static json_t *find_subnet(json_t *subnets, const char *address)
{
	json_t *subnet;
	size_t i;

	json_array_foreach (subnets, i, subnet)
		if (contains(json_text(subnet, "Subnet"), address))
			return subnet;
	return NULL;
}

static bool overlaps(const json_t *subnets, const char *text)
{
	const json_t *subnet;
	size_t i;

	json_array_foreach (subnets, i, subnet)
		if (contains(json_text(subnet, "Subnet"), text) ||
		    contains(text, json_text(subnet, "Subnet")))
			return true;
	return false;
}

/* Each range, gateway and other address goes to the subnet that it lies in. NULL: printed. */
static json_t *make_subnets(const struct cli *cli)
{
	static const char *const fields[][2] = {{"ip-range", "IPRange"}, {"gateway", "Gateway"}};
	AUTO_JSON json_t *others = json_object(), *subnets = json_array();
	const json_t *text;
	json_t *subnet, *value;
	const char *name;
	size_t i;

	json_array_foreach (cli_list(cli, "subnet"), i, text) {
		if (overlaps(subnets, json_string_value(text))) {
			cli_fail(cli, "multiple overlapping subnet configuration is not supported");
			return NULL;
		}
		json_array_append_new(subnets,
				      json_pack("{ss}", "Subnet", json_string_value(text)));
	}
	for (size_t field = 0; field < 2; field++)
		json_array_foreach (cli_list(cli, fields[field][0]), i, text) {
			subnet = find_subnet(subnets, json_string_value(text));
			if (!subnet) {
				if (json_array_size(subnets))
					cli_fail(cli, "no matching subnet for %s %s",
						 field ? "gateway" : "range",
						 json_string_value(text));
				else
					cli_fail(cli, "every ip-range or gateway must have a "
						      "corresponding subnet");
				return NULL;
			}
			json_object_set(subnet, fields[field][1], (json_t *)text);
		}
	fields_add_pairs(others, cli_list(cli, "aux-address"));
	json_object_foreach (others, name, value) {
		subnet = find_subnet(subnets, json_string_value(value));
		if (!subnet) {
			cli_fail(cli, "no matching subnet for aux-address %s",
				 json_string_value(value));
			return NULL;
		}
		fields_set(subnet, "AuxiliaryAddresses", name, value);
	}
	return json_incref(subnets);
}

static json_t *pairs(const struct cli *cli, const char *flag)
{
	json_t *object = json_object();

	fields_add_pairs(object, cli_list(cli, flag));
	return object;
}

static int network_create(struct cli *cli)
{
	json_t *subnets = make_subnets(cli), *request;
	AUTO_JSON json_t *reply = NULL;

	if (!subnets)
		return 1;
	request = json_pack(
	    "{ss ss ss s{ss so so} sb sb sb sb so so so}", "Name", cli->args[0], "Driver",
	    cli_given(cli, "driver") ? cli_text(cli, "driver") : "bridge", "Scope",
	    cli_text(cli, "scope"), "IPAM", "Driver",
	    cli_given(cli, "ipam-driver") ? cli_text(cli, "ipam-driver") : "default", "Options",
	    pairs(cli, "ipam-opt"), "Config", subnets, "Internal", cli_true(cli, "internal"),
	    "Attachable", cli_true(cli, "attachable"), "Ingress", cli_true(cli, "ingress"),
	    "ConfigOnly", cli_true(cli, "config-only"), "ConfigFrom",
	    cli_given(cli, "config-from")
		? json_pack("{ss}", "Network", cli_text(cli, "config-from"))
		: json_null(),
	    "Options", pairs(cli, "opt"), "Labels", pairs(cli, "label"));
	if (cli_given(cli, "ipv4"))
		json_object_set(request, "EnableIPv4", json_object_get(cli->flags, "ipv4"));
	if (cli_given(cli, "ipv6"))
		json_object_set(request, "EnableIPv6", json_object_get(cli->flags, "ipv6"));
	if (atoi(api_version(cli->api) + 2) < 44)
		json_object_set_new(request, "CheckDuplicate", json_true());
	if (api_post(cli->api, NULL, request, &reply, "networks", "create"))
		return cli_fail_api(cli);
	if (json_text(reply, "Warning") && *json_text(reply, "Warning"))
		cli_fail(cli, "WARNING: %s", json_text(reply, "Warning"));
	puts(json_text(reply, "Id") ?: "");
	return 0;
}

static int get_network(struct cli *cli, const char *name, json_t **network)
{
	return api_get(cli->api,
		       cli_true(cli, "verbose") ? json_pack("{ss}", "verbose", "true") : NULL,
		       network, "networks", name);
}

static int network_inspect(struct cli *cli)
{
	static const struct inspect inspect = {get_network, NULL, NULL};

	return inspect_print(cli, &inspect);
}

/* Without the ingress network no published port works. */
static bool confirm_ingress(const json_t *network)
{
	char answer[8];

	if (!json_is_true(json_object_get(network, "Ingress")))
		return true;
	fputs("WARNING! Before removing the routing-mesh network, make sure all the nodes in your "
	      "swarm run the same "
	      "docker engine version. Otherwise, removal may not be effective and functionality of "
	      "newly create ingress "
	      "networks will be impaired.\nAre you sure you want to continue? [y/N] ",
	      stdout);
	fflush(stdout);
	return fgets(answer, sizeof(answer), stdin) && (*answer == 'y' || *answer == 'Y');
}

static int remove_one(struct cli *cli, const char *name)
{
	AUTO_JSON json_t *network = NULL;

	if (!api_get(cli->api, NULL, &network, "networks", name) && !confirm_ingress(network))
		return 0;
	if (!api_delete(cli->api, NULL, "networks", name)) {
		puts(name);
		return 0;
	}
	return cli_true(cli, "force") && api_status(cli->api) == 404 ? 0 : cli_fail_api(cli);
}

static int network_rm(struct cli *cli)
{
	return cli_each(cli, remove_one) ? cli_fail(cli, "exit status 1") : 0;
}

static const struct flag create_flags[] = {
    {"attachable", 0, &flag_bool, "Containers may attach by hand"},
    {"aux-address", 0, &flag_map, "Addresses to leave alone: name=address"},
    {"config-from", 0, &flag_string, "Network to take the configuration from"},
    {"config-only", 0, &flag_bool, "A configuration, no network"},
    {"driver", 'd', &flag_string, "bridge, overlay, ... (bridge)"},
    {"gateway", 0, &flag_strings, "Gateway of a subnet"},
    {"ingress", 0, &flag_bool, "The network of the routing mesh"},
    {"internal", 0, &flag_bool, "No way out of it"},
    {"ip-range", 0, &flag_strings, "Part of a subnet to take addresses from"},
    {"ipam-driver", 0, &flag_string, "Who gives out addresses"},
    {"ipam-opt", 0, &flag_list, "Options for it: name=value"},
    {"ipv4", 0, &flag_bool, "With IPv4"},
    {"ipv6", 0, &flag_bool, "With IPv6"},
    {"label", 0, &flag_label, "Label: name=value"},
    {"opt", 'o', &flag_list, "Options for the driver: name=value"},
    {"scope", 0, &flag_string, "local or swarm"},
    {"subnet", 0, &flag_strings, "Subnet: address/bits"},
    {0},
};
static const struct flag inspect_flags_verbose[] = {
    {"format", 'f', &flag_string, "json, or a template"},
    {"verbose", 'v', &flag_bool, "With all tasks in it"},
    {0},
};
static const struct flag rm_flags[] = {{"force", 'f', &flag_bool, "It may be missing"}, {0}};

const struct command network_commands[] = {
    {"network create", "NETWORK", "Create a network", network_create, create_flags, 1, 1, false},
    {"network inspect", "NETWORK [NETWORK...]",
     "Display detailed information on one or more networks", network_inspect, inspect_flags_verbose,
     1, ARGS_MANY, false},
    {"network ls", "", "List networks", network_ls, listing_flags_long, 0, 0, false},
    {"network prune", "", "Remove all unused networks", prune, prune_flags, 0, 0, false},
    {"network rm", "NETWORK [NETWORK...]", "Remove one or more networks", network_rm, rm_flags, 1,
     ARGS_MANY, false},
    {0},
};
