/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_BALANCING_H
#define FL_LBTABLES_RULES_BALANCING_H
/*
 * A service's balancing options (docs/balancing.md), and the one table that parses and prints them for
 * labels, mesh.json, flags, the leader's mesh and the views.
 *
 * To add an option: give it a field and a row, and set the row's level in the commit that makes it work.
 * Options travel between nodes as text ("scheduler=lc"), so no message changes.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lbtables/error.h"

#define BALANCING_LABEL_PREFIX   "fairlead.lb."
#define BALANCING_WEIGHT_LABEL   BALANCING_LABEL_PREFIX "weight"   /* the one label of a node */
#define BALANCING_FAMILIES_LABEL BALANCING_LABEL_PREFIX "families" /* the one label of a cluster, too */

enum {
	/* What this build's nodes report. Raise it with each release that adds an option or a value. */
	BALANCING_LEVEL = 9,
	BALANCING_IPV6_LEVEL = 2, /* families, and IPv6 in the other options' values */
	BALANCING_EJECT_LEVEL = 3,
	BALANCING_ROUTE_ALWAYS_LEVEL = 4,
	BALANCING_SERVERS_LEVEL = 4,
	BALANCING_SLOW_START_LEVEL = 4,
	BALANCING_SYNC_KEY_LEVEL = 5,
	BALANCING_NO_REPLY_LEVEL = 6,
	BALANCING_RETRIES_LEVEL = 7,
	BALANCING_LOG_LEVEL = 8,
	BALANCING_DENY_LEVEL = 9,
	BALANCING_OPTIONS_MAX = 16,
	BALANCING_ADDRESSES_MAX = 8,
	BALANCING_NAME_SIZE = 64,
	BALANCING_TEXT_SIZE = BALANCING_ADDRESSES_MAX * (INET_ADDRSTRLEN + INET6_ADDRSTRLEN), /* holds any formatted value */
	BALANCING_SHARE_ALL = 10000,
	BALANCING_CANARIES_MAX = 8, /* of one service */
	BALANCING_WEIGHT_MAX = 1000,
	BALANCING_AFFINITY_PREFIX6 = 128, /* the defaults for IPv6 clients; the first also for sh */
	BALANCING_RATE_PREFIX6 = 64,
	BALANCING_WEIGHT_LEVEL = 1, /* as balancing_option.level */
};

enum balancing_scheduler {
	BALANCING_MH,
	BALANCING_SH,
	BALANCING_RR,
	BALANCING_WRR,
	BALANCING_LC,
	BALANCING_WLC,
	BALANCING_SED,
	BALANCING_NQ,
	BALANCING_TWOS,
	BALANCING_FO,
};

enum balancing_announce {
	BALANCING_ANNOUNCE_NONE,
	BALANCING_ANNOUNCE_ARP,
	BALANCING_ANNOUNCE_ROUTE,
	BALANCING_ANNOUNCE_ROUTE_ALWAYS
};

enum { BALANCING_IPV4 = 1 << 0, BALANCING_IPV6 = 1 << 1 }; /* 1 << enum lb_family */

/* All zeros: no option is set. It has no pointers and no padding, so copy it by = and compare it by memcmp. */
struct balancing {
	uint32_t addresses_be[BALANCING_ADDRESSES_MAX];      /* ascending */
	uint32_t address_count;                              /* with address6_count 0: all addresses */
	struct in6_addr addresses6[BALANCING_ADDRESSES_MAX]; /* ascending */
	uint8_t address6_count;
	uint8_t families;                       /* BALANCING_IPV*; 0: not set */
	uint8_t affinity_prefix6, rate_prefix6; /* 1 to 128; 0: the default */
	uint32_t affinity_s;                    /* 0: none */
	uint32_t slow_start_s;                  /* 0: none */
	uint32_t max_connections;               /* for each task; 0: no limit */
	uint32_t rate;                          /* new connections a second from one source; 0: no limit */
	uint32_t syn_cookies;                   /* SYNs a second to a task, or LB_SYN_COOKIES_OFF; 0: the default */
	uint16_t eject_after, eject_s;          /* failures in a row, and the first ejection's length; 0: not set, or off */
	uint16_t share;                         /* of BALANCING_SHARE_ALL */
	uint8_t has_share;
	uint8_t affinity_prefix, rate_prefix; /* 1 to 32 where the option is set */
	uint8_t scheduler;                    /* enum balancing_scheduler */
	uint8_t announce;                     /* enum balancing_announce */
	uint8_t dsr;
	char canary_of[BALANCING_NAME_SIZE]; /* a service's name, padded with zeros */
};
_Static_assert(sizeof(struct balancing) == 20 * BALANCING_ADDRESSES_MAX + 40 + BALANCING_NAME_SIZE, "no padding");

