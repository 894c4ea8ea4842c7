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

static int note_six_only(const struct nlattr *attribute, void *six_only)
{
	if (mnl_attr_get_type(attribute) == INET_DIAG_SKV6ONLY)
		*(bool *)six_only = mnl_attr_get_u8(attribute);
	return MNL_CB_OK;
}

static bool is_reached(const struct nlmsghdr *message, const struct inet_diag_msg *listener)
{
	const uint32_t *at = listener->id.idiag_src;
	bool six_only = false;

	if (listener->idiag_family == AF_INET)
		return ntohl(at[0]) >> 24 != IN_LOOPBACKNET;
	if (!at[0] && !at[1] && at[2] == htonl(0xffff))
		return ntohl(at[3]) >> 24 != IN_LOOPBACKNET;
	mnl_attr_parse(message, sizeof(*listener), note_six_only, &six_only);
	return !(at[0] | at[1] | at[2] | at[3]) && !six_only;
}

static void note_secluded(const struct inet_diag_msg *listener, struct listeners *all)
{
	char text[INET6_ADDRSTRLEN];

	if (all->secluded_count == LISTENERS_SECLUDED_MAX ||
	    !inet_ntop(listener->idiag_family, listener->id.idiag_src, text, sizeof(text)))
		return;
	all->secluded[all->secluded_count].port = ntohs(listener->id.idiag_sport);
	snprintf(all->secluded[all->secluded_count++].address, sizeof(all->secluded[0].address),
		 listener->idiag_family == AF_INET ? "%s" : "[%s]", text);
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
	if (is_reached(message, listener))
		all->reached[port / 8] |= (uint8_t)(1U << port % 8);
	else
		note_secluded(listener, all);
	if (listener->idiag_rqueue) /* of a listener: the length of its accept queue */
		all->waiting[port / 8] |= (uint8_t)(1U << port % 8);
	return MNL_CB_OK;
}

static int read_family(struct netlink_client *netlink, uint8_t family, uint8_t protocol, struct listeners *out)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 about;
	} request = {
	    {.nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
	    {.sdiag_family = family,
	     .sdiag_protocol = protocol,
	     .idiag_states = 1U << (protocol == IPPROTO_TCP ? TCP_LISTEN : TCP_CLOSE)},
	};

	return netlink_client_request(netlink, &request.header, note_listener, out);
}

int listeners_read(pid_t pid, uint8_t protocol, struct listeners *out)
{
	struct netlink_client netlink;
	int rc = open_inside(pid, &netlink);

	memset(out, 0, sizeof(*out));
	if (rc < 0)
		return rc;
	rc = read_family(&netlink, AF_INET, protocol, out);
	if (!rc)
		rc = read_family(&netlink, AF_INET6, protocol, out);
	netlink_client_close(&netlink);
	if (rc)
		memset(out, 0, sizeof(*out));
	return rc;
}
