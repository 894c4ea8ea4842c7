/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/bench_load.h"

#include <errno.h>
#include <getopt.h>
#include <jansson.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "perf/harness.h"
#include "perf/load_run.h"

enum { TARGETS_MAX = 16, ROUNDS_MAX = 1000, CONNECTIONS_MAX = 20000 };

struct target {
	char name[64], host[256];
	struct load_options options;
	struct load_result *results[2]; /* kept connections, new ones */
	double rates[2][ROUNDS_MAX];
};

struct bench {
	struct target targets[TARGETS_MAX];
	unsigned int target_count, rounds;
	struct load_options options;
	int mode; /* -1: both */
	const char *json;
};

static const char *const modes[] = {"requests", "connections"};

static void usage(FILE *out)
{
	fputs(
	    "usage: fairlead-bench load --target [NAME=]HOST:PORT [--target ...] [options]\n"
	    "\n"
	    "Sends requests to each HTTP server or load balancer in turn, and prints one table.\n"
	    "\n"
	    "  --target T        server to measure; up to 16\n"
	    "  --mode WORD       requests: keep-alive; connections: a new one per request; both\n"
	    "                    (default: both)\n"
	    "  --connections N   concurrent connections (default: 50)\n"
	    "  --rate N          requests per second; latency then counts from the scheduled time\n"
	    "                    (default: unlimited)\n"
	    "  --seconds N       duration per target, mode and round (default: 3)\n"
	    "  --rounds N        rounds over all targets (default: 3)\n"
	    "  --timeout N       request timeout in seconds (default: 5)\n"
	    "  --path PATH       request path (default: /)\n"
	    "  --id HEADER       header that identifies the backend; \"body\": the body's first word\n"
	    "  --json FILE       also write the results as JSON\n",
	    out);
}

static int complain(const char *what, const char *text)
{
	fprintf(stderr, "fairlead-bench: %s: %s\n", text, what);
	return 2;
}

/* "NAME=HOST:PORT", "[::1]:80" */
static int add_target(struct bench *bench, const char *text)
{
	const char *place = strchr(text, '=');
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct target *target = &bench->targets[bench->target_count];
	struct addrinfo *found;
	char host[256];
	char *port;
	int rc;

	if (bench->target_count == TARGETS_MAX)
		return complain("too many targets, 16 are the most", text);
	snprintf(target->name, sizeof(target->name), "%.*s",
		 (int)(place ? place - text : (ptrdiff_t)strlen(text)), text);
	place = place ? place + 1 : text;
	snprintf(target->host, sizeof(target->host), "%s", place);
	snprintf(host, sizeof(host), "%s", *place == '[' ? place + 1 : place);
	port = strrchr(host, ':');
	if (!port || !port[1])
		return complain("a target is HOST:PORT, or NAME=HOST:PORT", text);
	*port++ = '\0';
	if (*place == '[')
		host[strcspn(host, "]")] = '\0';
	rc = getaddrinfo(host, port, &hints, &found);
	if (rc)
		return complain(gai_strerror(rc), text);
	memcpy(&target->options.address, found->ai_addr, found->ai_addrlen);
	target->options.address_size = found->ai_addrlen;
	freeaddrinfo(found);
	bench->target_count++;
	return 0;
}

static bool read_number(const char *text, double least, double most, double *out)
{
	char *end;

	*out = strtod(text, &end);
	return end != text && !*end && *out >= least && *out <= most;
}

static int take_option(struct bench *bench, int option)
{
	struct load_options *o = &bench->options;
	double number = 0;
	bool right = true;

	switch (option) {
	case 't':
		return add_target(bench, optarg);
	case 'm':
		bench->mode = !strcmp(optarg, modes[0]) ? 0 : !strcmp(optarg, modes[1]) ? 1 : -1;
		right = bench->mode >= 0 || !strcmp(optarg, "both");
		break;
	case 'c':
		right = read_number(optarg, 1, CONNECTIONS_MAX, &number);
		o->connections = (unsigned int)number;
		break;
	case 'r':
		right = read_number(optarg, 0.1, 1e7, &o->rate);
		break;
	case 's':
		right = read_number(optarg, 0.1, 86400, &o->seconds);
		break;
	case 'n':
		right = read_number(optarg, 1, ROUNDS_MAX, &number);
		bench->rounds = (unsigned int)number;
		break;
	case 'w':
		right = read_number(optarg, 0.01, 3600, &o->patience_s);
		break;
	case 'p':
		o->path = optarg;
		right = *optarg == '/' && !strpbrk(optarg, " \r\n");
		break;
	case 'i':
		o->id = optarg;
		break;
	case 'j':
		bench->json = optarg;
		break;
	default:
		usage(option == 'h' ? stdout : stderr);
		return option == 'h' ? -1 : 2;
	}
	return right ? 0 : complain("not a value for this option; see --help", optarg);
}

