/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_LOADER_H
#define FL_DATAPLANE_KERNEL_LOAD_LOADER_H
/*
 * Loads the programs of bpf/program_list.h over dp->maps, and fills their slots. The verifier needs seconds for all of them,
 * so a node loads only those of its features, and any other at its first use. Functions return 0 or a negative errno.
 */
#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/object.h"

/* Zeros are a closed one. */
struct loader {
	struct object_constants constants;
	uint32_t features;        /* enum xdp_feature: those whose programs are loaded, or being loaded */
	int fd[FL_PROGRAM_COUNT]; /* 0: not loaded */
	struct loader_job *job;   /* the thread of loader_begin */
	uint64_t began_ns;        /* for verifier_forget */
};

/* Makes the maps of these features unless they are pinned, and those of this start. Loads no program. */
int loader_open(struct dataplane *dp, uint32_t features);
void loader_close(struct dataplane *dp);

/* Adds features to the node's. After a failure it has those of before, and the slots that were filled stay so. */
int loader_add(struct dataplane *dp, uint32_t features);
/* The same on another thread, for features whose maps are there. The next call of any function here waits for it. */
void loader_begin(struct dataplane *dp, uint32_t features);
/* Takes features away, so that loader_add loads their programs anew. Slots keep their programs until then. */
void loader_remove(struct dataplane *dp, uint32_t features);

/* A descriptor that stays the loader's, or a negative errno. A filter's stages are in their slots by then. */
int loader_program(struct dataplane *dp, enum program_id program);
/* The same for the filter of that name. -ENOENT: it is none of these. */
int loader_filter_named(struct dataplane *dp, const char *name);
#endif
