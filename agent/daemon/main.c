/* SPDX-License-Identifier: BSD-2-Clause */
/* fairleadd: one daemon for managers and workers. */
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/monitors.h"
#include "agent/daemon/readiness.h"
#include "agent/daemon/this_node_ports.h"
#include "agent/mesh/apply.h"
#include "agent/network/access_file.h"
#include "control/api/server.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/notify.h"
#include "control/base/watchdog.h"
#include "agent/daemon/cleanup.h"
#include "agent/daemon/docker_socket.h"
#include "agent/daemon/listeners.h"
#include "agent/daemon/machine_end.h"
#include "agent/daemon/monitoring.h"
#include "agent/daemon/programs.h"
#include "agent/daemon/secret_file.h"
#include "agent/daemon/state_folder.h"
#include "agent/daemon/static_page.h"
#include "agent/daemon/this_node.h"
#include "agent/autoscale/autoscaler.h"
#include "agent/autoscale/loads.h"
#include "agent/director/director.h"
#include "agent/engine/balancer/balancer.h"
#include "agent/engine/status/status.h"
#include "agent/status/meter.h"
#include "agent/engine/node/node.h"
#include "dataplane/library/run_file.h"
#include "dataplane/addresses.h"
#include "dataplane/version.h"

enum { DPDK_ARGUMENTS_MAX = 32, TABLES = HANDLERS_TABLES + LOCAL_TABLES + 2, SIGNALS = 3, END_MS_MAX = 5000 };

/* A --host at tcp://. */
struct tcp_host {
	struct program *program;
	const char *name;
};

struct program {
	struct settings settings;
	uv_loop_t loop;
	struct worker *worker;
	struct node *node;
	struct local *local;
	struct balancer_api balancer_api;
	struct status_api status_api;
	struct meter *meter;
	struct autoscaler autoscaler;
	struct load_meter load_meter;
	struct api_server *servers[SETTINGS_LIST_MAX + 1]; /* ends with NULL */
	size_t server_count;                               /* and monitoring, and docker_socket if it is open */
	struct tcp_host tcp_hosts[SETTINGS_LIST_MAX];
	struct listeners listeners;
	struct docker_socket docker_socket;
	bool has_docker_socket;
	struct monitoring monitoring;
	struct api_routes tables[TABLES];
	uv_signal_t signals[SIGNALS];
	struct machine_end machine_end;
	struct readiness readiness;
	uv_timer_t hand_over, last_moment, turn;
	struct registry_options registry;
	char *dpdk_arguments[DPDK_ARGUMENTS_MAX + 1];
	char *crun, *shim, *init_program;
	char director_state[PATH_MAX];
	bool ending;
};

/* -- the end ----------------------------------------------------------------------------------- */

static void worker_closed(void *context)
{
	struct program *program = context;

	node_free(program->node);
	program->node = NULL;
	for (int i = 0; i < SIGNALS; i++)
		uv_close((uv_handle_t *)&program->signals[i], NULL);
}

static void local_closed(void *context)
{
	struct program *program = context;

	worker_close(program->worker, worker_closed, program);
}

static void node_closed(void *context)
{
	struct program *program = context;

	local_close(program->local, local_closed, program);
}

/* Every answer has been given: nobody asks the node any more. */
static void served(void *context)
{
	struct program *program = context;

	if (!--program->server_count)
		node_close(program->node, node_closed, program);
}

/* Something hangs: a disk, a registry. State is made to stand a SIGKILL, so this is as good. */
static void end_now(uv_timer_t *timer)
{
	(void)timer;
	say(LOG_WARN, "something has not come to its end within %d s; ending without it",
	    END_MS_MAX / 1000);
	_exit(0);
}

static void begin_end(void *context)
{
	struct program *program = context;

	uv_timer_init(&program->loop, &program->last_moment);
	uv_unref((uv_handle_t *)&program->last_moment);
	uv_timer_start(&program->last_moment, end_now, END_MS_MAX, 0);
	listeners_close(&program->listeners);
	autoscaler_stop(&program->autoscaler);
	load_meter_stop(&program->load_meter);
	status_api_stop(&program->status_api);
	meter_stop(steal_ptr(&program->meter));
	if (program->has_docker_socket)
		docker_socket_close(&program->docker_socket, served, program);
	monitoring_close(&program->monitoring, served, program);
	for (size_t i = 0; program->servers[i]; i++)
		api_server_stop(program->servers[i], served, program);
}

