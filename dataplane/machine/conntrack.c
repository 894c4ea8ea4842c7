// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/conntrack.h"

#include <netinet/in.h>
/* after libc's definitions */
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdbool.h>

#include "dataplane/machine/netlink_client.h"

/* One level of attributes, by type. */
struct attributes {
	const struct nlattr *of[CTA_PROTOINFO + 1];
};

struct visitor {
	void (*visit)(void *context, const struct conntrack_flow *flow);
	void *context;
};

static int note(const struct nlattr *attribute, void *context)
{
	struct attributes *all = context;
	const uint16_t type = mnl_attr_get_type(attribute);

	if (type < sizeof(all->of) / sizeof(all->of[0]))
		all->of[type] = attribute;
	return MNL_CB_OK;
}

static struct attributes inside(const struct nlattr *nest)
{
	struct attributes all = {0};

	if (nest)
		mnl_attr_parse_nested(nest, note, &all);
	return all;
}

/* proto 0: it has no ports. */
static struct conntrack_tuple tuple_of(const struct nlattr *nest)
{
	const struct attributes tuple = inside(nest), ip = inside(tuple.of[CTA_TUPLE_IP]), l4 = inside(tuple.of[CTA_TUPLE_PROTO]);

	if (!ip.of[CTA_IP_V4_SRC] || !ip.of[CTA_IP_V4_DST] || !l4.of[CTA_PROTO_NUM] || !l4.of[CTA_PROTO_SRC_PORT] ||
	    !l4.of[CTA_PROTO_DST_PORT])
		return (struct conntrack_tuple){0};
	return (struct conntrack_tuple){mnl_attr_get_u32(ip.of[CTA_IP_V4_SRC]), mnl_attr_get_u32(ip.of[CTA_IP_V4_DST]),
					mnl_attr_get_u16(l4.of[CTA_PROTO_SRC_PORT]), mnl_attr_get_u16(l4.of[CTA_PROTO_DST_PORT]),
					mnl_attr_get_u8(l4.of[CTA_PROTO_NUM])};
}

static bool is_open(const struct nlattr *info)
{
	const struct nlattr *state = inside(inside(info).of[CTA_PROTOINFO_TCP]).of[CTA_PROTOINFO_TCP_STATE];

	return state && mnl_attr_get_u8(state) < TCP_CONNTRACK_LAST_ACK;
}

static int take(const struct nlmsghdr *message, void *context)
{
	const struct visitor *visitor = context;
	struct attributes all = {0};
	struct conntrack_flow flow;

	mnl_attr_parse(message, sizeof(struct nfgenmsg), note, &all);
	flow = (struct conntrack_flow){tuple_of(all.of[CTA_TUPLE_ORIG]), tuple_of(all.of[CTA_TUPLE_REPLY])};
	if (flow.reply.proto == IPPROTO_UDP || (flow.reply.proto == IPPROTO_TCP && is_open(all.of[CTA_PROTOINFO])))
		visitor->visit(visitor->context, &flow);
	return MNL_CB_OK;
}

int conntrack_each(void (*visit)(void *context, const struct conntrack_flow *flow), void *context)
{
	char bytes[64] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct nfgenmsg *header = mnl_nlmsg_put_extra_header(request, sizeof(*header));

	request->nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET;
	request->nlmsg_flags = NLM_F_DUMP;
	header->nfgen_family = AF_INET;
	return netlink_client_request_once(NETLINK_NETFILTER, request, take, &(struct visitor){visit, context});
}
