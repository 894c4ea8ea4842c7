/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_NETWORK_IPV6_H
#define FL_CONTROL_ENGINE_CLUSTER_NETWORK_IPV6_H
/*
 * The IPv6 subnet of a network with --ipv6. It is fixed when the network is created, and the allocator never sees it: an
 * IPv6 address is the subnet and the IPv4 address (lbtables/overlay/lb_prefix6.h).
 */
#include "control/allocator/address.h"
#include "control/engine/cluster/call.h"

/* `docker stack deploy` sends no EnableIPv6, so stack files ask by this driver option, which dockerd takes too. */
#define NETWORK_IPV6_OPTION "com.docker.network.enable_ipv6"

bool network_wants_ipv6(const Fl__NetworkCreateRequest *wanted);
bool network_config_is_ipv6(const Fl__NetworkIPAMConfig *config);

/* Checks what the request says about IPv6, and chooses the subnet; "": it has no --ipv6. -EINVAL, -EOPNOTSUPP. */
int network_ipv6_choose(const struct store_view *view, const Fl__NetworkCreateRequest *wanted, char subnet[ADDRESS_TEXT_SIZE],
			struct error *error);

/* These return text, which is "" on a network without IPv6. ipv4 and the result have a prefix length. */
char *network_ipv6_address(const Fl__Network *network, const char *ipv4, char text[ADDRESS_TEXT_SIZE]);
char *network_ipv6_gateway(const Fl__Network *network, char text[ADDRESS_TEXT_SIZE]);
#endif
