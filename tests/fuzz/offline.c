// SPDX-License-Identifier: BSD-2-Clause
#include "tests/fuzz/offline.h"

#include <errno.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "tests/fuzz/need.h"

enum { FDS_MAX = 1024 };

int real_clock(clockid_t clock, struct timespec *now) __asm__("__real_clock_gettime");
int fake_clock(clockid_t clock, struct timespec *now) __asm__("__wrap_clock_gettime");
int fake_timer(int fd, int flags, const struct itimerspec *when, struct itimerspec *old) __asm__("__wrap_timerfd_settime");
int fake_socket(int family, int type, int protocol) __asm__("__wrap_socket");
int fake_bind(int fd, const struct sockaddr *own, socklen_t size) __asm__("__wrap_bind");
int fake_listen(int fd, int backlog) __asm__("__wrap_listen");
int fake_connect(int fd, const struct sockaddr *to, socklen_t size) __asm__("__wrap_connect");
int fake_accept(int fd, struct sockaddr *from, socklen_t *size, int flags) __asm__("__wrap_accept4");

uint64_t offline_now_ms = OFFLINE_BEGIN_MS;

static struct offline_call unconnected[FDS_MAX]; /* by the product's descriptor */
static struct offline_call calls[FDS_MAX];
static size_t call_count;
static int dialed_fd = -1;
static struct ip_address dialer;

int fake_clock(clockid_t clock, struct timespec *now)
{
	if (clock == CLOCK_REALTIME) /* libFuzzer's */
		return real_clock(clock, now);
	*now = (struct timespec){.tv_sec = (time_t)(offline_now_ms / 1000), .tv_nsec = (long)(offline_now_ms % 1000) * 1000000};
	return 0;
}

/* A target calls the product whenever time has passed. */
int fake_timer(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
	(void)fd, (void)flags, (void)when, (void)old;
	return 0;
}

int fake_socket(int family, int type, int protocol)
{
	const bool is_stream = (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM;
	const int kind = is_stream ? SOCK_STREAM : SOCK_SEQPACKET; /* unlike SOCK_DGRAM it tells of a close */
	int pair[2];

	(void)family, (void)protocol;
	NEED(!socketpair(AF_UNIX, kind | SOCK_NONBLOCK, 0, pair) && pair[0] < FDS_MAX);
	unconnected[pair[0]] = (struct offline_call){.fd = pair[1], .is_stream = is_stream};
	return pair[0];
}

int fake_bind(int fd, const struct sockaddr *own, socklen_t size)
{
	(void)fd, (void)own, (void)size;
	return 0;
}

int fake_listen(int fd, int backlog)
{
	(void)backlog;
	return close(unconnected[fd].fd);
}

int fake_connect(int fd, const struct sockaddr *to, socklen_t size)
{
	(void)size;
	NEED(call_count < FDS_MAX);
	unconnected[fd].to = ip_address_of_socket(to);
	calls[call_count++] = unconnected[fd];
	return 0;
}

int fake_accept(int fd, struct sockaddr *from, socklen_t *size, int flags)
{
	const int accepted = dialed_fd;
	struct sockaddr_storage address;

	(void)fd, (void)flags;
	if (accepted < 0) {
		errno = EAGAIN;
		return -1;
	}
	*size = ip_address_socket(dialer, 1, &address);
	memcpy(from, &address, *size);
	dialed_fd = -1;
	return accepted;
}

bool offline_take_call(struct offline_call *call)
{
	if (!call_count)
		return false;
	*call = calls[0];
	call_count--;
	memmove(calls, calls + 1, call_count * sizeof(*calls));
	return true;
}

int offline_dial(struct ip_address from)
{
	int pair[2];

	NEED(dialed_fd < 0 && !socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair));
	dialed_fd = pair[0];
	dialer = from;
	return pair[1];
}

void offline_reset(void)
{
	for (struct offline_call call; offline_take_call(&call);)
		close(call.fd);
	offline_now_ms = OFFLINE_BEGIN_MS;
}
