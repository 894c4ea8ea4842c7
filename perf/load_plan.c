/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_plan.h"

#include <errno.h>
#include <getopt.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "perf/load_request.h"
#include "perf/load_stream.h"

const char *const load_mode_names[LOAD_MODES] = {"requests", "connections", "long"};

static const char usage[] = "usage: fairlead-bench load [options] [NAME=]TARGET...\n"
			    "\n"
			    "Loads each server or load balancer in turn, and prints one table. A target is\n"
			    "http://HOST[:PORT][/PATH], https://..., HOST:PORT for HTTP, or an echo server:\n"
			    "tcp://HOST:PORT, udp://HOST:PORT. HTTP is HTTP/1.1.\n"
			    "\n"
			    "  --target T        a target; up to 16\n"
			    "  --mode WORD       requests: keep-alive; connections: a new one per request; both;\n"
			    "                    long: hold the connections and count breaks (default: both)\n"
			    "  --connections N   concurrent connections (default: 50)\n"
			    "  --threads N       threads that share the connections (default: 1)\n"
			    "  --rate N          requests per second; latency then counts from the scheduled time\n"
			    "                    (default: unlimited; long: 1 for each connection)\n"
			    "  --seconds N       duration per target, mode and round (default: 3; long: 60)\n"
			    "  --rounds N        rounds over all targets (default: 3; long: 1)\n"
			    "  --timeout N       request timeout in seconds (default: 5)\n"
			    "  --id HEADER       header that identifies the backend; \"body\": the body's first word\n"
			    "  --json FILE       also write the results as JSON\n"
			    "\n"
			    "  --path PATH       request path of targets that have none (default: /)\n"
			    "  --method WORD     (default: GET; POST with a body)\n"
			    "  -H, --header H    \"Name: value\", also Host; up to 64\n"
			    "  --body TEXT       request body\n"
			    "  --body-file FILE  request body, from a file\n"
			    "  --size BYTES      size of an echo request (default: 64)\n"
			    "\n"
			    "  --cacert FILE     trust these CAs instead of the system's\n"
			    "  --sni NAME        server name to send and to verify (default: the target's host)\n"
			    "  -k, --insecure    do not verify certificates\n"
			    "\n"
			    "Exit status: 1 if a target had no successful request in a mode, 2 for bad input.\n";

static const struct option known[] = {{"target", required_argument, NULL, 't'},
				      {"mode", required_argument, NULL, 'm'},
				      {"connections", required_argument, NULL, 'c'},
				      {"threads", required_argument, NULL, 'T'},
				      {"rate", required_argument, NULL, 'r'},
				      {"seconds", required_argument, NULL, 's'},
				      {"rounds", required_argument, NULL, 'n'},
				      {"timeout", required_argument, NULL, 'w'},
				      {"id", required_argument, NULL, 'i'},
				      {"json", required_argument, NULL, 'j'},
				      {"path", required_argument, NULL, 'p'},
				      {"method", required_argument, NULL, 'X'},
				      {"header", required_argument, NULL, 'H'},
				      {"body", required_argument, NULL, 'b'},
				      {"body-file", required_argument, NULL, 'B'},
				      {"size", required_argument, NULL, 'z'},
				      {"cacert", required_argument, NULL, 'C'},
				      {"sni", required_argument, NULL, 'S'},
				      {"insecure", no_argument, NULL, 'k'},
				      {"http2", no_argument, NULL, '2'},
				      {"help", no_argument, NULL, 'h'},
				      {0}};

int load_complain(const char *subject, const char *problem)
{
	fprintf(stderr, "fairlead-bench: %s: %s\n", subject, problem);
	return 2;
}

static int bad_value(int option, const char *wanted)
{
	const struct option *found = known;

	while (found->val != option)
		found++;
	fprintf(stderr, "fairlead-bench: %s: not a value for --%s, which takes %s\n", optarg, found->name, wanted);
	return 2;
}

static int take_number(int option, double least, double most, double *out)
{
	char *end, wanted[64];
	const double number = strtod(optarg, &end);

	if (end != optarg && !*end && number >= least && number <= most) {
		*out = number;
		return 0;
	}
	snprintf(wanted, sizeof(wanted), "%.10g to %.10g", least, most);
	return bad_value(option, wanted);
}

