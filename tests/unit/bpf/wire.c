// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/bpf/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/unit/lbtables/packets6.h"

enum { PATIENCE_MS = 5000, SILENCE_MS = 50 };

static const char *const end_names[WIRE_ENDS] = {"outside", "lan", "eth1", "eth2"};
static int ends[WIRE_ENDS], far = -1;

void wire_shell(const char *command)
{
	if (system(command))
		fail_msg("failed: %s", command);
}

static bool say(const char *path, const char *text)
{
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	const bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);

	if (fd >= 0)
		close(fd);
	return good;
}

/* No address of its own ever speaks there. */
static bool new_namespace(void)
{
	return !unshare(CLONE_NEWNET) && say("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1") &&
	       say("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
}

static int listen_at(const char *name)
{
	const int on = 1, fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
	const struct sockaddr_ll at = {.sll_family = AF_PACKET,
				       .sll_protocol = htons(ETH_P_ALL),
				       .sll_ifindex = (int)if_nametoindex(name)};

	if (setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) ||
	    setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) ||
	    setsockopt(fd, SOL_PACKET, PACKET_AUXDATA, &on, sizeof(on)) ||
	    bind(fd, (const struct sockaddr *)&at, sizeof(at)))
		return -1;
	return fd;
}

bool wire_make(void)
{
	static const char links[] =
	    "set -e; far=/proc/%d/fd/%d\n"
	    "link() { ip link add $1 type veth peer name $2 netns $far; ip link set $1 address $3 "
	    "mtu $4 up\n"
	    "  nsenter --net=$far sh -c \"ip link set lo up; ip link set $2 mtu 9000 up; ethtool "
	    "-K $2 gro on\"; }\n"
	    "ip link set lo up\n"
	    "link up0 outside 02:00:00:00:00:10 1500; link lan0 lan 02:00:00:00:07:10 1500\n"
	    "link task1 eth1 02:00:00:fe:00:fe 9000; link task2 eth2 02:00:00:fe:00:fe 9000\n"
	    "for i in up0 lan0; do ethtool -K $i tx off tso off gso off; done >/dev/null\n"
	    "ip address add 192.0.2.10/24 dev up0; ip address add 10.9.0.10/24 dev up0\n"
	    "ip address add 192.168.7.10/24 dev lan0\n"
	    "ip neighbour add 192.0.2.1 lladdr 02:00:00:00:00:fe dev up0 nud permanent\n"
	    "ip neighbour add 10.9.0.11 lladdr 02:00:00:00:01:01 dev up0 nud permanent\n"
	    "ip neighbour add 192.168.7.1 lladdr 02:00:00:00:07:01 dev lan0 nud permanent\n"
	    "ip route add default via 192.0.2.1\n"
	    /* The kernel takes up to a second to act on a carrier, and tells of it then. */
	    "for i in up0 lan0 task1 task2; do\n"
	    "  until ip link show dev $i | grep -q 'state UP'; do sleep 0.01; done\n"
	    "done\n";
	char command[sizeof(links) + 64];
	int near;

	if (geteuid() || unshare(CLONE_NEWNS) ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) || !new_namespace())
		return false;
	far = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	if (!new_namespace())
		return false;
	near = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	/* This namespace's interfaces, and pins of nobody else. */
	if (mount("sysfs", "/sys", "sysfs", 0, NULL) || mount("bpf", "/sys/fs/bpf", "bpf", 0, NULL))
		return false;
	snprintf(command, sizeof(command), links, getpid(), far);
	if (system(command) || setns(far, CLONE_NEWNET))
		return false;
	for (int i = 0; i < WIRE_ENDS; i++)
		ends[i] = listen_at(end_names[i]);
	return !setns(near, CLONE_NEWNET) && !close(near);
}

void wire_far_shell(const char *command)
{
	char whole[512];

	snprintf(whole, sizeof(whole), "nsenter --net=/proc/%d/fd/%d sh -c '%s'", getpid(), far, command);
	wire_shell(whole);
}

void wire_far_call(void (*function)(void))
{
	const int near = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);

	assert_int_equal(setns(far, CLONE_NEWNET), 0);
	function();
	assert_int_equal(setns(near, CLONE_NEWNET), 0);
	close(near);
}

int wire_far_socket(int type)
{
	const int near = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	int fd = -1;

	if (near < 0)
		return -1;
	if (!setns(far, CLONE_NEWNET))
		fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
	if (setns(near, CLONE_NEWNET))
		abort();
	close(near);
	return fd;
}

void wire_set_mtu(uint32_t uplink_mtu)
{
	char command[80];

	snprintf(command, sizeof(command), "ip link set up0 mtu %u", uplink_mtu);
	wire_shell(command);
}

void wire_set_merging(bool on)
{
	char command[120];

	snprintf(command, sizeof(command), "nsenter --net=/proc/%d/fd/%d ethtool -K outside gro %s",
		 getpid(), far, on ? "on" : "off");
	wire_shell(command);
}

uint32_t wire_ip_offset(const struct packet *p)
{
	const uint8_t *frame = p->bytes + p->head;

	return p->length > 64 && get16(frame + 12) == 0x0800 && frame[23] == PROTO_UDP && get16(frame + 36) == 4789 &&
		       get16(frame + 62) == ETHER_IPV6
		   ? 64
		   : 14;
}

