/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * docker exec: made by one request, run by another, and asked for its exit code by a third. Its
 * connection is the client's own, both ways; who did not ask for that gets a stream of what it
 * says.
 */
#include "agent/container/exec.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "control/api/hijack.h"
#include "control/api/stream.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/container/internal.h"

enum { EXECS_MAX = 1000, WORDS_MAX = 4096, CODE_NOT_STARTED = 126 };

struct exec {
	struct exec *next;
	struct local *local;
	char id[LOCAL_ID + 1], container[CONTAINER_ID_MAX + 1];
	json_t *options; /* of the request that made it */
	bool tty, started, over;
	int exit_code, pid;
	unsigned short rows, columns;

	/* While it runs: */
	struct container_exec *command;
	struct api_hijack *hijack; /* one of the two, or none */
	struct api_stream *stream;
	/* What the client has yet to take. */
	enum log_stream held_stream;
	size_t held_length;
	char held[EXEC_BLOCK];
};

/* -- the list --------------------------------------------------------------------------------- */
static void free_exec(struct exec *exec)
{
	json_decref(exec->options);
	free(exec);
}

/* The oldest that does not run, when there are too many. */
static void make_room(struct local *local)
{
	struct exec **oldest = NULL;
	unsigned int count = 0;

	for (struct exec **at = &local->execs; *at; at = &(*at)->next) {
		count++;
		if (!(*at)->command)
			oldest = at;
	}
	if (count >= EXECS_MAX && oldest) {
		struct exec *exec = *oldest;
		*oldest = exec->next;
		free_exec(exec);
	}
}

static struct exec *find(struct local *local, struct api_request *request)
{
	const char *id = api_request_param(request, "id");
	struct exec *exec = local->execs;

	while (exec && strcmp(exec->id, id) != 0)
		exec = exec->next;
	if (!exec)
		api_reply_not_found(request, "exec", id);
	return exec;
}

/* -- docker events ---------------------------------------------------------------------------- */
static void tell(const struct exec *exec, const char *action, const char *code)
{
	const char *const more[] = {"execID", exec->id, code ? "exitCode" : NULL, code, NULL};
	const struct container *container =
	    runtime_find(exec->local->options.runtime, exec->container);

	if (container)
		local_container_happened(exec->local, container, action, more);
}

/* "exec_start: sh -c true" */
static void tell_command(const struct exec *exec, const char *action)
{
	AUTO_FREE char *text = NULL;
	const json_t *word;
	size_t i, length;
	FILE *out = open_memstream(&text, &length);

	if (!out)
		return;
	fprintf(out, "%s:", action);
	json_array_foreach (json_object_get(exec->options, "Cmd"), i, word)
		fprintf(out, " %s", json_string_value(word));
	if (!fclose(out))
		tell(exec, text, NULL);
}

/* -- POST /containers/{id}/exec --------------------------------------------------------------- */
static bool is_text_list(const json_t *list)
{
	const json_t *text;
	size_t i;

	json_array_foreach (list, i, text) {
		if (!json_is_string(text))
			return false;
	}
	return !list || json_is_null(list) || json_is_array(list);
}

static bool check(struct api_request *request, const json_t *options)
{
	const json_t *command = json_object_get(options, "Cmd");

	if (!json_is_object(options) || !is_text_list(command) ||
	    !is_text_list(json_object_get(options, "Env")) ||
	    json_array_size(command) >= WORDS_MAX ||
	    json_array_size(json_object_get(options, "Env")) >= WORDS_MAX)
		api_reply_error(request, 400, "invalid JSON: Cmd and Env are lists of text");
	else if (!json_array_size(command))
		api_reply_error(request, 400, "No exec command specified");
	else
		return true;
	return false;
}

/* What is no size is passed over. */
static void set_size(struct exec *exec, int64_t rows, int64_t columns)
{
	if (rows <= 0 || rows > UINT16_MAX || columns <= 0 || columns > UINT16_MAX)
		return;
	exec->rows = (unsigned short)rows;
	exec->columns = (unsigned short)columns;
	if (exec->command)
		container_exec_resize(exec->command, exec->rows, exec->columns);
}

