// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_flood.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "lbtables/lb_host.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/xdp.skel.h"
#pragma GCC diagnostic pop

/* listener_id 0: no task is flooded. */
static int store_floods(struct packet_bed *bed, uint32_t listener_id)
{
	struct lb_floods *floods = calloc(1, sizeof(*floods));
	int err;

	if (!floods)
		return -ENOMEM;
	if (listener_id) {
		lb_syn_guard_of(floods, listener_id >> 16)->over_until = UINT32_MAX;
		*lb_listener_of(floods, listener_id) =
		    (struct lb_listener){.id = listener_id,
					 .until = {UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX},
					 .mss = 1410,
					 .window_be = htons(64308),
					 .scale = 7};
	}
	err = bpf_map_update_elem(bpf_map__fd(bed->xdp->maps.fl_floods), &(uint32_t){0}, floods, BPF_ANY);
	free(floods);
	return err;
}

/* Of the bed's own network namespace. */
static int want_cookies(bool always)
{
	const int fd = open("/proc/sys/net/ipv4/tcp_syncookies", O_WRONLY | O_CLOEXEC);
	const int err = fd >= 0 && write(fd, always ? "2" : "1", 1) == 1 ? 0 : -errno;

	if (fd >= 0)
		close(fd);
	return err;
}

int packet_flood_begin(struct packet_bed *bed, uint32_t task, uint16_t port)
{
	const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port)};
	const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int err;

	if (listener < 0)
		return -errno;
	err = bind(listener, (const struct sockaddr *)&at, sizeof(at)) || listen(listener, 1) ? -errno : 0;
	if (!err)
		err = want_cookies(true);
	if (!err)
		err = store_floods(bed, lb_listener_id(task, at.sin_port));
	if (err)
		close(listener);
	return err ? err : listener;
}

int packet_flood_end(struct packet_bed *bed, int listener)
{
	const int err = want_cookies(false);

	close(listener);
	return err ? err : store_floods(bed, 0);
}
