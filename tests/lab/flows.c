/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * flows [options] ADDRESS:PORT: opens many TCP connections (one HTTP request each) or UDP flows
 * (one datagram each) and prints as JSON how many times each answer came, by its first word.
 * An IPv6 ADDRESS is in brackets; its source addresses may differ in their last 32 bits.
 *
 *   -u            UDP                     -n N        how many flows
 *   -c N          so many at once         -g PATH     what to GET
 *   -s A-B        source addresses        -p P-Q      source ports; flow i takes address A + i % n
 *   -t SECONDS    for all of it           -w MS       for one flow (UDP: for one attempt)
 *   -a N          UDP attempts per flow   -r N        at most so many new flows a second
 *   -d SECONDS    start none after that   -e WHO      closes first: server, client, or half (after the request)
 *
 * With -e each request carries its number, and an answer counts only if it is whole and ends with that number.
 *
 *     flow:  connect --> send --> receive (TCP: to the end) --> count --> the slot's next flow
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { ANSWERS_MAX = 4096, WORD_MAX = 64, HEAD_BYTES_MAX = 2048, EVENTS_MAX = 256, SCAN_MS = 20 };

enum failure { BIND, REFUSED, RESET, TIMEOUT, SHORT, OTHER, WRONG, FAILURES };
static const char *const failure_names[FAILURES] = {"bind", "refused", "reset", "timeout", "short", "other", "wrong"};
enum closer { UNCHECKED, SERVER, CLIENT, HALF, CLOSERS };
static const char *const closer_names[CLOSERS] = {"", "server", "client", "half"};
enum { LATE_MS = 200 };

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6; /* has its port where v4 has */
};

struct options {
	bool udp;
	uint32_t count, parallel, attempts, wait_ms, limit_ms, rate, duration_ms;
	enum closer closer;
	const char *path;
	union address source; /* the first */
	uint32_t addresses;   /* 0: the kernel chooses */
	uint32_t port_first, ports;
	union address target;
};

struct slot {
	int fd; /* -1: idle */
	bool sent;
	uint32_t attempt, number;
	uint64_t started_ms, deadline_ms;
	size_t length, total;
	char head[HEAD_BYTES_MAX + 1];
};

static struct {
	char word[WORD_MAX];
	uint32_t count;
} answers[ANSWERS_MAX];
static uint32_t answer_count, failures[FAILURES], started, finished, again, late, slowest_ms;

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void answer_count_word(const char *body)
{
	char word[WORD_MAX];
	size_t length = strcspn(body, " \r\n");
	uint32_t i;

	if (length >= WORD_MAX)
		length = WORD_MAX - 1;
	for (i = 0; i < length; i++)
		word[i] = strchr("\"\\", body[i]) || body[i] < ' ' ? '?' : body[i];
	word[length] = '\0';
	for (i = 0; i < answer_count && strcmp(answers[i].word, word) != 0; i++) {
	}
	if (i == ANSWERS_MAX) {
		failures[OTHER]++;
		return;
	}
	if (i == answer_count) {
		memcpy(answers[i].word, word, length + 1);
		answer_count++;
	}
	answers[i].count++;
}

static void slot_close(struct slot *slot)
{
	close(slot->fd);
	slot->fd = -1;
	finished++;
}

static void slot_fail(struct slot *slot, enum failure failure)
{
	failures[failure]++;
	slot_close(slot);
}

static enum failure failure_of(int error)
{
	return error == ECONNREFUSED                   ? REFUSED
	       : error == ECONNRESET || error == EPIPE ? RESET
	       : error == ETIMEDOUT                    ? TIMEOUT
						       : OTHER;
}

static bool slot_is_whole(struct slot *slot)
{
	const char *size, *body;

	slot->head[slot->length] = '\0';
	size = strstr(slot->head, "Content-Length: ");
	body = strstr(slot->head, "\r\n\r\n");
	return size && body && slot->total == (size_t)(body + 4 - slot->head) + strtoul(strchr(size, ' '), NULL, 10);
}

/* An HTTP answer has the number in a header, so that its body can be any file. */
static bool slot_is_own(struct slot *slot, bool udp)
{
	char number[32];

	snprintf(number, sizeof(number), "flow-%u.", slot->number);
	return (udp || slot_is_whole(slot)) && strstr(slot->head, number);
}

/* The answer is complete: the body follows the HTTP header, or is the datagram. */
static void slot_finish(struct slot *slot, const struct options *options)
{
	const char *body = slot->head;

	slot->head[slot->length] = '\0';
	if (options->closer && !slot_is_own(slot, options->udp)) {
		slot_fail(slot, WRONG);
		return;
	}
	if (!options->udp) {
		body = strstr(slot->head, "\r\n\r\n");
		body = body ? body + 4 : "";
	}
	if (*body == '\0') {
		slot_fail(slot, SHORT);
		return;
	}
	answer_count_word(body);
	slot_close(slot);
}

static uint32_t *last_word(union address *address)
{
	return address->any.sa_family == AF_INET6 ? &address->v6.sin6_addr.s6_addr32[3] : &address->v4.sin_addr.s_addr;
}

