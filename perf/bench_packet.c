// SPDX-License-Identifier: BSD-2-Clause
#include "perf/bench_packet.h"

#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lbtables/lb_reason_text.h"
#include "perf/packet_flood.h"
#include "perf/packet_ipv6.h"
#include "perf/packet_report.h"
#include "perf/packet_servers.h"

enum {
	ROUNDS_DEFAULT = 21,
	ROUNDS_MAX = 10000,
	REPEAT_DEFAULT = 1 << 19,
	FLOWS_DEFAULT = 1 << 19,
	BUCKETS_DEFAULT = 1 << 18, /* of 8 flows */
	WARM_UP = 4096,
	WALKS_MAX = 1 << 16, /* in one run: so many fit into a CPU's budget */
	CHAIN_STEPS = 200000,
	BUSY_PERCENT = 15,
	PATIENCE_MS = 2000,
	COLLIDING_SHIFT = 15, /* one IPv6 packet in 2^15 may meet another client's pseudo address and port */
};

struct options {
	uint32_t rounds, repeat, flows, buckets;
	int cpu;
	bool memory, servers, paced;
	const char *json, *only;
	struct packet_peer_options peer;
};

/* One value per round. */
struct samples {
	double *gross, *floor, *net, *ratio;
	uint64_t evicted;
};

struct bench {
	struct options o;
	struct packet_bed bed;
	struct samples *cases;
	const struct packet_figures *figures; /* which cases are skipped */
	uint32_t case_count;
	double *values, *busy, *bare, *read, *scratch; /* all samples lie in values */
	uint32_t fresh;                      /* the next flow that no packet has belonged to */
	uint32_t *chain;                     /* as large as the flow table */
	void *established;                   /* a flow table as host-side cases find it */
	uint64_t *marks;                     /* and its marks */
};

static int usage(void)
{
	fprintf(stderr,
		"usage: fairlead-bench packet [--rounds N] [--repeat N] [--flows N] [--buckets N]\n"
		"                             [--cpu N] [--no-memory] [--servers] [--json FILE]\n"
		"                             [--only NAME,...]\n"
		"                             [--peer FILE.o [--peer-program NAME] [--peer-maps "
		"FOLDER]]\n"
		"  --rounds N   rounds, each with every case (default: %d)\n"
		"  --repeat N   packets per case and round (default: %d)\n"
		"  --flows N    flows in the \"many flows\" cases, a power of two (default: %d)\n"
		"  --buckets N  size of the flow table in buckets of 8, a power of two (default: %d)\n"
		"  --cpu N      CPU to run on (default: the last)\n"
		"  --no-memory  skip the large tables\n"
		"  --servers    measure a node that forwards to ordinary servers\n"
		"  --only NAME,...  measure these cases alone, by their names in the JSON\n"
		"  --paced      measure each case that the input names, for `fairlead-bench versus`\n"
		"  --json FILE  also write the results as JSON\n"
		"  --peer FILE.o          another balancer's XDP program, run on the same packets: TCP\n"
		"                         to 192.0.2.1:8000. It must encapsulate and send them back\n"
		"  --peer-program NAME    program in that file (default: the first)\n"
		"  --peer-maps FOLDER     its maps: MAP.json, as `bpftool -j map dump` writes it\n",
		ROUNDS_DEFAULT, REPEAT_DEFAULT, FLOWS_DEFAULT, BUCKETS_DEFAULT);
	return 2;
}

static bool parse_number(const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	if (!*text || *end || n < min || n > max)
		return false;
	*out = (uint32_t)n;
	return true;
}

