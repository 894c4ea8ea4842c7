// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/api.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cli/tls.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/array.h"

/* The newest version whose words the commands speak. */
#define API_VERSION "1.50"
#define API_HOST    "http://api.fairlead.localhost"

enum { REPLY_MAX = 256 << 20, CONNECT_MS = 10000 };

struct api {
	CURL *curl;
	char said[CURL_ERROR_SIZE];
	const struct endpoint *endpoint;
	struct tls_files own_files, *files; /* those, or the first connection's */
	const char *socket_path;            /* NULL: TCP */
	char *base;                         /* what paths are appended to */
	char version[16];
	char *text; /* the last answer */
	size_t size;
	long status, timeout_ms;
	char *error;
	bool changes_balancer;           /* the request that runs does */
	const struct api_stream *stream; /* while one runs */
};

/* What follows the scheme; NULL: the host has another. */
static const char *after_scheme(const struct endpoint *endpoint, const char *scheme)
{
	return strncmp(endpoint->host, scheme, strlen(scheme)) ? NULL : endpoint->host + strlen(scheme);
}

struct api *api_open(const struct endpoint *endpoint)
{
	const char *address = after_scheme(endpoint, "tcp://");
	struct api *api = calloc(1, sizeof(*api));

	if (!api)
		return NULL;
	api->curl = curl_easy_init();
	api->endpoint = endpoint;
	api->files = &api->own_files;
	api->socket_path = after_scheme(endpoint, "unix://");
	if (address) {
		if (asprintf(&api->base, "%s://%s", endpoint->has_tls ? "https" : "http", address) < 0)
			api->base = NULL;
	} else {
		api->base = strdup(API_HOST);
	}
	if (api->curl && api->base)
		return api;
	api_close(api);
	return NULL;
}

struct api *api_open_again(const struct api *api)
{
	struct api *again = api_open(api->endpoint);

	if (!again)
		return NULL;
	memcpy(again->version, api->version, sizeof(again->version));
	again->files = api->files;
	return again;
}

void api_close(struct api *api)
{
	if (!api)
		return;
	if (api->curl)
		curl_easy_cleanup(api->curl);
	tls_free_files(&api->own_files);
	free(api->base);
	free(api->text);
	free(api->error);
	free(api);
}

const char *api_text(const struct api *api, size_t *size)
{
	if (size)
		*size = api->size;
	return api->text ?: "";
}

const char *api_error(const struct api *api)
{
	return api->error ?: "out of memory";
}

long api_status(const struct api *api)
{
	return api->status;
}

__attribute__((format(printf, 3, 4))) static int fail(struct api *api, int code, const char *format,
						      ...)
{
	va_list args;

	free(api->error);
	va_start(args, format);
	if (vasprintf(&api->error, format, args) < 0)
		api->error = NULL;
	va_end(args);
	return code;
}

static void escape(FILE *out, const char *text, const char *keep)
{
	for (; *text; text++)
		if ((*text >= '0' && *text <= '9') || (*text >= 'A' && *text <= 'Z') ||
		    (*text >= 'a' && *text <= 'z') || strchr(keep, *text))
			fputc(*text, out);
		else
			fprintf(out, "%%%02X", (unsigned char)*text);
}

static void write_query(FILE *out, json_t *query)
{
	const char *name, *mark = "?";
	json_t *value;

	json_object_foreach (query, name, value) {
		AUTO_FREE char *dumped =
		    json_is_string(value)
			? NULL
			: json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);

		fputs(mark, out);
		escape(out, name, "-_.~");
		fputc('=', out);
		escape(out, dumped ?: json_string_value(value) ?: "", "-_.~");
		mark = "&";
	}
}

static char *make_url(const struct api *api, json_t *query, va_list pieces)
{
	char *url = NULL;
	size_t size;
	FILE *out = open_memstream(&url, &size);

	if (!out)
		return NULL;
	fputs(api->base, out);
	if (*api->version)
		fprintf(out, "/v%s", api->version);
	for (const char *piece; (piece = va_arg(pieces, const char *));) {
		fputc('/', out);
		escape(out, piece, "-_.~$&+,/:;=@");
	}
	write_query(out, query);
	fclose(out);
	return url;
}

static size_t receive(char *data, size_t one, size_t count, void *user)
{
	struct api *api = user;
	const size_t size = one * count;
	long status = 0;

	curl_easy_getinfo(api->curl, CURLINFO_RESPONSE_CODE, &status);
	if (api->stream && status < 400)
		return api->stream->take(api->stream->user, data, size) ? 0 : size;
	return size <= REPLY_MAX - api->size && array_add_bytes(&api->text, &api->size, data, size) ? size : 0;
}

static bool has_connected(const struct api *api)
{
	curl_off_t microseconds = 0;

	curl_easy_getinfo(api->curl, CURLINFO_PRETRANSFER_TIME_T, &microseconds);
	return microseconds > 0;
}

static bool has_sent(const struct api *api)
{
	long bytes = 0;

	curl_easy_getinfo(api->curl, CURLINFO_REQUEST_SIZE, &bytes);
	return bytes > 0;
}

