/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_BACKGROUND_H
#define FL_DATAPLANE_OUTLIERS_BACKGROUND_H
/*
 * Lets a thread watch the servers while the watcher's own thread waits for the driver. A cluster's node needs none, because its
 * driver has a thread.
 */
#include "dataplane/machine/aside.h"
#include "dataplane/outliers/outliers.h"

/* Zeros: no thread runs. */
struct outliers_background {
	struct outliers *outliers;
	struct aside aside;
	int stop; /* an eventfd */
};

/* Until outliers_background_end, the caller must not use the watcher. Without a thread to be had, ejections wait. */
void outliers_background_begin(struct outliers_background *background, struct outliers *outliers);
void outliers_background_end(struct outliers_background *background);
#endif
