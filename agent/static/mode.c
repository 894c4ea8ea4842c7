// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/mode.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "agent/metrics/data_plane.h"
#include "agent/metrics/server.h"
#include "agent/network/access_file.h"
#include "agent/mesh/names.h"
#include "agent/static/convert.h"
#include "control/base/notify.h"
#include "dataplane/addresses.h"

static const char usage[] =
    "Usage: fairleadd --static FILE [--node NAME] [--uplink INTERFACE]\n"
    "\n"
    "Runs a load balancer from a file. SIGHUP reloads the files. SIGTERM stops the daemon, and the\n"
    "data plane keeps forwarding until `fairlead detach`.\n"
    "\n"
    "      --static FILE     mesh file: nodes, services, backends (docs/load-balancer.md)\n"
    "      --node NAME       name of this node; overrides the file's \"node\"\n"
    "      --uplink NAME     interface towards clients and nodes; overrides the file's \"uplink\"\n"
    "      --uplink-mode MODE  hook on the uplink: xdp, tc, or auto to choose by the NIC\n"
    "                        (default: auto)\n"
    "      --dataplane NAME  xdp, or dpdk: fairlead-dpdk also forwards packets to other nodes\n"
    "                        (default: xdp)\n"
    "      --dpdk ARGS       arguments for fairlead-dpdk, e.g. \"--cores 2,3 --huge\"\n"
    "      --access-rules FILE  access rules for published ports (default: " ACCESS_FILE ")\n"
    "      --metrics-addr HOST:PORT  listen address of /metrics for Prometheus (default: off)\n"
    "      --check           validate the file and exit\n"
    "      --pin-dir DIR     directory of the pinned BPF objects (default: " DP_PIN_DIR ")\n"
    "      --socket-cgroup DIR  cgroup v2 in which processes reach published ports at localhost\n"
    "                        (default: the root)\n"
    "      --run-dir DIR     directory for a copy of the applied file, which fairlead reads\n"
    "                        (default: /run/fairlead)\n"
    "      --version, --help\n";

enum { DPDK_ARGUMENTS_MAX = 32 };

struct daemon {
	const char *file, *node, *uplink, *pin_dir, *run_dir, *cgroup, *access_rules;
	const char *metrics_address; /* NULL: there are none */
	const struct dataplane_ops *ops;
	enum dp_uplink_mode uplink_mode;
	char *dpdk_arguments[DPDK_ARGUMENTS_MAX + 1];
	bool check;
	struct dataplane *dp;
	struct mesh *mesh; /* as applied */
	struct access_rules rules;
	char *described;   /* what was last said of the data plane */
};

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!notify_has_journal()) /* the journal adds the name itself */
		fputs("fairleadd: ", stderr);
	vfprintf(stderr, format, args);
	fputc('\n', stderr);
	va_end(args);
}

static int write_file(const char *dir, const char *name, const void *bytes, size_t length)
{
	char path[PATH_MAX], temporary[PATH_MAX + 8];
	FILE *f;
	bool ok;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	snprintf(temporary, sizeof(temporary), "%s.new", path);
	f = fopen(temporary, "we");
	if (!f)
		return -errno;
	ok = !fchmod(fileno(f), 0600) && fwrite(bytes, 1, length, f) == length;
	if (fclose(f) || !ok || rename(temporary, path))
		return errno ? -errno : -EIO;
	return 0;
}

/* The applied mesh's names, for `fairlead`. The data plane does not depend on them. */
static void keep_names(const struct daemon *d)
{
	const struct mesh *m = d->mesh;
	char *text = NULL;
	size_t length = 0;
	FILE *f = open_memstream(&text, &length);

	if (!f)
		return;
	for (uint32_t i = 0; i < m->node_count; i++)
		for (uint32_t a = 0; a < m->nodes[i].address_count; a++)
			fprintf(f, "node %s %08x %08x%s\n", m->nodes[i].name, m->nodes[i].vtep.s_addr,
				m->nodes[i].addresses[a].s_addr, i == m->self ? " self" : "");
	for (uint32_t s = 0; s < m->service_count; s++) {
		const struct static_service *service = &m->services[s];

		names_print_options(f, service->name, &service->balancing);
		for (uint32_t p = 0; p < service->port_count; p++)
			fprintf(f, "port %s %u %u\n", service->name, service->ports[p].protocol,
				service->ports[p].published);
		for (uint32_t b = 0; b < service->backend_count; b++) {
			const struct static_backend *backend = &service->backends[b];
			const enum mesh_state state = mesh_backend_state(m, backend);
			const uint8_t *mac = backend->mac;

			fprintf(f, "backend %s %s %08x %02x%02x%02x%02x%02x%02x %u %s\n",
				service->name, m->nodes[backend->node].name, backend->address.s_addr,
				mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], backend->weight,
				state == MESH_ACTIVE  ? "active"
				: state == MESH_DRAIN ? "drain"
						      : "down");
		}
	}
	fclose(f);
	if (mkdir(d->run_dir, 0755) && errno != EEXIST)
		say("cannot make %s: %s", d->run_dir, strerror(errno));
	else if (write_file(d->run_dir, "names", text, length))
		say("cannot write %s/names: %s", d->run_dir, strerror(errno));
	free(text);
}

