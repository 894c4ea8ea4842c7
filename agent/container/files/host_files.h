/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CONTAINER_FILES_HOST_FILES_H
#define FL_AGENT_CONTAINER_FILES_HOST_FILES_H
/* A container's own /etc/hosts, /etc/hostname and /etc/resolv.conf, as files in its folder. Blocks.
 */
#include "agent/oci/container_options.h"
#include "lbtables/error.h"

/* -EINVAL: a name or address has a line end in it, or is too long. */
int host_files_check(const struct container_options *options, struct error *error);
int host_files_write(const char *folder, const struct container_options *options,
		     struct error *error);
#endif
