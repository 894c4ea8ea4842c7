// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/xfrm.h"

#include <errno.h>
#include <linux/xfrm.h>
#include <string.h>
#include <sys/socket.h>

enum { TIMEOUT_S = 1 }; /* requests run in the daemon's event loop */

int xfrm_open(struct xfrm *xfrm)
{
	int err;

	*xfrm = (struct xfrm){.events = mnl_socket_open2(NETLINK_XFRM, SOCK_CLOEXEC | SOCK_NONBLOCK)};
	if (!xfrm->events)
		return errno == EPROTONOSUPPORT ? 0 : -errno;
	/* Not XFRMGRP_ACQUIRE: the kernel would take a listener there for an IKE daemon. */
	if (mnl_socket_bind(xfrm->events, XFRMGRP_POLICY | XFRMGRP_EXPIRE, MNL_SOCKET_AUTOPID))
		err = -errno;
	else
		err = netlink_client_open(&xfrm->requests, NETLINK_XFRM, TIMEOUT_S);
	if (err)
		xfrm_close(xfrm);
	return err;
}

void xfrm_close(struct xfrm *xfrm)
{
	if (xfrm->events)
		mnl_socket_close(xfrm->events);
	xfrm->events = NULL;
	netlink_client_close(&xfrm->requests);
}

int xfrm_fd(const struct xfrm *xfrm)
{
	return xfrm->events ? mnl_socket_get_fd(xfrm->events) : -1;
}

bool xfrm_heard(struct xfrm *xfrm)
{
	bool heard = false;

	while (xfrm->events) {
		struct nlmsghdr head = {0}; /* each event is one datagram, and its type says enough */

		if (recv(xfrm_fd(xfrm), &head, sizeof(head), 0) < 0 && errno != ENOBUFS)
			break;
		heard |= head.nlmsg_type != XFRM_MSG_EXPIRE; /* that is about an SA. ENOBUFS: events were lost */
	}
	return heard;
}

struct attributes {
	bool protects;  /* has a template, even an optional one */
	bool elsewhere; /* for marked packets or for an xfrm interface */
	bool labelled, sub;
};

static int read_attribute(const struct nlattr *attribute, void *context)
{
	const uint16_t length = mnl_attr_get_payload_len(attribute);
	struct attributes *a = context;

	switch (mnl_attr_get_type(attribute)) {
	case XFRMA_TMPL:
		a->protects = length > 0;
		break;
	case XFRMA_MARK: /* begins with the value, which the kernel compares with the packet's masked mark */
	case XFRMA_IF_ID:
		a->elsewhere |= length >= sizeof(uint32_t) && mnl_attr_get_u32(attribute);
		break;
	case XFRMA_SEC_CTX:
		a->labelled = true;
		break;
	case XFRMA_POLICY_TYPE:
		a->sub = length && mnl_attr_get_u8(attribute) != XFRM_POLICY_TYPE_MAIN;
		break;
	default:
		break;
	}
	return MNL_CB_OK;
}

static struct policy convert(const struct xfrm_selector *s, bool out)
{
	const xfrm_address_t *local = out ? &s->saddr : &s->daddr, *remote = out ? &s->daddr : &s->saddr;
	const uint8_t local_bits = out ? s->prefixlen_s : s->prefixlen_d, remote_bits = out ? s->prefixlen_d : s->prefixlen_s;
	const enum lb_direction direction = out ? LB_OUTBOUND : LB_INBOUND;
	const bool ipv6 = s->family == AF_INET6;
	const uint32_t local_mask_be = ipv6 ? UINT32_MAX : policies_mask_be(local_bits);

	return (struct policy){
	    .key = ipv6 ? policies_key6(direction, remote->a6, remote_bits) : policies_key(direction, remote->a4, remote_bits),
	    .selector = {.local_be = ipv6 ? lb_policy_local6(local->a6, local_bits) : local->a4 & local_mask_be,
			 .local_mask_be = local_mask_be,
			 .local_bits6 = ipv6 ? local_bits : 0,
			 .ports = out ? lb_policy_ports(s->sport, s->dport) : lb_policy_ports(s->dport, s->sport),
			 .ports_mask =
			     out ? lb_policy_ports(s->sport_mask, s->dport_mask) : lb_policy_ports(s->dport_mask, s->sport_mask),
			 .proto = s->proto},
	};
}

struct reading {
	struct policies *out;
	int family;
	int err; /* a dump is read to its end even so, because the socket takes no other before */
};

static void add(struct reading *r, const struct policy *policy)
{
	if (!r->err)
		r->err = policies_add(r->out, policy);
}

static int read_policy(const struct nlmsghdr *message, void *context)
{
	struct xfrm_userpolicy_info info;
	struct reading *r = context;
	struct attributes a = {0};
	struct policy policy;

	if (message->nlmsg_type != XFRM_MSG_NEWPOLICY || mnl_nlmsg_get_payload_len(message) < sizeof(info))
		return MNL_CB_OK;
	memcpy(&info, mnl_nlmsg_get_payload(message), sizeof(info)); /* netlink aligns to 4 bytes only */
	mnl_attr_parse(message, sizeof(info), read_attribute, &a);
	if (info.sel.family != r->family || (info.dir != XFRM_POLICY_IN && info.dir != XFRM_POLICY_OUT) || a.elsewhere)
		return MNL_CB_OK;
	policy = convert(&info.sel, info.dir == XFRM_POLICY_OUT);
	policy.selector.covers = a.protects || info.action != XFRM_POLICY_ALLOW;
	policy.priority = a.sub ? -1 : (int64_t)info.priority; /* a sub-policy applies besides the main one */
	if (policy.selector.covers || !(info.sel.ifindex || a.labelled || a.sub))
		add(r, &policy);
	return MNL_CB_OK;
}

static int read_defaults(const struct nlmsghdr *message, void *context)
{
	const struct xfrm_userpolicy_default *defaults = mnl_nlmsg_get_payload(message);
	struct policy last = {.priority = INT64_MAX, .selector.covers = 1};

	if (mnl_nlmsg_get_payload_len(message) < sizeof(*defaults))
		return MNL_CB_OK;
	last.key = policies_key(LB_INBOUND, 0, 0);
	if (defaults->in == XFRM_USERPOLICY_BLOCK)
		add(context, &last);
	last.key = policies_key(LB_OUTBOUND, 0, 0);
	if (defaults->out == XFRM_USERPOLICY_BLOCK)
		add(context, &last);
	return MNL_CB_OK;
}

int xfrm_read(struct xfrm *xfrm, int family, struct policies *out)
{
	char bytes[64] __attribute__((aligned(8)));
	struct reading r = {.out = out, .family = family};
	struct nlmsghdr *request;
	int err;

	if (!xfrm->events)
		return 0;
	request = mnl_nlmsg_put_header(bytes);
	request->nlmsg_type = XFRM_MSG_GETPOLICY;
	request->nlmsg_flags = NLM_F_DUMP;
	err = netlink_client_request(&xfrm->requests, request, read_policy, &r);
	if (err)
		return err;
	/* Second, because this request waits until a change that overlapped the dump has sent its event. */
	request = mnl_nlmsg_put_header(bytes);
	request->nlmsg_type = XFRM_MSG_GETDEFAULT;
	mnl_nlmsg_put_extra_header(request, sizeof(struct xfrm_userpolicy_default));
	err = netlink_client_request(&xfrm->requests, request, read_defaults, &r);
	return err ? err : r.err;
}
