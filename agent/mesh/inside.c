/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/mesh/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "control/base/netns.h"
#include "dataplane/machine/netlink_client.h"
#include "lbtables/ip_address.h"

enum { TABLE_SIZE = 16384, DIAG_TIMEOUT_S = 1 };

struct inside {
	int snmp, netstat;
	struct netlink_client diag;
	struct outlier_counts totals;
};

/* The files have pairs of lines, "Tcp: NAME NAME" and "Tcp: 1 2". Both arguments begin with their separator. */
static uint64_t value_of(const char *table, const char *group, const char *name)
{
	const char *names = strstr(table, group), *values = names ? strstr(names + 1, group) : NULL;
	const char *wanted = values ? strstr(names, name) : NULL;

	if (!wanted || wanted > values)
		return 0;
	for (; values && names < wanted; names = strchr(names + 1, ' '))
		values = strchr(values + 1, ' ');
	return values ? strtoull(values, NULL, 10) : 0;
}

/* The first line gets a newline in front, as all others have. */
static bool read_table(int fd, char table[TABLE_SIZE])
{
	size_t used = 0;
	ssize_t length;

	table[0] = '\n';
	while ((length = pread(fd, table + 1 + used, TABLE_SIZE - 2 - used, (off_t)used)) > 0)
		used += (size_t)length;
	table[1 + used] = '\0';
	return length == 0;
}

/* Not every reset answers a SYN, but these counts only raise a suspicion. */
struct outlier_counts mesh_inside_count(void *context)
{
	struct inside *inside = context;
	const struct outlier_counts before = inside->totals;
	struct outlier_counts now;
	char table[TABLE_SIZE];

	if (!read_table(inside->snmp, table))
		return (struct outlier_counts){0};
	now.answered = value_of(table, "\nTcp:", " PassiveOpens ");
	now.refused = value_of(table, "\nTcp:", " OutRsts ");
	if (!read_table(inside->netstat, table))
		return (struct outlier_counts){0};
	now.attempts = now.answered + now.refused + value_of(table, "\nTcpExt:", " ListenDrops ");
	inside->totals = now;
	return (struct outlier_counts){.attempts = now.attempts - before.attempts,
				       .answered = now.answered - before.answered,
				       .refused = now.refused - before.refused};
}

struct listeners {
	const uint16_t *ports;
	size_t port_count;
	bool any, any_with_room;
};

static bool is_loopback(const struct inet_diag_msg *socket)
{
	struct in6_addr address6;

	memcpy(&address6, socket->id.idiag_src, sizeof(address6));
	return ip_address_is_loopback(socket->idiag_family == AF_INET ? ip_address_of4((struct in_addr){socket->id.idiag_src[0]})
								      : ip_address_of6(address6));
}

/* For a listener, rqueue is the length of its accept queue, and wqueue the backlog. */
static int take_listener(const struct nlmsghdr *message, void *context)
{
	const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);
	struct listeners *all = context;
	bool counts = !all->port_count;

	if (mnl_nlmsg_get_payload_len(message) < sizeof(*socket) || is_loopback(socket))
		return MNL_CB_OK;
	for (size_t i = 0; i < all->port_count; i++)
		counts |= all->ports[i] == ntohs(socket->id.idiag_sport);
	all->any |= counts;
	all->any_with_room |= counts && socket->idiag_rqueue <= socket->idiag_wqueue;
	return MNL_CB_OK;
}

static int list_listeners(struct inside *inside, uint8_t family, struct listeners *all)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 body;
	} request = {
	    .header = {.nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_DUMP},
	    .body = {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1U << TCP_LISTEN},
	};

	return netlink_client_request(&inside->diag, &request.header, take_listener, all);
}

int mesh_inside_probe(void *inside, const uint16_t *ports, size_t count)
{
	struct listeners all = {.ports = ports, .port_count = count};
	const int err = list_listeners(inside, AF_INET, &all);

	if (err)
		return err;
	(void)list_listeners(inside, AF_INET6, &all); /* the kernel may lack IPv6 */
	return all.any_with_room ? OUTLIER_ACCEPTS : all.any ? OUTLIER_IGNORES : OUTLIER_REFUSES;
}

static bool open_in(struct inside *inside, int namespace)
{
	AUTO_NETNS const int home = netns_enter(namespace);

	if (home < 0)
		return false;
	inside->snmp = open("/proc/thread-self/net/snmp", O_RDONLY | O_CLOEXEC);
	inside->netstat = open("/proc/thread-self/net/netstat", O_RDONLY | O_CLOEXEC);
	return inside->snmp >= 0 && inside->netstat >= 0 && !netlink_client_open(&inside->diag, NETLINK_SOCK_DIAG, DIAG_TIMEOUT_S);
}

void *mesh_inside_open(const char *path)
{
	const int namespace = open(path, O_RDONLY | O_CLOEXEC);
	struct inside *inside = namespace >= 0 ? malloc(sizeof(*inside)) : NULL;

	if (inside)
		*inside = (struct inside){.snmp = -1, .netstat = -1};
	if (inside && !open_in(inside, namespace)) {
		mesh_inside_close(inside);
		inside = NULL;
	}
	if (inside)
		(void)mesh_inside_count(inside);
	if (namespace >= 0)
		close(namespace);
	return inside;
}

void mesh_inside_close(void *context)
{
	struct inside *inside = context;

	if (inside->snmp >= 0)
		close(inside->snmp);
	if (inside->netstat >= 0)
		close(inside->netstat);
	netlink_client_close(&inside->diag);
	free(inside);
}
