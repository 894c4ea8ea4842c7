// SPDX-License-Identifier: BSD-2-Clause
/*
 * opener PROGRAM_ID FRONTEND FIRST_PORT PORTS COUNT RATE stay|reset: opens TCP connections in the XDP program of a node's eth0, by
 * BPF_PROG_TEST_RUN. It plays the clients from 198.18.0.0/15 and their servers. No frame touches a wire, so it reaches rates that
 * the lab's links do not. Prints how many were opened, and the seconds.
 */
#include <arpa/inet.h>
#include <err.h>
#include <linux/bpf.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { CLIENT_PORTS = 50000, BURST = 50, FIRST_NUMBER = 1000 };
#define FIRST_CLIENT 0xc6120001U

struct frame {
	struct ether_header ethernet;
	struct iphdr ip;
	struct tcphdr tcp;
} __attribute__((packed));

struct node {
	int program;
	struct ifreq link;
	unsigned ifindex;
};

static double now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* The director does not look at checksums. */
static struct frame frame_of(const struct node *node, uint32_t from, uint16_t from_port, uint32_t to, uint16_t to_port,
			     uint8_t flags)
{
	struct frame frame = {
	    .ethernet = {.ether_shost = {2, 0, 0, 0, 0, 1}, .ether_type = htons(ETHERTYPE_IP)},
	    .ip = {.version = 4, .ihl = 5, .tot_len = htons(40), .frag_off = htons(IP_DF), .ttl = 64, .protocol = IPPROTO_TCP},
	};

	memcpy(frame.ethernet.ether_dhost, node->link.ifr_hwaddr.sa_data, ETH_ALEN);
	frame.ip.saddr = from;
	frame.ip.daddr = to;
	frame.tcp.th_sport = from_port;
	frame.tcp.th_dport = to_port;
	frame.tcp.th_seq = htonl(flags & TH_SYN ? FIRST_NUMBER : FIRST_NUMBER + 1);
	frame.tcp.th_ack = flags & TH_ACK ? htonl(FIRST_NUMBER + 1) : 0;
	frame.tcp.th_off = 5;
	frame.tcp.th_flags = flags;
	return frame;
}

/* False: the program has not sent it on. */
static bool pass(const struct node *node, struct frame *frame)
{
	const struct xdp_md context = {.data_end = sizeof(*frame), .ingress_ifindex = node->ifindex};
	char out[256];
	union bpf_attr run = {.test = {.prog_fd = (uint32_t)node->program,
				       .data_size_in = sizeof(*frame),
				       .data_size_out = sizeof(out),
				       .data_in = (uintptr_t)frame,
				       .data_out = (uintptr_t)out,
				       .ctx_size_in = sizeof(context),
				       .ctx_in = (uintptr_t)&context}};

	if (syscall(SYS_bpf, BPF_PROG_TEST_RUN, &run, sizeof(run)))
		err(2, "BPF_PROG_TEST_RUN");
	memcpy(frame, out, sizeof(*frame));
	return run.test.retval == XDP_TX || run.test.retval == XDP_REDIRECT;
}

static bool send_request(const struct node *node, struct frame syn, uint8_t flags)
{
	struct frame frame = frame_of(node, syn.ip.saddr, syn.tcp.th_sport, syn.ip.daddr, syn.tcp.th_dport, flags);

	return pass(node, &frame);
}

static bool open_one(const struct node *node, struct frame syn, bool resets)
{
	struct frame seen = syn;

	if (!pass(node, &seen))
		return false;
	seen = frame_of(node, seen.ip.daddr, seen.tcp.th_dport, seen.ip.saddr, seen.tcp.th_sport, TH_SYN | TH_ACK);
	if (!pass(node, &seen) || !send_request(node, syn, TH_ACK))
		return false;
	return !resets || send_request(node, syn, TH_RST | TH_ACK);
}

static struct node open_node(const char *program_id)
{
	union bpf_attr by_id = {.prog_id = (uint32_t)atoi(program_id)};
	struct node node = {.link.ifr_name = "eth0", .ifindex = if_nametoindex("eth0")};

	node.program = (int)syscall(SYS_bpf, BPF_PROG_GET_FD_BY_ID, &by_id, sizeof(by_id));
	if (node.program < 0 || ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCGIFHWADDR, &node.link))
		err(2, "the program %s on eth0", program_id);
	return node;
}

int main(int argc, char **argv)
{
	if (argc != 8)
		errx(2, "usage: opener PROGRAM_ID FRONTEND FIRST_PORT PORTS COUNT RATE stay|reset");

	const struct node node = open_node(argv[1]);
	const uint32_t frontend = inet_addr(argv[2]);
	const unsigned first_port = (unsigned)atoi(argv[3]), ports = (unsigned)atoi(argv[4]), count = (unsigned)atoi(argv[5]);
	const double rate = atof(argv[6]), began = now_s();
	unsigned opened = 0;

	for (unsigned n = 0; n < count; n++) {
		const struct frame syn =
		    frame_of(&node, htonl(FIRST_CLIENT + n / CLIENT_PORTS), htons((uint16_t)(1024 + n % CLIENT_PORTS)), frontend,
			     htons((uint16_t)(first_port + n % ports)), TH_SYN);
		const double early_s = n % BURST ? 0 : began + n / rate - now_s();

		if (early_s > 0)
			usleep((useconds_t)(early_s * 1e6));
		opened += open_one(&node, syn, !strcmp(argv[7], "reset"));
	}
	printf("%u %.3f\n", opened, now_s() - began);
	return 0;
}
