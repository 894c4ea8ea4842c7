/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/server.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/api/internal.h"

static const char *const default_groups[] = {"docker", "fairlead", NULL};

static void run(struct api_server *server);

void api_server_log(const struct api_server *server, const char *format, ...)
{
	char message[API_MESSAGE_BYTES_MAX];
	va_list args;

	if (!server->config.log)
		return;
	va_start(args, format);
	vsnprintf(message, sizeof(message), format, args);
	va_end(args);
	server->config.log(server->config.context, message);
}

static void on_mhd_log(void *argument, const char *format, va_list args)
{
	const struct api_server *server = argument;
	char message[API_MESSAGE_BYTES_MAX];

	vsnprintf(message, sizeof(message), format, args);
	message[strcspn(message, "\n")] = '\0';
	api_server_log(server, "%s", message);
}

static void on_timer(uv_timer_t *timer)
{
	run(timer->data);
}

static void on_soon(uv_idle_t *soon)
{
	run(soon->data);
}

static void on_epoll(uv_poll_t *poll, int status, int events)
{
	(void)status;
	(void)events;
	run(poll->data);
}

/* MHD says after each run when it wants the next at the latest. At once is the loop's next turn:
 * timers that are due again and again would let nobody else have one. */
static void rearm(struct api_server *server)
{
	MHD_UNSIGNED_LONG_LONG timeout_ms = 0;
	const bool wanted =
	    server->awake || MHD_get_timeout(server->daemon, &timeout_ms) == MHD_YES;

	uv_timer_stop(&server->timer);
	uv_idle_stop(&server->soon);
	if (wanted && timeout_ms)
		uv_timer_start(&server->timer, on_timer, timeout_ms, 0);
	else if (wanted)
		uv_idle_start(&server->soon, on_soon);
}

void api_server_wake(struct api_server *server)
{
	if (server->awake || server->stopping)
		return;
	server->awake = true;
	if (!server->running)
		rearm(server);
}

static void free_server(struct api_server *server)
{
	void (*on_stopped)(void *) = server->on_stopped;
	void *argument = server->argument;

	for (struct link *item = server->announced.next, *next; item != &server->announced; item = next) {
		next = item->next;
		free(item);
	}
	free(server->tables);
	free(server->where);
	free(server);
	if (on_stopped)
		on_stopped(argument);
}

void api_server_handle_opened(struct api_server *server)
{
	server->handles++;
}

void api_server_handle_closed(struct api_server *server)
{
	assert(server->handles);
	if (--server->handles == 0)
		free_server(server);
}

static void on_closed(uv_handle_t *handle)
{
	api_server_handle_closed(handle->data);
}

/* Nobody comes any more. */
static void shut_door(struct api_server *server)
{
	if (!server->remote)
		api_listen_remove(server->where, &server->listener);
	api_remote_close(server->remote);
	server->remote = NULL;
}

static void stop(struct api_server *server)
{
	struct link *item;

	server->stopping = true;
	shut_door(server);
	/* MHD will not stop over connections that are suspended, or upgraded and not closed. */
	for (item = server->requests.next; item != &server->requests; item = item->next)
		api_request_lose((struct api_request *)item);
	MHD_stop_daemon(server->daemon);
	server->daemon = NULL;
	assert(server->requests.next == &server->requests);
	assert(server->connections.next == &server->connections);
	uv_close((uv_handle_t *)&server->epoll, on_closed);
	uv_close((uv_handle_t *)&server->timer, on_closed);
	uv_close((uv_handle_t *)&server->soon, on_closed);
	uv_close((uv_handle_t *)&server->sweep, on_closed);
}

static void run(struct api_server *server)
{
	assert(!server->running);
	server->running = true;
	server->awake = false;
	MHD_run(server->daemon);
	server->running = false;
	if (server->stop_wanted)
		stop(server);
	else
		rearm(server);
}

/* A client whose turn it is for too long: MHD's own timeout takes a byte now and then for activity.
 */
static void on_sweep(uv_timer_t *timer)
{
	struct api_server *server = timer->data;
	const uint64_t now = uv_now(server->loop), max = server->config.timeout_s * UINT64_C(1000);

	if (!server->is_full)
		uv_timer_set_repeat(timer, max / API_SWEEP_PART);
	for (struct link *item = server->connections.next; item != &server->connections;
	     item = item->next) {
		struct connection *connection = (struct connection *)item;
		const uint64_t patience = connection->surplus ? API_REFUSED_MS : max;

		if (!connection->clients_turn || now - connection->since_ms < patience)
			continue;
		connection->clients_turn = false;
		server->counters.late_total++;
		shutdown(connection->fd, SHUT_RDWR); /* MHD sees the end of it, and closes */
	}
}

