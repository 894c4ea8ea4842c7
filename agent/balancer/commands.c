// SPDX-License-Identifier: BSD-2-Clause
#include "agent/balancer/commands.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "agent/balancer/status.h"
#include "agent/show/local_view.h"
#include "agent/static/bounds.h"
#include "agent/static/control.h"
#include "agent/static/difference.h"
#include "agent/static/mesh_file.h"
#include "agent/supervisor/overrides.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"

#define SERVER_HELP                                                                                      \
	"SERVER is a backend's address or name, maybe with :PORT. Without SERVICE it is meant in all\n"  \
	"services. In a cluster the change reaches all nodes. In static mode, and with --local, which\n" \
	"needs no leader, it applies to this node. It ends when the mesh file changes the same key."

#define WARNING "\nwarning: "

enum { POLL_US = 250000 };

/* For the control socket. */
struct request {
	const char *run_dir;
	const char *words[CONTROL_WORDS_MAX];
	size_t count;
};

void balancer_print_changes(const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines); i++)
		puts(json_string_value(json_array_get(lines, i)) ?: "");
	if (!json_array_size(lines))
		puts("no difference");
	fflush(stdout);
}

int balancer_print_reply(const struct cli *cli, json_t *reply)
{
	const json_t *warning;
	int status = 0;
	size_t i;

	if (cli->json)
		status = cli_print_json(json_incref(reply));
	else
		balancer_print_changes(json_object_get(reply, "changes"));
	json_array_foreach (json_object_get(reply, "warnings"), i, warning)
		fprintf(stderr, "warning: %s\n", json_string_value(warning));
	return status;
}

bool balancer_waits(const struct cli *cli)
{
	return cli_true(cli, "wait") || cli_given(cli, "timeout");
}

int balancer_await_idle(int (*count)(void *context, uint64_t *open, struct error *error), void *context, int64_t timeout_ns,
			struct error *error)
{
	const int64_t began_ns = clock_steady_ns();
	uint64_t open;

	do {
		usleep(POLL_US); /* first too: a SYN that was scheduled before the drain may lack its flow yet */
		if (count(context, &open, error))
			return error->code;
	} while (open && (!timeout_ns || clock_steady_ns() - began_ns < timeout_ns));
	return open ? error_set(error, -ETIMEDOUT,
				"it still has %" PRIu64 " open connections or clients with affinity, and stays drained", open)
		    : 0;
}

static int fail(const struct cli *cli, const struct error *error)
{
	return cli_fail(cli, "%s: %s", cli->program, error->message);
}

static int count_connections(void *context, uint64_t *open, struct error *error)
{
	const struct request *request = context;
	const int err = control_ask(request->run_dir, request->words, request->count, error);

	*open = strtoull(error->message, NULL, 10);
	return err;
}

/* The daemon answers in one text (control_warn). Its JSON has the form of the cluster's. */
static int print_answer(const struct cli *cli, const char *text)
{
	const char *warning = strstr(text, WARNING);
	json_t *warnings;

	if (!cli->json)
		return puts(text) < 0 || fflush(stdout);
	warnings = json_pack("[s*]", warning ? warning + strlen(WARNING) : NULL);
	return cli_print_json(
	    json_pack("{s[s%] so}", "changes", text, warning ? (size_t)(warning - text) : strlen(text), "warnings", warnings));
}

static bool has_file(const struct cli *cli, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", cli->run_dir, name);
	return !access(path, F_OK);
}

/* By what its daemon has left, which may be stopped. */
static bool is_in_cluster(const struct cli *cli)
{
	if (control_is_listening(cli->run_dir))
		return false;
	return has_file(cli, "fairlead.sock") || (has_file(cli, DP_DIRECTOR_DIR) && !has_file(cli, DP_APPLIED_FILE));
}

