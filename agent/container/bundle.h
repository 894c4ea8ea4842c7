/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_BUNDLE_H
#define FL_AGENT_CONTAINER_BUNDLE_H
/*
 * A container's folder, from nothing to what crun can run:
 *
 *   TASKS/ID/upper work merged      its root (files/rootfs.h)
 *            config.json            for crun (agent/oci/spec.h)
 *            hosts hostname resolv.conf
 *            volumes/N              nameless volumes, which go with it
 *            container.json         written last: a folder without it is half made, and is removed
 *            ID-json.log[.N]        its log
 *
 * and the monitor's files (shim/files.h). All functions block.
 */
#include "agent/container/record.h"
#include "agent/image/store.h"
#include "agent/oci/apparmor.h"
#include "agent/oci/cgroup.h"
#include "agent/oci/container_options.h"
#include "agent/oci/seccomp_filter.h"

struct bundle_place {
	struct image_store *images;
	const char *tasks, *volumes; /* folders */
	const char *cgroup_parent;   /* "/fairlead" */
	const char *init_program;    /* may be NULL */
	enum cgroup_kind cgroups;
	bool limits_swap;
	struct seccomp_filters *filters; /* NULL: the runtime builds each */
	struct apparmor *apparmor;       /* NULL: the kernel has none */
};

/* On an error nothing stays. The image is pinned by the container's ID. */
int bundle_make(const struct bundle_place *place, const struct container_options *options,
		struct container_record *record, struct error *error);

/* -EINVAL: no node can run these options, whatever the image is. Does not block. */
int bundle_check(const struct container_options *options, struct error *error);
/* A new object from a list of "KEY=VALUE". */
json_t *bundle_pairs(const char *const *pairs);

/* Unmounts and removes the folder, unpins the image. */
int bundle_remove(const struct bundle_place *place, const struct container_record *record);
int bundle_remove_folder(const char *folder);
#endif
