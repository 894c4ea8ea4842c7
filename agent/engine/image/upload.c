/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/image/upload.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/engine/node/body_pipe.h"

struct upload {
	struct body_pipe body; /* towards the job */
	struct local *local;
	struct api_request *request; /* NULL: answered */
	struct image_job *job;       /* NULL: over */
	const struct image_upload_kind *kind;
	void *context;
	bool closed;
};

static void free_if_over(struct upload *upload)
{
	if (!upload->closed || upload->job || upload->request)
		return;
	if (upload->kind->release)
		upload->kind->release(upload->context);
	local_release(upload->local);
	free(upload);
}

static void body_closed(void *arg)
{
	struct upload *upload = arg;

	upload->closed = true;
	free_if_over(upload);
}

static void cancel(void *arg)
{
	const struct upload *upload = arg;

	if (upload->job)
		image_job_cancel(upload->job);
}

static void gone(void *argument)
{
	struct upload *upload = argument;

	cancel(upload);
	body_pipe_close(&upload->body);
}

static void done(void *arg, const struct image_job_result *result)
{
	struct upload *upload = arg;

	upload->job = NULL;
	body_pipe_close(&upload->body);
	if (result->rc < 0)
		api_reply_error(upload->request, 500, "%s", result->error.message);
	else
		upload->kind->reply(upload->context, upload->local, upload->request, result);
	upload->request = NULL;
	free_if_over(upload);
}

void image_upload_start(struct local *local, struct api_request *request,
			const struct image_upload_kind *kind, void *context)
{
	struct upload *upload = calloc(1, sizeof(*upload));
	int fd = upload ? body_pipe_open(&upload->body, local->options.loop) : -ENOMEM;
	int rc;

	if (fd < 0) {
		free(upload);
		if (kind->release)
			kind->release(context);
		api_reply_error(request, 500, "%s", strerror(-fd));
		return;
	}
	local_hold(local);
	upload->body.lost = cancel;
	upload->body.closed = body_closed;
	upload->body.arg = upload;
	upload->local = local;
	upload->request = request;
	upload->kind = kind;
	upload->context = context;
	rc = kind->start(context, local->options.jobs, fd,
			 &(struct image_job_callbacks){.done = done, .arg = upload}, &upload->job);
	if (rc < 0) {
		close(fd);
		upload->request = NULL;
		body_pipe_close(&upload->body);
		api_reply_error(request, 500, "%s", strerror(-rc));
		return;
	}
	api_request_on_gone(request, gone, upload);
	body_pipe_start(&upload->body, request);
}
