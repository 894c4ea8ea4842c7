/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_ACCESS_H
#define FL_LBTABLES_RULES_ACCESS_H
/*
 * Who may reach published ports: the administrator's words, and the rows that packets are held
 * against (struct lb_access). A client has to be let in by both:
 *
 *   the node's rules      the first that speaks of client, address and port decides; none: let in
 *   the service's list    of addresses; none: everybody. It is "allow" less "deny" (access_subtract)
 *
 * A rule's addresses are of one family. It matches in the other family only if it drops, and says "not" or
 * "from 0.0.0.0/0": a rule that was written for IPv4 lets no IPv6 client in.
 *
 * Pure, but for malloc.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lbtables/error.h"
#include "lbtables/lb_types.h"

enum {
	ACCESS_RANGES_MAX = 4096,                    /* of a service's "allow", and of its "deny" */
	ACCESS_ADMITTED_MAX = 2 * ACCESS_RANGES_MAX, /* of their difference in one family: each denied range may split another */
	ACCESS_RULES_MAX = 4096,
};

/* A client's address as a number. IPv4 lies below 2^32, and IPv6 from 2^64 on: no client is in ::/64. */
typedef unsigned __int128 access_address;
#define ACCESS_IPV6_FIRST ((access_address)1 << 64)
#define ACCESS_IPV6_LAST  (~(access_address)0)

struct access_range {
	access_address first, last;
};
#define ACCESS_ALL_IPV4 ((struct access_range){0, UINT32_MAX})
#define ACCESS_ALL_IPV6 ((struct access_range){ACCESS_IPV6_FIRST, ACCESS_IPV6_LAST})
/* 0.0.0.0 is no client. A list of this range admits nobody, whereas an empty one admits everybody. */
#define ACCESS_NOBODY ((struct access_range){0, 0})

struct access_list {
	const struct access_range *ranges;
	size_t count;
};
/* The allowed clients, or without any all clients, less the denied ones. The caller frees *out, which is never empty. -ENOMEM. */
int access_subtract(struct access_list allowed, struct access_list denied, struct access_range **out, size_t *count);

struct access_rule {
	struct access_range from;
	struct in6_addr to6;      /* the node's address that the client used, or: */
	uint32_t to_be;           /* both 0: any */
	uint32_t number;          /* as struct lb_access has it */
	uint16_t port, port_last; /* 0: any */
	uint8_t protocol;         /* LB_PROTO_TCP, LB_PROTO_UDP; 0: both */
	bool not_from, not_to;    /* all others */
	bool drop;
};
_Static_assert(sizeof(struct access_rule) == 64, "without gaps: rules are compared by their bytes");

struct access_rules {
	struct access_rule *rules;
	size_t count;
};
void access_rules_free(struct access_rules *rules);

/* What rules are held to. */
struct access_port {
	uint8_t protocol;
	uint16_t number;
	const struct in_addr *at; /* the node's addresses where it is published */
	uint32_t at_count;        /* 0: all of them */
	/* For an IPv6 port: the handle of an address that a rule names. NULL: an IPv4 port. */
	uint32_t (*handle_of)(const void *context, const struct in6_addr *address);
	const void *context;
};

/*
 * The rows for one port. *count 0: nobody is kept out, and there are none. Else the caller frees
 * *rows. -ENOMEM; -E2BIG: rules and port name more of the node's addresses than
 * LB_ACCESS_LISTS_MAX - 1, which access_rules_parse refuses.
 */
int access_compile(const struct access_rules *rules, const struct access_range *allowed,
		   size_t allowed_count, const struct access_port *port, struct lb_access **rows,
		   uint32_t *count);

/* "192.0.2.7", "10.0.0.0/8", "192.0.2.1-192.0.2.9", or the same in IPv6. -EINVAL and what is wrong with the text. */
int access_range_parse(const char *text, struct access_range *out, struct error *error);
/* The shortest such text. Equal ranges have equal texts. */
struct access_range_text {
	char text[2 * INET6_ADDRSTRLEN];
};
struct access_range_text access_range_text(struct access_range range);
/* A service's label: such texts with commas between them, one at least. The caller frees *out. */
int access_list_parse(const char *text, struct access_range **out, size_t *count,
		      struct error *error);
/* The node's rules, one to a line; error names line and word. name: stands for the text in it. */
int access_rules_parse(const char *text, const char *name, struct access_rules *out,
		       struct error *error);

/*
 * A service's list in MeshService: first and last of each IPv4 range, and the upper and lower halves of both for each
 * IPv6 range. A list without IPv4 gets 0.0.0.0, which is no client: older nodes take no IPv4 range for "everybody".
 */
struct access_wire {
	uint32_t *ipv4;
	size_t ipv4_count;
	uint64_t *ipv6;
	size_t ipv6_count;
};
#define ACCESS_WIRE_OF(service) \
	((struct access_wire){(service)->allowed, (service)->n_allowed, (service)->allowed6, (service)->n_allowed6})
/* 0 or -ENOMEM. */
int access_wire_make(const struct access_range *ranges, size_t count, struct access_wire *out);
void access_wire_free(struct access_wire *wire);
bool access_wire_is_valid(const struct access_wire *wire);
size_t access_wire_count(const struct access_wire *wire);
struct access_range access_wire_range(const struct access_wire *wire, size_t i);

/* The labels that hold a service's lists. */
#define ACCESS_PREFIX "fairlead."
#define ACCESS_LABEL  ACCESS_PREFIX "allow"
#define ACCESS_DENY_LABEL ACCESS_PREFIX "deny"
#endif
