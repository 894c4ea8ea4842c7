/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What the site's client and servers share. Both send nothing but records, in the machine's byte order.
 *
 *   0            4          8          12     13       14        15
 *   | connection | number   | source   | kind | server | is_last | - |
 */
#ifndef FL_TESTS_SITE_TRAFFIC_RECORD_H
#define FL_TESTS_SITE_TRAFFIC_RECORD_H

#include <err.h>
#include <netdb.h>
#include <stdint.h>
#include <sys/resource.h>
#include <time.h>

#define SERVICE_PORT "80"
#define PERIOD_S     0.25 /* between the requests of a chat, and between a server's pushes */

enum {
	BURST_RECORDS = 512, /* of a download, in each period */
	OPEN_MAX = 16000,    /* a rush piles up during a takeover */
	READY_MAX = 256,
	TICK_MS = 10,
	LIFE_S = 4 * 3600, /* after which a forgotten program ends */
};

enum kind { KIND_SHORT, KIND_IDLE, KIND_CHAT, KIND_PUSH, KIND_DOWNLOAD, KIND_UDP, KIND_CALL, KIND_CONTROL, KIND_RUSH, KIND_COUNT };

struct record {
	uint32_t connection;
	uint32_t number; /* TCP: counts the server's records */
	uint32_t source; /* UDP: a hash of the address and port that the server sees */
	uint8_t kind;
	uint8_t server;  /* from 1 */
	uint8_t is_last; /* the client's last request, and the answer to it */
	uint8_t unused;
};
_Static_assert(sizeof(struct record) == 16, "a record has no padding");

/* The number of records that a server sends in each period without a request. */
static inline unsigned kind_pushed_records(enum kind kind)
{
	if (kind == KIND_DOWNLOAD)
		return BURST_RECORDS;
	return kind == KIND_PUSH || kind == KIND_RUSH;
}

/* The clock of Python's time.monotonic(). */
static inline double now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Returns the result of a system call, or ends the program if the call has failed. */
static inline int must(int result, const char *call)
{
	if (result < 0)
		err(2, "%s", call);
	return result;
}

static inline void allow_open_files(void)
{
	struct rlimit limit;

	must(getrlimit(RLIMIT_NOFILE, &limit), "getrlimit");
	limit.rlim_cur = limit.rlim_max;
	must(setrlimit(RLIMIT_NOFILE, &limit), "setrlimit");
}

/* The service's port at a numeric address of either family. The result lives as long as the program. */
static inline const struct addrinfo *endpoint_parse(const char *address)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
	struct addrinfo *found;

	if (getaddrinfo(address, SERVICE_PORT, &hints, &found))
		errx(2, "%s is no address", address);
	return found;
}

#endif