static bool parse_options(int argc, char **argv, struct options *o)
{
	static const struct option longs[] = {
	    {"rounds", required_argument, NULL, 'r'},
	    {"repeat", required_argument, NULL, 'n'},
	    {"flows", required_argument, NULL, 'f'},
	    {"buckets", required_argument, NULL, 'b'},
	    {"cpu", required_argument, NULL, 'c'},
	    {"no-memory", no_argument, NULL, 'm'},
	    {"servers", no_argument, NULL, 's'},
	    {"paced", no_argument, NULL, 'a'},
	    {"json", required_argument, NULL, 'j'},
	    {"only", required_argument, NULL, 'o'},
	    {"peer", required_argument, NULL, 'P'},
	    {"peer-program", required_argument, NULL, 'p'},
	    {"peer-maps", required_argument, NULL, 'M'},
	    {"help", no_argument, NULL, 'h'},
	    {NULL, 0, NULL, 0},
	};
	bool good = true;
	uint32_t cpu;
	int c;

	*o = (struct options){.rounds = ROUNDS_DEFAULT,
			      .repeat = REPEAT_DEFAULT,
			      .flows = FLOWS_DEFAULT,
			      .buckets = BUCKETS_DEFAULT,
			      .cpu = -1,
			      .memory = true};
	while (good && (c = getopt_long(argc, argv, "", longs, NULL)) != -1) {
		if (c == 'r') {
			good = parse_number(optarg, 1, ROUNDS_MAX, &o->rounds);
		} else if (c == 'n') {
			good = parse_number(optarg, 1000, 1 << 24, &o->repeat);
		} else if (c == 'f') {
			good = parse_number(optarg, 1, 1 << 20, &o->flows) &&
			       !(o->flows & (o->flows - 1));
		} else if (c == 'b') {
			good = parse_number(optarg, 1, 1 << 22, &o->buckets) &&
			       !(o->buckets & (o->buckets - 1));
		} else if (c == 'c') {
			good = parse_number(optarg, 0, 4095, &cpu);
			o->cpu = good ? (int)cpu : -1;
		} else if (c == 'm') {
			o->memory = false;
		} else if (c == 's') {
			o->servers = true;
			o->memory = false;
		} else if (c == 'a') {
			o->paced = true;
			o->memory = false;
		} else if (c == 'j') {
			o->json = optarg;
		} else if (c == 'o') {
			o->only = optarg;
		} else if (c == 'P') {
			o->peer.file = optarg;
		} else if (c == 'p') {
			o->peer.program = optarg;
		} else if (c == 'M') {
			o->peer.maps = optarg;
		} else {
			good = false;
		}
	}
	return good && optind == argc && (o->peer.file || (!o->peer.program && !o->peer.maps));
}

/* Runs what is aimed at through the driver, from flow number next on. */
static int drive(struct bench *b, const struct packet_case *c, uint32_t mask, uint32_t next,
		 uint32_t repeat, struct packet_run *run)
{
	uint8_t frame[PACKET_FRAME_MAX];
	uint32_t length = packet_frame_make(c, frame);
	const bool rewrites_outer = c->effect == PACKET_SENT_ON || c->effect == PACKET_ANSWERED;
	const int driver = packet_is_ipv6(c) ? b->bed.driver6 : rewrites_outer ? b->bed.tunnel_driver : b->bed.driver;

	packet_plan_set(b->bed.plan, c, mask, c->flows == PACKET_DRAWN, next);
	return packet_bed_run(&b->bed, driver, frame, length, repeat, run);
}

/* That all packets had the verdict: by counters, and the last one by its bytes. */
static int judge(const struct packet_case *c, uint32_t repeat, uint32_t flow,
		 const struct packet_run *run, const uint64_t *before, const uint64_t *after,
		 uint64_t *evicted)
{
	const char *wrong = packet_check(c, flow, run);
	/* A source over its rate gets a SYN through now and then. */
	const uint64_t admitted =
	    c->reason == LB_REASON_DROP_RATE ? after[LB_REASON_ENTRY_REMOTE] - before[LB_REASON_ENTRY_REMOTE] : 0;
	const long long slack = packet_is_ipv6(c) ? repeat >> COLLIDING_SHIFT : 0;

	if (admitted > repeat / 100)
		wrong = "count of verdicts";
	for (int r = 0; r < LB_REASONS_MAX; r++) {
		const uint64_t counted = after[r] - before[r];
		const uint64_t wanted = r == c->reason ? repeat - admitted : r == LB_REASON_ENTRY_REMOTE ? admitted : 0;

		if (r == LB_REASON_FLOW_EVICTED)
			*evicted += counted;
		else if (llabs((long long)(counted - wanted)) > slack) {
			fprintf(stderr, "packet: %s: %" PRIu64 " packets, not %" PRIu64 "\n", lb_reason_name((uint32_t)r), counted, wanted);
			wrong = "count of verdicts";
		}
	}
	if (!wrong)
		return 0;
	fprintf(stderr, "packet: %s: not what was to be measured: %s (verdict %u, %u bytes)\n",
		c->name, wrong, run->verdict, run->length);
	return -EPROTO;
}

