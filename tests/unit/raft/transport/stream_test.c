/* SPDX-License-Identifier: BSD-2-Clause */
/* Two ends of a stream on 127.0.0.1, and a kernel that takes what it is told to take. */
#include <errno.h>
#include <stdio.h>

#include "raft/transport/wire.h"
#include "tests/unit/raft/transport/ends.h"

static struct tls_context *tls[2];
static struct stream_home home;
static uv_tcp_t listener;
static struct sockaddr_in address;

static struct side {
	struct stream *stream;
	bool ready;
	size_t received;
	unsigned int drained, ended;
	int err; /* why it was closed; 0: it is open */
	char why[100];
} writer, reader;

static int answer; /* the kernel's to the next writes, where it is not 0 */

int __real_uv_try_write(uv_stream_t *handle, const uv_buf_t buffers[], unsigned int count);
int __wrap_uv_try_write(uv_stream_t *handle, const uv_buf_t buffers[], unsigned int count);
int __wrap_uv_try_write(uv_stream_t *handle, const uv_buf_t buffers[], unsigned int count)
{
	return answer ? answer : __real_uv_try_write(handle, buffers, count);
}

static void ready(void *owner, const struct tls_identity *peer)
{
	(void)peer;
	((struct side *)owner)->ready = true;
}

static void data(void *owner, const uint8_t *bytes, size_t size)
{
	(void)bytes;
	((struct side *)owner)->received += size;
}

static void drained(void *owner)
{
	((struct side *)owner)->drained++;
}

static void ended(void *owner)
{
	((struct side *)owner)->ended++;
}

static void closed(void *owner, int err, const char *why)
{
	struct side *side = owner;

	assert_int_equal(side->err, 0);
	side->stream = NULL;
	side->err = err;
	snprintf(side->why, sizeof(side->why), "%s", why);
}

static const struct stream_events
    events = {.ready = ready, .data = data, .drained = drained, .closed = closed},
    half_open = {
	.ready = ready, .data = data, .drained = drained, .ended = ended, .closed = closed};
static const struct stream_events *reading = &events;
static unsigned int handshake_ms = PATIENCE_MS;

static void came(uv_stream_t *from, int status)
{
	assert_int_equal(status, 0);
	assert_int_equal(
	    stream_accept(&home, from, tls[1], handshake_ms, reading, &reader, &reader.stream), 0);
}

static void dial(unsigned int timeout_ms)
{
	assert_int_equal(stream_dial(&home, (const struct sockaddr *)&address, tls[0], timeout_ms,
				     &events, &writer, &writer.stream),
			 0);
}

