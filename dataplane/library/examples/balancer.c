/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Balances one TCP port of this machine over some servers, in the kernel, until standard input ends. Run it as root.
 *
 *   cc -o balancer balancer.c $(pkg-config --cflags --libs fairlead)
 *   ./balancer 8080 10.0.0.11 10.0.0.12
 */
#include <fairlead.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

enum { SERVERS_MAX = 64 };

static void check(int result)
{
	if (result < 0) {
		fprintf(stderr, "balancer: %s\n", fairlead_last_error());
		exit(1);
	}
}

int main(int argc, char **argv)
{
	struct fairlead_backend servers[SERVERS_MAX];
	struct fairlead_counters counters[SERVERS_MAX];
	struct fairlead_service service;
	struct fairlead_port port;
	struct fairlead *lb;
	const int count = argc - 2;

	if (count < 1 || count > SERVERS_MAX) {
		fputs("usage: balancer PORT SERVER...\n", stderr);
		return 2;
	}
	FAIRLEAD_INIT(&port);
	port.published = (uint16_t)strtoul(argv[1], NULL, 10);
	for (int i = 0; i < count; i++) {
		FAIRLEAD_INIT(&servers[i]);
		check(fairlead_address_parse(argv[2 + i], &servers[i].address));
	}
	FAIRLEAD_INIT(&service);
	service.name = "web";
	service.options = "scheduler=rr";
	service.ports = &port;
	service.port_count = 1;
	service.backends = servers;
	service.backend_count = (size_t)count;

	check(fairlead_open(NULL, &lb));
	check(fairlead_service_set(lb, &service));
	check(fairlead_commit(lb));
	puts("forwarding; press Ctrl-D to stop");
	fflush(stdout);

	struct pollfd fds[2] = {{fairlead_fd(lb), POLLIN, 0}, {0, POLLIN, 0}};
	while (poll(fds, 2, -1) >= 0 && !fds[1].revents)
		check(fairlead_work(lb));

	FAIRLEAD_INIT(&counters[0]);
	check(fairlead_backend_counters(lb, "web", counters, (size_t)count));
	for (int i = 0; i < count; i++)
		printf("%s: answered %llu connections\n", argv[2 + i], (unsigned long long)counters[i].answered);
	check(fairlead_detach(lb)); /* without this call the kernel would go on forwarding */
	fairlead_close(lb);
	return 0;
}
