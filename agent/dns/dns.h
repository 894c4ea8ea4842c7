/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_DNS_H
#define FL_AGENT_DNS_DNS_H
/*
 * The name server of this node's tasks: 127.0.0.11 in their resolv.conf.
 *
 * It knows the names of the networks that the asking task is on, and asks other servers for all
 * else. It has a thread of its own, with a loop of its own: a task that asks without end takes no
 * time from a manager's heartbeats, and a busy daemon none from tasks that wait for a name.
 *
 * Any thread may call these functions.
 */
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/overlay.h"
#include "lbtables/error.h"

struct dns;

/* pin_dir: the data plane's; NULL for DP_PIN_DIR. */
int dns_open(const char *pin_dir, struct dns **out, struct error *error);
/* The tasks keep what the kernel answers; the next dns_open and dns_add_task go on with the rest.
 */
void dns_close(struct dns *dns);

/* Before the first dns_add_task. The server's thread calls said with each line for the log. */
void dns_set_log(struct dns *dns, void (*said)(void *context, const char *line), void *context);

/* The names that there are from now on. Copied; costs what has changed, and a look at each. One
 * call at a time. 0, or -ENOMEM, and they are as they were. */
int dns_set_overlay(struct dns *dns, const struct dp_overlay *overlay);

struct dns_task {
	const char *id;
	const char *namespace_; /* the file of its network namespace */
	const uint32_t *vnis;   /* its networks: the first that has a name wins */
	uint32_t vni_count;
	const char *const *network_names; /* of each, in the same order; "": none. NULL: of none */
	/* Addresses, as --dns has them, ending with NULL. NULL or empty: the node's servers. */
	const char *const *servers;
	bool internal; /* all its networks are: as with Docker, it reaches only servers on them */
};

/* Questions that came to the agent, by who answered; the kernel has its own (dp_dns_read_counters). */
struct dns_counters {
	uint64_t own;       /* about the networks' names */
	uint64_t cached;    /* as another server had said before */
	uint64_t forwarded; /* by another server */
	uint64_t failed;    /* SERVFAIL: by none */
};
struct dns_counters dns_counters(const struct dns *dns); /* NULL is fine */

/* Before its first program starts, and once for each task that runs when the daemon starts. Again:
 * replaced. Blocks for about a millisecond. */
int dns_add_task(struct dns *dns, const struct dns_task *task, struct error *error);
/* Not there: nothing happens. */
void dns_remove_task(struct dns *dns, const char *id);
#endif
