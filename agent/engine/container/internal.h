/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_INTERNAL_H
#define FL_AGENT_ENGINE_CONTAINER_INTERNAL_H
/* What the handlers of this folder share. */
#include "agent/engine/node/internal.h"

/* It runs, or is about to: a start may hang, and is ended as what runs is. */
bool local_lives(const struct container *container);

/* change.c: [a-zA-Z0-9][a-zA-Z0-9_.-]+ */
enum { LOCAL_NAME_SIZE = 256 };
bool local_name_valid(const char *name);

/* place.c: containers of the node's own on networks of the cluster. */
struct attachment; /* control/attachment/attachments.h */
/* Has a place from now on, until it is removed. */
int local_place_keep(struct local *local, const char *id, struct attachment *attachment);
void local_place_rename(struct local *local, const char *id, const char *name);
/* It is about to start. NULL: it may; else why it has no network. */
const char *local_place_use(struct local *local, const char *id);

/* create.c: answers when a container that does not run has started again. */
void local_start(struct local *local, struct api_request *request, struct container *container);

/*
 * wait.c: `then` answers the request when the container has ended; NULL: it is gone.
 * Where the client does not wait for it, the request is answered and nothing more is done.
 */
void local_after_end(struct local *local, struct api_request *request, struct container *container,
		     void (*then)(struct local *local, struct api_request *request,
				  struct container *container));

/* filter.c: filters of `docker ps`. */
struct container_filter;
/* NULL: the request was answered. */
struct container_filter *container_filter_new(struct local *local, struct api_request *request);
void container_filter_free(struct container_filter *filter);
/* Whether it says of ended ones too that they are wanted. */
bool container_filter_wants_all(const struct container_filter *filter);
bool container_filter_fits(const struct container_filter *filter,
			   const struct container_view *view);

/* json.c: as GET /containers/{id}/json has it, a new reference. */
json_t *container_json_inspect(const struct local *local, const struct container *container);
/* Ports of the node that are the container's; a new list. */
json_t *container_json_published(const struct local *local, const struct container_view *view);
#endif
