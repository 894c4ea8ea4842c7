// SPDX-License-Identifier: BSD-2-Clause
/* A cluster's ordinary servers. agent/balancer/commands.c has static mode's commands of the same names. */
#include "agent/cli/balancer.h"

#include <errno.h>
#include <string.h>

#include "agent/balancer/commands.h"
#include "agent/cli/api.h"
#include "agent/show/directors.h"
#include "agent/show/local_view.h"
#include "control/base/host_port.h"
#include "control/base/json_auto.h"

/* The views of the tables must work while the daemon hangs, has no leader, or waits for a dying node. */
enum { GLANCE_MS = 1000 };

/* A node that is down gets the change when it returns. If it serves meanwhile, the API has failed. */
int cli_report_change(const struct cli *cli, int err, json_t *reply)
{
	const json_t *item;
	int status;
	size_t i;

	if (err)
		return cli_fail_api(cli);
	status = balancer_print_reply(cli, reply);
	json_array_foreach (json_object_get(reply, "nodes"), i, item) {
		const char *state = json_text(item, "state") ?: "";

		if (!strcmp(state, "down"))
			fprintf(stderr, "warning: node %s is down, and gets the change when it returns\n", json_text(item, "node"));
		else if (strcmp(state, "applied") != 0)
			status = cli_fail(cli, "the change is stored, but node %s has not applied it: %s", json_text(item, "node"),
					  json_text(item, "reason") ?: "it does not answer");
	}
	json_decref(reply);
	return status;
}

/* count: of the arguments [SERVICE] SERVER. */
static int change_server(struct cli *cli, const char *method, size_t count, json_t *body)
{
	json_t *reply = NULL;
	int err;

	if (count > 1)
		err = api_call(cli->api, method, NULL, body, &reply, "fairlead/services", cli->args[0], "servers", cli->args[1],
			       NULL);
	else
		err = api_call(cli->api, method, NULL, body, &reply, "fairlead/servers", cli->args[0], NULL);
	return cli_report_change(cli, err, reply);
}

static int get_servers(const struct cli *cli, const char *service, json_t **rows)
{
	if (service)
		return api_get(cli->api, NULL, rows, "fairlead/services", service, "servers");
	return api_get(cli->api, NULL, rows, "fairlead/servers");
}

static int add(struct cli *cli)
{
	return change_server(cli, "PUT", 2,
			     json_pack("{sO* sO* sO* sO*}", "weight", json_object_get(cli->flags, "weight"), "backup",
				       json_object_get(cli->flags, "backup"), "forward", json_object_get(cli->flags, "forward"),
				       "max_connections", json_object_get(cli->flags, "max-connections")));
}

static int remove_server(struct cli *cli)
{
	return change_server(cli, "DELETE", cli->arg_count, NULL);
}

static int enable(struct cli *cli)
{
	return change_server(cli, "PATCH", cli->arg_count, json_pack("{ss}", "state", "active"));
}

static int weight(struct cli *cli)
{
	const char *text = cli->args[cli->arg_count - 1];

	return change_server(cli, "PATCH", cli->arg_count - 1,
			     json_pack("{so}", "weight", json_loads(text, JSON_DECODE_ANY, NULL) ?: json_string(text)));
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
	return !strcmp(json_text(object, key) ?: "", text);
}

static bool is_row_of(const json_t *row, const struct host_port *wanted)
{
	struct host_port at;

	if (!host_port_parse(json_text(row, "server") ?: "", &at))
		return false;
	if (strcmp(at.host, wanted->host) != 0 && !has_text(row, "name", wanted->host))
		return false;
	if (!wanted->port || at.port == wanted->port)
		return true;
	return !at.port && !has_text(row, "state", "active");
}

/* A director that does not answer may have connections, and so counts as one. An election is no reason to give up. */
static int count_connections(void *context, uint64_t *open, struct error *error)
{
	const struct cli *cli = context;
	const char *service = cli->arg_count > 1 ? cli->args[0] : NULL;
	AUTO_JSON json_t *rows = NULL;
	struct host_port wanted = {0};
	const json_t *row, *director;
	size_t i, d;

	*open = 0;
	if (get_servers(cli, service, &rows)) {
		*open = 1;
		if (api_status(cli->api) != 503)
			return error_set(error, -EIO, "%s", api_error(cli->api));
	}
	(void)host_port_parse(cli->args[cli->arg_count - 1], &wanted);
	json_array_foreach (rows, i, row) {
		if (!is_row_of(row, &wanted))
			continue;
		*open += (uint64_t)json_number_or(row, "uses", json_number_or(row, "connections", 0));
		json_array_foreach (json_object_get(row, "directors"), d, director)
			if (has_text(director, "state", "unknown"))
				(*open)++;
	}
	return 0;
}

