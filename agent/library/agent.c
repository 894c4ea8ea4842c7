// SPDX-License-Identifier: BSD-2-Clause
/* A handle's health checks and metrics. */
#include <errno.h>
#include <sys/epoll.h>

#include "agent/library/fairlead-agent.h"
#include "agent/metrics/data_plane.h"
#include "agent/metrics/process.h"
#include "agent/static/health.h"
#include "agent/static/journal.h"
#include "agent/static/targets.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "dataplane/addresses.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/handle.h"

enum { NAMES_MS = 1000 };

struct agent {
	struct checks *checks;
	struct dp_plan sources; /* only its substitutes */
	bool has_new_targets;   /* in this commit */
	bool has_new_names;
	int64_t names_due_ms;
	struct data_plane_metrics metrics;
	char *page;
};

static int read_check(const char *text, const char *name, const struct check_spec *service, struct check_spec **spec,
		      struct error *error)
{
	AUTO_JSON json_t *value = NULL;
	const int err = text ? json_file_parse(text, strlen(text), name, &value, error) : 0;
	const struct json_place place = json_place_root(value, name, error);

	return err ?: mesh_health_read(&place, service, spec);
}

static int read_checks(struct static_service *s, struct error *error)
{
	int err = read_check(s->check_text, "check", NULL, &s->check, error);

	for (uint32_t i = 0; !err && i < s->backend_count; i++) {
		char name[32];

		snprintf(name, sizeof(name), "backends[%u].check", i);
		err = read_check(s->backends[i].check_text, name, s->check, &s->backends[i].check, error);
	}
	return err ?: mesh_health_finish(s, error);
}

static int validate(const struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	for (uint32_t s = 0; lb->host.unknown && s < mesh->service_count; s++)
		for (uint32_t i = 0; i < mesh->services[s].backend_count; i++)
			if (mesh_server_check(&mesh->services[s], &mesh->services[s].backends[i]))
				return error_set(
				    error, -EOPNOTSUPP,
				    "services[%u].check: in process it cannot take the traffic's way; set FAIRLEAD_FAILED yourself",
				    s);
	return targets_validate(mesh, &lb->host, lb->await_network && !lb->has_committed, error);
}

static void log_line(void *handle, const char *line)
{
	const struct fairlead *lb = handle;

	if (lb->log.write)
		lb->log.write(lb->log.context, line);
}

static struct ip_address choose_source(void *lb, struct ip_address server)
{
	return targets_source(&((struct fairlead *)lb)->agent->sources.dp, server);
}

static bool is_cut_off(void *lb, struct ip_address server)
{
	return dp_addresses_is_cut_off(((struct fairlead *)lb)->dp_options.pin_dir, server);
}

static bool refuses_clients(void *lb, struct ip_address server, uint16_t port)
{
	return library_server_refuses(lb, server, port);
}

static int agent_fd(const struct fairlead *lb)
{
	return checks_fd(lb->agent->checks);
}

static void close_agent(struct fairlead *lb)
{
	epoll_ctl(lb->events, EPOLL_CTL_DEL, agent_fd(lb), NULL);
	checks_close(lb->agent->checks);
	dp_plan_free(&lb->agent->sources);
	data_plane_metrics_release(&lb->agent->metrics);
	free(lb->agent->page);
	free(steal_ptr(&lb->agent));
}

static int open_agent(struct fairlead *lb, struct error *error)
{
	const struct checks_options options = {
	    lb->dp_options.run_dir, log_line, choose_source, refuses_clients, lb, true, is_cut_off};
	AUTO_FREE struct agent *agent = calloc(1, sizeof(*agent));

	if (!agent)
		return error_set(error, -ENOMEM, "out of memory");
	if (checks_open(&options, &agent->checks, error))
		return error->code;
	agent->metrics = (struct data_plane_metrics){.pin_dir = lb->dp_options.pin_dir, .run_dir = lb->dp_options.run_dir};
	lb->agent = steal_ptr(&agent);
	if (!epoll_ctl(lb->events, EPOLL_CTL_ADD, agent_fd(lb), &(struct epoll_event){.events = EPOLLIN}))
		return 0;
	error_set(error, -errno, "cannot wait for health checks: %s", strerror(errno));
	close_agent(lb);
	return error->code;
}

