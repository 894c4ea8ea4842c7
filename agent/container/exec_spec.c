/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/container/exec_spec.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/crun_error.h"
#include "agent/container/files/rootfs.h"
#include "agent/oci/capabilities.h"
#include "agent/oci/spec_internal.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"

enum { SPEC_SIZE_MAX = 4 << 20 };

/* The `process` of config.json, a new reference. */
static int read_process(const char *folder, json_t **out, struct error *error)
{
	AUTO_FREE char *path = NULL, *text = NULL;
	AUTO_JSON json_t *spec = NULL;
	size_t length;
	int rc;

	if (asprintf(&path, "%s/config.json", folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	rc = durable_read(path, SPEC_SIZE_MAX, &text, &length);
	if (rc < 0)
		return error_set(error, rc, "%s: %s", path, strerror(-rc));
	spec = json_loadb(text, length, 0, NULL);
	*out = json_incref(json_object_get(spec, "process"));
	return json_is_object(*out) && json_is_array(json_object_get(*out, "env"))
		   ? 0
		   : error_set(error, -EIO, "%s: is damaged", path);
}

/* By the names that the container has. */
static int set_user(const char *folder, const char *name, json_t *process, struct error *error)
{
	AUTO_FREE char *merged = NULL;
	struct passwd_user user;
	char home[sizeof(user.home) + 8];
	int rc;

	if (asprintf(&merged, "%s/merged", folder) < 0)
		return error_set(error, -ENOMEM, "out of memory");
	AUTO_FD int root = open(merged, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (root < 0)
		return error_set(error, -errno, "%s: %s", merged, strerror(errno));
	rc = rootfs_user(root, name, NULL, &user, error);
	if (rc < 0)
		return rc;
	json_object_set_new(process, "user", spec_user_json(&user));
	snprintf(home, sizeof(home), "HOME=%s", user.home);
	spec_set_env(json_object_get(process, "env"), home);
	return 0;
}

static int set_args(const char *const *args, json_t *process, struct error *error)
{
	json_t *list = json_array();

	json_object_set_new(process, "args", list);
	for (; args && *args; args++) {
		if (json_array_append_new(list, json_string(*args)) < 0)
			return error_set(error, -EINVAL, "Cmd: holds text that is not UTF-8");
	}
	return json_array_size(list) ? 0 : error_set(error, -EINVAL, "No exec command specified");
}

int exec_spec_write(const struct container_view *container, const struct exec_options *options,
		    const char *path, struct error *error)
{
	AUTO_JSON json_t *process = NULL;
	AUTO_FREE char *text = NULL;
	const char *slash = strrchr(path, '/');
	AUTO_FREE char *folder = strndup(path, (size_t)(slash - path));
	json_t *env;
	int rc = read_process(container->folder, &process, error);

	rc = rc < 0 ? rc : set_args(options->args, process, error);
	if (!rc && options->user && *options->user)
		rc = set_user(container->folder, options->user, process, error);
	if (rc < 0)
		return rc;
	json_object_set_new(process, "terminal", json_boolean(options->tty));
	spec_set_console(process, options->rows, options->columns);
	if (options->workdir && *options->workdir)
		json_object_set_new(process, "cwd", json_string(options->workdir));
	if (options->privileged)
		json_object_set_new(process, "capabilities",
				    spec_capabilities(capabilities_of_host()));
	env = json_object_get(process, "env");
	if (options->tty)
		spec_set_env(env, "TERM=xterm");
	for (const char *const *at = options->env; at && *at; at++)
		spec_set_env(env, *at);
	text = json_dumps(process, JSON_COMPACT);
	rc =
	    text && folder ? durable_replace(folder, slash + 1, text, strlen(text), 0600) : -ENOMEM;
	return rc < 0 ? error_set(error, rc, "%s: %s", path, strerror(-rc)) : 0;
}

void exec_spec_refusal(const char *words, const char *program, char *out, size_t size)
{
	static const char before[] = "OCI runtime exec failed: exec failed: unable to start "
				     "container process: ";

	if (crun_lacks_program(words))
		snprintf(out, size, "%sexec: \"%s\": executable file not found in $PATH: unknown",
			 before, program);
	else if (crun_may_not_execute(words) && !strstr(words, "ermission denied")) /* clients look for these words */
		snprintf(out, size, "%sexec: \"%s\": permission denied: unknown", before, program);
	else
		snprintf(out, size, "%s%.*s: unknown", before, (int)strcspn(words, "\n"), words);
}
