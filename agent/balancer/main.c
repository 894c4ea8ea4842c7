// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead-balancer`: static mode and its commands in one small program. */
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/balancer/commands.h"
#include "agent/command/help.h"
#include "agent/command/line.h"
#include "agent/static/mode.h"
#include "control/base/notify.h"
#include "dataplane/version.h"

#define PROGRAM "fairlead-balancer"

static const char usage[] = "Usage: fairlead-balancer --static FILE [OPTIONS]\n"
			    "  or:  fairlead-balancer COMMAND [OPTIONS]\n"
			    "\n"
			    "Runs a load balancer from a file, or inspects and changes the one that runs. SIGHUP reloads the\n"
			    "files. SIGTERM stops the daemon, and the data plane keeps forwarding until the command detach.\n"
			    "The live page needs the package fairlead. 'fairlead-balancer COMMAND --help' has a command's\n"
			    "options and an example.\n"
			    "\n"
			    "Options of the daemon:\n" STATIC_MODE_OPTIONS "\n";

static bool has_option(char **argv, const char *name)
{
	const size_t length = strlen(name);

	while (*argv && *++argv)
		if (!strncmp(*argv, name, length) && (!(*argv)[length] || (*argv)[length] == '='))
			return true;
	return false;
}

/* The live page is part of fairleadd, which takes the same options. Returns if it is not installed. */
static void become_fairleadd(char **argv)
{
	static const char *const places[] = {"fairleadd", "../daemon/fairleadd" /* a build directory */};
	static char name[] = "fairleadd";
	char self[PATH_MAX] = "", path[PATH_MAX + 32], *own = argv[0];

	if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0)
		return;
	*strrchr(self, '/') = 0;
	argv[0] = name;
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", self, places[i]);
		execv(path, argv);
	}
	argv[0] = own;
}

static int print_help(const struct command_table *table, FILE *out)
{
	fputs(usage, out);
	help_table(table, out);
	return out == stdout ? 0 : EXIT_USAGE;
}

/* The command may stand anywhere among the words. */
static int help(const struct command_table *table, int argc, char **argv)
{
	const struct command *command = command_table_take(table, &argc, argv);

	if (!command)
		return print_help(table, stdout);
	help_command(PROGRAM, command, stdout);
	return 0;
}

/* Returns the exit status. */
static int run_command(int argc, char **argv)
{
	static struct command_table table;

	command_table_make(&table, balancer_lists, NULL);
	if (argc < 2)
		return print_help(&table, stderr);
	if (!strcmp(argv[1], "help"))
		return help(&table, argc - 2, argv + 2);
	if (has_option(argv, "--help") || has_option(argv, "-h"))
		return help(&table, argc - 1, argv + 1);
	if (argc == 2 && !strcmp(argv[1], "version"))
		return printf(PROGRAM " %s\n", build_version) < 0;
	if (!strcmp(argv[1], "import")) {
		fputs(PROGRAM ": the package fairlead has `fairlead import`, which runs on any machine\n", stderr);
		return EXIT_USAGE;
	}
	if (argc > 2 && !strcmp(argv[1], "server") && (!strcmp(argv[2], "add") || !strcmp(argv[2], "rm"))) {
		fputs(PROGRAM ": static mode has its servers in its file; edit that and run `" PROGRAM " reload`\n", stderr);
		return EXIT_USAGE;
	}
	return line_main(PROGRAM, &table, argc - 1, argv + 1);
}

int main(int argc, char **argv)
{
	signal(SIGPIPE, SIG_IGN);
	if (!has_option(argv, "--static") || has_option(argv, "--help"))
		return run_command(argc, argv);
	if (has_option(argv, "--page-addr"))
		become_fairleadd(argv);
	umask(022);
	notify_open(); /* not earlier: fairleadd needs the environment that this clears */
	/* malloc_trim cannot return the end of another thread's arena. */
	mallopt(M_ARENA_MAX, 1);
	/* Left to itself, glibc raises this after libbpf's large blocks, and then keeps megabytes of free heap. */
	mallopt(M_TRIM_THRESHOLD, 128 << 10);
	return static_mode_main(argc, argv, NULL);
}