/* What a packet costs with the empty program. */
static int measure_floor(struct bench *b, const struct packet_case *c, uint32_t mask, uint32_t next,
			 uint32_t repeat, double *ns)
{
	struct packet_run run;
	int err = packet_bed_aim(&b->bed, PACKET_EMPTY);

	if (!err)
		err = drive(b, c, mask, next, WARM_UP, &run);
	if (!err)
		err = drive(b, c, mask, next, repeat, &run);
	*ns = run.ns;
	return err;
}

/* And with the case's; counters and the last packet say that it did what it should. */
static int measure_case(struct bench *b, uint32_t number, uint32_t mask, uint32_t next,
			uint32_t warm, uint32_t repeat, double *ns)
{
	const struct packet_case *c = &packet_cases[number];
	uint64_t before[LB_REASONS_MAX], after[LB_REASONS_MAX];
	struct packet_run run;
	int err = packet_bed_aim(&b->bed, c->program);

	if (!err)
		err = packet_bed_refill(&b->bed);
	if (!err)
		err = drive(b, c, mask, next, warm, &run);
	if (!err)
		err = packet_bed_reasons(&b->bed, before);
	if (!err)
		err = drive(b, c, mask, next + warm, repeat, &run);
	if (!err)
		err = packet_bed_reasons(&b->bed, after);
	*ns = run.ns;
	return err ? err
		   : judge(c, repeat,
			   floors_flow(b->bed.plan->next - 1, mask, b->bed.plan->draw), &run, before, after,
			   &b->cases[number].evicted);
}

static void note(struct samples *s, const struct packet_case *c, uint32_t round, double gross_ns, double floor_ns)
{
	s->floor[round] = floor_ns;
	s->gross[round] = gross_ns;
	s->net[round] = gross_ns - floor_ns;
	if (packet_is_ipv6(c))
		s->ratio[round] = s[-1].net[round] > 0 ? s->net[round] / s[-1].net[round] : 0;
}

/* The case between two halves of its floor, on the same packets: the processor's clock drifts. */
static int measure(struct bench *b, uint32_t number, uint32_t round)
{
	const struct packet_case *c = &packet_cases[number];
	bool many = c->flows == PACKET_MANY || c->flows == PACKET_DRAWN;
	uint32_t mask = c->flows == PACKET_HOT ? 0 : many ? b->o.flows - 1 : ~0U;
	uint32_t warm = many ? b->o.flows : WARM_UP, next = 0;
	uint32_t repeat = b->o.repeat;
	double ns, floor_before, floor_after;
	int err;

	/* New flows should not fill the table: an eighth of it at most. */
	if (packet_opens_flow(c) && repeat > b->o.buckets)
		repeat = b->o.buckets;
	if (c->frame == PACKET_TUNNEL_WALK && repeat > WALKS_MAX)
		repeat = WALKS_MAX;
	if (c->flows == PACKET_NEW) {
		next = b->fresh;
		b->fresh += warm + repeat;
	}
	err = measure_floor(b, c, mask, next, repeat / 2, &floor_before);
	if (!err)
		err = measure_case(b, number, mask, next, warm, repeat, &ns);
	if (!err)
		err = measure_floor(b, c, mask, next, repeat / 2, &floor_after);
	if (err)
		return err;
	note(&b->cases[number], c, round, ns, (floor_before + floor_after) / 2);
	return 0;
}

static int measure_listening(struct bench *b, uint32_t number, uint32_t round)
{
	const int listener = packet_ipv6_listen();
	int err;

	if (listener < 0)
		return listener;
	err = measure(b, number, round);
	close(listener);
	return err;
}

