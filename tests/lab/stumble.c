/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * To be preloaded (tests/nightly/races): a thread loses the CPU for a moment, at random, right
 * after it did what another can see. The scheduler may do the same at any time, and seldom does.
 */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { OFTEN = 2, SELDOM = 12 }; /* one call in so many */
enum { PAUSE_NS_MAX = 24000000, CREDIT_NS = 150000000 };

static int64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* A process pauses for a third of its time at most, so that one with many calls comes to an end. */
static void stumble(unsigned int one_in)
{
	static _Atomic int64_t paid_at;
	const int64_t now = now_ns(), from = paid_at > now ? paid_at : now;
	const uint64_t random = (uint64_t)now * 0x9e3779b97f4a7c15U >> 24;
	const struct timespec pause = {.tv_nsec = PAUSE_NS_MAX >> (random >> 20) % 6};
	const int kept = errno;

	if (random % one_in || from - now > CREDIT_NS)
		return;
	paid_at = from + 3 * pause.tv_nsec;
	nanosleep(&pause, NULL);
	errno = kept;
}

__attribute__((constructor, destructor)) static void at_both_ends(void)
{
	stumble(OFTEN);
}

/* The body of a function that stands in for the C library's. */
#define THEN_STUMBLE(one_in, name, ...)                                                            \
	static __typeof__(name) *_Atomic real;                                                     \
	if (!real)                                                                                 \
		real = dlsym(RTLD_NEXT, #name);                                                    \
	const __auto_type result = real(__VA_ARGS__);                                              \
	stumble(one_in);                                                                           \
	return result

pid_t fork(void)
{
	THEN_STUMBLE(OFTEN, fork);
}

int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *file_actions,
		const posix_spawnattr_t *attrp, char *const argv[], char *const envp[])
{
	THEN_STUMBLE(OFTEN, posix_spawn, pid, path, file_actions, attrp, argv, envp);
}

int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *file_actions,
		 const posix_spawnattr_t *attrp, char *const argv[], char *const envp[])
{
	THEN_STUMBLE(OFTEN, posix_spawnp, pid, file, file_actions, attrp, argv, envp);
}

int pthread_create(pthread_t *newthread, const pthread_attr_t *attr, void *(*start_routine)(void *),
		   void *arg)
{
	THEN_STUMBLE(OFTEN, pthread_create, newthread, attr, start_routine, arg);
}

int kill(pid_t pid, int sig)
{
	THEN_STUMBLE(OFTEN, kill, pid, sig);
}

int rename(const char *old, const char *new)
{
	THEN_STUMBLE(OFTEN, rename, old, new);
}

int fdatasync(int fildes)
{
	THEN_STUMBLE(OFTEN, fdatasync, fildes);
}

int shutdown(int fd, int how)
{
	THEN_STUMBLE(OFTEN, shutdown, fd, how);
}

int socket(int domain, int type, int protocol)
{
	THEN_STUMBLE(SELDOM, socket, domain, type, protocol);
}

int unlink(const char *name)
{
	THEN_STUMBLE(SELDOM, unlink, name);
}

int close(int fd)
{
	THEN_STUMBLE(SELDOM, close, fd);
}

int dup2(int fd, int fd2)
{
	THEN_STUMBLE(SELDOM, dup2, fd, fd2);
}

ssize_t write(int fd, const void *buf, size_t n)
{
	THEN_STUMBLE(SELDOM, write, fd, buf, n);
}

ssize_t writev(int fd, const struct iovec *iovec, int count)
{
	THEN_STUMBLE(SELDOM, writev, fd, iovec, count);
}

ssize_t send(int fd, const void *buf, size_t n, int flags)
{
	THEN_STUMBLE(SELDOM, send, fd, buf, n, flags);
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
	THEN_STUMBLE(SELDOM, sendmsg, fd, message, flags);
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
	THEN_STUMBLE(SELDOM, epoll_wait, epfd, events, maxevents, timeout);
}
