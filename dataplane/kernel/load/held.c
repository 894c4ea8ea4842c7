// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/held.h"

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "bpf/sizes.h"
#include "dataplane/machine/cutter.h"
#include "dataplane/machine/grace.h"

enum {
	QUEUE_BYTES = 32 << 20, /* some 60,000 SYNs */
	/* All at once would overflow a server's listen backlog. */
	BURST = 64,
	BURST_GAP_NS = 500 * 1000,
};

int held_open(void)
{
	struct sock_filter marked[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_MARK)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FL_HELD_MARK, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	    BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = {sizeof(marked) / sizeof(marked[0]), marked};
	struct cutter cutter = {0};
	struct sockaddr_ll at = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
	int fd, err;

	if (cutter_find(&cutter) || !cutter.in)
		return -1;
	at.sll_ifindex = (int)cutter.in;
	fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){QUEUE_BYTES}, sizeof(int));
	err = setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
	if (!err)
		err = bind(fd, (const struct sockaddr *)&at, sizeof(at));
	if (err) {
		close(fd);
		return -1;
	}
	return fd;
}

static void send_queued(int fd, uint32_t ifindex)
{
	uint8_t frame[ETH_HLEN + UINT16_MAX];
	struct sockaddr_ll way = {0};
	socklen_t size = sizeof(way);

	for (uint32_t i = 1;; i++) {
		const ssize_t length = recvfrom(fd, frame, sizeof(frame), MSG_DONTWAIT, (struct sockaddr *)&way, &size);

		if (length <= 0)
			return;
		way.sll_ifindex = (int)ifindex;
		sendto(fd, frame, (size_t)length, 0, (const struct sockaddr *)&way, sizeof(way));
		if (i % BURST == 0)
			nanosleep(&(struct timespec){.tv_nsec = BURST_GAP_NS}, NULL);
	}
}

void held_release(int fd)
{
	struct cutter cutter = {0};

	if (fd < 0)
		return;
	if (!cutter_find(&cutter)) {
		send_queued(fd, cutter.out);
		grace_wait(); /* for a program that still saw the pause */
		send_queued(fd, cutter.out);
	}
	close(fd);
}
