// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_report.h"

#include <inttypes.h>

const struct packet_ratio packet_ratios[PACKET_RATIOS] = {
    {"entry_to_peer", "entry, to the peer, 1 flow", "entry_hot", NULL, "peer_hot", 0},
    {"path_to_peer_hot", "entry + host side, to the peer, 1 flow", "entry_hot", "host_hot", "peer_hot", 1},
    {"path_to_peer_many", "entry + host side, to the peer, many flows", "entry_many", "host_many", "peer_many", 1},
    {"path_to_peer_new", "entry + host side, to the peer, new flows", "entry_new", "host_new", "peer_new", 1},
    {"reads_many", "host side, many flows less 1 flow, in random reads", "host_many", "host_hot", "read", -1},
    {"reads_new", "host side, new flows less 1 flow, in random reads", "host_new", "host_hot", "read", -1},
    {"outcomes_ns", "counting the outcome of a SYN, in ns", "host_new", "host_new_uncounted", NULL, -1},
    {"rr_to_plain", "host side, a SYN with rr, to one without", "host_new_rr", NULL, "host_new", 0},
    {"lc_to_plain", "the same with lc", "host_new_lc", NULL, "host_new", 0},
    {"max_to_plain", "the same with a limit", "host_new_max", NULL, "host_new", 0},
    {"affinity_to_plain", "the same with affinity", "host_new_affinity", NULL, "host_new", 0},
    {"rate_to_plain", "entry, a SYN within a rate, to one without", "entry_rate", NULL, "entry_new", 0},
    {"ipv6_to_ipv4", "host side, an IPv6 SYN, to IPv4", "host_new_ipv6", NULL, "host_new_listener", 0},
    {"fullnat_to_peer_hot", "fullnat, to the peer, 1 flow", "fullnat_hot", NULL, "peer_hot", 0},
    {"fullnat_to_peer_many", "fullnat, to the peer, many flows", "fullnat_many", NULL, "peer_many", 0},
    {"fullnat_to_peer_new", "fullnat, to the peer, new flows", "fullnat_new", NULL, "peer_new", 0},
    {"ipip_to_peer_hot", "ipip, to the peer, 1 flow", "ipip_hot", NULL, "peer_hot", 0},
    {"ipip_to_peer_many", "ipip, to the peer, many flows", "ipip_many", NULL, "peer_many", 0},
    {"ipip_to_peer_new", "ipip, to the peer, new flows", "ipip_new", NULL, "peer_new", 0},
    {"ipip_reads_many", "ipip, many flows less 1 flow, in random reads", "ipip_many", "ipip_hot", "read", -1},
    {"reply_to_request", "fullnat, a reply to its request, 1 flow", "fullnat_reply", NULL, "fullnat_hot", 0},
    {"reply_to_request_many", "fullnat, a reply to its request, many flows", "fullnat_reply_many", NULL, "fullnat_many", 0},
    {"resting_to_free", "fullnat, new flows, resting ports to free ones", "fullnat_new_resting", NULL, "fullnat_new", 0},
    {"tc_to_xdp", "fullnat, tc to XDP, a request", "fullnat_hot_tc", NULL, "fullnat_hot", 0},
    {"tc_to_xdp_reply", "fullnat, tc to XDP, a reply", "fullnat_reply_tc", NULL, "fullnat_reply", 0},
    {"two_cores_many", "wlc, the rate of 2 cores to 1, many flows", "wlc_many", NULL, "wlc_many_two", 0},
    {"two_cores_new", "wlc, the rate of 2 cores to 1, new flows", "wlc_new", NULL, "wlc_new_two", 0},
};

/* Only the JSON has these, for programs that read its keys. */
enum goal { GOAL_NONE, GOAL_MET, GOAL_MISSED };

/* The most that a case's net median may be; 0: no goal. */
static double goal_ns(const struct packet_report *r, const struct packet_case *c)
{
	return c->goal_case >= 0 ? r->cases[c->goal_case].net.p90 : c->goal_ns;
}

static enum goal goal_of(const struct packet_report *r, uint32_t i)
{
	double limit = goal_ns(r, &r->kinds[i]);

