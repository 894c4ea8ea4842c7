/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_OVERLAY_BED_H
#define FL_TESTS_UNIT_LBTABLES_OVERLAY_BED_H
/*
 * Node 0 with two overlay networks that have the same subnet, 10.0.1.0/24:
 *
 *   RED   .1 and .2 here, .3 on node 1, .4 gone, .9 a virtual IP
 *   BLUE  .1 here, .2 on node 1
 */
#include "lbtables/overlay/lb_overlay_host.h"

#include "tests/unit/lbtables/nodes.h"

enum {
	RED = 4097,
	BLUE = 4098,
	RED1 = 1, /* links' interfaces, by order of bed_links */
	RED2,
	BLUE1,
	BED_LINKS = 3,
	BED_ENDPOINTS = 7,
	BED_VIP = 4, /* among them */
	BED_MEMBERS = 3,
};
#define ON(n) IP4(10, 0, 1, n)

#ifndef assert_verdict
#define assert_verdict(v, wanted_action, wanted_reason)                                            \
	do {                                                                                       \
		const struct lb_verdict v_ = (v);                                                  \
		assert_int_equal(v_.reason, wanted_reason);                                        \
		assert_int_equal(v_.action, wanted_action);                                        \
	} while (0)
#endif

struct bed_link {
	uint32_t ifindex;
	struct lb_link link;
};
struct bed_endpoint {
	struct lb_endpoint_key key;
	struct lb_endpoint endpoint;
};
struct bed {
	struct bed_link links[BED_LINKS];
	struct bed_endpoint endpoints[BED_ENDPOINTS];
	uint32_t members[BED_MEMBERS]; /* of the virtual IP, as many as its entry says */
	struct lb_overlay_tables tables;
	struct lb_host_vip_flows flows;
};

static inline struct lb_link *bed_link(void *context, uint32_t ifindex)
{
	struct bed *bed = context;

	for (int i = 0; i < BED_LINKS; i++)
		if (bed->links[i].ifindex == ifindex)
			return &bed->links[i].link;
	return NULL;
}
static inline struct lb_endpoint *bed_endpoint(void *context, const struct lb_endpoint_key *key)
{
	struct bed *bed = context;

	for (int i = 0; i < BED_ENDPOINTS; i++)
		if (bed->endpoints[i].key.vni_be == key->vni_be &&
		    bed->endpoints[i].key.addr_be == key->addr_be)
			return &bed->endpoints[i].endpoint;
	return NULL;
}

static inline const uint32_t *bed_member(void *context, const struct lb_member_key *key)
{
	const struct bed *bed = context;

	for (uint32_t i = 0; i < bed->endpoints[BED_VIP].endpoint.members; i++)
		if (key->index_be == BE32(i) || key->index_be == bed->members[i])
			return &bed->members[i];
	return NULL;
}

static inline const uint8_t *bed_mac(uint8_t mac[6], uint32_t vni, uint32_t last)
{
	const uint8_t m[6] = {0x02, 0x42, 0, (uint8_t)vni, 1, (uint8_t)last};

	return memcpy(mac, m, 6);
}
static const uint8_t bed_gateway[6] = {0x02, 0xc2, 0, 0, 0, 0xfe};

/* ifindex: of three links */
static inline void bed_start(struct bed *bed, struct node *n, const uint32_t ifindex[BED_LINKS])
{
	const struct bed_endpoint endpoints[BED_ENDPOINTS] = {
	    {{LB_VNI_BE(RED), BE32(ON(1))}, {.kind = LB_ENDPOINT_HERE, .ifindex = ifindex[0]}},
	    {{LB_VNI_BE(RED), BE32(ON(2))}, {.kind = LB_ENDPOINT_HERE, .ifindex = ifindex[1]}},
	    {{LB_VNI_BE(RED), BE32(ON(3))},
	     {.kind = LB_ENDPOINT_ELSEWHERE, .vtep_be = BE32(NODE_VTEP(1))}},
	    {{LB_VNI_BE(RED), BE32(ON(4))}, {.kind = LB_ENDPOINT_GONE}},
	    {{LB_VNI_BE(RED), BE32(ON(9))}, {.kind = LB_ENDPOINT_VIP}},
	    {{LB_VNI_BE(BLUE), BE32(ON(1))}, {.kind = LB_ENDPOINT_HERE, .ifindex = ifindex[2]}},
	    {{LB_VNI_BE(BLUE), BE32(ON(2))},
	     {.kind = LB_ENDPOINT_ELSEWHERE, .vtep_be = BE32(NODE_VTEP(1))}},
	};

	memcpy(bed->endpoints, endpoints, sizeof(endpoints));
	for (int i = 0; i < BED_ENDPOINTS; i++)
		if (i != BED_VIP)
			bed_mac(bed->endpoints[i].endpoint.mac, i < 5 ? RED : BLUE, BE32(endpoints[i].key.addr_be) & 0xff);
	memset(&bed->flows, 0, sizeof(bed->flows));
	for (uint32_t i = 0; i < BED_LINKS; i++) {
		bed->links[i].ifindex = ifindex[i];
		bed->links[i].link = (struct lb_link){.vni_be = LB_VNI_BE(i < 2 ? RED : BLUE),
						      .addr_be = BE32(ON(i < 2 ? i + 1 : 1))};
		memcpy(bed->links[i].link.gateway_mac, bed_gateway, 6);
	}
	bed->tables = (struct lb_overlay_tables){
	    .link = bed_link, .endpoint = bed_endpoint, .member = bed_member, .context = bed, .flows = &bed->flows};
	n->env.overlay = &bed->tables;
}

/* A frame that the task behind a link sends; p becomes what would go out. */
static inline struct lb_verdict bed_from_task(struct node *n, struct packet *p, uint32_t ifindex)
{
	struct lb_host_frame f = {
	    .bytes = p->bytes, .head = p->head, .length = p->length, .size = sizeof(p->bytes)};
	struct lb_verdict v;

	lb_host_overlay_task(&n->env, &f, ifindex, &v);
	p->head = f.head;
	p->length = f.length;
	return v;
}

/* What comes in by the uplink, the mesh's programs' way. */
static inline struct lb_verdict bed_uplink(struct node *n, struct packet *p)
{
	struct lb_host_frame f = {
	    .bytes = p->bytes, .head = p->head, .length = p->length, .size = sizeof(p->bytes)};
	struct lb_verdict v;

	lb_host_uplink(&n->env, &f, &v);
	if (v.reason == LB_REASON_TUNNEL_NOT_OURS)
		lb_host_overlay_uplink(&n->env, &f, &v);
	p->head = f.head;
	p->length = f.length;
	return v;
}
#endif
