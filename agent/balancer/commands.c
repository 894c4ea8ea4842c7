// SPDX-License-Identifier: BSD-2-Clause
#include "agent/balancer/commands.h"

#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "agent/static/control.h"
#include "agent/static/difference.h"
#include "agent/static/mesh_file.h"
#include "agent/supervisor/overrides.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/duration.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"

#define BACKEND_HELP                                                                                         \
	"\nBACKEND is its ADDRESS or name, maybe with :PORT. Without SERVICE it is meant in all services.\n" \
	"The change applies to this node. It lasts until a reboot, or until the mesh file changes the\n"     \
	"same key.\n"

enum { POLL_US = 250000 };

struct call {
	const char *run_dir, *file;
	const char **words;
	size_t count;
	bool waits, is_dry_run;
	int64_t timeout_ns;
};

int balancer_read_file(const char *path, json_t **file, struct error *error)
{
	AUTO_FREE char *bytes = NULL;
	size_t length = 0;

	if (!path || !*path)
		return error_set(error, -EINVAL, "name the mesh file with -f FILE");
	return json_file_read(strcmp(path, "-") ? path : "/dev/stdin", MESH_FILE_BYTES_MAX, &bytes, &length, error)
		   ?: json_file_parse(bytes, length, json_file_name(path).text, file, error);
}

void balancer_print_changes(const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines); i++)
		puts(json_string_value(json_array_get(lines, i)) ?: "");
	if (!json_array_size(lines))
		puts("no difference");
	fflush(stdout);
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

static int count_connections(void *context, uint64_t *open, struct error *error)
{
	const struct call *call = context;
	const int err = control_ask(call->run_dir, call->words, call->count, error);

	*open = strtoull(error->message, NULL, 10);
	return err;
}

static int ask(struct call *call, struct error *error)
{
	if (control_ask(call->run_dir, call->words, call->count, error))
		return error->code;
	puts(error->message);
	fflush(stdout);
	call->words[0] = "connections";
	return call->waits ? balancer_await_idle(count_connections, call, call->timeout_ns, error) : 0;
}

static int read_running(const char *run_dir, json_t **file, struct overrides *overrides, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" DP_APPLIED_FILE, run_dir);
	if (access(path, F_OK))
		return error_set(error, -ENOENT,
				 "no `fairleadd --static` has applied a file here, and no cluster's daemon answers; start one");
	if (balancer_read_file(path, file, error) || overrides_restore(run_dir, overrides, error))
		return error->code;
	overrides_export(overrides, *file);
	return 0;
}

static int export(struct call *call, struct error *error)
{
	__attribute__((cleanup(overrides_free))) struct overrides overrides = {0};
	AUTO_JSON json_t *file = NULL;

	if (read_running(call->run_dir, &file, &overrides, error))
		return error->code;
	mesh_print(file, stdout);
	return fflush(stdout) || ferror(stdout) ? error_set(error, -EIO, "cannot write the mesh file: %s", strerror(errno)) : 0;
}

static int compare(struct call *call, struct error *error)
{
	__attribute__((cleanup(overrides_free))) struct overrides overrides = {0};
	AUTO_JSON json_t *running = NULL, *file = NULL, *lines = NULL;
	AUTO_FREE char *text = NULL;
	struct mesh *mesh;
	struct error node;

	if (read_running(call->run_dir, &running, &overrides, error) || balancer_read_file(call->file, &file, error))
		return error->code;
	if (!call->is_dry_run)
		return error_set(error, -EINVAL,
				 "static mode runs the file that it was started with; "
				 "replace that one and run `fairlead reload`, or add --dry-run");
	if (control_ask(call->run_dir, (const char *[]){"node"}, 1, &node))
		return error_set(error, node.code, "%s", node.message);
	text = json_dumps(file, JSON_ENCODE_ANY);
	if (mesh_parse(text ?: "", strlen(text ?: ""), call->file, *node.message ? node.message : NULL, NULL, &mesh, error))
		return error->code;
	overrides_apply(&overrides, mesh);
	mesh_free(mesh);
	overrides_export(&overrides, file);
	lines = mesh_difference(running, file);
	balancer_print_changes(lines);
	return 0;
}