static int listen_for_one(void **state)
{
	int size = sizeof(address);

	address =
	    (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	if (set_up_ends(state))
		return -1;
	for (uint64_t i = 0; i < 2; i++) {
		struct pki_pair pair = pki_member(pki, cluster, 0xa + i);
		const struct tls_pem pem = {pki_ca(pki), pair.certificate, pair.key};

		assert_int_equal(tls_context_new(&pem, &tls[i], NULL), 0);
		pki_pair_free(&pair);
	}
	writer = reader = (struct side){0};
	answer = 0;
	reading = &events;
	handshake_ms = PATIENCE_MS;
	home = (struct stream_home){.loop = &loop};
	uv_tcp_init(&loop, &listener);
	assert_int_equal(uv_tcp_bind(&listener, (const struct sockaddr *)&address, 0), 0);
	assert_int_equal(uv_listen((uv_stream_t *)&listener, 1, came), 0);
	uv_tcp_getsockname(&listener, (struct sockaddr *)&address, &size);
	return 0;
}

static void connect_sides(void)
{
	dial(PATIENCE_MS);
	wait_for(writer.ready && reader.ready);
}

static int connect_both(void **state)
{
	if (listen_for_one(state))
		return -1;
	connect_sides();
	return 0;
}

static int close_both_sides(void **state)
{
	stream_close(writer.stream);
	stream_close(reader.stream);
	uv_close((uv_handle_t *)&listener, NULL);
	uv_run(&loop, UV_RUN_NOWAIT);
	tls_context_free(tls[0]);
	tls_context_free(tls[1]);
	return tear_down_ends(state);
}

/* A full socket is no error: what it does not take waits, and its owner hears when it has gone. */
static void a_full_socket_takes_it_later(void **state)
{
	static const uint8_t bytes[1000];

	(void)state;
	answer = UV_EAGAIN;
	assert_int_equal(stream_write(writer.stream, bytes, sizeof(bytes)), 0);
	assert_true(stream_busy(writer.stream));
	answer = 0;
	wait_for(reader.received == sizeof(bytes) && writer.drained == 1);
	assert_false(stream_busy(writer.stream));
}

/* With TLS's records it is more than the largest message that waits. */
static void who_reads_the_largest_message_late_may_speak(void **state)
{
	static uint8_t largest[WIRE_PAYLOAD_MAX];

	(void)state;
	stream_pause(reader.stream, true);
	assert_int_equal(stream_write(reader.stream, "?", 1), 0);
	answer = UV_EAGAIN;
	assert_int_equal(stream_write(writer.stream, largest, sizeof(largest)), 0);
	answer = 0;
	wait_for(writer.received);
	assert_int_equal(writer.err, 0);
	stream_pause(reader.stream, false);
	wait_for(reader.received == sizeof(largest));
}

static void a_broken_socket_is_told_of_at_once(void **state)
{
	static const uint8_t bytes[1000];

	(void)state;
	answer = UV_EPIPE;
	assert_int_equal(stream_write(writer.stream, bytes, sizeof(bytes)), UV_EPIPE);
	assert_false(stream_busy(writer.stream));
}

static void assert_closed(struct side *side, int err, const char *why)
{
	wait_for(side->err);
	assert_int_equal(side->err, err);
	if (!strstr(side->why, why))
		fail_msg("\"%s\" says nothing of \"%s\"", side->why, why);
}

/* stream.h: "timeout_ms: until stream_settle is called" */
static void who_does_not_greet_in_time_is_closed(void **state)
{
	static uv_tcp_t mute;
	static uv_connect_t request;

	(void)state;
	handshake_ms = 20;
	uv_tcp_init(&loop, &mute);
	uv_tcp_connect(&request, &mute, (const struct sockaddr *)&address, NULL);
	assert_closed(&reader, -ETIMEDOUT, "no handshake in time");
	uv_close((uv_handle_t *)&mute, NULL);
	reader = (struct side){0};
	handshake_ms = PATIENCE_MS;
	dial(200);
	wait_for(writer.ready || writer.err);
	assert_closed(&writer, -ETIMEDOUT,
		      writer.ready ? "no greeting in time" : "no handshake in time");
	assert_closed(&reader, -EPIPE, "ended by the peer");
}

static void who_is_settled_may_be_silent(void **state)
{
	static uv_timer_t later;

	(void)state;
	dial(500);
	wait_for(writer.ready || writer.err);
	if (!writer.stream)
		skip(); /* the machine is too busy for a handshake */
	stream_settle(writer.stream);
	uv_timer_init(&loop, &later);
	uv_timer_start(&later, wake_loop, 600, 0);
	wait_for(!uv_is_active((uv_handle_t *)&later));
	uv_close((uv_handle_t *)&later, NULL);
	assert_int_equal(writer.err, 0);
}

/* "A socket that is closed with something unread in it takes along what the peer has not got yet" */
static void a_stream_that_is_finished_arrives_first(void **state)
{
	static const uint8_t bytes[10000];

	(void)state;
	assert_int_equal(stream_write(reader.stream, bytes, sizeof(bytes)), 0);
	assert_int_equal(stream_write(writer.stream, bytes, sizeof(bytes)), 0);
	stream_finish(writer.stream, PATIENCE_MS);
	writer.stream = NULL;
	assert_closed(&reader, -EPIPE, "ended by the peer");
	assert_int_equal(reader.received, sizeof(bytes));
	assert_int_equal(writer.err, 0); /* its owner has said so itself */
}

/* ended: its owner hears that nothing more comes before the connection goes. */
static void a_peer_that_ends_is_heard_of_first(void **state)
{
	(void)state;
	reading = &half_open;
	connect_sides();
	stream_finish(writer.stream, PATIENCE_MS);
	writer.stream = NULL;
	assert_closed(&reader, -EPIPE, "ended by the peer");
	assert_int_equal(reader.ended, 1);
}

static void nothing_is_read_while_paused(void **state)
{
	static const uint8_t bytes[1 << 16];
	unsigned int written = 0;

	(void)state;
	stream_pause(reader.stream, true);
	while (!stream_busy(writer.stream) && written < 1000) {
		assert_int_equal(stream_write(writer.stream, bytes, sizeof(bytes)), 0);
		written++;
		uv_run(&loop, UV_RUN_NOWAIT);
	}
	assert_true(stream_busy(writer.stream));
	assert_int_equal(reader.received, 0);
	stream_pause(reader.stream, false);
	wait_for(reader.received == written * sizeof(bytes) && !stream_busy(writer.stream));
}

/* Both sides hear why, also where the one that refuses is patient. */
static void a_stranger_is_refused_and_told(void **state)
{
	struct pki *other = pki_new();
	struct pki_pair pair = pki_member(other, cluster, 0xa);
	const struct tls_pem pem = {pki_ca(pki), pair.certificate, pair.key};

	(void)state;
	tls_context_free(tls[0]);
	assert_int_equal(tls_context_new(&pem, &tls[0], NULL), 0);
	for (int patient = 0; patient < 2; patient++) {
		writer = reader = (struct side){0};
		home.patient = patient;
		dial(PATIENCE_MS);
		assert_closed(&reader, -EACCES, "certificate");
		assert_false(reader.ready);
		if (patient) /* a connection that is cut may take the reason along */
			assert_closed(&writer, -EACCES, "unknown ca");
		wait_for(writer.err);
	}
	pki_pair_free(&pair);
	pki_free(other);
}

/* stream_home: "each of which then has no buffer but while it reads or writes", or one for all */
static void with_a_buffer_for_all_it_is_the_same(void **state)
{
	static uint8_t buffer[TRANSPORT_READ_BYTES];
	static const uint8_t bytes[200000];
	struct sockaddr_storage peer;

	(void)state;
	home.read_buffer = buffer;
	home.patient = true;
	connect_sides();
	assert_int_equal(stream_write(writer.stream, bytes, sizeof(bytes)), 0);
	wait_for(reader.received == sizeof(bytes));
	assert_int_equal(stream_peer_address(writer.stream, &peer), 0);
	assert_int_equal(((struct sockaddr_in *)&peer)->sin_port, address.sin_port);
	assert_non_null(stream_certificate(reader.stream));
}

static void where_nobody_listens_it_says_so(void **state)
{
	(void)state;
	address.sin_port = htons(1); /* tcpmux: nobody on loopback */
	dial(PATIENCE_MS);
	assert_closed(&writer, -ECONNREFUSED, "refused");
}

static void read_option(uv_handle_t *handle, void *option)
{
	int *name_and_value = option, fd;

	if (handle->data == writer.stream && !uv_fileno(handle, &fd))
		getsockopt(fd, IPPROTO_TCP, name_and_value[0], &name_and_value[1],
			   &(socklen_t){sizeof(int)});
}

static int writers_option(int name)
{
	int name_and_value[] = {name, -1};

	uv_walk(&loop, read_option, name_and_value);
	return name_and_value[1];
}

static void the_kernel_is_to_notice_a_dead_member_soon(void **state)
{
	(void)state;
	connect_sides();
	assert_int_equal(writers_option(TCP_KEEPIDLE), 2);
	assert_int_equal(writers_option(TCP_KEEPINTVL), 1);
	assert_int_equal(writers_option(TCP_USER_TIMEOUT), 2000);
	assert_int_equal(writers_option(TCP_NOTSENT_LOWAT), 128 << 10);
}

static void a_client_may_be_away_for_a_minute(void **state)
{
	(void)state;
	home.patient = true;
	connect_sides();
	assert_int_equal(writers_option(TCP_KEEPIDLE) +
			     writers_option(TCP_KEEPCNT) * writers_option(TCP_KEEPINTVL),
			 60);
	assert_int_equal(writers_option(TCP_USER_TIMEOUT), 0);
}

static void what_cannot_begin_leaves_no_stream(void **state)
{
	const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
	uv_stream_t *nobody = (uv_stream_t *)&listener;

	(void)state;
	assert_int_equal(stream_accept(&home, nobody, tls[1], 1, &events, &reader, &reader.stream),
			 -EAGAIN);
	assert_int_equal(stream_dial(&home, &nowhere, tls[0], 1, &events, &writer, &writer.stream),
			 -EINVAL);
	assert_true(!reader.stream && !writer.stream);
}

int main(void)
{
#define ALONE(name) cmocka_unit_test_setup_teardown(name, listen_for_one, close_both_sides)
#define BOTH(name)  cmocka_unit_test_setup_teardown(name, connect_both, close_both_sides)
	const struct CMUnitTest tests[] = {
	    BOTH(a_stream_that_is_finished_arrives_first),
	    BOTH(nothing_is_read_while_paused),
	    ALONE(a_peer_that_ends_is_heard_of_first),
	    ALONE(who_does_not_greet_in_time_is_closed),
	    ALONE(who_is_settled_may_be_silent),
	    ALONE(a_stranger_is_refused_and_told),
	    ALONE(with_a_buffer_for_all_it_is_the_same),
	    ALONE(where_nobody_listens_it_says_so),
	    BOTH(a_full_socket_takes_it_later),
	    BOTH(a_broken_socket_is_told_of_at_once),
	    ALONE(the_kernel_is_to_notice_a_dead_member_soon),
	    ALONE(a_client_may_be_away_for_a_minute),
	    ALONE(what_cannot_begin_leaves_no_stream),
	    BOTH(who_reads_the_largest_message_late_may_speak),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
