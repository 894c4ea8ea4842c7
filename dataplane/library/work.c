// SPDX-License-Identifier: BSD-2-Clause
/* The library's part of the caller's event loop: one epoll set of a timer, the machine's addresses, the driver
 * and the watcher of outliers. */
#include <errno.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "dataplane/library/handle.h"

/* A small flow table can fill up within a second. */
enum { WORK_MS = 1000, GROW_MS = 250 };

static int set_timer(const struct fairlead *lb, int first_ms)
{
	const struct itimerspec times = {.it_value = {first_ms / 1000, first_ms % 1000 * 1000000L},
					 .it_interval = {lb->tick_ms / 1000, lb->tick_ms % 1000 * 1000000L}};

	return timerfd_settime(lb->timer, 0, &times, NULL);
}

static int watch(const struct fairlead *lb, int fd)
{
	return epoll_ctl(lb->events, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN});
}

static void watch_during_growth(void *handle, bool begins)
{
	struct fairlead *lb = handle;

	if (begins)
		outliers_background_begin(&lb->background, lb->outliers);
	else
		outliers_background_end(&lb->background);
}

static int open_outliers(struct fairlead *lb)
{
	const struct outliers_options options = {.pin_dir = lb->dp_options.pin_dir,
						 .run_dir = lb->dp_options.run_dir,
						 .ops = lb->ops,
						 .dp = &lb->dp,
						 .log = lb->log.write,
						 .context = lb->log.context};

	lb->dp_options.growth_hook = (struct dp_growth_hook){watch_during_growth, lb};
	return outliers_open(&options, &lb->outliers) ?: watch(lb, outliers_fd(lb->outliers)) ? -errno : 0;
}

int library_open_events(struct fairlead *lb, struct error *error)
{
	int err = 0;

	lb->events = epoll_create1(EPOLL_CLOEXEC);
	lb->timer = lb->events < 0 ? -1 : timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	lb->tick_ms = GROW_MS;
	if (lb->timer < 0 || set_timer(lb, GROW_MS) || watch(lb, lb->timer))
		err = -errno;
	if (!err && !lb->host.unknown) {
		lb->addresses = host_watch();
		err = lb->addresses < 0 ? lb->addresses : watch(lb, lb->addresses) ? -errno : 0;
	}
	if (!err && !lb->host.unknown)
		err = open_outliers(lb);
	return err ? error_set(error, err, "cannot wait for events: %s", strerror(-err)) : 0;
}

int fairlead_fd(const struct fairlead *lb)
{
	return lb ? lb->events : library_refuse_null("lb");
}

int library_read_addresses(struct fairlead *lb, struct error *error)
{
	int result;

	if (lb->host.unknown)
		return 0;
	if (!lb->has_committed)
		host_free(&lb->host);
	result = host_refresh(&lb->host, lb->dp_options.uplink);
	lb->addresses_unread = result < 0;
	if (result < 0)
		return error_set(error, result, "cannot list the node's addresses: %s", strerror(-result));
	if (lb->has_committed && result) {
		lb->pending |= FAIRLEAD_ADDRESSES_CHANGED;
		lb->stale |= !lb->committed->node_count || mesh_has_servers(lb->committed);
	}
	return 0;
}

static int write_if_due(struct fairlead *lb, struct error *error)
{
	const bool is_behind = lb->has_committed && (lb->stale || lb->agent_news);
	const int left_ms = is_behind ? pace_left_ms(&lb->pace) : 0;
	const bool retries = lb->write_failed;
	int err;

	if (left_ms)
		set_timer(lb, left_ms);
	if (!is_behind || left_ms)
		return 0;
	pace_begin(&lb->pace);
	err = library_refresh(lb, error);
	pace_end(&lb->pace, err);
	lb->pending |= retries && !err ? FAIRLEAD_LINKS_CHANGED : 0;
	return err;
}

/* step: the driver's work or grow, or NULL. */
static int follow_driver(struct fairlead *lb, bool (*step)(struct dataplane *dp), struct error *error)
{
	int err;

	if (!lb->dp || !step || !step(lb->dp) || !lb->has_committed)
		return 0;
	err = library_write(lb, lb->committed, error);
	lb->pending |= err ? 0 : FAIRLEAD_LINKS_CHANGED;
	return err;
}

/* The watcher wakes ten times a second, and the timer up to four times. That is too often for the driver's work. */
static bool is_work_due(struct fairlead *lb)
{
	struct pollfd fds[] = {{lb->outliers ? outliers_fd(lb->outliers) : -1, POLLIN, 0},
			       {lb->timer, POLLIN, 0},
			       {lb->dp && lb->ops->fd ? lb->ops->fd(lb->dp) : -1, POLLIN, 0},
			       {lb->agent ? library_agent->fd(lb) : -1, POLLIN, 0}};
	const bool is_asked = poll(fds, sizeof(fds) / sizeof(fds[0]), 0) <= 0 || fds[2].revents;
	uint64_t ticks = 0;

	(void)!read(lb->timer, &ticks, sizeof(ticks));
	lb->unworked_ms += ticks > WORK_MS / GROW_MS ? WORK_MS : (int)ticks * lb->tick_ms;
	if (lb->unworked_ms < WORK_MS)
		return is_asked;
	lb->unworked_ms = 0;
	return true;
}

/* A step that fails does not hold up the others. */
int fairlead_work(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	const bool grows = lb->ops->grow && (!lb->has_committed || mesh_has_servers(lb->committed));
	const int tick_ms = grows || lb->ramps.due_ms ? GROW_MS : WORK_MS;
	const bool works = is_work_due(lb);
	struct error errors[3] = {0};
	int events;

	library_drop_view(lb);
	library_enter(lb);
	if ((lb->addresses >= 0 && host_watch_drain(lb->addresses)) || lb->addresses_unread)
		errors[0].code = library_read_addresses(lb, &errors[0]);
	if (lb->outliers_are_stale && !pace_left_ms(&lb->outliers_pace)) {
		pace_begin(&lb->outliers_pace);
		library_follow_outliers(lb);
		pace_end(&lb->outliers_pace, lb->outliers_are_stale);
	}
	if (lb->agent)
		library_agent->work(lb);
	if ((lb->outliers && outliers_work(lb->outliers)) || slow_start_is_due(&lb->ramps))
		lb->stale |= lb->has_committed;
	if (lb->tick_ms != tick_ms) {
		lb->tick_ms = tick_ms;
		set_timer(lb, tick_ms);
	}
	errors[1].code = write_if_due(lb, &errors[1]);
	errors[2].code = follow_driver(lb, works ? lb->ops->work : lb->ops->grow, &errors[2]);
	library_leave(lb);
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
		if (errors[i].code)
			return library_fail(&errors[i]);
	events = lb->pending;
	lb->pending = 0;
	return events;
}
