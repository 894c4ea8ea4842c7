/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/machine/orphans.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "dataplane/machine/netlink_client.h"
#include "lbtables/array.h"

enum { TIMEOUT_S = 1 };
enum { BATCH = 256 }; /* sockets that are ended after one look */

struct look {
	const struct orphans_task *gone;
	uint32_t gone_count;
	struct inet_diag_req_v2 found[BATCH];
	uint32_t count;
	uint8_t protocol;
};

/* 0: it is no IPv4 address. */
static uint32_t peer_of(const struct inet_diag_msg *socket)
{
	const uint32_t *at = socket->id.idiag_dst;

	if (socket->idiag_family == AF_INET)
		return at[0];
	return !at[0] && !at[1] && at[2] == htonl(0xffff) ? at[3] : 0;
}

static int take_socket(const struct nlmsghdr *message, void *context)
{
	const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);
	struct look *look = context;

	if (mnl_nlmsg_get_payload_len(message) < sizeof(*socket))
		return MNL_CB_OK;
	for (uint32_t i = 0; i < look->gone_count && look->count < BATCH; i++) {
		if (look->gone[i].addr_be != peer_of(socket))
			continue;
		look->found[look->count++] = (struct inet_diag_req_v2){
		    .sdiag_family = socket->idiag_family,
		    .sdiag_protocol = look->protocol,
		    .id = socket->id,
		};
		break;
	}
	return MNL_CB_OK;
}

static int ask(struct netlink_client *netlink, uint16_t type, uint16_t flags,
	       const struct inet_diag_req_v2 *about, mnl_cb_t take, void *context)
{
	char bytes[sizeof(struct nlmsghdr) + sizeof(*about)] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = type;
	request->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
	memcpy(mnl_nlmsg_put_extra_header(request, sizeof(*about)), about, sizeof(*about));
	return netlink_client_request(netlink, request, take, context);
}

/* One kind of sockets. Those that were told of their task's end are in other states than
 * established. */
static void end_kind(struct netlink_client *netlink, uint8_t family, struct look *look)
{
	const struct inet_diag_req_v2 all = {
	    .sdiag_family = family,
	    .sdiag_protocol = look->protocol,
	    .idiag_states = 1U << TCP_ESTABLISHED,
	};
	bool ended;

	do {
		look->count = 0;
		ended = !ask(netlink, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &all, take_socket, look);
		for (uint32_t i = 0; i < look->count && ended; i++) {
			const int err =
			    ask(netlink, SOCK_DESTROY, NLM_F_ACK, &look->found[i], NULL, NULL);

			ended = !err || err == -ENOENT; /* its program has closed it meanwhile */
		}
	} while (ended && look->count == BATCH);
}

static void end_all(void *context)
{
	const struct orphans *orphans = context;
	struct look look = {.gone = orphans->gone, .gone_count = orphans->gone_count};
	struct netlink_client netlink;

	if (netlink_client_open(&netlink, NETLINK_SOCK_DIAG, TIMEOUT_S) < 0)
		return;
	for (int i = 0; i < 2; i++) {
		look.protocol = i ? IPPROTO_TCP : IPPROTO_UDP;
		end_kind(&netlink, AF_INET, &look);
		end_kind(&netlink, AF_INET6, &look);
	}
	netlink_client_close(&netlink);
}

void orphans_watch(struct orphans *orphans, const struct lb_task *task)
{
	for (uint32_t i = 0; i < orphans->count; i++)
		if (orphans->task[i].ifindex == task->ifindex && orphans->task[i].addr_be == lb_task_node_address(task))
			return;
	(void)ARRAY_ADD(orphans->task, orphans->count, (struct orphans_task){lb_task_node_address(task), task->ifindex});
}

/* Another task, of the first count, has the address by now, and connections of its own. */
static bool is_reused(const struct orphans *orphans, uint32_t count, uint32_t addr_be)
{
	for (uint32_t i = 0; i < count; i++)
		if (orphans->task[i].addr_be == addr_be)
			return true;
	return false;
}

void orphans_work(struct orphans *orphans)
{
	uint32_t here = 0, gone;
	char name[IF_NAMESIZE];

	/* Those that are here to the front, the others behind them. */
	for (uint32_t i = 0; i < orphans->count; i++) {
		const struct orphans_task task = orphans->task[i];

		if (!if_indextoname(task.ifindex, name)) {
			if (errno == ENXIO)
				continue;
			orphans->late = true; /* asking needs a descriptor */
			return;
		}
		orphans->task[i] = orphans->task[here];
		orphans->task[here++] = task;
	}
	gone = orphans->count - here;
	orphans->late = gone;
	if (!gone || !aside_is_free(&orphans->aside))
		return;
	free(orphans->gone);
	orphans->gone = calloc(gone, sizeof(*orphans->gone));
	if (!orphans->gone)
		return;
	orphans->gone_count = 0;
	for (uint32_t i = here; i < orphans->count; i++)
		if (!is_reused(orphans, here, orphans->task[i].addr_be))
			orphans->gone[orphans->gone_count++] = orphans->task[i];
	orphans->late = !aside_begin(&orphans->aside, end_all, orphans);
	if (!orphans->late)
		orphans->count = here;
}

void orphans_free(struct orphans *orphans)
{
	aside_end(&orphans->aside);
	free(orphans->gone);
	free(orphans->task);
}
