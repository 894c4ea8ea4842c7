// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/overlay/networks.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <string.h>

#include "dataplane/kernel/overlay/links.h"
#include "dataplane/kernel/overlay/vip_counts.h"
#include "dataplane/kernel/xdp.h"

static int add_prefix6(const struct dp_endpoint *from, struct networks *to)
{
	const struct lb_endpoint_key key = {LB_VNI_BE(from->vni), LB_GATEWAY6_BE};
	struct lb_endpoint endpoint = {.kind = LB_ENDPOINT_PREFIX6, .prefix_length = from->prefix6.length};

	memcpy(endpoint.prefix_high_be, from->prefix6.bytes, sizeof(endpoint.prefix_high_be));
	endpoint.prefix_low_be = lb_load32(from->prefix6.bytes + sizeof(endpoint.prefix_high_be));
	return mirror_add(&to->endpoints, &key, &endpoint);
}

/* A task of this node. -ENODEV: its interface is not there. */
static int add_here(const struct dataplane *dp, const struct dp_endpoint *from, struct networks *to)
{
	uint32_t ifindex = 0;
	int err = from->interface ? uplink_index(from->interface, &ifindex) : 0;
	const struct lb_endpoint_key key = {LB_VNI_BE(from->vni), from->address.s_addr};
	const struct lb_link *known = mirror_find(&dp->networks.links, &ifindex);
	struct lb_endpoint endpoint = {.kind = LB_ENDPOINT_HERE,
				       .ifindex = ifindex,
				       .caller = (uint32_t)spaces_cookie(&dp->networks.spaces, from->task)};
	struct lb_link link = {.vni_be = key.vni_be, .addr_be = key.addr_be};
	struct uplink veth;

	if (ifindex && !known)
		err = uplink_read(from->interface, &veth);
	if (err || !ifindex)
		return err ? err : -ENODEV;
	memcpy(link.gateway_mac, known ? known->gateway_mac : veth.mac, 6);
	memcpy(endpoint.mac, from->mac, 6);
	err = mirror_add(&to->links, &ifindex, &link);
	if (!err && from->prefix6.length)
		err = add_prefix6(from, to);
	return err ? err : mirror_add(&to->endpoints, &key, &endpoint);
}

/* The next hop towards a node; 0: the kernel has to look for it. */
static uint32_t hop_to(const struct dataplane *dp, uint32_t vtep_be)
{
	const uint32_t *hop_be = mirror_find(&dp->networks.hops, &vtep_be);

	return hop_be ? *hop_be : 0;
}

static int add_elsewhere(const struct dataplane *dp, const struct dp_endpoint *from,
			 struct networks *to)
{
	const struct lb_endpoint_key key = {LB_VNI_BE(from->vni), from->address.s_addr};
	struct lb_endpoint endpoint = {.kind = LB_ENDPOINT_ELSEWHERE, .vtep_be = from->vtep.s_addr};

	endpoint.hop_be = hop_to(dp, endpoint.vtep_be);
	memcpy(endpoint.mac, from->mac, 6);
	return mirror_add(&to->endpoints, &key, &endpoint);
}

static int add_vip(const struct dp_vip *from, struct networks *to)
{
	struct lb_member_key key = {.vip = {LB_VNI_BE(from->vni), from->address.s_addr}};
	const struct lb_endpoint endpoint = {.kind = LB_ENDPOINT_VIP,
					     .members = from->member_count,
					     .affinity_s = from->affinity_s,
					     .by_source = from->by_source};
	int err = mirror_add(&to->endpoints, &key.vip, &endpoint);

	for (uint32_t i = 0; i < from->member_count && !err; i++) {
		key.index_be = htonl(i);
		err = mirror_add(&to->members, &key, &from->members[i].s_addr);
	}
	for (uint32_t i = 0; i < from->member_count && !err; i++) {
		key.index_be = from->members[i].s_addr;
		err = mirror_add(&to->members, &key, &from->members[i].s_addr);
	}
	return err;
}

