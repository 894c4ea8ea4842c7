/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_PINNED_H
#define FL_DATAPLANE_SYNC_PINNED_H
/* What the copying keeps beside the tables: its notes, so that the next daemon knows whose each flow is, and its status. */
#include "dataplane/sync_status.h"
#include "lbtables/announce/standing.h"
#include "lbtables/copies/copies.h"

/* Gives *copies the notes for its table's size, unless it has them. 0 or a negative errno. */
int sync_notes_map(const char *pin_dir, struct copies *copies);
/* For a reader, whose table has so many entries. NULL: the node has no notes for it. */
struct copy_notes *sync_notes_glance(const char *pin_dir, uint32_t entries);
void sync_notes_unmap(struct copy_notes *notes, uint32_t entries);
void sync_status_write(const char *pin_dir, const struct dp_sync *status);
/* How old the copies in the table are, for the next daemon's election. */
void sync_copied_write(const char *pin_dir, struct standing_peers peers);
struct standing_peers sync_copied_read(const char *pin_dir);
/* For a node that stops copying. The notes stay, as the copies in its table do. */
void sync_status_unpin(const char *pin_dir);
void sync_unpin(const char *pin_dir);
#endif
