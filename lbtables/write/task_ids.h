/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_TASK_IDS_H
#define FL_LBTABLES_WRITE_TASK_IDS_H
#include <stdint.h>

struct tables;

/* Once the ids have reached limit, new tasks get the free ones below it in turn, and a higher one only if none is free.
 * Without this call ids are reused when they reach LB_TASKS_MAX. */
void tables_reuse_tasks_below(struct tables *t, uint32_t limit);
#endif