static void poll_hand_over(uv_timer_t *timer)
{
	struct program *program = timer->data;

	if (!dp_addresses_hand_over(program->settings.pin_dir))
		return;
	uv_close((uv_handle_t *)timer, NULL);
	machine_end_begin(&program->machine_end, &program->loop);
}

/* SIGINT means that a restart follows (RestartKillSignal in the unit), so announced addresses stay here. */
static void signalled(uv_signal_t *signal, int number)
{
	struct program *program = signal->data;

	if (program->ending)
		return;
	program->ending = true;
	readiness_stop(&program->readiness);
	notify_supervisor("STOPPING=1");
	program->machine_end = (struct machine_end){.worker = program->worker,
						    .node = program->node,
						    .done = begin_end,
						    .context = program};
	if (number == SIGINT || dp_addresses_hand_over(program->settings.pin_dir)) {
		machine_end_begin(&program->machine_end, &program->loop);
		return;
	}
	uv_timer_init(&program->loop, &program->hand_over);
	program->hand_over.data = program;
	uv_timer_start(&program->hand_over, poll_hand_over, DP_HAND_OVER_POLL_MS, DP_HAND_OVER_POLL_MS);
}

/* A file with an error changes nothing. */
static int read_rules(const struct program *program, struct error *error)
{
	struct access_rules rules;
	const int rc = access_file_read(program->settings.access_rules, &rules, error);

	if (rc)
		return rc;
	if (rules.count)
		say(LOG_INFO, "%zu rules say who may reach published ports by this node", rules.count);
	worker_set_rules(program->worker, &rules);
	return 0;
}

static void reload(uv_signal_t *signal, int number)
{
	const struct program *program = signal->data;
	struct error error = {0};

	(void)number;
	if (program->ending)
		return;
	notify_supervisor("RELOADING=1");
	if (read_rules(program, &error))
		say(LOG_ERROR, "%s; the rules before stay in force", error.message);
	else
		say(LOG_INFO, "read the access rules again");
	notify_supervisor("READY=1");
}

/* -- the parts --------------------------------------------------------------------------------- */

static int set_dpdk(struct program *program, struct error *error)
{
	char *text = program->settings.dpdk ? strdup(program->settings.dpdk) : NULL, *rest = text;
	size_t count = 0;

	for (char *word; text && (word = strsep(&rest, " "));) {
		if (!*word)
			continue;
		if (count == DPDK_ARGUMENTS_MAX)
			return error_set(error, -E2BIG, "--dpdk: more than %d arguments",
					 DPDK_ARGUMENTS_MAX);
		program->dpdk_arguments[count++] = word;
	}
	return 0;
}

