/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_TASK_FILES_H
#define FL_AGENT_WORKER_TASK_FILES_H
/*
 * A task's secrets and configs as files in a folder of its own, FOLDER/TASK, where memory holds
 * them and never a disk; the container has each as a read-only mount at its target.
 */
#include "agent/oci/container_options.h"
#include "agent/worker/message_files.h"
#include "agent/worker/options/template.h"

struct task_files_input {
	struct template_context context;
	const struct message_files *secrets, *configs;
};

/* *mounts, ending after *count, lives in texts. -ENOENT: a secret or config has not come. On an
 * error nothing stays. */
int task_files_make(const char *folder, const struct task_files_input *input,
		    struct text_pool *texts, const struct container_mount **mounts,
		    unsigned int *count, struct error *error);
/* Not there: 0. */
/* -EINVAL: no node can make the files that this spec asks for. Pure. */
int task_files_check(const Fl__ContainerSpec *spec, struct error *error);
int task_files_remove(const char *folder, const char *task_id);
#endif
