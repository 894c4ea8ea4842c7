// SPDX-License-Identifier: BSD-2-Clause
#include "perf/pktgen_options.h"

#include <arpa/inet.h>
#include <getopt.h>
#include <netinet/ether.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const char usage[] =
    "usage: fairlead-bench pktgen --device ARGS --mac MAC --to ADDRESS:PORT [options]\n"
    "\n"
    "  --device ARGS    as EAL's --vdev (net_memif0,..., net_af_xdp0,iface=eth0) or --allow (0000:01:00.0)\n"
    "  --receive ARGS   device that receives the forwarded packets (default: the same)\n"
    "  --mac MAC        next hop\n"
    "  --to ADDR:PORT   the published port; IPv6: [ADDR]:PORT\n"
    "  --from ADDR/LEN  client addresses, for which it answers ARP or neighbour solicitations\n"
    "                   (default: 198.18.0.0/15, or 2001:2::/48)\n"
    "  --kind KIND      udp, syn (a flood of new connections), ack (mid-connection packets)\n"
    "  --flows N        number of flows (default: 1024; syn: as many as --from allows)\n"
    "  --frames LIST    frame sizes with the FCS, 64 to 1518, one run for each: 64,512 or rfc2544\n"
    "  --size BYTES     one frame size without the FCS, 60 to 1514 (default: 70; IPv6: 90)\n"
    "  --rate PPS       packets per second (default: 0, unlimited); with --search the highest to try\n"
    "  --seconds N      duration of a run or trial (default: 5)\n"
    "  --wait MS        how long it then waits for packets (default: 200; with --search 2000)\n"
    "  --search         find the highest rate without loss (RFC 2544, section 26.1)\n"
    "  --loss PERCENT   with --search: the loss that a trial may have (default: 0)\n"
    "  --resolution PERCENT  with --search: stop this close to the result (default: 1)\n"
    "  --count N        send N packets and exit once all have returned (default: no limit)\n"
    "  --window N       maximum packets in flight, lost ones included (default: no limit)\n"
    "  --cores N        CPUs that send and receive, each with queues of its own (default: 1)\n"
    "  --json FILE      also write the results as JSON\n"
    "  --eal ARGS       more EAL options, as one argument\n";

/* Options whose meaning depends on others. */
struct deferred {
	const char *from, *frames;
	uint32_t size;
	bool has_mac, has_wait, tunes_search;
};

static bool refuse(const char *what, const char *why)
{
	fprintf(stderr, "pktgen: %s: %s\n", what, why);
	return false;
}

static bool parse_count(const char *text, uint32_t least, uint32_t most, uint32_t *out)
{
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	*out = (uint32_t)n;
	return *text && !*end && n >= least && n <= most;
}

static bool parse_real(const char *text, double least, double most, double *out)
{
	char *end;

	*out = strtod(text, &end);
	return *text && !*end && *out >= least && *out <= most;
}

/* The first length bytes of text, as an address of the plan's family. */
static bool parse_address(const char *text, size_t length, bool ipv6, uint8_t front[12], uint32_t *last)
{
	char host[INET6_ADDRSTRLEN];
	struct in6_addr address = {0};

	if (length >= sizeof(host))
		return false;
	snprintf(host, sizeof(host), "%.*s", (int)length, text);
	if (inet_pton(ipv6 ? AF_INET6 : AF_INET, host, ipv6 ? address.s6_addr32 : &address.s6_addr32[3]) != 1)
		return false;
	memcpy(front, &address, 12);
	*last = ntohl(address.s6_addr32[3]);
	return true;
}

/* ADDRESS:PORT or [ADDRESS]:PORT, which sets the plan's family. */
static bool parse_target(const char *text, struct pktgen_plan *plan)
{
	const char *end;
	uint32_t port;

	plan->ipv6 = *text == '[';
	text += plan->ipv6;
	end = strstr(text, plan->ipv6 ? "]:" : ":");
	if (!end || !parse_count(end + 1 + plan->ipv6, 1, UINT16_MAX, &port))
		return false;
	plan->port = (uint16_t)port;
	return parse_address(text, (size_t)(end - text), plan->ipv6, plan->target_front, &plan->target);
}

