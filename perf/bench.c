// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/version.h"
#include "perf/bench_load.h"
#include "perf/bench_packet.h"
#include "perf/bench_paths.h"
#include "perf/bench_ring.h"
#include "perf/connections/command.h"

/* Runs the program at this path from our own directory. Returns only if it fails, with errno set. */
static void run_beside(const char *relative, char **argv)
{
	char path[PATH_MAX] = "";

	if (readlink("/proc/self/exe", path, sizeof(path) - strlen(relative) - 1) <= 0)
		return;
	strcpy(strrchr(path, '/') + 1, relative);
	execv(path, argv - 1);
}

static int bench_dpdk(int argc, char **argv)
{
	(void)argc;
	run_beside("fairlead-bench-dpdk", argv);
	fprintf(stderr, "fairlead-bench %s: fairlead-bench-dpdk: %s; build with libdpdk-dev\n", argv[0],
		strerror(errno));
	return 1;
}

static int bench_connections(int argc, char **argv)
{
	const int status = connections_command(argc, argv, NULL);

	return status == CONNECTIONS_NEED_DPDK ? bench_dpdk(argc, argv) : status;
}

/* These commands build hosts from namespaces, with the lab's Python. */
static int bench_lab(int argc, char **argv)
{
	(void)argc;
	run_beside("fairlead-bench-lab", argv); /* a build directory */
	run_beside(FL_BENCH_LIBEXEC "/fairlead-bench-lab", argv);
	fprintf(stderr, "fairlead-bench %s: fairlead-bench-lab: %s; reinstall fairlead-bench\n", argv[0],
		strerror(errno));
	return 1;
}

static const struct {
	const char *name, *help;
	int (*run)(int argc, char **argv);
} commands[] = {
    {"connections", "CPU time of whole connections in steady state, in Fairlead or any balancer (root)", bench_connections},
    {"links", "the same over veths: Fairlead, plain routing, nftables and IPVS (root)", bench_lab},
    {"packet", "time per packet in the XDP program, compared with baselines (root)", bench_packet},
    {"cycles", "cycles per packet in the DPDK forwarder, compared with a baseline", bench_dpdk},
    {"pktgen", "a packet generator, for any load balancer", bench_dpdk},
    {"cluster", "latency of cluster operations (root)", bench_lab},
    {"overlay", "TCP on an overlay network, compared with a model of Docker's (root)", bench_lab},
    {"dns", "cost of a DNS query to 127.0.0.11, compared with other DNS servers (root)", bench_lab},
    {"balancers", "compare Fairlead in XDP and DPDK, nftables, HAProxy and nginx (root)", bench_lab},
    {"servers", "fullnat to ordinary servers, compared with nftables and HAProxy (root)", bench_lab},
    {"all", "balancers, whole paths, packet, overlay and dns in one report (root)", bench_lab},
    {"compare", "list the regressions between two reports", bench_lab},
    {"versus", "compare the time per packet or connection of two builds, with confidence intervals (root)", bench_lab},
    {"load", "HTTP, HTTPS, TCP and UDP load on any servers or load balancers", bench_load},
    {"ring", "time to build and rebuild a ring", bench_ring},
};
enum { COMMANDS = sizeof(commands) / sizeof(*commands) };

static void usage(FILE *to)
{
	fprintf(to, "usage: fairlead-bench COMMAND [options]\n\n");
	for (int i = 0; i < COMMANDS; i++)
		fprintf(to, "  %-12s %s\n", commands[i].name, commands[i].help);
}

int main(int argc, char **argv)
{
	if (argc > 1 && (!strcmp(argv[1], "--help") || !strcmp(argv[1], "-h"))) {
		usage(stdout);
		return 0;
	}
	if (argc > 1 && !strcmp(argv[1], "--version")) {
		printf("fairlead-bench %s\n", build_version);
		return 0;
	}
	for (int i = 0; argc > 1 && i < COMMANDS; i++)
		if (!strcmp(argv[1], commands[i].name))
			return commands[i].run(argc - 1, argv + 1);
	usage(stderr);
	return 2;
}
