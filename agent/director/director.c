// SPDX-License-Identifier: BSD-2-Clause
/* The director's life, and its events: verdicts, names, outliers, the machine's addresses and local commands. */
#include <errno.h>
#include <sys/epoll.h>

#include "agent/director/internal.h"
#include "agent/static/control.h"
#include "agent/static/journal.h"
#include "agent/static/targets.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/kept_file.h"
#include "dataplane/addresses.h"
#include "dataplane/library/daemon.h"
#include "lbtables/array.h"

enum { TICK_MS = 1000, PENDING_MS = 100, RAMP_MS = 250, RETRY_MS = 5000, COMMANDS_MAX = 128 };

struct local_command {
	struct control_answer answer;
	uint64_t change;
};

static void log_line(void *director, const char *line)
{
	const struct director *d = director;

	d->setup.log(d->setup.context, line);
}

static struct ip_address choose_source(void *director, struct ip_address server)
{
	return targets_source(&((struct director *)director)->sources.dp, server);
}

static bool is_cut_off(void *director, struct ip_address server)
{
	return dp_addresses_is_cut_off(((struct director *)director)->setup.pin_dir, server);
}

static bool refuses_clients(void *director, struct ip_address server, uint16_t port)
{
	const struct director *d = director;
	struct dp_view *view;
	bool refuses;

	if (dp_view_glance(d->setup.pin_dir, d->setup.run_dir, &view, NULL))
		return false;
	refuses = library_tables_refuse(&dp_view_tables(view)->director, server, port);
	dp_view_close(view);
	return refuses;
}

static int take_command(void *director, const char *const *words, size_t count, struct error *reply)
{
	struct director *d = director;
	struct override_result last;

	if (d->command_count == COMMANDS_MAX || !ARRAY_ROOM(d->commands, d->command_count))
		return error_set(reply, -EBUSY, "too many commands wait for %s; check that disk", d->setup.state_dir);
	if (overrides_command(&d->local, &d->mesh, d->own_dir, words, count, &last, reply))
		return reply->code;
	log_line(d, reply->message);
	mesh_apply_changed(d->setup.mesh);
	return 0;
}

void director_end_overrides(struct director *d, const struct overrides *decided)
{
	struct error error;

	if (!overrides_end(&d->local, &d->mesh, decided))
		return;
	log_line(d, "a command to the cluster has ended an override that --local had set for the same server");
	if (overrides_store(d->own_dir, &d->local, &error))
		log_line(d, error.message);
	mesh_apply_changed(d->setup.mesh);
	d->ending_change = mesh_apply_changes(d->setup.mesh);
}

static void serve_command(struct director *d)
{
	struct control_answer answer;

	if (!control_take(d->control, take_command, d, &answer))
		return;
	if (answer.reply.code)
		control_answer(&answer);
	else
		d->commands[d->command_count++] = (struct local_command){answer, mesh_apply_changes(d->setup.mesh)};
}

static bool read_host(struct director *d)
{
	struct host now;
	bool changed;

	if (host_read(d->uplink, &now))
		return false;
	changed = !host_equals(&now, &d->host);
	host_inherit(&now, &d->host);
	host_free(&d->host);
	d->host = now;
	return changed;
}

static void on_timer(uv_timer_t *timer)
{
	struct director *d = timer->data;

	d->has_new_names |= resolver_work(d->resolver);
	for (size_t i = 0; i < d->pool_count && uv_now(timer->loop) >= d->retry_at; i++)
		d->retries |= d->pools[i].cannot_check;
	for (size_t i = 0; i < d->pool_count; i++)
		d->is_stale |= d->pools[i].leaves_at && uv_now(timer->loop) >= d->pools[i].leaves_at;
	if (d->retries)
		d->retry_at = uv_now(timer->loop) + RETRY_MS;
	uv_timer_set_repeat(timer, d->ramps.due_ms ? RAMP_MS : TICK_MS);
	if (d->is_stale || d->has_new_names || d->retries || slow_start_is_due(&d->ramps))
		mesh_apply_changed(d->setup.mesh);
	d->is_stale = false;
}

static void on_events(uv_poll_t *poll, int status, int events)
{
	struct director *d = poll->data;
	struct epoll_event ready[8];
	bool changed = false;

	(void)status, (void)events;
	for (int i = epoll_wait(d->events, ready, 8, 0); i-- > 0;) {
		const int fd = ready[i].data.fd;

		if (fd == checks_fd(d->checks))
			changed |= checks_work(d->checks);
		else if (fd == outliers_fd(d->outliers))
			changed |= outliers_work(d->outliers);
		else if (fd == d->control)
			serve_command(d);
		else if (fd == d->addresses && host_watch_drain(fd) && read_host(d))
			changed = d->rereads = true;
		else if (fd == resolver_fd(d->resolver) && resolver_work(d->resolver))
			changed = d->has_new_names = true;
	}
	d->is_stale |= changed;
	if (changed)
		uv_timer_start(&d->timer, on_timer, (uint64_t)pace_left_ms(&d->pace), TICK_MS);
}

static int watch(const struct director *d, int fd)
{
	return fd < 0 ? fd : epoll_ctl(d->events, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) ? -errno : 0;
}

static void close_parts(struct director *d)
{
	checks_close(steal_ptr(&d->checks));
	resolver_close(steal_ptr(&d->resolver));
	outliers_close(steal_ptr(&d->outliers));
	overrides_free(&d->local);
	cleanup_fd(&d->addresses);
	cleanup_fd(&d->control);
	d->addresses = d->control = -1;
}