static int collect(struct dataplane *dp, const struct dp_overlay *from, struct networks *to)
{
	int err = 0;

	for (uint32_t i = 0; i < from->endpoint_count && !err; i++) {
		err = from->endpoints[i].vtep.s_addr ? add_elsewhere(dp, &from->endpoints[i], to)
						     : add_here(dp, &from->endpoints[i], to);
		if (err == -ENODEV) {
			dp->missing++;
			err = 0;
		}
	}
	for (uint32_t i = 0; i < from->vip_count && !err; i++)
		err = add_vip(&from->vips[i], to);
	mirror_sort(&to->endpoints);
	return err;
}

static bool is_joined(const struct mirror *links, uint32_t vni_be)
{
	for (uint32_t i = 0; i < links->count; i++) {
		const uint32_t *ifindex = mirror_at(links, i);

		if (((const struct lb_link *)(const void *)(ifindex + 1))->vni_be == vni_be)
			return true;
	}
	return false;
}

/* What was there before and is not now, unless there is no room for it. */
static int add_gone(const struct mirror *now, struct networks *to)
{
	const struct lb_endpoint gone = {.kind = LB_ENDPOINT_GONE};
	struct mirror all = mirror_like(now);
	uint32_t vni_be = 0;
	bool joined = false;
	int err = 0;

	if ((uint64_t)now->count + to->endpoints.count > LB_ENDPOINTS_MAX)
		return 0;
	for (uint32_t i = 0; i < now->count && !err; i++) {
		const struct lb_endpoint_key *key = mirror_at(now, i);

		if (key->vni_be != vni_be)
			joined = is_joined(&to->links, key->vni_be);
		vni_be = key->vni_be;
		if (joined && !mirror_find(&to->endpoints, key))
			err = mirror_add(&all, key, &gone);
	}
	for (uint32_t i = 0; i < all.count && !err; i++)
		err = mirror_add(&to->endpoints, mirror_at(&all, i), &gone);
	mirror_free(&all);
	return err;
}

/* A virtual IP's entry says how many members it has. Until it says fewer, those past the new end must stay. */
static int apply_members_with_old(struct mirror *now, int map, struct mirror *wanted)
{
	struct mirror both = mirror_like(wanted);
	int err = mirror_read(now, map);

	mirror_sort(wanted);
	for (uint32_t i = 0; !err && i < wanted->count; i++)
		err = mirror_add(&both, mirror_at(wanted, i), (char *)mirror_at(wanted, i) + wanted->key_size);
	for (uint32_t i = 0; !err && i < now->count && both.count < LB_MEMBERS_MAX; i++)
		if (!mirror_find(wanted, mirror_at(now, i)))
			err = mirror_add(&both, mirror_at(now, i), (char *)mirror_at(now, i) + now->key_size);
	if (!err)
		err = mirror_apply(now, map, LB_MEMBERS_MAX, &both);
	mirror_free(&both);
	return err;
}

/* The data plane's own bits are no difference: an entry that is written again loses them. */
static int read_endpoints(struct mirror *endpoints, int map)
{
	const bool known = endpoints->known;
	const int err = mirror_read(endpoints, map);

	for (uint32_t i = 0; !known && i < endpoints->count; i++) {
		struct lb_endpoint *endpoint = (void *)((struct lb_endpoint_key *)mirror_at(endpoints, i) + 1);

		if (endpoint->kind == LB_ENDPOINT_HERE)
			endpoint->translates = 0;
	}
	return err;
}

static int apply(struct dataplane *dp, const struct dp_overlay *overlay, struct networks *wanted,
		 struct error *error)
{
	struct networks *now = &dp->networks;
	const int *map = dp->maps.fd;
	int err = read_endpoints(&now->endpoints, map[XDP_MAP_ENDPOINTS]);

