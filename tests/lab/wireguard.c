// SPDX-License-Identifier: BSD-2-Clause
/* Preloaded into fairleadd: sends its netlink requests about WireGuard to the socket $LAB_WIREGUARD (wireguard.py). */
#include <dlfcn.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

enum { FAMILY = 1023 }; /* as in wireguard.py */

static __thread int asked = -1; /* the connection that brings this thread's next reply */

static bool is_about_wireguard(const struct nlmsghdr *request, size_t size)
{
	static const char name[] = "wireguard";

	return request->nlmsg_type == FAMILY ||
	       (request->nlmsg_type == RTM_NEWLINK /* and GENL_ID_CTRL */ && memmem(request, size, name, sizeof(name)));
}

ssize_t mnl_socket_sendto(const struct mnl_socket *nl, const void *request, size_t size)
{
	ssize_t (*real)(const struct mnl_socket *, const void *, size_t) = dlsym(RTLD_NEXT, "mnl_socket_sendto");
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const char *path = getenv("LAB_WIREGUARD");

	if (!path || !is_about_wireguard(request, size))
		return real(nl, request, size);
	snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	asked = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (connect(asked, (const struct sockaddr *)&address, sizeof(address)))
		abort();
	return send(asked, request, size, MSG_NOSIGNAL);
}

ssize_t mnl_socket_recvfrom(const struct mnl_socket *nl, void *reply, size_t room)
{
	ssize_t (*real)(const struct mnl_socket *, void *, size_t) = dlsym(RTLD_NEXT, "mnl_socket_recvfrom");
	ssize_t size;

	if (asked < 0)
		return real(nl, reply, room);
	size = TEMP_FAILURE_RETRY(recv(asked, reply, room, 0));
	close(asked);
	asked = -1;
	return size;
}
