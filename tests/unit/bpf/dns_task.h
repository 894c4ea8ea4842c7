/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_DNS_TASK_H
#define FL_TESTS_UNIT_BPF_DNS_TASK_H
/*
 * A task that asks for names at 127.0.0.11, and an agent that listens there at another port. Its
 * networks: 101, and then 103.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/dns_port.h"
#include "dataplane/overlay.h"

enum { AGENT = 5311, A = 1, AAAA = 28, ANY = 255, RD = 0x0100, MESSAGE_MAX = 1500 };

static const uint32_t task_networks[] = {101, 103};
static const struct dp_dns_task task = {AGENT, task_networks, 2};
static struct dp_dns *dns;
static struct error error;
static uint64_t cookie;
static int agent, asker;

struct message {
	uint8_t bytes[MESSAGE_MAX];
	size_t size;
};

static inline bool make_task(void)
{
	if (geteuid() || unshare(CLONE_NEWNS | CLONE_NEWNET) ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
	    mount("bpf", "/sys/fs/bpf", "bpf", 0, NULL))
		return false;
	return !system("ip link set lo up");
}

static inline int socket_at(int type, uint16_t port)
{
	const struct sockaddr_in at = {.sin_family = AF_INET,
				       .sin_port = htons(port),
				       .sin_addr.s_addr = htonl(DP_DNS_ADDRESS)};
	const struct timeval patience = {.tv_sec = 10};
	const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	assert_int_equal(port == 53 ? connect(fd, (const struct sockaddr *)&at, sizeof(at))
				    : bind(fd, (const struct sockaddr *)&at, sizeof(at)),
			 0);
	return fd;
}

static inline void put(struct message *m, uint32_t value, int bytes)
{
	while (bytes--)
		m->bytes[m->size++] = (uint8_t)(value >> bytes * 8);
}

/* RFC 1035 section 4.1; edns: RFC 6891, with room for 1232 bytes. */
static inline struct message message(uint16_t flags, const char *name, uint16_t type,
				     uint16_t answers, bool edns)
{
	struct message m = {.size = 0};

	put(&m, 0x1234, 2);
	put(&m, flags, 2);
	put(&m, 1, 2);
	put(&m, answers, 2);
	put(&m, 0, 2);
	put(&m, edns, 2);
	while (*name) {
		const size_t length = strcspn(name, ".");

		put(&m, (uint32_t)length, 1);
		memcpy(m.bytes + m.size, name, length);
		m.size += length;
		name += length + (name[length] == '.');
	}
	put(&m, 0, 1);
	put(&m, type, 2);
	put(&m, 1, 2);
	return m;
}

static inline void put_address(struct message *m, uint32_t addr)
{
	put(m, 0xc00c, 2); /* the name that was asked for */
	put(m, A, 2);
	put(m, 1, 2);
	put(m, 0, 4); /* not to be kept */
	put(m, 4, 2);
	put(m, addr, 4);
}

static inline void put_opt(struct message *m, uint16_t flags)
{
	put(m, 0, 1);
	put(m, 41, 2);
	put(m, 1232, 2);
	put(m, 0, 2);
	put(m, flags, 2);
	put(m, 0, 2);
}

static inline struct message heard_by(int fd)
{
	struct message m;
	const ssize_t size = recv(fd, m.bytes, sizeof(m.bytes), 0);

	assert_true(size > 0);
	m.size = (size_t)size;
	return m;
}

static inline void assert_same(const struct message *got, const struct message *want)
{
	assert_int_equal(got->size, want->size);
	assert_memory_equal(got->bytes, want->bytes, want->size);
}

static inline struct message ask(const struct message *question)
{
	assert_int_equal(send(asker, question->bytes, question->size, 0), question->size);
	return heard_by(asker);
}

/* The agent gets it as it was asked, and what it answers comes from port 53. */
static inline void assert_agents(const struct message *question)
{
	struct sockaddr_in from;
	socklen_t size = sizeof(from);
	struct message got;
	ssize_t length;

	assert_int_equal(send(asker, question->bytes, question->size, 0), question->size);
	length = recvfrom(agent, got.bytes, sizeof(got.bytes), 0, (struct sockaddr *)&from, &size);
	assert_true(length > 0);
	got.size = (size_t)length;
	assert_same(&got, question);
	assert_int_equal(sendto(agent, "answer", 6, 0, (const struct sockaddr *)&from, size), 6);
	got = heard_by(asker);
	assert_int_equal(got.size, 6);
}

static inline void name(uint32_t vni, const char *text, const struct in_addr *addresses,
			uint32_t count)
{
	const struct dp_name entry = {vni, text, addresses, count, .is_own = true};

	dp_dns_set_name(dns, &entry);
}

static inline int start(void **state)
{
	(void)state;
	if (dp_dns_open(NULL, &dns, &error) || dp_dns_add(dns, &task, &cookie, &error)) {
		print_error("%s\n", error.message);
		return -1;
	}
	agent = socket_at(SOCK_DGRAM, AGENT);
	asker = socket_at(SOCK_DGRAM, 53);
	return 0;
}

static inline int end(void **state)
{
	(void)state;
	close(agent);
	close(asker);
	dp_dns_remove(dns, cookie);
	dp_dns_close(dns);
	dp_dns_detach(DP_PIN_DIR);
	return rmdir(DP_PIN_DIR);
}
#endif