static int source_bind(int fd, const struct options *options, uint32_t flow)
{
	union address source = options->source;
	uint32_t addresses = options->addresses ? options->addresses : 1;
	int yes = 1;

	if (!options->addresses && !options->ports)
		return 0;
	source.any.sa_family = options->target.any.sa_family;
	*last_word(&source) = htonl(ntohl(*last_word(&source)) + flow % addresses);
	if (options->ports) {
		source.v4.sin_port =
		    htons((uint16_t)(options->port_first + flow / addresses % options->ports));
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
	} else {
		setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &yes, sizeof(yes));
	}
	return bind(fd, &source.any, sizeof(source));
}

static void slot_send(struct slot *slot, const struct options *options)
{
	const uint32_t waited_ms = (uint32_t)(now_ms() - slot->started_ms);
	char request[512], number[32] = "";
	int length;

	if (options->closer)
		snprintf(number, sizeof(number), options->udp ? "-%u." : "X-Flow: flow-%u.\r\n", slot->number);
	length = options->udp ? snprintf(request, sizeof(request), "flow%s", number)
			      : snprintf(request, sizeof(request), "GET %s HTTP/1.1\r\nHost: lab\r\n%s%s\r\n", options->path,
					 number, options->closer > SERVER ? "" : "Connection: close\r\n");
	late += !slot->sent && waited_ms >= LATE_MS;
	slowest_ms = !slot->sent && waited_ms > slowest_ms ? waited_ms : slowest_ms;
	if (length >= (int)sizeof(request))
		length = (int)sizeof(request) - 1;
	slot->sent = true;
	if (send(slot->fd, request, (size_t)length, MSG_NOSIGNAL) < 0)
		slot_fail(slot, failure_of(errno));
	else if (options->closer == HALF)
		shutdown(slot->fd, SHUT_WR);
}

static void slot_start(struct slot *slot, int epoll, const struct options *options)
{
	int type = options->udp ? SOCK_DGRAM : SOCK_STREAM;
	struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = slot};
	uint32_t flow = started++;

	slot->sent = false;
	slot->attempt = 1;
	slot->number = flow;
	slot->length = slot->total = 0;
	slot->started_ms = now_ms();
	slot->deadline_ms = slot->started_ms + options->wait_ms;
	slot->fd = socket(options->target.any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (slot->fd < 0) {
		perror("flows: socket");
		exit(1);
	}
	if (source_bind(slot->fd, options, flow) != 0) {
		slot_fail(slot, BIND);
		return;
	}
	if (connect(slot->fd, &options->target.any, sizeof(options->target)) != 0 && errno != EINPROGRESS) {
		slot_fail(slot, errno == EADDRNOTAVAIL ? BIND : failure_of(errno));
		return;
	}
	epoll_ctl(epoll, EPOLL_CTL_ADD, slot->fd, &event);
}

static void slot_receive(struct slot *slot, const struct options *options)
{
	char rest[65536];

	for (;;) {
		size_t room = HEAD_BYTES_MAX - slot->length;
		char *into = room ? slot->head + slot->length : rest;
		ssize_t got = recv(slot->fd, into, room ? room : sizeof(rest), 0);

		if (got < 0 && errno == EAGAIN)
			return;
		if (got < 0) {
			slot_fail(slot, failure_of(errno));
			return;
		}
		slot->length += room ? (size_t)got : 0;
		slot->total += (size_t)got;
		if (got == 0 || options->udp || (options->closer == CLIENT && slot_is_whole(slot))) {
			slot_finish(slot, options);
			return;
		}
	}
}

static void slot_event(struct slot *slot, uint32_t events, const struct options *options)
{
	int error = 0;
	socklen_t size = sizeof(error);

	if (events & EPOLLERR) {
		getsockopt(slot->fd, SOL_SOCKET, SO_ERROR, &error, &size);
		slot_fail(slot, failure_of(error));
		return;
	}
	if (!slot->sent && (events & EPOLLOUT))
		slot_send(slot, options);
	if (slot->fd >= 0 && (events & (EPOLLIN | EPOLLHUP)))
		slot_receive(slot, options);
}

static void slot_expire(struct slot *slot, const struct options *options, uint64_t now)
{
	if (slot->fd < 0 || now < slot->deadline_ms)
		return;
	if (!options->udp || slot->attempt == options->attempts) {
		slot_fail(slot, TIMEOUT);
		return;
	}
	slot->attempt++;
	again++;
	slot->deadline_ms = now + options->wait_ms;
	slot_send(slot, options);
}

