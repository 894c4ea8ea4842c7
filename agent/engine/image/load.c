/* SPDX-License-Identifier: BSD-2-Clause */
/* docker load. */
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/image/upload.h"

static int start(void *context, struct image_jobs *jobs, int fd,
		 const struct image_job_callbacks *callbacks, struct image_job **job)
{
	const struct platform *platform = context;

	return image_jobs_load(jobs, fd, platform->os[0] ? platform : NULL, callbacks, job);
}

/* {"stream":"Loaded image: web:1\n"} for each, as a stream of JSON. */
static void reply_loaded(struct api_request *request, const json_t *loaded)
{
	AUTO_FREE char *text = NULL;
	const json_t *line;
	size_t i, length;
	FILE *out = open_memstream(&text, &length);

	json_array_foreach (loaded, i, line) {
		json_t *shown =
		    json_pack("{s:o}", "stream", json_sprintf("%s\n", json_string_value(line)));
		if (out) {
			json_dumpf(shown, out, JSON_COMPACT);
			fputs("\r\n", out);
		}
		json_decref(shown);
	}
	if (!out || fclose(out))
		api_reply_error(request, 500, "out of memory");
	else
		api_reply_bytes(request, 200, "application/json", text, length);
}

/* "Loaded image: web:1", "Loaded image ID: sha256:...". */
static void tell_loaded(const struct local *local, const json_t *loaded)
{
	const json_t *line;
	size_t i;

	json_array_foreach (loaded, i, line) {
		const char *text = json_string_value(line), *name = strstr(text, ": ");
		AUTO_JSON json_t *image = NULL;
		if (name && !image_store_inspect(local->options.images, name + 2, &image, NULL))
			local_image_happened(local, "load", image, NULL, NULL);
	}
}

static void reply(void *context, struct local *local, struct api_request *request,
		  const struct image_job_result *result)
{
	(void)context;
	tell_loaded(local, result->loaded);
	reply_loaded(request, result->loaded);
}

/* False: it was answered. */
static bool read_platform(struct api_request *request, struct platform *out)
{
	const struct api_query *query = api_request_query(request);
	const char *text =
	    api_request_speaks(request, 48) ? api_query_get(query, "platform") : NULL;

	if (!text || !*text)
		return true;
	if (!api_query_get_nth(query, "platform", 1))
		return local_platform_read(request, text, out);
	api_reply_error(request, 400, "images are loaded for one platform at a time");
	return false;
}

void local_image_load(struct api_request *request, void *context)
{
	static const struct image_upload_kind kind = {start, reply, free};
	struct platform *platform = calloc(1, sizeof(*platform));

	if (platform && read_platform(request, platform)) {
		image_upload_start(context, request, &kind, platform);
		return;
	}
	if (!platform)
		api_reply_error(request, 500, "out of memory");
	free(platform);
}
