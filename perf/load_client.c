/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_client.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#include "perf/load_request.h"

static bool is_udp(const struct load_pool *pool)
{
	return pool->target->protocol == LOAD_UDP;
}

static void become_idle(struct load_pool *pool, struct load_client *client, int64_t now_ns)
{
	client->phase = LOAD_IDLE;
	client->idle_since_ns = now_ns;
	STAILQ_INSERT_TAIL(&pool->idle, client, next_idle);
	pool->idle_count++;
}

void load_client_init(struct load_pool *pool, struct load_client *client)
{
	client->stream.fd = -1;
	become_idle(pool, client, 0);
}

static void hang_up(struct load_client *client)
{
	load_stream_close(&client->stream);
	client->events = 0;
	client->last_id[0] = '\0';
}

static int watch(struct load_pool *pool, struct load_client *client)
{
	const bool writes = client->stream.wants_write || (client->phase == LOAD_ASKING && client->sent < pool->request_size);
	struct epoll_event event = {.events = EPOLLIN | (writes ? EPOLLOUT : 0), .data.ptr = client};
	const int how = client->events ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;

	if (client->stream.fd < 0 || event.events == client->events)
		return 0;
	client->events = event.events;
	return epoll_ctl(pool->epoll, how, client->stream.fd, &event) ? -errno : 0;
}

/* -- outcomes --------------------------------------------------------------------------------- */

static void note_error(struct load_pool *pool, const char *text)
{
	if (!*pool->result.first_error)
		snprintf(pool->result.first_error, sizeof(pool->result.first_error), "%s", text);
}

static void count_break(struct load_pool *pool, int64_t now_ns)
{
	load_result_count_break(&pool->result, pool->begin_ns ? (double)(now_ns - pool->begin_ns) / 1e9 : 0);
}

/* A UDP flow outlives a lost datagram, so that the target sees the same flows throughout. */
static void fail(struct load_pool *pool, struct load_client *client, enum load_count outcome, const char *why)
{
	const int64_t now_ns = clock_read_ns(CLOCK_MONOTONIC);
	const bool established = client->phase == LOAD_ASKING;

	note_error(pool, why);
	pool->result.count[outcome]++;
	if (established && !is_udp(pool) && outcome != LOAD_MALFORMED)
		count_break(pool, now_ns);
	if (!established || !is_udp(pool) || pool->mode == LOAD_CONNECTIONS)
		hang_up(client);
	become_idle(pool, client, now_ns);
}

/* error: of the stream; 0: the peer has closed it. */
static void fail_stream(struct load_pool *pool, struct load_client *client, int error)
{
	enum load_count outcome = is_udp(pool) ? LOAD_REFUSED : LOAD_BROKEN;
	char why[LOAD_ERROR_SIZE];

	if (client->phase == LOAD_CONNECTING)
		outcome = error == -EPROTO ? LOAD_TLS_FAILED : LOAD_REFUSED;
	load_stream_explain(&client->stream, error, why, sizeof(why));
	fail(pool, client, outcome, why);
}

void load_client_expire(struct load_pool *pool, struct load_client *client, int64_t now_ns)
{
	if (client->phase != LOAD_IDLE && now_ns >= client->limit_ns)
		fail(pool, client, LOAD_LATE,
		     client->phase == LOAD_CONNECTING ? "no connection within --timeout" : "no response within --timeout");
}

static void count_id(struct load_result *result, struct load_client *client)
{
	const char *id = client->answer.id;

	if (!*id) {
		result->count[LOAD_WITHOUT_ID]++;
		return;
	}
	load_result_count_backend(result, id, 1);
	result->count[LOAD_MOVES] += *client->last_id && strcmp(client->last_id, id) != 0;
	memcpy(client->last_id, id, sizeof(client->last_id));
}

static void count_latency(struct load_pool *pool, int64_t latency_ns, int64_t now_ns)
{
	int64_t least_ns = *pool->least_ns;

	while (latency_ns < least_ns && !atomic_compare_exchange_weak(pool->least_ns, &least_ns, latency_ns)) {
	}
	histogram_add(&pool->result.latency, (uint64_t)latency_ns);
	pool->in_window += now_ns - *pool->least_ns <= pool->end_ns;
}

static void complete(struct load_pool *pool, struct load_client *client)
{
	const int64_t now_ns = clock_read_ns(CLOCK_MONOTONIC);
	const unsigned int status = client->answer.status; /* 0 for an echo */
	struct load_result *result = &pool->result;
	char why[32];

	if (status >= 400) {
		snprintf(why, sizeof(why), "status %u", status);
		note_error(pool, why);
		result->count[status >= 500 ? LOAD_5XX : LOAD_4XX]++;
	} else {
		result->count[LOAD_ANSWERED]++;
		if (status)
			result->count[status >= 300 ? LOAD_3XX : LOAD_2XX]++;
		count_latency(pool, now_ns - client->due_ns, now_ns);
		if (pool->plan->id)
			count_id(result, client);
	}
	/* A server may respond before it has read the whole body. */
	if (pool->mode == LOAD_CONNECTIONS || client->answer.closes || client->sent < pool->request_size)
		hang_up(client);
	become_idle(pool, client, now_ns);
}

/* -- receiving -------------------------------------------------------------------------------- */

static void take_http(struct load_pool *pool, struct load_client *client, size_t length)
{
	answer_take(&client->answer, pool->bytes, length);
	if (client->answer.state == ANSWER_WRONG)
		fail(pool, client, LOAD_MALFORMED, "the response is not valid HTTP/1.x");
	else if (client->answer.state == ANSWER_DONE)
		complete(pool, client);
}

