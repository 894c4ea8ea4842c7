/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SERVICES_H
#define FL_DATAPLANE_KERNEL_APPLY_SERVICES_H
/* A mesh's services, written into the tables one after the other; ports of others are closed. It needs no BPF. */
#include "dataplane/kernel/apply/compiled.h"
#include "dataplane/kernel/apply/seen.h"

struct services_writer {
	struct tables *tables;
	struct lb_tables *layout;
	struct seen *seen;
	struct compiled *compiled;
	/* May be NULL. The digest of the frontends that the last call left, which spares a scan of all ports. 0: not known. */
	uint64_t *published;
	bool steer; /* as in struct xdp_hooks */
	/* Writes a service's servers. Returns its pool, 0 if it needs none, or a negative errno. */
	int (*pool_of)(void *driver, const struct dp_service *service, struct error *error);
	bool (*is_dead)(const void *driver, struct in_addr vtep); /* dp_mesh.skips_dead_nodes; may be NULL */
	void *driver;
	/* The id of a local backend's task; 0: it has none. May be NULL if no backend is local. */
	uint32_t (*task_of)(const void *tasks, const struct dp_backend *backend);
	const void *tasks;
};

/* After the tasks are in the tables. 0 or a negative errno, and *error names the service. */
int services_set(const struct services_writer *writer, const struct dp_mesh *mesh, struct dp_applied *applied,
		 struct error *error);
#endif
