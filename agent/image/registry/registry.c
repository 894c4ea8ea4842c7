/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/image/registry/registry.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "agent/image/registry/insecure.h"
#include "agent/image/registry/internal.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"

static const char accept_manifests[] = "Accept: " MEDIA_OCI_INDEX ", " MEDIA_OCI_MANIFEST
				       ", " MEDIA_DOCKER_LIST ", " MEDIA_DOCKER_MANIFEST;

/* curl_global_init is not for many threads at once. */
static pthread_once_t curl_once = PTHREAD_ONCE_INIT;

static void curl_begin(void)
{
	curl_global_init(CURL_GLOBAL_DEFAULT);
}

/* Docker's own registry answers under another name than images of it have. */
static const char *host_of(const struct reference *reference)
{
	return strcmp(reference->domain, "docker.io") ? reference->domain : "registry-1.docker.io";
}

/* HTTPS; who need not prove who he is may speak plain HTTP, if he does not take that. */
static int find_base(struct registry *registry)
{
	const char *host = host_of(&registry->reference);

	if (asprintf(&registry->base, "https://%s", host) < 0) {
		registry->base = NULL;
		return -ENOMEM;
	}
	if (registry->insecure && !registry_takes_tls(registry, registry->base))
		sprintf(registry->base, "http://%s", host);
	return 0;
}

int registry_open(const struct reference *reference, const struct registry_options *options,
		  const atomic_bool *cancel, struct registry **out, struct error *error)
{
	struct registry *registry = calloc(1, sizeof(*registry));

	pthread_once(&curl_once, curl_begin);
	if (!registry)
		return error_set(error, -ENOMEM, "out of memory");
	registry->reference = *reference;
	registry->cancel = cancel;
	if (options)
		registry->options = *options;
	registry->insecure = registry_is_insecure(registry->options.insecure, reference->domain);
	registry->curl = curl_easy_init();
	registry->accept = curl_slist_append(NULL, accept_manifests);
	if (registry->curl)
		registry_set_options(registry);
	if (!registry->curl || !registry->accept || find_base(registry) < 0) {
		registry_close(registry);
		return error_set(error, -ENOMEM, "out of memory");
	}
	*out = registry;
	return 0;
}

void registry_close(struct registry *registry)
{
	curl_easy_cleanup(registry->curl);
	curl_slist_free_all(registry->accept);
	free(registry->base);
	free(registry);
}

/* Tokens are asked for when the registry wants one, or has had enough of the last. */
static int get(struct registry *registry, const struct request *request, struct error *error)
{
	struct error refusal = {0};
	int rc = registry_request(registry, request, &refusal);

	if (rc == -EACCES && registry->challenge.realm[0] && !registry->options.token) {
		rc = registry_take_token(registry, &refusal);
		rc = rc < 0 ? rc : registry_request(registry, request, &refusal);
	}
	return rc < 0 ? error_set(error, rc, "%s", refusal.message) : 0;
}

/* Ends early when the pull is canceled, which the next request then says. */
static void pause_s(const struct registry *registry, int seconds)
{
	const struct timespec step = {.tv_nsec = 100 * NS_PER_MS};

	for (int i = 0; i < seconds * 10 && !(registry->cancel && *registry->cancel); i++)
		nanosleep(&step, NULL);
}

/* Until another request may help; -1: none would. */
static int wait_s(const struct registry *registry, unsigned int tries)
{
	return registry_retry_s(tries, registry->options.pause_s_max, &registry->ending);
}

/* An answer as a whole: it may have changed when it is asked for again. The caller frees it. */
static int get_whole(struct registry *registry, const char *url, const struct curl_slist *headers,
		     struct buffer *out, struct error *error)
{
	const struct request request = {
	    .url = url, .headers = headers, .sink = registry_keep, .arg = out};
	unsigned int tries = 0;

	while (true) {
		const int rc = get(registry, &request, error);
		const int after_s = rc < 0 ? wait_s(registry, ++tries) : -1;
		if (after_s < 0)
			return rc;
		pause_s(registry, after_s);
		free(out->bytes);
		*out = (struct buffer){0};
	}
}

static char *make_url(const struct registry *registry, const char *kind, const char *version)
{
	char *url;

	return asprintf(&url, "%s/v2/%s/%s/%s", registry->base, registry->reference.path, kind,
			version) < 0
		   ? NULL
		   : url;
}

int registry_login(struct registry *registry, struct error *error)
{
	AUTO_FREE char *url = NULL;
	struct buffer buffer = {0};
	int rc;

	if (asprintf(&url, "%s/v2/", registry->base) < 0) {
		url = NULL;
		return error_set(error, -ENOMEM, "out of memory");
	}
	rc = get_whole(registry, url, NULL, &buffer, error);
	free(buffer.bytes);
	return rc == -EACCES
		   ? error_set(error, rc,
			       "Get \"%s\": unauthorized: incorrect username or password", url)
		   : rc;
}

