/* SPDX-License-Identifier: BSD-2-Clause */
/* GET /metrics, as Prometheus asks for it. */
#include "agent/metrics/server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/raft/transport/loopback.h"

static struct error error;

static void addresses(void **state)
{
	static const struct {
		const char *text;
		int family; /* 0: refused */
		uint16_t port;
	} cases[] = {{"127.0.0.1:9323", AF_INET, 9323},
		     {"localhost:1", AF_INET, 1},
		     {"[::1]:65535", AF_INET6, 65535},
		     {"127.0.0.1", 0, 0},
		     {"127.0.0.1:0", 0, 0},
		     {"127.0.0.1:65536", 0, 0},
		     {"127.0.0.1:x", 0, 0},
		     {"example.org:9323", 0, 0},
		     {"", 0, 0}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct metrics_address out = {0};
		const int rc = metrics_address_parse(cases[i].text, &out, &error);
		const struct sockaddr_in *in = (const void *)&out.socket;

		if ((rc == 0) != (cases[i].family != 0))
			fail_msg("%s: %d", cases[i].text, rc);
		if (rc)
			continue;
		assert_int_equal(out.socket.ss_family, cases[i].family);
		assert_int_equal(ntohs(in->sin_port), cases[i].port);
	}
}

static void print(void *context, FILE *page)
{
	fputs(context, page);
}

static const char *ask(uint16_t port, const char *request)
{
	const struct sockaddr_in address = {.sin_family = AF_INET,
					    .sin_port = htons(port),
					    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	static char answer[4096];
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	size_t length = 0;
	ssize_t got;

	assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(write(fd, request, strlen(request)), strlen(request));
	while (length < sizeof(answer) - 1 &&
	       (got = read(fd, answer + length, sizeof(answer) - 1 - length)) > 0)
		length += (size_t)got;
	answer[length] = '\0';
	close(fd);
	return answer;
}
#define END " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"

static void a_scrape(void **state)
{
	char first[] = "one 1\n", second[] = "two 2\n", address[32];
	const struct metrics_source sources[] = {{print, first, NULL}, {print, second, NULL}};
	const uint16_t port = loopback_free_port();
	struct metrics_server *server, *other;
	const char *answer;

	(void)state;
	snprintf(address, sizeof(address), "127.0.0.1:%u", port);
	assert_int_equal(metrics_server_start(address, sources, 2, &server, &error), 0);
	answer = ask(port, "GET /metrics" END);
	assert_non_null(strstr(answer, "HTTP/1.1 200"));
	assert_non_null(strstr(answer, "text/plain; version=0.0.4"));
	assert_non_null(strstr(answer, "\r\n\r\none 1\ntwo 2\n"));
	assert_non_null(strstr(ask(port, "GET /else" END), "HTTP/1.1 404"));
	assert_non_null(strstr(ask(port, "POST /metrics" END), "HTTP/1.1 404"));
	answer = ask(port, "HEAD /metrics" END);
	assert_non_null(strstr(answer, "HTTP/1.1 200"));
	assert_null(strstr(answer, "one 1"));
	assert_int_equal(metrics_server_start(address, sources, 2, &other, &error), -EADDRINUSE);
	assert_non_null(strstr(error.message, "in use (does dockerd run with the same?)"));
	assert_int_equal(metrics_server_start("192.0.2.1:9323", sources, 2, &other, &error),
			 -EADDRNOTAVAIL);
	assert_string_equal(error.message,
			    "--metrics-addr 192.0.2.1:9323: Cannot assign requested address");
	metrics_server_stop(server);
	metrics_server_stop(NULL);
}

enum { LARGE_BYTES = 8 << 20 }; /* more than a socket's buffers take */

static void print_large(void *context, FILE *page)
{
	(void)context;
	fprintf(page, "%*s", LARGE_BYTES, "end\n");
}

static int call(uint16_t port, const char *text)
{
	const struct sockaddr_in address = {
	    .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 20}, sizeof(struct timeval)), 0);
	assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	return fd;
}

static void assert_large_page(int fd)
{
	static char answer[LARGE_BYTES + 1024];
	const ssize_t size = recv(fd, answer, sizeof(answer) - 1, MSG_WAITALL);

	assert_true(size > LARGE_BYTES);
	answer[size] = '\0';
	assert_non_null(strstr(answer, "Content-Length: 8388608\r\n"));
	assert_int_equal(strlen(strstr(answer, "\r\n\r\n") + 4), LARGE_BYTES);
	assert_string_equal(answer + size - 4, "end\n");
	close(fd);
}

/* Clients that are silent, slow or gone delay nobody else. */
static void slow_clients(void **state)
{
	const uint16_t port = loopback_free_port();
	struct metrics_server *server;
	int silent[40], unread, in_parts;
	char address[32], first;

	(void)state;
	snprintf(address, sizeof(address), "127.0.0.1:%u", port);
	assert_int_equal(metrics_server_start(address, &(struct metrics_source){.print = print_large}, 1, &server, &error), 0);
	unread = call(port, "GET /metrics" END "bytes after the request");
	assert_int_equal(recv(unread, &first, 1, MSG_PEEK), 1);
	for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++)
		silent[i] = call(port, "");
	close(call(port, "GET /metrics" END));
	in_parts = call(port, "GET /metr");
	assert_large_page(call(port, "GET /metrics?name=one HTTP/1.0\n\n"));
	assert_non_null(strstr(ask(port, "GET /metrics2" END), "HTTP/1.1 404"));
	assert_int_equal(write(in_parts, "ics" END, strlen("ics" END)), strlen("ics" END));
	assert_large_page(in_parts);
	assert_large_page(unread);
	for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++) {
		close(silent[i]);
		silent[i] = call(port, "GET /metrics" END);
		assert_int_equal(recv(silent[i], &first, 1, MSG_PEEK), 1);
	}
	assert_large_page(call(port, "\r\nGET http://a:9323/metrics?histograms=false" END));
	metrics_server_stop(server);
	for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++)
		close(silent[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(addresses), cmocka_unit_test(a_scrape), cmocka_unit_test(slow_clients)};

	return cmocka_run_group_tests_name("metrics_server", tests, NULL, NULL);
}
