/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * engine-serve: the Engine API of one node's own things, without a cluster. For tests and
 * developers; not installed.
 *
 *	engine-serve SOCKET [--state DIR] [--run DIR] [--cgroup PATH] [--insecure-registry NAME]...
 *
 * Besides it answers POST /test/run, whose body is options of a container (options_of.h): made and
 * started, as a worker does it. Prints "ready"; SIGTERM ends it, containers run on.
 */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "control/api/server.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/node.h"
#include "tests/agent/options_of.h"

enum { REGISTRIES_MAX = 4 };

struct program {
	uv_loop_t loop;
	struct loop_queue queue;
	uv_signal_t signals;
	struct image_store *images;
	struct image_jobs *jobs;
	struct runtime *runtime;
	struct local *local;
	struct api_server *server;
	char *images_folder, *tasks, *volumes, *shim, *init;
	const char *insecure[REGISTRIES_MAX + 1];
	struct registry_options registry;
};

static void happened(void *context, const char *type, const char *action, const char *id,
		     const char *const *attributes)
{
	(void)context, (void)attributes;
	printf("%s %s %s\n", type, action, id);
	fflush(stdout);
}

/* -- POST /test/run --------------------------------------------------------------------------- */
static void started(void *arg, struct container *container, int rc, const struct error *error)
{
	struct api_request *request = arg;

	if (rc < 0)
		api_reply_error(request, 500, "%s", error->message);
	else
		api_reply_json(request, 200,
			       json_pack("{s:s}", "Id", container_view(container).record->id));
}

static void created(void *arg, struct container *container, int rc, const struct error *error)
{
	struct api_request *request = arg;

	rc = rc < 0 ? rc : container_start(container, started, request);
	if (rc < 0)
		api_reply_error(request, 500, "%s", error ? error->message : strerror(-rc));
}

static void run(struct api_request *request, void *context)
{
	struct program *program = context;
	/* Never freed: options must live as long as the container is being made. */
	struct container_options *options = calloc(1, sizeof(*options));
	struct error error = {0};
	bool detach;
	size_t size;
	int rc = options_of(api_request_body(request, &size), options, &detach, &error);

	rc = rc < 0 ? rc : container_create(program->runtime, options, created, request);
	if (rc < 0)
		api_reply_error(request, 400, "%s", error.code ? error.message : strerror(-rc));
}

/* -- the program ------------------------------------------------------------------------------ */
static void local_closed(void *context)
{
	struct program *program = context;

	image_jobs_close(program->jobs);
	runtime_close(program->runtime, NULL, NULL);
	loop_queue_close(&program->queue);
}

static void server_stopped(void *context)
{
	struct program *program = context;

	local_close(program->local, local_closed, program);
}

static void on_signal(uv_signal_t *signals, int number)
{
	struct program *program = signals->data;

	(void)number;
	uv_close((uv_handle_t *)signals, NULL);
	api_server_stop(program->server, server_stopped, program);
}

static void on_log(void *context, const char *message)
{
	(void)context;
	fprintf(stderr, "%s\n", message);
}

static char *join(const char *folder, const char *name)
{
	char *path;

	return asprintf(&path, "%s/%s", folder, name) < 0 ? NULL : path;
}

static int open_node(struct program *program, const char *self, const char *state,
		     const char *run_folder, const char *cgroup, struct error *error)
{
	struct image_store_report report;
	struct runtime_report adopted;
	AUTO_FREE char *folder = strndup(self, (size_t)(strrchr(self, '/') - self));
	struct runtime_options options = {.loop = &program->loop,
					  .queue = &program->queue,
					  .crun = "/usr/bin/crun",
					  .run_folder = run_folder,
					  .cgroup_parent = cgroup};
	int rc;

	program->images_folder = join(state, "images");
	options.tasks = program->tasks = join(state, "tasks");
	options.volumes = program->volumes = join(state, "volumes");
	options.shim = program->shim = join(folder, "../agent/container/fairlead-shim");
	options.init_program = program->init = join(folder, "../agent/container/fairlead-init");
	rc = image_store_open(program->images_folder, &program->images, &report, error);
	if (rc < 0)
		return rc;
	options.images = program->images;
	rc = image_jobs_open(&program->queue, program->images, &program->jobs);
	return rc < 0 ? rc : runtime_open(&options, &program->runtime, &adopted, error);
}

