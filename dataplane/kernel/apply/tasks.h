/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_TASKS_H
#define FL_DATAPLANE_KERNEL_APPLY_TASKS_H
/* This node's tasks, as an apply finds them in a mesh: in the tables, and with their program. */
#include "dataplane/dataplane.h"

struct task_list {
	struct lb_task *task;
	struct in6_addr *address6;
	uint32_t *id; /* in the tables, once they are there */
	uint32_t count, size;
};

/* Its task has ended. */
static inline bool xdp_is_gone(const struct dp_backend *b)
{
	return b->state == DP_DOWN;
}

/* 0 or a negative errno, as all of these; what the list has belongs to the caller also then. */
int tasks_collect(struct dataplane *dp, const struct dp_mesh *mesh, struct task_list *l);
int tasks_set_with_old(struct dataplane *dp, const struct task_list *new);
int tasks_attach(struct dataplane *dp, const struct task_list *l, struct error *error);
/* Its number in the tables; 0: there is none with that address. */
uint32_t tasks_find(const struct task_list *l, uint32_t addr_be);
void tasks_free(struct task_list *l);
#endif