static int open_worker(struct program *program, struct error *error)
{
	const struct settings *s = &program->settings;
	const bool dpdk = !strcmp(s->dataplane, "dpdk");
	int rc = set_dpdk(program, error);
	enum dp_uplink_mode uplink_mode = 0;

	(void)dp_uplink_mode_parse(s->uplink_mode, &uplink_mode); /* settings_read has checked it */
	program->crun = programs_find(s->crun);
	program->shim = programs_find_helper("fairlead-shim");
	program->init_program = programs_find_helper("fairlead-init");
	if (!program->crun && !s->no_containers)
		return error_set(
		    error, -ENOENT,
		    "%.100s, which runs containers, is not installed (Debian: crun); a balancer can do with --no-containers",
		    s->crun);
	if (!program->shim && !s->no_containers)
		return error_set(error, -ENOENT,
				 "fairlead-shim is not where it was installed (libexec/fairlead)");
	program->registry = (struct registry_options){.insecure = s->insecure_registries,
						      .ca_file = s->registry_ca};
	if (rc)
		return rc;
	return worker_open(
	    &(struct worker_options){
		.loop = &program->loop,
		.state = s->state_dir,
		.run = s->run_dir,
		.crun = program->crun,
		.no_containers = s->no_containers,
		.shim = program->shim,
		.init_program = program->init_program,
		.cgroup_parent = s->cgroup_parent ? s->cgroup_parent : monitors_find_parent(),
		.dataplane = dpdk ? &dataplane_dpdk : &dataplane_xdp,
		.dataplane_options = {.uplink = s->uplink,
				      .uplink_mode = uplink_mode,
				      .self_test = true,
				      .servers = s->no_containers,
				      .servers_only = s->no_containers,
				      .grows = s->no_containers,
				      .grows_by_mesh = true,
				      .defers_growth = true,
				      .pin_dir = s->pin_dir,
				      .run_dir = s->run_dir,
				      .cgroup = s->socket_cgroup ? s->socket_cgroup : "",
				      .connection_log = s->connection_log,
				      .dpdk_arguments = program->dpdk_arguments},
		.registry = &program->registry,
		.events = {.report = node_report,
			   .happened = node_happened,
			   .said = said_line,
			   .mesh_in_force = node_mesh_in_force,
			   .keys_changed = node_keys_changed,
			   .await_mesh = node_await_mesh,
			   .context = &program->node},
	    },
	    &program->worker, error);
}

static int open_surveys(struct program *program, struct error *error)
{
	const struct settings *s = &program->settings;

	program->balancer_api =
	    (struct balancer_api){.engine = &program->node->engine, .ask = node_survey, .context = &program->node};
	program->autoscaler = (struct autoscaler){.engine = &program->node->engine, .ask = node_survey, .context = &program->node};
	program->load_meter = (struct load_meter){.loop = &program->loop,
						  .worker = program->worker,
						  .pin_dir = s->pin_dir,
						  .run_dir = s->run_dir,
						  .answer = node_survey,
						  .context = &program->node};
	status_api_init(&program->status_api, &(struct status_api_setup){.engine = &program->node->engine,
									 .pin_dir = s->pin_dir,
									 .run_dir = s->run_dir,
									 .send = node_survey,
									 .context = &program->node});
	program->node->status_api = &program->status_api;
	program->node->balancer_api = &program->balancer_api;
	program->node->autoscaler = &program->autoscaler;
	program->node->load_meter = &program->load_meter;
	autoscaler_start(&program->autoscaler);
	snprintf(program->director_state, sizeof(program->director_state), "%s/worker", s->state_dir);
	program->node->director = director_open(&(struct director_setup){.loop = &program->loop,
									 .mesh = worker_mesh_apply(program->worker),
									 .pin_dir = s->pin_dir,
									 .run_dir = s->run_dir,
									 .state_dir = program->director_state,
									 .check_commands = s->check_commands,
									 .no_probes = s->no_probes,
									 .list_ports = node_list_ports,
									 .log = said_line,
									 .answer = node_survey,
									 .context = &program->node});
	return program->node->director ? 0 : error_set(error, -ENOMEM, "out of memory");
}

static void api_said(void *context, const char *line)
{
	(void)context;
	say(LOG_DEBUG, "%s", line);
}

static void api_warned(void *context, const char *line)
{
	(void)context;
	say(LOG_WARN, "%s", line);
}

static enum api_swarm_state swarm_state(void *context)
{
	const struct node *node = context;

	return node->engine.state;
}

static struct api_config api_config(const struct program *program)
{
	return (struct api_config){.tables = program->tables,
				   .table_count = TABLES,
				   .swarm_state = swarm_state,
				   .log = api_said,
				   .warn = api_warned,
				   .context = program->node};
}

static int serve(struct program *program, const char *host, const struct api_tcp *tcp,
		 struct error *error)
{
	struct error problem = {0};
	struct api_config config = api_config(program);
	struct api_server **slot = program->servers;

	config.path = tcp ? NULL : host + strlen(SETTINGS_UNIX);
	config.tcp = tcp;
	while (*slot)
		slot++;

