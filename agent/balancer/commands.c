// SPDX-License-Identifier: BSD-2-Clause
#include "agent/balancer/commands.h"

#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "agent/static/control.h"
#include "dataplane/dataplane.h"

#define BACKEND_HELP                                                                                     \
	"\nBACKEND is its ADDRESS, or ADDRESS:PORT. The change applies to this node. It lasts until a\n" \
	"reboot, or until the mesh file changes the same key.\n"

static const struct command {
	const char *name, *arguments;
	int argument_count;
	const char *help;
} commands[] = {
    {"drain", " SERVICE BACKEND", 2, "Sends no new connections to a backend. Open ones continue.\n" BACKEND_HELP},
    {"enable", " SERVICE BACKEND", 2, "Lets a backend take new connections, if its health check passes.\n" BACKEND_HELP},
    {"weight", " SERVICE BACKEND N", 3, "Sets a backend's weight.\n" BACKEND_HELP},
    {"reload", "", 0, "Checks the mesh file and applies it. A file with an error changes nothing.\n"},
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

static void print_usage(FILE *to, const char *program, const struct command *command)
{
	fprintf(to, "Usage: %s %s%s [--run-dir DIR]\n\n%s", program, command->name, command->arguments, command->help);
}

int balancer_main(const char *program, int argc, char **argv)
{
	static const struct option options[] = {
	    {"run-dir", required_argument, NULL, 'r'},
	    {"pin-dir", required_argument, NULL, 'p'}, /* unused, but scripts give every command both */
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	const struct command *command = find(argc, argv);
	const char *run_dir = DP_RUN_DIR;
	struct error reply = {0};
	int option;

	while ((option = getopt_long(argc, argv, "", options, NULL)) == 'r' || option == 'p')
		if (option == 'r')
			run_dir = optarg;
	if (option != -1 || argc - optind != 1 + command->argument_count) {
		print_usage(option == 'h' ? stdout : stderr, program, command);
		return option == 'h' ? 0 : 2;
	}
	if (control_ask(run_dir, (const char *const *)argv + optind, (size_t)(argc - optind), &reply)) {
		fprintf(stderr, "%s: %s\n", program, reply.message);
		return 1;
	}
	puts(reply.message);
	return 0;
}
