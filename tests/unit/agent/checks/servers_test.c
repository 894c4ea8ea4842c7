/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Each type of check against real sockets, nginx and programs, on loopback in a machine of the
 * test's own. history_test.c covers rise, fall, reloads and time.
 *
 *   8080, 8443  nginx            7000  a TCP or UDP socket of the test
 *   7001        nothing listens  7002  TCP: listens, and never answers
 */
#include "tests/unit/agent/checks/bed.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <resolv.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "agent/checks/checks.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "tests/unit/alone.h"
#include "tests/unit/shell.h"

#define RUN_DIR "/run/checks-test"
/* A timeout that no busy machine reaches, and one that is meant to run out. */
#define PATIENT "'interval':'30s','timeout':'30s'"
#define HASTY   "'interval':'30s','timeout':'50ms'"

static struct checks *checks;
static char logged[16384];
static int listener = -1;
static void (*serve)(void); /* when the listener is readable */

static void on_log(void *context, const char *line)
{
	const size_t used = strlen(logged);

	(void)context;
	snprintf(logged + used, sizeof(logged) - used, "%s\n", line);
}

static bool by_ipv6; /* ::1 stands for 127.0.0.1 */

static struct ip_address loopback(uint32_t last)
{
	return by_ipv6 ? ip_address_of6(in6addr_loopback) : ip_address_of4((struct in_addr){htonl(0x7f000000 + last)});
}

static int bound(int type, uint16_t port)
{
	struct sockaddr_storage at;
	const socklen_t length = ip_address_socket(loopback(1), port, &at);
	const int fd = socket(at.ss_family, type | SOCK_CLOEXEC, 0);

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	assert_int_equal(bind(fd, (const struct sockaddr *)&at, length), 0);
	assert_true(type == SOCK_DGRAM || !listen(fd, 64));
	return fd;
}

static void listen_with(int type, void (*handler)(void))
{
	cleanup_fd(&listener);
	listener = bound(type, 7000);
	serve = handler;
}

static void turn(int64_t end_ms)
{
	struct pollfd fds[] = {{checks_fd(checks), POLLIN, 0}, {listener, POLLIN, 0}};

	if (clock_steady_ms() > end_ms)
		fail_msg("waited in vain; the log has: %s", logged);
	poll(fds, 2, 100);
	if (fds[0].revents)
		checks_work(checks);
	if (fds[1].revents)
		serve();
}

#define run_until(condition)                                                  \
	for (const int64_t end_ms = clock_steady_ms() + 60000; !(condition);) \
	turn(end_ms)

/* Checks 127.0.0.1 and the addresses after it, with no verdict from before. */
static void begin(const char *json, uint16_t port, uint32_t count)
{
	AUTO_FREE struct check_spec *spec = spec_of(json, NULL);
	struct check_target targets[64];
	struct error error;

	checks_close(checks);
	unlink(RUN_DIR "/checks");
	logged[0] = '\0';
	assert_int_equal(checks_open(&(struct checks_options){.run_dir = RUN_DIR, .log = on_log}, &checks, &error), 0);
	for (uint32_t i = 0; i < count; i++)
		targets[i] = (struct check_target){"web", loopback(1 + i), port, .spec = spec};
	if (checks_set(checks, targets, count, &error))
		fail_msg("%s", error.message);
}

static const char *first_verdict(const char *json, uint16_t port)
{
	begin(json, port, 1);
	run_until(strstr(logged, " is up: ") || strstr(logged, " is down: "));
	assert_int_equal(checks_usable(checks, "web", loopback(1), port), !!strstr(logged, " is up: "));
	return logged;
}

#define expect(port, keys, words) assert_contains(first_verdict("{" keys "}", port), words)

static size_t occurrences(const char *text, const char *words)
{
	size_t count = 0;

	for (; (text = strstr(text, words)); text++)
		count++;
	return count;
}

static const char *banner;