void wire_send(enum wire_end end, const struct packet *p, const struct wire_aside *aside)
{
	static const struct wire_aside none;
	const struct wire_aside *a = aside ? aside : &none;
	struct virtio_net_hdr head = {.hdr_len = (uint16_t)a->linear};
	struct packet copy = *p;
	uint8_t *ip = packet_at(&copy, wire_ip_offset(p)), *l4 = ip + (ip_is_6(ip) ? 40 : ip_header_length(ip));
	const struct iovec parts[] = {{&head, sizeof(head)}, {packet_at(&copy, 0), copy.length}};

	if (a->open) {
		const struct upper_layer u = upper_layer(ip);

		head.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM;
		head.csum_start = (uint16_t)(l4 - packet_at(&copy, 0));
		head.csum_offset = (uint16_t)upper_check_offset(u.proto == PROTO_TCP ? PROTO_TCP : PROTO_UDP);
		put16(l4 + head.csum_offset, pseudo_header_sum(ip, u.proto, u.length));
	}
	if (a->segment) {
		head.gso_type = ip_is_6(ip) ? VIRTIO_NET_HDR_GSO_TCPV6 : VIRTIO_NET_HDR_GSO_TCPV4;
		head.gso_size = a->segment;
		head.hdr_len = (uint16_t)(head.csum_start + (l4[12] >> 4) * 4);
	}
	if (writev(ends[end], parts, 2) != (ssize_t)(sizeof(head) + copy.length))
		fail_msg("cannot send at %s: %s", end_names[end], strerror(errno));
}

/* False: nothing came in that time. */
static bool take_any(enum wire_end end, struct packet *p, struct wire_aside *aside, int patience_ms)
{
	struct pollfd ready = {.fd = ends[end], .events = POLLIN};
	char control[CMSG_SPACE(sizeof(struct tpacket_auxdata))] __attribute__((aligned(8)));
	struct virtio_net_hdr head;
	struct iovec parts[] = {{&head, sizeof(head)}, {p->bytes + PACKET_HEAD, PACKET_MAX}};
	struct msghdr message = {.msg_iov = parts,
				 .msg_iovlen = 2,
				 .msg_control = control,
				 .msg_controllen = sizeof(control)};
	const struct cmsghdr *c;
	ssize_t length;

	if (poll(&ready, 1, patience_ms) != 1)
		return false;
	length = recvmsg(ends[end], &message, 0);
	if (length < (ssize_t)sizeof(head))
		fail_msg("cannot receive at %s: %s", end_names[end], strerror(errno));
	p->head = PACKET_HEAD;
	p->length = (uint32_t)length - (uint32_t)sizeof(head);
	if (head.flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) { /* as a card would */
		uint8_t *from = packet_at(p, head.csum_start);
		const uint32_t check = ~sum16(from, p->length - head.csum_start, 0) & 0xffff;

		put16(from + head.csum_offset, check || head.csum_offset != upper_check_offset(PROTO_UDP) ? check : 0xffff);
	}
	if (!aside)
		return true;
	*aside = (struct wire_aside){.open = head.flags & VIRTIO_NET_HDR_F_NEEDS_CSUM,
				     .checked = head.flags & VIRTIO_NET_HDR_F_DATA_VALID,
				     .segment = head.gso_type ? head.gso_size : 0};
	c = CMSG_FIRSTHDR(&message);
	if (c) {
		struct tpacket_auxdata data;

		memcpy(&data, CMSG_DATA(c), sizeof(data));
		if (data.tp_status & TP_STATUS_VLAN_VALID)
			aside->vlan = data.tp_vlan_tci;
	}
	return true;
}

/* The driver sends these whenever it works, once a second. */
static bool is_probe(struct packet *p)
{
	const uint8_t *frame = packet_at(p, 0);

	return p->length >= 64 && frame[23] == PROTO_UDP && get16(frame + 36) == 4789 &&
	       frame[50] == 0x0a && frame[51] == STEP_PROBE;
}

/* An interface with IPv6 reports its groups (RFC 2464 section 7). */
static bool is_multicast6(struct packet *p)
{
	return get16(packet_at(p, 0)) == 0x3333;
}

static bool take(enum wire_end end, struct packet *p, struct wire_aside *aside, int patience_ms)
{
	while (take_any(end, p, aside, patience_ms))
		if (!is_probe(p) && !is_multicast6(p))
			return true;
	return false;
}

void wire_take(enum wire_end end, struct packet *p, struct wire_aside *aside)
{
	if (!take(end, p, aside, PATIENCE_MS))
		fail_msg("nothing came out at %s", end_names[end]);
}

bool wire_try_take(enum wire_end end, struct packet *p)
{
	return take(end, p, NULL, PATIENCE_MS);
}

enum wire_end wire_first_of(enum wire_end a, enum wire_end b)
{
	struct pollfd ready[] = {{.fd = ends[a], .events = POLLIN}, {.fd = ends[b], .events = POLLIN}};

	if (poll(ready, 2, PATIENCE_MS) < 1)
		fail_msg("nothing came out at %s or %s", end_names[a], end_names[b]);
	return ready[0].revents ? a : b;
}

uint32_t wire_forget(void)
{
	uint32_t count = 0;
	struct packet p;

	for (int i = 0; i < WIRE_ENDS; i++)
		while (take((enum wire_end)i, &p, NULL, i ? 0 : SILENCE_MS))
			count++;
	return count;
}

void wire_silent(void)
{
	uint32_t count = 0;
	struct packet p = {0};
	int last = 0;

	for (int i = 0; i < WIRE_ENDS; i++)
		while (take((enum wire_end)i, &p, NULL, i || count ? 0 : SILENCE_MS)) {
			last = i;
			count++;
		}
	if (count)
		fail_msg("%u more came out; the last, of %u bytes, at %s", count, p.length,
			 end_names[last]);
}
