/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/server.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "dataplane/machine/aside.h"

enum {
	CONNECTIONS_MAX = 32,
	TIMEOUT_MS = 30000, /* for a request, and for each step of a response */
	REQUEST_BYTES_MAX = 32768,
	BACKLOG = 32,
	/* A page answers all who ask within this time: no client can keep a CPU busy. */
	PAGE_MS = 200,
	STALL_MS = 1000,
};

/* Shared by the clients that are sending it. */
struct page {
	char *text;
	size_t size;
	unsigned int users;
	int64_t made_ms;
};

/* One request and one response. The last phase reads to the end, because closing with unread bytes would reset. */
struct client {
	enum { FREE, READING, WRITING, CLOSING } phase;
	int fd;
	int64_t deadline_ms;
	uint64_t turn;   /* of its accept. Deadlines cannot order a burst, because many are equal */
	char start[384]; /* of the request, with its first line: nothing else changes the response */
	size_t received, started;
	unsigned int newlines; /* in a row: two end the request's head */
	char head[192];
	size_t head_size, sent;
	struct page *body; /* may be NULL */
};

struct metrics_server {
	struct metrics_source sources[METRICS_SOURCES_MAX];
	size_t source_count;
	int listener, stop; /* stop: an eventfd */
	pthread_t thread;
	/* The thread's. */
	struct page *pages[2]; /* the whole one, and the brief one */
	struct client clients[CONNECTIONS_MAX];
	int64_t accepts_at_ms;
	uint64_t accepted;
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

static void release_page(struct page **page)
{
	if (*page && !--(*page)->users) {
		free((*page)->text);
		free(*page);
	}
	*page = NULL;
}

/* NULL: no memory. */
static struct page *make_page(const struct metrics_server *server, bool is_brief)
{
	struct page *page = calloc(1, sizeof(*page));
	FILE *file = page ? open_memstream(&page->text, &page->size) : NULL;

	if (!file) {
		free(page);
		return NULL;
	}
	__fsetlocking(file, FSETLOCKING_BYCALLER);
	for (const struct metrics_source *s = server->sources; s < server->sources + server->source_count; s++)
		(is_brief && s->print_brief ? s->print_brief : s->print)(s->context, file);
	page->users = 1;
	page->made_ms = clock_steady_ms();
	if (fclose(file))
		release_page(&page);
	malloc_trim(0); /* glibc would keep what the sources have freed */
	return page;
}

/* -- clients (RFC 9112) ------------------------------------------------------------------------ */

static void drop(struct client *client)
{
	close(client->fd);
	release_page(&client->body);
	client->phase = FREE;
}

/* What follows the path, or NULL for another request. The target may be in absolute form (section 3.2.2). */
static const char *query_of(char *line, const char *method)
{
	static const char scheme[] = "http://", path[] = "/metrics";
	char *target = line + strlen(method);

	if (strncmp(line, method, strlen(method)) != 0)
		return NULL;
	target[strcspn(target, " \r\n")] = 0;
	if (!strncasecmp(target, scheme, strlen(scheme)))
		target = strchrnul(target + strlen(scheme), '/');
	return strcspn(target, "?") == strlen(path) && !strncmp(target, path, strlen(path)) ? target + strlen(path) : NULL;
}

static void set_head(struct client *client, const char *status, const char *type, size_t size, const char *text)
{
	client->head_size = (size_t)snprintf(client->head, sizeof(client->head),
					     "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s",
					     status, type, size, text);
	assert(client->head_size < sizeof(client->head));
	client->phase = WRITING;
}

static void respond(struct metrics_server *server, struct client *client)
{
	static const char not_found[] = "404 page not found\n";
	const bool head_only = !strncmp(client->start, "HEAD ", 5);
	const char *query = query_of(client->start, head_only ? "HEAD " : "GET ");
	const bool is_brief = query && strstr(query, "histograms=false");
	struct page **page = &server->pages[is_brief];

	if (!query) {
		set_head(client, "404 Not Found", "text/plain", strlen(not_found), head_only ? "" : not_found);
		return;
	}
	if (!*page)
		*page = make_page(server, is_brief);
	client->deadline_ms = clock_steady_ms() + TIMEOUT_MS;
	if (!*page) {
		set_head(client, "503 Service Unavailable", "text/plain", 0, "");
		return;
	}
	set_head(client, "200 OK", "text/plain; version=0.0.4; charset=utf-8", (*page)->size, "");
	if (!head_only) {
		client->body = *page;
		client->body->users++;
	}
}

/* False: the connection has ended. */
static bool receive(struct metrics_server *server, struct client *client)
{
	char bytes[1024];
	const ssize_t size = recv(client->fd, bytes, sizeof(bytes), 0);

	if (size <= 0)
		return size && errno == EAGAIN;
	for (ssize_t i = 0; i < size; i++, client->received++) {
		if (!client->started && (bytes[i] == '\r' || bytes[i] == '\n')) /* section 2.2 */
			continue;
		if (client->started < sizeof(client->start) - 1)
			client->start[client->started++] = bytes[i];
		if (bytes[i] != '\r')
			client->newlines = bytes[i] == '\n' ? client->newlines + 1 : 0;
		if (client->phase == READING && client->newlines == 2)
			respond(server, client);
	}
	return client->received <= REQUEST_BYTES_MAX;
}

static bool transmit(struct client *client)
{
	const size_t total = client->head_size + (client->body ? client->body->size : 0);
	const bool in_head = client->sent < client->head_size;
	const char *from = in_head ? client->head + client->sent : client->body->text + (client->sent - client->head_size);
	const size_t left = (in_head ? client->head_size : total) - client->sent;
	const ssize_t size = send(client->fd, from, left, MSG_NOSIGNAL | MSG_MORE); /* the shutdown sends the rest */

	if (size < 0)
		return errno == EAGAIN;
	client->sent += (size_t)size;
	client->deadline_ms = clock_steady_ms() + TIMEOUT_MS;
	if (client->sent < total)
		return true;
	release_page(&client->body);
	client->phase = CLOSING;
	return !shutdown(client->fd, SHUT_WR);
}

/*
 * With every place taken, a client that has its response, sends no request or has stalled makes room. NULL: all are being answered.
 */
static struct client *find_place(struct metrics_server *server)
{
	struct client *oldest = NULL, *stalled = NULL;

