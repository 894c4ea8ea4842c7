/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_RECORDS_H
#define FL_AGENT_RESOLVER_RECORDS_H
/* A set of addresses, of SRV records, or of SRV records with their targets' addresses. Zeros are the empty set. Pure. */
#include "agent/dns/message.h"
#include "control/base/text_pool.h"
#include "lbtables/ip_address.h"

enum { ALIASES_MAX = 16 }; /* in a chain of CNAME records */

struct name_record {
	struct ip_address address;
	uint16_t port, weight, priority; /* of an SRV record; else 0 */
	bool is_former;                  /* the name has since moved to the other family */
	const char *target;              /* of an SRV record; else NULL */
};

struct records {
	struct name_record *all;
	size_t count;
	struct text_pool texts; /* failed: a record is missing for lack of memory */
};

/* Copies the target. Ignores records beyond the number of servers that a node takes. */
void records_add(struct records *records, struct name_record record);
/* By address, port and priority. Removes duplicates. */
void records_sort(struct records *records);
bool records_equal(const struct records *a, const struct records *b); /* both sorted */
bool records_have_family(const struct records *records, bool ipv6);
void records_clear(struct records *records);

/* Adds the records of a conclusive answer (struct dns_summary) that belong to the name, which becomes the last of its aliases.
 * False: the aliases loop, or the answer has only records of other names. */
bool records_read(struct records *records, const uint8_t *answer, size_t size, uint16_t type, char name[NS_MAXDNAME]);
void name_to_lower(char *name);
#endif