static const struct command {
	const char *name, *arguments, *options; /* the last: their letters */
	int least, most;
	int (*run)(struct call *call, struct error *error);
	const char *help;
} commands[] = {
    {"drain", " [SERVICE] BACKEND [--wait] [--timeout TIME]", "lwt", 1, 2, ask,
     "Sends no new connections to a backend. Open ones continue; --wait returns when they have ended.\n" BACKEND_HELP},
    {"enable", " [SERVICE] BACKEND", "l", 1, 2, ask,
     "Lets a backend take new connections, if its health check passes.\n" BACKEND_HELP},
    {"weight", " [SERVICE] BACKEND N", "l", 2, 3, ask, "Sets a backend's weight.\n" BACKEND_HELP},
    {"reload", "", "", 0, 0, ask, "Checks the mesh file and applies it. A file with an error changes nothing.\n"},
    {"export", "", "", 0, 0, export, "Prints the running mesh file, with the changes of drain, enable and weight.\n"},
    {"apply", " -f FILE --dry-run", "fd", 0, 0, compare,
     "Prints what a reload of that file would change. In a cluster, it applies the file to all nodes.\n"},
};

/* The options may stand before the command. */
static const struct command *find(int argc, char **argv)
{
	int at = 1;

	while (at < argc && (!strncmp(argv[at], "--run-dir", 9) || !strncmp(argv[at], "--pin-dir", 9)))
		at += strchr(argv[at], '=') ? 1 : 2;
	for (size_t i = 0; at < argc && i < sizeof(commands) / sizeof(commands[0]); i++)
		if (!strcmp(argv[at], commands[i].name))
			return &commands[i];
	return NULL;
}

bool balancer_is_command(int argc, char **argv)
{
	return find(argc, argv);
}

int balancer_main(const char *program, int argc, char **argv)
{
	static const struct option options[] = {
	    {"run-dir", required_argument, NULL, 'r'},
	    {"pin-dir", required_argument, NULL, 'p'}, /* unused, but scripts give every command both */
	    {"local", no_argument, NULL, 'l'},
	    {"wait", no_argument, NULL, 'w'},
	    {"timeout", required_argument, NULL, 't'},
	    {"file", required_argument, NULL, 'f'},
	    {"dry-run", no_argument, NULL, 'd'},
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	const struct command *command = find(argc, argv);
	struct call call = {.run_dir = DP_RUN_DIR};
	struct error error = {0};
	char director[PATH_MAX];
	bool is_local = false;
	int option;

	while ((option = getopt_long(argc, argv, "f:", options, NULL)) == 'r' || option == 'p' ||
	       (option > 0 && strchr(command->options, option))) {
		call.run_dir = option == 'r' ? optarg : call.run_dir;
		call.file = option == 'f' ? optarg : call.file;
		call.waits |= option == 'w' || option == 't';
		call.is_dry_run |= option == 'd';
		is_local |= option == 'l';
		if (option == 't' && duration_parse(optarg, &call.timeout_ns, &error))
			break;
	}
	if (option != -1 || argc - optind <= command->least || argc - optind > 1 + command->most) {
		fprintf(option == 'h' ? stdout : stderr, "Usage: %s %s%s [--run-dir DIR]\n\n%s", program, command->name,
			command->arguments, command->help);
		return option == 'h' ? 0 : 2;
	}
	snprintf(director, sizeof(director), "%s/" DP_DIRECTOR_DIR, call.run_dir);
	call.run_dir = is_local && control_is_listening(director) ? director : call.run_dir;
	call.words = (const char **)argv + optind;
	call.count = (size_t)(argc - optind);
	if (call.run_dir == director && call.waits)
		error_set(&error, -EINVAL,
			  "--local cannot wait, because other nodes still send connections; see ACTIVE in: fairlead backends");
	else if (!command->run(&call, &error))
		return 0;
	fprintf(stderr, "%s: %s\n", program, error.message);
	return 1;
}