/* Of a large IPv6 prefix it takes the first 2^24 addresses. */
static bool parse_source(const char *text, struct pktgen_plan *plan)
{
	const char *slash = strchrnul(text, '/');
	const uint32_t bits = plan->ipv6 ? 128 : 32;
	uint32_t length = bits;

	if ((*slash && !parse_count(slash + 1, 8, bits, &length)) ||
	    !parse_address(text, (size_t)(slash - text), plan->ipv6, plan->source_front, &plan->source))
		return false;
	plan->sources = 1U << MIN(bits - length, 24U);
	plan->source &= ~(plan->sources - 1);
	return true;
}

static bool parse_kind(const char *text, struct pktgen_plan *plan)
{
	for (int i = 0; i < PKTGEN_KINDS; i++)
		if (!strcmp(text, pktgen_kind_names[i])) {
			plan->kind = (enum pktgen_kind)i;
			return true;
		}
	return false;
}

static bool parse_mac(const char *text, uint8_t out[6])
{
	struct ether_addr mac;

	if (strlen(text) > 17 || !ether_aton_r(text, &mac))
		return false;
	memcpy(out, &mac, 6);
	return true;
}

static bool parse_limit(const char *text, uint64_t *out)
{
	uint32_t n;
	const bool good = parse_count(text, 1, UINT32_MAX, &n);

	*out = n;
	return good;
}

/* RFC 2544, section 9.1. IPv6 begins with the shortest frame that it can fill. */
static void standard_frames(struct pktgen_options *o)
{
	static const uint16_t frames[] = {64, 128, 256, 512, 1024, 1280, 1518};

	for (o->length_count = 0; o->length_count < sizeof(frames) / sizeof(*frames); o->length_count++)
		o->lengths[o->length_count] = (uint16_t)MAX(frames[o->length_count] - PKTGEN_FCS, pktgen_length_min(&o->plan));
}

static bool parse_frames(const char *text, struct pktgen_options *o)
{
	char *end;

	do {
		const unsigned long size = strtoul(text, &end, 10);

		if (size < PKTGEN_LENGTH_MIN + PKTGEN_FCS || size > PKTGEN_LENGTH_MAX + PKTGEN_FCS ||
		    o->length_count == PKTGEN_SIZES_MAX)
			return false;
		o->lengths[o->length_count++] = (uint16_t)(size - PKTGEN_FCS);
		text = end + 1;
	} while (*end == ',');
	return !*end;
}

static bool fit_lengths(struct pktgen_options *o, const struct deferred *d)
{
	const uint16_t least = pktgen_length_min(&o->plan);

	if (d->frames && d->size)
		return refuse("--size", "give either it or --frames");
	if (!d->frames)
		o->lengths[o->length_count++] = (uint16_t)(d->size ? d->size : o->plan.ipv6 ? 90 : 70);
	else if (!strcmp(d->frames, "rfc2544"))
		standard_frames(o);
	else if (!parse_frames(d->frames, o))
		return refuse(d->frames, "--frames needs rfc2544, or up to 16 sizes from 64 to 1518 with commas between them");
	for (uint32_t i = 0; i < o->length_count; i++)
		if (o->lengths[i] < least) {
			fprintf(stderr, "pktgen: an IPv6 frame of this kind needs at least %d bytes, or %d with the FCS\n", least,
				least + PKTGEN_FCS);
			return false;
		}
	return true;
}

static bool fit_flows(struct pktgen_plan *plan, const char *from)
{
	uint32_t most;

	if (!from)
		from = plan->ipv6 ? "2001:2::/48" : "198.18.0.0/15"; /* RFC 5180, RFC 2544 */
	if (!parse_source(from, plan))
		return refuse(from,
			      plan->ipv6 ? "--from needs an IPv6 prefix, like --to" : "--from needs an IPv4 prefix, like --to");
	most = (uint32_t)MIN((uint64_t)plan->sources * PKTGEN_PORTS, UINT32_MAX);
	if (!plan->flows)
		plan->flows = plan->kind == PKTGEN_SYN ? most : 1024;
	return plan->flows <= most || refuse("--flows", "each client has 64000 ports; give --from a shorter prefix");
}

