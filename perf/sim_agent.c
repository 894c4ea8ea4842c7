/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/sim_agent.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/base/id_map.h"
#include "control/base/list.h"

enum { LINES_A_MESSAGE = 16 };

struct sim_task {
	const char *id;
	Fl__TaskState state;
	uint64_t runs_at; /* 0: it does not wait for its start */
	uint64_t pass;
	char id_text[];
};

/* Somebody reads our tasks' lines. */
struct sim_reader {
	struct list entry;
	uint64_t subscription;
	char **tasks;
	size_t task_count, next; /* line */
};

struct sim_agent {
	struct session *session;
	bool lags;
	struct id_map tasks;
	struct list readers;
	struct sim_agent_counts counts;
	uint32_t start_ms;
	unsigned int lines;
	uint64_t pass;
	uv_timer_t timer, logs;
	unsigned int handles;
	void (*said)(void *context, const char *line);
	void *context;
};

static void report(struct sim_agent *agent, struct sim_task *task, Fl__TaskState state)
{
	Fl__TaskStatus status = FL__TASK_STATUS__INIT;
	Fl__ContainerStatus container = FL__CONTAINER_STATUS__INIT;

	if (task->state == FL__TASK_STATE__RUNNING)
		agent->counts.running--;
	if (state == FL__TASK_STATE__RUNNING)
		agent->counts.running++;
	task->state = state;
	container.container_id = task->id_text;
	status.container_status = &container;
	status.has_state = status.has_timestamp = true;
	status.state = state;
	status.timestamp = clock_wall_ns();
	status.message = (char *)(uintptr_t) "simulated";
	session_report(agent->session, task->id, &status);
}

/* -- tasks ------------------------------------------------------------------------------------- */

static void tick(uv_timer_t *timer)
{
	struct sim_agent *agent = timer->data;
	const uint64_t time = uv_now(timer->loop);
	uint64_t next = UINT64_MAX;
	struct sim_task *task;

	for (size_t slot = 0; (task = id_map_next(&agent->tasks, &slot));) {
		if (task->runs_at && task->runs_at <= time) {
			task->runs_at = 0;
			report(agent, task, FL__TASK_STATE__RUNNING);
		}
		if (task->runs_at && task->runs_at < next)
			next = task->runs_at;
	}
	if (next != UINT64_MAX)
		uv_timer_start(timer, tick, next - time, 0);
}

static void heed(struct sim_agent *agent, struct sim_task *task, Fl__TaskState desired)
{
	if (task->state > FL__TASK_STATE__RUNNING)
		return;
	if (desired > FL__TASK_STATE__COMPLETE) {
		task->runs_at = 0;
		report(agent, task, FL__TASK_STATE__SHUTDOWN);
		return;
	}
	if (task->state < FL__TASK_STATE__READY) {
		report(agent, task, FL__TASK_STATE__ACCEPTED);
		report(agent, task, FL__TASK_STATE__PREPARING);
		report(agent, task, FL__TASK_STATE__READY);
	}
	if (desired <= FL__TASK_STATE__READY || task->state >= FL__TASK_STATE__STARTING)
		return;
	report(agent, task, FL__TASK_STATE__STARTING);
	if (agent->start_ms) {
		task->runs_at = uv_now(agent->timer.loop) + agent->start_ms;
		if (!uv_is_active((uv_handle_t *)&agent->timer))
			uv_timer_start(&agent->timer, tick, agent->start_ms, 0);
	} else {
		report(agent, task, FL__TASK_STATE__RUNNING);
	}
}

static void take_task(struct sim_agent *agent, const Fl__Task *told)
{
	struct sim_task *task = id_map_get(&agent->tasks, told->id);

	if (!task) {
		task = calloc(1, sizeof(*task) + strlen(told->id) + 1);
		if (!task)
			abort();
		strcpy(task->id_text, told->id);
		task->id = task->id_text;
		task->state = told->status ? told->status->state : FL__TASK_STATE__ASSIGNED;
		agent->counts.running += task->state == FL__TASK_STATE__RUNNING;
		if (id_map_add(&agent->tasks, task))
			abort();
	}
	task->pass = agent->pass;
	heed(agent, task, told->desired_state);
}

static void drop_task(struct sim_agent *agent, const char *id)
{
	struct sim_task *task = id_map_remove(&agent->tasks, id);

	if (task)
		agent->counts.running -= task->state == FL__TASK_STATE__RUNNING;
	free(task);
}

