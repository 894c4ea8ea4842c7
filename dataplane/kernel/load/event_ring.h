/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_EVENT_RING_H
#define FL_DATAPLANE_KERNEL_LOAD_EVENT_RING_H
/*
 * The ring of flow events (lbtables/director/lb_event_types.h) of the kernel's programs. It is a map inside fl_events, so a node
 * without readers has neither its memory nor its work, and no program is loaded again for it. It has a pin of its own.
 */
#include "lbtables/director/lb_event_types.h"

/* Maps the pinned ring, or a new one, and makes the programs write to it. 0 or a negative errno. */
int event_ring_open(const char *pin_dir, struct lb_events **ring);
/* The same for programs without pins. holder: the descriptor of fl_events. */
int event_ring_open_unpinned(int holder, struct lb_events **ring);
/* Only maps the pinned one. NULL: there is none. */
struct lb_events *event_ring_map(const char *pin_dir);
/* The programs go on writing. ring may be NULL. */
void event_ring_unmap(struct lb_events *ring);
/* Takes it from the programs, if there is one. */
void event_ring_remove(const char *pin_dir);
#endif