/* 0; -1: nothing more to do; 2: what was asked for is wrong, and it was said. */
static int read_options(struct bench *bench, int argc, char **argv)
{
	static const struct option known[] = {{"target", required_argument, NULL, 't'},
					      {"mode", required_argument, NULL, 'm'},
					      {"connections", required_argument, NULL, 'c'},
					      {"rate", required_argument, NULL, 'r'},
					      {"seconds", required_argument, NULL, 's'},
					      {"rounds", required_argument, NULL, 'n'},
					      {"timeout", required_argument, NULL, 'w'},
					      {"path", required_argument, NULL, 'p'},
					      {"id", required_argument, NULL, 'i'},
					      {"json", required_argument, NULL, 'j'},
					      {"help", no_argument, NULL, 'h'},
					      {0}};
	int option, rc = 0;

	while (!rc && (option = getopt_long(argc, argv, "h", known, NULL)) >= 0)
		rc = take_option(bench, option);
	if (!rc && optind < argc)
		rc = complain("what is this? Targets are given by --target", argv[optind]);
	if (!rc && !bench->target_count)
		rc = complain("--target HOST:PORT is missing", "load");
	return rc;
}

/* -- measuring -------------------------------------------------------------------------------- */

static int measure(struct bench *bench, struct target *target, int mode, unsigned int round)
{
	struct load_options options = bench->options;
	struct load_result *result = target->results[mode];
	const uint64_t before = result->answered;
	int rc;

	options.address = target->options.address;
	options.address_size = target->options.address_size;
	options.host = target->host;
	options.once = mode;
	rc = load_run(&options, result);
	if (rc == -EADDRNOTAVAIL)
		return complain(
		    "this machine has no client ports left: fewer --seconds or a --rate help",
		    target->name);
	if (rc)
		return complain(strerror(-rc), target->name);
	target->rates[mode][round] = (double)(result->answered - before) / result->seconds;
	return 0;
}

static int measure_all(struct bench *bench)
{
	for (unsigned int t = 0; t < bench->target_count; t++)
		for (int mode = 0; mode < 2; mode++) {
			bench->targets[t].results[mode] = calloc(1, sizeof(struct load_result));
			if (!bench->targets[t].results[mode])
				return complain("out of memory", "load");
		}
	for (unsigned int round = 0; round < bench->rounds; round++)
		for (int mode = 0; mode < 2; mode++)
			for (unsigned int t = 0; t < bench->target_count; t++) {
				const int rc =
				    bench->mode >= 0 && bench->mode != mode
					? 0
					: measure(bench, &bench->targets[t], mode, round);

				if (rc)
					return rc;
			}
	return 0;
}

/* -- saying ----------------------------------------------------------------------------------- */

struct share {
	double least, most; /* of the mean */
};

static struct share share_of(const struct load_result *result)
{
	uint64_t least = UINT64_MAX, most = 0, all = 0;
	struct share share = {0};

	for (uint32_t i = 0; i < result->backend_count; i++) {
		const uint64_t n = result->backends[i].requests;

		least = n < least ? n : least;
		most = n > most ? n : most;
		all += n;
	}
	if (all) {
		share.least = (double)least * result->backend_count / (double)all;
		share.most = (double)most * result->backend_count / (double)all;
	}
	return share;
}

static double milliseconds(const struct load_result *result, double quantile)
{
	return (double)histogram_quantile(&result->latency, quantile) / 1e6;
}