static int measure_flooded(struct bench *b, uint32_t number, uint32_t round)
{
	const int listener = packet_flood_begin(&b->bed, PACKET_FLOOD_TASK, PACKET_FLOOD_PORT);
	int err, ended;

	if (listener < 0)
		return listener;
	err = measure(b, number, round);
	ended = packet_flood_end(&b->bed, listener);
	return err ? err : ended;
}

static size_t flows_size(const struct bench *b)
{
	return b->bed.l.flow_buckets * sizeof(*b->bed.l.flows);
}

static size_t flows6_size(const struct bench *b)
{
	return b->bed.l.flow_buckets * sizeof(*b->bed.l.ipv6.flows);
}

/* As many established flows as "many" means. The first one also gets a redirect, at another port. */
static int establish(struct bench *b)
{
	const struct packet_case found = {.frame = PACKET_TUNNEL_FOUND, .effect = PACKET_SENT_ON};
	struct packet_run run;
	int err = packet_world_establish(&b->bed, b->o.flows);

	if (!err)
		err = packet_bed_aim(&b->bed, PACKET_UPLINK);
	return err ? err : drive(b, &found, 0, 0, 1, &run);
}

static int measure_server_case(struct bench *b, uint32_t number, uint32_t round)
{
	struct packet_servers_run run = {.flows = b->o.flows, .repeat = b->o.repeat, .fresh = &b->fresh};
	const int err = packet_servers_measure(&b->bed, number, &run);

	note(&b->cases[number], &packet_server_cases[number], round, run.gross_ns, run.floor_ns);
	return err;
}

static int measure_mesh_case(struct bench *b, uint32_t number, uint32_t round)
{
	const struct packet_case *c = &packet_cases[number];
	const bool opens = packet_opens_flow(c);
	void *flows = packet_is_ipv6(c) ? (void *)b->bed.l.ipv6.flows : b->bed.l.flows;
	const size_t size = packet_is_ipv6(c) ? flows6_size(b) : flows_size(b);
	int err = 0;

	if (opens) { /* anew each time: flows move between their buckets and the spill table */
		memcpy(b->established, flows, size);
		err = packet_bed_copy_marks(&b->bed, b->marks, false);
	}
	if (err)
		return err;
	if (c->frame == PACKET_TUNNEL_FLOOD)
		err = measure_flooded(b, number, round);
	else
		err = c->listens ? measure_listening(b, number, round) : measure(b, number, round);
	if (opens && !err) { /* marks that stayed would send later cases' SYNs down the slow path */
		memcpy(flows, b->established, size);
		err = packet_bed_copy_marks(&b->bed, b->marks, true);
	}
	return err;
}

static int measure_any(struct bench *b, uint32_t number, uint32_t round)
{
	return b->o.servers ? measure_server_case(b, number, round) : measure_mesh_case(b, number, round);
}

static int measure_round(struct bench *b, uint32_t round)
{
	uint8_t frame[PACKET_FRAME_MAX];
	uint32_t length = packet_frame_make(&(struct packet_case){.frame = PACKET_ENTRY_ACK}, frame);
	struct packet_run run;
	int err;

	b->busy[round] = harness_wait_quiet(BUSY_PERCENT, PATIENCE_MS);
	err = packet_bed_run(&b->bed, b->bed.programs[PACKET_EMPTY], frame, length, b->o.repeat,
			     &run);
	b->bare[round] = run.ns;
	b->read[round] = harness_chain_ns(b->chain, CHAIN_STEPS);
	for (uint32_t i = 0; i < b->case_count && !err; i++)
		if (!b->figures[i].skipped)
			err = measure_any(b, i, round);
	return err;
}

/* For versus.py. Prints the cases' names on one line, then two times for each case that the input names: gross, empty. */
static int measure_paced(struct bench *b, const struct packet_case *kinds)
{
	char name[64];
	const int cpu = harness_pin(b->o.cpu);
	int err = cpu < 0 ? cpu : packet_bed_attach_drivers(&b->bed);

	for (uint32_t i = 0; i < b->case_count; i++)
		if (!b->figures[i].skipped)
			printf("%s ", kinds[i].name);
	putchar('\n');
	while (!err && !fflush(stdout) && scanf("%63s", name) == 1) {
		uint32_t i = 0;

		while (i < b->case_count && strcmp(kinds[i].name, name) != 0)
			i++;
		err = i < b->case_count ? measure_any(b, i, 0) : -ENOENT;
		if (!err)
			printf("%.3f %.3f\n", b->cases[i].gross[0], b->cases[i].floor[0]);
	}
	return err;
}

