/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_OVERRIDES_H
#define FL_AGENT_SUPERVISOR_OVERRIDES_H
/*
 * `fairlead drain`, `enable` and `weight`. An override is a backend's state or weight that differs from the file's.
 * RUN_DIR/overrides, and in a cluster the service's object, has a line for each:
 *
 *   SERVICE HOST PORT state|weight FILE_VALUE VALUE
 *
 * An override ends when the file's value changes or the backend leaves the file, so the later decision wins. One for a name covers
 * all of its addresses. One for a single address of a name has the FILE_VALUE "-", and lasts while the service has names.
 */
#include <jansson.h>

#include "control/base/host_port.h"
#include "dataplane/library/mesh.h"

#define OVERRIDES_FILE "overrides"
/* The answer to `drain` for a server that has left, but still has connections. */
#define OVERRIDES_HAS_LEFT "backend %s has left, and gets no new connections"

/* It starts as zeros. */
struct overrides {
	struct override *at;
	size_t count;
	const struct overrides *below; /* apply first; may be NULL */
};

/* Appends the lines that it can read. text may be NULL. 0 or -ENOMEM. */
int overrides_parse(const char *text, struct overrides *to);
/* The lines of one service, or with NULL of all, for free(). NULL: no memory. */
char *overrides_text(const struct overrides *all, const char *service);
int overrides_restore(const char *run_dir, struct overrides *to, struct error *error);
int overrides_store(const char *run_dir, const struct overrides *all, struct error *error);
void overrides_free(struct overrides *all);

/* Sets each backend's state and weight, and drops the overrides that have ended. */
void overrides_apply(struct overrides *all, const struct mesh *mesh);
/* The same for one service, but it drops none. */
void overrides_apply_to_service(const struct overrides *all, const struct mesh *mesh, const struct static_service *service);
/*
 * A later decision of the cluster ends a node's own override. `decided` lists keys: its values have no meaning. The two that append
 * to it return 0 or a negative errno.
 */
/* Appends the key of each backend that a command means, as overrides_select finds them. */
int overrides_add_meant(struct overrides *decided, const struct mesh *mesh, const char *service, const char *backend,
			bool is_weight, struct error *error);
/* Appends the keys whose overrides differ between two texts. */
int overrides_add_changed(struct overrides *decided, const char *before, const char *after);
/* Drops the overrides of those keys, and returns how many. A name and each of its addresses count as the same backend. */
size_t overrides_end(struct overrides *all, const struct mesh *mesh, const struct overrides *decided);

/* Writes them into a mesh file's backends. */
void overrides_export(const struct overrides *all, json_t *file);

struct host_port overrides_host_port(const struct static_backend *backend);
/* Whether a user's words may mean the server that a list shows as ADDRESS or ADDRESS:PORT. */
bool overrides_means(const struct host_port *meant, const char *server);
/* Calls visit for the backend that the user means, or with the service NULL for that host in all services. Stops at an error. */
typedef int backend_visitor(void *context, const struct static_service *service, const struct static_backend *backend,
			    struct error *error);
int overrides_select(const struct mesh *mesh, const char *service, const char *backend, backend_visitor *visit, void *context,
		     struct error *error);

/* words: "drain" or "enable" with [SERVICE] BACKEND, or "weight" with [SERVICE] BACKEND N. With a run_dir it stores the result
 * first, so that a daemon that is killed applies it when it is back. An error changes nothing. *last is the last backend that it
 * has set. */
struct override_result {
	const struct static_service *service;
	const struct static_backend *backend;
	uint32_t count;
};
int overrides_command(struct overrides *all, const struct mesh *mesh, const char *run_dir, const char *const *words, size_t count,
		      struct override_result *last, struct error *reply);
#endif
