// SPDX-License-Identifier: BSD-2-Clause
/* The director's life, and its events: the supervisor's, outliers, the machine's addresses and local commands. */
#include <errno.h>
#include <sys/epoll.h>
#include <sys/param.h>

#include "agent/director/internal.h"
#include "agent/resolver/resolver.h"
#include "agent/static/control.h"
#include "agent/static/journal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/kept_file.h"
#include "dataplane/addresses.h"
#include "lbtables/array.h"

enum {
	TICK_MS = 1000,
	RAMP_MS = 250,
	COMMANDS_MAX = 128,
	PROBE_MS = 300 /* for an owner's answer to the election's first probe */
};

struct local_command {
	struct control_answer answer;
	uint64_t change;
};

static void log_line(void *director, const char *line)
{
	const struct director *d = director;

	d->setup.log(d->setup.context, line);
}

static int take_command(void *director, const char *const *words, size_t count, struct error *reply)
{
	struct director *d = director;

	if (d->command_count == COMMANDS_MAX || !ARRAY_ROOM(d->commands, d->command_count))
		return error_set(reply, -EBUSY, "too many commands wait for %s; check that disk", d->setup.state_dir);
	if (supervisor_command(d->supervisor, words, count, reply))
		return reply->code;
	log_line(d, reply->message);
	mesh_apply_changed(d->setup.mesh);
	return 0;
}

void director_end_overrides(struct director *d, const struct overrides *decided)
{
	if (!d->supervisor || !supervisor_end_overrides(d->supervisor, decided))
		return;
	log_line(d, "a command to the cluster has ended an override that --local had set for the same server");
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

static void on_timer(uv_timer_t *timer);

/* Brings the next tick forward for work that waits. */
static void hurry(struct director *d)
{
	int wait_ms = supervisor_wait_ms(d->supervisor);

	if (wait_ms < 0 && d->is_stale)
		wait_ms = pace_left_ms(&d->pace);
	if (wait_ms < 0 && d->probed_ms)
		wait_ms = (int)(MAX(d->probed_ms, uv_now(d->setup.loop)) - uv_now(d->setup.loop));
	if (wait_ms >= 0 && (uint64_t)wait_ms < uv_timer_get_due_in(&d->timer))
		uv_timer_start(&d->timer, on_timer, (uint64_t)wait_ms, TICK_MS);
}

static bool hand_over_has_ended(const struct director *d)
{
	for (size_t i = 0; i < d->pool_count; i++)
		if (d->pools[i].leaves_at && uv_now(d->setup.loop) >= d->pools[i].leaves_at)
			return true;
	return false;
}

static void confirm_saved(struct director *d)
{
	if (d->supervisor)
		supervisor_review(d->supervisor);
	d->probed_ms = 0;
	d->in_force = d->saved_version;
	director_answer_waiting(d);
}

static void on_timer(uv_timer_t *timer)
{
	struct director *d = timer->data;

	if (d->probed_ms && uv_now(d->setup.loop) >= d->probed_ms)
		confirm_saved(d);
	if (supervisor_work(d->supervisor))
		d->is_stale = true;
	if (hand_over_has_ended(d) || slow_start_is_due(&d->ramps))
		d->is_stale = true;
	uv_timer_set_repeat(timer, d->ramps.due_ms ? RAMP_MS : TICK_MS);
	if (d->is_stale && supervisor_wait_ms(d->supervisor) < 0) {
		mesh_apply_changed(d->setup.mesh);
		d->is_stale = false;
	}
	hurry(d);
}

/* True: they have changed. */
static bool follow_addresses(struct director *d)
{
	if (!host_watch_drain(d->addresses))
		return false;
	if (host_refresh(&d->host, d->uplink) <= 0)
		return false;
	supervisor_refit(d->supervisor);
	return true;
}

static void on_events(uv_poll_t *poll, int status, int events)
{
	enum { DESCRIPTORS = 4 };
	struct director *d = poll->data;
	struct epoll_event ready[DESCRIPTORS];
	const int count = epoll_wait(d->events, ready, DESCRIPTORS, 0);

	(void)status, (void)events;
	for (int i = 0; i < count; i++) {
		const int fd = ready[i].data.fd;

		if (fd == supervisor_fd(d->supervisor))
			d->is_stale |= supervisor_work(d->supervisor) != 0;
		else if (fd == outliers_fd(d->outliers))
			d->is_stale |= outliers_work(d->outliers);
		else if (fd == d->addresses)
			d->is_stale |= follow_addresses(d);
		else
			serve_command(d);
	}
	hurry(d);
}

/* fd may be a negative errno. */
static int watch(const struct director *d, int fd)
{
	if (fd < 0)
		return fd;
	if (epoll_ctl(d->events, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}))
		return -errno;
	return 0;
}