	if (!err)
		err = spaces_apply(&now->spaces, map[XDP_MAP_SUBNETS], map[XDP_MAP_NEAR], overlay,
				   &dp->missing);
	if (!err)
		err = collect(dp, overlay, wanted);
	if (!err)
		err = add_gone(&now->endpoints, wanted);
	if (!err)
		err = apply_members_with_old(&now->members, map[XDP_MAP_MEMBERS], &wanted->members);
	if (!err)
		err = mirror_apply(&now->endpoints, map[XDP_MAP_ENDPOINTS], LB_ENDPOINTS_MAX,
				   &wanted->endpoints);
	if (!err)
		err = mirror_apply(&now->members, map[XDP_MAP_MEMBERS], LB_MEMBERS_MAX,
				   &wanted->members);
	if (err == -E2BIG)
		return error_set(error, err,
				 "the networks of this node's tasks have more than %u tasks in all",
				 LB_ENDPOINTS_MAX);
	if (err)
		return error_set(error, err, "cannot tell the kernel of overlay networks: %s",
				 strerror(-err));
	vip_counts_prune(map[XDP_MAP_VIP_COUNTS], &now->endpoints);
	return links_apply(&now->links, map[XDP_MAP_LINKS], wanted->links.count ? loader_program(dp, FL_PROGRAM_OVERLAY) : -1,
			   &wanted->links, &now->endpoints, &dp->missing, error);
}

static void start(struct networks *networks)
{
	networks->endpoints.key_size = sizeof(struct lb_endpoint_key);
	networks->endpoints.value_size = sizeof(struct lb_endpoint);
	networks->members.key_size = sizeof(struct lb_member_key);
	networks->members.value_size = sizeof(uint32_t);
	networks->links.key_size = sizeof(uint32_t);
	networks->links.value_size = sizeof(struct lb_link);
}

int networks_apply(struct dataplane *dp, const struct dp_overlay *overlay, struct error *error)
{
	static const struct dp_overlay none;
	struct networks wanted = {0};
	int err;

	start(&dp->networks);
	start(&wanted);
	dp->networks.spaces.folder = dp->namespaces.folder;
	err = apply(dp, overlay ? overlay : &none, &wanted, error);
	networks_free(&wanted);
	return err;
}

static void read_hops(struct dataplane *dp)
{
	struct mirror *hops = &dp->networks.hops;

	mirror_free(hops);
	hops->key_size = hops->value_size = sizeof(uint32_t);
	for (uint32_t i = 0; i < dp->peer_count; i++)
		if (mirror_add(hops, &dp->peers[i].s_addr, &dp->peer_hops[i].s_addr))
			break; /* the kernel looks for the others */
	mirror_sort(hops);
}

void networks_set_hops(struct dataplane *dp)
{
	struct mirror *endpoints = &dp->networks.endpoints;

	read_hops(dp);
	for (uint32_t i = 0; i < endpoints->count; i++) {
		struct lb_endpoint_key *key = mirror_at(endpoints, i);
		struct lb_endpoint *endpoint = (void *)(key + 1);
		uint32_t hop_be;

		if (endpoint->kind != LB_ENDPOINT_ELSEWHERE)
			continue;
		hop_be = hop_to(dp, endpoint->vtep_be);
		if (hop_be == endpoint->hop_be)
			continue;
		endpoint->hop_be = hop_be;
		if (bpf_map_update_elem(dp->maps.fd[XDP_MAP_ENDPOINTS], key, endpoint, BPF_EXIST))
			endpoints->known = false; /* the next apply reads them */
	}
}

bool networks_have_link(const struct networks *networks, uint32_t ifindex)
{
	return mirror_find(&networks->links, &ifindex);
}

void networks_free(struct networks *networks)
{
	mirror_free(&networks->endpoints);
	mirror_free(&networks->members);
	mirror_free(&networks->links);
	mirror_free(&networks->hops);
	spaces_free(&networks->spaces);
}
