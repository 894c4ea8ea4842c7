/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/listeners.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/netns.h"
#include "dataplane/machine/netlink_client.h"

static int open_inside(pid_t pid, struct netlink_client *netlink)
{
	char path[64];

	snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
	AUTO_FD int task = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = task < 0 ? -1 : netns_enter(task);

	return home < 0 ? -errno : netlink_client_open(netlink, NETLINK_SOCK_DIAG, NETLINK_TIMEOUT_S);
}

static int note_listener(const struct nlmsghdr *message, void *context)
{
	const struct inet_diag_msg *listener = mnl_nlmsg_get_payload(message);
	struct listeners *all = context;
	uint16_t port;

	if (mnl_nlmsg_get_payload_len(message) < sizeof(*listener))
		return MNL_CB_OK;
	port = ntohs(listener->id.idiag_sport);
	all->listening[port / 8] |= (uint8_t)(1U << port % 8);
	if (listener->idiag_rqueue) /* of a listener: the length of its accept queue */
		all->waiting[port / 8] |= (uint8_t)(1U << port % 8);
	return MNL_CB_OK;
}

static int read_family(struct netlink_client *netlink, uint8_t family, struct listeners *out)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 about;
	} request = {
	    {.nlmsg_len = sizeof(request),
	     .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	     .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
	    {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1U << TCP_LISTEN},
	};

	return netlink_client_request(netlink, &request.header, note_listener, out);
}

int listeners_read(pid_t pid, struct listeners *out)
{
	struct netlink_client netlink;
	int rc = open_inside(pid, &netlink);

	memset(out, 0, sizeof(*out));
	if (rc < 0)
		return rc;
	rc = read_family(&netlink, AF_INET, out);
	if (!rc)
		rc = read_family(&netlink, AF_INET6, out);
	netlink_client_close(&netlink);
	if (rc)
		memset(out, 0, sizeof(*out));
	return rc;
}
