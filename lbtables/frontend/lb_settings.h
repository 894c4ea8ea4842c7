/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_FRONTEND_LB_SETTINGS_H
#define FL_LBTABLES_FRONTEND_LB_SETTINGS_H
/*
 * A service's balancing options as the data plane reads them. Each ring has one entry, at the ring's index;
 * only the newest ring's entry counts. All zeros: no option is set. Each field may change on its own.
 */
#include "lbtables/packet/lb_bytes.h"

/* The load that a scheduler compares. Weights enter by lb_backend.turn.stride. */
enum lb_measure {
	LB_MEASURE_NONE,  /* mh, sh, fo: the ring decides */
	LB_MEASURE_TURN,  /* rr, wrr: connections given */
	LB_MEASURE_OPEN,  /* lc, wlc: active connections */
	LB_MEASURE_DELAY, /* sed: active connections and the new one */
	LB_MEASURE_IDLE,  /* nq: as sed, but 0 for an idle task */
	LB_MEASURE_TWO,   /* twos: as wlc, between the two drawn tasks alone */
};

enum {
	LB_SETTINGS_PLACES = 1 << 0, /* new connections go through lb_schedule.h */
	LB_SETTINGS_COUNTS = 1 << 1, /* flows count in their tasks' loads */
	LB_SETTINGS_ALONE = 1 << 2,  /* all tasks that take connections are on this node */
	/* Where a search looks besides the rings. These outlast the option that needed them. */
	LB_SETTINGS_HINT_LOCAL = 1 << 3,  /* all local tasks of the service */
	LB_SETTINGS_HINT_SECOND = 1 << 4, /* the second candidate's node */
	LB_SETTINGS_HINT_FORMER = 1 << 5, /* the slot's owner by former_prefix */
	LB_SETTINGS_HINTS = LB_SETTINGS_HINT_LOCAL | LB_SETTINGS_HINT_SECOND | LB_SETTINGS_HINT_FORMER,
	/* The bindings of IPv4 and of IPv6 clients have the prefix length in their keys (lb_affinity.h). */
	LB_SETTINGS_KEYED = 1 << 6,
	LB_SETTINGS_KEYED6 = 1 << 7,
};

struct lb_settings {
	uint32_t rate, syn_cookies, max_connections, affinity_s; /* as in struct balancing */
	union {
		uint16_t first_local; /* ordinal in the circular list of local backends */
		uint16_t pool;        /* with LB_PORT_SERVERS */
	};
	union {
		uint16_t local_count;
		uint16_t task_share; /* with LB_PORT_SERVERS (lb_task_share.h) */
	};
	uint8_t measure;       /* enum lb_measure */
	uint8_t flags;         /* LB_SETTINGS_* */
	uint8_t source_prefix; /* the ring's hash covers so many bits of the source; 0: the 5-tuple */
	uint8_t former_prefix; /* the same before its last change */
	uint8_t former_depth;  /* of the ring that was the newest then */
	uint8_t rate_prefix;
	uint8_t hints_left; /* generations until the hints of former options are dropped */
	uint8_t lag_bits;   /* clock catches up with another node's once it lags by 2^lag_bits */
	uint32_t clock;     /* written by the data plane: the virtual time of round robin */
};
_Static_assert(sizeof(struct lb_settings) == 32, "two per cache line");

/* prefix: 1 to 32. */
lb_inline uint32_t lb_prefix_mask_be(uint32_t prefix)
{
	return LB_BE32(0xffffffffU << ((32 - prefix) & 31));
}
#endif
