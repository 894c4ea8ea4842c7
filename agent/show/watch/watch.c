// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/watch/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "agent/command/command.h"
#include "agent/show/watch/filter.h"
#include "agent/show/watch/pcapng.h"
#include "dataplane/clock.h"
#include "dataplane/watch.h"
#include "lbtables/director/ends.h"
#include "lbtables/lb_reason_text.h"

enum { VERDICT_SIZE = 256, READER_WAIT_S = 2 };

struct watching {
	const struct show *show;
	const struct watch_options *options;
	struct watch_filter filter;
	FILE *out;
	uint64_t unix_shift_ns; /* from the data plane's clock */
	uint64_t seen;
	bool has_begun;
	int write_error;
};

static volatile sig_atomic_t is_stopped, has_left_reader, output_fd;

static void on_interrupt(int number)
{
	(void)number;
	is_stopped = 1;
	alarm(READER_WAIT_S);
}

/* A write that waits for the reader is restarted after the signal, and then goes nowhere. False: it has room. */
static bool leave_if_stuck(int fd)
{
	struct pollfd output = {.fd = fd, .events = POLLOUT};
	int nowhere;

	if (poll(&output, 1, 0))
		return false;
	nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
	dup2(nowhere, fd);
	close(nowhere);
	return true;
}

static void on_alarm(int number)
{
	const int saved = errno;

	(void)number;
	if (leave_if_stuck(output_fd))
		has_left_reader = 1;
	leave_if_stuck(STDERR_FILENO); /* it may have the same reader */
	alarm(1);
	errno = saved;
}

/* NULL: the packet has none. */
static const struct lb_server *server_of(const struct show *s, const struct lb_sample *sample)
{
	const struct lb_server *servers = s->tables->director.servers;

	if (sample->hook != LB_HOOK_DIRECTOR || !servers || !sample->backend || sample->backend >= LB_SERVERS_MAX)
		return NULL;
	return &servers[sample->backend];
}

static struct ip_address_text address_of(const struct lb_server *server)
{
	return ip_address_text(ip_address_of6(director_server_address(server)));
}

/* What the reason means, and the server if the packet has one. */
static void explain(const struct show *s, const struct lb_sample *sample, char *text, size_t size)
{
	const struct lb_server *server = server_of(s, sample);

	if (server)
		snprintf(text, size, "%s (%s, %s)", lb_reason_help(sample->reason), address_of(server).text,
			 director_forward_name(server->forward));
	else
		snprintf(text, size, "%s", lb_reason_help(sample->reason));
}

static const char *place_of(const struct lb_sample *sample)
{
	if (sample->leaves)
		return "sent";
	if (sample->hook == LB_HOOK_DIRECTOR)
		return "server";
	return sample->hook == LB_HOOK_TASK ? "task" : "uplink";
}

static void print_line(const struct watching *w, const struct lb_sample *sample, const struct watched_packet *packet)
{
	char verdict[VERDICT_SIZE];

	explain(w->show, sample, verdict, sizeof(verdict));
	fprintf(w->out, "%12.6f %-6s proto %-3u %-21s -> %-21s %-5s %5u bytes  %-20s %s\n", (double)sample->time_ns / 1e9,
		place_of(sample), packet->protocol, ip_endpoint_text(packet->from, packet->from_port).text,
		ip_endpoint_text(packet->to, packet->to_port).text, packet->tcp_flags, LB_ETH_LEN + sample->length,
		lb_reason_name(sample->reason), verdict);
}

static void print_json(const struct watching *w, const struct lb_sample *sample, const struct watched_packet *packet)
{
	const struct lb_server *server = server_of(w->show, sample);
	json_t *line = json_pack(
	    "{sf ss si ss ss ss? sI ss ss sn sn}", "time", (double)(sample->time_ns + w->unix_shift_ns) / 1e9, "place",
	    place_of(sample), "protocol", (int)packet->protocol, "source", ip_endpoint_text(packet->from, packet->from_port).text,
	    "destination", ip_endpoint_text(packet->to, packet->to_port).text, "tcp_flags",
	    *packet->tcp_flags ? packet->tcp_flags : NULL, "bytes", (json_int_t)LB_ETH_LEN + sample->length, "counter",
	    lb_reason_name(sample->reason), "meaning", lb_reason_help(sample->reason), "server", "forward");

	if (server)
		json_object_update_new(line, json_pack("{ss ss}", "server", address_of(server).text, "forward",
						       director_forward_name(server->forward)));
	json_dumpf(line, w->out, JSON_COMPACT | JSON_REAL_PRECISION(16));
	fputc('\n', w->out);
	json_decref(line);
}

