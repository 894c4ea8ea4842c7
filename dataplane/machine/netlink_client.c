/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/machine/netlink_client.h"

#include <errno.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/time.h>

enum {
	REPLY_BYTES_MAX = 32 << 10, /* the kernel's largest datagram of a dump */
	ACK_BUFFER_BYTES = 4096,    /* the kernel charges the socket for a whole sk_buff */
};

int netlink_client_open(struct netlink_client *client, int bus, unsigned int timeout_s)
{
	const struct timeval limit = {.tv_sec = timeout_s};

	*client = (struct netlink_client){.socket = mnl_socket_open2(bus, SOCK_CLOEXEC)};
	if (!client->socket)
		return -errno;
	if (mnl_socket_bind(client->socket, 0, MNL_SOCKET_AUTOPID) < 0) {
		const int rc = -errno;

		netlink_client_close(client);
		return rc;
	}
	setsockopt(mnl_socket_get_fd(client->socket), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	return 0;
}

void netlink_client_close(struct netlink_client *client)
{
	if (client->socket)
		mnl_socket_close(client->socket);
	client->socket = NULL;
}

int netlink_client_request(struct netlink_client *client, struct nlmsghdr *request, mnl_cb_t on_reply, void *context)
{
	const bool has_end = (request->nlmsg_flags & NLM_F_ACK) || (request->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP;
	char reply[REPLY_BYTES_MAX] __attribute__((aligned(8)));
	const struct nlmsghdr *first = (const void *)reply;

	request->nlmsg_flags |= NLM_F_REQUEST;
	request->nlmsg_seq = ++client->sequence;
	if (mnl_socket_sendto(client->socket, request, request->nlmsg_len) < 0)
		return -errno;
	for (;;) {
		const ssize_t size = mnl_socket_recvfrom(client->socket, reply, sizeof(reply));
		int rc;

		if (size < 0 && errno == EINTR)
			continue;
		if (size < 0)
			return -errno;
		/* An earlier request that failed may have left replies unread. */
		if (mnl_nlmsg_ok(first, (int)size) && first->nlmsg_seq != client->sequence)
			continue;
		rc = mnl_cb_run(reply, (size_t)size, client->sequence, mnl_socket_get_portid(client->socket), on_reply, context);
		if (rc < 0)
			return -errno;
		if (rc == MNL_CB_STOP || !has_end)
			return 0;
	}
}

int netlink_client_request_once(int bus, struct nlmsghdr *request, mnl_cb_t on_reply, void *context)
{
	struct netlink_client client;
	int rc = netlink_client_open(&client, bus, NETLINK_TIMEOUT_S);

	if (!rc)
		rc = netlink_client_request(&client, request, on_reply, context);
	netlink_client_close(&client);
	return rc;
}

/* The kernel processes a batch within sendto(), so all acknowledgements are already queued. */
static int read_acknowledgements(int fd)
{
	char reply[REPLY_BYTES_MAX] __attribute__((aligned(8)));
	bool acknowledged = false;
	int rc = 0;

	for (;;) {
		const ssize_t size = recv(fd, reply, sizeof(reply), MSG_DONTWAIT);
		const struct nlmsghdr *message = (const void *)reply;
		int rest = (int)size;

		if (size < 0 && errno == EINTR)
			continue;
		if (size < 0)
			return acknowledged ? rc : -EIO;
		for (; mnl_nlmsg_ok(message, rest); message = mnl_nlmsg_next(message, &rest)) {
			const struct nlmsgerr *error = mnl_nlmsg_get_payload(message);

			if (message->nlmsg_type != NLMSG_ERROR)
				continue;
			acknowledged = true;
			rc = rc ? rc : error->error;
		}
	}
}

int netlink_client_batch(const void *bytes, size_t size, int count)
{
	const int send_bytes = (int)size * 2, receive_bytes = count * ACK_BUFFER_BYTES;
	struct netlink_client client;
	int fd, rc = netlink_client_open(&client, NETLINK_NETFILTER, NETLINK_TIMEOUT_S);

	if (rc < 0)
		return rc;
	fd = mnl_socket_get_fd(client.socket);
	/* The batch must fit into one datagram, and each of its messages gets a reply. */
	setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &send_bytes, sizeof(send_bytes));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &receive_bytes, sizeof(receive_bytes));
	rc = mnl_socket_sendto(client.socket, bytes, size) < 0 ? -errno : read_acknowledgements(fd);
	netlink_client_close(&client);
	return rc;
}
