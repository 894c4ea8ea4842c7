/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_OCI_SPEC_H
#define FL_AGENT_OCI_SPEC_H
/*
 * config.json for the runtime (OCI runtime-spec 1.0), from an image's config and what the
 * container's creator says, with docker's defaults. Pure: what must be looked up on the machine is
 * in the input.
 */
#include <jansson.h>

#include "agent/oci/cgroup.h"
#include "agent/oci/container_options.h"
#include "agent/oci/passwd.h"
#include "lbtables/error.h"

#define SPEC_CPUS "/sys/devices/system/cpu"

struct spec_input {
	const struct container_options *options; /* with mounts as mounts_make has them */
	const json_t *image;                     /* its "config" member; may be NULL */
	const struct passwd_user *user;
	enum cgroup_kind cgroups;
	bool limits_swap; /* the host can */
	const char *cgroup_path;
	const char *folder;       /* the container's: hosts, hostname and resolv.conf are there */
	const char *rootfs;       /* absolute */
	const char *apparmor;     /* the profile; NULL: none, as the kernel has no AppArmor */
	uint64_t capabilities;    /* of one that is privileged (capabilities_of_host) */
	json_t *devices; /* the machine's (host_devices.h), for one that is privileged; borrowed */
	const char *cpus;         /* SPEC_CPUS, or what a test has for it */
	const char *init_program; /* of the machine, for --init; NULL: there is none */
	/* Where each of options->mounts comes from: an absolute path, NULL for tmpfs. */
	const char *const *mount_sources;
	const unsigned long *mount_flags; /* statvfs(3)'s, of what the sources lie on */
};

/* -EINVAL: something cannot be, and *error names it in docker's words. The caller owns *out. */
int spec_make(const struct spec_input *input, json_t **out, struct error *error);

/* What the container runs: a new list; empty: nothing is said anywhere, an error for spec_make. */
json_t *spec_args(const struct container_options *options, const json_t *image);

/* Which user, working folder: the creator's, else the image's, else "" and "/". Borrowed. */
const char *spec_user(const struct container_options *options, const json_t *image);
const char *spec_workdir(const struct container_options *options, const json_t *image);

/* New lists of the paths that a container cannot read, and cannot write. cpus: as in spec_input;
 * NULL: without the paths that depend on the machine. */
json_t *spec_masked_paths(const char *cpus);
json_t *spec_read_only_paths(void);

/* "SIGTERM", "TERM" or "15"; 0: it is none. */
int spec_signal(const char *text);
#endif
