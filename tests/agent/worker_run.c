/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A node's worker without a cluster, for tests and for looking around:
 *
 *	fairlead-worker [--uplink NAME] [--cgroup PATH] [--api SOCKET]
 *
 * Reads a JSON object from each line of its input and prints one for whatever happens.
 *
 *	{"node":"ID","vtep":"10.99.0.1"}   who it is
 *	{"load":"FILE"}                    docker load; {"loaded":..}
 *	{"assign":{..}}, {"mesh":{..}}     Assignments, MeshUpdate (message_of.h, rings.h)
 *	{"logs":{..}}                      AgentLogsRequest; {"lines":..}
 *	{"room":N}                         so many more of these messages are taken; without it: all
 *	{"describe":true}
 *
 * It ends in order at the end of its input. With --api it answers docker's client about itself.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "agent/worker/worker.h"
#include "control/api/server.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/container/networks.h"
#include "agent/engine/node/node.h"
#include "tests/agent/message_of.h"
#include "tests/agent/rings.h"

enum { LINE_MAX_BYTES = 1 << 20 };

struct program {
	uv_loop_t loop;
	struct worker *worker;
	uv_pipe_t input;
	char *line;
	size_t length;
	struct worker_logs *logs;
	bool has_room;
	json_int_t room;
	struct local *local;
	struct api_server *server;
	struct api_routes tables[LOCAL_TABLES];
};

static void print(json_t *json)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	json_object_set_new(json, "ms", json_integer(now.tv_sec * 1000 + now.tv_nsec / 1000000));
	flockfile(stdout); /* the name server's thread logs too */
	json_dumpf(json, stdout, JSON_COMPACT);
	putchar('\n');
	fflush(stdout);
	funlockfile(stdout);
	json_decref(json);
}

static void reported(void *context, const char *task_id, const Fl__TaskStatus *status)
{
	(void)context;
	print(json_pack("{s:s, s:o}", "report", task_id, "status", message_json(&status->base)));
}

static void happened(void *context, const char *type, const char *action, const char *id,
		     const char *const *attributes)
{
	json_t *all = json_object();

	(void)context;
	for (; *attributes; attributes += 2)
		json_object_set_new(all, attributes[0], json_string(attributes[1]));
	print(json_pack("{s:s, s:s, s:s, s:o}", "event", type, "action", action, "id", id,
			"attributes", all));
}

static void said(void *context, const char *line)
{
	(void)context;
	print(json_pack("{s:s}", "said", line));
}

static void loaded(void *arg, const struct image_job_result *result)
{
	(void)arg;
	print(result->rc < 0 ? json_pack("{s:s}", "error", result->error.message)
			     : json_pack("{s:O}", "loaded", result->loaded));
}

static int show_lines(void *context, const Fl__LogsMessage *message)
{
	struct program *program = context;

	if (program->has_room && !program->room)
		return -ENOBUFS;
	program->room--;
	print(json_pack("{s:o}", "lines", message_json(&message->base)));
	return 0;
}

static void describe(struct program *program)
{
	Fl__NodeDescription *description;

	if (worker_describe(program->worker, &description) < 0)
		return;
	print(json_pack("{s:o}", "description", message_json(&description->base)));
	fl__node_description__free_unpacked(description, NULL);
}

static void load(struct program *program, const char *path)
{
	const struct image_job_callbacks callbacks = {.done = loaded};

	image_jobs_load(worker_jobs(program->worker), open(path, O_RDONLY | O_CLOEXEC), NULL,
			&callbacks, NULL);
}

static void obey(struct program *program, const json_t *order)
{
	const json_t *assign = json_object_get(order, "assign"),
		     *mesh = json_object_get(order, "mesh"), *logs = json_object_get(order, "logs");
	ProtobufCMessage *message = NULL;
	struct in_addr vtep = {0};
	int rc = 0;

	if (json_object_get(order, "node")) {
		inet_pton(AF_INET, json_text(order, "vtep"), &vtep);
		rc = worker_set_node(program->worker, json_text(order, "node"), NULL, vtep, vtep);
	} else if (json_object_get(order, "load")) {
		load(program, json_text(order, "load"));
	} else if (assign) {
		message = message_of(&fl__assignments__descriptor, assign);
		rc = worker_assign(program->worker, (Fl__Assignments *)message);
	} else if (mesh) {
		message = message_of(&fl__mesh_update__descriptor, mesh);
		rings_add((Fl__MeshUpdate *)message);
		rc = worker_set_mesh(program->worker, (Fl__MeshUpdate *)message);
	} else if (logs) {
		message = message_of(&fl__agent_logs_request__descriptor, logs);
		rc = worker_logs_open(program->worker, (Fl__AgentLogsRequest *)message, show_lines,
				      program, &program->logs);
	} else if (json_object_get(order, "room")) {
		program->has_room = true;
		program->room = json_integer_value(json_object_get(order, "room"));
		if (program->logs)
			worker_logs_resume(program->logs);
	} else {
		describe(program);
	}
	if (message)
		protobuf_c_message_free_unpacked(message, NULL);
	if (rc < 0)
		print(json_pack("{s:s}", "error", strerror(-rc)));
}

