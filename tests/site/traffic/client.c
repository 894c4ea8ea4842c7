// SPDX-License-Identifier: BSD-2-Clause
/*
 * site-client RUSH ADDRESS SERVER...: keeps opening connections of all kinds to ADDRESS, and checks each record that arrives.
 * RUSH more open each second, evenly, and last for one push.
 * A control connection goes straight to each SERVER. It shares this process, so it suffers every stall that the others do.
 * If it ends early, another replaces it.
 *
 * A connection ends with a last request, which must be answered. All do so when the standard input closes. The output:
 *
 *   wait ID FROM TO
 *   end ID KIND PORT RESULT SERVER OPENED ANSWERED HEARD ENDED CONNECTED
 *
 * An answer that was due at FROM came at TO. HEARD is the time of the last good record, and CONNECTED that of the handshake's
 * success. 0 stands for never.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "record.h"

#define REPORTED_WAIT_S    0.05
#define OPENING_PATIENCE_S 5.0
#define PATIENCE_S         40.0 /* TCP's seventh retransmission comes after 26 s */
#define PORT_REST_S        0.01

enum { LIFELONG_PER_KIND = 4, FIRST_UDP_PORT = 10000, SERVERS_MAX = 8 };

static const struct {
	const char *name;
	double opens_every_s, asks_every_s; /* 0: never */
	double lifetime_s;                  /* 0: one of lifetimes_s */
	bool is_udp;
} kinds[KIND_COUNT] = {
    [KIND_SHORT] = {"short", .opens_every_s = 0.05},
    [KIND_IDLE] = {"idle", .opens_every_s = 0.5},
    [KIND_CHAT] = {"chat", .opens_every_s = 0.7, .asks_every_s = PERIOD_S},
    [KIND_PUSH] = {"push", .opens_every_s = 1.1},
    [KIND_DOWNLOAD] = {"download", .opens_every_s = 3.1},
    [KIND_UDP] = {"udp", .opens_every_s = 0.9, .asks_every_s = PERIOD_S, .is_udp = true},
    /* Each move of the address meets one of these before its copy. */
    [KIND_CALL] = {"call", .opens_every_s = 0.05, .asks_every_s = 0.01, .lifetime_s = 0.25, .is_udp = true},
    [KIND_RUSH] = {"rush", .lifetime_s = 1.2 * PERIOD_S},
    [KIND_CONTROL] = {"control", .opens_every_s = 0.1, .asks_every_s = 0.02},
};

/* The connections of a kind take these in turn. */
static const double lifetimes_s[] = {20, 1, 60, 6};

struct connection {
	int fd; /* 0: the slot is free */
	uint16_t port;
	struct record request, first_answer, partial;
	size_t partial_bytes;
	uint32_t next_number;
	double opened, connected, answered, heard;
	double awaited; /* when the next record is due; 0 if none is */
	double ask_at, close_at;
};

struct control {
	const struct addrinfo *server;
	bool is_open;
};

struct client {
	int epoll;
	const struct addrinfo *service;
	struct control controls[SERVERS_MAX + 1]; /* by the server's number */
	bool is_ending;
	uint32_t next_id, open_count, udp_ports_taken;
	uint32_t opened[KIND_COUNT];
	double open_at[KIND_COUNT];
	double rush_rate;
	int fd_end; /* above all that are open */
	struct connection by_fd[OPEN_MAX];
	double closed_at[UINT16_MAX + 1]; /* by port */
};

static void watch(const struct client *client, int operation, int fd, uint32_t events)
{
	struct epoll_event event = {.events = events, .data.fd = fd};

	must(epoll_ctl(client->epoll, operation, fd, &event), "epoll_ctl");
}

static void finish(struct client *client, struct connection *connection, const char *result)
{
	printf("end %u %s %u %s %u %.4f %.4f %.4f %.4f %.4f\n", connection->request.connection,
	       kinds[connection->request.kind].name, connection->port, result, connection->first_answer.server, connection->opened,
	       connection->answered, connection->heard, now_s(), connection->connected);
	if (connection->request.kind == KIND_CONTROL)
		client->controls[connection->first_answer.server].is_open = false;
	close(connection->fd);
	client->closed_at[connection->port] = now_s();
	connection->fd = 0;
	client->open_count--;
}

static const char *result_of_error(int error)
{
	switch (error) {
	case ECONNREFUSED:
		return "refused";
	case ECONNRESET:
	case EPIPE:
		return "reset";
	default:
		return "unreachable";
	}
}

static bool uses_udp_port(const struct client *client, uint16_t port)
{
	for (const struct connection *each = client->by_fd; each < client->by_fd + client->fd_end; each++)
		if (each->fd && each->port == port && kinds[each->request.kind].is_udp)
			return true;
	return false;
}

/* The balancer would rightly continue a port's earlier flow. The ports last for 40 minutes, by when that has expired. */
static uint16_t take_udp_port(struct client *client)
{
	for (;;) {
		const uint16_t port = (uint16_t)(FIRST_UDP_PORT + client->udp_ports_taken++ % (UINT16_MAX - FIRST_UDP_PORT));

		if (!uses_udp_port(client, port))
			return port;
	}
}