static void serve_banner(void)
{
	AUTO_FD int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

	send(fd, banner, strlen(banner), MSG_NOSIGNAL);
}

static void tcp_connects_and_reads(void **state)
{
	(void)state;
	expect(8080, "'type':'tcp'," PATIENT, "web: server 127.0.0.1:8080 is up: connected\n");
	expect(7001, "'type':'tcp'," PATIENT, "is down: connection refused at port 7001");
	expect(7001, "'type':'tcp','port':8080," PATIENT, "127.0.0.1:7001 is up");
	expect(8080, "'type':'tcp','address':'192.0.2.1'," PATIENT, "is down: network is unreachable");
	expect(8080, "'type':'tcp','send':'GET /ok\\r\\n','expect':'all well'," PATIENT, "is up");
	expect(7002, "'type':'tcp','expect':'220'," HASTY, "is down: timeout: no reply within 0.05s");
	listen_with(SOCK_STREAM, serve_banner);
	banner = "220 ready\r\n";
	expect(7000, "'type':'tcp','regex':'^220 '," PATIENT, "is up: replied");
	banner = "554 try 220 later\r\n";
	expect(7000, "'type':'tcp','regex':'^220 '," PATIENT, "down: the reply does not match");
	banner = "";
	expect(7000, "'type':'tcp','expect':'220'," PATIENT, "down: closed the connection without");
}

static void http_judges_status_and_body(void **state)
{
	(void)state;
	expect(8080, "'type':'http','path':'/ok'," PATIENT, "is up: status 200");
	expect(8080, "'type':'http','path':'/ok','method':'HEAD'," PATIENT, "is up: status 200");
	expect(8080, "'type':'http','path':'/busy'," PATIENT, "is down: status 503");
	expect(8080, "'type':'http','path':'/busy','status':[200,'500-503']," PATIENT, "is up");
	expect(8080, "'type':'http','path':'/moved','status':200," PATIENT, "is down: status 302");
	expect(8080, "'type':'http','path':'/ok','regex':'^all (well|good)$'," PATIENT, "is up");
	expect(8080, "'type':'http','path':'/ok','expect':'ill'," PATIENT,
	       "is down: status 200, but the body lacks the expected text");
	expect(8080,
	       "'type':'http','path':'/echo/../echo?a=1','method':'POST','host':'web.test:81',"
	       "'headers':{'X-Token':'t'},'expect':'POST /echo/../echo?a=1 web.test:81 t 0 "
	       "close'," PATIENT,
	       "is up");
	/* The file has a terabyte. */
	expect(8080, "'type':'http','path':'/huge'," PATIENT, "is up: status 200");
	expect(8080, "'type':'http','path':'/huge','expect':'end'," PATIENT, "the body lacks");
	expect(7001, "'type':'http'," PATIENT, "is down: connection refused at port 7001");
	expect(7002, "'type':'http'," HASTY, "is down: timeout: no ");
	expect(8080, "'type':'http','path':'/drop'," PATIENT, "is down: Empty reply");
}

static void https_verifies_only_if_asked(void **state)
{
	(void)state;
	expect(8443, "'type':'https','path':'/ok'," PATIENT, "is up: status 200");
	expect(8443, "'type':'https','path':'/ok','host':'web.test','verify':true," PATIENT, "is down: SSL certificate problem");
	expect(8443,
	       "'type':'https','path':'/sni','host':'web.test:443','ca':'/tmp/web/cert.pem',"
	       "'expect':'<web.test>'," PATIENT,
	       "is up");
	expect(8443, "'type':'https','path':'/ok','host':'other.test','ca':'/tmp/web/cert.pem'," PATIENT, "is down: SSL: ");
	expect(8080, "'type':'https'," PATIENT, "is down: ");
}

