/* SPDX-License-Identifier: BSD-2-Clause */
/* Balances 192.0.2.2:80 over two servers in its own packet loop, on tap0 and without root. embedding.md sets the tap up. */
#include <sys/socket.h> /* before the kernel's headers */

#include <fairlead.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	static struct ifreq tap; /* static structs start as zeros, which select the defaults */
	static struct fairlead_backend servers[2];
	static struct fairlead_options options;
	static struct fairlead_service service;
	static struct fairlead_port port;
	static uint8_t buffer[FAIRLEAD_HEADROOM + 1514];
	struct fairlead_worker *worker;
	struct fairlead_address own;
	struct fairlead_range all;
	struct fairlead_frame frame;
	struct fairlead *lb;
	const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);

	strcpy(tap.ifr_name, "tap0"), tap.ifr_flags = IFF_TAP | IFF_NO_PI;
	if (argc != 3 || ioctl(fd, TUNSETIFF, &tap) || ioctl(fd, SIOCGIFHWADDR, &tap))
		return fputs("usage: burst SERVER SERVER, as the owner of tap0\n", stderr), 2;
	options.size = sizeof(options), options.mode = FAIRLEAD_MODE_IN_PROCESS, options.mtu = 1500;
	options.addresses = &own, options.address_count = 1, options.mac[0] = options.mac[5] = 2;
	port.size = sizeof(port), port.published = 80, servers[0].size = servers[1].size = sizeof(servers[0]);
	service.size = sizeof(service), service.name = "web", service.options = "scheduler=rr";
	service.ports = &port, service.port_count = 1, service.backends = servers, service.backend_count = 2;
	if (fairlead_address_parse(argv[1], &servers[0].address) || fairlead_address_parse(argv[2], &servers[1].address) ||
	    fairlead_address_parse("192.0.2.2", &own) || fairlead_range_parse("0.0.0.0/0", &all) || fairlead_open(&options, &lb) ||
	    fairlead_next_hop_set(lb, &all, (const uint8_t *)tap.ifr_hwaddr.sa_data) || /* the tap's other side routes */
	    fairlead_service_set(lb, &service) || fairlead_commit(lb) || fairlead_worker_open(lb, &worker))
		return fprintf(stderr, "burst: %s\n", fairlead_last_error()), 1;
	fputs("forwarding; press Ctrl-D to stop\n", stderr);

	struct pollfd fds[3] = {{fd, POLLIN, 0}, {fairlead_fd(lb), POLLIN, 0}, {0, POLLIN, 0}};
	while (poll(fds, 3, -1) >= 0 && !(fds[0].revents & POLLERR) && !fds[2].revents &&
	       (!fds[1].revents || fairlead_work(lb) >= 0)) {
		const ssize_t length = read(fd, buffer + FAIRLEAD_HEADROOM, sizeof(buffer) - FAIRLEAD_HEADROOM);

		frame.data = buffer + FAIRLEAD_HEADROOM, frame.headroom = FAIRLEAD_HEADROOM,
		frame.length = length > 0 ? (uint32_t)length : 0;
		fairlead_burst(worker, &frame, 1); /* a tap gives one frame at a time; pass as many as you have */
		if (frame.verdict == FAIRLEAD_SEND && write(fd, frame.data, frame.length) < 0)
			perror("burst: write");
	}
	fairlead_worker_close(worker);
	fairlead_close(lb);
	return 0;
}