int registry_manifest(struct registry *registry, const char *version, char **bytes, size_t *length,
		      struct digest *digest, struct error *error)
{
	AUTO_FREE char *url = make_url(registry, "manifests", version);
	struct buffer buffer = {0};
	struct digest wanted, seen;
	int rc = url ? get_whole(registry, url, registry->accept, &buffer, error)
		     : error_set(error, -ENOMEM, "out of memory");

	if (!rc && (rc = digest_of(buffer.bytes, buffer.length, &seen)) < 0)
		error_set(error, rc, "out of memory");
	if (!rc && digest_parse(version, &wanted) && !digest_equal(&wanted, &seen))
		rc = error_set(error, -EBADMSG, "manifest verification failed for digest %s",
			       version);
	if (rc < 0) {
		free(buffer.bytes);
		return rc;
	}
	*bytes = buffer.bytes;
	*length = buffer.length;
	*digest = seen;
	return 0;
}

/* One page of them, added to the list. */
static int add_tags(struct registry *registry, const char *url, json_t *list, struct error *error)
{
	AUTO_JSON json_t *json = NULL;
	struct buffer buffer = {0};
	json_t *tag;
	size_t i;
	const int rc = get_whole(registry, url, NULL, &buffer, error);

	json = rc < 0 ? NULL : json_loadb(buffer.bytes, buffer.length, 0, NULL);
	free(buffer.bytes);
	if (rc < 0)
		return rc;
	if (!json_is_object(json))
		return error_set(error, -EBADMSG, "Get \"%s\": the answer is not a list of tags", url);
	json_array_foreach (json_object_get(json, "tags"), i, tag) {
		if (!reference_is_tag(json_string_value(tag)))
			return error_set(error, -EBADMSG, "Get \"%s\": the list contains an invalid tag", url);
		json_array_append(list, tag);
	}
	return 0;
}

/* Of the next page, NULL: there is none. It is at the same registry, whatever host the link names:
 * the request has our user's password with it. */
static char *next_url(const struct registry *registry, const char *url)
{
	CURLU *parts = registry->next[0] ? curl_url() : NULL;
	char *path = NULL, *query = NULL, *next = NULL;

	if (parts && !curl_url_set(parts, CURLUPART_URL, url, 0) &&
	    !curl_url_set(parts, CURLUPART_URL, registry->next, 0) &&
	    !curl_url_get(parts, CURLUPART_PATH, &path, 0)) {
		curl_url_get(parts, CURLUPART_QUERY, &query, 0);
		if (asprintf(&next, "%s%s%s%s", registry->base, path, query ? "?" : "",
			     query ? query : "") < 0)
			next = NULL;
	}
	curl_free(path);
	curl_free(query);
	curl_url_cleanup(parts);
	return next;
}

int registry_tags(struct registry *registry, json_t **tags, struct error *error)
{
	AUTO_JSON json_t *found = json_array();
	AUTO_FREE char *url = make_url(registry, "tags", "list");

	if (!url)
		return error_set(error, -ENOMEM, "out of memory");
	/* A page may be empty, and a link lead back. */
	for (int pages = 0; url && pages < REGISTRY_TAGS_MAX; pages++) {
		AUTO_FREE char *done = steal_ptr(&url);
		const int rc = add_tags(registry, done, found, error);
		if (rc < 0)
			return rc;
		if (json_array_size(found) < REGISTRY_TAGS_MAX)
			url = next_url(registry, done);
	}
	*tags = json_incref(found);
	return 0;
}

/* A blob's sink, and how much it has. */
struct blob {
	registry_sink *sink;
	void *arg;
	uint64_t got;
};

static int take_blob(void *arg, const void *bytes, size_t length, struct error *error)
{
	struct blob *blob = arg;

	blob->got += length;
	return blob->sink(blob->arg, bytes, length, error);
}

int registry_blob(struct registry *registry, const struct digest *digest, registry_sink *sink,
		  registry_pause *pausing, void *arg, struct error *error)
{
	AUTO_FREE char *url = make_url(registry, "blobs", digest->text);
	struct blob blob = {.sink = sink, .arg = arg};
	struct request request = {.url = url, .sink = take_blob, .arg = &blob};
	unsigned int tries = 0;

	if (!url)
		return error_set(error, -ENOMEM, "out of memory");
	while (true) {
		const int rc = get(registry, &request, error);
		/* One that goes on, however often it breaks off, comes to its end. */
		tries = blob.got - request.from >= 1 << 20 ? 1 : tries + 1;
		const int after_s = rc < 0 ? wait_s(registry, tries) : -1;
		if (after_s < 0)
			return rc;
		if (pausing)
			pausing(arg, after_s);
		pause_s(registry, after_s);
		request.from = blob.got;
	}
}