static void checks_leave_no_socket_in_time_wait(void **state)
{
	static const char *const specs[] = {"{'type':'tcp'," PATIENT "}", "{'type':'tcp','expect':'2'," HASTY "}",
					    "{'type':'http'," HASTY "}"};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		first_verdict(specs[i], 7002);
		assert_string_equal(shell("ss -Htn state connected dport = :7002"), "");
	}
}

static uint8_t asked[512], response_code;
static ssize_t asked_size;

static void serve_echo(void)
{
	struct sockaddr_storage from;
	socklen_t size = sizeof(from);

	asked_size = recvfrom(listener, asked, sizeof(asked), 0, (struct sockaddr *)&from, &size);
	sendto(listener, asked, (size_t)asked_size, 0, (struct sockaddr *)&from, size);
}

static void serve_silence(void)
{
	asked_size = recv(listener, asked, sizeof(asked), 0);
}

/* Three datagrams that are not the response come before it, and each has the opposite code. */
static void serve_dns(void)
{
	struct sockaddr_storage from;
	socklen_t size = sizeof(from);
	uint8_t reply[512];

	asked_size = recvfrom(listener, asked, sizeof(asked), 0, (struct sockaddr *)&from, &size);
	for (int i = 0; i < 4; i++) {
		memcpy(reply, asked, sizeof(reply));
		reply[1] ^= i == 0;
		reply[2] |= i == 1 ? 0 : 0x80;
		reply[3] = i == 3 ? response_code : !response_code;
		sendto(listener, reply, i == 2 ? 11 : (size_t)asked_size, 0, (struct sockaddr *)&from, size);
	}
}

static void udp_needs_a_reply_only_to_a_request(void **state)
{
	(void)state;
	expect(7001, "'type':'udp'," PATIENT, "is down: connection refused");
	listen_with(SOCK_DGRAM, serve_echo);
	expect(7000, "'type':'udp','send_hex':'00ff0041','expect_hex':'ff00'," PATIENT, "is up");
	assert_int_equal(asked_size, 4);
	expect(7000, "'type':'udp','send':'ping','expect':'pong'," PATIENT, "down: the reply lacks");
	listen_with(SOCK_DGRAM, serve_silence);
	expect(7000, "'type':'udp'," HASTY, "is up: not refused");
	expect(7000, "'type':'udp','send':'ping'," HASTY, "is down: timeout: no reply");
	expect(7000, "'type':'udp','send':'ping','require_reply':false," HASTY, "is up");
}

static void assert_asked_as_libc_would(const char *name, int type)
{
	uint8_t query[512];
	const int size = res_mkquery(ns_o_query, name, ns_c_in, type, NULL, 0, NULL, query, sizeof(query));

	assert_int_equal(asked_size, size);
	assert_memory_equal(asked + 4, query + 4, (size_t)size - 4);
	assert_int_equal(asked[2], query[2]);
}

static void dns_wants_noerror(void **state)
{
	(void)state;
	expect(7001, "'type':'dns'," PATIENT, "is down: connection refused");
	listen_with(SOCK_DGRAM, serve_dns);
	expect(7000, "'type':'dns'," PATIENT, "is up: response code NOERROR");
	assert_asked_as_libc_would(".", ns_t_soa);
	response_code = ns_r_servfail;
	expect(7000, "'type':'dns','name':'_x.web.test.','record':'AAAA'," PATIENT, "is down: response code SERVFAIL");
	assert_asked_as_libc_would("_x.web.test", ns_t_aaaa);
}

#define SCRIPT(text) "'type':'command','command':['/bin/sh','-c','" text "'],"