void local_exec_create(struct api_request *request, void *context)
{
	struct local *local = context;
	const struct container *container = local_container(local, request);
	struct container_view view;
	struct error problem;
	const json_t *size;
	json_t *options;
	struct exec *exec;

	if (!container)
		return;
	view = container_view(container);
	if (view.state != CONTAINER_RUNNING) {
		api_reply_error(request, 409, "Container %s is not running", view.record->id);
		return;
	}
	if (view.paused) {
		api_reply_error(request, 409,
				"Container %s is paused, unpause the container before exec",
				view.record->id);
		return;
	}
	if (api_request_json(request, &options, &problem) < 0) {
		api_reply_problem(request, &problem);
		return;
	}
	exec = check(request, options) ? calloc(1, sizeof(*exec)) : NULL;
	if (!exec) {
		json_decref(options);
		return;
	}
	make_room(local);
	exec->local = local;
	exec->options = options;
	exec->tty = json_is_true(json_object_get(options, "Tty"));
	/* Clients say it here since API 1.42, or the program sees its terminal grow. */
	size = json_object_get(options, "ConsoleSize");
	set_size(exec, json_integer_value(json_array_get(size, 0)),
		 json_integer_value(json_array_get(size, 1)));
	strcpy(exec->container, view.record->id);
	local_random_id(exec->id);
	exec->next = local->execs;
	local->execs = exec;
	tell_command(exec, "exec_create");
	api_reply_json(request, 201, json_pack("{s:s}", "Id", exec->id));
}

/* -- what goes to and fro --------------------------------------------------------------------- */
static int send_bytes(struct exec *exec, enum log_stream stream, const char *bytes, size_t length)
{
	const enum api_frame_stream which =
	    stream == LOG_STDERR ? API_FRAME_STDERR : API_FRAME_STDOUT;

	if (exec->hijack)
		return exec->tty ? api_hijack_write(exec->hijack, bytes, length)
				 : api_hijack_frame(exec->hijack, which, bytes, length);
	if (exec->stream)
		return exec->tty ? api_stream_write(exec->stream, bytes, length)
				 : api_stream_frame(exec->stream, which, bytes, length);
	return 0;
}

static void said(void *arg, enum log_stream stream, const char *bytes, size_t length)
{
	struct exec *exec = arg;

	if (send_bytes(exec, stream, bytes, length) != -ENOBUFS)
		return;
	memcpy(exec->held, bytes, length);
	exec->held_length = length;
	exec->held_stream = stream;
	container_exec_pause(exec->command, true);
}

static void client_drained(void *argument)
{
	struct exec *exec = argument;

	if (!exec->held_length ||
	    send_bytes(exec, exec->held_stream, exec->held, exec->held_length) == -ENOBUFS)
		return;
	exec->held_length = 0;
	container_exec_pause(exec->command, false);
}

static void client_typed(void *argument, const void *bytes, size_t size)
{
	const struct exec *exec = argument;

	if (container_exec_write(exec->command, bytes, size) == -ENOBUFS)
		api_hijack_pause(exec->hijack, true);
}

static void input_drained(void *arg)
{
	const struct exec *exec = arg;

	if (exec->hijack)
		api_hijack_pause(exec->hijack, false);
}

static void client_ended(void *argument)
{
	const struct exec *exec = argument;

	if (!exec->tty)
		container_exec_end_input(exec->command);
}

static void let_go(struct exec *exec, int exit_code)
{
	exec->exit_code = exit_code;
	exec->over = true;
	if (exec->command) {
		exec->pid = container_exec_pid(exec->command);
		container_exec_close(exec->command);
		exec->command = NULL;
	}
	if (exec->hijack)
		api_hijack_end(exec->hijack);
	if (exec->stream)
		api_stream_end(exec->stream, false);
	exec->hijack = NULL;
	exec->stream = NULL;
}

static void finish(struct exec *exec, int exit_code)
{
	char code[16];

	snprintf(code, sizeof(code), "%d", exit_code);
	tell(exec, "exec_die", code);
	let_go(exec, exit_code);
}

static void ended(void *arg, int exit_code, const char *error)
{
	struct exec *exec = arg;
	char line[WORDS_MAX + 2];

	if (error)
		send_bytes(exec, LOG_STDOUT, line,
			   (size_t)snprintf(line, sizeof(line), "%.*s\r\n", WORDS_MAX - 1, error));
	finish(exec, exit_code);
}

/* As when somebody closes a terminal's window. */
static void client_gone(void *argument)
{
	finish(argument, 128 + SIGHUP);
}

/* -- POST /exec/{id}/start -------------------------------------------------------------------- */
/* A list that ends with NULL, of texts that belong to the JSON; to be freed. */
static const char **texts_of(const json_t *options, const char *key)
{
	const json_t *list = json_object_get(options, key), *text;
	const char **texts = calloc(json_array_size(list) + 1, sizeof(*texts));
	size_t i;

	json_array_foreach (list, i, text) {
		if (texts)
			texts[i] = json_string_value(text);
	}
	return texts;
}

static int start_command(struct exec *exec, struct container *container, bool input, bool detach,
			 struct error *error)
{
	const struct exec_events events = {said, input_drained, ended, exec};
	AUTO_FREE const char **args = texts_of(exec->options, "Cmd");
	AUTO_FREE const char **env = texts_of(exec->options, "Env");
	const struct exec_options options = {
	    .args = args,
	    .env = env,
	    .user = json_text(exec->options, "User"),
	    .workdir = json_text(exec->options, "WorkingDir"),
	    .tty = exec->tty,
	    .rows = exec->rows,
	    .columns = exec->columns,
	    .alone = detach,
	    .input = input && json_is_true(json_object_get(exec->options, "AttachStdin")),
	    .privileged = json_is_true(json_object_get(exec->options, "Privileged"))};
	int rc;

