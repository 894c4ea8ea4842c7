/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_LOOKUP_H
#define FL_AGENT_RESOLVER_LOOKUP_H
/* One lookup of a server's name, by libc. It blocks. Any thread. */
#include "control/base/host_port.h"
#include "lbtables/ip_address.h"

struct name_record {
	struct ip_address address;
	uint16_t port, weight, priority; /* of an SRV record; else 0 */
	uint16_t misses;                 /* answers in a row that lacked it */
};

struct name_answer {
	char name[HOST_SIZE];
	bool prefers_ipv6; /* the other family counts only for a host without an address of this one */
	struct name_record *records;
	size_t count;
	const char *error; /* static; NULL: there is at least one record */
};

static inline bool name_is_srv(const char *name)
{
	return *name == '_';
}

/* Fills records, for free(), and error. */
void name_look_up(struct name_answer *answer);
#endif
