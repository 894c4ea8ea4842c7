/* SPDX-License-Identifier: BSD-2-Clause */
#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/api/fields.h"
#include "control/api/internal.h"
#include "control/api/media_type.h"

struct MHD_Response *api_reply_add_headers(struct MHD_Response *response, const char *content_type)
{
	const struct {
		const char *name, *value;
	} headers[] = {
	    {"Api-Version", API_VERSION_NEWEST},
	    {"Docker-Experimental", "false"},
	    {"Ostype", "linux"},
	    {"Server", "Fairlead/" FL_VERSION " (linux)"},
	    {"Content-Type", content_type},
	};

	for (size_t i = 0; response && i < sizeof(headers) / sizeof(headers[0]); i++) {
		if (!headers[i].value)
			continue;
		if (MHD_add_response_header(response, headers[i].name, headers[i].value) !=
		    MHD_YES) {
			MHD_destroy_response(response);
			response = NULL;
		}
	}
	return response;
}

static bool awaits_redaction(const struct api_request *request, unsigned status)
{
	return request->grant && request->grant->redact && !request->is_redacted && status < 400;
}

void api_reply_with(struct api_request *request, unsigned status, struct MHD_Response *response)
{
	assert(!request->answered);
	request->answered = true;
	request->on_gone = NULL;
	if (!request->server) {
		if (response)
			MHD_destroy_response(response);
		return;
	}
	if (response && awaits_redaction(request, status)) { /* its handler went around api_reply_json */
		MHD_destroy_response(response);
		response = NULL;
	}
	for (const char *const *header = request->headers; response && header && *header;
	     header += 2) {
		if (MHD_add_response_header(response, header[0], header[1]) == MHD_YES)
			continue;
		MHD_destroy_response(response); /* its client must not do without them */
		response = NULL;
	}
	request->status = status;
	request->response = response;
	api_request_resume(request);
}

void api_reply_text(struct api_request *request, unsigned status, const char *type, char *text,
		    size_t size)
{
	struct MHD_Response *response =
	    MHD_create_response_from_buffer(size, text, MHD_RESPMEM_MUST_FREE);

	if (!response)
		free(text);
	api_reply_with(request, status, api_reply_add_headers(response, type));
	api_request_settle(request);
}

void api_reply_empty(struct api_request *request, unsigned status)
{
	static char nothing[1];
	struct MHD_Response *response =
	    MHD_create_response_from_buffer(0, nothing, MHD_RESPMEM_PERSISTENT);

	api_reply_with(request, status, api_reply_add_headers(response, NULL));
	api_request_settle(request);
}

void api_reply_bytes(struct api_request *request, unsigned status, const char *content_type,
		     const void *bytes, size_t size)
{
	char *copy = malloc(size + 1);

	if (!copy) {
		api_reply_with(request, status, NULL);
		api_request_settle(request);
		return;
	}
	if (size)
		memcpy(copy, bytes, size);
	api_reply_text(request, status, content_type, copy, size);
}

void api_reply_json(struct api_request *request, unsigned status, json_t *json)
{
	char *text, *line;
	size_t size;

	if (json && awaits_redaction(request, status)) {
		json_t *whole = json;

		json = request->grant->redact(whole);
		json_decref(whole);
		request->is_redacted = true;
	}
	if (api_request_drops_fields(request))
		api_fields_fit(request->route->pattern, request->path.version.minor, json);
	text = json ? json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
	size = text ? strlen(text) : 0;
	line = text ? realloc(text, size + 2) : NULL;
	json_decref(json);
	if (!line) {
		free(text);
		api_reply_error(request, 500, "out of memory");
		return;
	}
	memcpy(line + size, "\n", 2); /* as Go's encoder ends a value */
	api_reply_text(request, status, MEDIA_JSON, line, size + 1);
}

void api_reply_error(struct api_request *request, unsigned status, const char *format, ...)
{
	char message[API_MESSAGE_BYTES_MAX];
	va_list args;
	json_t *json;
	char *text;

	va_start(args, format);
	vsnprintf(message, sizeof(message), format, args);
	va_end(args);
	/* Names that clients sent are in it, which may be cut off, or never were UTF-8. */
	json = json_pack("{s:s}", "message", message);
	for (char *at = message; !json && *at; at++)
		if ((unsigned char)*at >= 0x80)
			*at = '?';
	if (!json)
		json = json_pack("{s:s}", "message", message);
	text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	json_decref(json);
	if (!text) {
		api_reply_with(request, status, NULL);
		api_request_settle(request);
		return;
	}
	api_reply_text(request, status, MEDIA_JSON, text, strlen(text));
}

void api_reply_problem(struct api_request *request, const struct error *error)
{
	static const struct {
		int code;
		unsigned status;
	} statuses[] = {{-EINVAL, 400}, {-E2BIG, 400}, {-ENOENT, 404}, {-EEXIST, 409}};
	unsigned status = 500;

	for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++)
		if (statuses[i].code == error->code)
			status = statuses[i].status;
	api_reply_error(request, status, "%s", error->message);
}
