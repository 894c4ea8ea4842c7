/* SPDX-License-Identifier: BSD-2-Clause */
/* docker save. */
#include "agent/image/save.h"

#include <errno.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/transfer.h"

struct saving {
	struct local *local;
	unsigned int count;
	char *names[]; /* owned */
};

static int put(void *arg, const void *bytes, size_t size)
{
	return durable_write_all(*(int *)arg, bytes, size);
}

static int run(void *context, int fd, const atomic_bool *cancel, struct error *error)
{
	const struct saving *saving = context;

	return image_save(saving->local->options.images, (const char *const *)saving->names,
			  saving->count, &(struct tar_sink){put, &fd}, cancel, error);
}

/* The thread has looked for them already: an event is for what is there. */
static void begin(void *context, struct api_request *request)
{
	const struct saving *saving = context;
	struct local *local = saving->local;

	(void)request;
	for (unsigned int i = 0; i < saving->count; i++) {
		AUTO_JSON json_t *image = NULL;
		if (!image_store_inspect(local->options.images, saving->names[i], &image, NULL))
			local_image_happened(local, "save", image, NULL, NULL);
	}
}

static void reply(void *context, struct local *local, struct api_request *request)
{
	(void)context;
	(void)local;
	api_reply_empty(request, 200);
}

static void release(void *context)
{
	struct saving *saving = context;

	while (saving->count)
		free(saving->names[--saving->count]);
	free(saving);
}

static void start(struct local *local, struct api_request *request, const char *const *names,
		  unsigned int count)
{
	static const struct transfer_kind kind = {
	    .run = run, .begin = begin, .reply = reply, .release = release};
	struct saving *saving = calloc(1, sizeof(*saving) + count * sizeof(char *));

	for (unsigned int i = 0; saving && i < count; i++) {
		saving->names[i] = strdup(names[i]);
		saving->count += saving->names[i] != NULL;
		if (!saving->names[i]) {
			release(saving);
			saving = NULL;
		}
	}
	if (!saving) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	saving->local = local;
	transfer_send(local, request, &kind, saving);
}

/* An image is for one platform here, so that another is missing. False: it was answered. */
static bool has_platform(struct local *local, struct api_request *request, const char *name)
{
	AUTO_JSON json_t *image = NULL;

	return image_store_inspect(local->options.images, name, &image, NULL) ||
	       local_platform_fits(request, "platform", 48, image);
}

void local_image_save(struct api_request *request, void *context)
{
	const char *name = api_request_param(request, "name");

	if (has_platform(context, request, name))
		start(context, request, &name, 1);
}

void local_images_save(struct api_request *request, void *context)
{
	enum { NAMES_MAX = 1024 };
	const struct api_query *query = api_request_query(request);
	const char *names[NAMES_MAX], *name;
	unsigned int count = 0;

	while (count < NAMES_MAX && (name = api_query_get_nth(query, "names", count))) {
		if (!has_platform(context, request, name))
			return;
		names[count++] = name;
	}
	if (count == NAMES_MAX)
		api_reply_error(request, 400, "more than %d images at once", NAMES_MAX - 1);
	else
		start(context, request, names, count);
}
