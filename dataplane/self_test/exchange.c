// SPDX-License-Identifier: BSD-2-Clause
/* The self-test's traffic, between ordinary sockets: the kernels' stacks judge addresses and checksums. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/self_test/bed.h"
#include "lbtables/lb_types.h"

enum {
	PATIENCE_MS = 3000, /* a frame takes microseconds; this outlasts a repeated ARP request */
	DATAGRAM_BYTES = 1400,
	STREAM_BYTES = 8192, /* several segments for GRO to merge, and less than a socket's buffer */
};

enum { CLIENT_UDP, PEER_TUNNEL, CLIENT_TCP, TASK_UDP, TASK_LISTENER, TASK_TCP, SOCKETS };

struct exchange {
	int fd[SOCKETS];
	uint8_t payload[STREAM_BYTES];
};

/* A datagram in the tunnel, from the VXLAN header on (lb_types.h). */
struct tunnelled {
	uint32_t flags_be, vni_be;
	uint8_t destination[6], source[2];
	uint32_t entry_be;
	uint16_t type_be;
	struct iphdr ip;
	struct udphdr udp;
	uint8_t payload[DATAGRAM_BYTES];
} __attribute__((packed));

static struct sockaddr_in endpoint(uint32_t address, uint16_t port)
{
	return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(address)};
}

static bool is_ready(int fd, short events)
{
	return poll(&(struct pollfd){.fd = fd, .events = events}, 1, PATIENCE_MS) == 1;
}

static int open_sockets(const struct bed *bed, struct exchange *x)
{
	static const struct {
		enum bed_host host;
		int type;
		uint16_t port;
	} all[TASK_TCP] = {
	    [CLIENT_UDP] = {BED_ON_CLIENT, SOCK_DGRAM, 0},
	    [PEER_TUNNEL] = {BED_ON_CLIENT, SOCK_DGRAM, BED_VXLAN_PORT},
	    [CLIENT_TCP] = {BED_ON_CLIENT, SOCK_STREAM, 0},
	    [TASK_UDP] = {BED_ON_TASK, SOCK_DGRAM, BED_TARGET},
	    [TASK_LISTENER] = {BED_ON_TASK, SOCK_STREAM, BED_TARGET},
	};
	const int on = 1;

	for (int i = 0; i < TASK_TCP; i++) {
		const struct sockaddr_in own = endpoint(INADDR_ANY, all[i].port);

		x->fd[i] = bed_socket(bed, all[i].host, all[i].type | SOCK_NONBLOCK);
		if (x->fd[i] < 0 || setsockopt(x->fd[i], SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) ||
		    bind(x->fd[i], (const struct sockaddr *)&own, sizeof(own)))
			return -errno;
	}
	/* As between nodes, the outer UDP checksum is 0. */
	if (setsockopt(x->fd[PEER_TUNNEL], SOL_SOCKET, SO_NO_CHECK, &on, sizeof(on)) || listen(x->fd[TASK_LISTENER], 1))
		return -errno;
	return 0;
}

static void send_to_node(int fd, uint16_t port, const void *bytes, size_t size)
{
	const struct sockaddr_in to = endpoint(BED_NODE, port);

	sendto(fd, bytes, size, 0, (const struct sockaddr *)&to, sizeof(to));
}

/* True: the payload has arrived behind `headers` bytes, from this address. */
static bool receives(const struct exchange *x, int socket, size_t headers, uint32_t sender, struct sockaddr_in *from)
{
	uint8_t bytes[sizeof(struct tunnelled) + 1];
	socklen_t size = sizeof(*from);

	return is_ready(x->fd[socket], POLLIN) &&
	       recvfrom(x->fd[socket], bytes, sizeof(bytes), 0, (struct sockaddr *)from, &size) ==
		   (ssize_t)(headers + DATAGRAM_BYTES) &&
	       from->sin_addr.s_addr == htonl(sender) && !memcmp(bytes + headers, x->payload, DATAGRAM_BYTES);
}

static bool task_echoes(const struct exchange *x, uint32_t client)
{
	struct sockaddr_in from = {0};

	return receives(x, TASK_UDP, 0, client, &from) && sendto(x->fd[TASK_UDP], x->payload, DATAGRAM_BYTES, 0,
								 (const struct sockaddr *)&from, sizeof(from)) == DATAGRAM_BYTES;
}

/* Each of the three returns the step that failed, or NULL. */
static const char *try_udp(const struct exchange *x)
{
	struct sockaddr_in from = {0};

	send_to_node(x->fd[CLIENT_UDP], BED_PUBLISHED, x->payload, DATAGRAM_BYTES);
	if (!task_echoes(x, BED_CLIENT))
		return "a UDP datagram for a published port did not reach the task";
	if (!receives(x, CLIENT_UDP, 0, BED_NODE, &from) || from.sin_port != htons(BED_PUBLISHED))
		return "the task's UDP reply did not reach the client";
	return NULL;
}

