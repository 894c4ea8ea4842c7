/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_LOAD_TARGET_H
#define FL_PERF_LOAD_TARGET_H
/* A target of `fairlead-bench load`: [NAME=][SCHEME://]HOST[:PORT][/PATH]. */
#include <stdbool.h>
#include <sys/socket.h>

enum { LOAD_HOST_SIZE = 256, LOAD_PATH_SIZE = 8192 };
#define LOAD_NO_HTTP2 "HTTP/2 is not supported; use HTTP/1.1, or h2load (package nghttp2-client)"

enum load_protocol { LOAD_HTTP, LOAD_HTTPS, LOAD_TCP, LOAD_UDP };

struct load_target {
	enum load_protocol protocol;
	char name[LOAD_HOST_SIZE];
	char authority[LOAD_HOST_SIZE]; /* as typed, for the Host header */
	char host[LOAD_HOST_SIZE], port[8];
	char path[LOAD_PATH_SIZE]; /* with the query; "": none was given */
	struct sockaddr_storage address;
	socklen_t address_size;
};

/* Both return NULL, or the problem in words. Parsing is pure; resolving takes the first address. */
const char *load_target_parse(struct load_target *target, const char *text);
const char *load_target_resolve(struct load_target *target);

/* No spaces and no control characters. */
bool load_target_is_printable(const char *text);

static inline bool load_target_is_http(const struct load_target *target)
{
	return target->protocol == LOAD_HTTP || target->protocol == LOAD_HTTPS;
}
#endif
