/* SPDX-License-Identifier: BSD-2-Clause */
/* docker pull: progress as lines of JSON, once there is some; an error before is a plain one. */
#include <errno.h>
#include <string.h>

#include "agent/image/registry/auth.h"
#include "control/api/stream.h"
#include "control/api/upload.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

struct pull {
	struct local *local;
	struct api_request *request; /* NULL: the stream has taken its place */
	struct api_stream *stream;
	struct image_job *job;
	struct reference reference;
	struct registry_auth auth;
};

/* Progress that the client does not take is left out. */
static int say(const struct pull *pull, json_t *line)
{
	const int rc = api_stream_json(pull->stream, line);

	json_decref(line);
	return rc;
}

static void gone(void *argument)
{
	const struct pull *pull = argument;

	image_job_cancel(pull->job);
}

static void start_stream(struct pull *pull)
{
	static const struct api_stream_events events = {.on_gone = gone};
	const char *version =
	    pull->reference.tag[0] ? pull->reference.tag : pull->reference.digest.text;

	pull->stream = api_stream_start(pull->request, 200, "application/json", &events, pull);
	pull->request = NULL;
	if (pull->stream && *version)
		say(pull, json_pack("{s:o, s:s}", "status",
				    json_sprintf("Pulling from %s", pull->reference.path), "id",
				    version));
	else if (!pull->stream)
		image_job_cancel(pull->job);
}

static void progress(void *arg, const struct image_event *event)
{
	struct pull *pull = arg;
	json_t *detail;

	if (pull->request)
		start_stream(pull);
	if (!pull->stream)
		return;
	detail = event->total ? json_pack("{s:I, s:I}", "current", (json_int_t)event->current,
					  "total", (json_int_t)event->total)
			      : json_object();
	say(pull, json_pack("{s:s, s:o, s:s*}", "status", event->status, "progressDetail", detail,
			    "id", event->id[0] ? event->id : NULL));
}

/* An image that is for one platform alone is taken, whatever was asked for. */
static void warn_of_platform(const struct pull *pull, const char *name, const json_t *image)
{
	const struct platform *wanted = &pull->auth.options.platform;
	const struct platform found = platform_of_image(image);
	char has[PLATFORM_TEXT], asked[PLATFORM_TEXT];

	if (!image || !wanted->os[0] || platform_fit(&found, wanted))
		return;
	platform_text(&found, has);
	platform_text(wanted, asked);
	say(pull,
	    json_pack("{s:o}", "status",
		      json_sprintf("WARNING: image with reference %s was found but its platform "
				   "(%s) does not match the specified platform (%s)",
				   name, has, asked)));
}

static int finish_well(const struct pull *pull, const struct image_job_result *result)
{
	const char *how = result->fresh ? "Downloaded newer image for" : "Image is up to date for";
	char name[REFERENCE_TEXT], repository[REFERENCE_TEXT];
	AUTO_JSON json_t *image = NULL;

	reference_familiar(&pull->reference, name);
	reference_familiar_name(&pull->reference, repository);
	image_store_inspect(pull->local->options.images, name, &image, NULL);
	local_image_happened(pull->local, "pull", image, name, repository);
	if (pull->reference.tag[0] || pull->reference.digest.text[0])
		say(pull,
		    json_pack("{s:o}", "status", json_sprintf("Digest: %s", result->digest.text)));
	warn_of_platform(pull, name, image);
	return say(pull, json_pack("{s:o}", "status", json_sprintf("Status: %s %s", how, name)));
}

static int finish_badly(const struct pull *pull, const struct image_job_result *result)
{
	return say(pull, json_pack("{s:{s:o}, s:o}", "errorDetail", "message",
				   local_text(result->error.message), "error",
				   local_text(result->error.message)));
}

static void done(void *arg, const struct image_job_result *result)
{
	struct pull *pull = arg;

	if (pull->request && !result->rc)
		start_stream(pull);
	if (pull->request) {
		api_reply_error(pull->request,
				result->rc == -EACCES ? 404 : local_status(result->rc), "%s",
				result->error.message);
	} else if (pull->stream) {
		/* How it ended must be seen: a cut connection is an error too. */
		const int rc =
		    result->rc < 0 ? finish_badly(pull, result) : finish_well(pull, result);
		api_stream_end(pull->stream, rc < 0);
	}
	registry_auth_clear(&pull->auth);
	local_release(pull->local);
	free(pull);
}

static bool ends_with_tag(const char *text)
{
	const char *slash = strrchr(text, '/');

	return strchr(slash ? slash : text, ':') != NULL;
}

/* "web" and "1", or "web" and "sha256:...", or "web" for all of its tags. False: it was answered.
 */
static bool read_reference(struct api_request *request, struct reference *out)
{
	const struct api_query *query = api_request_query(request);
	const char *name = api_query_get(query, "fromImage"), *tag = api_query_get(query, "tag");
	char text[IMAGE_REFERENCE_MAX + 2];
	struct error error;
	int rc;

	name = name ? name : "";
	if ((size_t)snprintf(text, sizeof(text), "%s%s%s", name,
			     !tag || !*tag      ? ""
			     : strchr(tag, ':') ? "@"
						: ":",
			     tag ? tag : "") >= sizeof(text)) {
		api_reply_error(request, 400, "invalid reference format");
		return false;
	}
	rc = reference_parse(text, out, &error);
	if (rc < 0)
		local_reply_error(request, rc, &error);
	/* What the parser puts in was not said. */
	else if (!strcmp(out->tag, "latest") && !ends_with_tag(text))
		out->tag[0] = '\0';
	return rc == 0;
}

/* False: it was answered. */
static bool read_platform(struct api_request *request, struct platform *out)
{
	const char *text = api_query_get(api_request_query(request), "platform");
	struct error error;

	*out = (struct platform){0};
	if (!text || !*text || !platform_parse(text, out, &error))
		return true;
	api_reply_error(request, 400, "%s", error.message);
	return false;
}

/* A pull has no body: what comes is nobody's. */
static void ignore_data(void *argument, const void *bytes, size_t size)
{
	(void)argument, (void)bytes, (void)size;
}

static void ignore_end(void *argument)
{
	(void)argument;
}

static void pull_image(struct api_request *request, struct local *local)
{
	static const struct api_upload_events events = {ignore_data, ignore_end};
	struct reference reference;
	struct platform platform;
	struct pull *pull;
	int rc;

	if (!read_reference(request, &reference) || !read_platform(request, &platform))
		return;
	pull = calloc(1, sizeof(*pull));
	if (!pull) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	pull->local = local;
	pull->request = request;
	pull->reference = reference;
	registry_auth_read(&pull->auth, local->options.registry,
			   api_request_header(request, "X-Registry-Auth"));
	pull->auth.options.platform = platform;
	rc = image_jobs_pull(
	    local->options.jobs, &pull->reference, &pull->auth.options,
	    &(struct image_job_callbacks){.progress = progress, .done = done, .arg = pull},
	    &pull->job);
	if (rc < 0) {
		registry_auth_clear(&pull->auth);
		free(pull);
		api_reply_error(request, 500, "%s",
				rc == -EAGAIN ? "too many images are being pulled" : strerror(-rc));
		return;
	}
	local_hold(local);
	api_request_on_gone(request, gone, pull);
	api_upload_start(request, &events, NULL);
}

void local_image_create(struct api_request *request, void *context)
{
	const char *source = api_query_get(api_request_query(request), "fromSrc");

	if (source && *source)
		local_image_import(request, context);
	else
		pull_image(request, context);
}
