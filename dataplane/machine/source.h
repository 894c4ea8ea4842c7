/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_SOURCE_H
#define FL_DATAPLANE_MACHINE_SOURCE_H
/* The source address of the node's own probes, which must be the one that its forwarded traffic has. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lbtables/ip_address.h"
#include "lbtables/lb_limits.h"

/* It does nothing without an address. The kernel chooses the port if this one is 0 or in use. 0 or a negative errno. */
static inline int source_bind_port(int fd, struct ip_address source, uint16_t port)
{
	struct sockaddr_storage own;
	socklen_t length;

	if (!ip_address_is_set(source))
		return 0;
	length = ip_address_socket(source, port, &own);
	if (port) {
		const int err = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));

		if (!err && !bind(fd, (const struct sockaddr *)&own, length))
			return 0;
	}
	ip_address_socket(source, 0, &own);
	return bind(fd, (const struct sockaddr *)&own, length) ? -errno : 0;
}

/* The same for a health check. is_for_fullnat: the address is one of "sources". */
static inline int source_bind(int fd, struct ip_address source, bool is_for_fullnat)
{
	const uint16_t port = (uint16_t)(LB_CHECK_PORT_FIRST + arc4random_uniform(LB_CHECK_PORTS));

	return source_bind_port(fd, source, is_for_fullnat ? port : 0);
}

/* The kernel's choice; not set: there is no route. Nothing is sent. */
static inline struct ip_address source_towards(struct ip_address address)
{
	union {
		struct sockaddr_storage storage;
		struct sockaddr any;
		struct sockaddr_in in;
		struct sockaddr_in6 in6;
	} at;
	socklen_t length = ip_address_socket(address, 1, &at.storage);
	const int fd = socket(at.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int err;

	if (fd < 0)
		return (struct ip_address){0};
	err = connect(fd, &at.any, length);
	if (!err)
		err = getsockname(fd, &at.any, &length);
	close(fd);
	if (err)
		return (struct ip_address){0};
	return ip_address_is6(address) ? ip_address_of6(at.in6.sin6_addr) : ip_address_of4(at.in.sin_addr);
}
#endif
