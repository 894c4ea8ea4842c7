// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * Published ports for who is on the node: cgroup hooks that tell a socket another peer
 * (lb_socket.h), and tell its program that it talks to whom it asked for.
 *
 * A socket of IPv6 reaches IPv4 by mapped addresses, and then only connect6, recvmsg6 and
 * getpeername6 see it; what it sends unconnected the kernel hands to sendmsg4. sendmsg6 leads
 * nobody: from a real IPv6 address, ::1 too, the kernel allows no way to an IPv4 one there.
 */
#define LB_ENV_SKB      0
#define LB_ENV_TASKS    1
#define LB_ENV_RESOLVES 0
#define LB_ENV_OUTCOMES 0
#define LB_ENV_HOOK     struct bpf_sock_addr
#define FL_SOCKET_HOOKS
#include "bpf/env.h"

#include "bpf/director_env.h"
#include "bpf/gateway_key.h"

/* Atomic, because a packet may interrupt these hooks and count on the same CPU. */
lb_inline void fl_count_dialled(uint32_t backend, uint32_t task)
{
	struct lb_backend_counters *led = FL_LOOKUP(fl_backend_stats, backend);
	struct lb_task_counters *got = FL_LOOKUP(fl_task_stats, task);

	if (led)
		__sync_fetch_and_add(&led->flows, 1);
	if (got)
		__sync_fetch_and_add(&got->flows, 1);
}
#define LB_ENV_COUNT_DIALLED(env, backend, task) fl_count_dialled(backend, task)

#include "lbtables/director/lb_dial_server.h"

#include "bpf/ipv6/socket.h"

enum {
	REFUSED = 111,
	MPTCP = 262,
	STREAM = 1,
	FL_PEERS = 8,
};

/* Of the node's own network namespace (SO_NETNS_COOKIE). Set before the programs are loaded. */
const volatile uint64_t fl_home = 0;
/* Every other namespace is a task's; else fl_namespaces has those that are. */
const volatile bool fl_all = false;

/* Whom a socket asked for, and who that is. */
struct fl_peer {
	uint32_t addr_be, asked_be;
	uint16_t port_be, asked_port_be;
	uint32_t asked_six; /* 1: by ::1; more: by the IPv6 address whose id is one less */
};

/*
 * Of a UDP socket that is connected to ::1 or asks a task's gateway, in the first entry. Earlier releases have filled all entries with backends,
 * and such sockets may still be open. The kernel frees this with the socket.
 */
struct fl_peers {
	struct fl_peer peer[FL_PEERS];
	uint32_t next;
	uint32_t reserved;
};

/*
 * Of TCP sockets, for getpeername() alone: the last 65,536, which takes no time. Cookies count
 * sockets, so that one gives way to who comes so many later; its program then hears of its task.
 */
struct fl_connection {
	uint64_t socket;
	struct fl_peer peer;
};

FL_SOCKETS_MAPS(FL_DECLARE)

static __always_inline struct fl_connection *fl_connection_of(uint64_t socket)
{
	const uint32_t index = fl_cache_index((uint32_t)socket, FL_CONNECTIONS, FL_SIZE_SOCKETS);

	return FL_LOOKUP(fl_connections, index);
}

/*
 * MPTCP connects a subflow, and getpeername() asks its parent, which has another cookie. So a process's last connection
 * to each backend is kept too, with the process id in place of the socket.
 */
static __always_inline struct fl_connection *fl_last_asked_of(uint32_t process, uint32_t addr_be, uint16_t port_be)
{
	return FL_LOOKUP(fl_last_asked, ((process ^ addr_be ^ port_be) * 0x9e3779b1U >> 20) % FL_LAST_ASKED);
}

static __always_inline bool fl_is_mapped(const struct bpf_sock_addr *ctx)
{
	return !ctx->user_ip6[0] && !ctx->user_ip6[1] && ctx->user_ip6[2] == LB_BE32(0xffffU);
}