static int restore_overrides(struct director *d)
{
	const int err = kept_file_restore(d->own_dir, d->setup.state_dir, OVERRIDES_FILE);
	struct error error;

	if (err) {
		error_set(&error, err, "cannot restore %s/" OVERRIDES_FILE ": %s; repeat the commands with --local",
			  d->setup.state_dir, strerror(-err));
		log_line(d, error.message);
	}
	return overrides_restore(d->own_dir, &d->local, &error);
}

static int open_parts(struct director *d)
{
	const struct checks_options checks = {d->setup.run_dir, log_line, choose_source, refuses_clients, d, false, is_cut_off};
	const struct outliers_options outliers = {
	    .pin_dir = d->setup.pin_dir, .run_dir = d->setup.run_dir, .report_dir = d->own_dir, .log = log_line, .context = d};
	struct error error;
	int err = durable_make_folder(d->own_dir, 0755);

	if (!err)
		err = checks_open(&checks, &d->checks, &error);
	if (!err)
		err = outliers_open(&outliers, &d->outliers);
	if (!err)
		err = restore_overrides(d);
	d->resolver = resolver_open(d->setup.run_dir, d->setup.state_dir, log_line, d);
	d->addresses = host_watch();
	d->control = control_listen(d->own_dir, &error);
	if (!err)
		err = !d->resolver ? -ENOMEM : watch(d, checks_fd(d->checks)) ?: watch(d, outliers_fd(d->outliers)) ?: watch(d, resolver_fd(d->resolver)) ?: watch(d, d->addresses) ?: watch(d, d->control);
	if (err) {
		close_parts(d);
		return err;
	}
	read_host(d);
	return uv_timer_start(&d->timer, on_timer, TICK_MS, TICK_MS);
}

static int follow(void *director, const struct mesh_state *state, const struct mesh_self *self, const char *uplink)
{
	struct director *d = director;
	int err = 0;

	d->state = state;
	d->vtep = self->vtep;
	d->uplink = uplink;
	snprintf(d->node_id, sizeof(d->node_id), "%s", self->node_id ?: "");
	for (size_t i = 0; !err && !d->checks && i < state->services.count; i++)
		if (mesh_state_service(state, i)->pool)
			err = open_parts(d);
	if (err || !d->checks)
		return err;
	pace_begin(&d->pace);
	err = pools_follow(d);
	d->is_stale = err == -EAGAIN;
	if (d->is_stale)
		uv_timer_start(&d->timer, on_timer, resolver_is_pending(d->resolver) ? PENDING_MS : 1, TICK_MS);
	return err;
}

static void plan(void *director, struct dp_plan *to)
{
	director_plan(director, to);
	pace_end(&((struct director *)director)->pace, false);
}

static void print_names(void *director, FILE *file)
{
	const struct director *d = director;

	for (uint32_t i = 0; i < d->mesh.service_count; i++)
		journal_print_backends(file, &d->mesh, &d->host, &d->mesh.services[i]);
}

static void applied(void *director)
{
	struct director *d = director;

	if (d->outliers && !d->is_stale)
		outliers_applied(d->outliers);
}

static int save(void *director)
{
	const struct director *d = director;
	const int err = kept_file_save(d->own_dir, d->setup.state_dir, OVERRIDES_FILE);

	if (err)
		return err;
	return kept_file_save(d->setup.run_dir, d->setup.state_dir, RESOLVER_FILE);
}

static void saved(void *director, const struct mesh_mark *mark, const struct error *error)
{
	struct director *d = director;
	size_t waiting = 0;

	d->in_force = mark->version;
	d->saved_change = mark->changes;
	director_answer_waiting(d);
	for (size_t i = 0; i < d->command_count; i++) {
		struct local_command *command = &d->commands[i];

		if (command->change > mark->changes) {
			d->commands[waiting++] = *command;
			continue;
		}
		control_warn(&command->answer.reply, error);
		control_answer(&command->answer);
	}
	d->command_count = waiting;
}

static void handle_closed(uv_handle_t *handle)
{
	struct director *d = handle->data;

	if (--d->handles)
		return;
	close_parts(d);
	pools_clear(d);
	overrides_free(&d->told);
	dp_plan_free(&d->sources);
	host_free(&d->host);
	for (size_t i = 0; i < d->waiting_count; i++)
		fl__survey__free_unpacked(d->waiting[i].question, NULL);
	free(d->waiting);
	for (size_t i = 0; i < d->command_count; i++)
		close(d->commands[i].answer.client);
	free(d->commands);
	ramps_free(&d->ramps);
	free(d->own_dir);
	close(d->events);
	free(d);
}

static void close_director(void *director)
{
	uv_close((uv_handle_t *)&((struct director *)director)->poll, handle_closed);
	uv_close((uv_handle_t *)&((struct director *)director)->timer, handle_closed);
}

struct director *director_open(const struct director_setup *setup)
{
	AUTO_FREE struct director *d = malloc(sizeof(*d));
	AUTO_FD int events = epoll_create1(EPOLL_CLOEXEC);

	if (!d || events < 0)
		return NULL;
	*d = (struct director){.setup = *setup, .local.below = &d->told, .addresses = -1, .control = -1, .handles = 2};
	if (asprintf(&d->own_dir, "%s/" DP_DIRECTOR_DIR, setup->run_dir) < 0 || uv_poll_init(setup->loop, &d->poll, events))
		return NULL;
	d->events = steal_fd(&events);
	uv_timer_init(setup->loop, &d->timer);
	d->poll.data = d->timer.data = d;
	uv_poll_start(&d->poll, UV_READABLE, on_events);
	mesh_apply_set_director(setup->mesh,
				&(struct mesh_director){follow, plan, print_names, applied, save, saved, close_director, d});
	return steal_ptr(&d);
}
