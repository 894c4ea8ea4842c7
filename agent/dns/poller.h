/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_POLLER_H
#define FL_AGENT_DNS_POLLER_H
/*
 * The DNS client's sockets and timers behind one descriptor, which fits into any event loop: fairlead-balancer and
 * libfairlead-agent have no libuv. One thread at a time. A callback may stop and free any watch or timer, also its own.
 */
#include <stdint.h>
#include <sys/epoll.h>

#include "control/base/list.h"

struct poller {
	int fd; /* readable when poller_work is due */
	int timer_fd;
	uint64_t armed_ms;  /* UINT64_MAX: timer_fd is idle */
	struct list timers; /* the earliest first */
};

struct poller_watch {
	void (*ready)(void *context); /* also for an error */
	void *context;
};

struct poller_timer {
	struct list link;
	uint64_t due_ms; /* by dp_now_ms */
	void (*expired)(void *context);
	void *context;
};

/* 0 or a negative errno. The poller must not move. */
int poller_open(struct poller *poller);
void poller_close(struct poller *poller);
/* Runs the callbacks that are due. Does not block. */
void poller_work(struct poller *poller);

/* Operation and events are those of epoll_ctl(2). 0 or a negative errno. */
int poller_watch(struct poller *poller, int operation, int fd, uint32_t events, struct poller_watch *watch);

void poller_timer_init(struct poller_timer *timer, void (*expired)(void *context), void *context);
/* A timer that runs already keeps the earlier of the two times. */
void poller_timer_start(struct poller *poller, struct poller_timer *timer, uint64_t due_ms);
void poller_timer_stop(struct poller_timer *timer);
#endif
