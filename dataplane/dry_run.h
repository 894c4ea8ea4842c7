/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DRY_RUN_H
#define FL_DATAPLANE_DRY_RUN_H
/*
 * One packet through the forwarding decision, for `fairlead trace` and fairlead_trace(). The code is the data plane's
 * own. It gets copies of the tables that it writes, so a dry run changes nothing.
 */
#include <netinet/in.h>

#include "lbtables/director/lb_director_host6.h"
#include "lbtables/lb_host6.h"

struct trace {
	uint32_t saddr_be, daddr_be; /* IPv6: dry_run_find_port fills in the pseudo address and the handle */
	uint16_t sport_be, dport_be;
	uint8_t protocol;
	uint8_t tcp_flags;
	uint16_t payload;
	bool ipv6;
	struct in6_addr saddr6, daddr6;
};

/* The packet as it would stand on the wire, in zeroed bytes; returns its length. */
uint32_t trace_frame(uint8_t *bytes, const struct trace *trace);
struct dry_run {
	struct lb_env *env;
	struct lb_tables tables;
	struct lb_host_frame frame; /* the packet, and after the decision what became of it */
	int direct;                 /* the director's action; LB_DIRECT_SKIP: verdict has the decision */
	struct lb_directed directed;
	struct lb_verdict verdict;
};

/* floods may be NULL. ticks: as lb_env_ticks. 0 or -ENOMEM; end the run either way, and do not move it. */
int dry_run_begin(struct dry_run *run, const struct lb_tables *live, const struct lb_floods *floods, uint32_t ticks,
		  const struct trace *packet);
/* The published port, as the decision will find it; ring 0: none. env->ipv6 stays set for lookups in its family. */
struct lb_port dry_run_find_port(struct dry_run *run, struct trace *packet);
void dry_run_decide(struct dry_run *run);
void dry_run_end(struct dry_run *run);
#endif
