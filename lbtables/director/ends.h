/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_ENDS_H
#define FL_LBTABLES_DIRECTOR_ENDS_H
/* The addresses of servers and flows in either family, for views. An IPv4 address is IPv4-mapped. */
#include "lbtables/director/lb_conn6.h"
#include "lbtables/write/address6.h"

static inline struct in6_addr director_mapped(uint32_t addr_be)
{
	return address6_unpack((struct lb_addr6){{0, (uint64_t)addr_be << 32 | LB_BE32(0xffffU)}});
}

/* As an entry has it. */
static inline uint32_t director_name_of(const struct lb_director *director, const struct in6_addr *address)
{
	return IN6_IS_ADDR_V4MAPPED(address) ? address->s6_addr32[3] : lb_conn_name(director, address6_pack(address));
}

static inline struct in6_addr director_server_address(const struct lb_server *server)
{
	return lb_server_is_ipv6(server) ? address6_unpack(server->addr6) : director_mapped(server->addr_be);
}

struct director_ends {
	struct in6_addr client, frontend; /* of a binding: the client's prefix, whose length is the low byte of its ports */
	struct in6_addr source;           /* the client as the server sees it */
};

/* Of a client's entry or a binding. whole may be NULL on a node without IPv6. */
static inline struct director_ends director_ends_of(const struct lb_tables *tables, const struct lb_conn *conn,
						    const struct lb_conn6 *whole)
{
	struct director_ends ends = {director_mapped((uint32_t)conn->addrs), director_mapped((uint32_t)(conn->addrs >> 32)),
				     director_mapped((uint32_t)conn->to_addrs)};

	if (whole && (conn->word & LB_CONN_CLIENT6)) {
		const struct lb_addr6 client = lb_addr6_read(&whole->client);

		ends.client = address6_unpack(conn->word & LB_CONN_BINDING ? lb_addr6_mask(client, (uint8_t)conn->ports) : client);
		ends.frontend = address6_of_handle(tables, (uint32_t)(conn->addrs >> 32));
	}
	if (conn->word & LB_CONN_ONE_WAY)
		ends.source = ends.client;
	else if (whole && (conn->word & LB_CONN_SERVER6))
		ends.source = address6_unpack(lb_addr6_read(&whole->source));
	return ends;
}

/* conn: a copy of the entry at that index. */
static inline struct director_ends director_conn_ends(const struct lb_tables *tables, uint32_t index, const struct lb_conn *conn)
{
	return director_ends_of(tables, conn, tables->director.ipv6.conns ? &tables->director.ipv6.conns[index] : NULL);
}
#endif