static uint16_t header_checksum(const struct iphdr *ip)
{
	uint16_t words[sizeof(*ip) / 2];
	uint32_t sum = 0;

	memcpy(words, ip, sizeof(words));
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		sum += words[i];
	sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~(sum + (sum >> 16));
}

static const char *try_tunnel(const struct bed *bed, const struct exchange *x)
{
	struct iphdr ip = {.version = 4,
			   .ihl = sizeof(ip) / 4,
			   .tot_len = htons(sizeof(ip) + sizeof(struct udphdr) + DATAGRAM_BYTES),
			   .ttl = IPDEFTTL,
			   .protocol = IPPROTO_UDP,
			   .saddr = htonl(BED_FAR_CLIENT),
			   .daddr = htonl(BED_CLIENT)};
	struct tunnelled frame = {
	    .flags_be = htonl(1U << 27), /* RFC 7348 section 5: a valid VNI */
	    .vni_be = htonl(BED_VNI << 8),
	    .source = {LB_MAC_PREFIX, LB_MAC_ENTRY},
	    .entry_be = htonl(BED_CLIENT),
	    .type_be = htons(0x0800),
	    .udp = {.source = htons(40000), .dest = htons(BED_PUBLISHED), .len = htons(sizeof(struct udphdr) + DATAGRAM_BYTES)}};
	struct sockaddr_in from = {0};

	ip.check = header_checksum(&ip);
	frame.ip = ip;
	memcpy(frame.destination, bed->task_mac, sizeof(frame.destination));
	memcpy(frame.payload, x->payload, DATAGRAM_BYTES);
	send_to_node(x->fd[PEER_TUNNEL], BED_VXLAN_PORT, &frame, sizeof(frame));
	if (!task_echoes(x, BED_FAR_CLIENT))
		return "a datagram from the tunnel did not reach the task";
	if (!receives(x, PEER_TUNNEL, sizeof(frame) - DATAGRAM_BYTES, BED_NODE, &from))
		return "the task's reply did not return through the tunnel";
	return NULL;
}

static bool streams(const struct exchange *x, int from, int to)
{
	uint8_t bytes[STREAM_BYTES];
	size_t sent = 0, received = 0;

	while (received < sizeof(bytes)) {
		ssize_t size = send(x->fd[from], x->payload + sent, sizeof(bytes) - sent, MSG_NOSIGNAL | MSG_DONTWAIT);

		sent += size > 0 ? (size_t)size : 0;
		if (!is_ready(x->fd[to], POLLIN))
			return false;
		size = recv(x->fd[to], bytes + received, sizeof(bytes) - received, 0);
		if (size <= 0)
			return false;
		received += (size_t)size;
	}
	return !memcmp(bytes, x->payload, sizeof(bytes));
}

static const char *try_tcp(struct exchange *x)
{
	const struct sockaddr_in to = endpoint(BED_NODE, BED_PUBLISHED);

	if ((!connect(x->fd[CLIENT_TCP], (const struct sockaddr *)&to, sizeof(to)) || errno == EINPROGRESS) &&
	    is_ready(x->fd[TASK_LISTENER], POLLIN))
		x->fd[TASK_TCP] = accept4(x->fd[TASK_LISTENER], NULL, NULL, SOCK_CLOEXEC);
	if (x->fd[TASK_TCP] < 0)
		return "a TCP handshake with a published port did not complete";
	if (!streams(x, CLIENT_TCP, TASK_TCP))
		return "a TCP upload did not reach the task";
	return streams(x, TASK_TCP, CLIENT_TCP) ? NULL : "a TCP download did not reach the client";
}

int bed_exchange(const struct bed *bed, struct error *error)
{
	struct exchange x;
	const char *failed = NULL;
	int err;

	for (int i = 0; i < SOCKETS; i++)
		x.fd[i] = -1;
	for (size_t i = 0; i < sizeof(x.payload); i++)
		x.payload[i] = (uint8_t)(i % 251);
	err = open_sockets(bed, &x);
	if (!err) {
		failed = try_udp(&x);
		failed = failed ? failed : try_tunnel(bed, &x);
		failed = failed ? failed : try_tcp(&x);
	}
	for (int i = 0; i < SOCKETS; i++)
		if (x.fd[i] >= 0)
			close(x.fd[i]);
	if (err)
		return error_set(error, err, "cannot open its sockets: %s", strerror(-err));
	return failed ? error_set(error, -ETIMEDOUT, "%s", failed) : 0;
}
