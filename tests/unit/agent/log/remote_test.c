/* SPDX-License-Identifier: BSD-2-Clause */
/* Log drivers that send lines away: what they take, what they send, and to whom. The receivers are
 * sockets of this test's own. */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/log/remote.h"
#include "agent/log/sender.h"

#define NOW ((int64_t)1795244794976227202) /* 2026-11-21T07:06:34Z */

static struct log_sender sender;

static const struct container_options web = {
    .id = "0123456789abcdef", .name = "web.1.x", .image = "web:1"};

static const char *refusal(const char *driver, const char *address, const char *facility)
{
	static struct error error;
	const struct container_log log = {
	    .driver = driver, .address = address, .facility = facility};

	return log_remote_check(&log, &error) < 0 ? error.message : NULL;
}

static void test_addresses(void **state)
{
	static const char *const good[] = {NULL,
					   "",
					   "udp://192.0.2.1:514",
					   "udp://logs.example.com",
					   "tcp://[::1]:1514",
					   "tcp://[::1]",
					   "unix:///run/x.sock",
					   "unixgram:///dev/log"};
	static const char *const bad[] = {"udp://",     "udp://:514",    "ftp://x:1",
					  "tcp://x:0",  "tcp://x:65536", "tcp://x:y",
					  "tcp://[::1", "unix://x",      "tcp://x:514/path"};

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		assert_null(refusal("syslog", good[i], NULL));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		if (!refusal("syslog", bad[i], NULL))
			fail_msg("taken: %s", bad[i]);
	}
	assert_non_null(
	    strstr(refusal("syslog", "tcp+tls://x:514", NULL), "tcp+tls:// is not supported"));
	assert_null(refusal("journald", NULL, NULL));
	assert_null(refusal("fluentd", "x:24224", NULL));
	assert_string_equal(refusal("gelf", NULL, NULL), "gelf-address is a required parameter");
	assert_non_null(refusal("gelf", "udp://192.0.2.1", NULL));
	assert_non_null(refusal("gelf", "unix:///x", NULL));
	assert_null(refusal("syslog", NULL, "local7"));
	assert_null(refusal("syslog", NULL, "23"));
	assert_non_null(refusal("syslog", NULL, "24"));
	assert_non_null(refusal("syslog", NULL, "loud"));
	assert_null(refusal("json-file", "nonsense", NULL));
}

static void test_formats(void **state)
{
	struct container_log log = {.driver = "syslog", .format = "rfc5424micro"};
	struct error error = {0};

	(void)state;
	assert_int_equal(log_remote_check(&log, &error), 0);
	log.format = "rfc9999";
	assert_int_equal(log_remote_check(&log, &error), -EINVAL);
	assert_string_equal(error.message, "Invalid syslog format: 'rfc9999'");
	log.facility = "loud";
	assert_int_equal(log_remote_check(&log, &error), -EINVAL);
	assert_string_equal(error.message, "invalid syslog facility: 'loud'");
}

/* Opens the sender as the container's monitor does. */
static void open_sender(const char *driver, const char *address, const char *format,
			const char *attributes)
{
	struct container_options options = web;
	const struct log_subject subject = {
	    .image_id = "sha256:0123456789abcdef", .attributes = attributes, .created_ns = NOW};
	struct error error;
	char *text = NULL;

	options.log = (struct container_log){
	    .driver = driver, .address = address, .format = format, .facility = "local0"};
	if (log_remote_make(&options, &subject, &text, &error) < 0)
		fail_msg("%s", error.message);
	assert_int_equal(log_sender_open(&sender, text), 0);
	free(text);
	sender.wire.pid = 7;
	strcpy(sender.wire.hostname, "host1");
}

static void say(enum log_stream stream, const char *text, bool partial)
{
	const struct log_message message = {stream, text, strlen(text), partial, NOW};

	log_sender_send(&sender, &message);
}

/* A receiver on a socket of its own; address: as --log-opt has it. */
static int receive_at(int type, char address[64])
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(at);
	const int fd = socket(AF_INET, type, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &size), 0);
	if (type == SOCK_STREAM)
		assert_int_equal(listen(fd, 4), 0);
	snprintf(address, 64, "%s://127.0.0.1:%u", type == SOCK_STREAM ? "tcp" : "udp",
		 ntohs(at.sin_port));
	return fd;
}

static char heard[LOG_WIRE_MAX];

static size_t hear(int fd)
{
	const ssize_t got = recv(fd, heard, sizeof(heard) - 1, 0);

	assert_true(got >= 0);
	heard[got] = '\0';
	return (size_t)got;
}

