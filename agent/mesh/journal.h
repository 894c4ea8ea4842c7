/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_JOURNAL_H
#define FL_AGENT_MESH_JOURNAL_H
/*
 * The mesh on disk: what the leader told, in the order in which it came, so that a change costs
 * what it says and not what there is.
 *
 *   | size | CRC-32 | MeshUpdate, size bytes |  size ...     little-endian, 4 bytes each
 *
 * It is written before the data plane follows: whoever finds that a killed agent left never has an
 * older mesh than the tables. No error removes it, because after a boot an old mesh is better than none.
 *
 * One thread makes all calls but mesh_journal_sync. Only that and mesh_journal_remove wait for the disk.
 */
#include <stdbool.h>
#include <stddef.h>

#include "control/proto/cluster.pb-c.h"

/* The first that has a whole message is the newest. */
enum mesh_journal_place {
	MESH_JOURNAL_UNSAVED, /* RUN/mesh.unsaved: the disk has refused it */
	MESH_JOURNAL_NEW,     /* STATE/mesh.new: written anew, and renamed by the next sync */
	MESH_JOURNAL_SAVED,   /* STATE/mesh */
	MESH_JOURNAL_PLACES,
};

struct mesh_journal {
	char *folder, *run_folder;
	enum mesh_journal_place place;
	int fd;                  /* -1: there is no file, or with an error none that has all changes */
	size_t size, size_first; /* the latter: when it was written anew */
	int error;               /* why the disk lacks changes. Only mesh_journal_replace cures that */
	bool is_dirty;           /* written since the last sync began */
	struct {
		int fd; /* -1: none is under way */
		bool renames;
		bool is_outdated; /* the journal has left that file meanwhile */
		int result;
	} sync;
};

/* Calls each for all that is whole. 0 or a negative errno; a damaged end is cut off. To be closed either way. */
int mesh_journal_open(struct mesh_journal *file, const char *folder, const char *run_folder,
		      void (*each)(void *context, const Fl__MeshUpdate *update), void *context);
void mesh_journal_close(struct mesh_journal *file); /* not during a sync */

/* After an error it takes no more until it is replaced. */
int mesh_journal_add(struct mesh_journal *file, const Fl__MeshUpdate *update);
/* The whole mesh in place of all that is in it. Returns the disk's error, also if the run folder has taken the mesh. */
int mesh_journal_replace(struct mesh_journal *file, const Fl__MeshUpdate *whole);
/* It is worth to do that. */
bool mesh_journal_is_long(const struct mesh_journal *file);
/* Also for a boot after a power cut, which would serve what it finds. */
void mesh_journal_remove(struct mesh_journal *file);

/* What was added before the first of these outlives a power cut if the last returns 0. The second may run on any thread. */
void mesh_journal_begin_sync(struct mesh_journal *file);
void mesh_journal_sync(struct mesh_journal *file);
int mesh_journal_end_sync(struct mesh_journal *file);
#endif