static int take_count(int option, unsigned int least, unsigned int most, unsigned int *out)
{
	double number = 0;
	const int rc = take_number(option, least, most, &number);

	*out = (unsigned int)number;
	return rc || *out == number ? rc : bad_value(option, "a whole number");
}

static int take_mode(struct load_plan *plan)
{
	bool found = false;

	for (int mode = 0; mode < LOAD_MODES; mode++) {
		plan->modes[mode] = !strcmp(optarg, load_mode_names[mode]) || (mode != LOAD_LONG && !strcmp(optarg, "both"));
		found |= plan->modes[mode];
	}
	return found ? 0 : bad_value('m', "requests, connections, both or long");
}

static int take_target(struct load_plan *plan, const char *text)
{
	const char *problem = plan->target_count == LOAD_TARGETS_MAX ? "too many targets; the limit is 16"
								     : load_target_parse(&plan->targets[plan->target_count], text);

	if (problem)
		return load_complain(text, problem);
	plan->target_count++;
	return 0;
}

static int take_header(struct load_plan *plan)
{
	const char *problem =
	    plan->header_count == LOAD_HEADERS_MAX ? "too many headers; the limit is 64" : load_request_check_header(optarg);

	if (problem)
		return load_complain(optarg, problem);
	plan->headers[plan->header_count++] = optarg;
	return 0;
}

static int read_body(struct load_plan *plan, const char *path)
{
	FILE *file = fopen(path, "rbe");
	int error;

	if (!file)
		return load_complain(path, strerror(errno));
	plan->body = malloc(LOAD_BODY_MAX + 1); /* untouched pages cost nothing */
	if (plan->body)
		plan->body_size = fread(plan->body, 1, LOAD_BODY_MAX + 1, file);
	error = !plan->body || ferror(file) ? errno : 0;
	fclose(file);
	if (error)
		return load_complain(path, strerror(error));
	return plan->body_size > LOAD_BODY_MAX ? load_complain(path, "larger than 64 MiB") : 0;
}

static int take_body(struct load_plan *plan, int option)
{
	if (plan->body)
		return load_complain(optarg, "a second body; give one --body or --body-file");
	if (option == 'B')
		return read_body(plan, optarg);
	plan->body = strdup(optarg);
	plan->body_size = strlen(optarg);
	return plan->body ? 0 : load_complain("--body", strerror(errno));
}

static int take_option(struct load_plan *plan, int option)
{
	unsigned int size;
	int rc;

	switch (option) {
	case 1: /* no option: a target */
	case 't':
		return take_target(plan, optarg);
	case 'm':
		return take_mode(plan);
	case 'c':
		return take_count(option, 1, LOAD_CONNECTIONS_MAX, &plan->connections);
	case 'T':
		return take_count(option, 1, LOAD_THREADS_MAX, &plan->threads);
	case 'n':
		return take_count(option, 1, LOAD_ROUNDS_MAX, &plan->rounds);
	case 'r':
		return take_number(option, 0.1, 1e7, &plan->rate);
	case 's':
		return take_number(option, 0.1, 86400, &plan->seconds);
	case 'w':
		return take_number(option, 0.01, 3600, &plan->timeout_s);
	case 'z':
		rc = take_count(option, LOAD_ECHO_MIN, LOAD_ECHO_MAX, &size);
		plan->echo_size = size;
		return rc;
	case 'i':
		plan->id = optarg;
		return load_request_is_token(optarg) ? 0 : bad_value(option, "a header's name, or body");
	case 'j':
		plan->json = optarg;
		return 0;
	case 'p':
		plan->path = optarg;
		return *optarg == '/' && load_target_is_printable(optarg)
			   ? 0
			   : bad_value(option, "a path that begins with / and has no spaces");
	case 'X':
		plan->method = optarg;
		return load_request_is_token(optarg) && strcmp(optarg, "CONNECT") != 0
			   ? 0
			   : bad_value(option, "an HTTP method other than CONNECT");
	case 'H':
		return take_header(plan);
	case 'b':
	case 'B':
		return take_body(plan, option);
	case 'C':
		plan->ca_file = optarg;
		return 0;
	case 'S':
		plan->sni = optarg;
		return *optarg && strlen(optarg) < LOAD_HOST_SIZE ? 0 : bad_value(option, "a host name");
	case 'k':
		plan->insecure = true;
		return 0;
	case '2':
		return load_complain("--http2", LOAD_NO_HTTP2);
	default:
		fputs(usage, option == 'h' ? stdout : stderr);
		return option == 'h' ? -1 : 2;
	}
}

