// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/tasks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/rtnl.h"
#include "lbtables/packet/lb_bytes.h"

/* For lb_task.netns. Without it the data plane knows a task's connections by their flows alone. */
static uint16_t netns_of(uint32_t ifindex)
{
	const int id = rtnl_peer_netns(ifindex);

	return id >= 0 && id < UINT16_MAX ? (uint16_t)(id + 1) : 0;
}

/* A task's side of a local backend. -ENODEV: its interface is not there. */
static int task_of(const struct dataplane *dp, const struct dp_backend *b, struct lb_task *task)
{
	struct uplink veth;
	const int err = b->interface ? uplink_read(b->interface, &veth) : -ENODEV;

	if (err)
		return err;
	memset(task, 0, sizeof(*task));
	task->addr_be = b->address.s_addr;
	task->ifindex = veth.ifindex;
	memcpy(task->mac, b->mac, 6);
	memcpy(task->gateway_mac, veth.mac, 6);
	task->gateway_be = b->gateway.s_addr;
	task->mtu = (uint16_t)(dp->uplink.mtu - lb_outer_length(dp->tunnel6.alias_be));
	task->drains = b->state != DP_ACTIVE;
	task->translated = b->translated;
	task->claimed = b->claimed;
	task->netns = netns_of(veth.ifindex);
	return 0;
}

void tasks_free(struct task_list *l)
{
	free(l->task);
	free(l->id);
	free(l->address6);
}

/* address6 may be NULL. */
static int task_list_add(struct task_list *l, const struct lb_task *task, const struct in6_addr *address6)
{
	for (uint32_t i = 0; i < l->count; i++)
		if (l->task[i].addr_be == task->addr_be)
			return 0;
	if (l->count == l->size) {
		uint32_t size = l->size ? l->size * 2 : 64;
		struct lb_task *tasks = realloc(l->task, size * sizeof(*tasks));
		struct in6_addr *addresses;
		uint32_t *ids;

		if (!tasks)
			return -ENOMEM;
		l->task = tasks;
		ids = realloc(l->id, size * sizeof(*ids));
		if (!ids)
			return -ENOMEM;
		l->id = ids;
		addresses = realloc(l->address6, size * sizeof(*addresses));
		if (!addresses)
			return -ENOMEM;
		l->address6 = addresses;
		l->size = size;
	}
	l->address6[l->count] = address6 ? *address6 : in6addr_any;
	l->task[l->count++] = *task;
	return 0;
}

uint32_t tasks_find(const struct task_list *l, uint32_t addr_be)
{
	for (uint32_t i = 0; i < l->count; i++)
		if (l->task[i].addr_be == addr_be)
			return l->id[i];
	return 0;
}

static int collect_tasks_of(struct dataplane *dp, const struct dp_backend *backends, uint32_t count,
			    struct task_list *l)
{
	int err = 0;

	for (uint32_t i = 0; i < count && !err; i++) {
		struct lb_task task;

		if (!backends[i].local || xdp_is_gone(&backends[i]))
			continue;
		err = task_of(dp, &backends[i], &task);
		if (!err) {
			err = task_list_add(l, &task, &backends[i].address6);
		} else if (err == -ENODEV) {
			dp->missing++;
			err = 0;
		}
	}
	return err;
}

/* What is sent to them is passed on to others, or lost. */
static int collect_ended(const struct dp_mesh *mesh, struct task_list *l)
{
	int err = 0;

	for (uint32_t i = 0; i < mesh->task_count && !err; i++) {
		struct lb_task task = {.addr_be = mesh->tasks[i].address.s_addr, .drains = true};

		memcpy(task.mac, mesh->tasks[i].mac, 6);
		if (xdp_is_gone(&mesh->tasks[i]))
			err = task_list_add(l, &task, NULL);
	}
	return err;
}

int tasks_collect(struct dataplane *dp, const struct dp_mesh *mesh, struct task_list *l)
{
	int err;

	dp->missing = 0;
	/* First: what is said of them here counts. */
	err = collect_tasks_of(dp, mesh->tasks, mesh->task_count, l);
	for (uint32_t s = 0; s < mesh->service_count && !err; s++)
		err = collect_tasks_of(dp, mesh->services[s].backends,
				       mesh->services[s].backend_count, l);
	return err ? err : collect_ended(mesh, l);
}

/* New tasks come before the services that use them, old ones go after: until then both are there. */
int tasks_set_with_old(struct dataplane *dp, const struct task_list *new)
{
	struct task_list all = {0};
	uint64_t taken[LB_TASKS_MAX / 64] = {0}; /* the ids before the change */
	int err = 0;

	for (uint32_t i = 0; i < new->count && !err; i++)
		err = task_list_add(&all, &new->task[i], NULL);
	for (uint32_t id = 1; id < LB_TASKS_MAX && !err; id++)
		if (dp->maps.tables.tasks[id].addr_be) {
			taken[id / 64] |= 1ULL << id % 64;
			err = task_list_add(&all, &dp->maps.tables.tasks[id], NULL);
		}
	if (!err)
		err = tables_set_tasks(dp->tables, all.task, all.count, all.id);
	for (uint32_t i = 0; i < new->count && !err; i++) {
		new->id[i] = all.id[i];
		if (!(taken[all.id[i] / 64] >> all.id[i] % 64 & 1))
			outcomes_clear_task(&dp->maps, all.id[i]);
	}
	if (!err && dp->maps.tables.ipv6.config)
		err = tables_set_tasks6(dp->tables, new->address6, new->id, new->count);
	tasks_free(&all);
	return err;
}

int tasks_attach(struct dataplane *dp, const struct task_list *l, struct error *error)
{
	int err = 0;

	for (uint32_t i = 0; i < l->count && !err; i++) {
		const uint32_t ifindex = l->task[i].ifindex;

		if (!ifindex)
			continue;
		err = networks_have_link(&dp->networks, ifindex)
			  ? attach_tc_behind(ifindex, loader_program(dp, FL_PROGRAM_TASK), error)
			  : attach_tc(ifindex, loader_program(dp, FL_PROGRAM_TASK), error);
		if (err ==
		    -ENODEV) { /* it has ended since it was listed, and is no reason to stop here */
			dp->missing++;
			err = 0;
			continue;
		}
		neighbours_set_source(dp->neighbours, (struct in_addr){LB_SOCKET_SOURCE_BE},
				      ifindex);
		orphans_watch(&dp->orphans, &l->task[i]);
	}
	return err;
}