/* As eject_s: the option is off, which for servers differs from not set. */
enum { BALANCING_EJECT_OFF = UINT16_MAX };

struct balancing_option {
	const char *name;
	const char *label; /* fairlead.lb.NAME */
	const char *flag;  /* lb-NAME, of `fairlead service create` and `update` */
	const char *key;   /* in mesh.json; NULL: for clusters only */
	bool is_list;      /* an array in mesh.json */
	const char *help;
	const char *values; /* the right ones, for errors */
	/* The feature level that every node of a cluster must report. 0: the option is not accepted yet. */
	uint32_t level;
	/* False: text is none of the values. */
	bool (*parse)(const char *text, struct balancing *to);
	/* Writes nothing if the option has its default. */
	void (*format)(const struct balancing *from, char text[BALANCING_TEXT_SIZE]);
	/* May be NULL. The level that the value needs, if it came later than the option; else 0. */
	uint32_t (*value_level)(const struct balancing *options);
	const char *later_values; /* those, for errors */
};

/* The accepted option after `previous`, or the first for NULL. NULL: there are no more. */
const struct balancing_option *balancing_next(const struct balancing_option *previous);
#define BALANCING_FOR_EACH(option) \
	for (const struct balancing_option *option = balancing_next(NULL); option; option = balancing_next(option))

/* -EINVAL leaves *to unchanged. The message lists the right values; the caller adds the label, key or flag. */
int balancing_parse(const struct balancing_option *option, const char *text, struct balancing *to, struct error *error);
/* The same for a label. Labels without the prefix are ignored. The message names the label. */
int balancing_parse_label(const char *key, const char *value, struct balancing *to, struct error *error);
/* The same for a node's label. */
int balancing_parse_node_label(const char *key, const char *value, uint16_t *weight, struct error *error);
/* Rules between options; call it after the last one is parsed. -EINVAL. */
int balancing_check(const struct balancing *options, struct error *error);
/* The rules for a service that publishes no TCP port. -EINVAL. */
int balancing_check_without_tcp(const struct balancing *options, struct error *error);

/* The value as balancing_parse reads it. False: the option has its default, and text is empty. */
bool balancing_format(const struct balancing_option *option, const struct balancing *from, char text[BALANCING_TEXT_SIZE]);
/* All options that are set, as "name=value name=value". */
enum { BALANCING_LINE_SIZE = 1024 };
void balancing_format_line(const struct balancing *from, char line[BALANCING_LINE_SIZE]);
/* Reads such a line. It skips what a newer release wrote and this one does not know. */
struct balancing balancing_parse_line(const char *line);

/* "ipv4", "ipv6" or both, with a comma between. False: the text is none of these. */
bool balancing_parse_families(const char *text, uint8_t *families);
const char *balancing_families_text(uint8_t families);
/* Not link-local, multicast, loopback or IPv4-mapped: a client on another machine can connect to it. */
bool balancing_is_unicast6(const struct in6_addr *address);
bool balancing_has_address6(const struct balancing *options, const struct in6_addr *address);
/* The families in which the service's ports are published: those of its addresses, if it names any. standard: the
 * cluster's or the file's setting; 0: IPv4. */
uint8_t balancing_families(const struct balancing *options, uint8_t standard);
bool balancing_has_address(const struct balancing *options, uint32_t address_be);
/* Whether two services cannot have the same port: both name the same address, or both name none and may share a family.
 * A service without `families` holds both, because the cluster's setting may change. */
bool balancing_addresses_collide(const struct balancing *a, const struct balancing *b);

/* An option that is set, and whose name or value a node of this feature level does not know, or NULL. */
const struct balancing_option *balancing_unknown_at(const struct balancing *options, uint32_t level);
#endif
