/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_NODE_NODE_H
#define FL_AGENT_ENGINE_NODE_NODE_H
/*
 * The Engine API of one node's own things: containers, images, volumes, and the node itself.
 *
 *	../container/   docker ps, run, stop, exec, logs ...
 *	../image/       docker images, pull, tag, save ...
 *	volumes.c       docker volume
 *	info.c          docker info; system_df.c: docker system df
 *
 * It knows nothing of the cluster but what the daemon puts in here. Loop thread; what takes time
 * is done in the thread pool (work.h), what may hang on a thread of its own.
 */
#include <uv.h>

#include "agent/container/runtime.h"
#include "agent/image/jobs.h"
#include "control/api/route.h"

struct attachments; /* control/attachment/attachments.h */
struct worker;   /* agent/worker/worker.h */
struct json_map; /* control/json/map.h */

struct local_options {
	uv_loop_t *loop;
	struct runtime *runtime;
	struct image_store *images;
	struct image_jobs *jobs;
	const char *volumes; /* folder */
	const char *state;   /* folder of all: "/var/lib/fairlead" */
	const char *hostname;
	const struct registry_options *registry; /* may be NULL; outlives the process's threads */
	struct worker *worker;       /* runs containers of the node's own; NULL: none can be made */
	const struct json_map *json; /* NULL with it */
	struct attachments
	    *attachments; /* places of such containers on the cluster's networks; NULL with it */

	/* `Swarm` of GET /info: handlers_swarm_info. NULL: in none. */
	json_t *(*swarm_info)(void *context);
	/* One line on the node's data plane, "" for none; and what is wrong on the node, a new
	 * reference to a list of sentences. Both may be NULL. */
	const char *(*data_plane)(void *context);
	json_t *(*problems)(void *context);
	/* How many clients follow events. May be NULL. */
	int (*listeners)(void *context);
	/* --label; ends with NULL. May be NULL. */
	const char *const *labels;
	/* NetworkSettings.Networks of a container, a new reference; may be NULL, as may be what it
	 * gives: then the container's address is all that is known. */
	json_t *(*networks)(void *context, const struct container_view *container);
	/* Ports of the node that are the container's, as GET /containers/json has them; a new
	 * reference. May be NULL. */
	json_t *(*ports)(void *context, const struct container_view *container);
	/* Images and volumes that came and went by these handlers; as worker_events has it. */
	void (*happened)(void *context, const char *type, const char *action, const char *id,
			 const char *const *attributes);
	void *context;
};

struct local;

int local_open(const struct local_options *options, struct local **out);
/* After the API's server has stopped. closed: from the loop, when nothing of ours is under way; the
 * runtime, the store and the jobs are needed until then. */
void local_close(struct local *local, void (*closed)(void *context), void *context);

/* Asked before the API's own; valid until local_close. */
enum { LOCAL_TABLES = 1 };
void local_tables(struct local *local, struct api_routes tables[LOCAL_TABLES]);
/* A value of /etc/os-release, a new reference. Any thread. */
json_t *local_os_release(const char *key);
#endif