static int serve(struct program *program, const char *socket, const char *state,
		 struct error *problem)
{
	static const struct api_route test_routes[] = {{"POST", "/test/run", "run", run, 0}};
	static struct api_routes tables[LOCAL_TABLES + 1];
	const struct api_config config = {
	    .path = socket, .tables = tables, .table_count = LOCAL_TABLES + 1, .log = on_log};
	int rc = local_open(&(struct local_options){.loop = &program->loop,
						    .runtime = program->runtime,
						    .images = program->images,
						    .jobs = program->jobs,
						    .volumes = program->volumes,
						    .registry = &program->registry,
						    .state = state,
						    .hostname = "node",
						    .happened = happened},
			    &program->local);

	if (rc < 0)
		return error_set(problem, rc, "%s", strerror(-rc));
	local_tables(program->local, tables);
	tables[LOCAL_TABLES] = (struct api_routes){test_routes, 1, program};
	return api_server_start(&program->loop, &config, &program->server, problem);
}

/* What keeps no loop running is not to be closed: monitors of containers that run on. */
static void count_handle(uv_handle_t *handle, void *count)
{
	if (!uv_has_ref(handle))
		return;
	fprintf(stderr, "left open: %s\n", uv_handle_type_name(handle->type));
	++*(int *)count;
}

int main(int argc, char **argv)
{
	static const struct option known[] = {{"state", required_argument, NULL, 's'},
					      {"run", required_argument, NULL, 'r'},
					      {"cgroup", required_argument, NULL, 'c'},
					      {"insecure-registry", required_argument, NULL, 'i'},
					      {NULL, 0, NULL, 0}};
	static struct program program;
	const char *state = "/var/lib/fairlead", *run_folder = "/run/fairlead";
	const char *cgroup = "/fairlead";
	AUTO_FREE char *self = realpath("/proc/self/exe", NULL);
	struct error problem;
	struct error error;
	int option, left = 0, insecure = 0;

	while ((option = getopt_long(argc, argv, "", known, NULL)) != -1) {
		if (option == 's')
			state = optarg;
		else if (option == 'r')
			run_folder = optarg;
		else if (option == 'c')
			cgroup = optarg;
		else if (option == 'i' && insecure < REGISTRIES_MAX)
			program.insecure[insecure++] = optarg;
		else
			return 2;
	}
	if (optind + 1 != argc || !self)
		return 2;
	program.registry.insecure = program.insecure;
	signal(SIGPIPE, SIG_IGN);
	uv_loop_init(&program.loop);
	loop_queue_open(&program.queue, &program.loop);
	if (open_node(&program, self, state, run_folder, cgroup, &error) < 0) {
		fprintf(stderr, "%s\n", error.message);
		return 1;
	}
	if (serve(&program, argv[optind], state, &problem) < 0) {
		fprintf(stderr, "%s\n", problem.message);
		return 1;
	}
	uv_signal_init(&program.loop, &program.signals);
	program.signals.data = &program;
	uv_signal_start(&program.signals, on_signal, SIGTERM);
	puts("ready");
	fflush(stdout);
	uv_run(&program.loop, UV_RUN_DEFAULT);
	image_store_close(program.images);
	free(program.images_folder);
	free(program.tasks);
	free(program.volumes);
	free(program.shim);
	free(program.init);
	uv_walk(&program.loop, count_handle, &left);
	return left ? 3 : 0;
}
