// SPDX-License-Identifier: BSD-2-Clause
#include "agent/dns/poller.h"

#include <errno.h>
#include <sys/timerfd.h>

#include "control/base/cleanup.h"
#include "dataplane/clock.h"

enum { CALLBACKS_AT_ONCE = 128 }; /* of each kind; then the caller's loop has its turn */

int poller_open(struct poller *poller)
{
	AUTO_FD int fd = epoll_create1(EPOLL_CLOEXEC);
	AUTO_FD int timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);

	if (fd < 0 || timer_fd < 0)
		return -errno;
	if (epoll_ctl(fd, EPOLL_CTL_ADD, timer_fd, &(struct epoll_event){.events = EPOLLIN}))
		return -errno;
	*poller = (struct poller){.fd = steal_fd(&fd), .timer_fd = steal_fd(&timer_fd), .armed_ms = UINT64_MAX};
	list_init(&poller->timers);
	return 0;
}

void poller_close(struct poller *poller)
{
	close(poller->timer_fd);
	close(poller->fd);
}

int poller_watch(struct poller *poller, int operation, int fd, uint32_t events, struct poller_watch *watch)
{
	struct epoll_event event = {.events = events, .data.ptr = watch};

	return epoll_ctl(poller->fd, operation, fd, &event) ? -errno : 0;
}

static struct poller_timer *timer_of(struct list *link)
{
	return LIST_ENTRY(link, struct poller_timer, link);
}

static uint64_t first_due_ms(const struct poller *poller)
{
	return list_is_empty(&poller->timers) ? UINT64_MAX : timer_of(poller->timers.next)->due_ms;
}

/* This also takes back an expiry, so the descriptor needs no read. */
static void arm(struct poller *poller, uint64_t due_ms)
{
	struct itimerspec when = {0};

	if (due_ms != UINT64_MAX)
		when.it_value = (struct timespec){.tv_sec = (time_t)(due_ms / 1000), .tv_nsec = (long)(due_ms % 1000) * 1000000};
	timerfd_settime(poller->timer_fd, TFD_TIMER_ABSTIME, &when, NULL);
	poller->armed_ms = due_ms;
}

void poller_timer_init(struct poller_timer *timer, void (*expired)(void *context), void *context)
{
	*timer = (struct poller_timer){.expired = expired, .context = context};
	list_init(&timer->link);
}

void poller_timer_start(struct poller *poller, struct poller_timer *timer, uint64_t due_ms)
{
	struct list *later = &poller->timers;

	if (!list_is_empty(&timer->link) && timer->due_ms <= due_ms)
		return;
	list_remove(&timer->link);
	timer->due_ms = due_ms;
	while (later->before != &poller->timers && timer_of(later->before)->due_ms > due_ms)
		later = later->before;
	list_append(later, &timer->link);
	if (due_ms < poller->armed_ms)
		arm(poller, due_ms);
}

/* The descriptor stays armed: one needless wakeup is cheaper than a system call for each answer. */
void poller_timer_stop(struct poller_timer *timer)
{
	list_remove(&timer->link);
}

/* One event at a time, because its callback may free the watch of the next. */
static void run_watches(struct poller *poller)
{
	for (int i = 0; i < CALLBACKS_AT_ONCE; i++) {
		const struct poller_watch *watch;
		struct epoll_event event;

		if (epoll_wait(poller->fd, &event, 1, 0) != 1)
			return;
		watch = event.data.ptr;
		if (watch)
			watch->ready(watch->context);
		else
			arm(poller, UINT64_MAX);
	}
}

void poller_work(struct poller *poller)
{
	const uint64_t now_ms = dp_now_ms();

	run_watches(poller); /* first, so that an answer does not time out while the caller is busy */
	for (int i = 0; i < CALLBACKS_AT_ONCE && first_due_ms(poller) <= now_ms; i++) {
		struct poller_timer *timer = timer_of(poller->timers.next);

		poller_timer_stop(timer);
		timer->expired(timer->context);
	}
	if (first_due_ms(poller) < poller->armed_ms)
		arm(poller, first_due_ms(poller));
}