	if (r->kinds[i].goal_ratio > 0)
		return r->cases[i].ratio.median <= r->kinds[i].goal_ratio ? GOAL_MET : GOAL_MISSED;
	if (limit <= 0)
		return GOAL_NONE;
	return r->cases[i].net.median <= limit ? GOAL_MET : GOAL_MISSED;
}

static void print_memory(const struct packet_memory *m, FILE *out)
{
	fprintf(out,
		"\nmemory: %" PRIu32 " ports published, %d services of %d backends, %" PRIu64
		" ring slots\n"
		"  filled in %.0f ms; one backend less in one service %.1f ms\n"
		"  maps %.1f MiB (allocated whole at the start), process RSS %.1f -> %.1f MiB "
		"(with the pages of the maps that it touched)\n",
		m->ports, PACKET_MEMORY_SERVICES, PACKET_MEMORY_BACKENDS / PACKET_MEMORY_SERVICES,
		m->slots, m->fill_ms, m->change_ms, (double)m->maps / (1 << 20),
		(double)m->rss_before / (1 << 20), (double)m->rss_after / (1 << 20));
}

static void print_case(const struct packet_report *r, uint32_t i, FILE *out)
{
	const struct packet_case *c = &r->kinds[i];
	const struct packet_figures *f = &r->cases[i];

	if (f->skipped)
		return;
	fprintf(out, "%-28s %7.1f %6.1f..%-6.1f %7.1f %7.1f %6.1f..%-6.1f", c->text,
		f->gross.median, f->gross.p10, f->gross.p90, f->floor.median, f->net.median,
		f->net.p10, f->net.p90);
	if (packet_is_ipv6(c))
		fprintf(out, "  %.2f of IPv4", f->ratio.median);
	if (c->program == PACKET_PEER)
		fprintf(out, "  ours: %.2f of it", r->cases[c->beside].net.median / f->net.median);
	fputc('\n', out);
	if (f->evicted)
		fprintf(out, "%-28s %" PRIu64 " flows of all rounds found their bucket full\n", "",
			f->evicted);
}

static void print_ratios(const struct packet_report *r, FILE *out)
{
	const char *title = "\nnet times compared, round by round                  median    p10..p90  95 % interval\n";

	for (uint32_t i = 0; i < PACKET_RATIOS; i++) {
		if (!r->ratio_known[i])
			continue;
		fprintf(out, "%s%-51s %6.2f  %.2f..%.2f  %.2f..%.2f\n", title, packet_ratios[i].text, r->ratios[i].median,
			r->ratios[i].p10, r->ratios[i].p90, r->ratios[i].low, r->ratios[i].high);
		title = "";
	}
}

void packet_report_print(const struct packet_report *r, FILE *out)
{
	fprintf(out, "kernel %s, %s, CPU %d of %d%s%s\n", r->machine.kernel, r->machine.processor,
		r->cpu, r->machine.cpus, r->machine.jit ? "" : ", NO JIT",
		r->machine.bpf_stats ? ", bpf_stats ON: figures too high" : "");
	fprintf(out,
		"%" PRIu32 " interleaved rounds of %" PRIu32 " packets, many = %" PRIu32
		" flows in a table for %" PRIu64
		"; machine busy %.0f %% (p10..p90 %.0f..%.0f) before a round, %" PRIu32
		" rounds begun at %.0f %% or more\n\n",
		r->rounds, r->repeat, r->flows, (uint64_t)r->buckets * LB_WAYS, r->busy.median,
		r->busy.p10, r->busy.p90, r->busy_rounds, r->busy_limit);
	fprintf(out, "%-28s %7s %14s %7s %7s %14s\n", "ns per packet", "gross", "p10..p90", "empty", "net", "p10..p90");
	fprintf(out, "%-28s %7.1f %6.1f..%-6.1f\n", "empty program, no driver", r->bare.median,
		r->bare.p10, r->bare.p90);
	fprintf(out, "%-28s %7.1f %6.1f..%-6.1f         (memory as large as the flow table)\n",
		"a random read", r->read.median, r->read.p10, r->read.p90);
	for (uint32_t i = 0; i < r->case_count; i++)
		print_case(r, i, out);
	print_ratios(r, out);
	if (r->memory_known)
		print_memory(&r->memory, out);
}

