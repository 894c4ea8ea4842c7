/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/entries.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <string.h>

enum { LINE_BYTES_MAX = 1023 }; /* agent/container/files/host_files.c */

#define NO_ADDRESS "it is not an IP address"

static bool is_one_line(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		if (*at < ' ' && *at != '\t')
			return false;
	return strlen(text) <= LINE_BYTES_MAX;
}

static bool read_address(const char *text, size_t length, struct server_address *out)
{
	char address[INET6_ADDRSTRLEN] = "";
	struct in6_addr v6;
	struct in_addr v4;

	if (length >= sizeof(address))
		return false;
	memcpy(address, text, length);
	if (inet_pton(AF_INET, address, &v4) != 1) {
		if (inet_pton(AF_INET6, address, &v6) != 1)
			return false;
		if (!IN6_IS_ADDR_V4MAPPED(&v6)) {
			out->v6 =
			    (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(NS_DEFAULTPORT), .sin6_addr = v6};
			out->is_loopback = IN6_IS_ADDR_LOOPBACK(&v6) || IN6_IS_ADDR_UNSPECIFIED(&v6);
			return true;
		}
		memcpy(&v4, &v6.s6_addr[12], sizeof(v4));
	}
	out->v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(NS_DEFAULTPORT), .sin_addr = v4};
	out->is_loopback = !v4.s_addr || ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
	return true;
}

const char *entry_read_server(const char *text, struct server_address *out)
{
	const size_t length = strcspn(text, "%");
	const char *zone = text[length] ? text + length + 1 : "";
	struct server_address server = {0};

	if (!is_one_line(text) || !read_address(text, length, &server))
		return NO_ADDRESS;
	if (server.any.sa_family == AF_INET && text[length])
		return NO_ADDRESS;
	/* Like libc, ignore the zone of any other address. */
	if (server.any.sa_family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&server.v6.sin6_addr)) {
		if (!*zone || strlen(zone) >= sizeof(server.zone))
			return "a link-local address needs its interface, as in fe80::1%eth0";
		memcpy(server.zone, zone, strlen(zone));
	}
	*out = server;
	return NULL;
}

const char *entry_check_server(const char *text)
{
	struct server_address server;

	return entry_read_server(text, &server);
}

const char *entry_check_domain(const char *text)
{
	uint8_t name[NS_MAXCDNAME];

	/* libc skips a leading dot. It ends the search at a domain that gives no valid name. */
	if (!*text || !is_one_line(text) || ns_name_pton(text + (*text == '.'), name, sizeof(name)) < 0)
		return "it is not a domain name";
	return NULL;
}

const char *entry_check_option(const char *text)
{
	return is_one_line(text) ? NULL : "it is not one line of at most 1,023 characters";
}

const char *entry_check_host(const char *text)
{
	const size_t length = strcspn(text, " \t");
	struct server_address address;

	if (!is_one_line(text))
		return entry_check_option(text);
	if (!read_address(text, strcspn(text, " \t%"), &address) || !text[length + strspn(text + length, " \t")])
		return "it is not an IP address followed by a name";
	return NULL;
}
