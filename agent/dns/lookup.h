/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_LOOKUP_H
#define FL_AGENT_DNS_LOOKUP_H
/*
 * One question to a list of upstream servers, until one answers. For the loop's thread.
 *
 * Each server is asked in turn, and then once more with twice the timeout. An earlier attempt stays
 * open meanwhile, so a slow server's answer still counts. A server that is unreachable, or answers
 * SERVFAIL, REFUSED or NOTIMP, is passed over at once. A truncated answer is fetched by TCP.
 *
 * LOOKUP_WHOLE is for a caller that acts on the lack of a record. Each server gets three short turns: by UDP with EDNS, by TCP,
 * and by UDP again, then without EDNS unless the server is known to have it. Some servers leave records out and do not set TC:
 *
 *	the answer					what follows
 *	nearly fills its datagram			it counts as truncated
 *	has records, by UDP without EDNS		it counts only if neither TCP nor another server gives one
 *	is an error without EDNS			the query is repeated without
 *	is a referral, malformed, or cut on TCP		the server is passed over
 */
#include "agent/dns/upstream.h"

enum {
	LOOKUP_DEADLINE_MS = 4000, /* resolvers give up after 5 s (resolv.conf(5), timeout) */
	LOOKUP_SOCKETS_MAX = 3,    /* open attempts of one lookup */
	LOOKUP_WHOLE_TURN_MS = 400,
};

enum lookup_flag {
	LOOKUP_WHOLE = 1,
	LOOKUP_LISTED_ORDER = 2, /* a server that is down keeps its place */
};

struct dns_lookup;

/* Called at most once, from the loop, and ends the lookup. answer NULL: no server gave one. */
typedef void (*dns_lookup_done)(void *context, const uint8_t *answer, size_t size);

/* Copies the question and keeps a reference to the upstream. NULL: no memory, or nothing could be
 * sent to any server. */
struct dns_lookup *dns_lookup_start(struct upstream *upstream, const struct dns_question *question, unsigned int flags,
				    dns_lookup_done done, void *context);
/* Not during or after done. */
void dns_lookup_cancel(struct dns_lookup *lookup);
#endif