/* :: and ::1 */
static __always_inline bool fl_is_loopback6(const struct bpf_sock_addr *ctx)
{
	return !ctx->user_ip6[0] && !ctx->user_ip6[1] && !ctx->user_ip6[2] &&
	       (ctx->user_ip6[3] | LB_BE32(1)) == LB_BE32(1);
}

static __always_inline bool fl_is_tcp(const struct bpf_sock_addr *ctx)
{
	return ctx->type == STREAM && (ctx->protocol == LB_PROTO_TCP || ctx->protocol == MPTCP);
}

/* Bound to loopback (an IPv6 socket that is bound has 127.0.0.6 here) or to an interface: from
 * there no other peer can be reached. */
static __always_inline bool fl_is_tied(struct bpf_sock *sk)
{
	return sk->bound_dev_if || (uint8_t)sk->src_ip4 == 127;
}

static __always_inline void fl_remember_connection(uint64_t socket, const struct fl_peer *peer)
{
	struct fl_connection *c = fl_connection_of(socket);
	const uint32_t process = (uint32_t)(bpf_get_current_pid_tgid() >> 32);
	struct fl_connection *last = fl_last_asked_of(process, peer->addr_be, peer->port_be);

	if (!c || !last)
		return;
	last->peer = *peer;
	last->socket = process;
	c->peer = *peer;
	c->socket = socket;
}

static __always_inline void fl_remember_peer(struct bpf_sock *sk, const struct fl_peer *peer)
{
	struct fl_peers *peers =
	    bpf_sk_storage_get(&fl_sockets, sk, 0, BPF_SK_STORAGE_GET_F_CREATE);

	if (peers)
		peers->peer[0] = *peer;
}

/* Not inlined, because the hooks have no stack to spare. */
static __noinline void fl_remember(struct bpf_sock *sk, const struct lb_dial *dial,
				   const struct lb_peer *to, uint32_t six)
{
	const struct fl_peer peer = {
	    .addr_be = to->addr_be,
	    .port_be = to->port_be,
	    .asked_be = dial->gateway_be ? dial->gateway_be : lb_dial_address(dial),
	    .asked_port_be = dial->port_be,
	    .asked_six = six,
	};

	if (dial->udp)
		fl_remember_peer(sk, &peer);
	else
		fl_remember_connection(dial->socket, &peer);
}

/* Does a program of the node listen at the loopback address and port that a socket asks for? */
lb_global int fl_has_listener(struct bpf_sock_addr *ctx, const struct lb_dial *dial, uint32_t six)
{
	struct bpf_sock_tuple tuple = {0};
	struct bpf_sock *sk;

	if (!dial)
		return false;
	if (six) {
		tuple.ipv6.daddr[3] = LB_BE32(1);
		tuple.ipv6.dport = dial->port_be;
		sk = dial->udp ? bpf_sk_lookup_udp(ctx, &tuple, sizeof(tuple.ipv6), BPF_F_CURRENT_NETNS, 0)
			       : bpf_sk_lookup_tcp(ctx, &tuple, sizeof(tuple.ipv6), BPF_F_CURRENT_NETNS, 0);
	} else {
		tuple.ipv4.daddr = lb_dial_address(dial);
		tuple.ipv4.dport = dial->port_be;
		sk = bpf_sk_lookup_tcp(ctx, &tuple, sizeof(tuple.ipv4), BPF_F_CURRENT_NETNS, 0);
	}
	if (!sk)
		return false;
	bpf_sk_release(sk);
	return true;
}

