/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_SOCKET_H
#define FL_BPF_IPV6_SOCKET_H
/*
 * The socket hooks' view of the IPv6 frontends. A TCP socket that asks for one is connected to its backend by IPv4, as
 * one that asks for ::1 is, unless that is an IPv6 server. The hooks are loaded again when the node gets its IPv6
 * tables; until then the maps have one entry.
 */
#include "lbtables/packet/lb_addr6.h"

const volatile bool fl_ipv6 = false;

/* The id of the node's own address that a socket asks for; 0: it is none. */
static __noinline uint32_t fl_own_address6(const struct bpf_sock_addr *ctx)
{
	const struct lb_config *config = FL_LOOKUP(fl_config, 0);
	const struct lb_addr6 asked = {
	    {(uint64_t)ctx->user_ip6[1] << 32 | ctx->user_ip6[0], (uint64_t)ctx->user_ip6[3] << 32 | ctx->user_ip6[2]}};
	const struct lb_address6 *entry;
	uint32_t id;

	if (!config)
		return 0;
	id = lb_index_find(&(struct lb_env){0}, config, lb_address6_key(config, asked), LB_INDEX_ADDRESS6);
	entry = FL_LOOKUP(fl_addresses6, id);
	return entry && lb_addr6_equal(lb_addr6_read(&entry->addr), asked) && entry->flags & LB_ADDRESS6_OWN ? id : 0;
}

static __always_inline uint64_t fl_tcp_port6(const struct bpf_sock_addr *ctx)
{
	const uint64_t *word = fl_ipv6 ? FL_LOOKUP(fl_ports6, lb_port_index((uint16_t)ctx->user_port, false)) : 0;

	return word ? lb_read_once(word) : 0;
}

/* address: an id; 0: only a frontend at all addresses will do. */
static __always_inline uint64_t fl_frontend6(uint64_t word, uint32_t address, uint16_t port_be)
{
	return lb_port_is_list(word)
		   ? lb_frontend_find(&(struct lb_env){0}, word, address ? lb_handle(address) : 0, lb_swap16(port_be))
		   : word;
}

static __always_inline void fl_set_address6(struct bpf_sock_addr *ctx, const struct lb_addr6 *addr)
{
	ctx->user_ip6[0] = (uint32_t)addr->half[0];
	ctx->user_ip6[1] = (uint32_t)(addr->half[0] >> 32);
	ctx->user_ip6[2] = (uint32_t)addr->half[1];
	ctx->user_ip6[3] = (uint32_t)(addr->half[1] >> 32);
}

static __always_inline void fl_tell_address6(struct bpf_sock_addr *ctx, uint32_t id)
{
	const struct lb_address6 *entry = FL_LOOKUP(fl_addresses6, id);

	if (entry)
		fl_set_address6(ctx, &entry->addr);
}

lb_global int fl_connect_server6(struct bpf_sock_addr *ctx, uint32_t id, uint32_t port_be)
{
	const struct lb_server *server = FL_LOOKUP(fl_servers, id);

	if (!server)
		return 0;
	fl_set_address6(ctx, &server->addr6);
	ctx->user_port = port_be;
	return 1;
}
#endif
