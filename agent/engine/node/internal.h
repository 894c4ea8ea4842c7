/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_NODE_INTERNAL_H
#define FL_AGENT_ENGINE_NODE_INTERNAL_H
/* What the handlers of this folder, container/ and image/ share. */
#include <stdatomic.h>

#include "agent/log/turns.h"
#include "control/api/errors.h"
#include "control/api/request.h"
#include "agent/engine/node/node.h"

struct local {
	struct local_options options;
	struct loop_queue queue; /* threads bring their answers here */
	struct log_turns logs;   /* agent/engine/container/logs.c */
	unsigned int held;       /* by what goes on without its client; it is not freed before */
	bool closing;
	uv_timer_t closing_timer;
	void (*closed)(void *context);
	void *closed_context;
	struct exec *execs;  /* agent/engine/container/exec.c: the newest first */
	struct place *places; /* agent/engine/container/place.c */
	struct runtime_watcher place_watcher;
	unsigned int transfers; /* transfer.c */
	atomic_uint *asking; /* threads that ask registries, and us; the last frees it */
};

/*
 * For work that is not over when its client has gone: deletions, imports, whatever runs in a
 * thread. All else ends in on_gone.
 */
void local_hold(struct local *local);
void local_release(struct local *local);

/* The one that the route's {id} names; NULL: it was answered with 404. */
struct container *local_container(struct local *local, struct api_request *request);
bool local_is_task(const struct container_view *view);

/* For `docker events`. image: as GET /images/{name}/json has it, for its labels; NULL: it is gone.
 * id, name: NULL: the image's id. */
void local_image_happened(const struct local *local, const char *action, const json_t *image,
			  const char *id, const char *name);
void local_volume_happened(const struct local *local, const char *action, const char *name);
/* type: "image" and so on. */
void local_pruned(const struct local *local, const char *type, json_int_t reclaimed_bytes);

/* With docker's attributes of a container, and `more`; see container_event. */
void local_container_happened(const struct local *local, const struct container *container,
			      const char *action, const char *const *more);

/* Of text that programs wrote: what is no UTF-8 becomes '?'. */
json_t *local_text(const char *text);

/* What agent/ says, as a reply: -EINVAL 400, -ENOENT 404, -EBUSY and -EEXIST 409, else 500. */
unsigned local_status(int rc);
void local_reply_error(struct api_request *request, int rc, const struct error *error);

/* The request's filters, of fields that are accepted (a NULL ends them). False: it was answered. */
bool local_filters(struct api_request *request, const char *const *accepted,
		   struct api_filters **filters);
/* api_filters_labels of labels as JSON has them; NULL is none. */
bool local_filter_labels(const struct api_filters *filters, const char *field,
			 const json_t *labels);

/*
 * What blocks, done in the thread pool; then the request is answered: with `reply` if rc is 0, else
 * with the error. `run` may read what the request said: that stays where it is.
 */
struct local_work {
	uv_work_t work;
	struct local *local;
	struct api_request *request;
	const char *name; /* of what it is about */
	bool flag;
	json_t *input;                        /* owned */
	void (*run)(struct local_work *work); /* in a thread */
	void (*done)(
	    struct local_work *work); /* on the loop, before the answer, if rc is 0; NULL */

	int rc;
	struct error error;
	unsigned status; /* of a good reply; 0: 200 */
	json_t *reply;   /* taken; NULL: none */
};
void local_work_start(const struct local_work *work);

/* prune.c: filters of all that is pruned. */
struct local_prune_filter {
	struct api_filters *terms;
	int64_t until_ns; /* created before */
	bool all;         /* "dangling=false" */
};
/* False: the request was answered. */
bool local_prune_filter_read(struct api_request *request, struct local_prune_filter *filter);
void local_prune_filter_clear(struct local_prune_filter *filter);
bool local_prune_fits(const struct local_prune_filter *filter, const json_t *labels,
		      int64_t created_ns);

/* disk_usage.c: bytes of the files below a folder, on its own file system. Blocks. */
json_int_t disk_usage(const char *folder);
/* Of summaries: what the thread needs is looked up on the loop, then it adds the sizes. */
void local_prepare_sizes(const struct local *local, json_t *list);
void local_fill_sizes(json_t *list);
/* Answers with summaries of containers, to which their sizes are added. Takes the list. */
void local_add_sizes(struct local *local, struct api_request *request, json_t *list);
/* The same of one, as GET /containers/{id}/json has it. */
void local_add_own_sizes(struct local *local, struct api_request *request, json_t *shown);

/* agent/engine/image/list.c: images for a client's version of the API. A new list. */
json_t *local_list_images(const struct local *local, const struct api_request *request);
/* What old clients expect where an image has no name; to be called last. Returns the list. */
json_t *local_name_images(const struct api_request *request, json_t *images);
/* Says of each image how many containers it has. */
void local_count_containers(const struct local *local, json_t *images);
void local_image_import(struct api_request *request,
			struct local *local); /* agent/engine/image/import.c */
/* agent/engine/image/platform.c: whether the route's image is for the platforms that the query names in a field,
 * which the API has since 1.since. False: the request was answered. */
bool local_platform_fits(struct api_request *request, const char *field, unsigned since,
			 const json_t *image);
/* One of them, as such clients write it. False: the request was answered. */
bool local_platform_read(struct api_request *request, const char *text, struct platform *out);

/* volumes.c: IDs of the containers that have it mounted; new. */
json_t *local_volume_users(const struct local *local, const char *name);

/* agent/engine/container/json.c: as GET /containers/json has it, a new reference. */
json_t *container_json_summary(const struct local *local, const struct container *container);
/* The image's own size, of which a container adds what it changed; 0: it is gone. */
json_int_t container_json_root_size(const struct local *local, const struct container_view *view);

/* agent/engine/container/place.c: containers of the node's own on networks of the cluster. */
void local_places_open(struct local *local);
void local_places_close(struct local *local);

/* agent/engine/container/exec.c: forgets all commands; those that run are hung up. */
void local_exec_close_all(struct local *local);

/* 64 random hex digits, as dockerd names things. */
enum { LOCAL_ID = 64 };
void local_random_id(char id[LOCAL_ID + 1]);

/* Handlers, by file. */
api_handler local_container_create, local_container_start, local_container_list,
    local_container_inspect, local_container_stop, local_container_restart, local_container_kill,
    local_container_remove, local_container_prune;
api_handler local_container_pause, local_container_unpause, local_container_rename,
    local_container_changes;
api_handler local_container_wait, local_container_attach, local_container_resize;
api_handler local_container_stat, local_container_copy_out, local_container_copy_in,
    local_container_export;
api_handler local_container_logs, local_container_stats, local_container_top;
api_handler local_exec_create, local_exec_start, local_exec_resize, local_exec_inspect;
api_handler local_image_list, local_image_inspect, local_image_history, local_image_tag,
    local_image_remove, local_image_prune;
api_handler local_image_create;
api_handler local_image_load;
api_handler local_image_save, local_images_save;
api_handler local_volume_list, local_volume_create, local_volume_inspect, local_volume_remove,
    local_volume_prune;
api_handler local_info, local_system_df, local_build_prune;
api_handler local_distribution, local_auth;
#endif
