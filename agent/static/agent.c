// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/agent.h"

#include <errno.h>
#include <sys/epoll.h>

#include "agent/static/health.h"
#include "agent/static/journal.h"
#include "agent/static/server.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "dataplane/library/handle.h"
#include "dataplane/library/position.h"

enum { NAMES_MS = 1000 };

static int read_check(const char *text, const char *name, const struct check_spec *service, struct check_spec **spec,
		      struct error *error)
{
	AUTO_JSON json_t *value = NULL;
	struct json_place place;

	if (!text)
		return 0;
	if (json_file_parse(text, strlen(text), name, &value, error))
		return error->code;
	place = json_place_root(value, name, error);
	return mesh_health_read(&place, service, spec);
}

static int read_service(struct static_service *s, struct error *error)
{
	if (read_check(s->check_text, "check", NULL, &s->check, error))
		return error->code;
	for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++) {
		struct static_backend *b = &s->backends[i];
		char name[32];

		if (b->name && mesh_servers_read_name(b, error))
			return error->code;
		snprintf(name, sizeof(name), "backends[%u].check", i);
		if (read_check(b->check_text, name, s->check, &b->check, error))
			return error->code;
	}
	return mesh_health_finish(s, error);
}

static int refuse_in_process(const struct mesh *mesh, const struct static_service *s, struct error *error)
{
	for (uint32_t i = 0; i < s->backend_count; i++) {
		if (mesh_server_check(s, &s->backends[i]))
			mesh_refuse(mesh, s, error,
				    ".check: in process it cannot take the traffic's way; set FAIRLEAD_FAILED yourself");
		else if (s->backends[i].name)
			mesh_refuse(mesh, s, error, ".backends[%u].name: in process no name is looked up; give the addresses", i);
		else
			continue;
		error->code = -EOPNOTSUPP;
		return error->code;
	}
	return 0;
}

static int validate(const struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	const bool awaits_network = lb->await_network && !lb->has_committed;

	for (uint32_t i = 0; i < mesh->service_count; i++) {
		if (lb->host.unknown && refuse_in_process(mesh, &mesh->services[i], error))
			return error->code;
		if (targets_validate(mesh, &mesh->services[i], awaits_network ? NULL : &lb->host, error))
			return error->code;
	}
	return 0;
}

static void log_line(void *handle, const char *line)
{
	const struct fairlead *lb = handle;

	if (lb->log.write)
		lb->log.write(lb->log.context, line);
}

struct supervisor *agent_supervisor(const struct fairlead *lb)
{
	return lb->agent->supervisor;
}

static int agent_fd(const struct fairlead *lb)
{
	return supervisor_fd(lb->agent->supervisor);
}

static const struct mesh *mesh_in_force(const struct fairlead *lb)
{
	return supervisor_mesh(lb->agent->supervisor);
}

static bool update(struct fairlead *lb, uint32_t index)
{
	return supervisor_update(lb->agent->supervisor, index);
}

static void close_agent(struct fairlead *lb)
{
	epoll_ctl(lb->events, EPOLL_CTL_DEL, agent_fd(lb), NULL);
	supervisor_close(lb->agent->supervisor);
	data_plane_metrics_release(&lb->agent->metrics);
	free(lb->agent->page);
	free(steal_ptr(&lb->agent));
}

static int open_agent(struct fairlead *lb, struct error *error)
{
	struct supervisor_options options = {.mode = SUPERVISOR_LIBRARY,
					     .host = &lb->host,
					     .pin_dir = lb->dp_options.pin_dir,
					     .run_dir = lb->dp_options.run_dir,
					     .log = log_line,
					     .context = lb};
	AUTO_FREE struct agent *agent = calloc(1, sizeof(*agent));

	if (!agent)
		return error_set(error, -ENOMEM, "out of memory");
	if (lb->file) {
		options.mode = SUPERVISOR_STATIC;
		options.state_dir = lb->state_dir;
		options.no_probes = lb->no_probes;
		options.overrides_dir = options.run_dir;
	}
	if (supervisor_open(&options, &agent->supervisor, error))
		return error->code;
	agent->metrics = (struct data_plane_metrics){.pin_dir = lb->dp_options.pin_dir, .run_dir = lb->dp_options.run_dir};
	lb->agent = steal_ptr(&agent);
	if (!epoll_ctl(lb->events, EPOLL_CTL_ADD, agent_fd(lb), &(struct epoll_event){.events = EPOLLIN}))
		return 0;
	error_set(error, -errno, "cannot wait for health checks: %s", strerror(errno));
	close_agent(lb);
	return error->code;
}

