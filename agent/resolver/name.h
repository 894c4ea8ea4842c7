/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_NAME_H
#define FL_AGENT_RESOLVER_NAME_H
/* The names that a node follows, and their file (README.md). */
#include "agent/resolver/records.h"
#include "control/base/host_port.h"

enum name_fault {
	NAME_RESOLVES,
	NAME_UNANSWERED,   /* one of its questions fails */
	NAME_ABSENT,       /* it has no address */
	NAME_OTHER_FAMILY, /* it has former records */
	NAME_UNTRIED,      /* it is new, or the file says that it fails */
};

struct name {
	char text[HOST_SIZE];
	bool prefers_ipv6;    /* the other family counts only for a host without an address of this one */
	bool needs_family;    /* one of its entries cannot use the other family */
	char full[HOST_SIZE]; /* under which DNS last had it; "": never */
	struct records records;
	struct records targets; /* its SRV records, also those without an address */
	enum name_fault fault;
	bool is_wanted;
	bool is_pending;  /* for resolver_is_pending */
	uint64_t hold_ms; /* until then its records stay while a new question is open; 0: none is */
};

struct name_list {
	struct name *all;
	size_t count;
};

void name_clear_records(struct name *name);

struct name *name_list_find(const struct name_list *names, const char *text, bool prefers_ipv6);
/* The other names may move. NULL: no memory. */
struct name *name_list_add(struct name_list *names, const char *text, bool prefers_ipv6);
void name_list_clear(struct name_list *names);

void name_list_print(FILE *file, const void *names);
void name_list_read(FILE *file, struct name_list *names);
#endif
