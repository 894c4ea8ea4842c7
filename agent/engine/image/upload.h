/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_IMAGE_UPLOAD_H
#define FL_AGENT_ENGINE_IMAGE_UPLOAD_H
/*
 * Images that a client sends: the request's body goes through a pipe to the job that reads it. What
 * the job does not take in time holds the client back. For routes with API_ROUTE_UPLOAD.
 */
#include "agent/engine/node/internal.h"

struct image_upload_kind {
	/* Takes fd over if it returns 0. */
	int (*start)(void *context, struct image_jobs *jobs, int fd,
		     const struct image_job_callbacks *callbacks, struct image_job **job);
	/* Answers when it went well. */
	void (*reply)(void *context, struct local *local, struct api_request *request,
		      const struct image_job_result *result);
	void (*release)(void *context); /* at the end, in any case; may be NULL */
};

void image_upload_start(struct local *local, struct api_request *request,
			const struct image_upload_kind *kind, void *context);
#endif
