/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_MODE_H
#define FL_AGENT_STATIC_MODE_H
#include "agent/network/access_file.h"
#include "dataplane/dataplane.h"
#include "lbtables/error.h"

#define STATIC_STATE_DIR "/var/lib/fairlead"

#define STATIC_MODE_OPTIONS                                                                              \
	"      --static FILE     mesh file: nodes, services, backends (docs/mesh-file.md)\n"             \
	"      --node NAME       name of this node; overrides the file's \"node\"\n"                     \
	"      --uplink NAME     interface towards clients and nodes; overrides the file's \"uplink\"\n" \
	"                        (default: the interface of the default route)\n"                        \
	"      --uplink-mode MODE  hook on the uplink: xdp, tc, or auto to choose by the NIC\n"          \
	"                        (default: auto)\n"                                                      \
	"      --dataplane NAME  xdp, or dpdk: fairlead-dpdk also forwards packets to other nodes\n"     \
	"                        (default: xdp)\n"                                                       \
	"      --dpdk ARGS       arguments for fairlead-dpdk, e.g. \"--cores 2,3 --huge\"\n"             \
	"      --access-rules FILE  access rules for published ports (default: " ACCESS_FILE ")\n"       \
	"      --connection-log FILE  for the services with \"log\": a full path, or journal\n"          \
	"                        (default: journal)\n"                                                   \
	"      --metrics-addr HOST:PORT  listen address of /metrics for Prometheus (default: off)\n"     \
	"      --page-addr HOST:PORT  listen address of the live page (default: off)\n"                  \
	"      --page-token-file FILE  file with the access token of the live page\n"                    \
	"      --no-probes       do not probe the ways to the servers; checks and doctor still do\n"     \
	"      --check           validate the file and exit\n"                                           \
	"      --await-network   start although routes or addresses that the file needs are missing\n"   \
	"      --pin-dir DIR     directory of the pinned BPF objects (default: " DP_PIN_DIR ")\n"        \
	"      --socket-cgroup DIR  cgroup v2 in which processes reach published ports at localhost\n"   \
	"                        (default: the root)\n"                                                  \
	"      --run-dir DIR     directory for a copy of the applied file, which fairlead reads\n"       \
	"                        (default: /run/fairlead)\n"                                             \
	"      --state-dir DIR   directory for what outlives a boot: overrides, servers of names\n"      \
	"                        (default: " STATIC_STATE_DIR ", but none with another --run-dir)\n"     \
	"      --version, --help\n"

struct static_page_options {
	const char *address, *token_file; /* NULL: not given */
	const char *pin_dir, *run_dir;
};

/* The live page, which lies above this folder. The first two return 0 or a negative errno. */
struct static_page;
struct static_page_ops {
	int (*check)(const struct static_page_options *options, struct error *error);
	int (*start)(const struct static_page_options *options, struct static_page **page, struct error *error);
	void (*stop)(struct static_page *page);
};

/* `fairleadd --static FILE`: one node's data plane from a file, read again on SIGHUP. Returns the
 * process's exit status. page_ops NULL: the program has no live page. */
int static_mode_main(int argc, char **argv, const struct static_page_ops *page_ops);
#endif
