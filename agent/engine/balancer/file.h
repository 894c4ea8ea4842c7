/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_FILE_H
#define FL_AGENT_ENGINE_BALANCER_FILE_H
/* The store's services with servers as one mesh file. Pure. */
#include "agent/static/mesh_file.h"
#include "agent/supervisor/overrides.h"
#include "control/store/servers.h"

#define AUTO_OVERRIDES __attribute__((cleanup(overrides_free)))

/* A new reference, with the services sorted by name. names: an object whose keys choose them; NULL: all. Their overrides are added
 * to *overrides, or with NULL written into the file. */
json_t *file_export(const struct store_view *view, const json_t *names, struct overrides *overrides);

/* Whether `apply --prune` removes the service if the file lacks it. */
bool file_may_prune(const Fl__Service *service);
/* Whether a service with servers has containers beside them. */
bool file_has_tasks(const Fl__ServiceSpec *spec);

/* Checks the file together with the stored services that stay, which come last in *mesh. name NULL: no user has written the file,
 * so an error names services and servers instead of positions. removed: an object whose keys do not stay; may be NULL. */
int file_check(const struct store_view *view, json_t *file, const char *name, const json_t *removed, struct mesh **mesh,
	       struct error *error);
/* Those of a service's overrides that hold in such a mesh, for free(). Without any, *overrides stays. 0 or -ENOMEM. */
int file_keep_overrides(const char *text, const struct mesh *mesh, char **overrides);
/* Rewrites a message "NAME: POSITION: ..." in that way, for all services from `first` on. */
void file_name_positions(const json_t *file, size_t first, struct error *error);
#endif