	for (struct client *c = server->clients; c < server->clients + CONNECTIONS_MAX; c++) {
		if (c->phase == FREE)
			return c;
		if (c->phase != WRITING && (!oldest || c->turn < oldest->turn))
			oldest = c;
		if (c->deadline_ms - TIMEOUT_MS + STALL_MS < clock_steady_ms())
			stalled = c;
	}
	return oldest ?: stalled;
}

static void accept_client(struct metrics_server *server)
{
	struct client *place = find_place(server);
	const int fd = place ? accept4(server->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK) : -1;

	if (fd < 0) { /* without a place or a descriptor the listener would stay readable */
		server->accepts_at_ms = clock_steady_ms() + PAGE_MS;
		return;
	}
	if (place->phase != FREE)
		drop(place);
	*place = (struct client){.phase = READING, .fd = fd, .deadline_ms = clock_steady_ms() + TIMEOUT_MS};
	place->turn = server->accepted++;
}

/* False: the server is to stop. */
static bool serve_once(struct metrics_server *server)
{
	enum { LISTENER = CONNECTIONS_MAX, STOP, COUNT };
	const bool accepts = clock_steady_ms() >= server->accepts_at_ms;
	bool idle = accepts && !server->pages[0] && !server->pages[1];
	struct pollfd fds[COUNT] = {[LISTENER] = {.fd = accepts ? server->listener : -1, .events = POLLIN},
				    [STOP] = {.fd = server->stop, .events = POLLIN}};

	for (int i = 0; i < CONNECTIONS_MAX; i++) {
		const struct client *c = &server->clients[i];

		fds[i] = (struct pollfd){.fd = c->phase == FREE ? -1 : c->fd, .events = c->phase == WRITING ? POLLOUT : POLLIN};
		idle = idle && c->phase == FREE;
	}
	if (poll(fds, COUNT, idle ? -1 : PAGE_MS) < 0) /* ENOMEM, or a limit on descriptors below COUNT */
		(void)poll(&fds[STOP], 1, PAGE_MS);
	for (int i = 0; i < 2; i++)
		if (server->pages[i] && clock_steady_ms() - server->pages[i]->made_ms >= PAGE_MS)
			release_page(&server->pages[i]);
	for (int i = 0; i < CONNECTIONS_MAX; i++) {
		struct client *c = &server->clients[i];

		if (c->phase == FREE)
			continue;
		if ((fds[i].revents && !(c->phase == WRITING ? transmit(c) : receive(server, c))) || clock_steady_ms() >= c->deadline_ms)
			drop(c);
	}
	if (fds[LISTENER].revents)
		accept_client(server);
	return !fds[STOP].revents;
}

/* -- life -------------------------------------------------------------------------------------- */

static void *serve(void *context)
{
	struct metrics_server *server = context;

	while (serve_once(server))
		continue;
	for (int i = 0; i < CONNECTIONS_MAX; i++)
		if (server->clients[i].phase != FREE)
			drop(&server->clients[i]);
	release_page(&server->pages[0]);
	release_page(&server->pages[1]);
	return NULL;
}

/* Signals are for the threads that there were before. */
static int start_thread(struct metrics_server *server)
{
	int rc;

	server->stop = eventfd(0, EFD_CLOEXEC);
	if (server->stop < 0)
		return -errno;
	rc = aside_start_thread(&server->thread, serve, server);
	if (rc)
		close(server->stop);
	return rc;
}

int metrics_server_start(const char *address, const struct metrics_source *sources, size_t count,
			 struct metrics_server **out, struct error *error)
{
	struct metrics_server *server;
	int fd = -1, rc = listen_at(address, &fd, error);

	assert(count <= METRICS_SOURCES_MAX);
	if (rc)
		return rc;
	server = calloc(1, sizeof(*server));
	if (server) {
		memcpy(server->sources, sources, count * sizeof(*sources));
		server->source_count = count;
		server->listener = fd;
	}
	rc = server ? start_thread(server) : -ENOMEM;
	if (!rc) {
		*out = server;
		return 0;
	}
	close(fd);
	free(server);
	return error_set(error, rc, "--metrics-addr %.100s: the HTTP server did not start: %s", address, strerror(-rc));
}

void metrics_server_stop(struct metrics_server *server)
{
	if (!server)
		return;
	eventfd_write(server->stop, 1);
	pthread_join(server->thread, NULL);
	close(server->stop);
	close(server->listener);
	free(server);
}