/* A weight matters only to a quorum. */
static bool keeps_targets(const struct fairlead *lb, const struct mesh *mesh)
{
	for (uint32_t i = 0; !lb->changes.all && i < lb->changes.count; i++)
		if (mesh->services[lb->changes.services[i]].check && mesh->services[lb->changes.services[i]].check->quorum)
			return false;
	return lb->has_committed && !lb->changes.all && !lb->changes.members;
}

static int begin(struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	if (keeps_targets(lb, mesh))
		return 0;
	if (validate(lb, mesh, error) || (!lb->agent && !lb->host.unknown && open_agent(lb, error)))
		return error->code;
	if (!lb->agent)
		return 0;
	lb->agent->has_new_targets = true;
	return targets_set(lb->agent->checks, mesh, &lb->host, error);
}

static void find_sources(struct fairlead *lb)
{
	dp_plan_free(&lb->agent->sources);
	static_add_substitutes(lb->committed, &lb->host, &lb->agent->sources);
}

static void end(struct fairlead *lb, bool is_committed)
{
	if (!is_committed) {
		checks_revert(lb->agent->checks);
	} else if (lb->agent->has_new_targets) {
		find_sources(lb);
		lb->stale |= checks_work(lb->agent->checks);
	}
	lb->agent->has_new_targets = false;
	lb->agent->has_new_names |= is_committed;
}

static void mark_failed(struct fairlead *lb, const struct static_service *s, struct dp_service *planned)
{
	checks_write_ahead(lb->agent->checks);
	for (uint32_t i = 0; i < planned->server_count; i++)
		if (s->backends[i].state != DP_DOWN &&
		    !checks_usable(lb->agent->checks, s->name, s->backends[i].address, s->backends[i].port))
			((struct director_server *)planned->servers)[i].state = director_failed_state(&s->server_options);
}

static int write_names(struct fairlead *lb, struct error *error)
{
	const int err = lb->agent->has_new_names ? journal_write(lb->dp_options.run_dir, lb->committed, &lb->host, error) : 0;

	lb->agent->has_new_names = err;
	lb->agent->names_due_ms = clock_steady_ms() + NAMES_MS;
	return err;
}

static bool work(struct fairlead *lb)
{
	struct error error;

	if (lb->pending & FAIRLEAD_ADDRESSES_CHANGED) {
		find_sources(lb);
		lb->agent->has_new_names = true;
		if (targets_set(lb->agent->checks, lb->committed, &lb->host, &error))
			log_line(lb, error.message);
	}
	if (clock_steady_ms() >= lb->agent->names_due_ms)
		(void)write_names(lb, &error);
	return checks_work(lb->agent->checks);
}

__attribute__((constructor)) static void install(void)
{
	static const struct library_agent_ops ops = {read_checks, validate, begin, end, mark_failed, agent_fd, work, close_agent};

	library_agent = &ops;
}

int fairlead_agent_metrics(struct fairlead *lb, unsigned int flags, const char **text)
{
	LIBRARY_CALL(lb);
	struct error error;
	size_t length = 0;
	FILE *page;

	if (!text || flags > FAIRLEAD_NO_HISTOGRAMS)
		return library_refuse(-EINVAL, "give a place for the text, and no flag but FAIRLEAD_NO_HISTOGRAMS");
	if (library_check_attached(lb))
		return -ENODATA;
	if (!lb->agent)
		return library_refuse(-EOPNOTSUPP, "in process there is no such page; use fairlead_backend_counters()");
	if (write_names(lb, &error))
		return library_fail(&error);
	free(steal_ptr(&lb->agent->page));
	page = open_memstream(&lb->agent->page, &length);
	if (!page)
		return library_out_of_memory();
	library_enter(lb);
	process_print(NULL, page);
	(flags ? data_plane_print_brief : data_plane_print)(&lb->agent->metrics, page);
	library_leave(lb);
	if (fclose(page))
		return library_out_of_memory();
	*text = lb->agent->page;
	return (int)length;
}
