// SPDX-License-Identifier: BSD-2-Clause
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/fields.h"
#include "agent/cli/inspect.h"
#include "agent/cli/listing.h"
#include "agent/cli/output/human.h"
#include "agent/cli/resolve.h"
#include "agent/cli/tasks.h"

static const char *hostname_of(const json_t *node)
{
	return json_text(json_object_get(node, "Description"), "Hostname") ?: "";
}

static int by_hostname(const void *a, const void *b)
{
	return natural_compare(json_text(*(json_t *const *)a, "Hostname"),
			       json_text(*(json_t *const *)b, "Hostname"));
}

static json_t *row_of(const json_t *node, const char *self, const json_t *tls, bool table)
{
	const json_t *manager = json_object_get(node, "ManagerStatus"),
		     *description = json_object_get(node, "Description");
	const char *id = json_text(node, "ID") ?: "",
		   *reach = json_text(manager, "Reachability") ?: "";
	const bool is_self = self && !strcmp(id, self),
		   leads = json_is_true(json_object_get(manager, "Leader"));
	const json_t *own_tls = json_object_get(description, "TLSInfo");

	return json_pack(
	    "{so so ss so so so ss ss}", "ID",
	    table ? json_sprintf("%s %c", id, is_self ? '*' : ' ') : json_string(id), "Self",
	    json_boolean(is_self), "Hostname", hostname_of(node), "Status",
	    human_capital(json_text(json_object_get(node, "Status"), "State") ?: ""),
	    "Availability",
	    human_capital(json_text(json_object_get(node, "Spec"), "Availability") ?: ""),
	    "ManagerStatus", leads ? json_string("Leader") : human_capital(reach), "EngineVersion",
	    json_text(json_object_get(description, "Engine"), "EngineVersion") ?: "", "TLSStatus",
	    !tls || !own_tls           ? "Unknown"
	    : json_equal(tls, own_tls) ? "Ready"
				       : "Needs Rotation");
}

static int node_ls(struct cli *cli)
{
	static const struct column columns[] = {
	    {"ID", "ID", false},
	    {"Hostname", "HOSTNAME", false},
	    {"Status", "STATUS", false},
	    {"Availability", "AVAILABILITY", false},
	    {"ManagerStatus", "MANAGER STATUS", false},
	    {"EngineVersion", "ENGINE VERSION", false},
	    {"Self", "", true},
	    {"TLSStatus", "TLS STATUS", true},
	    {0},
	};
	AUTO_JSON json_t *nodes = NULL, *info = NULL, *filters = cli_filters(cli);
	const bool quiet = cli_true(cli, "quiet");
	const json_t *node, *swarm;
	json_t *rows;
	size_t i;

	if (api_get(cli->api, filters ? json_pack("{sO}", "filters", filters) : NULL, &nodes,
		    "nodes") ||
	    (!quiet && json_array_size(nodes) && api_get(cli->api, NULL, &info, "info")))
		return cli_fail_api(cli);
	rows = json_array();
	swarm = json_object_get(info, "Swarm");
	json_array_foreach (nodes, i, node)
		json_array_append_new(
		    rows, row_of(node, json_text(swarm, "NodeID"),
				 json_object_get(json_object_get(swarm, "Cluster"), "TLSInfo"),
				 !quiet && !*cli_text(cli, "format")));
	listing_sort(rows, by_hostname);
	return listing_print(cli, columns, "ID", rows);
}

static void write_plugins(const json_t *plugins, FILE *out)
{
	static const char *const types[] = {"Log", "Network", "Volume"};
	const json_t *plugin;
	size_t i;

	for (size_t type = 0; type < sizeof(types) / sizeof(types[0]); type++) {
		bool any = false;

		json_array_foreach (plugins, i, plugin) {
			if (strcmp(json_text(plugin, "Type") ?: "", types[type]))
				continue;
			if (any)
				fprintf(out, ", %s", json_text(plugin, "Name") ?: "");
			else
				fprintf(out, " %s:\t\t%s", types[type],
					json_text(plugin, "Name") ?: "");
			any = true;
		}
		if (any)
			fputc('\n', out);
	}
}

static void write_capital(FILE *out, const char *head, const char *text)
{
	AUTO_JSON json_t *capital = human_capital(text);

	fprintf(out, "%s%s\n", head, json_string_value(capital));
}

