/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_STATES_H
#define FL_DATAPLANE_OUTLIERS_STATES_H
/*
 * Writes the default policy's ejections into the servers' entries at once, because an apply can take seconds: one that loads
 * programs, or any behind it. The next apply writes the same states, and calls in backups and stand-ins. Until then
 * lb_pool_last_resort finds those.
 *
 * It only exchanges LB_SERVER_ACTIVE and LB_SERVER_EJECTED, by compare-and-swap. No ring depends on that, so the driver may write
 * beside it. An apply of an older plan can undo a change, so each look repeats this. Like an apply, it marks a server that returns
 * (lb_failure.h).
 */
#include "dataplane/outliers/watched.h"

/* During a growth it writes to both generations. A write that fails is left to the apply. */
void states_write(const struct watched_list *list, const struct dp_view *view, const char *pin_dir);
#endif
