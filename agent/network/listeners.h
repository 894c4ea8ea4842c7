/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_LISTENERS_H
#define FL_AGENT_NETWORK_LISTENERS_H
/*
 * The listening TCP sockets, or the unconnected UDP sockets, of a process's network namespace, IPv4 and IPv6,
 * by sock_diag(7).
 *
 * The kernel walks only its table of listeners or of UDP sockets for this, so the event loop may ask.
 * A read of /proc/PID/net/tcp runs on through the connections of all namespaces of the machine.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { LISTENERS_SECLUDED_MAX = 32 };

/* One bit for each port. */
struct listeners {
	uint8_t listening[(UINT16_MAX + 1) / 8];
	uint8_t waiting[(UINT16_MAX + 1) / 8]; /* a connection waits for accept() */
	uint8_t reached[(UINT16_MAX + 1) / 8]; /* it takes IPv4 from outside the namespace */
	/* The first of those that do not: at a loopback address, or for IPv6 alone. */
	struct {
		uint16_t port;
		char address[INET6_ADDRSTRLEN + 2]; /* IPv6 in brackets */
	} secluded[LISTENERS_SECLUDED_MAX];
	unsigned int secluded_count;
};

/* Any thread; it enters the namespace for one system call. 0 or a negative errno, and *out then
 * has no port. */
int listeners_read(pid_t pid, uint8_t protocol, struct listeners *out);

static inline bool listeners_has(const uint8_t *ports, uint32_t port)
{
	return port <= UINT16_MAX && (ports[port / 8] >> (port % 8) & 1);
}
#endif