static uint32_t wanted_programs(const struct bench *b, const struct packet_case *kinds)
{
	uint32_t wanted = 0;

	for (uint32_t i = 0; i < b->case_count; i++)
		wanted |= (uint32_t)!b->figures[i].skipped << kinds[i].program;
	return wanted;
}

static int bench_open(struct bench *b, const struct packet_case *kinds)
{
	uint32_t columns = 4 * b->case_count + 4;
	int err = packet_bed_open(&b->bed, b->o.buckets, b->o.servers, wanted_programs(b, kinds), &b->o.peer);
	double *next;

	if (!err)
		err = packet_ipv6_open(&b->bed);
	if (!err)
		err = b->o.servers ? packet_director_open(&b->bed) : packet_bed_open_uncounted(&b->bed);
	if (err)
		return err;
	b->established = malloc(flows6_size(b));
	b->marks = calloc(LB_MARKS, sizeof(*b->marks));
	b->chain = harness_chain_make(flows_size(b));
	b->cases = calloc(b->case_count, sizeof(*b->cases));
	b->values = calloc((size_t)columns * b->o.rounds, sizeof(*b->values));
	if (!b->established || !b->marks || !b->chain || !b->cases || !b->values)
		return -ENOMEM;
	next = b->values;
	b->busy = next;
	b->bare = next += b->o.rounds;
	b->read = next += b->o.rounds;
	b->scratch = next += b->o.rounds;
	for (uint32_t i = 0; i < b->case_count; i++) {
		b->cases[i].gross = next += b->o.rounds;
		b->cases[i].floor = next += b->o.rounds;
		b->cases[i].net = next += b->o.rounds;
		b->cases[i].ratio = next += b->o.rounds;
	}
	b->fresh = b->o.flows;
	err = packet_world_fill(&b->bed);
	if (err)
		return err;
	return b->o.servers ? packet_director_fill(&b->bed) : establish(b);
}

static void bench_close(struct bench *b)
{
	harness_chain_free(b->chain, flows_size(b));
	packet_bed_close(&b->bed);
	free(b->established);
	free(b->marks);
	free(b->cases);
	free(b->values);
}

/* The net times of the case with that name; NULL: it was not measured. */
static const double *net_of(const struct bench *b, const struct packet_report *r, const char *name)
{
	for (uint32_t i = 0; name && i < r->case_count; i++)
		if (!strcmp(r->kinds[i].name, name) && !r->cases[i].skipped)
			return b->cases[i].net;
	return NULL;
}

/* Round by round, so before the samples are sorted. */
static void compare(struct bench *b, struct packet_report *r, uint32_t number)
{
	const struct packet_ratio *ratio = &packet_ratios[number];
	const double *of = net_of(b, r, ratio->of), *other = net_of(b, r, ratio->other);
	const double *to = ratio->to && !strcmp(ratio->to, "read") ? b->read : net_of(b, r, ratio->to);

	if (!of || (ratio->to && !to) || (ratio->other && !other))
		return;
	for (uint32_t i = 0; i < b->o.rounds; i++) {
		const double unit = to ? to[i] : 1;

		b->scratch[i] = unit > 0 ? (of[i] + (other ? ratio->sign * other[i] : 0)) / unit : 0;
	}
	r->ratios[number] = harness_spread(b->scratch, b->o.rounds);
	r->ratio_known[number] = true;
}

