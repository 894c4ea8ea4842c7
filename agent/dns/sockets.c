/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "control/base/cleanup.h"
#include "control/base/netns.h"

enum {
	PORT = 300, /* IANA has given 288 to 307 to nobody: programs in a task hardly want it */
	TRIES = 16,
};

/* port 0: any. Returns the socket. */
static int open_socket(int type, uint16_t *port)
{
	AUTO_FD int fd = socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr = {htonl(DP_DNS_ADDRESS)}};
	socklen_t size = sizeof(address);
	const int on = 1;

	/* Connections to a daemon before this one may be in TIME-WAIT. */
	if (fd < 0 ||
	    (type == SOCK_STREAM &&
	     setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0) ||
	    bind(fd, (const struct sockaddr *)&address, size) < 0 ||
	    getsockname(fd, (struct sockaddr *)&address, &size) < 0)
		return -errno;
	*port = ntohs(address.sin_port);
	return steal_fd(&fd);
}

/* The same port for both. Somebody else's program may be there: then another one does. */
static int open_pair(struct dns_sockets *out, uint16_t *port)
{
	int err = -EADDRINUSE;

	for (int i = 0; i < TRIES && err == -EADDRINUSE; i++) {
		*port = i ? 0 : PORT;
		AUTO_FD int udp = open_socket(SOCK_DGRAM, port);
		AUTO_FD int tcp = udp < 0 ? udp : open_socket(SOCK_STREAM, port);

		err = tcp < 0 ? tcp : 0;
		if (!err) {
			out->udp = steal_fd(&udp);
			out->tcp = steal_fd(&tcp);
		}
	}
	return err;
}

static int open_here(struct dp_dns *dns, struct dp_dns_task *port, struct dns_sockets *out,
		     struct error *error)
{
	int err = open_pair(out, &port->port);

	if (err)
		return error_set(error, err, "cannot open the task's name server: %s",
				 strerror(-err));
	err = dp_dns_add(dns, port, &out->cookie, error);
	if (err) {
		close(out->udp);
		close(out->tcp);
	}
	return err;
}

int dns_sockets_open(struct dp_dns *dns, const char *namespace_, struct dp_dns_task *port,
		     struct dns_sockets *out, struct error *error)
{
	AUTO_FD int task = open(namespace_, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = task < 0 ? -1 : netns_enter(task);

	if (home < 0)
		return error_set(error, -errno, "cannot enter the task's network (%s): %s",
				 namespace_, strerror(errno));
	return open_here(dns, port, out, error);
}