static void json_spread(const char *name, const struct harness_spread *s, FILE *out)
{
	fprintf(out, "\"%s\": {\"median\": %.2f, \"p10\": %.2f, \"p90\": %.2f, \"low\": %.2f, \"high\": %.2f}", name, s->median,
		s->p10, s->p90, s->low, s->high);
}

static void json_case(const struct packet_report *r, uint32_t i, FILE *out)
{
	static const char *const goals[] = {"null", "true", "false"};
	const struct packet_case *c = &r->kinds[i];
	const struct packet_figures *f = &r->cases[i];

	fprintf(out, "    {\"name\": \"%s\", \"title\": \"%s\", ", c->name, c->text);
	json_spread("gross_ns", &f->gross, out);
	fprintf(out, ", ");
	json_spread("empty_ns", &f->floor, out);
	fprintf(out, ", ");
	json_spread("net_ns", &f->net, out);
	if (packet_is_ipv6(c)) {
		fprintf(out, ", \"goal_ratio\": %.2f, ", c->goal_ratio);
		json_spread("ratio_to_ipv4", &f->ratio, out);
	}
	fprintf(out, ", \"evicted\": %" PRIu64 ", \"goal_ns\": %.2f, \"goal_met\": %s}",
		f->evicted, goal_ns(r, c), goals[goal_of(r, i)]);
}

/* The processor's name comes from the kernel: no quotes or controls, but who knows. */
static void json_text(const char *name, const char *text, FILE *out)
{
	fprintf(out, "\"%s\": \"", name);
	for (; *text; text++)
		if (*text >= ' ' && *text <= '~' && *text != '"' && *text != '\\')
			fputc(*text, out);
	fprintf(out, "\", ");
}

void packet_report_json(const struct packet_report *r, FILE *out)
{
	const struct packet_memory *m = &r->memory;

	fprintf(out, "{\n  ");
	json_text("kernel", r->machine.kernel, out);
	json_text("processor", r->machine.processor, out);
	fprintf(out,
		"\"cpu\": %d, \"jit\": %s, \"bpf_stats\": %s,\n  \"rounds\": %" PRIu32
		", \"repeat\": %" PRIu32 ", \"flows\": %" PRIu32 ", \"buckets\": %" PRIu32
		", \"busy_rounds\": %" PRIu32 ", ",
		r->cpu, r->machine.jit ? "true" : "false", r->machine.bpf_stats ? "true" : "false",
		r->rounds, r->repeat, r->flows, r->buckets, r->busy_rounds);
	json_spread("busy_percent", &r->busy, out);
	fprintf(out, ",\n  ");
	json_spread("empty_without_driver_ns", &r->bare, out);
	fprintf(out, ",\n  ");
	json_spread("random_read_ns", &r->read, out);
	for (uint32_t i = 0; i < PACKET_RATIOS; i++) {
		if (!r->ratio_known[i])
			continue;
		fprintf(out, ",\n  ");
		json_spread(packet_ratios[i].name, &r->ratios[i], out);
	}
	fprintf(out, ",\n  \"cases\": [");
	for (uint32_t i = 0, written = 0; i < r->case_count; i++) {
		if (r->cases[i].skipped)
			continue;
		fputs(written++ ? ",\n" : "\n", out);
		json_case(r, i, out);
	}
	fprintf(out, "\n  ]");
	if (r->memory_known)
		fprintf(out,
			",\n  \"memory\": {\"ports\": %" PRIu32
			", \"services\": %d, \"backends\": %d, "
			"\"slots\": %" PRIu64 ", \"fill_ms\": %.1f, \"change_ms\": %.2f, "
			"\"maps_bytes\": %" PRIu64 ", \"rss_before_bytes\": %" PRIu64
			", \"rss_after_bytes\": %" PRIu64 "}",
			m->ports, PACKET_MEMORY_SERVICES, PACKET_MEMORY_BACKENDS, m->slots,
			m->fill_ms, m->change_ms, m->maps, m->rss_before, m->rss_after);
	fprintf(out, "\n}\n");
}