static void test_syslog(void **state)
{
	char address[64];
	const int fd = receive_at(SOCK_DGRAM, address);

	(void)state;
	setenv("TZ", "UTC", 1);
	open_sender("syslog", address, NULL, NULL);
	say(LOG_STDOUT, "hello", false);
	hear(fd);
	assert_string_equal(heard, "<134>Nov 21 07:06:34 0123456789ab[7]: hello\n");
	log_sender_close(&sender);
	open_sender("syslog", address, "rfc3164", NULL);
	say(LOG_STDERR, "oh", false);
	hear(fd);
	assert_string_equal(heard, "<131>Nov 21 07:06:34 host1 0123456789ab[7]: oh\n");
	log_sender_close(&sender);
	open_sender("syslog", address, "rfc5424micro", NULL);
	say(LOG_STDOUT, "hello", false);
	hear(fd);
	assert_string_equal(heard, "<134>1 2026-11-21T07:06:34.976227+00:00 host1 0123456789ab 7 "
				   "0123456789ab - hello\n");
	log_sender_close(&sender);
	close(fd);
}

static const char *field_of(const char *name, size_t length)
{
	const char *at = memmem(heard, length, name, strlen(name));

	return at ? at + strlen(name) : "";
}

static void test_journal(void **state)
{
	char folder[] = "/tmp/journalXXXXXX", path[64], address[96];
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	size_t length;
	int fd;

	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/socket", folder);
	snprintf(address, sizeof(address), "unixgram://%s", path);
	strcpy(at.sun_path, path);
	fd = socket(AF_UNIX, SOCK_DGRAM, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	open_sender("journald", address, NULL, "{\"com.acme\":\"a\\nb\",\"_x\":\"1\"}");
	say(LOG_STDERR, "two\nlines", true);
	length = hear(fd);
	assert_memory_equal(heard,
			    "PRIORITY=3\nSYSLOG_TIMESTAMP=2026-11-21T07:06:34.976227202Z\n"
			    "CONTAINER_PARTIAL_MESSAGE=true\n",
			    88);
	assert_memory_equal(field_of("CONTAINER_ID\n", length),
			    "\x0c\0\0\0\0\0\0\0"
			    "0123456789ab\n",
			    21);
	assert_memory_equal(field_of("CONTAINER_NAME\n", length), "\x07\0\0\0\0\0\0\0web.1.x\n",
			    16);
	assert_memory_equal(field_of("COM_ACME\n", length), "\x03\0\0\0\0\0\0\0a\nb\n", 12);
	assert_memory_equal(field_of("\nX\n", length),
			    "\x01\0\0\0\0\0\0\0"
			    "1\n",
			    10);
	assert_memory_equal(field_of("MESSAGE\n", length), "\x09\0\0\0\0\0\0\0two\nlines\n", 18);
	log_sender_close(&sender);
	close(fd);
	unlink(path);
	rmdir(folder);
}

static void test_gelf(void **state)
{
	static char large[LOG_CHUNK + 1];
	char address[64], whole[2 * LOG_CHUNK] = "";
	const int fd = receive_at(SOCK_DGRAM, address);
	size_t used = 0, got, pieces = 1;
	json_t *json;

	(void)state;
	open_sender("gelf", address, NULL, "{\"a\":\"1\",\"_b\":\"2\"}");
	say(LOG_STDOUT, "say \"hi\"", false);
	json = json_loadb(heard, hear(fd), 0, NULL);
	assert_string_equal(json_string_value(json_object_get(json, "short_message")),
			    "say \"hi\"");
	assert_string_equal(json_string_value(json_object_get(json, "host")), "host1");
	assert_string_equal(json_string_value(json_object_get(json, "_a")), "1");
	assert_string_equal(json_string_value(json_object_get(json, "_b")), "2");
	assert_string_equal(json_string_value(json_object_get(json, "_container_name")), "web.1.x");
	assert_int_equal(json_integer_value(json_object_get(json, "level")), 6);
	assert_true(json_real_value(json_object_get(json, "timestamp")) > 1795244794.9);
	json_decref(json);
	/* In pieces. */
	memset(large, 'x', LOG_CHUNK);
	say(LOG_STDOUT, large, true);
	for (size_t i = 0; i < pieces; i++) {
		got = hear(fd);
		assert_true(got <= 1420);
		assert_memory_equal(heard, "\x1e\x0f", 2);
		assert_int_equal(heard[10], i);
		pieces = (size_t)heard[11];
		memcpy(whole + used, heard + 12, got - 12);
		used += got - 12;
	}
	json = json_loadb(whole, used, 0, NULL);
	assert_string_equal(json_string_value(json_object_get(json, "short_message")), large);
	json_decref(json);
	log_sender_close(&sender);
	close(fd);
}

static void test_gelf_ids_and_empty_lines(void **state)
{
	char address[64], line[1501] = "", ids[20][8];
	const int fd = receive_at(SOCK_DGRAM, address);

	(void)state;
	memset(line, 'x', sizeof(line) - 1);
	open_sender("gelf", address, NULL, NULL);
	for (size_t i = 0; i < 20; i++) {
		say(LOG_STDOUT, "", false);
		say(LOG_STDOUT, line, false);
		hear(fd);
		assert_memory_equal(heard, "\x1e\x0f", 2);
		memcpy(ids[i], heard + 2, 8);
		hear(fd);
		assert_memory_equal(heard + 2, ids[i], 8);
		for (size_t j = 0; j < i; j++)
			assert_memory_not_equal(ids[i], ids[j], 8);
	}
	log_sender_close(&sender);
	close(fd);
}

/* Of the next message; 5 bytes give a text's type and length. */
static const char *fluentd_field(int fd, const char *name)
{
	return field_of(name, hear(fd)) + 5;
}

static void test_pieces_of_a_line(void **state)
{
	char address[64], id[LOG_ID_SIZE - 1];
	const int fd = receive_at(SOCK_DGRAM, address);

	(void)state;
	open_sender("fluentd", address, NULL, NULL);
	say(LOG_STDOUT, "first", true);
	memcpy(id, fluentd_field(fd, "partial_id"), sizeof(id));
	say(LOG_STDERR, "between", false);
	assert_string_equal(field_of("partial", hear(fd)), "");
	say(LOG_STDOUT, "second", true);
	assert_memory_equal(fluentd_field(fd, "partial_id"), id, sizeof(id));
	say(LOG_STDOUT, "", false);
	assert_memory_equal(fluentd_field(fd, "partial_ordinal"), "3", 1);
	say(LOG_STDOUT, "another", true);
	assert_memory_not_equal(fluentd_field(fd, "partial_id"), id, sizeof(id));
	log_sender_close(&sender);
	close(fd);
}

/* The receiver takes the line, and closes without an answer. It acknowledges the second try. */
static void test_fluentd_ack(void **state)
{
	const struct log_subject subject = {.image_id = "sha256:0"};
	struct container_options options = web;
	char address[64], *text = NULL;
	const int fd = receive_at(SOCK_STREAM, address);
	int status;
	pid_t child = fork();

	(void)state;
	if (!child) {
		alarm(30);
		for (int tries = 0; tries < 2; tries++) {
			const int client = accept(fd, NULL, NULL);
			const char *id = fluentd_field(client, "chunk");

			if (tries)
				dprintf(client,
					"\x81\xa3"
					"ack\xd9\x20%.32s",
					id);
			close(client);
		}
		_exit(0);
	}
	options.log = (struct container_log){
	    .driver = "fluentd", .address = address, .wants_ack = true, .reconnect_ms = 100};
	assert_int_equal(log_remote_make(&options, &subject, &text, NULL), 0);
	assert_int_equal(log_sender_open(&sender, text), 0);
	assert_int_equal(sender.pause_ms, 100);
	sender.wait_ms = 30000; /* the host may be busy */
	say(LOG_STDOUT, "line", false);
	assert_true(sender.fd >= 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	log_sender_close(&sender);
	free(text);
	close(fd);
}

/* Whoever listens again hears what is said from then on, and what was said to nobody holds nobody
 * up. */
static void test_fluentd_starts_anew(void **state)
{
	static const char head[] = "\x93\xdb\0\0\0\x0c"
				   "0123456789ab\xce\x6b\x01\x42\xfa\xde\0\x04";
	char address[64];
	int fd = receive_at(SOCK_STREAM, address), client;

	(void)state;
	open_sender("fluentd", address, NULL, NULL);
	say(LOG_STDOUT, "first", false);
	client = accept(fd, NULL, NULL);
	hear(client);
	assert_memory_equal(heard, head, 18);
	assert_non_null(strstr(field_of("container_name", 200) + 5, "/web.1.x"));
	close(client);
	for (int i = 0; i < 3; i++) /* the first of them may be lost: it is what tells of the end */
		say(LOG_STDOUT, "again", false);
	client = accept(fd, NULL, NULL);
	assert_true(hear(client) > 0);
	close(client);
	close(fd);
	for (int i = 0; i < 100; i++)
		say(LOG_STDOUT, "to nobody", false);
	assert_int_equal(sender.fd, -1);
	sender.paused_until_ms = 0;
	log_sender_close(&sender);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_addresses),
	    cmocka_unit_test(test_formats),
	    cmocka_unit_test(test_syslog),
	    cmocka_unit_test(test_journal),
	    cmocka_unit_test(test_gelf),
	    cmocka_unit_test(test_fluentd_starts_anew),
	    cmocka_unit_test(test_gelf_ids_and_empty_lines),
	    cmocka_unit_test(test_pieces_of_a_line),
	    cmocka_unit_test(test_fluentd_ack),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