/* Interfaces may have come or changed, and fairlead-dpdk may have started or ended. */
static void describe(struct daemon *d)
{
	const char *now = d->ops->describe(d->dp);

	if (!now || (d->described && !strcmp(d->described, now)))
		return;
	say("%s", now);
	free(d->described);
	d->described = strdup(now);
}

static int apply(struct daemon *d, struct mesh *mesh, const struct access_rules *rules,
		 struct error *error)
{
	struct dp_applied applied = {0};
	struct static_mesh m = {0};
	int err = static_mesh_make(mesh, &m);

	if (err)
		return error_set(error, err, "out of memory");
	m.dp.rules = rules;
	err = d->ops->apply(d->dp, &m.dp, &applied, error);
	static_mesh_free(&m);
	if (err)
		return err;
	describe(d);
	say("applied %s: %u services, %u published ports, %u backends; %u services changed, %u slots "
	    "moved",
	    d->file, applied.services, applied.ports, applied.backends, applied.generations,
	    applied.slots_moved);
	return 0;
}

/* Some services may have been changed before one did not fit. */
static void go_back(struct daemon *d)
{
	struct error error = {0};

	if (apply(d, d->mesh, &d->rules, &error))
		say("the mesh that ran is not whole again: %s", error.message);
	else
		say("the mesh that runs stays as it is");
}

/* Reads the files and applies them. On an error the mesh that runs stays as it is. */
static int reload(struct daemon *d)
{
	struct error error = {0};
	struct access_rules rules = {0};
	struct mesh *mesh = NULL;
	bool half_made = false;
	int err = mesh_load(d->file, d->node, d->uplink, &mesh, &error);

	if (!err)
		err = access_file_read(d->access_rules, &rules, &error);

	if (!err && !d->check && !d->dp) {
		struct dp_options options = {.uplink = mesh->uplink,
					     .uplink_mode = d->uplink_mode,
					     .self_test = true,
					     .pin_dir = d->pin_dir,
					     .run_dir = d->run_dir,
					     .cgroup = d->cgroup,
					     .dpdk_arguments = d->dpdk_arguments,
					     .flows = mesh->flows_max,
					     .slots = mesh->slots_max,
					     .backends = mesh->backends_max};

		err = d->ops->open(&options, &d->dp, &error);
	} else if (!err && d->dp && strcmp(mesh->uplink, d->mesh->uplink)) {
		err = error_set(&error, -EINVAL, "%s: the uplink cannot change from %s to %s while "
						 "the daemon runs; restart it",
				d->file, d->mesh->uplink, mesh->uplink);
	}
	if (!err && !d->check) {
		err = apply(d, mesh, &rules, &error);
		half_made = err;
	}
	if (err) {
		say("%s", error.message);
		if (half_made && d->mesh)
			go_back(d);
		else if (d->dp && d->mesh)
			say("the mesh that runs stays as it is");
		mesh_free(mesh);
		access_rules_free(&rules);
		return err;
	}
	mesh_free(d->mesh);
	access_rules_free(&d->rules);
	d->mesh = mesh;
	d->rules = rules;
	if (!d->check)
		keep_names(d);
	return 0;
}

static int serve_metrics(const struct daemon *d, struct metrics_server **server)
{
	static struct data_plane_metrics metrics;
	struct error error = {0};

	if (!d->metrics_address)
		return 0;
	metrics = (struct data_plane_metrics){.pin_dir = d->pin_dir, .run_dir = d->run_dir};
	if (metrics_server_start(d->metrics_address,
				 &(struct metrics_source){data_plane_print, &metrics}, 1, server,
				 &error))
		say("%s", error.message);
	return error.code;
}

