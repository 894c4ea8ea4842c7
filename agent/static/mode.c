// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/mode.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "agent/metrics/server.h"
#include "agent/static/daemon.h"
#include "agent/static/running.h"
#include "control/base/log.h"
#include "dataplane/connection_log.h"
#include "dataplane/log.h"
#include "dataplane/version.h"

static const char usage[] =
    "Usage: fairleadd --static FILE [--node NAME] [--uplink INTERFACE]\n"
    "\n"
    "Runs a load balancer from a file. SIGHUP reloads the files. SIGTERM stops the daemon, and the\n"
    "data plane keeps forwarding until `fairlead detach`.\n"
    "\n"
    STATIC_MODE_OPTIONS;

static const struct dataplane_ops *dataplane_named(const char *name)
{
	static const struct dataplane_ops *const all[] = {&dataplane_xdp, &dataplane_dpdk};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (!strcmp(all[i]->name, name))
			return all[i];
	return NULL;
}

/* Cuts text into words; false if they are too many. */
static bool split(char *text, char **words)
{
	int n = 0;

	for (char *word = strtok(text, " "); word; word = strtok(NULL, " ")) {
		if (n == DPDK_ARGUMENTS_MAX)
			return false;
		words[n++] = word;
	}
	words[n] = NULL;
	return true;
}

struct live_page {
	const struct static_page_ops *ops;
	const struct static_page_options *options;
	struct static_page *open; /* NULL: not yet */
};

static int open_page(void *context, struct error *error)
{
	struct live_page *page = context;

	return page->ops->start(page->options, &page->open, error);
}

static void log_line(bool is_warning, const char *line)
{
	static_log("%s%s", is_warning ? "warning: " : "", line);
}

/* The page starts first, so that a busy port changes nothing. */
static int run(const struct static_options *d, const struct static_page_options *options, const struct static_page_ops *ops)
{
	struct binder binder = {.may_wait = d->await_network, .log = log_line};
	struct live_page page = {.ops = ops, .options = options};
	const bool has_page = options->address || options->token_file;
	struct error error = {0};
	int status;

	if (has_page && ops->check(options, &error)) {
		static_log_error("%s", error.message);
		return 2;
	}
	if (!d->check) {
		log_open(SEVERITY_INFO);
		dp_log_set_default(log_take_line);
	}
	if (has_page && !d->check && binder_open(&binder, (struct binder_listener){"--page-addr", open_page, &page}, &error)) {
		static_log_error("%s", error.message);
		return 1;
	}
	status = static_daemon_run(d, &binder);
	if (page.open)
		ops->stop(page.open);
	return status;
}

int static_mode_main(int argc, char **argv, const struct static_page_ops *page_ops)
{
	static const struct option options[] = {
	    {"static", required_argument, NULL, 's'},
	    {"node", required_argument, NULL, 'n'},
	    {"uplink", required_argument, NULL, 'u'},
	    {"pin-dir", required_argument, NULL, 'p'},
	    {"run-dir", required_argument, NULL, 'r'},
	    {"state-dir", required_argument, NULL, 'S'},
	    {"check", no_argument, NULL, 'c'},
	    {"await-network", no_argument, NULL, 'w'},
	    {"no-probes", no_argument, NULL, 'N'},
	    {"socket-cgroup", required_argument, NULL, 'g'},
	    {"dataplane", required_argument, NULL, 'd'},
	    {"dpdk", required_argument, NULL, 'k'},
	    {"uplink-mode", required_argument, NULL, 'm'},
	    {"access-rules", required_argument, NULL, 'a'},
	    {"connection-log", required_argument, NULL, 'L'},
	    {"metrics-addr", required_argument, NULL, 'M'},
	    {"page-addr", required_argument, NULL, 'P'},
	    {"page-token-file", required_argument, NULL, 'T'},
	    {"version", no_argument, NULL, 'v'},
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	struct static_options d = {.run_dir = DP_RUN_DIR, .cgroup = "", .ops = &dataplane_xdp};
	struct static_page_options page = {0};
	struct metrics_address address;
	struct error error = {0};
	const char *state_dir = NULL;
	char own_state_dir[PATH_MAX];
	int option;

	setlinebuf(stderr);
	while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (option) {
		case 's':
			d.file = optarg;
			break;
		case 'n':
			d.node = optarg;
			break;
		case 'u':
			d.uplink = optarg;
			break;
		case 'p':
			d.pin_dir = optarg;
			break;
		case 'r':
			d.run_dir = optarg;
			break;
		case 'S':
			state_dir = optarg;
			break;
		case 'g':
			d.cgroup = optarg;
			break;
		case 'a':
			d.access_rules = optarg;
			break;
		case 'L':
			d.connection_log = optarg;
			if (dp_log_check_destination(optarg, &error)) {
				static_log_error("--connection-log: %s", error.message);
				return 2;
			}
			break;
		case 'M':
			d.metrics_address = optarg;
			if (metrics_address_parse(optarg, &address, &error)) {
				static_log_error("%s", error.message);
				return 2;
			}
			break;
		case 'P':
			page.address = optarg;
			break;
		case 'T':
			page.token_file = optarg;
			break;
		case 'c':
			d.check = true;
			break;
		case 'w':
			d.await_network = true;
			break;
		case 'N':
			d.no_probes = true;
			break;
		case 'd':
			d.ops = dataplane_named(optarg);
			if (!d.ops) {
				static_log_error("--dataplane %s: xdp and dpdk are known", optarg);
				return 2;
			}
			break;
		case 'm':
			if (!dp_uplink_mode_parse(optarg, &d.uplink_mode)) {
				static_log_error("--uplink-mode %s: auto, xdp and tc are known", optarg);
				return 2;
			}
			break;
		case 'k':
			if (!split(optarg, d.dpdk_arguments)) {
				static_log_error("--dpdk: more than %d arguments", DPDK_ARGUMENTS_MAX);
				return 2;
			}
			break;
		case 'v':
			printf("%s %s\n", program_invocation_short_name, build_version);
			return 0;
		case 'h':
			fputs(usage, stdout);
			return 0;
		default:
			fprintf(stderr, "See '%s --help'.\n", program_invocation_short_name);
			return 2;
		}
	}
	if (!d.file || optind < argc) {
		static_log_error("%s\nSee '%s --help'.", d.file ? "too many arguments" : "--static FILE is required",
				 program_invocation_short_name);
		return 2;
	}
	if ((page.address || page.token_file) && !page_ops) {
		static_log_error(
		    "the live page needs the package fairlead; install it, or leave out --page-addr and --page-token-file");
		return 2;
	}
	if (d.dpdk_arguments[0] && d.ops == &dataplane_xdp)
		static_log("warning: --dpdk has no effect without --dataplane dpdk");
	/* Daemons with run directories of their own must not share one state. */
	if (!state_dir && !strcmp(d.run_dir, DP_RUN_DIR))
		state_dir = STATIC_STATE_DIR;
	if (state_dir && !d.check) {
		snprintf(own_state_dir, sizeof(own_state_dir), "%s/static", state_dir);
		d.state_dir = own_state_dir;
	}
	page.pin_dir = d.pin_dir;
	page.run_dir = d.run_dir;
	return run(&d, &page, page_ops);
}