static void print_row(const struct bench *bench, struct target *target, int mode)
{
	const struct load_result *r = target->results[mode];
	const double rate = harness_spread(target->rates[mode], bench->rounds).median;
	const struct share share = share_of(r);

	printf("%-24s %10.0f %8.2f %8.2f %8.2f %8.2f %8.2f %8llu", target->name, rate,
	       milliseconds(r, 0.5), milliseconds(r, 0.9), milliseconds(r, 0.99),
	       milliseconds(r, 0.999), (double)r->latency.most / 1e6,
	       (unsigned long long)(r->refused + r->late + r->errors + r->unasked));
	printf(" %7llu", (unsigned long long)r->broken);
	if (bench->options.id)
		printf(" %8u  %.2f..%.2f", r->backend_count, share.least, share.most);
	puts(r->busy > 0.9 ? "  (bound by the client)" : "");
}

static void print_all(struct bench *bench)
{
	for (int mode = 0; mode < 2; mode++) {
		if (bench->mode >= 0 && bench->mode != mode)
			continue;
		printf("%s%s\n", mode && bench->mode < 0 ? "\n" : "",
		       mode ? "a new connection for each request"
			    : "requests over connections that stay");
		printf("%-24s %10s %8s %8s %8s %8s %8s %8s %7s%s\n", "", "a second", "p50 ms",
		       "p90", "p99", "p99.9", "worst", "failed", "broken",
		       bench->options.id ? " backends  share of the mean" : "");
		for (unsigned int t = 0; t < bench->target_count; t++)
			print_row(bench, &bench->targets[t], mode);
	}
	if (bench->options.rate <= 0)
		puts("\nLatency counts from sending, since no --rate says when requests were due.");
}

static json_t *row_json(const struct bench *bench, struct target *target, int mode)
{
	const struct load_result *r = target->results[mode];
	const struct harness_spread rate = harness_spread(target->rates[mode], bench->rounds);
	json_t *backends = json_object();

	for (uint32_t i = 0; i < r->backend_count; i++)
		json_object_set_new(backends, r->backends[i].id,
				    json_integer((json_int_t)r->backends[i].requests));
	return json_pack("{s:s, s:s, s:f, s:f, s:f, s:{s:f, s:f, s:f, s:f, s:f}, s:I, s:I, s:I, "
			 "s:I, s:I, s:I, s:f, s:o}",
			 "target", target->name, "mode", modes[mode], "per_second", rate.median,
			 "per_second_p10", rate.p10, "per_second_p90", rate.p90, "latency_ms",
			 "p50", milliseconds(r, 0.5), "p90", milliseconds(r, 0.9), "p99",
			 milliseconds(r, 0.99), "p99.9", milliseconds(r, 0.999), "worst",
			 (double)r->latency.most / 1e6, "answered", (json_int_t)r->answered,
			 "refused", (json_int_t)r->refused, "broken", (json_int_t)r->broken, "late",
			 (json_int_t)r->late, "errors", (json_int_t)r->errors, "unasked",
			 (json_int_t)r->unasked, "client_busy", r->busy, "backends", backends);
}

static int write_json(struct bench *bench)
{
	json_t *rows = json_array();
	int rc;

	for (int mode = 0; mode < 2; mode++)
		for (unsigned int t = 0; t < bench->target_count; t++)
			if (bench->mode < 0 || bench->mode == mode)
				json_array_append_new(rows,
						      row_json(bench, &bench->targets[t], mode));
	rc = json_dump_file(rows, bench->json, JSON_INDENT(2));
	json_decref(rows);
	return rc ? complain("cannot be written", bench->json) : 0;
}

int bench_load(int argc, char **argv)
{
	struct bench *bench = calloc(1, sizeof(*bench));
	int rc;

	if (!bench)
		return complain("out of memory", "load");
	*bench = (struct bench){
	    .rounds = 3,
	    .mode = -1,
	    .options = {.path = "/", .connections = 50, .seconds = 3, .patience_s = 5}};
	rc = read_options(bench, argc, argv);
	if (!rc)
		rc = measure_all(bench);
	if (!rc)
		print_all(bench);
	if (!rc && bench->json)
		rc = write_json(bench);
	for (unsigned int t = 0; t < bench->target_count; t++)
		for (int mode = 0; mode < 2; mode++)
			free(bench->targets[t].results[mode]);
	free(bench);
	return rc < 0 ? 0 : rc;
}
