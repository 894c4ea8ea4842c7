// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "perf/bench_load.h"
#include "perf/bench_packet.h"
#include "perf/bench_ring.h"
#include "perf/bench_version.h"

/* Runs a program of its own that lies beside this one, with this one's name and `ending`. */
static int run_beside(const char *ending, char **argv, const char *missing)
{
	char path[PATH_MAX] = "";
	const ssize_t length = readlink("/proc/self/exe", path, sizeof(path) - strlen(ending) - 1);

	if (length > 0) {
		strcpy(path + length, ending);
		execv(path, argv - 1);
	}
	fprintf(stderr, "fairlead-bench: %s: %s; %s\n", path, strerror(errno), missing);
	return 1;
}

/* Not every machine has DPDK. */
static int bench_dpdk(int argc, char **argv)
{
	(void)argc;
	return run_beside("-dpdk", argv, "it is built only if libdpdk is installed");
}

/* Hosts out of namespaces are made by the lab, in Python. */
static int bench_lab(int argc, char **argv)
{
	(void)argc;
	return run_beside("-lab", argv, "it needs a build directory and the sources");
}

static const struct {
	const char *name, *help;
	int (*run)(int argc, char **argv);
} commands[] = {
    {"packet", "time per packet in the XDP program, compared with baselines (root)", bench_packet},
    {"cycles", "cycles per packet in the DPDK forwarder, compared with a baseline", bench_dpdk},
    {"pktgen", "a packet generator, for any load balancer", bench_dpdk},
    {"cluster", "latency of cluster operations, compared with Docker Swarm (root)", bench_lab},
    {"overlay", "TCP on an overlay network, compared with Docker's bridge and VXLAN (root)", bench_lab},
    {"dns", "cost of a DNS query to 127.0.0.11, compared with other DNS servers (root)", bench_lab},
    {"balancers", "new connections and requests through HAProxy, nginx and Fairlead (root)",
     bench_lab},
    {"servers", "fullnat to ordinary servers, compared with nftables and HAProxy (root)", bench_lab},
    {"all", "run these and the end-to-end benchmarks; write an HTML report (root)", bench_lab},
    {"compare", "list the regressions between two reports", bench_lab},
    {"load", "HTTP, HTTPS, TCP and UDP load on any servers or load balancers", bench_load},
    {"ring", "time to build and rebuild a ring", bench_ring},
};
enum { COMMANDS = sizeof(commands) / sizeof(*commands) };

static void usage(FILE *to)
{
	fprintf(to, "usage: fairlead-bench COMMAND [options]\n\n");
	for (int i = 0; i < COMMANDS; i++)
		fprintf(to, "  %-9s %s\n", commands[i].name, commands[i].help);
}

int main(int argc, char **argv)
{
	if (argc > 1 && (!strcmp(argv[1], "--help") || !strcmp(argv[1], "-h"))) {
		usage(stdout);
		return 0;
	}
	if (argc > 1 && !strcmp(argv[1], "--version")) {
		printf("fairlead-bench %s\n", bench_version);
		return 0;
	}
	for (int i = 0; argc > 1 && i < COMMANDS; i++)
		if (!strcmp(argv[1], commands[i].name))
			return commands[i].run(argc - 1, argv + 1);
	usage(stderr);
	return 2;
}
