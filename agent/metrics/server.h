/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_METRICS_SERVER_H
#define FL_AGENT_METRICS_SERVER_H
/*
 * GET /metrics. A thread of its own makes the page and sends it: whoever scrapes takes no time from the daemon's
 * loop. Anybody who reaches the address is answered. libmicrohttpd would bring GnuTLS, which takes 3 MB of an edge
 * node's memory, so the few lines of HTTP for this one page are our own.
 */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lbtables/error.h"

enum { METRICS_SOURCES_MAX = 4 };

/* Writes its families, on the server's thread. */
struct metrics_source {
	void (*print)(void *context, FILE *page);
	void *context;
	void (*print_brief)(void *context, FILE *page); /* for ?histograms=false; NULL: print */
};

struct metrics_address {
	struct sockaddr_storage socket;
	socklen_t size;
};
/* HOST:PORT, as dockerd's --metrics-addr has it: an address, "localhost", or nothing for all addresses. */
int metrics_address_parse(const char *text, struct metrics_address *out, struct error *error);

struct metrics_server;
int metrics_server_start(const char *address, const struct metrics_source *sources, size_t count,
			 struct metrics_server **out, struct error *error);
/* Waits for the page that is being made. NULL is fine. */
void metrics_server_stop(struct metrics_server *server);
#endif