	if (!api_server_start(&program->loop, &config, slot, &problem)) {
		say(LOG_INFO, "the Engine API answers at %s", host);
		program->server_count++;
		return 0;
	}
	return error_set(error, problem.code, "%s", problem.message);
}

static int serve_tcp(void *context, struct error *error)
{
	const struct tcp_host *tcp_host = context;
	struct program *program = tcp_host->program;
	const char *host = tcp_host->name;
	const struct settings *s = &program->settings;
	AUTO_FREE char *ca = NULL, *certificate = NULL, *key = NULL;
	int rc = secret_file_read(s->tls_ca, &ca, error);

	if (!rc)
		rc = secret_file_read(s->tls_certificate, &certificate, error);
	if (!rc)
		rc = secret_file_read(s->tls_key, &key, error);
	if (!rc)
		rc = serve(program, host,
			   &(struct api_tcp){.address = host + strlen(SETTINGS_TCP),
					     .ca = ca,
					     .certificate = certificate,
					     .key = key},
			   error);
	if (key)
		explicit_bzero(key, strlen(key));
	return rc;
}

static void serve_docker_socket(struct program *program)
{
	struct api_config config = api_config(program);

	config.path = program->settings.docker_socket;
	if (!strcmp(config.path, SETTINGS_NONE))
		return;
	for (const char *const *host = program->settings.hosts; *host; host++)
		if (!strncmp(*host, SETTINGS_UNIX, strlen(SETTINGS_UNIX)) &&
		    docker_socket_is(*host + strlen(SETTINGS_UNIX), config.path))
			return; /* it was asked for */
	docker_socket_open(&program->docker_socket, &program->loop, &config,
			   program->settings.run_dir);
	program->has_docker_socket = true;
	program->server_count++;
}

static int open_api(struct program *program, struct error *error)
{
	const char *const *hosts = program->settings.hosts;
	char *usual;
	int rc = 0;

	handlers_tables(&program->node->engine, program->tables);
	local_tables(program->local, program->tables + HANDLERS_TABLES);
	program->tables[TABLES - 2] = balancer_api_routes(&program->balancer_api);
	program->tables[TABLES - 1] = status_api_routes(&program->status_api);
	if (!hosts[0]) {
		if (asprintf(&usual, "unix://%s/fairlead.sock", program->settings.run_dir) < 0)
			return -ENOMEM;
		rc = serve(program, usual, NULL, error);
		free(usual);
	}
	for (size_t i = 0; !rc && hosts[i]; i++) {
		const struct binder_listener listener = {hosts[i], serve_tcp, &program->tcp_hosts[i]};

		program->tcp_hosts[i] = (struct tcp_host){program, hosts[i]};
		if (strncmp(hosts[i], SETTINGS_TCP, strlen(SETTINGS_TCP)))
			rc = serve(program, hosts[i], NULL, error);
		else
			rc = listeners_open(&program->listeners, listener, error);
	}
	if (!rc)
		serve_docker_socket(program);
	return rc;
}

static int open_monitoring(struct program *program, struct error *error)
{
	const int rc = meter_start(program->settings.pin_dir, program->settings.run_dir, &program->meter);

	if (rc)
		return error_set(error, rc, "cannot start the thread that measures traffic: %s", strerror(-rc));
	program->server_count++;
	return monitoring_open(&program->monitoring, program->node, &program->listeners, error);
}

/* A thousand strangers may be at the door of a manager, and are to shut out nobody: whoever starts
 * us by hand has room for a thousand descriptors in all. */
static void raise_limits(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files))
		return;
	files.rlim_cur = files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files);
}

static void loop_turns(uv_timer_t *timer)
{
	(void)timer;
	watchdog_expect(WATCHDOG_LOOP, WATCHDOG_TURN);
}

static int watch_loop(struct program *program, struct error *error)
{
	const int rc = watchdog_start();

	if (rc)
		return error_set(error, rc, "cannot start the watchdog's thread: %s", strerror(-rc));
	if (watchdog_sleep_ms() < 0)
		return 0;
	uv_timer_init(&program->loop, &program->turn);
	uv_unref((uv_handle_t *)&program->turn);
	return uv_timer_start(&program->turn, loop_turns, 0, (uint64_t)watchdog_sleep_ms());
}

