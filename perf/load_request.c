/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char token[] = "!#$%&'*+-.^_`|~0123456789"
			    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

bool load_request_is_token(const char *text)
{
	return *text && !text[strspn(text, token)];
}

static bool is_named(const char *header, const char *name)
{
	return !strncasecmp(header, name, strlen(name)) && header[strlen(name)] == ':';
}

const char *load_request_check_header(const char *header)
{
	const size_t length = strspn(header, token);

	if (!length || header[length] != ':' || strpbrk(header, "\r\n"))
		return "a header is one line, \"Name: value\"";
	if (is_named(header, "Content-Length") || is_named(header, "Transfer-Encoding"))
		return "--body and --body-file set the length; leave this header out";
	if (is_named(header, "Connection"))
		return "--mode sets this header; for \"close\" use --mode connections";
	return NULL;
}

static char *make_echo(size_t size)
{
	char *bytes = malloc(size);

	if (bytes) {
		memset(bytes, 'x', size);
		bytes[size - 1] = '\n';
	}
	return bytes;
}

char *load_request_make(const struct load_plan *plan, const struct load_target *target, enum load_mode mode, size_t *size)
{
	const bool wants_length =
	    plan->body || !strcmp(plan->method, "POST") || !strcmp(plan->method, "PUT") || !strcmp(plan->method, "PATCH");
	bool has_host = false, failed;
	char *bytes = NULL;
	FILE *out;

	if (!load_target_is_http(target)) {
		*size = plan->echo_size;
		return make_echo(*size);
	}
	out = open_memstream(&bytes, size);
	if (!out)
		return NULL;
	fprintf(out, "%s %s HTTP/1.1\r\n", plan->method, *target->path ? target->path : plan->path);
	for (unsigned int i = 0; i < plan->header_count; i++)
		has_host |= is_named(plan->headers[i], "Host");
	if (!has_host)
		fprintf(out, "Host: %s\r\n", target->authority);
	for (unsigned int i = 0; i < plan->header_count; i++)
		fprintf(out, "%s\r\n", plan->headers[i]);
	if (wants_length)
		fprintf(out, "Content-Length: %zu\r\n", plan->body_size);
	fputs(mode == LOAD_CONNECTIONS ? "Connection: close\r\n\r\n" : "\r\n", out);
	if (plan->body)
		fwrite(plan->body, 1, plan->body_size, out);
	failed = ferror(out);
	if (!fclose(out) && !failed)
		return bytes;
	free(bytes);
	return NULL;
}

void load_request_set_serial(char *echo, uint64_t serial)
{
	for (int i = LOAD_SERIAL_SIZE - 1; i >= 0; i--, serial >>= 4)
		echo[i] = "0123456789abcdef"[serial & 15];
}
