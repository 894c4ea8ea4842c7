// SPDX-License-Identifier: BSD-2-Clause
/* The supervisor's life, and its events. */
#include <errno.h>
#include <sys/epoll.h>

#include "agent/supervisor/internal.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"
#include "dataplane/addresses.h"
#include "dataplane/clock.h"

enum { RETRY_MS = 5000 };

static void log_line(void *supervisor, const char *line)
{
	supervisor_log(supervisor, line);
}

/* NULL: there is no data plane. */
static const struct dp_view *view_of(struct supervisor *s)
{
	struct dp_view *view;

	if (!s->view && !dp_view_glance(s->options.pin_dir, s->options.run_dir, &view, NULL))
		s->view = view;
	return s->view;
}

static struct ip_address choose_source(void *supervisor, struct ip_address server)
{
	const struct supervisor *s = supervisor;

	return targets_source(&s->sources.dp, server);
}

static bool is_cut_off(void *supervisor, struct ip_address server)
{
	const struct supervisor *s = supervisor;

	return dp_addresses_is_cut_off(s->options.pin_dir, server);
}

static bool refuses_clients(void *supervisor, struct ip_address server, uint16_t port)
{
	const struct dp_view *view = view_of(supervisor);

	return view && refusals_come_from(view, server, port);
}

int supervisor_watch(const struct supervisor *s, int fd, struct error *error)
{
	if (epoll_ctl(s->events, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}))
		return error_set(error, -errno, "cannot wait for health checks and names: %s", strerror(errno));
	return 0;
}

static int open_checks(struct supervisor *s, struct error *error)
{
	const struct checks_options options = {.run_dir = s->options.run_dir,
					       .log = log_line,
					       .source_towards = choose_source,
					       .refuses_clients = refuses_clients,
					       .is_cut_off = is_cut_off,
					       .context = s,
					       .is_embedded = s->options.mode == SUPERVISOR_LIBRARY};
	const int err = checks_open(&options, &s->checks, error);

	if (err)
		return err;
	return supervisor_watch(s, checks_fd(s->checks), error);
}

static int open_parts(struct supervisor *s, struct error *error)
{
	const struct supervisor_options *o = &s->options;
	int err;

	s->events = epoll_create1(EPOLL_CLOEXEC);
	if (s->events < 0)
		return error_set(error, -errno, "cannot wait for health checks and names: %s", strerror(errno));
	s->mesh = calloc(1, sizeof(*s->mesh));
	if (!s->mesh)
		return error_set(error, -ENOMEM, "out of memory");
	s->resolver = resolver_create(o->run_dir, o->state_dir, log_line, s);
	if (!s->resolver)
		return error_set(error, -ENOMEM, "cannot look up names: %s", strerror(errno));
	err = supervisor_watch(s, resolver_fd(s->resolver), error);
	if (!err && o->overrides_dir)
		err = overrides_restore(o->overrides_dir, &s->overrides, error);
	if (!err && o->mode != SUPERVISOR_TRIAL)
		err = open_checks(s, error);
	return err;
}

int supervisor_open(const struct supervisor_options *options, struct supervisor **supervisor, struct error *error)
{
	struct supervisor *s = malloc(sizeof(*s));
	int err;

	if (!s)
		return error_set(error, -ENOMEM, "out of memory");
	*s = (struct supervisor){.options = *options, .overrides.below = options->told, .has_new_servers = true};
	err = open_parts(s, error);
	if (err) {
		supervisor_close(s);
		return err;
	}
	*supervisor = s;
	return 0;
}

void supervisor_close(struct supervisor *s)
{
	if (!s)
		return;
	review_close(s);
	checks_close(s->checks);
	resolver_close(s->resolver);
	cleanup_fd(&s->events);
	supervisor_free_mesh(s->mesh, s->services);
	dp_plan_free(&s->sources);
	overrides_free(&s->overrides);
	free(s->undone_overrides);
	free(s);
}

int supervisor_fd(const struct supervisor *s)
{
	return s->events;
}

const struct mesh *supervisor_mesh(const struct supervisor *s)
{
	return s->mesh;
}

uint64_t supervisor_generation(const struct supervisor *s)
{
	return s->generation;
}

static void retry_if_due(struct supervisor *s)
{
	if (dp_now_ms() < s->retry_ms)
		return;
	s->retry_ms = dp_now_ms() + RETRY_MS;
	if (s->lacks_checks)
		supervisor_refit(s);
	for (uint32_t i = 0; i < s->mesh->service_count; i++) {
		if (!s->services[i].retries)
			continue;
		s->services[i].is_due = true;
		s->is_unfinished = true;
	}
}

/* A series of failures is logged once. */
static void advance(struct supervisor *s)
{
	const uint64_t generation = s->generation;
	struct error error = {0};
	const int err = supervisor_advance(s, &error);

	if (err == -EAGAIN)
		return;
	if (err && strcmp(error.message, s->logged.message) != 0)
		supervisor_warn(s, &error);
	s->logged = error;
	if (s->generation != generation)
		s->news |= SUPERVISOR_SERVERS;
}

unsigned int supervisor_work(struct supervisor *s)
{
	unsigned int news;

	supervisor_take_answers(s);
	retry_if_due(s);
	if (s->is_unfinished)
		advance(s);
	if (checks_work(s->checks))
		s->news |= SUPERVISOR_VERDICTS;
	if (dp_now_ms() >= s->refusals.due_ms && mesh_has_servers(s->mesh))
		refusals_log(&s->refusals, view_of(s), log_line, s);
	review_work(s);
	if (s->view)
		dp_view_close(steal_ptr(&s->view));
	news = s->news;
	s->news = 0;
	return news;
}
