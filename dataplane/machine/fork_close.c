// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/fork_close.h"

#include <pthread.h>
#include <unistd.h>

#include "lbtables/array.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int *fds;
static size_t count;

static void lock(void)
{
	pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
	pthread_mutex_unlock(&mutex);
}

static void close_in_child(void)
{
	while (count)
		close(fds[--count]);
	unlock();
}

static void install(void)
{
	pthread_atfork(lock, unlock, close_in_child);
}

int fork_close_add(int fd)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, install);
	lock();
	if (fd >= 0 && ARRAY_ROOM(fds, count))
		fds[count++] = fd;
	unlock();
	return fd;
}

void fork_close_now(int fd)
{
	lock();
	for (size_t i = 0; i < count; i++)
		if (fds[i] == fd)
			fds[i] = fds[--count];
	if (fd >= 0)
		close(fd);
	unlock();
}
