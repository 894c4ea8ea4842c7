/* SPDX-License-Identifier: BSD-2-Clause */
/* One request to a registry: what comes, how fast, and how it ends. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "agent/image/registry/insecure.h"
#include "agent/image/registry/internal.h"
#include "agent/image/registry/link.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "lbtables/array.h"

struct transfer {
	struct registry *registry;
	const struct request *request;
	uint64_t skip; /* of what comes: the registry does not give parts */
	struct error *error;
	int rc; /* of the sink */
	char *refusal;
	size_t refusal_length;
};

/* libcurl calls it each second, also when nothing comes. */
static int look(void *arg, curl_off_t all, curl_off_t down, curl_off_t c, curl_off_t d)
{
	struct registry *registry = arg;

	(void)all, (void)c, (void)d;
	if (registry_pace_look(&registry->pace, (uint64_t)clock_steady_ms(), (uint64_t)down) &&
	    registry->options.paced)
		registry->options.paced(registry->options.paced_arg, registry->pace.slow);
	return registry->cancel && *registry->cancel;
}

static bool is_content(const struct request *request, long status)
{
	return status == 200 || (status == 206 && request->from);
}

static size_t take(char *bytes, size_t size, size_t count, void *arg)
{
	struct transfer *transfer = arg;
	const struct request *request = transfer->request;
	const size_t length = size * count;
	size_t skipped = 0;
	long status = 0;

	curl_easy_getinfo(transfer->registry->curl, CURLINFO_RESPONSE_CODE, &status);
	if (!is_content(request, status)) {
		const size_t room = REGISTRY_ERROR_MAX - transfer->refusal_length;
		const size_t kept = length < room ? length : room;
		memcpy(transfer->refusal + transfer->refusal_length, bytes, kept);
		transfer->refusal_length += kept;
		return length;
	}
	if (status == 200)
		skipped = length < transfer->skip ? length : (size_t)transfer->skip;
	transfer->skip -= skipped;
	if (skipped < length)
		transfer->rc =
		    request->sink(request->arg, bytes + skipped, length - skipped, transfer->error);
	return transfer->rc < 0 ? CURL_WRITEFUNC_ERROR : length;
}

/* Of the header, if the line has it, without the white space around it. */
static const char *value_of(const char *line, size_t size, const char *name, size_t *length)
{
	size_t at = strlen(name);

	if (size <= at || strncasecmp(line, name, at) != 0)
		return NULL;
	while (at < size && line[at] == ' ')
		at++;
	while (size > at && (line[size - 1] == '\n' || line[size - 1] == '\r'))
		size--;
	*length = size - at;
	return line + at;
}

/* Of each answer on the way the headers come one by one, its first line before them. */
static size_t take_header(char *line, size_t size, size_t count, void *arg)
{
	struct registry *registry = arg;
	const char *value;
	size_t length;

	size *= count;
	registry->ending.met = true;
	if (registry->options.answered)
		*registry->options.answered = true;
	if (size > 5 && !memcmp(line, "HTTP/", 5)) {
		registry->challenge = (struct registry_challenge){0};
		registry->next[0] = '\0';
	}
	if ((value = value_of(line, size, "www-authenticate:", &length)))
		registry_challenge_parse(value, length, &registry->challenge);
	else if ((value = value_of(line, size, "link:", &length)))
		registry_link_next(value, length, registry->next, sizeof(registry->next));
	return size;
}

static void set_user(CURL *curl, const struct registry_options *options)
{
	if (options->token) {
		curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, options->token);
		curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	} else if (options->user && !options->identity) {
		curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
		curl_easy_setopt(curl, CURLOPT_USERNAME, options->user);
		curl_easy_setopt(curl, CURLOPT_PASSWORD,
				 options->password ? options->password : "");
	}
}

