/* SPDX-License-Identifier: BSD-2-Clause */
/* docker import: a tar of files that the client sends becomes an image. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/engine/image/change.h"
#include "agent/engine/image/upload.h"

struct wanted {
	struct reference name;
	struct tar_image image;
};

static int start(void *context, struct image_jobs *jobs, int fd,
		 const struct image_job_callbacks *callbacks, struct image_job **job)
{
	const struct wanted *wanted = context;

	return image_jobs_import(jobs, fd, &wanted->image, callbacks, job);
}

static void reply(void *context, struct local *local, struct api_request *request,
		  const struct image_job_result *result)
{
	AUTO_JSON json_t *image = NULL;

	(void)context;
	if (!image_store_inspect(local->options.images, result->digest.text, &image, NULL))
		local_image_happened(local, "import", image, NULL, NULL);
	api_reply_json(request, 200, json_pack("{s:s}", "status", result->digest.text));
}

static void release(void *context)
{
	struct wanted *wanted = context;

	json_decref(wanted->image.run);
	free(wanted);
}

static int read_name(const struct api_query *query, struct wanted *wanted, struct error *error)
{
	const char *repository = api_query_get(query, "repo"), *tag = api_query_get(query, "tag");
	char text[IMAGE_REFERENCE_MAX + 2];

	if (!repository || !*repository)
		return 0;
	tag = tag ? tag : "";
	if ((size_t)snprintf(text, sizeof(text), "%s%s%s", repository, *tag ? ":" : "", tag) >=
	    sizeof(text))
		return error_set(error, -EINVAL, "invalid reference format");
	if (reference_parse(text, &wanted->name, error) < 0)
		return -EINVAL;
	if (wanted->name.digest.text[0])
		return error_set(error, -EINVAL, "cannot import digest reference");
	wanted->image.name = &wanted->name;
	return 0;
}

static int read_query(const struct api_query *query, struct wanted *wanted, struct error *error)
{
	const char *platform = api_query_get(query, "platform"), *line;
	const char *comment = api_query_get(query, "message");
	int rc = read_name(query, wanted, error);

	wanted->image.run = json_object();
	wanted->image.comment = comment && *comment ? comment : "Imported from -";
	if (!rc && platform && *platform)
		rc = platform_parse(platform, &wanted->image.platform, error);
	for (size_t i = 0; !rc && (line = api_query_get_nth(query, "changes", i)); i++) {
		struct error problem = {0};
		if (image_change_apply(wanted->image.run, line, &problem) < 0)
			rc = error_set(error, problem.code, "%s", problem.message);
	}
	return rc;
}

void local_image_import(struct api_request *request, struct local *local)
{
	static const struct image_upload_kind kind = {start, reply, release};
	const struct api_query *query = api_request_query(request);
	struct wanted *wanted = calloc(1, sizeof(*wanted));
	struct error error;

	if (!wanted) {
		api_reply_error(request, 500, "out of memory");
	} else if (strcmp(api_query_get(query, "fromSrc"), "-") != 0) {
		api_reply_error(
		    request, 501,
		    "image import from a URL: not implemented by Fairlead yet; fetch the "
		    "file, and import that");
		release(wanted);
	} else if (read_query(query, wanted, &error) < 0) {
		api_reply_error(request, 400, "%s", error.message);
		release(wanted);
	} else {
		image_upload_start(local, request, &kind, wanted);
	}
}