static int fail_to_transfer(struct api *api, CURLcode result)
{
	const struct endpoint *endpoint = api->endpoint;
	struct error error;

	if (api->changes_balancer && has_sent(api))
		return fail(api, -ECONNRESET,
			    "the connection to %s was lost before the answer (%s), so the change may be in force; "
			    "before you repeat it, see `fairlead history` on any manager",
			    endpoint->host, curl_easy_strerror(result));
	if (result == CURLE_COULDNT_CONNECT || result == CURLE_COULDNT_RESOLVE_HOST)
		return fail(api, -ECONNREFUSED, "Cannot connect to the Docker daemon at %s. Is the docker daemon running?",
			    endpoint->host);
	if (result == CURLE_URL_MALFORMAT)
		return fail(api, -EINVAL, "%s is no daemon's address; write tcp://HOST:PORT, and an IPv6 address in brackets",
			    endpoint->host);
	if (result == CURLE_OPERATION_TIMEDOUT && !api->socket_path && !has_connected(api))
		return fail(api, -ETIMEDOUT, "%s does not answer%s; check the address, the port and the firewalls on the way",
			    endpoint->host, endpoint->has_tls ? " in TLS" : "");
	if (endpoint->has_tls && tls_explain(endpoint, api->files, api->curl, result, api->said, &error))
		return fail(api, error.code, "%s", error.message);
	return fail(api, result == CURLE_OPERATION_TIMEDOUT ? -ETIMEDOUT : -EIO, "error during connect: %s",
		    curl_easy_strerror(result));
}

static int check(struct api *api, CURLcode result)
{
	AUTO_JSON json_t *reply = NULL;

	curl_easy_getinfo(api->curl, CURLINFO_RESPONSE_CODE, &api->status);
	if (result != CURLE_OK && !(api->stream && result == CURLE_WRITE_ERROR))
		return fail_to_transfer(api, result);
	if (api->status < 400)
		return 0;
	reply = json_loads(api->text ?: "", 0, NULL);
	if (json_text(reply, "message")) {
		const char *message = json_text(reply, "message");
		size_t length = strlen(message);

		while (length && strchr(" \n", message[length - 1]))
			length--;
		return fail(api, -EPROTO, "Error response from daemon: %.*s", (int)length, message);
	}
	return fail(api, -EPROTO, "Error response from daemon: %s",
		    api->size ? api->text : "the server answers with an error");
}

static size_t take_header(char *data, size_t one, size_t count, void *user)
{
	static const char name[] = "api-version:";
	struct api *api = user;
	const size_t size = one * count, length = sizeof(name) - 1;

	if (size > length && !strncasecmp(data, name, length))
		snprintf(api->version, sizeof(api->version), "%.*s",
			 (int)strcspn(data + length + strspn(data + length, " "), "\r\n"),
			 data + length + strspn(data + length, " "));
	return size;
}