static void close_parts(struct director *d)
{
	supervisor_close(steal_ptr(&d->supervisor));
	outliers_close(steal_ptr(&d->outliers));
	cleanup_fd(&d->addresses);
	cleanup_fd(&d->control);
	d->addresses = d->control = -1;
}

static int open_supervisor(struct director *d)
{
	const struct supervisor_options options = {.mode = SUPERVISOR_CLUSTER,
						   .host = &d->host,
						   .pin_dir = d->setup.pin_dir,
						   .run_dir = d->setup.run_dir,
						   .state_dir = d->setup.state_dir,
						   .overrides_dir = d->own_dir,
						   .told = &d->told,
						   .check_commands = d->setup.check_commands,
						   .no_probes = d->setup.no_probes,
						   .log = log_line,
						   .context = d};
	int err = kept_file_restore(d->own_dir, d->setup.state_dir, OVERRIDES_FILE);
	struct error error;

	if (err) {
		error_set(&error, err, "warning: cannot restore %s/" OVERRIDES_FILE ": %s; repeat the commands with --local",
			  d->setup.state_dir, strerror(-err));
		log_line(d, error.message);
	}
	err = supervisor_open(&options, &d->supervisor, &error);
	if (err)
		return err;
	return watch(d, supervisor_fd(d->supervisor));
}

static int open_outliers(struct director *d)
{
	const struct outliers_options options = {
	    .pin_dir = d->setup.pin_dir, .run_dir = d->setup.run_dir, .report_dir = d->own_dir, .log = log_line, .context = d};
	const int err = outliers_open(&options, &d->outliers);

	if (err)
		return err;
	return watch(d, outliers_fd(d->outliers));
}

static int open_parts(struct director *d)
{
	int err = durable_make_folder(d->own_dir, 0755);

	if (err)
		return err;
	d->addresses = host_watch();
	d->control = control_listen(d->own_dir, &(struct error){0});
	err = watch(d, d->addresses);
	if (!err)
		err = watch(d, d->control);
	if (!err)
		err = open_supervisor(d);
	if (!err)
		err = open_outliers(d);
	if (err) {
		close_parts(d);
		return err;
	}
	(void)host_refresh(&d->host, d->uplink);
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
	for (size_t i = 0; !err && !d->supervisor && i < state->services.count; i++)
		if (mesh_state_service(state, i)->pool)
			err = open_parts(d);
	if (err || !d->supervisor)
		return err;
	pace_begin(&d->pace);
	err = pools_follow(d);
	d->is_stale = err == -EAGAIN;
	hurry(d);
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

	for (uint32_t i = 0; i < d->mesh->service_count; i++)
		journal_print_backends(file, d->mesh, &d->host, &d->mesh->services[i]);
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

/* The answer to a change should tell if another machine has a new address. */
static bool probes_an_address(const struct director *d)
{
	AUTO_FREE struct dp_addresses *all = d->supervisor ? dp_addresses_read(d->setup.pin_dir) : NULL;

	for (uint32_t i = 0; all && i < all->count; i++)
		if (all->at[i].state == DP_ADDRESS_STANDBY && !all->at[i].holder_be)
			return true;
	return false;
}

static void saved(void *director, const struct mesh_mark *mark, const struct error *error)
{
	struct director *d = director;
	size_t waiting = 0;

	if (!d->probed_ms && mark->version != d->in_force && probes_an_address(d))
		d->probed_ms = uv_now(d->setup.loop) + PROBE_MS;
	d->saved_version = mark->version;
	d->saved_change = mark->changes;
	if (d->probed_ms)
		hurry(d);
	else
		confirm_saved(d);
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
	static const struct mesh no_mesh;
	AUTO_FREE struct director *d = malloc(sizeof(*d));
	AUTO_FD int events = epoll_create1(EPOLL_CLOEXEC);

	if (!d || events < 0)
		return NULL;
	*d = (struct director){.setup = *setup, .mesh = &no_mesh, .addresses = -1, .control = -1, .handles = 2};
	if (asprintf(&d->own_dir, "%s/" DP_DIRECTOR_DIR, setup->run_dir) < 0)
		return NULL;
	if (uv_poll_init(setup->loop, &d->poll, events)) {
		free(d->own_dir);
		return NULL;
	}
	d->events = steal_fd(&events);
	uv_timer_init(setup->loop, &d->timer);
	d->poll.data = d->timer.data = d;
	uv_poll_start(&d->poll, UV_READABLE, on_events);
	mesh_apply_set_director(setup->mesh,
				&(struct mesh_director){follow, plan, print_names, applied, save, saved, close_director, d});
	return steal_ptr(&d);
}
