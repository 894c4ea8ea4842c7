// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/wireguard.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/if_link.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "dataplane/machine/rtnl.h"
#include "lbtables/array.h"

enum { REQUEST_BYTES = 512 };

static struct nlmsghdr *begin(char *bytes, uint16_t family, uint8_t command, uint16_t flags)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(memset(bytes, 0, REQUEST_BYTES));
	struct genlmsghdr *head = mnl_nlmsg_put_extra_header(request, sizeof(*head));

	request->nlmsg_type = family;
	request->nlmsg_flags = flags;
	head->cmd = command;
	head->version = WG_GENL_VERSION;
	return request;
}

/* Copies an attribute of that type and size. */
static void take(const struct nlattr *attribute, uint16_t type, void *out, size_t size)
{
	if (mnl_attr_get_type(attribute) == type && mnl_attr_get_payload_len(attribute) == size)
		memcpy(out, mnl_attr_get_payload(attribute), size);
}

static int read_family_attribute(const struct nlattr *attribute, void *family)
{
	take(attribute, CTRL_ATTR_FAMILY_ID, family, sizeof(uint16_t));
	return MNL_CB_OK;
}

static int read_family(const struct nlmsghdr *reply, void *family)
{
	return mnl_attr_parse(reply, GENL_HDRLEN, read_family_attribute, family);
}

int wireguard_open(struct wireguard *wg)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = begin(bytes, GENL_ID_CTRL, CTRL_CMD_GETFAMILY, NLM_F_ACK);
	int err = netlink_client_open(&wg->client, NETLINK_GENERIC, NETLINK_TIMEOUT_S);

	mnl_attr_put_strz(request, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
	if (!err)
		err = netlink_client_request(&wg->client, request, read_family, &wg->family);
	if (err)
		wireguard_close(wg);
	return err;
}

void wireguard_close(struct wireguard *wg)
{
	netlink_client_close(&wg->client);
}

static int add_link(const char *name)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, name);
	struct nlattr *info = mnl_attr_nest_start(request, IFLA_LINKINFO);

	mnl_attr_put_strz(request, IFLA_INFO_KIND, WG_GENL_NAME);
	mnl_attr_nest_end(request, info);
	return rtnl_talk(request);
}

int wireguard_create(struct wireguard *wg, const char *name, uint16_t port)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = begin(bytes, wg->family, WG_CMD_SET_DEVICE, NLM_F_ACK);
	uint8_t key[WIREGUARD_KEY_SIZE]; /* the kernel clamps it */
	int err = getrandom(key, sizeof(key), 0) == sizeof(key) ? add_link(name) : -EIO;

	mnl_attr_put_strz(request, WGDEVICE_A_IFNAME, name);
	mnl_attr_put(request, WGDEVICE_A_PRIVATE_KEY, sizeof(key), key);
	mnl_attr_put_u16(request, WGDEVICE_A_LISTEN_PORT, port);
	if (!err)
		err = netlink_client_request(&wg->client, request, NULL, NULL);
	explicit_bzero(key, sizeof(key));
	explicit_bzero(bytes, sizeof(bytes));
	return err;
}

static int read_address_attribute(const struct nlattr *attribute, void *addr_be)
{
	take(attribute, WGALLOWEDIP_A_IPADDR, addr_be, sizeof(uint32_t));
	return MNL_CB_OK;
}

static int read_address(const struct nlattr *address, void *addr_be)
{
	return mnl_attr_parse_nested(address, read_address_attribute, addr_be);
}

static int read_peer_attribute(const struct nlattr *attribute, void *context)
{
	struct wireguard_peer *peer = context;
	int64_t handshake[2] = {0};

	take(attribute, WGPEER_A_PUBLIC_KEY, peer->public_key, sizeof(peer->public_key));
	take(attribute, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, &peer->keepalive_s, sizeof(peer->keepalive_s));
	take(attribute, WGPEER_A_LAST_HANDSHAKE_TIME, handshake, sizeof(handshake));
	peer->has_shaken_hands |= handshake[0] || handshake[1];
	if (mnl_attr_get_type(attribute) == WGPEER_A_ALLOWEDIPS)
		return mnl_attr_parse_nested(attribute, read_address, &peer->addr_be) < 0 ? MNL_CB_ERROR : MNL_CB_OK;
	return MNL_CB_OK;
}