static bool fit(struct pktgen_options *o, const struct deferred *d)
{
	if (!o->device || !d->has_mac || !o->plan.port)
		return refuse(!o->device ? "--device" : !d->has_mac ? "--mac" : "--to", "this option is required");
	if (o->search && (o->count != UINT64_MAX || o->window != UINT64_MAX))
		return refuse("--search", "it sets the rate itself; leave out --count and --window");
	if (d->tunes_search && !o->search)
		return refuse("--loss and --resolution", "they need --search");
	if (o->window < o->cores)
		return refuse("--window", "it needs at least one packet for each of --cores");
	if (!d->has_wait)
		o->wait_ms = o->search ? 2000 : 200; /* RFC 2544, section 23 */
	return fit_flows(&o->plan, d->from) && fit_lengths(o, d);
}

static bool take(int option, char *text, struct pktgen_options *o, struct deferred *d)
{
	switch (option) {
	case 'd':
		o->device = text;
		return true;
	case 'r':
		o->receive = text;
		return true;
	case 'e':
		o->eal = text;
		return true;
	case 'j':
		o->json = text;
		return true;
	case 'f':
		d->from = text;
		return true;
	case 'F':
		d->frames = text;
		return true;
	case 'S':
		o->search = true;
		return true;
	case 'm':
		d->has_mac = true;
		return parse_mac(text, o->plan.dst_mac);
	case 't':
		return parse_target(text, &o->plan);
	case 'k':
		return parse_kind(text, &o->plan);
	case 'n':
		return parse_count(text, 1, UINT32_MAX, &o->plan.flows);
	case 's':
		return parse_count(text, PKTGEN_LENGTH_MIN, PKTGEN_LENGTH_MAX, &d->size);
	case 'p':
		return parse_real(text, 0, 1e10, &o->rate);
	case 'c':
		return parse_real(text, 0.01, 86400, &o->seconds);
	case 'W':
		d->has_wait = true;
		return parse_count(text, 0, 10000, &o->wait_ms);
	case 'l':
		d->tunes_search = true;
		return parse_real(text, 0, 50, &o->loss_percent);
	case 'R':
		d->tunes_search = true;
		return parse_real(text, 0.01, 50, &o->resolution_percent);
	case 'N':
		return parse_limit(text, &o->count);
	case 'w':
		return parse_limit(text, &o->window);
	default:
		return parse_count(text, 1, PKTGEN_CORES_MAX, &o->cores);
	}
}

int pktgen_options_parse(int argc, char **argv, struct pktgen_options *o)
{
	static const struct option options[] = {
	    {"device", required_argument, NULL, 'd'}, {"receive", required_argument, NULL, 'r'},
	    {"mac", required_argument, NULL, 'm'},    {"to", required_argument, NULL, 't'},
	    {"from", required_argument, NULL, 'f'},   {"kind", required_argument, NULL, 'k'},
	    {"flows", required_argument, NULL, 'n'},  {"size", required_argument, NULL, 's'},
	    {"rate", required_argument, NULL, 'p'},   {"seconds", required_argument, NULL, 'c'},
	    {"count", required_argument, NULL, 'N'},  {"window", required_argument, NULL, 'w'},
	    {"eal", required_argument, NULL, 'e'},    {"frames", required_argument, NULL, 'F'},
	    {"search", no_argument, NULL, 'S'},       {"wait", required_argument, NULL, 'W'},
	    {"loss", required_argument, NULL, 'l'},   {"resolution", required_argument, NULL, 'R'},
	    {"cores", required_argument, NULL, 'C'},  {"json", required_argument, NULL, 'j'},
	    {"help", no_argument, NULL, 'h'},         {0},
	};
	struct deferred d = {0};
	bool good = true;
	int c, index = 0;

	*o = (struct pktgen_options){.seconds = 5, .cores = 1, .count = UINT64_MAX, .window = UINT64_MAX, .resolution_percent = 1};
	optind = 0;
	while (good && (c = getopt_long(argc, argv, "h", options, &index)) != -1) {
		if (c == 'h') {
			fputs(usage, stdout);
			return 0;
		}
		good = c != '?' && take(c, optarg, o, &d);
		if (!good && c != '?')
			fprintf(stderr, "pktgen: --%s: not understood: %s\n", options[index].name, optarg);
	}
	if (good && optind < argc)
		good = refuse(argv[optind], "it belongs to no option");
	if (good && fit(o, &d))
		return -1;
	fputs(usage, stderr);
	return 2;
}