static void flows_run(struct options *options)
{
	struct slot *slots = calloc(options->parallel, sizeof(*slots));
	struct epoll_event events[EVENTS_MAX];
	int epoll = epoll_create1(EPOLL_CLOEXEC);
	const uint64_t begin = now_ms(), end = begin + options->limit_ms;
	uint64_t scan = 0;
	uint32_t i;

	if (!slots || epoll < 0)
		exit(1);
	for (i = 0; i < options->parallel; i++)
		slots[i].fd = -1;
	while (finished < options->count && now_ms() < end) {
		const uint64_t due =
		    options->rate ? (now_ms() - begin) * options->rate / 1000 : UINT64_MAX;
		int ready;

		if (options->duration_ms && now_ms() - begin >= options->duration_ms)
			options->count = started;
		for (i = 0; i < options->parallel && started < options->count && started < due; i++)
			if (slots[i].fd < 0)
				slot_start(&slots[i], epoll, options);
		ready = epoll_wait(epoll, events, EVENTS_MAX, options->rate ? 1 : SCAN_MS);
		for (int e = 0; e < ready; e++)
			slot_event(events[e].data.ptr, events[e].events, options);
		if (now_ms() < scan)
			continue;
		scan = now_ms() + SCAN_MS;
		for (i = 0; i < options->parallel; i++)
			slot_expire(&slots[i], options, scan);
	}
	failures[TIMEOUT] += options->count - finished;
	close(epoll);
	free(slots);
}

static void report(double seconds)
{
	bool first = true;

	printf("{\"answers\": {");
	for (uint32_t i = 0; i < answer_count; i++)
		printf("%s\"%s\": %u", i ? ", " : "", answers[i].word, answers[i].count);
	printf("}, \"errors\": {");
	for (int i = 0; i < FAILURES; i++) {
		if (failures[i] == 0)
			continue;
		printf("%s\"%s\": %u", first ? "" : ", ", failure_names[i], failures[i]);
		first = false;
	}
	printf("}, \"again\": %u, \"late\": %u, \"slowest_ms\": %u, \"seconds\": %.3f}\n", again, late, slowest_ms, seconds);
}

static void usage(void)
{
	fprintf(stderr, "usage: flows [-u] [-n N] [-c N] [-g PATH] [-s A-B] [-p P-Q] [-t SECONDS] "
			"[-w MS] [-a N] [-r N] [-d SECONDS] [-e WHO] ADDRESS:PORT\n");
	exit(2);
}

static bool address_parse(const char *text, union address *out)
{
	*out = (union address){.v6.sin6_family = strchr(text, ':') ? AF_INET6 : AF_INET};
	return out->any.sa_family == AF_INET6 ? inet_pton(AF_INET6, text, &out->v6.sin6_addr) == 1
					      : inet_aton(text, &out->v4.sin_addr) != 0;
}

static void addresses_parse(const char *text, struct options *options)
{
	char first[64], last[64];
	union address end;

	if (sscanf(text, "%63[^-]-%63s", first, last) != 2 || !address_parse(first, &options->source) ||
	    !address_parse(last, &end) || ntohl(*last_word(&end)) < ntohl(*last_word(&options->source)))
		usage();
	options->addresses = ntohl(*last_word(&end)) - ntohl(*last_word(&options->source)) + 1;
}

static void ports_parse(const char *text, struct options *options)
{
	unsigned first, last;

	if (sscanf(text, "%u-%u", &first, &last) != 2 || first == 0 || last < first || last > 65535)
		usage();
	options->port_first = first;
	options->ports = last - first + 1;
}

static void target_parse(const char *text, struct options *options)
{
	char address[64];
	unsigned port;

	if (sscanf(text, *text == '[' ? "[%63[^]]]:%u" : "%63[0-9.]:%u", address, &port) != 2 || port > 65535 ||
	    !address_parse(address, &options->target))
		usage();
	options->target.v4.sin_port = htons((uint16_t)port);
}

static void options_parse(int argc, char **argv, struct options *options)
{
	int letter;

	while ((letter = getopt(argc, argv, "un:c:g:s:p:t:w:a:r:d:e:")) != -1) {
		switch (letter) {
		case 'u':
			options->udp = true;
			break;
		case 'n':
			options->count = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'c':
			options->parallel = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'g':
			options->path = optarg;
			break;
		case 's':
			addresses_parse(optarg, options);
			break;
		case 'p':
			ports_parse(optarg, options);
			break;
		case 't':
			options->limit_ms = (uint32_t)(strtod(optarg, NULL) * 1000);
			break;
		case 'w':
			options->wait_ms = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'a':
			options->attempts = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'r':
			options->rate = (uint32_t)strtoul(optarg, NULL, 10);
			break;
		case 'd':
			options->duration_ms = (uint32_t)(strtod(optarg, NULL) * 1000);
			break;
		case 'e':
			while (strcmp(closer_names[options->closer], optarg) != 0)
				if (++options->closer == CLOSERS)
					usage();
			break;
		default:
			usage();
		}
	}
	if (optind != argc - 1 || options->parallel == 0 || options->attempts == 0)
		usage();
	target_parse(argv[optind], options);
}

int main(int argc, char **argv)
{
	struct options options = {.count = 1,
				  .parallel = 256,
				  .attempts = 1,
				  .wait_ms = 5000,
				  .limit_ms = 20000,
				  .path = "/"};
	struct rlimit files;
	uint64_t start;

	options_parse(argc, argv, &options);
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	start = now_ms();
	flows_run(&options);
	report((double)(now_ms() - start) / 1000);
	return 0;
}
