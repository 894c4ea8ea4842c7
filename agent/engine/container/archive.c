/* SPDX-License-Identifier: BSD-2-Clause */
/* docker cp, docker export: files of containers, out and in. */
#include <errno.h>
#include <string.h>

#include "agent/container/files/copy.h"
#include "agent/container/files/volumes.h"
#include "agent/engine/node/transfer.h"
#include "control/base/base64.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"

struct copying {
	struct local *local;
	struct container_root_place place;
	char *folder, *layers, *lower, *id, *path, *asked; /* owned */
	json_t *mounts;                                    /* of its record; a copy */
	bool keeps_kind, gives_to_user;
	char *stat;             /* base64; owned */
	const char *headers[3]; /* with it */
};

static void release(void *context)
{
	struct copying *copying = context;

	if (!copying)
		return;
	free(copying->folder);
	free(copying->layers);
	free(copying->lower);
	free(copying->id);
	free(copying->path);
	free(copying->asked);
	free(copying->stat);
	json_decref(copying->mounts);
	free(copying);
}

/* NULL: the request was answered. */
static struct copying *new_copying(struct local *local, struct api_request *request,
				   const char *path)
{
	const struct container *container = local_container(local, request);
	struct copying *copying;
	struct container_view view;

	if (!container)
		return NULL;
	if (!path || !*path) {
		api_reply_error(request, 400, "missing parameter 'path'");
		return NULL;
	}
	view = container_view(container);
	copying = calloc(1, sizeof(*copying));
	if (copying) {
		copying->local = local;
		copying->folder = strdup(view.folder);
		copying->layers = image_store_layers_folder(local->options.images);
		copying->lower = image_store_lower(local->options.images, &view.record->image);
		copying->id = strdup(view.record->id);
		copying->path = strdup(path);
		copying->mounts = json_deep_copy(view.record->mounts);
		copying->asked = strdup(api_request_param(request, "id"));
	}
	if (copying && copying->folder && copying->layers && copying->lower && copying->id &&
	    copying->path && copying->asked) {
		copying->place = (struct container_root_place){copying->folder, copying->layers,
							       copying->lower, false};
		return copying;
	}
	release(copying);
	api_reply_error(request, 500, "out of memory");
	return NULL;
}

static void refuse(void *context, struct api_request *request, int rc, const struct error *error)
{
	const struct copying *copying = context;

	if (rc == -ENOENT)
		api_reply_error(request, 404, "Could not find the file %s in container %s",
				copying->path, copying->asked);
	else
		local_reply_error(request, rc, error);
}

static void tell(struct local *local, const struct copying *copying, const char *action)
{
	const struct container *container = runtime_find(local->options.runtime, copying->id);

	if (container)
		local_container_happened(
		    local, container, action,
		    copying->place.bare ? NULL : (const char *[]){"path", copying->path, NULL});
}

/* After a reboot a share is not mounted yet, and a copy would land in the directory below it. */
static int open_root(const struct copying *copying, struct container_root *root,
		     struct error *error)
{
	const int rc = copying->place.bare
			   ? 0
			   : volumes_mount(copying->local->options.volumes, copying->mounts, error);

	return rc < 0 ? rc : container_root_open(&copying->place, root, error);
}

/* -- what a path is, and its content ---------------------------------------------------------- */

static int find(struct copying *copying, struct container_root *root, struct error *error)
{
	AUTO_JSON json_t *stat = NULL;
	AUTO_FREE char *text = NULL;
	int rc = open_root(copying, root, error);

	if (rc < 0)
		return rc == -ENOENT ? -EIO : rc; /* it is not the path that is missing */
	rc = copy_stat(root, copying->path, &stat, error);
	text = stat ? json_dumps(stat, JSON_COMPACT) : NULL;
	copying->stat = text ? base64_encode(text, strlen(text)) : NULL;
	return rc < 0 || copying->stat ? rc : error_set(error, -ENOMEM, "out of memory");
}