static void a_command_inherits_nothing_from_the_daemon(void **state)
{
	AUTO_FD int inheritable = open("/dev/null", O_RDONLY);
	sigset_t set;

	(void)state;
	assert_true(inheritable > 2);
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigprocmask(SIG_BLOCK, &set, NULL);
	expect(80, "'type':'command','command':['/bin/grep','SigBlk','/proc/self/status']," PATIENT, "SigBlk: 0000000000000000");
	sigprocmask(SIG_UNBLOCK, &set, NULL);
	expect(80, SCRIPT("echo $(id -un) $(id -G) $FAIRLEAD_ADDRESS $FAIRLEAD_PORT [$http_proxy] $(pwd)") PATIENT,
	       "is up: exit status 0: nobody 65534 127.0.0.1 80 [] /\n");
	expect(80, "'type':'command','command':['/bin/ls','-m','/proc/self/fd']," PATIENT, ": 0, 1, 2, 3\n");
	expect(80, "'type':'command','command':['/bin/echo','$USER;','*']," PATIENT, ": $USER; *\n");
	expect(80, SCRIPT("id -u") "'user':'root'," PATIENT, "exit status 0: 0\n");
}

static void each_type_works_by_ipv6(void **state)
{
	(void)state;
	expect(8086, "'type':'tcp','address':'::1'," PATIENT, "127.0.0.1:8086 is up");
	by_ipv6 = true;
	expect(8086, "'type':'tcp'," PATIENT, "web: server [::1]:8086 is up: connected\n");
	expect(8080, "'type':'tcp'," PATIENT, "is down: connection refused");
	expect(8086, "'type':'http','path':'/echo','expect':'/echo [::1]:8086 '," PATIENT, "is up: status 200");
	expect(8446, "'type':'https','path':'/ok'," PATIENT, "is up: status 200");
	expect(8446, "'type':'https','path':'/sni','host':'web.test','ca':'/tmp/web/cert.pem','expect':'<web.test>'," PATIENT,
	       "is up");
	expect(8446, "'type':'https','path':'/echo','host':'[2001:db8::5]:443','expect':' [2001:db8::5]:443 '," PATIENT, "is up");
	expect(7001, "'type':'udp'," PATIENT, "is down: connection refused");
	listen_with(SOCK_DGRAM, serve_echo);
	expect(7000, "'type':'udp','send':'ping','expect':'ping'," PATIENT, "is up");
	listen_with(SOCK_DGRAM, serve_dns);
	response_code = ns_r_noerror;
	expect(7000, "'type':'dns'," PATIENT, "is up: response code NOERROR");
	expect(80, SCRIPT("echo $FAIRLEAD_ADDRESS") "'address':'2001:db8:1111:2222:3333:4444:5555:6666'," PATIENT,
	       "exit status 0: 2001:db8:1111:2222:3333:4444:5555:6666\n");
	shell("ip link add bare type veth && ip link set bare up && ip -6 route add 2001:db8::/64 dev bare && "
	      "ip -6 address delete ::1/128 dev lo");
	expect(80, "'type':'tcp','address':'2001:db8::1'," PATIENT, "is down: the node has no IPv6 source address");
	shell("ip link delete bare && ip -6 address add ::1/128 dev lo");
}

static int back_to_ipv4(void **state)
{
	(void)state;
	by_ipv6 = false;
	return 0;
}

static bool is_usable_after_restart(const char *json, uint16_t port)
{
	AUTO_FREE struct check_spec *spec = spec_of(json, NULL);
	struct error error;

	assert_int_equal(checks_open(&(struct checks_options){.run_dir = RUN_DIR, .log = on_log}, &checks, &error), 0);
	/* Another service, so that only the digest can link it to the verdict. */
	assert_int_equal(checks_set(checks, &(struct check_target){"renamed", loopback(1), port, .spec = spec}, 1, &error), 0);
	return checks_usable(checks, "renamed", loopback(1), port);
}

static void an_ipv6_verdict_outlives_a_restart(void **state)
{
	(void)state;
	by_ipv6 = true;
	expect(7001, "'type':'tcp'," PATIENT, "is down");
	checks_close(checks);
	assert_false(is_usable_after_restart("{'type':'tcp'," PATIENT "}", 7001));
}

