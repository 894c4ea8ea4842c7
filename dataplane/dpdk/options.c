// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/options.h"

#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/dataplane.h"
#include "dataplane/dpdk/devargs.h"
#include "dataplane/version.h"

enum { MEMORY_MIB_MAX = 1 << 20, IDLE_US_MAX = 999999 };

static const char usage[] = "Usage: fairlead-dpdk --uplink INTERFACE [options]\n"
			    "\n"
			    "Takes published traffic in by DPDK, beside the kernel (fairleadd --dataplane dpdk starts "
			    "it).\n"
			    "\n"
			    "      --uplink NAME     interface towards clients and nodes\n"
			    "      --cores LIST      CPUs that forward: 1,3 (one on the card's NUMA node); they share the "
			    "queues\n"
			    "      --queues N        of the device (AF_XDP: all that the uplink has; else one for each "
			    "core).\n"
			    "                        Where cores are more than queues, some receive for the others\n"
			    "      --device ARGS     a dedicated device instead of AF_XDP on the uplink: a PCI address or "
			    "a\n"
			    "                        virtual device, each with its arguments: 0000:01:00.0,key=value\n"
			    "      --kernel ARGS     with --device: the device that exchanges all other traffic with the\n"
			    "                        kernel: net_tap0. Its interface is the --uplink, which gets the\n"
			    "                        device's MAC address and gives the device its MTU\n"
			    "      --copy            AF_XDP copies frames, so that a start restarts no queue of the NIC\n"
			    "      --huge            hugepages (without: ordinary memory)\n"
			    "      --memory MIB      memory for frames (as much as the queues need)\n"
			    "      --idle USECONDS   an lcore without frames sleeps so long (0: it never sleeps)\n"
			    "      --eal ARGS        more arguments for EAL, separated by spaces\n"
			    "      --pin-dir DIR     where the data plane is pinned (" DP_PIN_DIR ")\n"
			    "      --run-dir DIR     where its state is kept (/run/fairlead)\n"
			    "      --version, --help\n";

int complain(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	fputs("fairlead-dpdk: ", stderr);
	vfprintf(stderr, format, args);
	fputc('\n', stderr);
	va_end(args);
	return -1;
}

static int parse_number(const char *option, const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
	char *end;
	const unsigned long number = strtoul(text, &end, 10);

	if (*text < '0' || *text > '9' || *end || number < min || number > max)
		return complain("%s %s: not a number from %u to %u", option, text, min, max);
	*out = (uint32_t)number;
	return 0;
}

static int check(const struct dpdk_options *o)
{
	char iface[DEVARGS_NAME_MAX];

	if (!o->uplink)
		return complain("--uplink INTERFACE is required");
	if (o->kernel && !o->device)
		return complain("--kernel goes with --device; AF_XDP leaves the rest to the kernel by itself");
	if (o->copy && o->device)
		return complain("--copy is for AF_XDP on the uplink, and does not go with --device");
	if (o->kernel && devargs_is_pci(o->kernel))
		return complain("--kernel %s: not a virtual device; use net_tap0", o->kernel);
	if (o->kernel && devargs_value(o->kernel, "iface", iface) && strcmp(iface, o->uplink))
		return complain("--kernel has iface=%s, but the uplink is %s; give the daemon "
				"--uplink %s",
				iface, o->uplink, iface);
	return 0;
}

static int set(struct dpdk_options *o, int option, const char *value)
{
	switch (option) {
	case 'u':
		o->uplink = value;
		return 0;
	case 'c':
		o->cores = value;
		return 0;
	case 'd':
		o->device = value;
		return 0;
	case 'k':
		o->kernel = value;
		return 0;
	case 'e':
		o->eal = value;
		return 0;
	case 'p':
		o->pin_dir = value;
		return 0;
	case 'r':
		o->run_dir = value;
		return 0;
	case 'H':
		o->huge = true;
		return 0;
	case 'C':
		o->copy = true;
		return 0;
	case 'q':
		return parse_number("--queues", value, 1, UINT16_MAX, &o->queues);
	case 'm':
		return parse_number("--memory", value, 1, MEMORY_MIB_MAX, &o->memory_mib);
	default:
		return parse_number("--idle", value, 0, IDLE_US_MAX, &o->idle_us);
	}
}

int options_parse(int argc, char **argv, struct dpdk_options *out)
{
	static const struct option options[] = {
	    {"uplink", required_argument, NULL, 'u'},
	    {"cores", required_argument, NULL, 'c'},
	    {"device", required_argument, NULL, 'd'},
	    {"huge", no_argument, NULL, 'H'},
	    {"memory", required_argument, NULL, 'm'},
	    {"idle", required_argument, NULL, 'i'},
	    {"kernel", required_argument, NULL, 'k'},
	    {"queues", required_argument, NULL, 'q'},
	    {"eal", required_argument, NULL, 'e'},
	    {"pin-dir", required_argument, NULL, 'p'},
	    {"run-dir", required_argument, NULL, 'r'},
	    {"version", no_argument, NULL, 'v'},
	    {"help", no_argument, NULL, 'h'},
	    {"copy", no_argument, NULL, 'C'},
	    {0},
	};
	struct dpdk_options o = {.pin_dir = DP_PIN_DIR, .run_dir = DP_RUN_DIR};
	int option, err = 0;

	/* "+" keeps the order of argv, which the daemon compares; ":" leaves the messages to us. */
	while (!err && (option = getopt_long(argc, argv, "+:", options, NULL)) != -1) {
		if (option == 'v' || option == 'h') {
			if (option == 'v')
				printf("fairlead-dpdk %s\n", build_version);
			else
				fputs(usage, stdout);
			return 0;
		}
		if (option == '?' || option == ':')
			err = complain("%s: %s. See 'fairlead-dpdk --help'.", argv[optind - 1],
				       option == '?' ? "unknown option" : "the value is missing");
		else
			err = set(&o, option, optarg);
	}
	if (!err && optind < argc)
		err = complain("too many arguments: %s", argv[optind]);
	if (err || check(&o))
		return 2;
	*out = o;
	return OPTIONS_RUN;
}
