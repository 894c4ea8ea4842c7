/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What is asked of a registry while a client waits: an image's digest (each `docker service create`
 * wants it, and goes on without), and whether a password is good.
 *
 * A name that nobody resolves, or a registry that hangs, would hold a thread for many seconds. So
 * each question has a thread of its own and a timer; after that the client has its answer, and the
 * thread ends when it can. Who has answered at all is given more time: a token, a manifest and a
 * config from the other side of the world take some.
 */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "agent/image/registry/auth.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"
#include "lbtables/array.h"

enum {
	DIGEST_MS_MAX = 1000,
	LOGIN_MS_MAX = 15000,
	MORE_MS = 5000,
	ASKING_MAX = 64,
	PAUSE_S_MAX = 1
};

struct ask {
	struct loop_item item;
	uv_timer_t timer;
	struct local *local;
	struct api_request *request;
	atomic_uint *asking;

	struct reference reference;
	struct registry_auth auth;
	atomic_bool cancel, answered;
	bool late;
	void (*question)(struct ask *ask);
	int rc;
	struct error error;
	json_t *reply;

	pthread_mutex_t lock; /* of the two below */
	bool abandoned, over;
	atomic_uint owners; /* the loop and the thread */
};

static void release(struct ask *ask)
{
	if (atomic_fetch_sub(&ask->owners, 1) > 1)
		return;
	if (atomic_fetch_sub(ask->asking, 1) == 1)
		free(ask->asking);
	registry_auth_clear(&ask->auth);
	pthread_mutex_destroy(&ask->lock);
	json_decref(ask->reply);
	free(ask);
}

static void *run(void *argument)
{
	struct ask *ask = argument;

	ask->question(ask);
	pthread_mutex_lock(&ask->lock);
	ask->over = true;
	if (!ask->abandoned)
		loop_queue_push(&ask->local->queue, &ask->item);
	pthread_mutex_unlock(&ask->lock);
	release(ask);
	return NULL;
}

static void timer_closed(uv_handle_t *handle)
{
	release(handle->data);
}

static void answer(struct loop_item *item)
{
	struct ask *ask = (struct ask *)item;

	if (ask->rc < 0)
		api_reply_error(ask->request, ask->rc == -EACCES ? 401 : local_status(ask->rc),
				"%s", ask->error.message);
	else
		api_reply_json(ask->request, 200, json_incref(ask->reply));
	uv_close((uv_handle_t *)&ask->timer, timer_closed);
}

/* False: its answer is on its way already. */
static bool abandon(struct ask *ask)
{
	bool over;

	pthread_mutex_lock(&ask->lock);
	over = ask->over;
	ask->abandoned = !over;
	pthread_mutex_unlock(&ask->lock);
	ask->cancel = true;
	return !over;
}

static void too_late(uv_timer_t *timer)
{
	struct ask *ask = timer->data;

	if (ask->answered && !ask->late) {
		ask->late = true;
		uv_timer_start(timer, too_late, MORE_MS, 0);
		return;
	}
	if (!abandon(ask))
		return;
	api_reply_error(ask->request, 500, "Get \"https://%s/v2/\": no answer in time",
			ask->reference.domain);
	uv_close((uv_handle_t *)timer, timer_closed);
}

static void gone(void *argument)
{
	struct ask *ask = argument;

	if (!abandon(ask))
		loop_queue_remove(&ask->local->queue, &ask->item);
	api_reply_empty(ask->request, 500);
	uv_close((uv_handle_t *)&ask->timer, timer_closed);
}

/* Takes what *like holds, in any case. */
static void start(const struct ask *like, uint64_t timeout_ms)
{
	struct ask *ask = malloc(sizeof(*ask));
	pthread_t thread;
	int rc;

	if (!ask) {
		struct registry_auth auth = like->auth;
		registry_auth_clear(&auth);
		api_reply_error(like->request, 500, "out of memory");
		return;
	}
	*ask = *like;
	ask->item.run = answer;
	ask->owners = 2;
	ask->asking = like->local->asking;
	ask->auth.options.answered = &ask->answered;
	ask->auth.options.pause_s_max = PAUSE_S_MAX;
	pthread_mutex_init(&ask->lock, NULL);
	uv_timer_init(ask->local->options.loop, &ask->timer);
	ask->timer.data = ask;
	rc = atomic_fetch_add(ask->asking, 1) > ASKING_MAX
		 ? EAGAIN
		 : pthread_create(&thread, NULL, run, ask);
	if (rc) {
		api_reply_error(ask->request, 500, "too many registries are being asked");
		uv_close((uv_handle_t *)&ask->timer, timer_closed);
		release(ask);
		return;
	}
	pthread_detach(thread);
	uv_timer_start(&ask->timer, too_late, timeout_ms, 0);
	api_request_on_gone(ask->request, gone, ask);
}

/* -- GET /distribution/{name}/json ------------------------------------------------------------ */
struct buffer {
	char *bytes;
	size_t length;
};

static int keep(void *arg, const void *bytes, size_t length, struct error *error)
{
	struct buffer *buffer = arg;

	if (length > IMAGE_CONFIG_MAX - buffer->length)
		return error_set(error, -EFBIG, "config: is too large");
	return array_add_bytes(&buffer->bytes, &buffer->length, bytes, length) ? 0 : error_set(error, -ENOMEM, "out of memory");
}