static void give_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buffer)
{
	struct program *program = handle->data;

	(void)wanted;
	*buffer = uv_buf_init(program->line + program->length,
			      (unsigned int)(LINE_MAX_BYTES - program->length));
}

static void local_closed(void *context)
{
	worker_close(((struct program *)context)->worker, NULL, NULL);
}

static void server_stopped(void *context)
{
	local_close(((struct program *)context)->local, local_closed, context);
}

static void finish(struct program *program)
{
	uv_close((uv_handle_t *)&program->input, NULL);
	if (program->logs)
		worker_logs_close(program->logs);
	if (program->server)
		api_server_stop(program->server, server_stopped, program);
	else
		worker_close(program->worker, NULL, NULL);
}

static json_t *networks_of(void *context, const struct container_view *container)
{
	return container_networks(((struct program *)context)->worker, container, "");
}

static json_t *ports_of(void *context, const struct container_view *container)
{
	return container_ports(((struct program *)context)->worker, container);
}

static int serve(struct program *program, const char *socket, struct error *problem)
{
	const struct local_options options = {.loop = &program->loop,
					      .runtime = worker_runtime(program->worker),
					      .images = worker_images(program->worker),
					      .jobs = worker_jobs(program->worker),
					      .volumes = worker_volumes(program->worker),
					      .state = "/var/lib/fairlead",
					      .hostname = "node",
					      .networks = networks_of,
					      .ports = ports_of,
					      .context = program};
	const struct api_config config = {
	    .path = socket, .tables = program->tables, .table_count = LOCAL_TABLES};
	const int rc = local_open(&options, &program->local);

	if (rc < 0)
		return error_set(problem, rc, "%s", strerror(-rc));
	local_tables(program->local, program->tables);
	return api_server_start(&program->loop, &config, &program->server, problem);
}

static void take_input(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
	struct program *program = stream->data;
	char *end;

	(void)buffer;
	if (got < 0) {
		finish(program);
		return;
	}
	program->length += (size_t)got;
	while ((end = memchr(program->line, '\n', program->length))) {
		const size_t used = (size_t)(end + 1 - program->line);
		AUTO_JSON json_t *order = json_loadb(program->line, used, 0, NULL);

		if (order)
			obey(program, order);
		program->length -= used;
		memmove(program->line, end + 1, program->length);
	}
}

int main(int argc, char **argv)
{
	static const struct option known[] = {{"uplink", required_argument, NULL, 'u'},
					      {"cgroup", required_argument, NULL, 'c'},
					      {"api", required_argument, NULL, 'a'},
					      {NULL, 0, NULL, 0}};
	static struct program program;
	AUTO_FREE char *self = realpath("/proc/self/exe", NULL), *shim = NULL, *init = NULL;
	struct worker_options options = {
	    .loop = &program.loop,
	    .state = "/var/lib/fairlead",
	    .run = "/run/fairlead",
	    .crun = "/usr/bin/crun",
	    .cgroup_parent = "/fairlead",
	    .events = {.report = reported, .happened = happened, .said = said}};
	const char *socket = NULL;
	struct error error = {0};
	struct error problem;
	int option;

	while ((option = getopt_long(argc, argv, "", known, NULL)) != -1) {
		if (option == 'u') {
			options.dataplane = &dataplane_xdp;
			options.dataplane_options.uplink = optarg;
		} else if (option == 'c') {
			options.cgroup_parent = optarg;
		} else if (option == 'a') {
			socket = optarg;
		} else {
			return 2;
		}
	}
	if (!self)
		return 1;
	*strrchr(self, '/') = '\0';
	if (asprintf(&shim, "%s/../agent/container/fairlead-shim", self) < 0 ||
	    asprintf(&init, "%s/../agent/container/fairlead-init", self) < 0)
		return 1;
	options.shim = shim;
	options.init_program = init;
	program.line = malloc(LINE_MAX_BYTES);
	signal(SIGPIPE, SIG_IGN);
	uv_loop_init(&program.loop);
	if (worker_open(&options, &program.worker, &error) < 0) {
		print(json_pack("{s:s}", "error", error.message));
		return 1;
	}
	if (socket && serve(&program, socket, &problem) < 0) {
		print(json_pack("{s:s}", "error", problem.message));
		return 1;
	}
	print(json_pack("{s:b}", "ready", 1));
	uv_pipe_init(&program.loop, &program.input, 0);
	uv_pipe_open(&program.input, STDIN_FILENO);
	program.input.data = &program;
	uv_read_start((uv_stream_t *)&program.input, give_room, take_input);
	uv_run(&program.loop, UV_RUN_DEFAULT);
	uv_loop_close(&program.loop);
	free(program.line);
	return 0;
}