/* lb_listens_on_frontend, for lb_peer.local. six: as fl_peer.asked_six. */
lb_global int fl_keeps_frontend(struct bpf_sock_addr *ctx, const struct lb_dial *dial, uint32_t id, uint32_t six)
{
	const struct lb_server *server = FL_LOOKUP(fl_servers, id);
	const struct lb_address6 *frontend;

	if (!dial || !server || six == 1)
		return false;
	if (!six)
		return lb_listens_on_frontend(ctx, server, 0, lb_dial_address(dial), dial->port_be, false);
	frontend = FL_LOOKUP(fl_addresses6, six - 1);
	return frontend && lb_listens_on_frontend(ctx, server, &frontend->addr, 0, dial->port_be, false);
}

#include "bpf/socket_ports.h"
#include "bpf/vip.h"

/* What the hook returns: 1 to go on, 0 with an error. */
static __always_inline int fl_dialled(enum lb_dialled verdict, enum lb_reason led,
				      enum lb_reason refused)
{
	struct lb_env env = {0};

	if (verdict == LB_DIAL_LEAVE)
		return 1;
	lb_env_count(&env, verdict == LB_DIAL_REFUSE ? refused : led);
	if (verdict != LB_DIAL_REFUSE)
		return 1;
	bpf_set_retval(-REFUSED); /* else EPERM */
	return 0;
}

/* A task's default gateway stands for its node. */
static __always_inline void fl_pass_gateway(uint64_t namespace, struct lb_dial *dial)
{
	const uint64_t key = fl_gateway_key(namespace, dial->addr_be);
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);

	if (dial->home || !dial->addr_be || !config || !bpf_map_lookup_elem(&fl_namespaces, &key))
		return;
	dial->gateway_be = dial->addr_be;
	dial->addr_be = config->tunnel_be;
}

/* Returns what the hook does. addr_be: as IPv4. six: as fl_peer.asked_six. */
static __always_inline int fl_dial(struct bpf_sock_addr *ctx, uint32_t addr_be, uint32_t six, uint64_t frontend6,
				   struct lb_peer *peer)
{
	struct lb_env env = {0};
	struct lb_dial dial = {
	    .addr_be = addr_be,
	    .port_be = (uint16_t)ctx->user_port,
	    .udp = ctx->protocol == LB_PROTO_UDP,
	    .frontend6 = frontend6,
	};
	const bool near = lb_is_near(&env, addr_be);
	struct bpf_sock *sk = ctx->sk;
	enum lb_dialled verdict;
	uint64_t namespace;

	if (!sk || (!dial.udp && !fl_is_tcp(ctx)))
		return 1;
	/* Asked first, because of nearly all sockets nothing else is to be known. */
	if (!near && !frontend6 && !lb_port_word(&env, lb_port_index(dial.port_be, dial.udp)))
		return 1;
	namespace = bpf_get_netns_cookie(ctx);
	dial.home = namespace == fl_home;
	dial.socket = bpf_get_socket_cookie(ctx);
	if (near && !dial.home && fl_dial_vip(sk, namespace, &dial, peer, &verdict))
		return fl_dialled(verdict, LB_REASON_VIP_LED, LB_REASON_VIP_REFUSED);
	if (fl_is_tied(sk))
		return 1;
	fl_pass_gateway(namespace, &dial);
	if (!dial.home && !fl_all && !bpf_map_lookup_elem(&fl_namespaces, &namespace))
		return 1;
	/* UDP to an IPv4 loopback address needs nothing here: lb_hairpin.h sees each datagram. */
	if (lb_is_loopback(lb_dial_address(&dial)) && (!dial.home || (dial.udp && !six) || fl_has_listener(ctx, &dial, six)))
		return 1;
	verdict = lb_dial_any(&env, &dial, fl_directs, peer);
	if (peer->local && fl_keeps_frontend(ctx, &dial, peer->local, six)) {
		*peer = (struct lb_peer){0};
		return 1;
	}
	if (verdict == LB_DIAL_CONNECT && (!dial.udp || six || dial.gateway_be))
		fl_remember(sk, &dial, peer, six);
	return fl_dialled(verdict, LB_REASON_SOCKET_LED, LB_REASON_SOCKET_REFUSED);
}

