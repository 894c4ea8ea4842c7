// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/xsk.h"

#include <bpf/bpf.h>
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <xdp/xsk.h>

#include "bpf/steer_limits.h"
#include "dataplane/dpdk/eal.h"

enum { DRAIN_US = 10000 }; /* for the lcores to send the frames that the sockets still hold */

/* The driver's call carries no context. */
static struct {
	bool plugged, copy;
	struct xsk_socket *sockets[FL_STEER_QUEUES];
	int map_fd;
	uint32_t entered;
} uplink;

int xsk_socket__create(struct xsk_socket **xsk, const char *ifname, __u32 queue_id, struct xsk_umem *umem, struct xsk_ring_cons *rx,
		       struct xsk_ring_prod *tx, const struct xsk_socket_config *config)
{
	__typeof__(xsk_socket__create) *create;
	struct xsk_socket_config ours;
	int err;

	*(void **)&create = dlsym(RTLD_NEXT, "xsk_socket__create");
	if (!create)
		return -ENOSYS;
	if (!uplink.plugged) /* net_af_xdp as a dedicated device needs libxdp's program */
		return create(xsk, ifname, queue_id, umem, rx, tx, config);
	if (queue_id >= FL_STEER_QUEUES)
		return -ERANGE;
	ours = *config;
	ours.libxdp_flags |= XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD;
	if (uplink.copy)
		ours.bind_flags |= XDP_COPY;
	err = create(xsk, ifname, queue_id, umem, rx, tx, &ours);
	if (!err)
		uplink.sockets[queue_id] = *xsk;
	return err;
}

int xsk_plug(const char *name, uint16_t queues, bool copy, struct error *error)
{
	char arguments[128];
	uint16_t port;

	uplink.plugged = true;
	uplink.copy = copy;
	snprintf(arguments, sizeof(arguments), XSK_DEVICE ",iface=%s,start_queue=0,queue_count=%u", name, queues);
	return eal_plug(arguments, &port, error);
}

bool xsk_is_zero_copy(void)
{
	struct xdp_options options = {0};
	socklen_t length = sizeof(options);

	return uplink.sockets[0] && !getsockopt(xsk_socket__fd(uplink.sockets[0]), SOL_XDP, XDP_OPTIONS, &options, &length) &&
	       options.flags & XDP_OPTIONS_ZEROCOPY;
}

int xsk_enter(const char *pin_dir, uint16_t queues, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/dpdk/xsks_map", pin_dir);
	uplink.map_fd = bpf_obj_get(path);
	if (uplink.map_fd < 0)
		return error_set(error, -errno, "no %s; start fairleadd --dataplane dpdk first", path);
	for (uint32_t queue = 0; queue < queues; queue++) {
		const int fd = uplink.sockets[queue] ? xsk_socket__fd(uplink.sockets[queue]) : -1;

		if (bpf_map_update_elem(uplink.map_fd, &queue, &fd, BPF_ANY))
			return error_set(error, -errno, "cannot add the socket of queue %u to %s: %s", queue, path,
					 strerror(errno));
		uplink.entered++;
	}
	return 0;
}

void xsk_leave(void)
{
	if (!uplink.entered)
		return;
	for (uint32_t queue = 0; queue < uplink.entered; queue++)
		bpf_map_delete_elem(uplink.map_fd, &queue);
	uplink.entered = 0;
	close(uplink.map_fd);
	usleep(DRAIN_US);
}