static void write_manager(const json_t *manager, FILE *out)
{
	if (!manager)
		return;
	fprintf(out, "Manager Status:\n Address:\t\t%s\n", json_text(manager, "Addr") ?: "");
	write_capital(out, " Raft Status:\t\t", json_text(manager, "Reachability") ?: "");
	fprintf(out, " Leader:\t\t%s\n",
		json_is_true(json_object_get(manager, "Leader")) ? "Yes" : "No");
}

static void node_pretty(struct cli *cli, const json_t *node, FILE *out)
{
	const json_t *spec = json_object_get(node, "Spec"),
		     *status = json_object_get(node, "Status");
	const json_t *description = json_object_get(node, "Description"),
		     *tls = json_object_get(description, "TLSInfo");
	const json_t *platform = json_object_get(description, "Platform"),
		     *resources = json_object_get(description, "Resources"),
		     *engine = json_object_get(description, "Engine");
	char text[HUMAN_SIZE];

	(void)cli;
	fprintf(out, "ID:\t\t\t%s\n", json_text(node, "ID") ?: "");
	if (json_text(spec, "Name"))
		fprintf(out, "Name:\t\t\t%s\n", json_text(spec, "Name"));
	listing_write_labels(json_object_get(spec, "Labels"), out);
	human_time(json_text(node, "CreatedAt"), "utc", text);
	fprintf(out, "Hostname:              \t%s\nJoined at:             \t%s\nStatus:\n",
		hostname_of(node), text);
	write_capital(out, " State:\t\t\t", json_text(status, "State") ?: "");
	if (json_text(status, "Message"))
		write_capital(out, " Message:              \t", json_text(status, "Message"));
	write_capital(out, " Availability:         \t", json_text(spec, "Availability") ?: "");
	if (json_text(status, "Addr"))
		fprintf(out, " Address:\t\t%s\n", json_text(status, "Addr"));
	write_manager(json_object_get(node, "ManagerStatus"), out);
	human_bytes((double)json_number_or(resources, "MemoryBytes", 0), text);
	fprintf(out,
		"Platform:\n Operating System:\t%s\n Architecture:\t\t%s\n"
		"Resources:\n CPUs:\t\t\t%lld\n Memory:\t\t%s\n",
		json_text(platform, "OS") ?: "", json_text(platform, "Architecture") ?: "",
		(long long)json_number_or(resources, "NanoCPUs", 0) / 1000000000, text);
	if (json_array_size(json_object_get(engine, "Plugins"))) {
		fputs("Plugins:\n", out);
		write_plugins(json_object_get(engine, "Plugins"), out);
	}
	fprintf(out, "Engine Version:\t\t%s\n", json_text(engine, "EngineVersion") ?: "");
	if (json_object_size(json_object_get(engine, "Labels"))) {
		fputs("Engine ", out);
		listing_write_labels(json_object_get(engine, "Labels"), out);
	}
	if (tls)
		fprintf(
		    out,
		    "TLS Info:\n TrustRoot:\n%s\n Issuer Subject:\t%s\n Issuer Public Key:\t%s\n",
		    json_text(tls, "TrustRoot") ?: "", json_text(tls, "CertIssuerSubject") ?: "",
		    json_text(tls, "CertIssuerPublicKey") ?: "");
}

static int node_inspect(struct cli *cli)
{
	static const struct inspect inspect = {resolve_get_node, node_pretty, NULL};

	return inspect_print(cli, &inspect);
}

static int node_ps(struct cli *cli)
{
	AUTO_JSON json_t *filters = cli_filters(cli) ?: json_object(), *all = json_array();
	static char *self[] = {"self"};
	char **names = cli->arg_count ? cli->args : self;
	int code = 0;

	for (size_t i = 0; i < (cli->arg_count ?: 1); i++) {
		AUTO_JSON json_t *node = NULL, *tasks = NULL;

		if (resolve_get_node(cli, names[i], &node)) {
			code = cli_fail_api(cli);
			continue;
		}
		cli_filter_add(filters, "node", json_text(node, "ID") ?: "");
		if (api_get(cli->api, json_pack("{sO}", "filters", filters), &tasks, "tasks"))
			code = cli_fail_api(cli);
		json_array_extend(all, tasks);
	}
	return json_array_size(all) || !code ? tasks_print(cli, all) | code : code;
}

static int send_spec(struct cli *cli, const json_t *node)
{
	const json_int_t version = json_number_or(json_object_get(node, "Version"), "Index", 0);

	return api_post(cli->api, json_pack("{sI}", "version", version),
			json_incref(json_object_get(node, "Spec")), NULL, "nodes",
			json_text(node, "ID") ?: "", "update");
}

