/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_TLS_H
#define FL_AGENT_CLI_TLS_H
/* The client's side of TLS for api.c: its files, libcurl's options, and what a failure means. */
#include <curl/curl.h>

#include "agent/cli/endpoint.h"

/* Whether the endpoint's files can be read and fit together. If not, a negative errno. */
int tls_check_files(const struct endpoint *endpoint, struct error *error);
void tls_set_options(const struct endpoint *endpoint, CURL *curl);
/* The cause and the cure of a failed request, as -EACCES. 0: it was not TLS that failed. said: curl's error buffer. */
int tls_explain(const struct endpoint *endpoint, CURL *curl, CURLcode result, const char *said, struct error *error);
#endif
