/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * udpecho NAME PORT: answers each datagram with "NAME ADDRESS:PORT PAYLOAD", ADDRESS:PORT being the
 * sender as seen here, so that a test can tell which task answered and whom it saw.
 * The payload "size N" is answered with a datagram of exactly N bytes: the same words, then
 * padding. An answer leaves from the address that was asked, which direct return needs.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DATAGRAM_BYTES_MAX = 65507 };

union endpoint {
	struct sockaddr any;
	struct sockaddr_in ipv4;
	struct sockaddr_in6 ipv6;
};

static size_t answer_build(char *answer, size_t room, const char *name,
			   const union endpoint *from, const char *payload, size_t bytes)
{
	char address[INET6_ADDRSTRLEN];
	int length;
	long size;

	if (from->any.sa_family == AF_INET)
		inet_ntop(AF_INET, &from->ipv4.sin_addr, address, sizeof(address));
	else if (IN6_IS_ADDR_V4MAPPED(&from->ipv6.sin6_addr))
		inet_ntop(AF_INET, &from->ipv6.sin6_addr.s6_addr[12], address, sizeof(address));
	else
		inet_ntop(AF_INET6, &from->ipv6.sin6_addr, address, sizeof(address));
	length = snprintf(answer, room, "%s %s:%u ", name, address, ntohs(from->ipv4.sin_port));
	if (length < 0 || (size_t)length + bytes > DATAGRAM_BYTES_MAX)
		return 0;
	memcpy(answer + length, payload, bytes);
	length += (int)bytes;
	if (sscanf(payload, "size %ld", &size) != 1 || size <= 0 || size > DATAGRAM_BYTES_MAX)
		return (size_t)length;
	if (size > length)
		memset(answer + length, '.', (size_t)(size - length));
	return (size_t)size;
}

static int socket_open(sa_family_t family, uint16_t port)
{
	const union endpoint local = {.ipv6 = {.sin6_family = family, .sin6_port = htons(port)}};
	int bytes = 4 << 20, yes = 1;
	int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -1;
	/* Thousands of flows may ask at once; the test counts answers, not socket buffers. */
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) != 0)
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
	if (family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &yes, sizeof(yes));
	else
		setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &yes, sizeof(yes));
	return bind(fd, &local.any, sizeof(local)) == 0 ? fd : -1;
}

int main(int argc, char **argv)
{
	static char question[DATAGRAM_BYTES_MAX + 1], answer[2 * DATAGRAM_BYTES_MAX];
	int fd;

	if (argc != 3 && (argc != 4 || strcmp(argv[3], "ipv6") != 0)) {
		fprintf(stderr, "usage: udpecho NAME PORT [ipv6]\n");
		return 2;
	}
	fd = socket_open(argc == 4 ? AF_INET6 : AF_INET, (uint16_t)atoi(argv[2]));
	if (fd < 0) {
		perror("udpecho: bind");
		return 1;
	}
	for (;;) {
		union endpoint from;
		_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
		struct iovec data = {question, sizeof(question) - 1};
		struct msghdr message = {&from, sizeof(from), &data, 1, control, sizeof(control), 0};
		const ssize_t got = recvmsg(fd, &message, 0);
		size_t size;

		if (got < 0)
			continue;
		question[got] = '\0';
		size = answer_build(answer, sizeof(answer), argv[1], &from, question, (size_t)got);
		data = (struct iovec){answer, size};
		if (message.msg_controllen && from.any.sa_family == AF_INET6)
			((struct in6_pktinfo *)CMSG_DATA(CMSG_FIRSTHDR(&message)))->ipi6_ifindex = 0;
		else if (message.msg_controllen)
			((struct in_pktinfo *)CMSG_DATA(CMSG_FIRSTHDR(&message)))->ipi_ifindex = 0;
		if (sendmsg(fd, &message, 0) < 0)
			perror("udpecho: send");
	}
}
