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
#include "agent/show/local_view.h"
#include "agent/static/mode.h"
#include "control/base/notify.h"
#include "dataplane/version.h"

static const char usage[] = "Usage: fairlead-balancer --static FILE [OPTIONS]\n"
			    "  or:  fairlead-balancer COMMAND [OPTIONS]\n"
			    "\n"
			    "Runs a load balancer from a file, or inspects and changes the one that runs. SIGHUP reloads the\n"
			    "files. SIGTERM stops the daemon, and the data plane keeps forwarding until the command detach.\n"
			    "The live page needs the package fairlead.\n"
			    "\n"
			    "Options of the daemon:\n" STATIC_MODE_OPTIONS "\n"
			    "Commands:\n"
			    "  services          published ports: target, return mode, ring generation and checksum\n"
			    "  backends          backends and servers: state, health, weight, connections, traffic\n"
			    "  addresses         announced addresses: holders, routes and conflicts\n"
			    "  counters          packets by verdict\n"
			    "  flows             open connections\n"
			    "  dataplane show    the active driver and hook, and the self-test\n"
			    "  doctor            test this node, and name what costs speed or safety, with its cure\n"
			    "  usage             used and total capacity of the tables\n"
			    "  trace             explain the forwarding decision for one packet: --src ADDRESS:PORT\n"
			    "                    --dst NODE|ADDRESS:PORT [--udp] [--mid-flow] [--size PAYLOAD]\n"
			    "  watch             packets and their verdicts, live: [--client ADDRESS[/LENGTH]]\n"
			    "                    [--server ADDRESS[:PORT]] [--dropped] [--one-in N] (a power of two)\n"
			    "                    [-w FILE|-] writes pcapng, for tcpdump and Wireshark\n"
			    "  drain [SERVICE] BACKEND     send a backend no new connections: [--wait]\n"
			    "  enable [SERVICE] BACKEND    send it new connections again\n"
			    "  weight [SERVICE] BACKEND N  set its weight\n"
			    "  export            print the running mesh file\n"
			    "  apply -f FILE --dry-run     print what a reload of that file would change\n"
			    "  reload            check the mesh file and apply it\n"
			    "  detach            detach the data plane from this node\n"
			    "\n"
			    "Options of the commands, besides --pin-dir and --run-dir:\n"
			    "      --service NAME    services, backends, flows, watch: show only this service\n"
			    "      --limit N         flows, watch: print at most N entries\n"
			    "      --json            services, backends, counters, flows, dataplane, addresses, doctor:\n"
			    "                        print JSON\n";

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

int main(int argc, char **argv)
{
	static const struct local_view_program program = {.name = "fairlead-balancer", .usage = usage};

	signal(SIGPIPE, SIG_IGN);
	if (balancer_is_command(argc, argv))
		return balancer_main(program.name, argc, argv);
	if (argc == 2 && !strcmp(argv[1], "version"))
		return printf("fairlead-balancer %s\n", build_version) < 0;
	if (argc > 1 && !strcmp(argv[1], "import")) {
		fputs("fairlead-balancer: the package fairlead has `fairlead import`, which runs on any machine\n", stderr);
		return 2;
	}
	if (argc < 2 || has_option(argv, "--help")) {
		fputs(usage, argc < 2 ? stderr : stdout);
		return argc < 2 ? 2 : 0;
	}
	if (!has_option(argv, "--static"))
		return local_view_run(&program, argc, argv);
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