static __always_inline int fl_dial4(struct bpf_sock_addr *ctx)
{
	struct lb_peer peer = {0};
	int verdict = fl_dial(ctx, ctx->user_ip4, 0, 0, &peer);

	if (peer.addr_be) {
		ctx->user_ip4 = peer.addr_be;
		ctx->user_port = peer.port_be;
	}
	return verdict;
}

SEC("cgroup/connect4")
int fl_connect4(struct bpf_sock_addr *ctx)
{
	if (fl_directs && fl_flow_has_port(ctx, ctx->user_ip4, ctx->sk->src_ip4))
		return fl_refuse_port();
	return fl_dial4(ctx);
}

SEC("cgroup/sendmsg4")
int fl_sendmsg4(struct bpf_sock_addr *ctx)
{
	if (fl_directs && fl_flow_has_port(ctx, ctx->user_ip4, ctx->msg_src_ip4))
		return fl_refuse_port();
	return fl_dial4(ctx);
}

SEC("cgroup/sendmsg6")
int fl_sendmsg6(struct bpf_sock_addr *ctx)
{
	if (fl_directs && fl_flow_has_port(ctx, FL_NAME_OF(ctx->user_ip6), FL_NAME_OF(ctx->msg_src_ip6)))
		return fl_refuse_port();
	return 1;
}

#include "bpf/ipv6/vip.h"

SEC("cgroup/connect6")
int fl_connect6(struct bpf_sock_addr *ctx)
{
	uint32_t six = fl_is_loopback6(ctx), addr_be = six ? 0 : ctx->user_ip6[3];
	uint64_t frontend6 = fl_is_tcp(ctx) && !fl_is_mapped(ctx) ? fl_tcp_port6(ctx) : 0;
	struct lb_peer peer = {0};
	int verdict;

	if (fl_directs && fl_flow_has_port6(ctx))
		return fl_refuse_port();
	if (frontend6) {
		const struct lb_config *config = FL_LOOKUP(fl_config, 0);
		const uint32_t address = six ? 0 : fl_own_address6(ctx);

		frontend6 = six || address ? fl_frontend6(frontend6, address, (uint16_t)ctx->user_port) : 0;
		if (frontend6 && address && config) {
			six = 1 + address;
			addr_be = config->vtep_be;
		}
	}
	if (!six && !fl_is_mapped(ctx))
		return fl_connect_vip6(ctx) & 1;
	verdict = fl_dial(ctx, addr_be, six, frontend6, &peer);
	if (peer.server6)
		return fl_connect_server6(ctx, peer.server6, peer.port_be) & 1;
	if (peer.addr_be) {
		ctx->user_ip6[0] = 0;
		ctx->user_ip6[1] = 0;
		ctx->user_ip6[2] = LB_BE32(0xffffU);
		ctx->user_ip6[3] = peer.addr_be;
		ctx->user_port = peer.port_be;
	}
	return verdict;
}

static __always_inline bool fl_is_peer(const struct fl_peer *peer, const struct bpf_sock_addr *ctx,
				       uint32_t addr_be)
{
	return peer->addr_be == addr_be && peer->port_be == (uint16_t)ctx->user_port;
}

/* The peer that a program hears of is the one that it asked for. */
static __always_inline const struct fl_peer *fl_asked(struct bpf_sock_addr *ctx, uint32_t addr_be)
{
	struct bpf_sock *sk = ctx->sk;
	const struct fl_peers *peers;

	if (ctx->protocol == MPTCP) {
		const uint32_t process = (uint32_t)(bpf_get_current_pid_tgid() >> 32);
		const struct fl_connection *last = fl_last_asked_of(process, addr_be, (uint16_t)ctx->user_port);

		return last && last->socket == process && fl_is_peer(&last->peer, ctx, addr_be) ? &last->peer : 0;
	}
	if (fl_is_tcp(ctx)) {
		uint64_t socket = bpf_get_socket_cookie(ctx);
		const struct fl_connection *c = fl_connection_of(socket);

		return c && c->socket == socket && fl_is_peer(&c->peer, ctx, addr_be) ? &c->peer
										      : 0;
	}
	peers = sk ? bpf_sk_storage_get(&fl_sockets, sk, 0, 0) : 0;
	if (!peers)
		return 0;
#pragma GCC unroll 8
	for (int i = 0; i < FL_PEERS; i++)
		if (fl_is_peer(&peers->peer[i], ctx, addr_be))
			return &peers->peer[i];
	return 0;
}