static void has_filled_up(struct api_server *server)
{
	char message[128];

	server->is_full = true;
	snprintf(message, sizeof(message),
		 "%u clients are connected to the Engine API: others are refused",
		 server->config.connections_max);
	if (server->config.warn)
		server->config.warn(server->config.context, message);
	else
		api_server_log(server, "%s", message);
	if (uv_timer_get_due_in(&server->sweep) > API_REFUSED_MS)
		uv_timer_start(&server->sweep, on_sweep, API_REFUSED_MS,
			       API_REFUSED_MS / API_SWEEP_PART);
}

/* NULL: there is none with this descriptor. */
static struct connection *take_announced(struct api_server *server, int fd)
{
	for (struct link *item = server->announced.next; item != &server->announced; item = item->next) {
		struct connection *connection = (struct connection *)item;

		if (connection->fd != fd)
			continue;
		link_remove(item);
		return connection;
	}
	return NULL;
}

/* With its caller. Whoever came over TLS is never asked of the socket pair, whose other end is the daemon. */
static struct connection *identify(struct api_server *server, int fd)
{
	struct connection *connection;

	if (server->listener.fd < 0)
		return take_announced(server, fd);
	connection = calloc(1, sizeof(*connection));
	if (connection)
		api_caller_of_socket(fd, &connection->caller);
	return connection;
}

static void connection_opened(struct api_server *server, struct MHD_Connection *mhd, void **slot)
{
	const union MHD_ConnectionInfo *info =
	    MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CONNECTION_FD);
	struct connection *connection = identify(server, info->connect_fd);
	const uint64_t period_ms = server->config.timeout_s * UINT64_C(1000) / API_SWEEP_PART;

	*slot = connection;
	if (!connection)
		return; /* its first request will not be taken */
	connection->server = server;
	connection->fd = info->connect_fd;
	connection->clients_turn = true;
	connection->since_ms = uv_now(server->loop);
	if (server->counters.connections++ == 0)
		uv_timer_start(&server->sweep, on_sweep, period_ms, period_ms);
	connection->surplus = server->counters.connections > server->config.connections_max;
	if (connection->surplus && !server->is_full)
		has_filled_up(server);
	link_add(&server->connections, &connection->link);
}

static void connection_closed(struct api_server *server, void **slot)
{
	struct connection *connection = *slot;

	*slot = NULL;
	if (!connection)
		return;
	link_remove(&connection->link);
	free(connection);
	if (--server->counters.connections == 0)
		uv_timer_stop(&server->sweep);
	/* Those that are refused come and go: one line for all of them. */
	if (server->counters.connections < server->config.connections_max)
		server->is_full = false;
	api_server_wake(server); /* at its limit MHD looks for room to accept only when it is run */
}

static void on_connection(void *argument, struct MHD_Connection *mhd, void **slot,
			  enum MHD_ConnectionNotificationCode code)
{
	if (code == MHD_CONNECTION_NOTIFY_STARTED)
		connection_opened(argument, mhd, slot);
	else
		connection_closed(argument, slot);
}

/* Targets are unescaped by path.c and query.c, after they were cut. */
static size_t leave_escaped(void *argument, struct MHD_Connection *mhd, char *text)
{
	(void)argument;
	(void)mhd;
	return strlen(text);
}

static struct MHD_Daemon *start_daemon(struct api_server *server)
{
	/* MHD refuses to be told of a socket where it is to have none. */
	const struct MHD_OptionItem door[] = {
	    {server->remote ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, server->listener.fd, NULL},
	    {MHD_OPTION_END, 0, NULL}};

	return MHD_start_daemon(
	    (server->remote ? MHD_USE_NO_LISTEN_SOCKET : 0) | MHD_USE_EPOLL |
		MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE | MHD_USE_ERROR_LOG,
	    0, NULL, NULL, api_request_access, server,                        /* options: */
	    MHD_OPTION_EXTERNAL_LOGGER, on_mhd_log, server,                   /* the first */
	    MHD_OPTION_ARRAY, door,                                           /* */
	    MHD_OPTION_URI_LOG_CALLBACK, api_request_open, server,            /* */
	    MHD_OPTION_UNESCAPE_CALLBACK, leave_escaped, NULL,                /* */
	    MHD_OPTION_NOTIFY_COMPLETED, api_request_close, server,           /* */
	    MHD_OPTION_NOTIFY_CONNECTION, on_connection, server,              /* */
	    MHD_OPTION_CONNECTION_LIMIT,                                      /* */
	    server->config.connections_max + API_REFUSED_MAX,                 /* */
	    MHD_OPTION_CONNECTION_TIMEOUT, server->config.timeout_s,          /* */
	    MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)API_CONNECTION_BYTES, /* */
	    MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1, MHD_OPTION_END);
}

