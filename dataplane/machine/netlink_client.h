/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_NETLINK_CLIENT_H
#define FL_DATAPLANE_MACHINE_NETLINK_CLIENT_H
/*
 * Sends netlink requests to the kernel and reads the replies. Calls block, and return 0 or a
 * negative errno. A client belongs to the network namespace in which it was opened, and serves one
 * thread at a time.
 */
#include <libmnl/libmnl.h>

enum { NETLINK_TIMEOUT_S = 5 }; /* for callers that need no shorter one */

struct netlink_client {
	struct mnl_socket *socket; /* NULL: closed */
	unsigned int sequence;
};

/* bus: NETLINK_ROUTE or another. A request fails with -EAGAIN if the kernel is silent for
 * timeout_s. On failure the client is closed. */
int netlink_client_open(struct netlink_client *client, int bus, unsigned int timeout_s);
void netlink_client_close(struct netlink_client *client); /* a closed one is fine */

/* Sets the request's NLM_F_REQUEST and sequence number, and passes each reply to on_reply (may be
 * NULL). Reads to the end of a dump or to the acknowledgement; without either flag, one reply. */
int netlink_client_request(struct netlink_client *client, struct nlmsghdr *request, mnl_cb_t on_reply, void *context);
/* The same on a socket of its own. */
int netlink_client_request_once(int bus, struct nlmsghdr *request, mnl_cb_t on_reply, void *context);

/* Sends an nfnetlink batch of `count` messages that ask for acknowledgement, on a socket of its
 * own. Returns the first error, or -EIO if the kernel acknowledges nothing. */
int netlink_client_batch(const void *bytes, size_t size, int count);
#endif