static int ask(const struct cli *cli, const char *run_dir)
{
	struct request request = {.run_dir = run_dir, .words = {cli->command->name}, .count = 1};
	struct error answer = {0};
	int status;

	for (size_t i = 0; i < cli->arg_count; i++)
		request.words[request.count++] = cli->args[i];
	if (control_ask(run_dir, request.words, request.count, &answer))
		return fail(cli, &answer);
	status = print_answer(cli, answer.message);
	if (!balancer_waits(cli))
		return status;
	request.words[0] = "connections";
	if (balancer_await_idle(count_connections, &request, cli_number(cli, "timeout"), &answer))
		return fail(cli, &answer);
	return status;
}

static int refuse_override(const struct cli *cli, const char *director)
{
	const char *own_cure = control_is_listening(director) ? "add --local" : "start its daemon (systemctl start fairleadd)";

	return cli_fail(cli, "%s: this node runs in cluster mode; run `fairlead %s` on a manager, or for this node alone %s",
			cli->program, cli->command->name, own_cure);
}

static int override(struct cli *cli)
{
	char director[PATH_MAX];

	snprintf(director, sizeof(director), "%s/" DP_DIRECTOR_DIR, cli->run_dir);
	if (!cli_true(cli, "local") || !control_is_listening(director))
		return is_in_cluster(cli) ? refuse_override(cli, director) : ask(cli, cli->run_dir);
	if (balancer_waits(cli))
		return cli_fail(cli,
				"%s: --local cannot wait, because other nodes still send connections; see ACTIVE in: %s backends",
				cli->program, cli->program);
	return ask(cli, director);
}

static int reload(struct cli *cli)
{
	if (is_in_cluster(cli))
		return cli_fail(cli,
				"%s: this node runs in cluster mode, which has no mesh file to reload; change all nodes with "
				"`fairlead apply -f FILE`. For this node's access rules, run `systemctl reload fairleadd`",
				cli->program);
	return ask(cli, cli->run_dir);
}

static int deny(struct cli *cli)
{
	const char *client = cli->args[cli->arg_count - 1];
	const bool removes = cli_true(cli, "remove");

	if (is_in_cluster(cli))
		return cli_fail(cli,
				"%s: a deny list holds on all nodes; run `fairlead deny` without --local. "
				"For this node alone, use `drop from %.100s` in /etc/fairlead/access.rules",
				cli->program, client);
	return cli_fail(cli,
			"%s: static mode blocks clients by its mesh file; %s \"%.100s\" %s the service's list \"deny\", "
			"and run `%s reload` on each node",
			cli->program, removes ? "remove" : "add", client, removes ? "from" : "to", cli->program);
}

static int read_running(const struct cli *cli, json_t **file, struct overrides *overrides, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" DP_APPLIED_FILE, cli->run_dir);
	if (is_in_cluster(cli))
		return error_set(error, -ENOENT,
				 "this node has no mesh file of its own; run `fairlead %s` on a manager, without --local",
				 cli->command->name);
	if (access(path, F_OK))
		return error_set(error, -ENOENT,
				 "no `fairleadd --static` has applied a file here, and no cluster's daemon answers; start one");
	if (mesh_bounds_load(path, MESH_OF_NODE, file, error) || overrides_restore(cli->run_dir, overrides, error))
		return error->code;
	overrides_export(overrides, *file);
	return 0;
}

static int export(struct cli *cli)
{
	__attribute__((cleanup(overrides_free))) struct overrides overrides = {0};
	AUTO_JSON json_t *file = NULL;
	struct error error = {0};

	if (read_running(cli, &file, &overrides, &error))
		return fail(cli, &error);
	mesh_print(file, stdout);
	if (fflush(stdout) || ferror(stdout))
		return cli_fail(cli, "%s: cannot write the mesh file: %s", cli->program, strerror(errno));
	return 0;
}