static int start_handles(struct api_server *server, struct error *error)
{
	const union MHD_DaemonInfo *info =
	    MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD);
	int rc = info ? uv_poll_init(server->loop, &server->epoll, info->epoll_fd) : UV_EINVAL;

	if (rc < 0)
		return error_set(error, rc, "%s: %s", server->where, uv_strerror(rc));
	uv_timer_init(server->loop, &server->timer);
	uv_idle_init(server->loop, &server->soon);
	uv_timer_init(server->loop, &server->sweep);
	server->epoll.data = server->timer.data = server->soon.data = server->sweep.data = server;
	server->handles = 4;
	uv_poll_start(&server->epoll, UV_READABLE, on_epoll);
	rearm(server);
	return 0;
}

static void set_defaults(struct api_config *config)
{
	if (!config->groups)
		config->groups = default_groups;
	if (!config->connections_max)
		config->connections_max = API_CONNECTIONS_MAX;
	if (!config->timeout_s)
		config->timeout_s = API_TIMEOUT_S;
	if (!config->body_bytes_max)
		config->body_bytes_max = API_BODY_BYTES_MAX;
}

static bool set_tables(struct api_server *server)
{
	const size_t given = server->config.table_count;

	server->tables = calloc(given + 2, sizeof(*server->tables));
	if (!server->tables)
		return false;
	if (given)
		memcpy(server->tables, server->config.tables, given * sizeof(*server->tables));
	server->table_count = given;
	if (server->config.alone)
		return true;
	server->tables[given] = (struct api_routes){
	    .routes = api_system_routes, .count = api_system_route_count, .context = server};
	server->tables[given + 1] =
	    (struct api_routes){.routes = api_endpoints, .count = api_endpoint_count};
	server->table_count = given + 2;
	return true;
}

static struct api_server *create(uv_loop_t *loop, const struct api_config *config)
{
	struct api_server *server = calloc(1, sizeof(*server));

	if (!server)
		return NULL;
	server->loop = loop;
	server->config = *config;
	server->where = strdup(config->path ? config->path : config->tcp->address);
	link_init(&server->connections);
	link_init(&server->requests);
	link_init(&server->announced);
	set_defaults(&server->config);
	if (server->where && set_tables(server))
		return server;
	free(server->where);
	free(server);
	return NULL;
}

/* Over TCP, with a certificate. */
static void on_remote(void *context, int fd, const struct api_caller *caller)
{
	static const struct sockaddr nowhere = {.sa_family = AF_UNIX};
	struct api_server *server = context;
	struct connection *connection = calloc(1, sizeof(*connection));

	free(take_announced(server, fd)); /* MHD has closed an earlier one of this number, without a word */
	if (!connection) {
		close(fd);
		return;
	}
	connection->fd = fd;
	connection->caller = *caller;
	link_add(&server->announced, &connection->link);
	/* MHD takes it now or in its next run, as its version has it, and closes it where there is no room. */
	MHD_add_connection(server->daemon, fd, &nowhere, sizeof(nowhere.sa_family));
	api_server_wake(server);
}

static void on_refused(void *context, const char *who, const char *why)
{
	api_server_log(context, "%s was not let in: %s", who, why);
}

static int open_door(struct api_server *server, const struct api_config *config,
		     struct error *error)
{
	const struct api_remote_events events = {on_remote, on_refused, server};

	if (config->listener) {
		server->listener = *config->listener;
		return 0;
	}
	if (config->path)
		return api_listen(server->where, server->config.groups, &server->listener, error);
	server->plain_tcp = !config->tcp->certificate;
	if (server->plain_tcp)
		return api_listen_tcp(server->where, &server->listener, error);
	server->listener.fd = -1;
	return api_remote_open(server->loop, config->tcp, &events, &server->remote, error);
}

int api_server_start(uv_loop_t *loop, const struct api_config *config, struct api_server **out,
		     struct error *error)
{
	struct api_server *server = create(loop, config);
	int rc;

	if (!server)
		return error_set(error, -ENOMEM, "out of memory");
	rc = open_door(server, config, error);
	if (rc < 0)
		goto no_door;
	server->daemon = start_daemon(server);
	rc = server->daemon ? start_handles(server, error)
			    : error_set(error, -ENOMEM, "%s: the HTTP server did not start",
					  server->where);
	if (rc == 0) {
		*out = server;
		return 0;
	}
	shut_door(server);
	if (server->daemon)
		MHD_stop_daemon(server->daemon); /* closes the socket */
	else if (server->listener.fd >= 0)
		close(server->listener.fd);
no_door:
	free(server->tables);
	free(server->where);
	free(server);
	return rc;
}

void api_server_stop(struct api_server *server, void (*on_stopped)(void *argument), void *argument)
{
	assert(!server->stopping && !server->stop_wanted);
	server->on_stopped = on_stopped;
	server->argument = argument;
	if (server->running)
		server->stop_wanted = true;
	else
		stop(server);
}

bool api_server_has_path(const struct api_server *server)
{
	return !server->remote && api_listen_is_there(server->where, &server->listener);
}

struct api_listener api_server_listener(const struct api_server *server)
{
	return server->listener;
}

struct api_counters api_server_counters(const struct api_server *server)
{
	return server->counters;
}