static int node_update(struct cli *cli)
{
	static const char *const fields[][2] = {{"availability", "Availability"}, {"role", "Role"}};
	AUTO_JSON json_t *node = NULL;
	json_t *spec, *labels;
	const json_t *name;
	size_t i;

	if (api_get(cli->api, NULL, &node, "nodes", cli->args[0]))
		return cli_fail_api(cli);
	spec = json_object_get(node, "Spec");
	for (i = 0; i < 2; i++)
		if (cli_given(cli, fields[i][0]))
			json_object_set(spec, fields[i][1],
					json_object_get(cli->flags, fields[i][0]));
	labels = json_object_get(spec, "Labels");
	if (!json_is_object(labels)) {
		labels = json_object();
		json_object_set_new(spec, "Labels", labels);
	}
	fields_add_pairs(labels, cli_list(cli, "label-add"));
	json_array_foreach (cli_list(cli, "label-rm"), i, name)
		if (json_object_del(labels, json_string_value(name)))
			return cli_fail(cli, "key %s doesn't exist in node's labels",
					json_string_value(name));
	if (send_spec(cli, node))
		return cli_fail_api(cli);
	puts(cli->args[0]);
	return 0;
}

static int set_role(struct cli *cli, const char *name, const char *role)
{
	AUTO_JSON json_t *node = NULL;
	json_t *spec;

	if (api_get(cli->api, NULL, &node, "nodes", name))
		return cli_fail_api(cli);
	spec = json_object_get(node, "Spec");
	if (!strcmp(json_text(spec, "Role") ?: "", role)) {
		printf("Node %s is already a %s.\n", json_text(node, "ID") ?: "", role);
		return 0;
	}
	json_object_set_new(spec, "Role", json_string(role));
	if (send_spec(cli, node))
		return cli_fail_api(cli);
	if (*role == 'm')
		printf("Node %s promoted to a manager in the swarm.\n", name);
	else
		printf("Manager %s demoted in the swarm.\n", name);
	return 0;
}

/* The first that fails ends it, unlike elsewhere. */
static int set_roles(struct cli *cli, const char *role)
{
	int code = 0;

	for (size_t i = 0; i < cli->arg_count && !code; i++)
		code = set_role(cli, cli->args[i], role);
	return code;
}

static int node_promote(struct cli *cli)
{
	return set_roles(cli, "manager");
}

static int node_demote(struct cli *cli)
{
	return set_roles(cli, "worker");
}

static int remove_one(struct cli *cli, const char *name)
{
	if (api_delete(cli->api, cli_true(cli, "force") ? json_pack("{ss}", "force", "1") : NULL,
		       "nodes", name))
		return cli_fail_api(cli);
	puts(name);
	return 0;
}

static int node_rm(struct cli *cli)
{
	return cli_each(cli, remove_one);
}

static const struct flag update_flags[] = {
    {"availability", 0, &flag_string, "active, pause or drain"},
    {"label-add", 0, &flag_label, "Set a label: name=value"},
    {"label-rm", 0, &flag_list, "Remove a label"},
    {"role", 0, &flag_string, "worker or manager"},
    {0},
};
static const struct flag rm_flags[] = {{"force", 'f', &flag_bool, "Even if it is not down"}, {0}};

const struct command node_commands[] = {
    {"node demote", "NODE [NODE...]", "Demote one or more nodes from manager in the swarm",
     node_demote, NULL, 1, ARGS_MANY, false},
    {"node inspect", "self|NODE [NODE...]", "Display detailed information on one or more nodes",
     node_inspect, inspect_flags_pretty, 1, ARGS_MANY, false},
    {"node ls", "", "List nodes in the swarm", node_ls, listing_flags, 0, 0, false},
    {"node promote", "NODE [NODE...]", "Promote one or more nodes to manager in the swarm",
     node_promote, NULL, 1, ARGS_MANY, false},
    {"node ps", "[NODE...]", "List tasks running on one or more nodes, defaults to current node",
     node_ps, task_flags, 0, ARGS_MANY, false},
    {"node rm", "NODE [NODE...]", "Remove one or more nodes from the swarm", node_rm, rm_flags, 1,
     ARGS_MANY, false},
    {"node update", "NODE", "Update a node", node_update, update_flags, 1, 1, false},
    {0},
};