static void write_packet(const struct watching *w, const struct lb_sample *sample, const uint8_t *bytes, size_t size)
{
	char comment[VERDICT_SIZE];
	const int used = snprintf(comment, sizeof(comment), "%s: ", lb_reason_name(sample->reason));

	explain(w->show, sample, comment + used, sizeof(comment) - (size_t)used);
	pcapng_write(w->out, &(struct pcapng_packet){.unix_ns = sample->time_ns + w->unix_shift_ns,
						     .bytes = bytes,
						     .size = (uint32_t)size,
						     .length = sample->length,
						     .is_outbound = sample->leaves,
						     .comment = comment});
}

static bool is_writing(struct watching *w)
{
	if (ferror(w->out) && !w->write_error)
		w->write_error = errno ?: EIO;
	return !w->write_error;
}

static bool take_packet(void *context, const struct lb_sample *sample, const uint8_t *bytes, size_t size)
{
	struct watching *w = context;
	const struct watched_packet packet = watched_packet_parse(bytes, size, ntohs(w->show->tables->config->vxlan_port_be));

	if (!watch_filter_wants(&w->filter, &packet))
		return true;
	if (w->options->file)
		write_packet(w, sample, bytes, size);
	else if (w->show->json)
		print_json(w, sample, &packet);
	else
		print_line(w, sample, &packet);
	w->seen++;
	return is_writing(w) && w->seen != w->show->limit;
}

/* A script can wait for the file's first bytes: every packet after them is in it. */
static bool take_pause(void *context)
{
	struct watching *w = context;

	if (!w->has_begun && w->options->file)
		pcapng_begin(w->out, "fairlead");
	w->has_begun = true;
	w->unix_shift_ns = dp_clock_ns(CLOCK_REALTIME) - dp_clock_ns(CLOCK_MONOTONIC);
	fflush(w->out);
	return is_writing(w) && !is_stopped;
}

/* Only its owner may read the file, because it has the clients' data. */
static int open_output(const char *file, FILE **out, struct error *error)
{
	int fd;

	*out = stdout;
	if (!file)
		return 0;
	if (!strcmp(file, "-")) {
		if (isatty(STDOUT_FILENO))
			return error_set(error, -EINVAL, "-w - writes binary data; pipe it into `tcpdump -r -`, or name a file");
		return 0;
	}
	fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	*out = fd < 0 ? NULL : fdopen(fd, "w");
	return *out ? 0 : error_set(error, -errno, "cannot write %.200s: %s", file, strerror(errno));
}

static void tell_of_gaps(const struct dp_watcher *watcher)
{
	if (watcher->lost)
		fprintf(stderr,
			"fairlead: %" PRIu64 " packets came too fast and are missing; narrow the filters, or use --one-in\n",
			watcher->lost);
	if (has_left_reader)
		fputs("fairlead: the last packets are missing, because the reader did not take them\n", stderr);
	if (watcher->lapses)
		fputs("fairlead: packets may be missing, because this command or its reader stood still for seconds\n", stderr);
}

/* nohup has made the command ignore it. */
static bool ignores_hangup(void)
{
	struct sigaction old;

	return !sigaction(SIGHUP, NULL, &old) && old.sa_handler == SIG_IGN;
}

static int watch(struct watching *w, struct error *error)
{
	struct dp_watcher watcher = {.filter = w->filter.in_kernel, .each = take_packet, .pause = take_pause, .context = w};
	const struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
	int err;

	output_fd = fileno(w->out);
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm, .sa_flags = SA_RESTART}, NULL);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	if (!ignores_hangup())
		sigaction(SIGHUP, &action, NULL);
	signal(SIGPIPE, SIG_IGN);
	err = dp_watch(w->show->pin_dir, &watcher, error);
	fflush(w->out);
	tell_of_gaps(&watcher);
	if (err || is_writing(w) || w->write_error == EPIPE) /* the reader has had enough */
		return err;
	return error_set(error, -w->write_error, "cannot write %.200s: %s", w->options->file ?: "the lines",
			 strerror(w->write_error));
}

int show_watch(const struct show *s)
{
	const struct watch_options options = {.client = cli_text_or_null(s->cli, "client"),
					      .server = cli_text_or_null(s->cli, "server"),
					      .file = cli_text_or_null(s->cli, "write"),
					      .one_in = (uint32_t)cli_number(s->cli, "one-in") ?: 1,
					      .only_dropped = cli_true(s->cli, "dropped")};
	struct watching w = {.show = s, .options = &options};
	struct error error = {0};
	int err;

	if (s->json && options.file)
		cli_warn_unused(s->cli, cli_true(s->cli, "json") ? "json" : "format", "with -w, which writes pcapng");
	err = watch_filter_make(s, &options, &w.filter, &error);
	if (!err)
		err = open_output(options.file, &w.out, &error);
	if (!err)
		err = watch(&w, &error);
	if (w.out && w.out != stdout)
		fclose(w.out);
	if (!err)
		return 0;
	fprintf(stderr, "fairlead: %s\n", error.message);
	return err == -EINVAL ? 2 : 1;
}
