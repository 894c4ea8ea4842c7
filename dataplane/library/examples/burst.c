/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Balances TCP port 80 of ADDRESS over some servers, in its own packet loop, on a tap that the user owns. It needs no root.
 * Clients and servers lie behind the tap's other side, the router. That needs a neighbour entry: ADDRESS is 02:00:00:00:00:02.
 *
 *   cc -o burst burst.c $(pkg-config --cflags --libs fairlead)
 *   ./burst tap0 192.0.2.2 10.0.0.11 10.0.0.12
 */
#include <sys/socket.h> /* before the kernel's headers */

#include <fairlead.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { SERVERS_MAX = 64, BURST = 32, MTU = 1500 };

static void check(int result)
{
	if (result < 0) {
		fprintf(stderr, "burst: %s\n", fairlead_last_error());
		exit(1);
	}
}

static void forward(int tap, struct fairlead_worker *worker)
{
	static uint8_t buffers[BURST][FAIRLEAD_HEADROOM + 14 + MTU];
	struct fairlead_frame frames[BURST];
	size_t count = 0;

	for (ssize_t length; count < BURST && (length = read(tap, buffers[count] + FAIRLEAD_HEADROOM, 14 + MTU)) > 0; count++) {
		frames[count].data = buffers[count] + FAIRLEAD_HEADROOM;
		frames[count].length = (uint32_t)length;
		frames[count].headroom = FAIRLEAD_HEADROOM;
	}
	fairlead_burst(worker, frames, count);
	for (size_t i = 0; i < count; i++)
		if (frames[i].verdict == FAIRLEAD_SEND && write(tap, frames[i].data, frames[i].length) < 0)
			perror("burst: write");
}

int main(int argc, char **argv)
{
	static struct ifreq device;
	struct fairlead_backend servers[SERVERS_MAX];
	struct fairlead_options options;
	struct fairlead_service service;
	struct fairlead_worker *worker;
	struct fairlead_address own;
	struct fairlead_range all;
	struct fairlead_port port;
	struct fairlead *lb;
	const int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK), count = argc - 3;

	if (count < 1 || count > SERVERS_MAX) {
		fputs("usage: burst TAP ADDRESS SERVER...\n", stderr);
		return 2;
	}
	snprintf(device.ifr_name, IFNAMSIZ, "%s", argv[1]);
	device.ifr_flags = IFF_TAP | IFF_NO_PI;
	if (tap < 0 || ioctl(tap, TUNSETIFF, &device) || ioctl(tap, SIOCGIFHWADDR, &device)) {
		perror(tap < 0 ? "/dev/net/tun" : argv[1]);
		return 1;
	}
	check(fairlead_address_parse(argv[2], &own));
	FAIRLEAD_INIT(&options);
	options.mode = FAIRLEAD_MODE_IN_PROCESS;
	options.addresses = &own;
	options.address_count = 1;
	options.mac[0] = options.mac[5] = 2;
	options.mtu = MTU;
	check(fairlead_open(&options, &lb));
	check(fairlead_range_parse(own.family == FAIRLEAD_IPV6 ? "::/0" : "0.0.0.0/0", &all));
	check(fairlead_next_hop_set(lb, &all, (const uint8_t *)device.ifr_hwaddr.sa_data));

	FAIRLEAD_INIT(&port);
	port.published = 80;
	for (int i = 0; i < count; i++) {
		FAIRLEAD_INIT(&servers[i]);
		check(fairlead_address_parse(argv[3 + i], &servers[i].address));
	}
	FAIRLEAD_INIT(&service);
	service.name = "web";
	service.options = own.family == FAIRLEAD_IPV6 ? "scheduler=rr families=ipv6" : "scheduler=rr";
	service.ports = &port;
	service.port_count = 1;
	service.backends = servers;
	service.backend_count = (size_t)count;
	check(fairlead_service_set(lb, &service));
	check(fairlead_commit(lb));
	check(fairlead_worker_open(lb, &worker));
	puts("forwarding; press Ctrl-D to stop");
	fflush(stdout);

	struct pollfd fds[3] = {{tap, POLLIN, 0}, {fairlead_fd(lb), POLLIN, 0}, {0, POLLIN, 0}};
	while (poll(fds, 3, -1) >= 0 && !fds[2].revents && !(fds[0].revents & POLLERR)) {
		forward(tap, worker);
		if (fds[1].revents)
			check(fairlead_work(lb));
	}
	fairlead_worker_close(worker);
	fairlead_close(lb);
	return 0;
}
