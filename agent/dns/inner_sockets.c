/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/inner_sockets.h"

#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "control/base/netns.h"

static ares_socket_t open_inside(int family, int type, int protocol, void *namespace_)
{
	AUTO_NETNS int home = netns_enter(*(int *)namespace_);

	return home < 0 ? ARES_SOCKET_BAD
			: socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
}

static int close_socket(ares_socket_t fd, void *namespace_)
{
	(void)namespace_;
	return close(fd);
}

static int connect_socket(ares_socket_t fd, const struct sockaddr *to, ares_socklen_t size,
			  void *namespace_)
{
	(void)namespace_;
	return connect(fd, to, size);
}

static ares_ssize_t receive(ares_socket_t fd, void *bytes, size_t size, int flags,
			    struct sockaddr *from, ares_socklen_t *from_size, void *namespace_)
{
	(void)namespace_;
	return recvfrom(fd, bytes, size, flags, from, from_size);
}

static ares_ssize_t send_all(ares_socket_t fd, const struct iovec *parts, int count,
			     void *namespace_)
{
	(void)namespace_;
	return writev(fd, parts, count);
}

void inner_sockets_use(ares_channel channel, int *namespace_)
{
	static const struct ares_socket_functions functions = {open_inside, close_socket,
							       connect_socket, receive, send_all};

	ares_set_socket_functions(channel, &functions, namespace_);
}