static void a_verdict_of_an_older_release_is_taken_over(void **state)
{
	(void)state;
	checks_close(checks);
	alone_write(RUN_DIR "/checks",
		    "fairlead checks 1\nweb 127.0.0.1 7001 tcp 2e90e94f0ad54138 0 down 0 5 6 7 8 9 10 11 |refused\n");
	assert_false(is_usable_after_restart("{'type':'tcp'," PATIENT "}", 7001));
}

static void a_command_is_judged_by_its_end(void **state)
{
	(void)state;
	expect(80, SCRIPT("echo \\u001bdisk full >&2; echo more; exit 3") PATIENT, "is down: exit status 3: ?disk full\n");
	expect(80, SCRIPT("kill -TERM $$") PATIENT, "is down: killed by signal 15");
	expect(80, SCRIPT("head -c 1000000 /dev/zero") PATIENT, "is up: exit status 0\n");
	expect(80, "'type':'command','command':['/usr/bin/yes']," HASTY, "is down: timeout: no exit");
}

/* The command's processes hold a FIFO open, so it hangs up when the last of them is gone. */
static void no_process_of_a_command_outlives_its_check(void **state)
{
	(void)state;
	for (int end = 0; end < 3; end++) {
		struct pollfd fifo = {.events = POLLIN};
		char byte;

		checks_close(steal_ptr(&checks));
		shell("rm -f /tmp/fifo; mkfifo -m 666 /tmp/fifo");
		fifo.fd = open("/tmp/fifo", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		begin(end == 0   ? "{" SCRIPT("exec >/tmp/fifo; sleep 999 & echo") PATIENT "}"
		      : end == 1 ? "{" SCRIPT("exec >/tmp/fifo; sleep 999 & echo; wait") "'interval':'200ms'}"
				 : "{" SCRIPT("exec >/tmp/fifo; sleep 999 & echo; wait") PATIENT "}",
		      80, 1);
		run_until(read(fifo.fd, &byte, 1) == 1);
		if (end == 2)
			assert_int_equal(checks_set(checks, NULL, 0, NULL), 0);
		run_until(poll(&fifo, 1, 0) == 1 && fifo.revents & POLLHUP);
		close(fifo.fd);
	}
}

static void commands_take_turns(void **state)
{
	AUTO_FD int gate = -1;

	(void)state;
	shell("mkfifo -m 666 /tmp/gate; install -m 666 /dev/null /tmp/started");
	gate = open("/tmp/gate", O_RDWR | O_CLOEXEC);
	begin("{" SCRIPT("echo x >>/tmp/started; read line </tmp/gate") "'interval':'1h','timeout':'1h'}", 80,
	      CHECK_COMMANDS_MAX + 2);
	for (size_t ended = 0; ended < 2; ended++) {
		run_until(occurrences(alone_read("/tmp/started"), "x") >= CHECK_COMMANDS_MAX + ended &&
			  occurrences(logged, " is up") == ended);
		assert_int_equal(occurrences(alone_read("/tmp/started"), "x"), CHECK_COMMANDS_MAX + ended);
		assert_int_equal(write(gate, "\n", 1), 1);
	}
}

static void what_the_machine_lacks_is_refused(void **state)
{
	static const char *const cases[][2] = {
	    {"{'type':'command','command':['/bin/none']}", "program /bin/none: No such file"},
	    {"{'type':'command','command':['/etc/passwd']}", "Permission denied"},
	    {"{'type':'command','command':['/bin/true'],'user':'no-such'}", "user no-such does not"},
	    {"{'type':'command','command':['/tmp/private']}", "user nobody cannot run /tmp/private"},
	    {"{'type':'https','ca':'/tmp'}", "CA file /tmp is not a file"},
	};

	(void)state;
	shell("install -m 700 /bin/true /tmp/private");
	expect(7001, "'type':'tcp'," PATIENT, "is down");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		AUTO_FREE struct check_spec *spec = spec_of(cases[i][0], NULL);
		const struct check_target target = {"db", loopback(1), 80, .spec = spec};
		struct error error;

		assert_true(checks_validate(spec, &error) < 0);
		assert_true(checks_set(checks, &target, 1, &error) < 0);
		assert_contains(error.message, "db: server 127.0.0.1:80: ");
		assert_contains(error.message, cases[i][1]);
		assert_false(checks_usable(checks, "web", loopback(1), 7001));
	}
}

