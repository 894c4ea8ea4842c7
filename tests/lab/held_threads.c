// SPDX-License-Identifier: BSD-2-Clause
/* To be preloaded: a daemon's new threads wait while the file $LAB_HOLD exists. Each change of the data plane has a new thread. */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOOK_US = 10000 };

struct held {
	void (*entry)(void *arg);
	void *arg;
};

static void run_when_free(void *context)
{
	const struct held held = *(struct held *)context;
	const char *hold = getenv("LAB_HOLD");

	free(context);
	while (hold && access(hold, F_OK) == 0)
		usleep(LOOK_US);
	held.entry(held.arg);
}

int uv_thread_create(pthread_t *tid, void (*entry)(void *arg), void *arg);
int uv_thread_create(pthread_t *tid, void (*entry)(void *arg), void *arg)
{
	__typeof__(uv_thread_create) *create = dlsym(RTLD_NEXT, "uv_thread_create");
	struct held *held = malloc(sizeof(*held));
	int rc;

	if (!held)
		return -ENOMEM;
	*held = (struct held){entry, arg};
	rc = create(tid, run_when_free, held);
	if (rc)
		free(held);
	return rc;
}
