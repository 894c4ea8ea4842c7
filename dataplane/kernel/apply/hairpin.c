// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/hairpin.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "dataplane/kernel/load/attach.h"
#include "dataplane/machine/routes.h"
#include "dataplane/machine/rtnl.h"
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_bytes.h"

/* The route is in the local table, which comes before the rules of VPNs, and which no routing daemon exports. */
static int change_route(uint16_t message, uint16_t flags, uint8_t type)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(request, sizeof(*route));

	request->nlmsg_type = message;
	request->nlmsg_flags = flags;
	route->rtm_family = AF_INET;
	route->rtm_dst_len = LB_STAND_IN_BITS;
	route->rtm_protocol = ROUTES_PROTOCOL;
	route->rtm_table = RT_TABLE_LOCAL;
	route->rtm_type = type;
	route->rtm_scope = message == RTM_DELROUTE ? RT_SCOPE_NOWHERE : RT_SCOPE_UNIVERSE;
	mnl_attr_put_u32(request, RTA_DST, LB_STAND_IN_BE);
	if (type == RTN_UNICAST)
		mnl_attr_put_u32(request, RTA_OIF, LB_LOOPBACK_IFINDEX);
	return rtnl_talk(request);
}

/* It fails while the interface is down, and nothing uses it then. */
static void add_route(void)
{
	(void)change_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, RTN_UNICAST);
}

int hairpin_follow(enum hairpin_state *state, bool wanted, int program, struct error *error)
{
	int err = 0;

	if (wanted) {
		if (*state != HAIRPIN_ON || hairpin_is_lost(*state))
			err = attach_tc(LB_LOOPBACK_IFINDEX, program, error);
		if (!err)
			add_route();
	} else if (*state != HAIRPIN_OFF) {
		/* Connected sockets keep their stand-in, and their datagrams must not leave by the default route. */
		(void)change_route(RTM_NEWROUTE, NLM_F_REPLACE, RTN_UNREACHABLE);
		attach_remove_loopback();
	}
	*state = err ? HAIRPIN_UNKNOWN : wanted ? HAIRPIN_ON : HAIRPIN_OFF;
	return err;
}

bool hairpin_is_lost(enum hairpin_state state)
{
	return state == HAIRPIN_ON && !attach_has_tc(LB_LOOPBACK_IFINDEX);
}

void hairpin_restore_route(enum hairpin_state state)
{
	if (state == HAIRPIN_ON)
		add_route();
}

void hairpin_remove(void)
{
	(void)change_route(RTM_DELROUTE, 0, RTN_UNSPEC);
	attach_remove_loopback();
}