static void drop_others(struct sim_agent *agent)
{
	struct sim_task *task;
	size_t slot = 0;

	while ((task = id_map_next(&agent->tasks, &slot))) {
		if (task->pass == agent->pass)
			continue;
		drop_task(agent, task->id);
		slot = 0;
	}
}

static void assigned(void *context, const Fl__Assignments *assignments)
{
	struct sim_agent *agent = context;

	agent->pass++;
	agent->counts.complete += assignments->complete != 0;
	agent->counts.changes += !assignments->complete;
	for (size_t i = 0; i < assignments->n_tasks; i++)
		take_task(agent, assignments->tasks[i]);
	for (size_t i = 0; i < assignments->n_removed_tasks; i++)
		drop_task(agent, assignments->removed_tasks[i]);
	if (assignments->complete)
		drop_others(agent);
}

int sim_agent_end_task(struct sim_agent *agent, const char *task_id, Fl__TaskState state)
{
	struct sim_task *task = id_map_get(&agent->tasks, task_id);

	if (!task || task->state > FL__TASK_STATE__RUNNING)
		return -ENOENT;
	report(agent, task, state);
	return 0;
}

/* -- logs -------------------------------------------------------------------------------------- */

static void free_reader(struct sim_reader *reader)
{
	list_remove(&reader->entry);
	for (size_t i = 0; i < reader->task_count; i++)
		free(reader->tasks[i]);
	free(reader->tasks);
	free(reader);
}

/* The next lines, task after task; whether there may be more. */
static int send_lines(struct sim_agent *agent, struct sim_reader *reader)
{
	Fl__LogLine lines[LINES_A_MESSAGE], *list[LINES_A_MESSAGE];
	Fl__LogsMessage message = FL__LOGS_MESSAGE__INIT;
	const size_t all = reader->task_count * agent->lines;
	char text[LINES_A_MESSAGE][32];
	int rc;

	message.has_subscription = true;
	message.subscription = reader->subscription;
	message.lines = list;
	for (size_t at = reader->next; at < all && message.n_lines < LINES_A_MESSAGE; at++) {
		Fl__LogLine *line = &lines[message.n_lines];

		*line = (Fl__LogLine)FL__LOG_LINE__INIT;
		line->task_id = reader->tasks[at / agent->lines];
		line->has_data = true;
		line->data.data = (uint8_t *)text[message.n_lines];
		line->data.len = (size_t)snprintf(text[message.n_lines], sizeof(text[0]),
						  "line %zu\n", at % agent->lines);
		list[message.n_lines++] = line;
	}
	message.has_end = message.end = reader->next + message.n_lines == all;
	rc = session_send_logs(agent->session, &message);
	if (!rc)
		reader->next += message.n_lines;
	return rc ? rc : message.end;
}

static void send_logs(uv_timer_t *timer)
{
	struct sim_agent *agent = timer->data;
	struct list *next;

	for (struct list *at = agent->readers.next; at != &agent->readers; at = next) {
		struct sim_reader *reader = LIST_ENTRY(at, struct sim_reader, entry);
		int rc;

		next = at->next;
		while (!(rc = send_lines(agent, reader)))
			;
		if (rc != -ENOBUFS)
			free_reader(reader);
	}
}

static void logs_drained(void *context, uint64_t subscription)
{
	struct sim_agent *agent = context;

	(void)subscription;
	uv_timer_start(&agent->logs, send_logs, 0, 0);
}

static void logs_wanted(void *context, const Fl__AgentLogsRequest *request)
{
	struct sim_agent *agent = context;
	struct sim_reader *reader = calloc(1, sizeof(*reader));

	if (!reader)
		abort();
	reader->subscription = request->subscription;
	reader->task_count = request->request ? request->request->n_task_ids : 0;
	reader->tasks = calloc(reader->task_count + 1, sizeof(*reader->tasks));
	for (size_t i = 0; i < reader->task_count; i++)
		reader->tasks[i] = strdup(request->request->task_ids[i]);
	list_append(&agent->readers, &reader->entry);
	uv_timer_start(&agent->logs, send_logs, 0, 0);
}

static void logs_cancelled(void *context, uint64_t subscription)
{
	struct sim_agent *agent = context;
	struct list *next;

	for (struct list *at = agent->readers.next; at != &agent->readers; at = next) {
		next = at->next;
		if (LIST_ENTRY(at, struct sim_reader, entry)->subscription == subscription)
			free_reader(LIST_ENTRY(at, struct sim_reader, entry));
	}
}

