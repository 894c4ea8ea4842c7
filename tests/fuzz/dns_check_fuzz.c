// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over the answers to a health check of the type "dns". The check ends at the first response with its ID, and passes
 * exactly if the code of that is NOERROR. Any other datagram changes nothing. libc's parser reads the query and the header.
 *
 * Input: datagrams, each behind a byte with its size. The query's ID is XORed onto the first two bytes.
 */
#include <arpa/nameser.h>
#include <arpa/nameser_compat.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "agent/checks/socket.h"
#include "tests/fuzz/need.h"
#include "tests/fuzz/offline.h"

#define NAME "www.example.test"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static HEADER read_query(int fd)
{
	uint8_t query[NS_PACKETSZ];
	const ssize_t size = read(fd, query, sizeof(query));
	HEADER header;
	ns_rr question;
	ns_msg parsed;

	NEED(!ns_initparse(query, (int)size, &parsed) && !ns_parserr(&parsed, ns_s_qd, 0, &question));
	NEED(!strcmp(ns_rr_name(question), NAME) && ns_rr_type(question) == ns_t_a);
	memcpy(&header, query, sizeof(header));
	return header;
}

static void answer(struct check_io *io, struct check_attempt *attempt, int fd, HEADER query, const uint8_t *data, size_t size)
{
	union {
		HEADER header;
		uint8_t bytes[UINT8_MAX];
	} datagram = {0};
	bool is_response;

	memcpy(datagram.bytes, data, size);
	datagram.header.id ^= query.id;
	is_response = size >= sizeof(HEADER) && datagram.header.id == query.id && datagram.header.qr;
	NEED(write(fd, datagram.bytes, size) == (ssize_t)size);
	check_socket_ready(io, attempt);
	NEED(io->finished == (is_response ? attempt : NULL));
	if (is_response)
		NEED(attempt->result == (datagram.header.rcode == ns_r_noerror ? CHECK_PASSED : CHECK_FAILED));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct check_plan plan = {.spec.request = {.type = CHECK_DNS, .record = ns_t_a, .name = NAME}};
	struct check_attempt attempt = {.plan = &plan, .port = NS_DEFAULTPORT};
	struct check_io io = {.epoll = epoll_create1(0)};
	struct offline_call call;
	HEADER query;

	NEED(ip_address_parse("192.0.2.53", &attempt.address));
	check_socket_start(&io, &attempt);
	NEED(offline_take_call(&call) && !io.finished);
	query = read_query(call.fd);
	for (size_t at = 0, length; at < size && !io.finished; at += 1 + length) {
		length = MIN(data[at], size - at - 1);
		answer(&io, &attempt, call.fd, query, data + at + 1, length);
	}
	if (!io.finished) {
		check_socket_expire(&io, &attempt);
		NEED(attempt.result == CHECK_FAILED);
	}
	NEED(attempt.socket.fd < 0);
	close(call.fd);
	close(io.epoll);
	return 0;
}