static void assert_no_verdict(const char *words)
{
	run_until(strstr(logged, "was not checked") || strstr(logged, " is down"));
	assert_contains(logged, words);
	assert_null(strstr(logged, " is down"));
}

static void trouble_of_the_node_is_no_verdict(void **state)
{
	static const char *const specs[] = {"{'type':'tcp'}", "{'type':'http'}", "{'type':'dns'}",
					    "{'type':'command','command':['/bin/false']}"};
	AUTO_FD int tcp = bound(SOCK_STREAM, 40000);
	AUTO_FD int udp = bound(SOCK_DGRAM, 40000);
	struct rlimit files;

	(void)state;
	assert_true(tcp >= 0 && udp >= 0);
	getrlimit(RLIMIT_NOFILE, &files);
	for (size_t i = 0; i < 4; i++) {
		begin(specs[i], 7001, 1);
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, files.rlim_max});
		run_until(strstr(logged, "web: "));
		setrlimit(RLIMIT_NOFILE, &files);
		assert_no_verdict("oo many open files");
	}
	alone_write("/proc/sys/net/ipv4/ip_local_port_range", "40000 40000");
	for (size_t i = 0; i < 3; i++) {
		begin(specs[i], 7001, 1);
		assert_no_verdict("keeps its state: no free local port");
	}
	alone_write("/proc/sys/net/ipv4/ip_local_port_range", "32768 60999");
	shell("install /bin/true /tmp/removed");
	begin("{'type':'command','command':['/tmp/removed']}", 80, 1);
	unlink("/tmp/removed");
	assert_no_verdict("cannot run /tmp/removed as nobody: No such file");
}

static enum check_state saved_state(void)
{
	struct check_verdicts verdicts;
	enum check_state saved;

	assert_int_equal(check_verdicts_read(RUN_DIR, &verdicts), 0);
	saved = verdicts.count ? verdicts.list[0].health.state : CHECK_UNCHECKED;
	check_verdicts_free(&verdicts);
	return saved;
}

static void a_full_disk_does_not_stop_the_checks(void **state)
{
	(void)state;
	checks_close(steal_ptr(&checks));
	mkdir(RUN_DIR, 0755);
	assert_int_equal(mount("none", RUN_DIR, "tmpfs", 0, "size=4k"), 0);
	alone_write(RUN_DIR "/ballast", "x");
	expect(7001, "'type':'tcp','interval':'100ms'", "is down");
	assert_int_equal(occurrences(logged, "No space left on device; health checks continue"), 1);
	assert_string_equal(shell("ls " RUN_DIR), "ballast\n");
	unlink(RUN_DIR "/ballast");
	run_until(saved_state() == CHECK_DOWN);
	assert_int_equal(umount(RUN_DIR), 0);
}

static void damaged_lines_of_the_file_are_left_out(void **state)
{
	struct check_verdicts verdicts;

	(void)state;
	alone_write("/tmp/old/checks", "fairlead checks 1\n"
				       "b 10.0.0.2 80 tcp 1f 0 down 1 5 6 7 8 9 10 11 later fields |no | yes\n"
				       "b 10.0.0.3 80 icmp 1f 0 down 1 5 6 7 8 9 10 11 |new type\n"
				       "b 10.0.0.4 80 tcp 1f 0 down 1 5 |short\n"
				       "a 10.0.0.9 0 none 0 1 unchecked 0 0 0 0 0 0 0 0 |\n"
				       "b 10.0.0.5 80 tcp 1f 0 down 1 5 6 7 8 9 10 11 |cut");
	assert_int_equal(check_verdicts_read("/tmp/old", &verdicts), 0);
	assert_int_equal(verdicts.count, 2);
	assert_string_equal(verdicts.list[0].server.service, "a");
	assert_string_equal(verdicts.list[1].health.reason, "no | yes");
	assert_int_equal(verdicts.list[1].health.transitions, 11);
	check_verdicts_free(&verdicts);
}

