/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_HTTP_H
#define FL_AGENT_CHECKS_HTTP_H
/* The checks http and https, on libcurl's multi interface. */
#include "agent/checks/attempt.h"

struct check_http {
	struct check_io *io;
	void *multi;    /* NULL until the first check */
	int64_t due_ns; /* when check_http_tick has work; INT64_MAX: never */
};

/* Loads libcurl at the first call. */
int check_http_load(struct error *error);
int check_http_load_md5(struct error *error);
/* fd: a connected socket, which it then owns; or -1. */
void check_http_start(struct check_http *http, struct check_attempt *attempt, int fd);
void check_http_ready(struct check_http *http, int fd, uint32_t events);
void check_http_tick(struct check_http *http);
void check_http_expire(struct check_http *http, struct check_attempt *attempt);
/* No attempt may be running. */
void check_http_close(struct check_http *http);
#endif
