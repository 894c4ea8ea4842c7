/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_FLOOD_TYPES_H
#define FL_LBTABLES_FRONTEND_LB_FLOOD_TYPES_H
/*
 * The state of the defences against floods (lb_rate.h, lb_cookie.h). Only the data plane writes it: XDP, tc and
 * DPDK share one copy. It is a cache: all zeros is a valid state, and a lost update drops no packet.
 */
#include <stdint.h>

enum {
	LB_RATE_BUCKETS = 1 << 13, /* x 64 bytes: 65,536 sources */
	LB_RATE_WAYS = 8,
	LB_SYN_GUARDS = 1 << 12, /* tasks whose ids are this far apart share one */
	LB_LISTENERS = 1 << 10,
};

/* Of lb_settings.syn_cookies, where 0 means the default. */
enum { LB_SYN_COOKIES_DEFAULT = 1000, LB_SYN_COOKIES_OFF = INT32_MAX };

/*
 * A way is one source's token bucket, kept as the time until which the source is charged.
 *
 *   63      40 39                     0
 *   | tag     | time, in units of 16 ns |   the time wraps after 4.9 hours
 */
struct lb_rate_bucket {
	uint64_t way[LB_RATE_WAYS];
};

/* The SYNs of one task. Times are lb_flood_second's; a condition holds before its time. */
struct lb_syn_guard {
	uint32_t second, syns;   /* counted up to the threshold */
	uint32_t over_until;     /* the SYNs exceed the threshold */
	uint32_t cookies_until;  /* the task's kernel wants cookies */
	uint32_t disabled_until; /* it makes none: net.ipv4.tcp_syncookies is 0, or its namespace is unknown */
	uint32_t offset_until;   /* its timestamps have secret offsets: net.ipv4.tcp_timestamps is 1 */
	uint32_t calm_ms;        /* when it last wanted no cookie */
	uint32_t reserved;
};

enum lb_tcp_option { LB_OPTION_MSS, LB_OPTION_TIMESTAMPS, LB_OPTION_SACK, LB_OPTION_SCALE, LB_OPTIONS };

/* What a task's listener puts into its own SYN-ACKs (lb_listener.h). */
struct lb_listener {
	uint32_t id;                /* task << 16 | target port */
	uint32_t until[LB_OPTIONS]; /* each option is known before its time. The window counts as MSS */
	uint32_t mss_until;         /* a smaller MSS is ignored before this time */
	uint16_t mss, window_be;
	uint32_t scale;
};

struct lb_floods {
	struct lb_rate_bucket rates[LB_RATE_BUCKETS];
	struct lb_syn_guard guards[LB_SYN_GUARDS];
	struct lb_listener listeners[LB_LISTENERS];
};
_Static_assert(sizeof(struct lb_floods) == 672 << 10, "pinned: a new layout needs a new map");
#endif
