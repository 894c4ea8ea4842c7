/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_APPLY_INTERNAL_H
#define FL_AGENT_MESH_APPLY_INTERNAL_H
/* What the files behind apply.h share. */
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/apply.h"
#include "agent/mesh/encryption.h"
#include "agent/mesh/failing.h"
#include "agent/mesh/journal.h"
#include "agent/mesh/names_file.h"
#include "agent/mesh/overlay_plan.h"
#include "agent/mesh/tasks.h"
#include "agent/mesh/thread.h"
#include "control/base/retry.h"

struct mesh_saving {
	uv_work_t work;
	bool busy;
	struct mesh_mark mark; /* what the save under way covers, or the last one */
	int director_result;
	struct error error; /* that was said last; code 0: all is well */
	struct retry retry;
};

struct mesh_apply {
	struct mesh_apply_options options;
	struct mesh_state state;
	struct mesh_journal file;
	struct mesh_saving saving;
	Fl__MeshUpdate *message; /* what mesh_apply_current gave out */

	struct mesh_self self; /* owns node_id (NULL: in no cluster) and addresses; mesh_apply_self adds the rest */
	struct address6_list addresses6;
	struct access_rules rules;
	struct mesh_tasks tasks;

	struct mesh_director director;
	struct mesh_thread thread;
	struct overlay_plan overlay;      /* made anew only after changes that concern it, because names may be many */
	bool overlay_stale, overlay_told; /* told: the name server has it */
	uint64_t hurried_changes;         /* `changes` at the last mesh_apply_hurry_names */
	struct dp_plan plan;              /* of the thread while it is busy, and then: */
	struct mesh_encryption encryption;
	struct mesh_local *planned; /* the tasks as they were */
	size_t planned_count;
	uint64_t planned_changes, planned_version;
	uint64_t in_force; /* as it was told, and whether it had failed */
	bool failed;
	bool publishes_ipv6; /* by the last plan */
	bool is_blank;       /* there was a plan, and the last had no service */
	bool leaves;         /* the data plane is to be taken off once the thread is done and addresses are handed over */

	struct error error;     /* that was said last; code 0: all is well */
	char description[1024]; /* what runs; "": nothing */
	struct retry retry;
	unsigned int uplink; /* what it looked like when that began (uplink_state) */
	bool stale;          /* the data plane is not what it should be */
	/* Of what this node was told and knows; how many of them were applied, or tried to be. */
	uint64_t changes, followed;
	struct names_file names;
	struct mesh_failing *failing;     /* NULL: there is no data plane, or it is closing */
	struct dp_encryption_status keys; /* as the last apply left them */

	uv_timer_t soon, tick;
	unsigned int ticks;
	unsigned int handles; /* timers that are open */
	bool closing;
	void (*closed)(void *context);
	void *closed_context;
};

static inline void mesh_apply_forget_message(struct mesh_apply *mesh)
{
	free(mesh->message);
	mesh->message = NULL;
}

/* apply.c */
__attribute__((format(printf, 2, 3))) void mesh_apply_say(const struct mesh_apply *mesh, const char *format, ...);
void mesh_apply_say_error(struct mesh_apply *mesh, struct error *said, const struct error *error);
void mesh_apply_leave(struct mesh_apply *mesh);         /* forgets the mesh, and takes the data plane off */
void mesh_apply_close_if_idle(struct mesh_apply *mesh); /* goes on with mesh_apply_close, if that was called */

/* saving.c */
void mesh_apply_write(struct mesh_apply *mesh, const Fl__MeshUpdate *update); /* before the data plane follows (journal.h) */
void mesh_apply_save(struct mesh_apply *mesh);                                /* begins a save, if one is due */

/* apply_plan.c: between begin and end the thread has the plan, and prepare runs on it. */
int mesh_apply_begin_plan(struct mesh_apply *mesh);
void mesh_apply_prepare_plan(void *context);
void mesh_apply_end_plan(struct mesh_apply *mesh, const struct error *error);
void mesh_apply_follow_failing(struct mesh_apply *mesh);

/* this_node.c: good until the node or its tasks change. */
struct mesh_self mesh_apply_self(const struct mesh_apply *mesh);
#endif