/* 0 when a signal ended it. */
static int run(struct daemon *d, int signals, int timer)
{
	struct pollfd fds[] = {
	    {.fd = signals, .events = POLLIN},
	    {.fd = d->ops->fd(d->dp), .events = POLLIN},
	    {.fd = timer, .events = POLLIN},
	};

	for (;;) {
		if (poll(fds, 3, -1) < 0 && errno != EINTR)
			return -errno;
		if (fds[0].revents & POLLIN) {
			struct signalfd_siginfo info;

			if (read(signals, &info, sizeof(info)) != sizeof(info))
				continue;
			if (info.ssi_signo != SIGHUP) {
				if (info.ssi_signo == SIGTERM) /* SIGINT: a restart follows */
					dp_addresses_hand_over_and_wait(d->pin_dir);
				say("ending; the data plane goes on forwarding");
				return 0;
			}
			notify_supervisor("RELOADING=1");
			reload(d);
			notify_supervisor("READY=1");
		}
		if (fds[2].revents & POLLIN) {
			uint64_t ticks;

			(void)!read(timer, &ticks, sizeof(ticks));
		}
		if ((fds[1].revents | fds[2].revents) & POLLIN && d->ops->work(d->dp)) {
			struct error error = {0};

			if (apply(d, d->mesh, &d->rules, &error))
				say("%s", error.message);
		}
		describe(d);
	}
}

static int start(struct daemon *d)
{
	struct itimerspec second = {.it_value.tv_sec = 1, .it_interval.tv_sec = 1};
	struct metrics_server *metrics = NULL;
	int signals, timer, err;
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signals = signalfd(-1, &set, SFD_CLOEXEC);
	timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	if (signals < 0 || timer < 0 || timerfd_settime(timer, 0, &second, NULL)) {
		say("cannot wait for signals: %s", strerror(errno));
		return 1;
	}
	err = reload(d);
	if (!err && !d->check)
		err = serve_metrics(d, &metrics);
	if (!err && !d->check) {
		say("ready");
		notify_supervisor("READY=1");
		err = run(d, signals, timer);
	}
	metrics_server_stop(metrics);
	if (d->dp)
		d->ops->close(d->dp);
	mesh_free(d->mesh);
	access_rules_free(&d->rules);
	free(d->described);
	close(signals);
	close(timer);
	return err ? 1 : 0;
}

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

int static_mode_main(int argc, char **argv)
{
	static const struct option options[] = {
	    {"static", required_argument, NULL, 's'},
	    {"node", required_argument, NULL, 'n'},
	    {"uplink", required_argument, NULL, 'u'},
	    {"pin-dir", required_argument, NULL, 'p'},
	    {"run-dir", required_argument, NULL, 'r'},
	    {"check", no_argument, NULL, 'c'},
	    {"socket-cgroup", required_argument, NULL, 'g'},
	    {"dataplane", required_argument, NULL, 'd'},
	    {"dpdk", required_argument, NULL, 'k'},
	    {"uplink-mode", required_argument, NULL, 'm'},
	    {"access-rules", required_argument, NULL, 'a'},
	    {"metrics-addr", required_argument, NULL, 'M'},
	    {"version", no_argument, NULL, 'v'},
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	struct daemon d = {.run_dir = DP_RUN_DIR, .cgroup = "", .ops = &dataplane_xdp};
	struct metrics_address address;
	struct error error = {0};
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
		case 'g':
			d.cgroup = optarg;
			break;
		case 'a':
			d.access_rules = optarg;
			break;
		case 'M':
			d.metrics_address = optarg;
			if (metrics_address_parse(optarg, &address, &error)) {
				fprintf(stderr, "fairleadd: %s\n", error.message);
				return 2;
			}
			break;
		case 'c':
			d.check = true;
			break;
		case 'd':
			d.ops = dataplane_named(optarg);
			if (!d.ops) {
				fprintf(stderr, "fairleadd: --dataplane %s: xdp and dpdk are known\n",
					optarg);
				return 2;
			}
			break;
		case 'm':
			if (!dp_uplink_mode_parse(optarg, &d.uplink_mode)) {
				fprintf(stderr, "fairleadd: --uplink-mode %s: auto, xdp and tc are known\n",
					optarg);
				return 2;
			}
			break;
		case 'k':
			if (!split(optarg, d.dpdk_arguments)) {
				fprintf(stderr, "fairleadd: --dpdk: more than %d arguments\n",
					DPDK_ARGUMENTS_MAX);
				return 2;
			}
			break;
		case 'v':
			puts("fairleadd " FL_VERSION);
			return 0;
		case 'h':
			fputs(usage, stdout);
			return 0;
		default:
			fputs("See 'fairleadd --help'.\n", stderr);
			return 2;
		}
	}
	if (!d.file || optind < argc) {
		fprintf(stderr, "fairleadd: %s\nSee 'fairleadd --help'.\n",
			d.file ? "too many arguments" : "--static FILE is required");
		return 2;
	}
	return start(&d);
}