static int run_stat(void *context, int fd, const atomic_bool *cancel, struct error *error)
{
	struct container_root root = {.fd = -1};
	const int rc = find(context, &root, error);

	(void)fd;
	(void)cancel;
	if (root.fd >= 0)
		close(root.fd);
	return rc;
}

static int put(void *arg, const void *bytes, size_t size)
{
	return durable_write_all(*(int *)arg, bytes, size);
}

static int run_out(void *context, int fd, const atomic_bool *cancel, struct error *error)
{
	struct copying *copying = context;
	struct container_root root = {.fd = -1};
	int rc = find(copying, &root, error);

	if (!rc)
		rc = copy_out(&root, copying->path, &(struct tar_sink){put, &fd}, cancel, error);
	if (root.fd >= 0)
		close(root.fd);
	return rc;
}

static void add_stat(void *context, struct api_request *request)
{
	struct copying *copying = context;

	copying->headers[0] = "X-Docker-Container-Path-Stat";
	copying->headers[1] = copying->stat;
	api_request_set_headers(request, copying->headers);
}

static void reply_stat(void *context, struct local *local, struct api_request *request)
{
	(void)local;
	add_stat(context, request);
	api_reply_empty(request, 200);
}

static void begin_out(void *context, struct api_request *request)
{
	const struct copying *copying = context;

	tell(copying->local, copying, "archive-path");
	add_stat(context, request);
}

static void begin_export(void *context, struct api_request *request)
{
	const struct copying *copying = context;

	(void)request;
	tell(copying->local, copying, "export");
}

static const char *path_of(const struct api_request *request)
{
	return api_query_get(api_request_query(request), "path");
}

void local_container_stat(struct api_request *request, void *context)
{
	static const struct transfer_kind kind = {
	    .run = run_stat, .reply = reply_stat, .refuse = refuse, .release = release};
	struct copying *copying = new_copying(context, request, path_of(request));

	if (copying)
		transfer_send(context, request, &kind, copying);
}

void local_container_copy_out(struct api_request *request, void *context)
{
	static const struct transfer_kind kind = {.run = run_out,
						  .begin = begin_out,
						  .reply = reply_stat,
						  .refuse = refuse,
						  .release = release};
	struct copying *copying = new_copying(context, request, path_of(request));

	if (copying)
		transfer_send(context, request, &kind, copying);
}

void local_container_export(struct api_request *request, void *context)
{
	static const struct transfer_kind kind = {
	    .run = run_out, .begin = begin_export, .reply = reply_stat, .release = release};
	struct copying *copying = new_copying(context, request, "/.");

	if (!copying)
		return;
	copying->place.bare = true;
	transfer_send(context, request, &kind, copying);
}

/* -- into it ---------------------------------------------------------------------------------- */

static int run_in(void *context, int fd, const atomic_bool *cancel, struct error *error)
{
	const struct copying *copying = context;
	const struct copy_in wanted = {copying->path, copying->keeps_kind, copying->gives_to_user};
	struct container_root root;
	int rc = open_root(copying, &root, error);

	if (rc < 0)
		return rc == -ENOENT ? -EIO : rc;
	rc = copy_in(&root, fd, &wanted, cancel, error);
	close(root.fd);
	return rc;
}

static void reply_in(void *context, struct local *local, struct api_request *request)
{
	tell(local, context, "extract-to-dir");
	api_reply_empty(request, 200);
}

void local_container_copy_in(struct api_request *request, void *context)
{
	static const struct transfer_kind kind = {
	    .run = run_in, .reply = reply_in, .refuse = refuse, .release = release};
	const struct api_query *query = api_request_query(request);
	struct copying *copying = new_copying(context, request, path_of(request));

	if (!copying)
		return;
	copying->keeps_kind = api_query_bool(query, "noOverwriteDirNonDir", false);
	copying->gives_to_user = api_query_bool(query, "copyUIDGID", false);
	transfer_take(context, request, &kind, copying);
}
