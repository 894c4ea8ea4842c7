// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/values.h"

#include <string.h>

#include "lbtables/lb_types.h"

/* isalnum() would follow the caller's locale. */
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define USE_UNICAST  "; use a unicast address"

const char *mesh_name_fault(const char *name)
{
	if (strspn(name, ALPHANUMERIC) && !name[strspn(name, ALPHANUMERIC "_.-")])
		return NULL;
	return "is not a name; use letters, digits, \"_\", \".\" and \"-\", a letter or digit first";
}

const char *mesh_interface_fault(const char *name)
{
	if (!name[0])
		return "is empty; name an interface";
	if (strlen(name) >= IF_NAMESIZE)
		return "is too long; an interface's name has at most 15 characters";
	if (!strcmp(name, ".") || !strcmp(name, ".."))
		return "is not an interface's name";
	for (; *name; name++) {
		const unsigned char byte = (unsigned char)*name;
		if (byte == '/' || byte == ':' || byte <= ' ' || byte == 0x7f)
			return "is not an interface's name; use no \"/\", \":\" or blank";
	}
	return NULL;
}
_Static_assert(IF_NAMESIZE == 16, "mesh_interface_fault says 15 characters");

const char *mesh_address_fault(struct in_addr address)
{
	const uint32_t number = ntohl(address.s_addr);

	if (number >> 24 == 0)
		return "is within 0.0.0.0/8, which no node or task has" USE_UNICAST;
	if (number >> 24 == 127)
		return "is a loopback address, which other nodes cannot reach" USE_UNICAST;
	if (number >> 28 == 0xe)
		return "is a multicast address" USE_UNICAST;
	if (number == UINT32_MAX)
		return "is the broadcast address" USE_UNICAST;
	return NULL;
}

const char *mesh_address6_fault(const struct in6_addr *address)
{
	return balancing_is_unicast6(address) ? NULL : "is link-local, multicast or reserved; use a global or unique local address";
}

const char *mesh_mac_fault(const uint8_t mac[ETH_ALEN])
{
	static const uint8_t none[ETH_ALEN];

	if (mac[0] & 1)
		return "is a multicast address; use a unicast one";
	if (!memcmp(mac, none, ETH_ALEN))
		return "is all zero; use the MAC of the task's own interface";
	if (mac[0] == LB_MAC_PREFIX && ((mac[1] & 0xf0) == LB_MAC_ENTRY || (mac[1] & 0xf0) == LB_MAC_RETURN))
		return "is reserved: the mesh itself uses 0a:1x and 0a:2x; give the task another";
	return NULL;
}