static int start_servers(void **state)
{
	(void)state;
	alone_write("/tmp/web/nginx.conf", "pid /tmp/web/pid; error_log /tmp/web/log; master_process off; events {}\n"
					   "http { access_log off; client_body_temp_path /tmp/web; proxy_temp_path /tmp/web;\n"
					   "  fastcgi_temp_path /tmp/web; uwsgi_temp_path /tmp/web; scgi_temp_path /tmp/web;\n"
					   "  server { listen 127.0.0.1:8080; listen 127.0.0.1:8443 ssl; root /tmp/web;\n"
					   "    listen [::1]:8086; listen [::1]:8446 ssl;\n"
					   "    ssl_certificate /tmp/web/cert.pem; ssl_certificate_key /tmp/web/key.pem;\n"
					   "    location /ok { return 200 'state:\\nall well\\n'; }\n"
					   "    location /busy { return 503; }\n"
					   "    location /drop { return 444; }\n"
					   "    location /moved { return 302 /ok; }\n"
					   "    location /sni { return 200 '<$ssl_server_name>'; }\n"
					   "    location /echo { return 200 '$request_method $request_uri $http_host "
					   "$http_x_token $content_length $http_connection'; } } }\n");
	shell("ip link set lo up && cd /tmp/web && truncate -s 1T huge && "
	      "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
	      "-subj /CN=web.test -keyout key.pem -out cert.pem 2>&1 && "
	      "/usr/sbin/nginx -e /tmp/web/log -c /tmp/web/nginx.conf >/dev/null 2>&1");
	bound(SOCK_STREAM, 7002);
	/* Nothing listens there, so a check that used a proxy would fail. */
	setenv("http_proxy", "http://127.0.0.1:7001", 1);
	setenv("https_proxy", "http://127.0.0.1:7001", 1);
	unsetenv("no_proxy");
	unsetenv("NO_PROXY");
	return 0;
}

static int stop_checks(void **state)
{
	(void)state;
	checks_close(checks);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(tcp_connects_and_reads),
	    cmocka_unit_test(http_judges_status_and_body),
	    cmocka_unit_test(https_verifies_only_if_asked),
	    cmocka_unit_test(checks_leave_no_socket_in_time_wait),
	    cmocka_unit_test(udp_needs_a_reply_only_to_a_request),
	    cmocka_unit_test(dns_wants_noerror),
	    cmocka_unit_test(a_command_inherits_nothing_from_the_daemon),
	    cmocka_unit_test_teardown(each_type_works_by_ipv6, back_to_ipv4),
	    cmocka_unit_test_teardown(an_ipv6_verdict_outlives_a_restart, back_to_ipv4),
	    cmocka_unit_test(a_verdict_of_an_older_release_is_taken_over),
	    cmocka_unit_test(a_command_is_judged_by_its_end),
	    cmocka_unit_test(no_process_of_a_command_outlives_its_check),
	    cmocka_unit_test(commands_take_turns),
	    cmocka_unit_test(what_the_machine_lacks_is_refused),
	    cmocka_unit_test(trouble_of_the_node_is_no_verdict),
	    cmocka_unit_test(a_full_disk_does_not_stop_the_checks),
	    cmocka_unit_test(damaged_lines_of_the_file_are_left_out),
	};

	alone_enter();
	return cmocka_run_group_tests(tests, start_servers, stop_checks);
}