static void summarize(struct bench *b, struct packet_report *r)
{
	for (uint32_t i = 0; i < PACKET_RATIOS; i++)
		compare(b, r, i);
	for (uint32_t i = 0; i < b->o.rounds; i++)
		r->busy_rounds += b->busy[i] >= BUSY_PERCENT;
	r->busy = harness_spread(b->busy, b->o.rounds);
	r->bare = harness_spread(b->bare, b->o.rounds);
	r->read = harness_spread(b->read, b->o.rounds);
	for (uint32_t i = 0; i < b->case_count; i++)
		r->cases[i] = (struct packet_figures){
		    .gross = harness_spread(b->cases[i].gross, b->o.rounds),
		    .floor = harness_spread(b->cases[i].floor, b->o.rounds),
		    .net = harness_spread(b->cases[i].net, b->o.rounds),
		    .ratio = harness_spread(b->cases[i].ratio, b->o.rounds),
		    .evicted = b->cases[i].evicted,
		    .skipped = r->cases[i].skipped,
		};
}

static int measure_all(const struct options *o, struct packet_report *r)
{
	__attribute__((cleanup(bench_close))) struct bench b = {.o = *o, .figures = r->cases, .case_count = r->case_count};
	int err = bench_open(&b, r->kinds);

	if (!err && o->paced)
		return measure_paced(&b, r->kinds);
	for (uint32_t round = 0; round < o->rounds && !err; round++)
		err = measure_round(&b, round);
	if (!err)
		summarize(&b, r);
	return err;
}

static int write_json(const struct packet_report *r, const char *path)
{
	FILE *f = fopen(path, "we");
	bool bad;

	if (!f)
		return -errno;
	packet_report_json(r, f);
	bad = ferror(f) != 0;
	return fclose(f) || bad ? -EIO : 0;
}

/* Skips all cases but those in the list, and those that they are compared with. */
static bool choose_cases(struct packet_report *r, const char *list)
{
	for (uint32_t i = 0; i < r->case_count; i++)
		r->cases[i].skipped = true;
	do {
		const size_t length = strcspn(list, ",");
		uint32_t i = 0;

		while (i < r->case_count && (strlen(r->kinds[i].name) != length || strncmp(r->kinds[i].name, list, length) != 0))
			i++;
		if (i == r->case_count) {
			fprintf(stderr, "packet: --only: no case \"%.*s\"; the cases are:", (int)length, list);
			for (i = 0; i < r->case_count; i++)
				fprintf(stderr, " %s", r->kinds[i].name);
			fputc('\n', stderr);
			return false;
		}
		r->cases[i].skipped = false;
		if (packet_is_ipv6(&r->kinds[i]))
			r->cases[i - 1].skipped = false;
		if (r->kinds[i].program == PACKET_PEER)
			r->cases[r->kinds[i].beside].skipped = false;
		list += length;
	} while (*list++);
	return true;
}

int bench_packet(int argc, char **argv)
{
	struct packet_report r = {.busy_limit = BUSY_PERCENT};
	struct options o;
	int err;

	if (!parse_options(argc, argv, &o))
		return usage();
	r.rounds = o.rounds;
	r.repeat = o.repeat;
	r.flows = o.flows;
	r.buckets = o.buckets;
	r.cpu = o.paced ? 0 : harness_pin(o.cpu); /* two paced runs load their programs side by side */
	harness_machine(&r.machine);
	r.kinds = o.servers ? packet_server_cases : packet_cases;
	r.case_count = (o.servers ? PACKET_SERVER_CASES : packet_case_count) + (o.peer.file ? PACKET_PEER_CASES : 0);
	r.cases = calloc(r.case_count, sizeof(*r.cases));
	err = r.cpu < 0 ? r.cpu : r.cases ? 0 : -ENOMEM;
	if (!err && o.only && !choose_cases(&r, o.only)) {
		free(r.cases);
		return 2;
	}
	for (uint32_t i = 0; i < r.case_count && !err; i++)
		r.cases[i].skipped |= r.kinds[i].two_cores && r.machine.cpus < 2;
	if (!err)
		err = packet_bed_isolate();
	if (!err && o.memory) {
		err = packet_memory(&r.memory);
		r.memory_known = !err;
	}
	if (!err)
		err = measure_all(&o, &r);
	if (!err && !o.paced) {
		packet_report_print(&r, stdout);
		err = o.json ? write_json(&r, o.json) : 0;
	}
	if (err)
		fprintf(stderr, "packet: %s\n", strerror(-err));
	free(r.cases);
	return err ? 1 : 0;
}
