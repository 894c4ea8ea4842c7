/* SPDX-License-Identifier: BSD-2-Clause */
/* docker top: as in dockerd the machine's ps says it, of the container's processes. */
#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "agent/engine/container/cgroup_stats.h"
#include "agent/engine/container/internal.h"

enum { WORDS_MAX = 64, OUTPUT_MAX = 4 << 20, COLUMNS_MAX = 64 };

extern char **environ;

/* What a program prints; it must end well. Both outputs are taken: an error is worth reading. */
static int run_program(char *const *words, char **text, struct error *error)
{
	AUTO_FD int output = memfd_create("ps", MFD_CLOEXEC);
	posix_spawn_file_actions_t actions;
	size_t length;
	int status, rc;
	pid_t pid;

	if (output < 0)
		return error_set(error, -errno, "error running ps: %s", strerror(errno));
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output, 1);
	posix_spawn_file_actions_adddup2(&actions, output, 2);
	rc = -posix_spawnp(&pid, words[0], &actions, NULL, words, environ);
	posix_spawn_file_actions_destroy(&actions);
	while (!rc && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	lseek(output, 0, SEEK_SET);
	rc = rc < 0 ? rc : durable_read_fd(output, OUTPUT_MAX, text, &length);
	if (rc < 0)
		return error_set(error, rc, "error running ps: %s", strerror(-rc));
	return status ? error_set(error, -EIO, "error running ps: %.*s", (int)strcspn(*text, "\n"),
				  *text)
		      : 0;
}

/* The last column may hold blanks. */
static json_t *split(char *line, size_t columns)
{
	json_t *fields = json_array();

	for (line += strspn(line, " "); *line; line += strspn(line, " ")) {
		const bool last = json_array_size(fields) + 1 == columns;
		const size_t length = last ? strlen(line) : strcspn(line, " ");
		const char end = line[length];
		line[length] = '\0';
		json_array_append_new(fields, local_text(line));
		line[length] = end;
		line += length;
	}
	return fields;
}

static size_t find_pid(const json_t *titles)
{
	const json_t *title;
	size_t i;

	json_array_foreach (titles, i, title) {
		if (!strcmp(json_string_value(title), "PID"))
			return i;
	}
	return COLUMNS_MAX;
}

static bool is_wanted(const json_t *pids, const char *text)
{
	const json_t *pid;
	size_t i;

	json_array_foreach (pids, i, pid) {
		if (text && json_integer_value(pid) == atoi(text))
			return true;
	}
	return false;
}

static int parse(char *text, const json_t *pids, json_t **out, struct error *error)
{
	char *save, *line = strtok_r(text, "\n", &save);
	json_t *titles = split(line ? line : text, COLUMNS_MAX), *processes = json_array();
	const size_t pid = find_pid(titles);

	while (pid != COLUMNS_MAX && (line = strtok_r(NULL, "\n", &save))) {
		json_t *fields = split(line, json_array_size(titles));
		if (is_wanted(pids, json_string_value(json_array_get(fields, pid))))
			json_array_append(processes, fields);
		json_decref(fields);
	}
	*out = json_pack("{s:o, s:o}", "Processes", processes, "Titles", titles);
	return pid == COLUMNS_MAX
		   ? error_set(error, -EINVAL, "Couldn't find PID field in ps output")
		   : 0;
}

/* input: {"pids", "arguments"} */
static void run(struct local_work *work)
{
	AUTO_FREE char *arguments = strdup(json_text(work->input, "arguments"));
	AUTO_FREE char *text = NULL;
	char *words[WORDS_MAX + 2] = {(char *)"ps"}, *save = NULL;
	size_t count = 1;

	for (char *word = strtok_r(arguments, " ", &save); word && count < WORDS_MAX;
	     word = strtok_r(NULL, " ", &save))
		words[count++] = word;
	work->rc = run_program(words, &text, &work->error);
	if (!work->rc)
		work->rc =
		    parse(text, json_object_get(work->input, "pids"), &work->reply, &work->error);
}

void local_container_top(struct api_request *request, void *context)
{
	const char *arguments = api_query_get(api_request_query(request), "ps_args");
	const struct container *container = local_container(context, request);
	struct container_view view;
	json_t *input;

	if (!container)
		return;
	view = container_view(container);
	if (view.state != CONTAINER_RUNNING) {
		api_reply_error(request, 409, "Container %s is not running", view.record->id);
		return;
	}
	input = json_pack("{s:o, s:s}", "pids",
			  cgroup_stats_processes(cgroup_kind_of_host(), view.record->cgroup_path),
			  "arguments", arguments && *arguments ? arguments : "-ef");
	if (!input)
		api_reply_error(request, 400, "ps_args: holds text that is not UTF-8");
	else
		local_work_start(&(struct local_work){
		    .local = context, .request = request, .input = input, .run = run});
}
