/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_VIP_H
#define FL_BPF_VIP_H
/* TCP sockets of tasks that ask for a service's virtual IP (lb_vip.h). The port stays as it is. */
#include "bpf/vip_counts.h"
#include "lbtables/frontend/lb_socket.h"

/* As fl_dial, for an address that lb_is_near. False: it is no virtual IP. UDP is left to vip_packet.h. */
static __noinline bool fl_dial_vip(struct bpf_sock *sk, uint64_t namespace, const struct lb_dial *dial, struct lb_peer *to,
				   enum lb_dialled *verdict)
{
	struct lb_env env = {0};
	struct lb_endpoint_key key;
	struct lb_endpoint *vip = lb_vip_find(&env, namespace, dial->addr_be, &key);

	*verdict = LB_DIAL_LEAVE;
	if (!vip || dial->udp)
		return vip;
	to->port_be = dial->port_be;
	to->addr_be = lb_vip_pick(&env, namespace, &key, vip);
	*verdict = to->addr_be ? LB_DIAL_CONNECT : LB_DIAL_REFUSE;
	if (to->addr_be) {
		lb_vip_bind(&env, namespace, &key, vip, to->addr_be);
		fl_vip_count(key.vni_be, key.addr_be, to->addr_be);
		fl_remember(sk, dial, to, false);
	}
	return true;
}
#endif