int agent_write_names(struct fairlead *lb, struct error *error)
{
	const int err = journal_write(lb->dp_options.run_dir, mesh_in_force(lb), &lb->host, error);

	lb->agent->has_new_names = err != 0;
	lb->agent->names_due_ms = clock_steady_ms() + NAMES_MS;
	return err;
}

static void take_news(struct fairlead *lb)
{
	const unsigned int news = supervisor_work(lb->agent->supervisor);

	if (news & SUPERVISOR_ANSWERS)
		lb->pending |= FAIRLEAD_NAMES_CHANGED;
	if (news & SUPERVISOR_VERDICTS)
		lb->agent_news |= LIBRARY_NEW_VERDICTS;
	if (news & SUPERVISOR_SERVERS) {
		lb->agent_news |= LIBRARY_NEW_SERVERS;
		lb->stale = true;
		lb->agent->has_new_names = true;
		lb->agent->names_due_ms = 0;
	}
}

static void work(struct fairlead *lb)
{
	struct error error;

	if (lb->pending & FAIRLEAD_ADDRESSES_CHANGED)
		supervisor_refit(lb->agent->supervisor);
	take_news(lb);
	if (lb->agent->has_new_names && clock_steady_ms() >= lb->agent->names_due_ms)
		(void)agent_write_names(lb, &error);
}

static bool changes_only_listed_backends(const struct fairlead *lb, const struct mesh *mesh)
{
	if (!lb->has_committed || lb->changes.all)
		return false;
	for (uint32_t i = 0; i < lb->changes.count; i++) {
		const uint32_t index = lb->changes.services[i];

		if (mesh_has_names(&lb->committed->services[index]) || mesh_has_names(&mesh->services[index]))
			return false;
	}
	return true;
}

static int follow(struct agent *agent, const struct mesh *mesh, struct error *error)
{
	agent->needs_settling = true;
	supervisor_refit(agent->supervisor);
	return supervisor_follow(agent->supervisor, mesh, error);
}

/* A partial commit has not been through fairlead_check. */
static int begin(struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	const struct supervisor_changes changes = {lb->changes.services, lb->changes.count, lb->changes.members};

	if (lb->unchecked && validate(lb, mesh, error))
		return error->code;
	if (lb->host.unknown)
		return 0;
	if (!lb->agent && open_agent(lb, error))
		return error->code;
	lb->agent->has_followed = true;
	lb->agent->generation = supervisor_generation(lb->agent->supervisor);
	if (changes_only_listed_backends(lb, mesh))
		return supervisor_follow_changes(lb->agent->supervisor, mesh, &changes, error);
	return follow(lb->agent, mesh, error);
}

/* Without memory for that, the handle is as before its first commit, so nothing can write the wrong mesh. */
static void go_back(struct fairlead *lb)
{
	struct error error;

	lb->stale = true;
	if (follow(lb->agent, lb->committed, &error) != -ENOMEM)
		return;
	log_line(lb, "warning: out of memory; the tables stay as they are until the next commit");
	lb->has_committed = false;
}

static void end(struct fairlead *lb, bool is_committed)
{
	if (!lb->agent->has_followed)
		return;
	if (!is_committed && lb->has_committed)
		go_back(lb);
	if (!lb->has_committed) {
		close_agent(lb);
		return;
	}
	if (lb->agent->needs_settling)
		supervisor_settle(lb->agent->supervisor);
	lb->agent->has_followed = false;
	lb->agent->needs_settling = false;
	lb->agent->has_new_names = true;
	if (supervisor_generation(lb->agent->supervisor) != lb->agent->generation)
		take_news(lb); /* the new checks begin */
}

void agent_install(void)
{
	static const struct library_agent_ops ops = {.read_service = read_service,
						     .validate = validate,
						     .begin = begin,
						     .end = end,
						     .mesh = mesh_in_force,
						     .update = update,
						     .fd = agent_fd,
						     .work = work,
						     .close = close_agent};

	library_agent = &ops;
}
