/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_NOTIFY_H
#define FL_CONTROL_BASE_NOTIFY_H
/* The daemon and the service manager that started it, which is systemd or nobody. */
#include <stdbool.h>
#include <stddef.h>

/*
 * Takes what systemd set for this process alone (systemd.exec(5)) out of the environment, and keeps
 * descriptors that it left open from our children. Called once, first of all: before there are
 * threads or children. A child that had NOTIFY_SOCKET would speak for the daemon; crun goes further
 * and waits until the container says READY=1.
 */
void notify_open(void);

/* Whether systemd started the daemon, and waits to hear of it. */
bool notify_has_supervisor(void);

/* The period of its watchdog (watchdog.h). 0: there is none. */
int notify_watchdog_ms(void);

/* Whether standard error is the journal's, which reads priorities ("<6>"). */
bool notify_has_journal(void);

/* Tells the service manager how the daemon is: "READY=1" (sd_notify(3)). Without one it does
 * nothing. */
void notify_supervisor(const char *state);

/*
 * Has the service manager keep a descriptor open while the daemon is started again, under a name of
 * at most 63 letters, for as long as its unit is not stopped (FileDescriptorStoreMax=). False:
 * there is no service manager.
 */
bool notify_keep(const char *name, int fd);
void notify_drop(const char *name);
/* One whose name begins so, which the daemon before us had kept; rest: of its name, rest_size
 * bytes. The caller's to close. -1: there is none. */
int notify_take(const char *prefix, char *rest, size_t rest_size);
#endif
