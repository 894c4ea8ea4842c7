/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_RAFT_TRANSPORT_LOOPBACK_H
#define FL_TESTS_UNIT_RAFT_TRANSPORT_LOOPBACK_H
/* Ports of 127.0.0.1 that members of a test may listen on. */
#include <arpa/inet.h>
#include <stdint.h>
#include <unistd.h>

/*
 * 0: there is none. The last ones stay bound, so that the kernel gives none of them twice, nor to
 * another test while a member is down. Who sets SO_REUSEADDR, as libuv does, can listen there.
 */
static inline uint16_t loopback_free_port(void)
{
	static int held[32];
	static unsigned int count;
	int *place = &held[count++ % (sizeof(held) / sizeof(*held))];
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	uint16_t port = 0;

	if (!bind(fd, (struct sockaddr *)&address, sizeof(address)) &&
	    !getsockname(fd, (struct sockaddr *)&address, &size))
		port = ntohs(address.sin_port);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if (*place)
		close(*place);
	*place = fd;
	return port;
}
#endif
