/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/server.h"

#include <assert.h>
#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "control/base/shared_library.h"

enum {
	CONNECTIONS_MAX = 32,
	TIMEOUT_S = 30,
	BACKLOG = 32,
	/* A page answers all who ask within this time: no client can keep a CPU busy. */
	PAGE_MS = 200,
};

#define FUNCTIONS(X) \
	X(add_response_header) X(create_response_from_buffer) X(destroy_response) X(queue_response) X(start_daemon) \
	X(stop_daemon)
#define POINTER(name) __typeof__(MHD_##name) *(name);
#define FUNCTION(name) {"MHD_" #name, &mhd.name},

static struct {
	FUNCTIONS(POINTER)
} mhd;

/* libmicrohttpd brings GnuTLS, which a node without metrics does not need. */
int metrics_server_load(struct error *error)
{
	static const struct shared_function functions[] = {FUNCTIONS(FUNCTION)};
	static const struct shared_library library = {"libmicrohttpd.so.12", "libmicrohttpd12", "--metrics-addr", functions,
						      sizeof(functions) / sizeof(functions[0])};

	return mhd.stop_daemon ? 0 : shared_library_load(&library, error);
}

struct metrics_server {
	struct metrics_source sources[METRICS_SOURCES_MAX];
	size_t source_count;
	struct MHD_Daemon *daemon;
	/* The thread's. */
	struct MHD_Response *page, *not_found;
	int64_t made_ms;
};

/* -- the address ------------------------------------------------------------------------------- */

static bool is_port(const char *text)
{
	char *end;
	const unsigned long number = strtoul(text, &end, 10);

	return *text >= '0' && *text <= '9' && !*end && number && number <= UINT16_MAX;
}

int metrics_address_parse(const char *text, struct metrics_address *out, struct error *error)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
				       .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV | AI_PASSIVE};
	const char *colon = strrchr(text, ':'), *host = text;
	size_t length = colon ? (size_t)(colon - text) : 0;
	struct addrinfo *found = NULL;
	char copy[64];

	if (length > 1 && *host == '[' && host[length - 1] == ']') {
		host++;
		length -= 2;
	} else if (colon && memchr(text, ':', length)) {
		colon = NULL; /* an IPv6 address without its brackets */
	}
	if (colon && length < sizeof(copy)) {
		memcpy(copy, host, length);
		copy[length] = 0;
		if (!strcmp(copy, "localhost"))
			strcpy(copy, "127.0.0.1");
		if (!is_port(colon + 1) ||
		    getaddrinfo(length ? copy : NULL, colon + 1, &hints, &found))
			found = NULL;
	}
	if (!found)
		return error_set(
		    error, -EINVAL,
		    "--metrics-addr %.100s: it is to be an address of this machine and a port, as "
		    "127.0.0.1:9323",
		    text);
	assert(found->ai_addrlen <= sizeof(out->socket));
	memcpy(&out->socket, found->ai_addr, found->ai_addrlen);
	out->size = found->ai_addrlen;
	freeaddrinfo(found);
	return 0;
}

static int listen_at(const char *text, int *out, struct error *error)
{
	static const int on = 1;
	struct metrics_address address;
	int rc = metrics_address_parse(text, &address, error), fd;

	if (rc)
		return rc;
	fd = socket(address.socket.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd >= 0 && !setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) &&
	    !bind(fd, (const struct sockaddr *)&address.socket, address.size) &&
	    !listen(fd, BACKLOG)) {
		*out = fd;
		return 0;
	}
	rc = -errno;
	if (fd >= 0)
		close(fd);
	return error_set(error, rc, "--metrics-addr %.100s: %s%s", text, strerror(-rc),
			 rc == -EADDRINUSE ? " (does dockerd run with the same?)" : "");
}

/* -- the page ---------------------------------------------------------------------------------- */

