/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_TLS_H
#define FL_AGENT_CLI_TLS_H
/* The client's side of TLS for api.c: its files, libcurl's options, and what a failure means. */
#include <curl/curl.h>

#include "agent/cli/endpoint.h"

/* The texts of the endpoint's files. Each is read once, because it may be a pipe. NULL: not read. Starts as zeros. */
struct tls_files {
	char *ca, *certificate, *key;
};

/* Reads those that are still missing, and checks that they fit together. If not, a negative errno. */
int tls_read_files(const struct endpoint *endpoint, struct tls_files *files, struct error *error);
void tls_free_files(struct tls_files *files);
void tls_set_options(const struct endpoint *endpoint, const struct tls_files *files, CURL *curl);
/* The cause and the cure of a failed request, as -EACCES. 0: it was not TLS that failed. said: curl's error buffer. */
int tls_explain(const struct endpoint *endpoint, const struct tls_files *files, CURL *curl, CURLcode result, const char *said,
		struct error *error);
#endif
