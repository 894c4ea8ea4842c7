/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Asks a name server by UDP for the addresses of perf/names.h:
 *
 *	dns-load ADDRESS PORT QUESTIONS NAMES AT_ONCE	prints its seconds of CPU
 *	dns-load self 0 QUESTIONS NAMES AT_ONCE		the floor: each comes back to its own socket
 *
 * Each question is for one of the NAMES at random. AT_ONCE are sent before the first answer is
 * taken. One that is wrong or missing ends the program.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "perf/names.h"

enum { AT_ONCE_MAX = 64, PATIENCE_S = 5, HEADER = 12, MESSAGE_MAX = 512, ADDRESS_RECORD = 16 };

static void die(const char *what)
{
	fprintf(stderr, "dns-load: %s: %s\n", what, strerror(errno));
	exit(1);
}

static double cpu_seconds(void)
{
	return (double)clock_read_ns(CLOCK_PROCESS_CPUTIME_ID) / 1e9;
}

/* To a server, or to itself. */
static int open_socket(const char *address, uint16_t port)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
	const struct timeval patience = {.tv_sec = PATIENCE_S};
	const bool self = !strcmp(address, "self");
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	socklen_t size = sizeof(to);

	if (inet_pton(AF_INET, self ? "127.0.0.1" : address, &to.sin_addr) != 1) {
		errno = EINVAL;
		die(address);
	}
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) ||
	    (self && (bind(fd, (struct sockaddr *)&to, size) ||
		      getsockname(fd, (struct sockaddr *)&to, &size))) ||
	    connect(fd, (struct sockaddr *)&to, size))
		die("socket");
	return fd;
}

/* RFC 1035: ID, recursion desired, one question: A, IN. */
static size_t make_question(uint8_t *message, uint16_t id, uint32_t number)
{
	static const uint8_t header[HEADER] = {[2] = 1, [5] = 1}, type_and_class[] = {0, 1, 0, 1};
	uint8_t *at = message + HEADER;
	char name[NAME_SIZE];

	memcpy(message, header, HEADER);
	memcpy(message, &id, sizeof(id));
	name_of(number, name);
	*at++ = NAME_LABEL;
	memcpy(at, name, NAME_LABEL);
	at += NAME_LABEL;
	*at++ = sizeof(NAME_ZONE) - 1;
	memcpy(at, NAME_ZONE, sizeof(NAME_ZONE)); /* with the root's 0 */
	at += sizeof(NAME_ZONE);
	memcpy(at, type_and_class, sizeof(type_and_class));
	return (size_t)(at - message) + sizeof(type_and_class);
}

/* The address is the last of an answer's first record; others may follow. */
static bool is_answer(const uint8_t *message, ssize_t size, size_t question, uint32_t number)
{
	const uint32_t address_be = name_address_be(number);

	return size >= (ssize_t)question + ADDRESS_RECORD && message[2] & 0x80 &&
	       !(message[3] & 0xf) && message[7] == 1 &&
	       !memcmp(message + question + ADDRESS_RECORD - 4, &address_be, 4);
}

static void ask(int fd, bool self, long count, uint32_t names, int at_once)
{
	uint8_t message[MESSAGE_MAX];
	uint32_t asked[AT_ONCE_MAX], random = 1;
	size_t size = 0;

	for (; count > 0; count -= at_once) {
		for (int i = 0; i < at_once; i++) {
			random = random * 1664525 + 1013904223;
			asked[i] = (uint32_t)((uint64_t)random * names >> 32);
			size = make_question(message, (uint16_t)i, asked[i]);
			if (send(fd, message, size, 0) < 0)
				die("send");
		}
		for (int i = 0; i < at_once; i++) {
			const ssize_t got = recv(fd, message, sizeof(message), 0);
			uint16_t id;

			if (got < 0)
				die("no answer");
			memcpy(&id, message, sizeof(id));
			if (!self && (id >= at_once || !is_answer(message, got, size, asked[id]))) {
				errno = EBADMSG;
				die("not the right answer");
			}
		}
	}
}

int main(int argc, char **argv)
{
	const long count = argc == 6 ? atol(argv[3]) : 0, names = argc == 6 ? atol(argv[4]) : 0;
	const int at_once = argc == 6 ? atoi(argv[5]) : 0;
	double start;
	int fd;

	if (count < 1 || names < 1 || names > NAMES_MAX || at_once < 1 || at_once > AT_ONCE_MAX) {
		fputs("Usage: dns-load ADDRESS|self PORT QUESTIONS NAMES AT_ONCE\n", stderr);
		return 2;
	}
	fd = open_socket(argv[1], (uint16_t)atoi(argv[2]));
	start = cpu_seconds();
	ask(fd, !strcmp(argv[1], "self"), count, (uint32_t)names, at_once);
	printf("%.9f\n", cpu_seconds() - start);
	return 0;
}