static void take_tcp_echo(struct load_pool *pool, struct load_client *client, size_t length)
{
	load_request_set_serial(pool->request, client->serial);
	if (length > client->sent - client->echoed || memcmp(pool->bytes, pool->request + client->echoed, length) != 0) {
		fail(pool, client, LOAD_MALFORMED, "the echo differs from the request");
		return;
	}
	client->echoed += length;
	if (client->echoed == pool->request_size)
		complete(pool, client);
}

/* The reply ends with the request. The server may put its name before it. */
static void take_udp_echo(struct load_pool *pool, struct load_client *client, size_t length)
{
	const size_t size = pool->request_size, prefix = length - size;

	load_request_set_serial(pool->request, client->serial);
	if (length < size ||
	    memcmp(pool->bytes + prefix + LOAD_SERIAL_SIZE, pool->request + LOAD_SERIAL_SIZE, size - LOAD_SERIAL_SIZE) != 0) {
		fail(pool, client, LOAD_MALFORMED, "the echo differs from the request");
	} else if (memcmp(pool->bytes + prefix, pool->request, LOAD_SERIAL_SIZE) != 0) {
		pool->result.count[LOAD_STALE]++;
	} else {
		answer_take_word(&client->answer, pool->bytes, prefix);
		complete(pool, client);
	}
}

/* Anything that arrives between two requests ends a TCP connection: a FIN, a reset or a 408. */
static void take_unasked(struct load_pool *pool, struct load_client *client, ssize_t length)
{
	if (is_udp(pool)) {
		pool->result.count[LOAD_STALE] += length >= 0;
		return;
	}
	count_break(pool, clock_read_ns(CLOCK_MONOTONIC));
	hang_up(client);
}

static void receive(struct load_pool *pool, struct load_client *client)
{
	const ssize_t length = load_stream_read(&client->stream, pool->bytes, sizeof(pool->bytes));

	if (length == -EAGAIN)
		return;
	if (client->phase == LOAD_IDLE)
		take_unasked(pool, client, length);
	else if (length >= 0 && is_udp(pool))
		take_udp_echo(pool, client, (size_t)length);
	else if (length > 0)
		(pool->target->protocol == LOAD_TCP ? take_tcp_echo : take_http)(pool, client, (size_t)length);
	else if (!length && answer_ends(&client->answer))
		complete(pool, client);
	else
		fail_stream(pool, client, (int)length);
}

/* -- sending ---------------------------------------------------------------------------------- */

static void transmit(struct load_pool *pool, struct load_client *client)
{
	ssize_t length = 0;

	if (!load_target_is_http(pool->target))
		load_request_set_serial(pool->request, client->serial);
	while (client->sent < pool->request_size &&
	       (length = load_stream_write(&client->stream, pool->request + client->sent, pool->request_size - client->sent)) > 0)
		client->sent += (size_t)length;
	if (length >= 0 || length == -EAGAIN)
		return;
	if (client->sent) /* the server may have refused the body with a response */
		receive(pool, client);
	if (client->phase == LOAD_ASKING)
		fail_stream(pool, client, (int)length);
}

static void ask(struct load_pool *pool, struct load_client *client)
{
	answer_begin(&client->answer, pool->plan->id, !strcmp(pool->plan->method, "HEAD"));
	client->phase = LOAD_ASKING;
	client->serial = ++pool->serial;
	client->sent = client->echoed = 0;
	transmit(pool, client);
}

static void establish(struct load_pool *pool, struct load_client *client)
{
	const int rc = load_stream_establish(&client->stream);

	if (rc == -EAGAIN)
		return;
	if (rc) {
		fail_stream(pool, client, rc);
		return;
	}
	pool->result.count[LOAD_OPENED]++;
	if (client->has_request)
		ask(pool, client);
	else
		become_idle(pool, client, 0);
}

static int dial(struct load_pool *pool, struct load_client *client)
{
	int rc = load_stream_open(&client->stream, pool->plan, pool->target);

	if (rc)
		return rc;
	client->phase = LOAD_CONNECTING;
	rc = load_stream_connect(&client->stream, pool->target);
	if (rc == -EADDRNOTAVAIL || rc == -EAGAIN) /* no port left: for TCP, for UDP */
		return -EADDRNOTAVAIL;
	if (rc)
		fail_stream(pool, client, rc);
	return 0;
}

int load_client_start(struct load_pool *pool, int64_t due_ns, int64_t now_ns)
{
	struct load_client *client = STAILQ_FIRST(&pool->idle);
	int rc = 0;

	STAILQ_REMOVE_HEAD(&pool->idle, next_idle);
	pool->idle_count--;
	client->has_request = due_ns != 0;
	client->due_ns = due_ns;
	client->limit_ns = now_ns + (int64_t)(pool->plan->timeout_s * 1e9);
	if (client->stream.fd < 0)
		rc = dial(pool, client);
	else
		ask(pool, client);
	return rc ? rc : watch(pool, client);
}

void load_client_handle(struct load_pool *pool, struct load_client *client, uint32_t events)
{
	if (client->phase == LOAD_CONNECTING) {
		establish(pool, client);
	} else {
		if (events != EPOLLOUT || client->stream.tls)
			receive(pool, client);
		if (client->phase == LOAD_ASKING && client->sent < pool->request_size)
			transmit(pool, client);
	}
	watch(pool, client); /* changing a registered descriptor cannot fail */
}
