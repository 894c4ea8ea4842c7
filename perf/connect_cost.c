/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * connect-cost GROUP OTHER ROUNDS {tcp|udp} ADDRESS:PORT WITHOUT:PORT...: what connect() takes in a
 * group of cgroup2 that has the hooks for sockets, and in one that has not; there a published port
 * is asked for at its task (WITHOUT). A socket is its group's for good, so sockets are made in the
 * one and in the other by turns; each connects once. Prints for each place: nanoseconds of CPU per
 * connect() without hooks, with them, and the difference (medians).
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/base/clock.h"

enum { BATCH = 200, ROUNDS_MAX = 100000 };

static void die(const char *what)
{
	fprintf(stderr, "connect-cost: %s: %s\n", what, strerror(errno));
	exit(1);
}

static void join(const char *group)
{
	char path[4096];
	int fd;

	snprintf(path, sizeof(path), "%s/cgroup.procs", group);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0 || write(fd, "0", 1) != 1)
		die(path);
	close(fd);
}

static double connect_batch(const char *group, int type, const struct sockaddr_in *to)
{
	const struct linger reset = {.l_onoff = 1};
	int sockets[BATCH];
	double start, end;

	join(group);
	for (int i = 0; i < BATCH; i++) {
		sockets[i] = socket(AF_INET, type | SOCK_CLOEXEC, 0);
		if (sockets[i] < 0)
			die("socket");
		setsockopt(sockets[i], SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	}
	start = (double)clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
	for (int i = 0; i < BATCH; i++)
		if (connect(sockets[i], (const struct sockaddr *)to, sizeof(*to)))
			die("connect");
	end = (double)clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
	for (int i = 0; i < BATCH; i++)
		close(sockets[i]);
	return (end - start) / BATCH;
}

static int compare(const void *a, const void *b)
{
	const double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

static double median(double *values, size_t count)
{
	qsort(values, count, sizeof(*values), compare);
	return values[count / 2];
}

static struct sockaddr_in parse(char *text)
{
	struct sockaddr_in to = {.sin_family = AF_INET};
	char *colon = strchr(text, ':');

	errno = EINVAL;
	if (!colon)
		die(text);
	*colon = 0;
	if (!inet_aton(text, &to.sin_addr))
		die(text);
	*colon = ':';
	to.sin_port = htons((uint16_t)atoi(colon + 1));
	return to;
}

static void measure(char *const words[3], const char *const groups[2], size_t rounds)
{
	const struct sockaddr_in to[2] = {parse(words[2]), parse(words[1])};
	const int type = strcmp(words[0], "tcp") ? SOCK_DGRAM : SOCK_STREAM;
	double *ns[3];

	for (int i = 0; i < 3; i++) {
		ns[i] = calloc(rounds, sizeof(double));
		if (!ns[i])
			die("memory");
	}
	for (size_t r = 0; r < rounds; r++) {
		for (size_t i = r & 1, n = 0; n < 2; n++, i ^= 1) /* who begins changes */
			ns[i][r] = connect_batch(groups[i], type, &to[i]);
		ns[2][r] = ns[1][r] - ns[0][r];
	}
	printf("%s %-18s %8.0f %8.0f %8.0f\n", words[0], words[1], median(ns[0], rounds),
	       median(ns[1], rounds), median(ns[2], rounds));
	for (int i = 0; i < 3; i++)
		free(ns[i]);
}

int main(int argc, char **argv)
{
	const char *const groups[] = {argc > 2 ? argv[2] : "", argc > 1 ? argv[1] : ""};
	const size_t rounds = argc > 3 ? strtoul(argv[3], NULL, 10) : 0;

	if (argc < 7 || (argc - 4) % 3 || !rounds || rounds > ROUNDS_MAX) {
		fputs("Usage: connect-cost GROUP OTHER ROUNDS {tcp|udp} ADDRESS:PORT "
		      "WITHOUT:PORT...\n",
		      stderr);
		return 2;
	}
	printf("ns of CPU per connect()  without     with  difference (medians of %zu batches of "
	       "%d)\n",
	       rounds, BATCH);
	for (int i = 4; i < argc; i += 3)
		measure(argv + i, groups, rounds);
	return 0;
}