void registry_set_options(struct registry *registry)
{
	const struct registry_options *options = &registry->options;
	CURL *curl = registry->curl;
	/* A registry may send us elsewhere for a blob, but not from HTTPS to something weaker. */
	const char *schemes = registry->insecure ? "http,https" : "https";

	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, registry->words);
	curl_easy_setopt(curl, CURLOPT_USERAGENT, "fairlead/" FL_VERSION);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, schemes);
	curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR, schemes);
	curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REGISTRY_REDIRECTS_MAX);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)REGISTRY_CONNECT_S_MAX);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)REGISTRY_STALL_S_MAX);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, registry);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, look);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, registry);
	if (registry->insecure) {
		curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	}
	if (registry_is_loopback(registry->reference.domain))
		curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	if (options->ca_file)
		curl_easy_setopt(curl, CURLOPT_CAINFO, options->ca_file);
	set_user(curl, options);
}

bool registry_takes_tls(struct registry *registry, const char *url)
{
	CURLcode code;

	curl_easy_setopt(registry->curl, CURLOPT_URL, url);
	curl_easy_setopt(registry->curl, CURLOPT_CONNECT_ONLY, 1L);
	registry_pace_begin(&registry->pace, (uint64_t)clock_steady_ms());
	code = curl_easy_perform(registry->curl);
	curl_easy_setopt(registry->curl, CURLOPT_CONNECT_ONLY, 0L);
	return code == CURLE_OK;
}

/* Nobody answered: it says nothing of the image. */
static bool is_unreachable(CURLcode code)
{
	return code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_CONNECT ||
	       code == CURLE_OPERATION_TIMEDOUT;
}

static int verdict(struct transfer *transfer)
{
	const struct registry *registry = transfer->registry;
	const struct request *request = transfer->request;
	const CURLcode code = registry->ending.code;

	if (registry->cancel && *registry->cancel)
		return error_set(transfer->error, -ECANCELED, "canceled");
	if (transfer->rc < 0)
		return transfer->rc; /* the sink has said why */
	if (code != CURLE_OK)
		return error_set(transfer->error, is_unreachable(code) ? -EHOSTUNREACH : -EIO,
				 "Get \"%s\": %s", request->url,
				 registry->words[0] ? registry->words : curl_easy_strerror(code));
	/* 416: there is nothing after what has come; its digest says whether that is right. */
	if (is_content(request, registry->ending.status) ||
	    (registry->ending.status == 416 && request->from))
		return 0;
	return registry_refusal(&registry->reference, registry->ending.status, transfer->refusal,
				transfer->refusal_length, transfer->error);
}

int registry_request(struct registry *registry, const struct request *request, struct error *error)
{
	struct transfer transfer = {
	    .registry = registry, .request = request, .skip = request->from, .error = error};
	CURL *curl = registry->curl;
	char range[32];
	AUTO_FREE char *refusal = transfer.refusal = malloc(REGISTRY_ERROR_MAX);

	if (!refusal)
		return error_set(error, -ENOMEM, "out of memory");
	registry->words[0] = '\0';
	snprintf(range, sizeof(range), "%" PRIu64 "-", request->from);
	curl_easy_setopt(curl, CURLOPT_URL, request->url);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, request->headers);
	curl_easy_setopt(curl, CURLOPT_RANGE, request->from ? range : NULL);
	if (request->form)
		curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, request->form);
	else
		curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
	registry_pace_begin(&registry->pace, (uint64_t)clock_steady_ms());
	registry->ending.code = curl_easy_perform(curl);
	registry->ending.status = 0;
	registry->ending.after_s = 0;
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &registry->ending.status);
	curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &registry->ending.after_s);
	return verdict(&transfer);
}

int registry_keep(void *arg, const void *bytes, size_t length, struct error *error)
{
	struct buffer *buffer = arg;

	if (length > IMAGE_MANIFEST_MAX - buffer->length)
		return error_set(error, -EFBIG, "manifest: is larger than %d MiB",
				 IMAGE_MANIFEST_MAX >> 20);
	return array_add_bytes(&buffer->bytes, &buffer->length, bytes, length) ? 0 : error_set(error, -ENOMEM, "out of memory");
}
