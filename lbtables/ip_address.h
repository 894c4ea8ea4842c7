/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_IP_ADDRESS_H
#define FL_LBTABLES_IP_ADDRESS_H
/*
 * An address of either family, for user space. An IPv4 address is held as ::ffff:a.b.c.d (RFC 4291, section 2.5.5.2).
 * All zeros is no address, and 0.0.0.0 becomes that too. Ports are in host byte order.
 */
#include <arpa/inet.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

struct ip_address {
	struct in6_addr in6;
};

static inline struct ip_address ip_address_of4(struct in_addr address)
{
	struct ip_address made = {0};

	made.in6.s6_addr32[2] = address.s_addr ? htonl(0xffff) : 0;
	made.in6.s6_addr32[3] = address.s_addr;
	return made;
}

static inline struct ip_address ip_address_of6(struct in6_addr address)
{
	return (struct ip_address){address};
}

/* Not set for NULL, or another family. */
static inline struct ip_address ip_address_of_socket(const struct sockaddr *address)
{
	struct sockaddr_in6 in6 = {0};
	struct sockaddr_in in = {0};

	if (address)
		memcpy(&in, address, sizeof(in));
	if (address && in.sin_family == AF_INET6)
		memcpy(&in6, address, sizeof(in6));
	return in.sin_family == AF_INET ? ip_address_of4(in.sin_addr) : ip_address_of6(in6.sin6_addr);
}

static inline bool ip_address_is_set(struct ip_address address)
{
	return !IN6_IS_ADDR_UNSPECIFIED(&address.in6);
}

static inline bool ip_address_is6(struct ip_address address)
{
	return ip_address_is_set(address) && !IN6_IS_ADDR_V4MAPPED(&address.in6);
}

/* These two give zeros for an address of the other family. */
static inline struct in_addr ip_address_to4(struct ip_address address)
{
	return (struct in_addr){ip_address_is6(address) ? 0 : address.in6.s6_addr32[3]};
}

static inline struct in6_addr ip_address_to6(struct ip_address address)
{
	return ip_address_is6(address) ? address.in6 : (struct ip_address){0}.in6;
}

static inline int ip_address_compare(struct ip_address a, struct ip_address b)
{
	return memcmp(&a, &b, sizeof(a));
}

/* Searches among a service's servers spend their time here, and with -Os memcmp is a call. The last word differs most often. */
static inline bool ip_address_equals(struct ip_address a, struct ip_address b)
{
	return a.in6.s6_addr32[3] == b.in6.s6_addr32[3] && IN6_ARE_ADDR_EQUAL(&a.in6, &b.in6);
}

/* Within 127.0.0.0/8, or ::1. */
static inline bool ip_address_is_loopback(struct ip_address address)
{
	return ntohl(ip_address_to4(address).s_addr) >> 24 == IN_LOOPBACKNET || IN6_IS_ADDR_LOOPBACK(&address.in6);
}

/* Without brackets or a port. */
static inline bool ip_address_parse(const char *text, struct ip_address *address)
{
	struct in6_addr in6;
	struct in_addr in;

	if (inet_pton(AF_INET, text, &in) == 1)
		*address = ip_address_of4(in);
	else if (inet_pton(AF_INET6, text, &in6) == 1)
		*address = IN6_IS_ADDR_V4MAPPED(&in6) ? ip_address_of4((struct in_addr){in6.s6_addr32[3]}) : ip_address_of6(in6);
	else
		return false;
	return true;
}

enum { IP_ENDPOINT_SIZE = INET6_ADDRSTRLEN + sizeof("[]:65535") - 1 };

struct ip_address_text {
	char text[INET6_ADDRSTRLEN];
};

struct ip_endpoint_text {
	char text[IP_ENDPOINT_SIZE];
};

static inline struct ip_address_text ip_address_text(struct ip_address address)
{
	const struct in_addr in = ip_address_to4(address);
	struct ip_address_text made;

	if (ip_address_is6(address))
		inet_ntop(AF_INET6, &address.in6, made.text, sizeof(made.text));
	else
		inet_ntop(AF_INET, &in, made.text, sizeof(made.text));
	return made;
}

/* "192.0.2.1:80" or "[2001:db8::1]:80"; the bare address for port 0. */
static inline struct ip_endpoint_text ip_endpoint_text(struct ip_address address, uint16_t port)
{
	const bool brackets = port && ip_address_is6(address);
	struct ip_endpoint_text made;

	snprintf(made.text, sizeof(made.text), "%s%s%s%.0u", brackets ? "[" : "", ip_address_text(address).text,
		 brackets ? "]:"
		 : port   ? ":"
			  : "",
		 port);
	return made;
}

/* Returns the length for connect(2) and bind(2). */
static inline socklen_t ip_address_socket(struct ip_address address, uint16_t port, struct sockaddr_storage *to)
{
	const struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = address.in6};
	const struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = ip_address_to4(address)};
	const socklen_t length = ip_address_is6(address) ? sizeof(in6) : sizeof(in);

	*to = (struct sockaddr_storage){0};
	memcpy(to, ip_address_is6(address) ? (const void *)&in6 : &in, length);
	return length;
}

/* For an error's sake: is it like 192.0.2.1:80 or [2001:db8::1]:80? */
static inline bool ip_text_has_port(const char *text)
{
	const char *colon = strrchr(text, ':');

	return colon && colon > text &&
	       (colon[-1] == ']' || (colon == strchr(text, ':') && memchr(text, '.', (size_t)(colon - text))));
}
#endif
