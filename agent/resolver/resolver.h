/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_RESOLVER_H
#define FL_AGENT_RESOLVER_RESOLVER_H
/* Follows the names of a mesh's servers. One thread makes all calls, and none blocks. */
#include "dataplane/library/fit.h"

#define RESOLVER_FILE "resolved" /* in the run directory; the caller saves it (control/base/kept_file.h) */

struct resolver;

/* Reads the answers that the previous daemon had, after a boot from state_dir. Either folder may be NULL.
 * NULL: no memory or descriptors. */
struct resolver *resolver_create(const char *run_dir, const char *state_dir, void (*log)(void *context, const char *line),
				 void *context);
void resolver_close(struct resolver *resolver); /* takes NULL */

/* Begins to look up the mesh's names. drops_others: this mesh is in force. 0 or -ENOMEM. */
int resolver_set(struct resolver *resolver, const struct mesh *mesh, bool drops_others);
/* True for up to 2 s while a new name has no result. A mesh applied before then would have an empty pool. */
bool resolver_is_pending(const struct resolver *resolver);

int resolver_fd(const struct resolver *resolver);
/* When that is readable; more calls do no harm. True: a name has changed, or is no longer pending. */
bool resolver_work(struct resolver *resolver);

/* Adds the servers of the service's names to its listed ones. Those that the rules or the machine refuse are left out, with a
 * warning. */
void resolver_expand(const struct resolver *resolver, const struct fit *fit, struct static_service *service);

/* Calls `each` with a sentence about every name that does not resolve. */
void resolver_list_faults(const struct resolver *resolver, void (*each)(void *context, const char *text), void *context);

/* For the metrics, on any thread. */
void resolver_read_file(const char *run_dir, void (*each)(void *context, const char *name, bool prefers_ipv6, bool fails),
			void *context);
#endif