static int dial(struct client *client, enum kind kind, const struct addrinfo *to, uint16_t *port)
{
	const int type = kinds[kind].is_udp ? SOCK_DGRAM : SOCK_STREAM;
	const int fd = must(socket(to->ai_family, type | SOCK_NONBLOCK, 0), "socket");
	struct sockaddr_in6 own = {.sin6_family = (sa_family_t)to->ai_family}; /* IPv4 has its port in the same place */
	socklen_t length = to->ai_addrlen;

	if (fd >= OPEN_MAX)
		errx(2, "too many connections");
	if (kinds[kind].is_udp) {
		own.sin6_port = htons(take_udp_port(client));
		must(bind(fd, (struct sockaddr *)&own, length), "bind");
	}
	if (connect(fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS)
		err(2, "connect");
	must(getsockname(fd, (struct sockaddr *)&own, &length), "getsockname");
	*port = ntohs(own.sin6_port);
	return fd;
}

/*
 * A rush overflows TIME-WAIT, so a port may be reused within microseconds. Linux drops a SYN that meets the last ACK of the
 * port's former connection (SKB_DROP_REASON_TCP_CLOSE), with or without a balancer. So the client takes another port.
 */
static struct connection *begin(struct client *client, enum kind kind, const struct addrinfo *to, double lifetime_s)
{
	const double now = now_s();
	uint16_t port;
	int fd = dial(client, kind, to, &port);

	while (now - client->closed_at[port] < PORT_REST_S) {
		close(fd);
		fd = dial(client, kind, to, &port);
	}
	client->by_fd[fd] = (struct connection){
	    .fd = fd,
	    .port = port,
	    .request = {.connection = client->next_id++, .kind = (uint8_t)kind, .is_last = kind == KIND_SHORT},
	    .opened = now,
	    .awaited = now,
	    .close_at = now + lifetime_s,
	};
	if (fd >= client->fd_end)
		client->fd_end = fd + 1;
	client->opened[kind]++;
	client->open_count++;
	watch(client, EPOLL_CTL_ADD, fd, EPOLLOUT);
	return &client->by_fd[fd];
}

/* due: when the request should have left. A stall of this process thus counts as a wait. */
static void ask(struct client *client, struct connection *connection, double due)
{
	if (connection->awaited == 0)
		connection->awaited = due;
	connection->ask_at = now_s() + kinds[connection->request.kind].asks_every_s;
	if (send(connection->fd, &connection->request, sizeof(struct record), MSG_NOSIGNAL) < 0)
		finish(client, connection, result_of_error(errno));
}

/* Returns what is wrong with a record, or NULL. */
static const char *check(const struct connection *connection, const struct record *record)
{
	const struct record *first = &connection->first_answer;

	if (record->connection != connection->request.connection)
		return "foreign-data";
	if (record->server != first->server || record->source != first->source)
		return "moved";
	if (!kinds[connection->request.kind].is_udp && record->number != connection->next_number)
		return "foreign-data";
	return NULL;
}

static void take(struct client *client, struct connection *connection, const struct record *record, double now)
{
	if (connection->answered == 0) {
		connection->answered = now;
		connection->first_answer = *record;
	}

	const char *fault = check(connection, record);

	if (fault) {
		finish(client, connection, fault);
		return;
	}
	if (connection->awaited > 0 && now - connection->awaited > REPORTED_WAIT_S)
		printf("wait %u %.4f %.4f\n", record->connection, connection->awaited, now);
	connection->next_number++;
	connection->heard = now;
	if (record->is_last)
		finish(client, connection, "ok");
	else if (connection->request.is_last)
		connection->awaited = now;
	else if (kind_pushed_records(connection->request.kind))
		connection->awaited = now + PERIOD_S;
	else
		connection->awaited = 0;
}

static void receive(struct client *client, struct connection *connection)
{
	struct record input[BURST_RECORDS];

	input[0] = connection->partial;

	const ssize_t got =
	    read(connection->fd, (char *)input + connection->partial_bytes, sizeof(input) - connection->partial_bytes);

	if (got < 0 && errno == EAGAIN)
		return;
	if (got <= 0) {
		finish(client, connection, got ? result_of_error(errno) : "closed");
		return;
	}

	const size_t bytes = connection->partial_bytes + (size_t)got;
	const size_t count = bytes / sizeof(struct record);
	const double now = now_s();

	connection->partial_bytes = bytes % sizeof(struct record);
	memcpy(&connection->partial, input + count, connection->partial_bytes);
	for (size_t i = 0; i < count && connection->fd; i++)
		take(client, connection, &input[i], now);
}

static bool wants_to_ask(const struct connection *connection, double now)
{
	if (connection->connected == 0 || now < connection->ask_at)
		return false;
	if (kinds[connection->request.kind].is_udp)
		return true;
	return kinds[connection->request.kind].asks_every_s > 0 && connection->awaited == 0;
}

static void tick(struct client *client, struct connection *connection, double now)
{
	const bool is_over = client->is_ending || now >= connection->close_at;

	if (connection->answered == 0 && now > connection->opened + OPENING_PATIENCE_S) {
		finish(client, connection, "timeout");
	} else if (connection->awaited > 0 && now > connection->awaited + PATIENCE_S) {
		finish(client, connection, "hung");
	} else if (is_over && connection->answered > 0 && !connection->request.is_last) {
		connection->request.is_last = true;
		ask(client, connection, now);
	} else if (wants_to_ask(connection, now)) {
		ask(client, connection, connection->ask_at);
	}
}

static double next_lifetime_s(const struct client *client, enum kind kind)
{
	const size_t lifetimes = sizeof(lifetimes_s) / sizeof(lifetimes_s[0]);

	if (kinds[kind].lifetime_s > 0)
		return kinds[kind].lifetime_s;
	return lifetimes_s[client->opened[kind] % lifetimes];
}

static void open_due(struct client *client, double now)
{
	for (enum kind kind = 0; kind < KIND_CONTROL; kind++) {
		if (now < client->open_at[kind])
			continue;
		client->open_at[kind] = now + kinds[kind].opens_every_s;
		begin(client, kind, client->service, next_lifetime_s(client, kind));
	}
}

/* It makes up for a stall of one tick at most, so that no burst follows a longer one. */
static void open_rush(struct client *client, double now)
{
	double *open_at = &client->open_at[KIND_RUSH];

	if (*open_at < now - TICK_MS / 1e3)
		*open_at = now - TICK_MS / 1e3;
	for (; *open_at <= now; *open_at += 1 / client->rush_rate)
		begin(client, KIND_RUSH, client->service, kinds[KIND_RUSH].lifetime_s);
}

static void open_controls(struct client *client, double now)
{
	if (now < client->open_at[KIND_CONTROL])
		return;
	client->open_at[KIND_CONTROL] = now + kinds[KIND_CONTROL].opens_every_s;
	for (uint32_t number = 1; number <= SERVERS_MAX; number++) {
		struct control *control = &client->controls[number];

		if (!control->server || control->is_open)
			continue;
		begin(client, KIND_CONTROL, control->server, LIFE_S)->first_answer.server = (uint8_t)number;
		control->is_open = true;
	}
}

/* The kernel reports a reset during the handshake as a refusal, so any other reset has come after it. */
static void end_handshake(struct client *client, struct connection *connection)
{
	int error;
	socklen_t length = sizeof(error);

	must(getsockopt(connection->fd, SOL_SOCKET, SO_ERROR, &error, &length), "getsockopt");
	if (!error || error == ECONNRESET || error == EPIPE)
		connection->connected = now_s();
	if (error) {
		finish(client, connection, result_of_error(error));
		return;
	}
	watch(client, EPOLL_CTL_MOD, connection->fd, EPOLLIN);
	ask(client, connection, connection->opened);
}

static void handle(struct client *client, int fd)
{
	struct connection *connection = &client->by_fd[fd];

	if (fd == STDIN_FILENO) {
		client->is_ending = true;
		watch(client, EPOLL_CTL_DEL, fd, 0);
	} else if (connection->connected > 0) {
		receive(client, connection);
	} else {
		end_handshake(client, connection);
	}
}

static void turn(struct client *client)
{
	struct epoll_event ready[READY_MAX];
	const int count = epoll_wait(client->epoll, ready, READY_MAX, client->rush_rate > 0 ? 1 : TICK_MS);
	const double now = now_s();

	for (int i = 0; i < count; i++)
		handle(client, ready[i].data.fd);
	while (client->fd_end && !client->by_fd[client->fd_end - 1].fd)
		client->fd_end--;
	for (int fd = 0; fd < client->fd_end; fd++)
		if (client->by_fd[fd].fd)
			tick(client, &client->by_fd[fd], now);
	if (client->is_ending)
		return;
	open_controls(client, now);
	open_due(client, now);
	if (client->rush_rate > 0)
		open_rush(client, now);
}

int main(int argc, char **argv)
{
	static struct client client;

	if (argc < 4 || argc > 3 + SERVERS_MAX)
		errx(2, "usage: site-client RUSH ADDRESS SERVER...");
	alarm(LIFE_S);
	allow_open_files();
	setlinebuf(stdout);
	client.rush_rate = strtod(argv[1], NULL);
	client.service = endpoint_parse(argv[2]);
	client.epoll = must(epoll_create1(0), "epoll_create1");
	watch(&client, EPOLL_CTL_ADD, STDIN_FILENO, EPOLLIN);
	for (int i = 3; i < argc; i++)
		client.controls[i - 2].server = endpoint_parse(argv[i]);
	open_controls(&client, now_s());
	for (enum kind kind = KIND_IDLE; kind < KIND_CALL; kind++)
		for (int i = 0; i < LIFELONG_PER_KIND; i++)
			begin(&client, kind, client.service, LIFE_S);
	while (!client.is_ending || client.open_count)
		turn(&client);
	return 0;
}
