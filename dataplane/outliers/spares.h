/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_SPARES_H
#define FL_DATAPLANE_OUTLIERS_SPARES_H
/* Which of the strained servers may pass load on to the others (lbtables/rules/overload.h). */
#include "dataplane/outliers/watched.h"

/* Sets each server's is_spare. Without memory none is. */
void spares_mark(const struct watched_list *list, int64_t now_ms);
#endif