static void set_tcp_options(const struct api *api)
{
	curl_easy_setopt(api->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
	curl_easy_setopt(api->curl, CURLOPT_TCP_KEEPALIVE, 1L); /* a stream may be silent for hours */
	if (api->endpoint->has_tls)
		tls_set_options(api->endpoint, api->files, api->curl);
}

static bool only_reads(const char *method)
{
	return !strcmp(method, "GET") || !strcmp(method, "HEAD");
}

static bool changes_balancer(const struct api *api, const char *method, const char *url)
{
	static const char prefix[] = "/fairlead/";
	const char *after_version = strchr(url + strlen(api->base) + 1, '/');

	if (only_reads(method) || strstr(url, "dry-run=true"))
		return false;
	return after_version && !strncmp(after_version, prefix, strlen(prefix));
}

static int perform(struct api *api, const char *method, const char *url, const char *body,
		   const struct api_stream *stream)
{
	struct curl_slist *headers = curl_slist_append(NULL, "Expect:");
	int code;

	free(api->text);
	api->text = NULL;
	api->size = 0;
	api->stream = stream;
	api->changes_balancer = changes_balancer(api, method, url);
	curl_easy_reset(api->curl);
	if (!only_reads(method)) {
		/* If a connection that it has used before ends without an answer, libcurl sends any request again. */
		curl_easy_setopt(api->curl, CURLOPT_FRESH_CONNECT, 1L);
		curl_easy_setopt(api->curl, CURLOPT_FORBID_REUSE, 1L);
	}
	if (api->socket_path)
		curl_easy_setopt(api->curl, CURLOPT_UNIX_SOCKET_PATH, api->socket_path);
	else
		set_tcp_options(api);
	curl_easy_setopt(api->curl, CURLOPT_ERRORBUFFER, api->said);
	curl_easy_setopt(api->curl, CURLOPT_URL, url);
	curl_easy_setopt(api->curl, CURLOPT_USERAGENT, "Fairlead/" FL_VERSION " (linux)");
	curl_easy_setopt(api->curl, CURLOPT_WRITEFUNCTION, receive);
	curl_easy_setopt(api->curl, CURLOPT_WRITEDATA, api);
	if (!*api->version) {
		curl_easy_setopt(api->curl, CURLOPT_HEADERFUNCTION, take_header);
		curl_easy_setopt(api->curl, CURLOPT_HEADERDATA, api);
	}
	curl_easy_setopt(api->curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(api->curl, CURLOPT_TIMEOUT_MS, api->timeout_ms);
	curl_easy_setopt(api->curl, CURLOPT_PROXY, "");
	if (!strcmp(method, "HEAD"))
		curl_easy_setopt(api->curl, CURLOPT_NOBODY, 1L);
	if (!strcmp(method, "POST"))
		curl_easy_setopt(api->curl, CURLOPT_POST, 1L);
	curl_easy_setopt(api->curl, CURLOPT_CUSTOMREQUEST, method);
	if (stream && stream->input) {
		curl_easy_setopt(api->curl, CURLOPT_READDATA, stream->input);
		headers = curl_slist_append(headers, "Transfer-Encoding: chunked");
		headers = curl_slist_append(headers, "Content-Type: application/x-tar");
	} else if (body || !strcmp(method, "POST")) {
		curl_easy_setopt(api->curl, CURLOPT_POSTFIELDS, body ?: "");
		headers = curl_slist_append(headers, body ? "Content-Type: application/json"
							  : "Content-Type:");
	}
	if (stream && stream->header)
		headers = curl_slist_append(headers, stream->header);
	curl_easy_setopt(api->curl, CURLOPT_HTTPHEADER, headers);
	code = check(api, curl_easy_perform(api->curl));
	curl_slist_free_all(headers);
	api->stream = NULL;
	return code;
}

static unsigned int minor(const char *version)
{
	return strncmp(version, "1.", 2) ? 0 : (unsigned int)strtoul(version + 2, NULL, 10);
}

static int check_endpoint(struct api *api)
{
	const struct endpoint *endpoint = api->endpoint;
	struct error error;

	if (!api->socket_path && !after_scheme(endpoint, "tcp://"))
		return fail(api, -EINVAL, "%s is no daemon's address; write unix://PATH or tcp://HOST:PORT", endpoint->host);
	if (endpoint->has_tls && tls_read_files(endpoint, api->files, &error))
		return fail(api, error.code, "%s", error.message);
	return 0;
}

/* Whether the port has refused a ping because it was plain. The reason is in the body, which HEAD does not get. */
static bool wants_tls(struct api *api, const char *ping_url)
{
	if (api->status != 400 || api->socket_path || api->endpoint->has_tls)
		return false;
	perform(api, "GET", ping_url, NULL, NULL);
	return strstr(api_text(api, NULL), "HTTPS");
}

/* A server that does not say its version is an old one: 1.24, as docker has it. */
static int agree(struct api *api)
{
	AUTO_FREE char *url = NULL;
	int code;

	if (*api->version)
		return 0;
	code = check_endpoint(api);
	if (code)
		return code;
	if (asprintf(&url, "%s/_ping", api->base) < 0) {
		url = NULL;
		return fail(api, -ENOMEM, "out of memory");
	}
	code = perform(api, "HEAD", url, NULL, NULL);
	if (code && code != -EPROTO)
		return code;
	if (wants_tls(api, url))
		return fail(api, -EACCES, "%s speaks only TLS; add --tlsverify, or set DOCKER_TLS_VERIFY=1", api->endpoint->host);
	if (!*api->version)
		strcpy(api->version, "1.24");
	if (minor(api->version) > minor(API_VERSION))
		strcpy(api->version, API_VERSION);
	return 0;
}

void api_set_timeout(struct api *api, long ms)
{
	api->timeout_ms = ms;
}

const char *api_version(struct api *api)
{
	agree(api);
	return api->version;
}

int api_call(struct api *api, const char *method, json_t *query, json_t *body, json_t **reply, ...)
{
	AUTO_JSON json_t *own_query = query, *own_body = body;
	AUTO_FREE char *url = NULL, *text = NULL;
	va_list pieces;
	int code = agree(api);

	if (reply)
		*reply = NULL;
	if (code)
		return code;
	va_start(pieces, reply);
	url = make_url(api, query, pieces);
	va_end(pieces);
	text = body ? json_dumps(body, JSON_COMPACT | JSON_REAL_PRECISION(9)) : NULL;
	if (!url || (body && !text))
		return fail(api, -ENOMEM, "out of memory");
	code = perform(api, method, url, text, NULL);
	if (!code && reply && api->size)
		*reply = json_loadb(api->text, api->size, JSON_DECODE_ANY, NULL);
	if (!code && reply && !*reply && api->size)
		return fail(api, -EBADMSG, "the server's answer is not valid JSON");
	return code;
}

int api_stream(struct api *api, const struct api_stream *stream, json_t *query, ...)
{
	AUTO_JSON json_t *own_query = query;
	AUTO_FREE char *url = NULL;
	va_list pieces;
	const int code = agree(api);

	if (code)
		return code;
	va_start(pieces, query);
	url = make_url(api, query, pieces);
	va_end(pieces);
	return url ? perform(api, stream->method, url, NULL, stream)
		   : fail(api, -ENOMEM, "out of memory");
}