static int read_peer(const struct nlattr *attribute, void *context)
{
	struct wireguard_device *device = context;
	struct wireguard_peer peer = {0}, *last = device->peer_count ? &device->peers[device->peer_count - 1] : NULL;

	if (mnl_attr_parse_nested(attribute, read_peer_attribute, &peer) < 0)
		return MNL_CB_ERROR;
	/* A peer's addresses may follow in the next message. */
	if (last && !memcmp(last->public_key, peer.public_key, WIREGUARD_KEY_SIZE)) {
		last->addr_be = peer.addr_be;
		return MNL_CB_OK;
	}
	return ARRAY_ADD(device->peers, device->peer_count, peer) ? MNL_CB_OK : MNL_CB_ERROR;
}

static int read_device_attribute(const struct nlattr *attribute, void *context)
{
	struct wireguard_device *device = context;

	take(attribute, WGDEVICE_A_PUBLIC_KEY, device->public_key, sizeof(device->public_key));
	if (mnl_attr_get_type(attribute) == WGDEVICE_A_PRIVATE_KEY) /* no copy stays in the daemon's memory */
		explicit_bzero(mnl_attr_get_payload(attribute), mnl_attr_get_payload_len(attribute));
	if (mnl_attr_get_type(attribute) == WGDEVICE_A_PEERS)
		return mnl_attr_parse_nested(attribute, read_peer, device) < 0 ? MNL_CB_ERROR : MNL_CB_OK;
	return MNL_CB_OK;
}

static int read_device(const struct nlmsghdr *reply, void *device)
{
	return mnl_attr_parse(reply, GENL_HDRLEN, read_device_attribute, device);
}

/* The key is a peer's first member. */
static int compare_keys(const void *a, const void *b)
{
	return memcmp(a, b, WIREGUARD_KEY_SIZE);
}

int wireguard_read(struct wireguard *wg, const char *name, struct wireguard_device *out)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = begin(bytes, wg->family, WG_CMD_GET_DEVICE, NLM_F_DUMP);
	struct wireguard_device device = {0};
	int err;

	mnl_attr_put_strz(request, WGDEVICE_A_IFNAME, name);
	err = netlink_client_request(&wg->client, request, read_device, &device);
	if (err) {
		free(device.peers);
		return err;
	}
	if (device.peer_count)
		qsort(device.peers, device.peer_count, sizeof(*device.peers), compare_keys);
	*out = device;
	return 0;
}

struct wireguard_peer *wireguard_find(const struct wireguard_device *device, const uint8_t *public_key)
{
	if (!device->peer_count)
		return NULL;
	return bsearch(public_key, device->peers, device->peer_count, sizeof(*device->peers), compare_keys);
}

static void put_way(struct nlmsghdr *request, const struct wireguard_peer *peer)
{
	const struct sockaddr_in endpoint = {
	    .sin_family = AF_INET, .sin_port = htons(peer->port), .sin_addr.s_addr = peer->addr_be};
	struct nlattr *addresses, *address;

	mnl_attr_put_u16(request, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, peer->keepalive_s);
	if (!peer->addr_be)
		return;
	mnl_attr_put(request, WGPEER_A_ENDPOINT, sizeof(endpoint), &endpoint);
	mnl_attr_put_u32(request, WGPEER_A_FLAGS, WGPEER_F_REPLACE_ALLOWEDIPS);
	addresses = mnl_attr_nest_start(request, WGPEER_A_ALLOWEDIPS);
	address = mnl_attr_nest_start(request, 0);
	mnl_attr_put_u16(request, WGALLOWEDIP_A_FAMILY, AF_INET);
	mnl_attr_put_u32(request, WGALLOWEDIP_A_IPADDR, peer->addr_be);
	mnl_attr_put_u8(request, WGALLOWEDIP_A_CIDR_MASK, 32);
	mnl_attr_nest_end(request, address);
	mnl_attr_nest_end(request, addresses);
}

int wireguard_set_peer(struct wireguard *wg, const char *name, const struct wireguard_peer *peer)
{
	char bytes[REQUEST_BYTES] __attribute__((aligned(8)));
	struct nlmsghdr *request = begin(bytes, wg->family, WG_CMD_SET_DEVICE, NLM_F_ACK);
	struct nlattr *peers, *one;

	mnl_attr_put_strz(request, WGDEVICE_A_IFNAME, name);
	peers = mnl_attr_nest_start(request, WGDEVICE_A_PEERS);
	one = mnl_attr_nest_start(request, 0);
	mnl_attr_put(request, WGPEER_A_PUBLIC_KEY, sizeof(peer->public_key), peer->public_key);
	if (peer->remove)
		mnl_attr_put_u32(request, WGPEER_A_FLAGS, WGPEER_F_REMOVE_ME);
	else
		put_way(request, peer);
	mnl_attr_nest_end(request, one);
	mnl_attr_nest_end(request, peers);
	return netlink_client_request(&wg->client, request, NULL, NULL);
}
