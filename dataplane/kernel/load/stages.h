/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_STAGES_H
#define FL_DATAPLANE_KERNEL_LOAD_STAGES_H
/*
 * The pins of fl_stages, tc's array of stages (bpf/stages.h). The kernel empties an array that has neither a pin nor a
 * descriptor, so each start of the driver pins its own as <pin_dir>/stages/<map id>, and fills it before a filter uses it. A
 * filter's replacement then exchanges all stages at once. An array stays pinned as long as a filter uses it, whenever the daemon
 * is killed.
 */
#include <stdint.h>

#include "lbtables/error.h"

int stages_pin(const char *pin_dir, int array, struct error *error);
/* Unpins the other arrays that no filter uses. It leaves the first `spared` ones alone, because asking takes time. */
void stages_prune(const char *pin_dir, int array, uint32_t spared);
/* After all filters are removed. */
void stages_unpin(const char *pin_dir);
#endif