/* -- the rest ---------------------------------------------------------------------------------- */

static void mesh(void *context, const Fl__MeshUpdate *update)
{
	struct sim_agent *agent = context;
	struct sim_agent_counts *counts = &agent->counts;

	counts->mesh++;
	for (size_t i = 0; i < update->n_services; i++) {
		const Fl__MeshService *service = update->services[i];

		for (size_t j = 0; j < service->n_backends; j++) {
			const Fl__MeshBackend__State state = service->backends[j]->state;

			counts->activated += state == FL__MESH_BACKEND__STATE__ACTIVE;
			counts->drained += state == FL__MESH_BACKEND__STATE__DRAIN;
		}
	}
	if (!agent->lags)
		session_mesh_in_force(agent->session, update->version, false);
}

static void mesh_everywhere(void *context, uint64_t ticket)
{
	((struct sim_agent *)context)->counts.everywhere = ticket;
}

static void told(void *context, const Fl__SessionInfo *info)
{
	((struct sim_agent *)context)->counts.removed = info->removed;
}

static void connected(void *context, bool is)
{
	struct sim_agent *agent = context;

	agent->counts.connected = is;
	agent->counts.connections += is;
}

static void said(void *context, const char *line)
{
	const struct sim_agent *agent = context;

	if (agent->said)
		agent->said(agent->context, line);
}

static void attached(void *context, const Fl__AttachmentAnswer *answer)
{
	struct sim_agent *agent = context;

	agent->counts.attached += answer->attachment != NULL;
	agent->counts.refused += answer->refusal != NULL;
}

int sim_agent_open(const struct sim_agent_options *options, struct sim_agent **out)
{
	struct sim_agent *agent = calloc(1, sizeof(*agent));
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	Fl__Resources resources = FL__RESOURCES__INIT;
	Fl__Platform platform = FL__PLATFORM__INIT;
	const struct session_options session = {.loop = options->loop,
						.identity = options->identity,
						.managers = &options->manager,
						.manager_count = 1,
						.description = &description,
						.events = {.assigned = assigned,
							   .mesh = mesh,
							   .mesh_everywhere = mesh_everywhere,
							   .told = told,
							   .logs_wanted = logs_wanted,
							   .logs_cancelled = logs_cancelled,
							   .logs_drained = logs_drained,
							   .connected = connected,
							   .attached = attached,
							   .said = said,
							   .context = agent}};
	int rc;

	if (!agent)
		return -ENOMEM;
	platform.architecture = (char *)(uintptr_t) "x86_64";
	platform.os = (char *)(uintptr_t) "linux";
	resources.has_nano_cpus = resources.has_memory_bytes = true;
	resources.nano_cpus = INT64_C(64000000000);
	resources.memory_bytes = INT64_C(256) << 30;
	description.hostname = (char *)(uintptr_t)options->hostname;
	description.platform = &platform;
	description.vtep = (char *)(uintptr_t) "127.0.0.1";
	description.resources = &resources;
	agent->start_ms = options->start_ms;
	agent->lags = options->lags;
	agent->lines = options->lines;
	agent->said = options->said;
	agent->context = options->context;
	list_init(&agent->readers);
	rc = session_open(&session, &agent->session);
	if (rc) {
		free(agent);
		return rc;
	}
	uv_timer_init(options->loop, &agent->timer);
	uv_timer_init(options->loop, &agent->logs);
	agent->timer.data = agent->logs.data = agent;
	agent->handles = 2;
	*out = agent;
	return 0;
}

static void handle_closed(uv_handle_t *handle)
{
	struct sim_agent *agent = handle->data;

	if (!--agent->handles)
		free(agent);
}

void sim_agent_close(struct sim_agent *agent, bool orderly)
{
	struct sim_task *task;

	session_close(agent->session, orderly);
	while (!list_is_empty(&agent->readers))
		free_reader(LIST_ENTRY(agent->readers.next, struct sim_reader, entry));
	for (size_t slot = 0; (task = id_map_next(&agent->tasks, &slot));)
		free(task);
	id_map_clear(&agent->tasks);
	uv_close((uv_handle_t *)&agent->timer, handle_closed);
	uv_close((uv_handle_t *)&agent->logs, handle_closed);
}

void sim_agent_count(const struct sim_agent *agent, struct sim_agent_counts *counts)
{
	*counts = agent->counts;
	counts->tasks = agent->tasks.count;
}

struct session *sim_agent_session(struct sim_agent *agent)
{
	return agent->session;
}
