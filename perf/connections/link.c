// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/link.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <sys/param.h>

#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "lbtables/packet/lb_packet.h"
#include "perf/connections/driver.h"
#include "perf/harness.h"
#include "perf/packet_world.h"

enum {
	CHUNK = 64,
	UNDER_WAY_MAX = 3 * CHUNK, /* a veth's ring has 256 places */
	PATIENCE_MS = 1000,
	BUFFER_BYTES = 8 << 20,
};

struct port {
	int socket;
	uint32_t ifindex;
	uint8_t mac[ETH_ALEN]; /* the balancer's */
};

struct link {
	struct balancer balancer;
	struct port clients, servers; /* on one interface they share the socket */
	struct driver live;
	/* Of the present passage. */
	uint32_t sent, back, given_up;
	uint16_t first_tag;
};

/* Frames as sendmmsg and recvmmsg take them. */
struct chunk {
	struct mmsghdr messages[CHUNK];
	struct iovec parts[CHUNK];
};

static void chunk_set(struct chunk *chunk, uint32_t i, struct frame *frame, uint32_t length)
{
	chunk->parts[i] = (struct iovec){frame->bytes, length};
	chunk->messages[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &chunk->parts[i], .msg_iovlen = 1}};
}

/* This and the next return how many frames have left, or a negative errno. */
static int send_by_socket(int fd, struct frame *frames, uint32_t count)
{
	struct chunk chunk;
	int sent;

	for (uint32_t i = 0; i < count; i++)
		chunk_set(&chunk, i, &frames[i], frames[i].length);
	sent = sendmmsg(fd, chunk.messages, count, 0);
	return sent < 0 ? -errno : sent;
}

static int send_live(struct driver *live, uint32_t ifindex, const struct frame *frames, uint32_t count)
{
	int err;

	memcpy(live->io->in, frames, count * sizeof(*frames));
	err = driver_send(live, ifindex, count);
	return err ? err : (int)count;
}

/* A frame counts as lost until it is back. */
static int send_chunk(struct link *l, struct passage *p)
{
	const struct port *port = p->is_reply ? &l->servers : &l->clients;
	const uint32_t count = MIN(p->count - l->sent, CHUNK);
	struct frame *frames = p->frames + l->sent;
	double start_ns;
	int sent;

	for (uint32_t i = 0; i < count; i++)
		lb_copy_mac(frames[i].bytes, port->mac);
	start_ns = harness_thread_ns();
	if (l->live.object)
		sent = send_live(&l->live, port->ifindex, frames, count);
	else
		sent = send_by_socket(port->socket, frames, count);
	if (sent < 0)
		return sent;
	p->ns += harness_thread_ns() - start_ns;
	for (int i = 0; i < sent; i++)
		frames[i].length = 0;
	l->sent += (uint32_t)sent;
	return 0;
}

/* Ignores the link's other frames, and late ones of earlier flights. */
static void file_frame(struct link *l, struct passage *p, const struct frame *frame)
{
	struct segment s;
	uint32_t place;

	(void)segment_read(frame, &s);
	if (memcmp(frame->bytes, router_mac, sizeof(router_mac)) != 0 || s.window < TRAFFIC_TAGS)
		return;
	place = (uint32_t)(s.window - l->first_tag) % TRAFFIC_TAGS;
	if (place >= l->sent || p->frames[place].length)
		return;
	p->frames[place] = *frame;
	l->back++;
}

static int receive_chunk(struct link *l, struct passage *p, int patience_ms)
{
	struct pollfd readable = {.fd = p->is_reply ? l->clients.socket : l->servers.socket, .events = POLLIN};
	struct frame frames[CHUNK] = {0};
	struct chunk chunk;
	int count;

	for (uint32_t i = 0; i < CHUNK; i++)
		chunk_set(&chunk, i, &frames[i], FRAME_BYTES_MAX);
	poll(&readable, 1, patience_ms);
	count = recvmmsg(readable.fd, chunk.messages, CHUNK, MSG_DONTWAIT, NULL);
	if (count < 0)
		return errno == EAGAIN ? 0 : -errno;
	for (int i = 0; i < count; i++) {
		frames[i].length = chunk.messages[i].msg_len;
		file_frame(l, p, &frames[i]);
	}
	return 0;
}