/* Refuses options that would have no effect. */
static int check_targets(const struct load_plan *plan)
{
	bool http = false, tls = false, echo = false;

	if (!plan->target_count)
		return load_complain("load", "a URL or --target HOST:PORT is missing");
	for (unsigned int t = 0; t < plan->target_count; t++) {
		const struct load_target *target = &plan->targets[t];

		if (plan->path && *target->path)
			return load_complain(target->name, "has a path of its own; leave out --path");
		if (plan->id && target->protocol == LOAD_TCP)
			return load_complain(target->name, "a TCP echo names no backend; leave out --id");
		if (plan->id && target->protocol == LOAD_UDP && strcmp(plan->id, "body") != 0)
			return load_complain(target->name, "a datagram has no headers; use --id body");
		http |= load_target_is_http(target);
		echo |= !load_target_is_http(target);
		tls |= target->protocol == LOAD_HTTPS;
	}
	if (!http && (plan->path || plan->method || plan->header_count || plan->body))
		return load_complain("--path, --method, --header and --body", "need an HTTP target");
	if (!echo && plan->echo_size)
		return load_complain("--size", "needs a tcp:// or udp:// target; HTTP takes --body");
	if (!tls && (plan->ca_file || plan->sni || plan->insecure))
		return load_complain("--cacert, --sni and --insecure", "need an https:// target");
	if (plan->ca_file && plan->insecure)
		return load_complain("--cacert", "has no effect with --insecure; give one of them");
	if (plan->threads > plan->connections)
		return load_complain("--threads", "each thread needs a connection; raise --connections");
	return 0;
}

static void set_defaults(struct load_plan *plan)
{
	const bool is_long = plan->modes[LOAD_LONG];

	if (!plan->rounds)
		plan->rounds = is_long ? 1 : 3;
	if (plan->seconds <= 0)
		plan->seconds = is_long ? 60 : 3;
	if (plan->rate <= 0 && is_long)
		plan->rate = plan->connections;
	if (!plan->method)
		plan->method = plan->body ? "POST" : "GET";
	if (!plan->path)
		plan->path = "/";
	if (!plan->echo_size)
		plan->echo_size = 64;
}

static int prepare_targets(struct load_plan *plan)
{
	for (unsigned int t = 0; t < plan->target_count; t++) {
		struct load_target *target = &plan->targets[t];
		const char *problem = load_target_resolve(target);

		if (problem)
			return load_complain(target->host, problem);
		if (target->protocol != LOAD_HTTPS || plan->tls)
			continue;
		plan->tls = load_stream_tls_context(plan->ca_file, plan->insecure);
		if (!plan->tls)
			return load_complain(plan->ca_file ? plan->ca_file : "TLS",
					     "cannot load CA certificates; --cacert takes a PEM file");
	}
	return 0;
}

int load_plan_read(struct load_plan *plan, int argc, char **argv)
{
	int option, rc = 0;

	*plan = (struct load_plan){
	    .connections = 50, .threads = 1, .timeout_s = 5, .modes = {[LOAD_REQUESTS] = true, [LOAD_CONNECTIONS] = true}};
	while (!rc && (option = getopt_long(argc, argv, "-hkH:", known, NULL)) >= 0)
		rc = take_option(plan, option);
	while (!rc && optind < argc) /* after "--" */
		rc = take_target(plan, argv[optind++]);
	if (!rc)
		rc = check_targets(plan);
	if (rc)
		return rc;
	set_defaults(plan);
	return prepare_targets(plan);
}

void load_plan_free(struct load_plan *plan)
{
	free(plan->body);
	SSL_CTX_free(plan->tls);
}
