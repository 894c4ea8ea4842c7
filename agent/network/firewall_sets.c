/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/firewall_sets.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/network/firewall.h"
#include "dataplane/machine/netlink_client.h"
#include "lbtables/array.h"

enum set { ADDRESSES, MEMBERS, PUBLISHED, OUTGOING, TUNNELS, GATEWAYS, SETS };
static const char *const names[SETS] = {"addresses", "members", "published", "outgoing", "tunnels", "gateways"};

enum {
	KEY_MAX = IF_NAMESIZE + 4,
	MESSAGE_MAX = 256, /* one element's */
};

/* Keys are the parts of a set's type, each filled up to 4 bytes. */
struct firewall_element {
	enum set set;
	uint32_t size;
	uint8_t key[KEY_MAX], end[KEY_MAX]; /* end: of a range, or a map's value */
};

/* -- the list --------------------------------------------------------------------------------- */

static struct firewall_element *add(struct firewall_sets *sets, enum set set, uint32_t size)
{
	if (ARRAY_ADD(sets->items, sets->count, (struct firewall_element){.set = set, .size = size}))
		return &sets->items[sets->count - 1];
	sets->failed = true;
	return NULL;
}

void firewall_sets_address(struct firewall_sets *sets, const char *interface,
			   struct in_addr address)
{
	struct firewall_element *element = add(sets, ADDRESSES, IF_NAMESIZE + 4);

	if (!element)
		return;
	memcpy(element->key, interface, strnlen(interface, IF_NAMESIZE - 1));
	memcpy(element->key + IF_NAMESIZE, &address, 4);
}

void firewall_sets_gateway(struct firewall_sets *sets, const char *interface, struct in_addr gateway,
			   struct in_addr node)
{
	struct firewall_element *element = add(sets, GATEWAYS, IF_NAMESIZE + 4);

	if (!element)
		return;
	memcpy(element->key, interface, strnlen(interface, IF_NAMESIZE - 1));
	memcpy(element->key + IF_NAMESIZE, &gateway, 4);
	memcpy(element->end, &node, 4);
}

void firewall_sets_member(struct firewall_sets *sets, struct in_addr subnet, unsigned int prefix,
			  struct in_addr address)
{
	struct firewall_element *element = add(sets, MEMBERS, 8);
	const uint32_t rest = prefix ? ~(~0U << (32 - prefix)) : ~0U;
	const uint32_t first = subnet.s_addr & ~htonl(rest), last = subnet.s_addr | htonl(rest);

	if (!element)
		return;
	memcpy(element->key, &first, 4);
	memcpy(element->key + 4, &address, 4);
	memcpy(element->end, &last, 4);
	memcpy(element->end + 4, &address, 4);
}

void firewall_sets_published(struct firewall_sets *sets, struct in_addr address, uint8_t protocol,
			     uint16_t port)
{
	struct firewall_element *element = add(sets, PUBLISHED, 12);
	const uint16_t port_be = htons(port);

	if (!element)
		return;
	memcpy(element->key, &address, 4);
	element->key[4] = protocol;
	memcpy(element->key + 8, &port_be, 2);
}

void firewall_sets_outgoing(struct firewall_sets *sets, struct in_addr address)
{
	struct firewall_element *element = add(sets, OUTGOING, 4);

	if (element)
		memcpy(element->key, &address, 4);
}

void firewall_sets_tunnel(struct firewall_sets *sets, struct in_addr vtep, uint16_t port)
{
	struct firewall_element *element = add(sets, TUNNELS, 8);
	const uint16_t port_be = htons(port);

	if (!element)
		return;
	memcpy(element->key, &vtep, 4);
	memcpy(element->key + 4, &port_be, 2);
}

void firewall_sets_append(struct firewall_sets *sets, const struct firewall_sets *more)
{
	for (size_t i = 0; i < more->count; i++) {
		struct firewall_element *element = add(sets, more->items[i].set, 0);

		if (element)
			*element = more->items[i];
	}
	sets->failed |= more->failed;
}

void firewall_sets_free(struct firewall_sets *sets)
{
	free(sets->items);
	*sets = (struct firewall_sets){0};
}

/* -- a transaction of nf_tables: begin, messages, end ------------------------------------------ */