/* {"architecture","os"} of an image's config, or of an index's entry; NULL: it says none. */
static json_t *platform_of(const json_t *json)
{
	const char *architecture = json_text(json, "architecture"), *os = json_text(json, "os");

	return architecture && os && strcmp(os, "unknown") != 0
		   ? json_pack("{s:s, s:s, s:s*}", "architecture", architecture, "os", os,
			       "variant", json_text(json, "variant"))
		   : NULL;
}

static void add_platform(json_t *platforms, const json_t *json)
{
	json_t *platform = platform_of(json);

	if (platform)
		json_array_append_new(platforms, platform);
}

static json_t *platforms_of(struct registry *registry, const json_t *manifest)
{
	const json_t *list = json_object_get(manifest, "manifests"), *entry;
	json_t *platforms = json_array();
	struct buffer buffer = {0};
	struct digest config;
	size_t i;

	json_array_foreach (list, i, entry)
		add_platform(platforms, json_object_get(entry, "platform"));
	if (!list &&
	    digest_parse(json_text(json_object_get(manifest, "config"), "digest"), &config) &&
	    !registry_blob(registry, &config, keep, NULL, &buffer, NULL)) {
		AUTO_JSON json_t *json = json_loadb(buffer.bytes, buffer.length, 0, NULL);
		add_platform(platforms, json);
	}
	free(buffer.bytes);
	return platforms;
}

static void ask_digest(struct ask *ask)
{
	const struct reference *reference = &ask->reference;
	AUTO_FREE char *bytes = NULL;
	AUTO_JSON json_t *manifest = NULL;
	struct registry *registry;
	struct digest digest;
	const char *type;
	size_t length;

	ask->rc =
	    registry_open(reference, &ask->auth.options, &ask->cancel, &registry, &ask->error);
	if (ask->rc < 0)
		return;
	ask->rc = registry_manifest(
	    registry, reference->digest.text[0] ? reference->digest.text : reference->tag, &bytes,
	    &length, &digest, &ask->error);
	if (!ask->rc) {
		manifest = json_loadb(bytes, length, 0, NULL);
		type = json_text(manifest, "mediaType");
		type = type                                     ? type
		       : json_object_get(manifest, "manifests") ? MEDIA_OCI_INDEX
								: MEDIA_OCI_MANIFEST;
		ask->reply = json_pack("{s:{s:s, s:s, s:I}, s:o}", "Descriptor", "mediaType", type,
				       "digest", digest.text, "size", (json_int_t)length,
				       "Platforms", platforms_of(registry, manifest));
	}
	registry_close(registry);
}

/* What was loaded from an archive and has no registry in its name is on no registry, as far as
 * anybody knows: services of it are made at once. */
static bool is_loaded(const struct local *local, const char *name,
		      const struct reference *reference)
{
	AUTO_JSON json_t *image = NULL;

	if (!local->options.images) /* --no-containers */
		return false;
	return !strcmp(reference->domain, "docker.io") &&
	       !image_store_inspect(local->options.images, name, &image, NULL) &&
	       !json_array_size(json_object_get(image, "RepoDigests"));
}

void local_distribution(struct api_request *request, void *context)
{
	const char *name = api_request_param(request, "name");
	struct ask ask = {.local = context, .request = request, .question = ask_digest};
	struct error error;
	const int rc = reference_parse(name, &ask.reference, &error);

	if (rc < 0) {
		local_reply_error(request, rc, &error);
	} else if (is_loaded(context, name, &ask.reference)) {
		api_reply_error(request, 404, "manifest unknown: %s was loaded from an archive",
				name);
	} else {
		registry_auth_read(&ask.auth, ask.local->options.registry,
				   api_request_header(request, "X-Registry-Auth"));
		start(&ask, DIGEST_MS_MAX);
	}
}

/* -- POST /auth ------------------------------------------------------------------------------- */
static void ask_login(struct ask *ask)
{
	struct registry *registry;

	ask->rc = registry_open(&ask->reference, &ask->auth.options, &ask->cancel, &registry,
				&ask->error);
	if (ask->rc < 0)
		return;
	ask->rc = registry_login(registry, &ask->error);
	if (!ask->rc)
		ask->reply =
		    json_pack("{s:s, s:s}", "IdentityToken", "", "Status", "Login Succeeded");
	registry_close(registry);
}

/* "https://index.docker.io/v1/", "127.0.0.1:5000" or nothing to the name of a registry. */
static void take_domain(const char *address, char *out, size_t size)
{
	const char *scheme = address ? strstr(address, "://") : NULL;
	const char *host = scheme ? scheme + 3 : address;

	if (!host || !*host || !strncmp(host, "index.docker.io", 15))
		host = "docker.io";
	snprintf(out, size, "%.*s", (int)strcspn(host, "/"), host);
}

void local_auth(struct api_request *request, void *context)
{
	struct ask ask = {.local = context, .request = request, .question = ask_login};
	AUTO_JSON json_t *json = NULL;
	struct error problem;

	if (api_request_json(request, &json, &problem) < 0) {
		api_reply_problem(request, &problem);
		return;
	}
	take_domain(json_text(json, "serveraddress"), ask.reference.domain,
		    sizeof(ask.reference.domain));
	registry_auth_take(&ask.auth, ask.local->options.registry, json);
	start(&ask, LOGIN_MS_MAX);
}