/* The address behind a stand-in (lb_socket.h). */
static __always_inline uint32_t fl_stood_for(struct bpf_sock_addr *ctx, uint32_t stand_in_be)
{
	struct bpf_sock *sk = ctx->sk;
	const struct fl_peers *peers = sk && stand_in_be == LB_STAND_IN_BE ? bpf_sk_storage_get(&fl_sockets, sk, 0, 0) : 0;
	const struct lb_via *via = FL_LOOKUP(fl_vias, lb_stand_in_via(stand_in_be));

	if (peers)
		return peers->peer[0].asked_be;
	return via && via->addr_be ? via->addr_be : stand_in_be;
}

/* The hooks hang on a cgroup, which may hold the programs of other nodes' namespaces too. */
static __always_inline bool fl_has_stand_in(struct bpf_sock_addr *ctx, uint32_t addr_be)
{
	uint64_t namespace;

	if (!lb_is_stand_in(addr_be))
		return false;
	namespace = bpf_get_netns_cookie(ctx);
	return fl_all || namespace == fl_home || bpf_map_lookup_elem(&fl_namespaces, &namespace);
}

static __always_inline int fl_tell4(struct bpf_sock_addr *ctx)
{
	const struct fl_peer *peer = fl_asked(ctx, ctx->user_ip4);

	if (!(peer && fl_is_tcp(ctx)) && fl_has_stand_in(ctx, ctx->user_ip4)) {
		ctx->user_ip4 = fl_stood_for(ctx, ctx->user_ip4);
	} else if (peer) {
		ctx->user_ip4 = peer->asked_be;
		ctx->user_port = peer->asked_port_be;
	}
	return 1;
}

static __always_inline int fl_tell6(struct bpf_sock_addr *ctx)
{
	const struct fl_peer *peer = fl_is_mapped(ctx) || fl_is_tcp(ctx) ? fl_asked(ctx, ctx->user_ip6[3]) : 0;

	if (!(peer && fl_is_tcp(ctx)) && fl_is_mapped(ctx) && fl_has_stand_in(ctx, ctx->user_ip6[3])) {
		ctx->user_ip6[3] = fl_stood_for(ctx, ctx->user_ip6[3]);
	} else if (peer && peer->asked_six > 1) {
		fl_tell_address6(ctx, peer->asked_six - 1);
		ctx->user_port = peer->asked_port_be;
	} else if (peer) {
		if (peer->asked_six)
			ctx->user_ip6[2] = 0;
		ctx->user_ip6[3] = peer->asked_six ? LB_BE32(1) : peer->asked_be;
		ctx->user_port = peer->asked_port_be;
	}
	return 1;
}

SEC("cgroup/recvmsg4")
int fl_recvmsg4(struct bpf_sock_addr *ctx)
{
	return fl_tell4(ctx);
}

SEC("cgroup/recvmsg6")
int fl_recvmsg6(struct bpf_sock_addr *ctx)
{
	return fl_tell6(ctx);
}

SEC("cgroup/getpeername4")
int fl_getpeername4(struct bpf_sock_addr *ctx)
{
	return fl_tell4(ctx);
}

SEC("cgroup/getpeername6")
int fl_getpeername6(struct bpf_sock_addr *ctx)
{
	return fl_tell6(ctx);
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