static int run(struct program *program, struct error *error)
{
	static const struct {
		int number;
		uv_signal_cb act;
	} signals[SIGNALS] = {{SIGTERM, signalled}, {SIGINT, signalled}, {SIGHUP, reload}};
	bool shared = false;
	int rc = state_folder_open(program->settings.state_dir, &shared, error);

	if (shared)
		say(LOG_INFO,
		    "%s holds other files too, so its mode stays as it is; the node's own folders "
		    "in "
		    "it are closed to other accounts",
		    program->settings.state_dir);
	if (!rc) {
		rc = durable_make_folder(program->settings.run_dir, 0755);
		if (rc)
			error_set(error, rc, "cannot make %s: %s", program->settings.run_dir,
				  strerror(-rc));
	}
	if (!rc)
		rc = run_file_lock(program->settings.run_dir, false, error);
	if (!rc)
		rc = open_worker(program, error);
	if (!rc)
		rc = read_rules(program, error);
	if (!rc)
		rc = node_open(&program->settings, &program->loop, program->worker, &program->node,
			       error);
	if (!rc)
		rc = node_open_local(program->node, &program->registry, &program->local, error);
	if (!rc)
		listeners_init(&program->listeners, &program->loop, mesh_apply_version(worker_mesh_apply(program->worker)) != 0);
	if (!rc)
		rc = open_surveys(program, error) ?: open_api(program, error);
	if (!rc)
		rc = open_monitoring(program, error);
	if (!rc)
		rc = watch_loop(program, error);
	if (rc)
		return rc;
	for (int i = 0; i < SIGNALS; i++) {
		uv_signal_init(&program->loop, &program->signals[i]);
		program->signals[i].data = program;
		uv_signal_start(&program->signals[i], signals[i].act, signals[i].number);
	}
	if (settings_keep(&program->settings, error))
		say(LOG_WARN, "%s", error->message);
	readiness_start(&program->readiness, program->node);
	uv_run(&program->loop, UV_RUN_DEFAULT);
	return 0;
}

static void print_warning(const char *text)
{
	fprintf(stderr, "warning: %s\n", text);
}

static void log_warning(const char *text)
{
	say(LOG_WARN, "%s", text);
}

int main(int argc, char **argv)
{
	static struct program program;
	struct error error = {0};

	umask(022); /* files get the modes that the code names, whatever the caller's umask */
	notify_open();
	for (int i = 1; i < argc; i++)
		if (!strcmp(argv[i], "--static") || !strncmp(argv[i], "--static=", 9))
			return static_mode_main(argc, argv, &static_page_ops);
	signal(SIGPIPE, SIG_IGN);
	if (settings_read(argc, argv, &program.settings, &error)) {
		fprintf(stderr, "fairleadd: %s\n", error.message);
		return 2;
	}
	if (program.settings.help)
		settings_usage();
	if (program.settings.version)
		printf("fairleadd %s\n", build_version);
	if (program.settings.check) {
		struct access_rules rules = {0};

		if (access_file_read(program.settings.access_rules, &rules, &error)) {
			fprintf(stderr, "fairleadd: %s\n", error.message);
			return 2;
		}
		access_rules_free(&rules);
		settings_each_unused(&program.settings, print_warning);
		puts("configuration OK");
	}
	if (program.settings.help || program.settings.version || program.settings.check)
		return 0;
	if (program.settings.cleanup) {
		if (!cleanup_node(&program.settings, &error))
			return 0;
		fprintf(stderr, "fairleadd: %s\n", error.message);
		return 1;
	}
	said_open(program.settings.log_level);
	if (program.settings.refusal.code)
		say(LOG_ERROR, "%s", program.settings.refusal.message);
	settings_each_unused(&program.settings, log_warning);
	raise_limits();
	uv_loop_init(&program.loop);
	if (run(&program, &error)) {
		say(LOG_ERROR, "%s", error.message);
		return 1;
	}
	return 0;
}