	if (!args || !env)
		return error_set(error, -ENOMEM, "out of memory");
	rc = container_exec_start(container, &options, &events, &exec->command, error);
	if (!rc && exec->rows)
		container_exec_resize(exec->command, exec->rows, exec->columns);
	return rc;
}

static void attach(struct exec *exec, struct api_request *request)
{
	static const struct api_hijack_events hijack = {client_typed, client_ended, client_drained,
							client_gone};
	static const struct api_stream_events stream = {client_drained, client_gone};

	const char *type = api_request_output_type(request, exec->tty);

	if (api_request_wants_upgrade(request))
		exec->hijack = api_hijack_start(request, type, &hijack, exec);
	else
		exec->stream = api_stream_start(request, 200, type, &stream, exec);
	if (!exec->hijack && !exec->stream)
		client_gone(exec);
}

void local_exec_start(struct api_request *request, void *context)
{
	struct local *local = context;
	struct exec *exec = find(local, request);
	struct container *container;
	AUTO_JSON json_t *json = NULL;
	struct error problem;
	struct error error;
	size_t size;
	bool detach;
	int rc;

	if (!exec)
		return;
	api_request_body(request, &size);
	if (size && api_request_json(request, &json, &problem) < 0) {
		api_reply_problem(request, &problem);
		return;
	}
	if (exec->started) {
		api_reply_error(request, 409, "Error: Exec command %s has already run", exec->id);
		return;
	}
	container = runtime_find(local->options.runtime, exec->container);
	if (!container) {
		api_reply_not_found(request, "container", exec->container);
		return;
	}
	detach = json_is_true(json_object_get(json, "Detach"));
	exec->started = true;
	tell_command(exec, "exec_start");
	rc = start_command(exec, container, !detach && api_request_wants_upgrade(request), detach,
			   &error);
	if (detach && rc < 0) {
		finish(exec, CODE_NOT_STARTED);
		api_reply_error(request, local_status(rc), "%s", error.message);
	} else if (detach) {
		api_reply_empty(request, 200);
	} else {
		attach(exec, request);
		/* The client has to be told where it looks: in the stream. */
		if (rc < 0)
			ended(exec, CODE_NOT_STARTED, error.message);
	}
}

/* -- resize, inspect -------------------------------------------------------------------------- */
void local_exec_resize(struct api_request *request, void *context)
{
	const struct api_query *query = api_request_query(request);
	struct exec *exec = find(context, request);
	int64_t rows = 0, columns = 0;
	struct error problem;

	if (!exec)
		return;
	if (api_query_int64(query, "h", 0, &rows, &problem) < 0 ||
	    api_query_int64(query, "w", 0, &columns, &problem) < 0) {
		api_reply_problem(request, &problem);
		return;
	}
	set_size(exec, rows, columns);
	api_reply_empty(request, 200);
}

void local_exec_inspect(struct api_request *request, void *context)
{
	const struct exec *exec = find(context, request);
	const json_t *options;
	json_t *arguments, *program;

	if (!exec)
		return;
	options = exec->options;
	arguments = json_copy(json_object_get(options, "Cmd"));
	program = json_incref(json_array_get(arguments, 0));
	json_array_remove(arguments, 0);
	api_reply_json(
	    request, 200,
	    json_pack("{s:s, s:b, s:o, s:{s:b, s:o, s:o, s:b}, s:b, s:b, s:b, s:b, s:s, s:s, s:i}",
		      "ID", exec->id, "Running", exec->command != NULL, "ExitCode",
		      exec->over ? json_integer(exec->exit_code) : json_null(), "ProcessConfig",
		      "tty", exec->tty, "entrypoint", program, "arguments", arguments, "privileged",
		      json_is_true(json_object_get(options, "Privileged")), "OpenStdin",
		      json_is_true(json_object_get(options, "AttachStdin")), "OpenStderr",
		      json_is_true(json_object_get(options, "AttachStderr")), "OpenStdout",
		      json_is_true(json_object_get(options, "AttachStdout")), "CanRemove", false,
		      "ContainerID", exec->container, "DetachKeys", "", "Pid",
		      exec->command ? container_exec_pid(exec->command) : exec->pid));
}

void local_exec_close_all(struct local *local)
{
	while (local->execs) {
		struct exec *exec = local->execs;
		local->execs = exec->next;
		if (exec->command)
			let_go(exec, 0);
		free_exec(exec);
	}
}