static int find_difference(const struct cli *cli, json_t **lines, struct error *error)
{
	__attribute__((cleanup(overrides_free))) struct overrides overrides = {0};
	AUTO_JSON json_t *running = NULL, *file = NULL;
	const char *path = cli_text(cli, "file");
	AUTO_FREE char *text = NULL;
	struct mesh *mesh;
	struct error node;

	if (read_running(cli, &running, &overrides, error) || mesh_bounds_load(path, MESH_OF_NODE, &file, error))
		return error->code;
	if (!cli_true(cli, "dry-run"))
		return error_set(error, -EINVAL,
				 "static mode runs the file that it was started with; "
				 "replace that one and run `fairlead reload`, or add --dry-run");
	if (control_ask(cli->run_dir, (const char *[]){"node"}, 1, &node))
		return error_set(error, node.code, "%s", node.message);
	text = json_dumps(file, JSON_ENCODE_ANY);
	if (!text)
		return error_set(error, -ENOMEM, "out of memory");
	if (mesh_parse(text, strlen(text), path, *node.message ? node.message : NULL, NULL, &mesh, error))
		return error->code;
	overrides_apply(&overrides, mesh);
	mesh_free(mesh);
	overrides_export(&overrides, file);
	*lines = mesh_difference(running, file);
	return 0;
}

static int compare(struct cli *cli)
{
	AUTO_JSON json_t *reply = NULL;
	struct error error = {0};
	json_t *lines = NULL;

	if (find_difference(cli, &lines, &error))
		return fail(cli, &error);
	reply = json_pack("{so s[]}", "changes", lines, "warnings");
	return balancer_print_reply(cli, reply);
}

static const struct flag apply_flags[] = {
    {"file", 'f', &flag_path, "The mesh file, or - for the standard input"},
    {"dry-run", 0, &flag_bool, "Check it and print the difference, but change nothing"},
    {0},
};
static const struct flag drain_flags[] = {
    {"wait", 0, &flag_bool, "Return when it has no open connection"},
    {"timeout", 0, &flag_duration_positive, "The same, but fail after this time"},
    {0},
};

static const struct flag deny_flags[] = {{"remove", 0, &flag_bool, "Remove the entry, and so unblock the client"}, {0}};
static const struct flag pin_flag[] = {{"pin-dir", 0, &flag_path}, {0}};

static const struct command commands[] = {
    {"apply", "-f FILE", "Apply a mesh file to a cluster, or print what it would change", NULL, apply_flags, .on_node = compare,
     .details = "Static mode runs the file that it was started with. There, apply needs --dry-run, and prints\n"
		"what a reload of that file would change.",
     .example = "apply -f mesh.json --dry-run"},
    {"reload", "", "Check static mode's mesh file and apply it", .on_node = reload,
     .details = "It also reads the access rules. A file with an error changes nothing.", .example = "reload"},
    {"export", "", "Print the running configuration as a mesh file", .on_node = export,
     .details = "The file has the changes of drain, enable and weight.", .example = "export > running.json"},
    {"drain", "[SERVICE] SERVER", "Send a server no new connections; its open ones go on", NULL, drain_flags, 1, 2,
     .on_node = override, .details = SERVER_HELP, .example = "drain web 10.99.0.12 --timeout 5m", .also = "server drain"},
    {"enable", "[SERVICE] SERVER", "Send a server new connections again, if its check passes", NULL, NULL, 1, 2,
     .on_node = override, .details = SERVER_HELP, .example = "enable web 10.99.0.12", .also = "server enable"},
    {"weight", "[SERVICE] SERVER N", "Set a server's share of new connections", NULL, NULL, 2, 3, .on_node = override,
     .details = SERVER_HELP, .example = "weight web 10.99.0.12 3", .also = "server weight"},
    {"deny", "[SERVICE] CLIENT", "Block a client on all nodes, also on its open connections", NULL, deny_flags, 1, 2,
     .on_node = deny, .unused = pin_flag,
     .details = "CLIENT is ADDRESS, ADDRESS/LENGTH or FIRST-LAST, or several with commas between them. Without\n"
		"SERVICE it is meant in all present services. `services` shows who is blocked. In static mode,\n"
		"set the key \"deny\" in the mesh file, and reload.",
     .example = "deny web 192.0.2.0/24\ndeny --remove web 192.0.2.0/24"},
    {0},
};

const struct command *const balancer_lists[] = {status_commands, commands, local_view_commands, NULL};