static int drain(struct cli *cli)
{
	struct error error;

	if (change_server(cli, "PATCH", cli->arg_count, json_pack("{ss}", "state", "drain")))
		return 1;
	if (!balancer_waits(cli))
		return 0;
	if (balancer_await_idle(count_connections, cli, cli_number(cli, "timeout"), &error))
		return cli_fail(cli, "%s", error.message);
	return 0;
}

static int list(struct cli *cli)
{
	AUTO_JSON json_t *rows = NULL;

	if (get_servers(cli, cli_service(cli), &rows))
		return cli_fail_api(cli);
	return directors_print(cli, rows);
}

json_t *balancer_glance_at_servers(const struct cli *cli, const char *service, const char *lack)
{
	json_t *rows = NULL;

	api_set_timeout(cli->api, GLANCE_MS);
	if (get_servers(cli, service, &rows) == -ETIMEDOUT)
		fprintf(stderr, "note: the cluster has not answered within a second, so %s; `%s server ls` waits for it\n", lack,
			cli->program);
	return rows;
}

/* NULL: this node is no manager, or has no leader. */
static json_t *ask_directors(struct cli cli)
{
	json_t *rows;

	cli.api = api_open(cli.endpoint);
	if (!cli.api)
		return NULL;
	rows = balancer_glance_at_servers(&cli, cli_service(&cli), "the column UP ON is left out");
	api_close(cli.api);
	return rows;
}

static void print_scaling(const struct endpoint *endpoint, const char *service)
{
	struct api *api = api_open(endpoint);
	AUTO_JSON json_t *all = NULL;
	const json_t *item;
	size_t i;

	fflush(stdout);
	if (api) {
		api_set_timeout(api, GLANCE_MS);
		(void)api_get(api, json_pack("{s{s[s]}}", "filters", "label", "fairlead.scale"), &all, "services");
	}
	json_array_foreach (all, i, item) {
		const json_t *spec = json_object_get(item, "Spec");
		const json_t *labels = json_object_get(spec, "Labels");
		const json_t *status = json_object_get(item, "ScaleStatus");

		if (service && strcmp(service, json_text(spec, "Name")) != 0)
			continue;
		if (!i || service)
			putchar('\n');
		printf("%s scales %s by %s", json_text(spec, "Name"), json_text(labels, "fairlead.scale"),
		       json_text(labels, "fairlead.scale.target"));
		if (status)
			printf("; at %.19sZ from %s", json_text(status, "ChangedAt") ?: "", json_text(status, "Message") ?: "");
		putchar('\n');
	}
	api_close(api);
}

bool balancer_has_service(const struct cli *cli, const char *name)
{
	struct api *api = api_open(cli->endpoint);
	AUTO_JSON json_t *service = NULL;

	if (!api)
		return false;
	api_set_timeout(api, GLANCE_MS);
	(void)api_get(api, NULL, &service, "services", name);
	api_close(api);
	return *name && has_text(json_object_get(service, "Spec"), "Name", name);
}

static bool adds_cluster(const struct cli *cli)
{
	return !cli->json && !cli_true(cli, "local");
}

static int list_backends(struct cli *cli)
{
	AUTO_JSON json_t *rows = adds_cluster(cli) ? ask_directors(*cli) : NULL;

	return local_view_backends(cli, rows);
}

static int list_services(struct cli *cli)
{
	const int status = local_view_services(cli);

	if (!status && adds_cluster(cli))
		print_scaling(cli->endpoint, cli_service(cli));
	return status;
}

static const struct flag add_flags[] = {
    {"weight", 0, &flag_uint, "Its share of new connections (default 1)"},
    {"backup", 0, &flag_bool, "Use it only while no other server is usable"},
    {"forward", 0, &flag_string, "fullnat, nat, dr, ipip or gue (default: the service's)"},
    {"max-connections", 0, &flag_uint, "Its open connections at most"},
    {0},
};

const struct command balancer_commands[] = {
    {"server add", "SERVICE HOST[:PORT]", "Add a server to a service, or replace its settings", add, add_flags, 2, 2,
     .example = "server add web 10.99.0.13 --weight 2"},
    {"server rm", "[SERVICE] SERVER", "Remove a server; its TCP connections go on", remove_server, NULL, 1, 2,
     .example = "server rm web 10.99.0.13"},
    /* These extend the rows of a single node. */
    {"services", .on_node = list_services},
    {"backends", .on_node = list_backends},
    {"server ls", .run = list},
    {"drain", .run = drain},
    {"enable", .run = enable},
    {"weight", .run = weight},
    {0},
};