/* Until only so many frames are under way. */
static int receive_down_to(struct link *l, struct passage *p, uint32_t under_way)
{
	const int64_t until_ms = clock_steady_ms() + PATIENCE_MS;
	int err = 0;

	while (!err && l->back + l->given_up + under_way < l->sent) {
		const int64_t left_ms = until_ms - clock_steady_ms();

		if (left_ms > 0)
			err = receive_chunk(l, p, (int)left_ms);
		else
			l->given_up = l->sent - l->back;
	}
	return err;
}

static int carry(struct balancer *balancer, struct passage *p)
{
	struct link *l = (struct link *)balancer;
	const int64_t start_ns = clock_steady_ns();
	struct segment first;
	int err = 0;

	(void)segment_read(&p->frames[0], &first);
	l->first_tag = first.window;
	l->sent = l->back = l->given_up = 0;
	while (!err && l->sent < p->count) {
		err = send_chunk(l, p);
		if (!err)
			err = receive_down_to(l, p, l->sent < p->count ? UNDER_WAY_MAX - CHUNK : 0);
	}
	p->elapsed_ns = (double)(clock_steady_ns() - start_ns);
	return err;
}

/* Returns a descriptor or a negative errno. The interface takes frames for our MAC as long as the socket lives. */
static int open_socket(int ifindex)
{
	const struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = ifindex};
	struct packet_mreq mac = {.mr_ifindex = ifindex, .mr_type = PACKET_MR_UNICAST, .mr_alen = ETH_ALEN};
	AUTO_FD int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (!ifindex)
		return -ENODEV;
	lb_copy_mac(mac.mr_address, router_mac);
	if (setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &mac, sizeof(mac)))
		return -errno;
	if (setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &(int){1}, sizeof(int)))
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){BUFFER_BYTES}, sizeof(int)))
		return -errno;
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)))
		return -errno;
	return steal_fd(&fd);
}

static void close_link(struct balancer *balancer)
{
	struct link *l = (struct link *)balancer;

	if (l->servers.socket != l->clients.socket)
		cleanup_fd(&l->servers.socket);
	cleanup_fd(&l->clients.socket);
	driver_close(&l->live);
	free(l);
}

static int open_port(struct port *port, const struct link_end *end, const struct port *other, struct error *error)
{
	lb_copy_mac(port->mac, end->mac);
	port->ifindex = if_nametoindex(end->interface);
	if (other && other->ifindex == port->ifindex)
		port->socket = other->socket;
	else
		port->socket = open_socket((int)port->ifindex);
	if (port->socket < 0)
		return error_set(error, port->socket, "interface %s: %s", end->interface, strerror(-port->socket));
	return 0;
}

/* The driver drops the first frame, which is empty. */
static int open_live(struct link *l, struct error *error)
{
	int err = driver_open_live(&l->live);

	if (!err)
		err = driver_send(&l->live, l->clients.ifindex, 1);
	if (err)
		return error_set(error, err, "the kernel refuses XDP's live frames: %s; leave out --live", strerror(-err));
	return 0;
}

int link_open(const struct plan *plan, const struct side_plan *side, struct balancer **out, struct error *error)
{
	struct link *l = calloc(1, sizeof(*l));
	int err;

	if (!l)
		return -ENOMEM;
	l->balancer = (struct balancer){.service = plan->service, .carry = carry, .close = close_link};
	l->servers.socket = -1;
	err = open_port(&l->clients, &side->clients, NULL, error);
	if (!err)
		err = open_port(&l->servers, &side->servers, &l->clients, error);
	if (!err && plan->is_live)
		err = open_live(l, error);
	if (err) {
		close_link(&l->balancer);
		return err;
	}
	*out = &l->balancer;
	return 0;
}
