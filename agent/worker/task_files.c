/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/task_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/rooted.h"

#define SECRETS_PLACE "/run/secrets/"

enum { MODE_DEFAULT = 0444 };

/* What is being made, and its mounts so far. */
struct making {
	const struct task_files_input *input;
	const char *folder; /* the task's */
	struct text_pool *texts;
	struct container_mount *mounts;
	unsigned int count;
	struct error *error;
};

/* Numbers alone, as Swarm has them. */
static int read_owner(const char *text, uid_t *out)
{
	unsigned long number;
	char *end;

	if (!text || !*text) {
		*out = 0;
		return 0;
	}
	errno = 0;
	number = strtoul(text, &end, 10);
	if (*end || errno || number >= UINT_MAX || *text == '-')
		return -EINVAL;
	*out = (uid_t)number;
	return 0;
}

static int check_owner(const Fl__FileTarget *target, struct error *error)
{
	uid_t id;

	if (!target || (!read_owner(target->uid, &id) && !read_owner(target->gid, &id)))
		return 0;
	return error_set(error, -EINVAL,
			 "%.100s: uid and gid must be numbers, not '%.40s' and '%.40s'",
			 target->name ?: "", target->uid ?: "", target->gid ?: "");
}

int task_files_check(const Fl__ContainerSpec *spec, struct error *error)
{
	int rc = 0;

	for (size_t i = 0; !rc && i < spec->n_secrets; i++)
		rc = check_owner(spec->secrets[i]->file, error);
	for (size_t i = 0; !rc && i < spec->n_configs; i++)
		rc = check_owner(spec->configs[i]->file, error);
	return rc;
}

static int write_file(const char *path, const ProtobufCBinaryData *data,
		      const Fl__FileTarget *target)
{
	const mode_t mode = target->has_mode ? target->mode & 07777 : MODE_DEFAULT;
	uid_t uid, gid;

	if (read_owner(target->uid, &uid) < 0 || read_owner(target->gid, &gid) < 0)
		return -EINVAL;
	AUTO_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	if (data->len) {
		const int rc = durable_write_all(fd, data->data, data->len);
		if (rc < 0)
			return rc;
	}
	return fchown(fd, uid, gid) < 0 || fchmod(fd, mode) < 0 ? -errno : 0;
}

static int add_file(struct making *at, const Fl__FileTarget *target, const char *place,
		    const char *name, const ProtobufCBinaryData *data)
{
	const char *path = text_pool_print(at->texts, "%s/%u", at->folder, at->count);
	const char *file = target && target->name && *target->name ? target->name : name;
	const Fl__FileTarget none = FL__FILE_TARGET__INIT;
	const int rc = write_file(path, data, target ? target : &none);

	if (rc < 0)
		return error_set(at->error, rc, "%s: cannot give it to the task: %s", name,
				 strerror(-rc));
	at->mounts[at->count++] = (struct container_mount){
	    .type = MOUNT_BIND,
	    .source = path,
	    .target = *file == '/' ? file : text_pool_print(at->texts, "%s%s", place, file),
	    .read_only = true,
	    .own = true};
	return 0;
}

/* One that is a template. */
static int expand(struct making *at, ProtobufCBinaryData *data)
{
	const struct template_files files = {at->input->secrets, at->input->configs};
	const char *text = text_pool_print(at->texts, "%.*s", (int)data->len, (char *)data->data);
	struct template_context context = at->input->context;
	int rc;

	context.files = &files;
	rc = template_expand(&context, text, at->texts, &text, at->error);
	if (!rc)
		*data = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
	return rc;
}

static int add_secret(struct making *at, const Fl__SecretReference *reference)
{
	const Fl__Secret *secret = message_files_find(at->input->secrets, reference->secret_id);
	const char *name = reference->secret_name ? reference->secret_name : "";
	ProtobufCBinaryData data;

	if (!secret || !secret->spec)
		return error_set(at->error, -ENOENT, "secret reference %.100s not found", name);
	data = secret->spec->data;
	if (secret->spec->templating && expand(at, &data) < 0)
		return -EINVAL;
	return add_file(at, reference->file, SECRETS_PLACE, name, &data);
}

static int add_config(struct making *at, const Fl__ConfigReference *reference)
{
	const Fl__Config *config = message_files_find(at->input->configs, reference->config_id);
	const char *name = reference->config_name ? reference->config_name : "";
	ProtobufCBinaryData data;

	if (reference->runtime && !reference->file)
		return 0; /* for the runtime, not for a file */
	if (!config || !config->spec)
		return error_set(at->error, -ENOENT, "config reference %.100s not found", name);
	data = config->spec->data;
	if (config->spec->templating && expand(at, &data) < 0)
		return -EINVAL;
	return add_file(at, reference->file, "/", name, &data);
}

static int make(struct making *at, const Fl__ContainerSpec *spec)
{
	int rc = durable_make_private(at->folder);

	if (rc < 0)
		return error_set(at->error, rc, "%s: %s", at->folder, strerror(-rc));
	for (size_t i = 0; !rc && i < spec->n_secrets; i++)
		rc = add_secret(at, spec->secrets[i]);
	for (size_t i = 0; !rc && i < spec->n_configs; i++)
		rc = add_config(at, spec->configs[i]);
	return rc;
}

int task_files_make(const char *folder, const struct task_files_input *input,
		    struct text_pool *texts, const struct container_mount **mounts,
		    unsigned int *count, struct error *error)
{
	const Fl__Task *task = input->context.task;
	const Fl__ContainerSpec *spec = task->spec->container_spec;
	const size_t wanted = spec->n_secrets + spec->n_configs;
	struct making at = {.input = input, .texts = texts, .error = error};
	int rc = 0;

	if (wanted > CONTAINER_MOUNTS_MAX)
		return error_set(error, -EINVAL, "more than %d secrets and configs",
				 CONTAINER_MOUNTS_MAX);
	if (wanted) {
		at.mounts = text_pool_take(texts, wanted * sizeof(*at.mounts));
		at.folder = text_pool_print(texts, "%s/%s", folder, task->id);
		rc = texts->failed ? error_set(error, -ENOMEM, "out of memory") : make(&at, spec);
	}
	if (rc < 0) {
		task_files_remove(folder, task->id);
		return rc;
	}
	*mounts = at.mounts;
	*count = at.count;
	return 0;
}

int task_files_remove(const char *folder, const char *task_id)
{
	AUTO_FD int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? -errno : tree_delete(fd, task_id);
}
