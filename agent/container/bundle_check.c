/* SPDX-License-Identifier: BSD-2-Clause */
/* What bundle_make or crun would refuse on every node and with every image. */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "agent/container/bundle.h"
#include "agent/container/files/host_files.h"
#include "agent/container/files/volumes.h"
#include "agent/log/attributes.h"
#include "agent/oci/mounts.h"
#include "agent/oci/spec.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum { OOM_SCORE_MAX = 1000 };

static int check_record(const struct container_options *options, struct error *error)
{
	struct container_record record;
	const int rc = record_make(options, NULL, &record, error);

	if (!rc)
		record_release(&record);
	return rc;
}

static int check_spec(struct container_options options, struct error *error)
{
	static const unsigned long flags[CONTAINER_MOUNTS_MAX];
	const char *sources[CONTAINER_MOUNTS_MAX];
	const struct passwd_user user = {0};
	const struct spec_input input = {.options = &options,
					 .user = &user,
					 .cgroups = CGROUP_V2,
					 .cgroup_path = "/",
					 .folder = "/",
					 .rootfs = "/",
					 .init_program = "/",
					 .mount_sources = sources,
					 .mount_flags = flags};
	AUTO_FREE struct container_mount *mounts = NULL;
	AUTO_JSON json_t *spec = NULL;
	unsigned int count;
	const int rc = mounts_make(&options, NULL, &mounts, &count, error);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < CONTAINER_MOUNTS_MAX; i++)
		sources[i] = "/";
	options.mounts = mounts;
	options.mount_count = count;
	options.seccomp = options.seccomp ? options.seccomp : "unconfined"; /* the default is valid */
	return spec_make(&input, &spec, error);
}

static int check_volumes(const struct container_options *options, struct error *error)
{
	int rc = 0;

	for (unsigned int i = 0; !rc && i < options->mount_count; i++) {
		const struct container_mount *mount = &options->mounts[i];

		if (mount->type == MOUNT_VOLUME && mount->source && *mount->source) {
			AUTO_JSON json_t *wanted = bundle_pairs(mount->volume_options);

			rc = volume_check(mount->source, wanted, error);
		}
	}
	return rc;
}

static int check_log(const struct container_options *options, struct error *error)
{
	AUTO_FREE char *attributes = NULL;

	return log_attributes_make(options, "sha256:0", NULL, NULL, &attributes, error);
}

/* The limits of the kernel, which crun would report in words of its own. */
static int check_process(const struct container_options *options, struct error *error)
{
	if (strlen(options->hostname) > HOST_NAME_MAX)
		return error_set(error, -EINVAL, "hostname %.100s is longer than %d characters", options->hostname, HOST_NAME_MAX);
	if (options->oom_score_adj < -OOM_SCORE_MAX || options->oom_score_adj > OOM_SCORE_MAX)
		return error_set(error, -EINVAL, "Invalid value %d, range for oom score adj is [-1000, 1000]",
				 options->oom_score_adj);
	for (const char *const *at = options->env; at && *at; at++) {
		if (**at == '=')
			return error_set(error, -EINVAL, "invalid environment variable: it has no name before '='");
	}
	for (const char *const *at = options->labels; at && *at; at++) {
		if (**at == '=')
			return error_set(error, -EINVAL, "invalid label: \"%.100s\"", *at);
	}
	return 0;
}

int bundle_check(const struct container_options *options, struct error *error)
{
	static const char *const command[] = {"true", NULL};
	struct container_options brief = *options;

	if (options->mount_count > CONTAINER_MOUNTS_MAX)
		return error_set(error, -EINVAL, "more than %d mounts", CONTAINER_MOUNTS_MAX);
	/* The image may have the command. These lists can be long, and this runs on the event loop. */
	brief.entrypoint = command;
	brief.args = brief.env = brief.labels = NULL;
	return check_process(options, error)
		   ?: check_record(&brief, error)
		   ?: check_spec(brief, error)
		   ?: check_volumes(options, error)
		   ?: host_files_check(options, error)
		   ?: check_log(options, error);
}
