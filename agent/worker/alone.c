/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A node in no cluster has no routing mesh. While containers of its own publish ports (docker run -p), its data plane
 * runs for these alone, as that of a node that knows of no others.
 */
#include <ifaddrs.h>

#include "agent/worker/internal.h"
#include "control/base/cleanup.h"

#define NODE_ALONE "alone"

/* By which it would send to the outside; nothing is sent. */
static struct in_addr default_address(void)
{
	const struct sockaddr_in outside = {
	    .sin_family = AF_INET,
	    .sin_port = htons(9),
	    .sin_addr = {htonl(0xc0000201)}}; /* 192.0.2.1, RFC 5737 */
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in own = {0};
	socklen_t size = sizeof(own);

	if (fd >= 0 && !connect(fd, (const struct sockaddr *)&outside, sizeof(outside)))
		(void)getsockname(fd, (struct sockaddr *)&own, &size);
	return own.sin_addr;
}

/* Without a way out: that of its first interface. */
static struct in_addr first_address(void)
{
	struct in_addr found = {0};
	struct ifaddrs *all;

	if (getifaddrs(&all))
		return found;
	for (const struct ifaddrs *at = all; at && !found.s_addr; at = at->ifa_next) {
		const struct sockaddr_in *in = (const void *)at->ifa_addr;

		if (in && in->sin_family == AF_INET && !(at->ifa_flags & IFF_LOOPBACK) &&
		    !network_is_interface(at->ifa_name))
			found = in->sin_addr;
	}
	freeifaddrs(all);
	return found;
}

struct in_addr worker_own_address(const struct worker *worker)
{
	const struct in_addr address = worker->address.s_addr ? worker->address : default_address();

	return address.s_addr ? address : first_address();
}

static bool has_ports(const struct worker *worker)
{
	for (const struct task *task = worker->first; task; task = task->next) {
		if (task->order->own && task->published && task->status.port_count)
			return true;
	}
	return false;
}

int worker_follow_alone(struct worker *worker)
{
	const bool wanted = !worker->in_cluster && has_ports(worker);
	const struct in_addr none = {0};
	struct in_addr address;

	/* Without an uplink, each further start of a container looks for one again. */
	if (worker->in_cluster || (worker->alone == wanted && !(wanted && worker->lacks_uplink))) {
		worker->alone = wanted;
		return 0;
	}
	worker->alone = wanted;
	if (!wanted)
		return mesh_apply_set_node(worker->mesh, NULL, none);
	address = worker_own_address(worker);
	worker_find_uplink(worker, address);
	mesh_apply_set_tunnel(worker->mesh, address);
	return mesh_apply_set_node(worker->mesh, NODE_ALONE, address);
}
