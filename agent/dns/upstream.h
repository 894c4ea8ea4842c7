/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_UPSTREAM_H
#define FL_AGENT_DNS_UPSTREAM_H
/*
 * A list of upstream name servers, and what is known of their health. For the loop's thread.
 *
 * A server is down when it left a query unanswered that a later server answered. A name that no
 * server resolves thus counts against none. A server that is down is asked last, and is probed with
 * a copy of a query for which no task waits. Its first answer restores its place.
 */
#include "agent/dns/exchange.h"

enum {
	UPSTREAM_SERVERS_MAX = 8,
	UPSTREAM_PROBE_MS = 1000,  /* between probes, while queries come */
	UPSTREAM_DOWN_MS = 30000,  /* after the last probe; then the server gets its place back */
	UPSTREAM_PLAIN_MS = 60000, /* without EDNS, after the server has refused it */
};

/* A line for the daemon's log. said may be NULL. */
struct upstream_log {
	void (*said)(void *context, const char *line);
	void *context;
};

struct upstream_list {
	unsigned int count;
	struct server_address servers[UPSTREAM_SERVERS_MAX];
};
/* texts ends with NULL, or is NULL. Skips what is no server's address, and what does not fit. */
void upstream_list_read(const char *const *texts, struct upstream_list *out);

struct upstream_server {
	struct upstream *upstream;
	const struct server_address *address;
	int namespace_;    /* -1: the thread's */
	uint64_t answers;  /* so far */
	uint64_t down_ms;  /* when it went down or was last probed, by dp_now_ms */
	uint64_t plain_until_ms;
	bool is_down;
	bool knows_edns; /* its last answer to a query with EDNS had it too */
	struct exchange *probe;
	struct dns_question probed;
};

struct upstream {
	struct poller *poller;
	struct upstream_log log;
	uint64_t id; /* unique; the cache keeps answers apart by it */
	unsigned int references;
	struct upstream_list list;
	unsigned int inside; /* a bit for each server that is asked from the task's namespace */
	int namespace_;      /* the task's, or -1 */
	struct upstream_server servers[UPSTREAM_SERVERS_MAX];
};

/* Takes poller, log, id, list and inside from *options. task_socket: any socket in the task's
 * namespace, if inside is not 0. The caller has one reference. NULL: no memory or descriptor. */
struct upstream *upstream_open(const struct upstream *options, int task_socket);
struct upstream *upstream_keep(struct upstream *upstream);
void upstream_release(struct upstream *upstream); /* NULL is fine */
bool upstream_is_for(const struct upstream *upstream, const struct upstream_list *list,
		     unsigned int inside);

/* The servers in the order in which to ask them. Probes those that are due with the question. */
void upstream_order(struct upstream *upstream, const struct dns_question *question,
		    struct upstream_server *order[UPSTREAM_SERVERS_MAX]);
void upstream_server_answered(struct upstream_server *server);
/* cause: a negative errno, for the log. */
void upstream_server_failed(struct upstream_server *server, int cause);
#endif