static struct MHD_Response *respond(char *text, size_t size, enum MHD_ResponseMemoryMode mode,
				    const char *type)
{
	struct MHD_Response *response = mhd.create_response_from_buffer(size, text, mode);

	if (response)
		mhd.add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	return response;
}

/* NULL: no memory. */
static struct MHD_Response *make_page(const struct metrics_server *server)
{
	struct MHD_Response *response;
	char *text = NULL;
	size_t size = 0;
	FILE *page = open_memstream(&text, &size);

	if (!page)
		return NULL;
	__fsetlocking(page, FSETLOCKING_BYCALLER);
	for (size_t i = 0; i < server->source_count; i++)
		server->sources[i].print(server->sources[i].context, page);
	if (fclose(page)) {
		free(text);
		return NULL;
	}
	response =
	    respond(text, size, MHD_RESPMEM_MUST_FREE, "text/plain; version=0.0.4; charset=utf-8");
	if (!response)
		free(text);
	return response;
}

static enum MHD_Result answer_page(struct metrics_server *server, struct MHD_Connection *client)
{
	if (!server->page || clock_steady_ms() - server->made_ms >= PAGE_MS) {
		if (server->page)
			mhd.destroy_response(server->page);
		server->page = make_page(server);
		server->made_ms = clock_steady_ms();
	}
	return server->page ? mhd.queue_response(client, MHD_HTTP_OK, server->page) : MHD_NO;
}

static enum MHD_Result asked(void *context, struct MHD_Connection *client, const char *url,
			     const char *method, const char *version, const char *body,
			     size_t *size, void **request)
{
	struct metrics_server *server = context;

	(void)version, (void)body;
	if (!*request) { /* a head without its body: it is called again */
		*request = server;
		return MHD_YES;
	}
	if (*size) {
		*size = 0;
		return MHD_YES;
	}
	if (!strcmp(url, "/metrics") &&
	    (!strcmp(method, MHD_HTTP_METHOD_GET) || !strcmp(method, MHD_HTTP_METHOD_HEAD)))
		return answer_page(server, client);
	return mhd.queue_response(client, MHD_HTTP_NOT_FOUND, server->not_found);
}

/* -- life -------------------------------------------------------------------------------------- */

/* Signals are for the threads that there were before. */
static struct MHD_Daemon *start_thread(struct metrics_server *server, int fd)
{
	struct MHD_Daemon *daemon;
	sigset_t all, before;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	daemon =
	    mhd.start_daemon(MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_EPOLL, 0, NULL, NULL, asked,
			     server, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
			     (unsigned int)CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
			     (unsigned int)TIMEOUT_S, MHD_OPTION_END);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return daemon;
}

int metrics_server_start(const char *address, const struct metrics_source *sources, size_t count,
			 struct metrics_server **out, struct error *error)
{
	static char words[] = "404 page not found\n";
	struct metrics_server *server;
	int fd = -1, rc = metrics_server_load(error) ?: listen_at(address, &fd, error);

	assert(count <= METRICS_SOURCES_MAX);
	if (rc)
		return rc;
	server = calloc(1, sizeof(*server));
	if (server) {
		memcpy(server->sources, sources, count * sizeof(*sources));
		server->source_count = count;
		server->not_found =
		    respond(words, strlen(words), MHD_RESPMEM_PERSISTENT, "text/plain");
		server->daemon = server->not_found ? start_thread(server, fd) : NULL;
	}
	if (server && server->daemon) {
		*out = server;
		return 0;
	}
	close(fd);
	if (server && server->not_found)
		mhd.destroy_response(server->not_found);
	free(server);
	return error_set(error, -ENOMEM, "--metrics-addr %.100s: the HTTP server did not start",
			 address);
}

void metrics_server_stop(struct metrics_server *server)
{
	if (!server)
		return;
	mhd.stop_daemon(server->daemon); /* closes the socket */
	mhd.destroy_response(server->not_found);
	if (server->page)
		mhd.destroy_response(server->page);
	free(server);
}