struct batch {
	char *bytes;
	size_t length;
	int parts;
};

static struct nlmsghdr *put(struct batch *batch, uint16_t type, uint16_t flags, uint8_t family,
			    uint16_t subsystem)
{
	struct nlmsghdr *message = mnl_nlmsg_put_header(batch->bytes + batch->length);
	struct nfgenmsg *header = mnl_nlmsg_put_extra_header(message, sizeof(*header));

	message->nlmsg_type = type;
	message->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
	message->nlmsg_seq = (uint32_t)++batch->parts;
	header->nfgen_family = family;
	header->version = NFNETLINK_V0;
	header->res_id = htons(subsystem);
	return message;
}

static void put_frame(struct batch *batch, uint16_t type)
{
	batch->length += put(batch, type, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES)->nlmsg_len;
}

static void put_key(struct nlmsghdr *message, uint16_t type, const uint8_t *key, uint32_t size)
{
	struct nlattr *nest = mnl_attr_nest_start(message, type);

	mnl_attr_put(message, NFTA_DATA_VALUE, size, key);
	mnl_attr_nest_end(message, nest);
}

/* element NULL: all that the set has. */
static void put_element(struct batch *batch, uint16_t type, enum set set,
			const struct firewall_element *element)
{
	struct nlmsghdr *message = put(
	    batch, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type),
	    (uint16_t)(NLM_F_ACK | (type == NFT_MSG_NEWSETELEM ? NLM_F_CREATE : 0)), AF_INET, 0);
	struct nlattr *list, *item;

	mnl_attr_put_strz(message, NFTA_SET_ELEM_LIST_TABLE, FIREWALL_TABLE);
	mnl_attr_put_strz(message, NFTA_SET_ELEM_LIST_SET, names[set]);
	if (element) {
		list = mnl_attr_nest_start(message, NFTA_SET_ELEM_LIST_ELEMENTS);
		item = mnl_attr_nest_start(message, NFTA_LIST_ELEM);
		put_key(message, NFTA_SET_ELEM_KEY, element->key, element->size);
		if (set == MEMBERS)
			put_key(message, NFTA_SET_ELEM_KEY_END, element->end, element->size);
		if (set == GATEWAYS && type == NFT_MSG_NEWSETELEM)
			put_key(message, NFTA_SET_ELEM_DATA, element->end, 4);
		mnl_attr_nest_end(message, item);
		mnl_attr_nest_end(message, list);
	}
	batch->length += message->nlmsg_len;
}

static int change(uint16_t type, const struct firewall_element *items, size_t count, bool replace)
{
	struct batch batch = {.bytes = calloc(count + SETS + 2, MESSAGE_MAX)};
	int rc;

	if (!batch.bytes)
		return -ENOMEM;
	put_frame(&batch, NFNL_MSG_BATCH_BEGIN);
	for (enum set set = 0; replace && set < SETS; set++)
		put_element(&batch, NFT_MSG_DELSETELEM, set, NULL);
	for (size_t i = 0; i < count; i++)
		put_element(&batch, type, items[i].set, &items[i]);
	put_frame(&batch, NFNL_MSG_BATCH_END);
	rc = netlink_client_batch(batch.bytes, batch.length, batch.parts);
	free(batch.bytes);
	return rc;
}

int firewall_sets_add(const struct firewall_sets *sets)
{
	if (sets->failed)
		return -ENOMEM;
	return sets->count ? change(NFT_MSG_NEWSETELEM, sets->items, sets->count, false) : 0;
}

int firewall_sets_replace(const struct firewall_sets *sets)
{
	return sets->failed ? -ENOMEM : change(NFT_MSG_NEWSETELEM, sets->items, sets->count, true);
}

int firewall_sets_remove(const struct firewall_sets *sets)
{
	int rc = sets->count ? change(NFT_MSG_DELSETELEM, sets->items, sets->count, false) : 0;

	/* One that is not there keeps the others from going. */
	for (size_t i = 0; rc == -ENOENT && i < sets->count; i++) {
		const int one = change(NFT_MSG_DELSETELEM, &sets->items[i], 1, false);

		if (one && one != -ENOENT)
			return one;
	}
	return rc == -ENOENT ? 0 : rc;
}
