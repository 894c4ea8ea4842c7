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

/* Returns the exit status. argv begins after the program's name. */
static int run_command(int argc, char **argv)
{
	static struct command_table table;
	const char *word;
	int first;

	command_table_make(&table, balancer_lists, NULL);
	first = command_table_first_word(&table, argc, argv);
	word = first < argc ? argv[first] : "";
	if (!argc || !strcmp(argv[0], "--help") || !strcmp(argv[0], "-h") || !strcmp(argv[0], "help")) {
		fputs(usage, argc ? stdout : stderr);
		help_table(&table, argc ? stdout : stderr);
		return argc ? 0 : EXIT_USAGE;
	}
	if (argc == 1 && !strcmp(word, "version"))
		return printf("fairlead-balancer %s\n", build_version) < 0;
	if (!strcmp(word, "import")) {
		fputs("fairlead-balancer: the package fairlead has `fairlead import`, which runs on any machine\n", stderr);
		return EXIT_USAGE;
	}
	return line_main("fairlead-balancer", &table, argc, argv);
}

int main(int argc, char **argv)
{
	static char help[] = "--help";

	signal(SIGPIPE, SIG_IGN);
	if (!has_option(argv, "--static"))
		return run_command(argc - 1, argv + 1);
	if (has_option(argv, help))
		return run_command(1, (char *[]){help, NULL});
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
