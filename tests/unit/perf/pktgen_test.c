/* SPDX-License-Identifier: BSD-2-Clause */
/* The generator's frames, options and search, and the histogram of latencies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/packet/lb_bytes.h"
#include "perf/histogram.h"
#include "perf/pktgen_options.h"
#include "perf/pktgen_search.h"

static struct pktgen_plan plan_of(enum pktgen_kind kind, uint16_t length)
{
	return (struct pktgen_plan){.kind = kind,
				    .dst_mac = {2, 0, 0, 0, 0, 1},
				    .src_mac = {2, 0, 0, 0, 0, 2},
				    .source = 0xc6120000,
				    .sources = 256,
				    .target = 0x0a630001,
				    .port = 8000,
				    .length = length,
				    .flows = 10000,
				    .mark = 0x11223344};
}

static uint16_t sum(const uint8_t *p, uint32_t length, uint64_t start)
{
	for (uint32_t i = 0; i + 1 < length; i += 2)
		start += lb_load16(p + i);
	if (length & 1)
		start += p[length - 1];
	return lb_fold(start);
}

static void make(const struct pktgen_plan *plan, uint32_t flow, uint32_t token, uint8_t *p)
{
	struct pktgen_template template;

	pktgen_prepare(plan, &template);
	pktgen_write(plan, &template, flow, token, p);
}

static void assert_reads(const struct pktgen_plan *plan, const uint8_t *p, uint32_t length, enum pktgen_frame kind, uint32_t token)
{
	uint32_t found = 0;

	assert_int_equal(pktgen_read(plan, p, length, &found), kind);
	if (kind >= PKTGEN_RETURNED)
		assert_int_equal(found, token);
}

/* Both checksums, from scratch. */
static void assert_sums(const uint8_t *p)
{
	uint32_t l4 = ntohs(lb_load16(p + 16)) - 20U;

	assert_int_equal(sum(p + 14, 20, 0), 0xffff);
	assert_int_equal(sum(p + 34, l4, sum(p + 26, 8, htons(p[23]) + htons((uint16_t)l4))), 0xffff);
}

static void test_frames(void **state)
{
	static const uint16_t lengths[] = {PKTGEN_LENGTH_MIN, 71, 128, 999, PKTGEN_LENGTH_MAX};
	uint8_t p[PKTGEN_LENGTH_MAX];

	(void)state;
	for (int kind = PKTGEN_UDP; kind <= PKTGEN_ACK; kind++)
		for (size_t l = 0; l < 5; l++)
			for (uint32_t i = 0; i < 1000; i++) {
				struct pktgen_plan plan = plan_of((enum pktgen_kind)kind, lengths[l]);
				const uint32_t token = i * 0x9e3779b9U;

				memset(p, 0xa5, sizeof(p));
				make(&plan, i, token, p);
				assert_sums(p);
				assert_int_equal(ntohs(lb_load16(p + 16)), kind == PKTGEN_SYN && !l ? 40 : plan.length - 14);
				assert_reads(&plan, p, plan.length, PKTGEN_RETURNED, token);
				plan.mark++;
				assert_reads(&plan, p, plan.length, kind == PKTGEN_UDP ? PKTGEN_FOREIGN : PKTGEN_RETURNED, token);
				assert_int_equal(lb_load32(p + 30), htonl(plan.target));
				assert_int_equal(lb_load16(p + 36), htons(plan.port));
				assert_int_equal(kind == PKTGEN_UDP || p[47] == (kind == PKTGEN_SYN ? 2 : 16), 1);
			}
}

/* RFC 9293 section 3.10.7, for a SYN with 46 bytes of data. */
static void test_tcp_answers(void **state)
{
	struct pktgen_plan plan = plan_of(PKTGEN_SYN, 100);
	uint8_t p[PKTGEN_LENGTH_MAX];

	(void)state;
	make(&plan, 7, 123456, p); /* the server's own sequence number */
	p[47] = 0x12;
	lb_store32(p + 42, htonl(4711 + 1));
	assert_reads(&plan, p, 54, PKTGEN_RETURNED, 4711);
	p[47] = 0x14;
	lb_store32(p + 42, htonl(4711 + 1 + 46));
	assert_reads(&plan, p, 54, PKTGEN_RESET, 4711);
	p[47] = 0x10; /* a challenge ACK */
	assert_reads(&plan, p, 54, PKTGEN_FOREIGN, 0);
	plan.kind = PKTGEN_ACK;
	make(&plan, 7, 4712, p);
	memcpy(p + 38, p + 42, 4);
	p[47] = 0x04;
	assert_reads(&plan, p, 54, PKTGEN_RESET, 4712);
	assert_reads(&plan, p, 53, PKTGEN_FOREIGN, 0);
}

static void test_ipv6(void **state)
{
	struct pktgen_plan plan = plan_of(PKTGEN_UDP, 91);
	uint8_t p[PKTGEN_LENGTH_MAX] = {0}, address[16];

	(void)state;
	plan.ipv6 = true;
	memcpy(plan.source_front, "\x20\x01\x00\x02", 4);
	memcpy(plan.target_front, "\x20\x01\x0d\xb8", 4);
	for (plan.kind = PKTGEN_UDP; plan.kind <= PKTGEN_ACK; plan.kind++) {
		make(&plan, 7, 4711, p);
		assert_int_equal(ntohs(lb_load16(p + 18)), 37);
		assert_int_equal(sum(p + 22, 32 + 37, htons(p[20]) + htons(37)), 0xffff);
		assert_reads(&plan, p, plan.length, PKTGEN_RETURNED, 4711);
	}
	inet_pton(AF_INET6, "2001:2::c612:7", address);
	assert_memory_equal(p + 22, address, 16);
	/* The frame becomes a solicitation for its own source. */
	p[20] = IPPROTO_ICMPV6;
	p[54] = 1;
	assert_reads(&plan, p, plan.length, PKTGEN_ICMP_ERROR, 0);
	p[54] = 135;
	assert_reads(&plan, p, plan.length, PKTGEN_FOREIGN, 0);
	memcpy(p + 62, address, 16);
	memcpy(p + 22, p + 38, 16);
	p[76]++;
	assert_false(pktgen_answer_solicitation(&plan, p, 78));
	p[76]--;
	assert_false(pktgen_answer_solicitation(&plan, p, 77));
	assert_true(pktgen_answer_solicitation(&plan, p, 78));
	assert_memory_equal(p + 22, address, 16);
	assert_int_equal(sum(p + 22, 32 + 32, htons(IPPROTO_ICMPV6) + htons(32)), 0xffff);
}

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, 6);
}

/* No two flows look the same. */
static void test_flows_differ(void **state)
{
	struct pktgen_plan plan = plan_of(PKTGEN_UDP, PKTGEN_LENGTH_MIN);
	uint8_t(*ends)[6] = calloc(plan.flows, sizeof(*ends));
	uint8_t p[PKTGEN_LENGTH_MAX];

	(void)state;
	assert_non_null(ends);
	for (uint32_t i = 0; i < plan.flows; i++) {
		make(&plan, i, 0, p);
		memcpy(ends[i], p + 26, 4);
		memcpy(ends[i] + 4, p + 34, 2);
		assert_true(ntohl(lb_load32(p + 26)) - plan.source < plan.sources);
	}
	qsort(ends, plan.flows, sizeof(*ends), compare);
	for (uint32_t i = 1; i < plan.flows; i++)
		assert_memory_not_equal(ends[i], ends[i - 1], 6);
	free(ends);
}

/* Writes Ethernet, IPv4 and, if port is not 0, UDP. */
static void wrap(uint8_t *p, uint8_t protocol, uint16_t port)
{
	memset(p, 0, port ? 46 : 34);
	lb_store16(p + 12, htons(0x0800));
	p[14] = 0x45;
	p[23] = protocol;
	if (port)
		lb_store16(p + 36, htons(port));
}

/* As load balancers send it on, and as an echo answers it. */
static void test_read_elsewhere(void **state)
{
	/* VXLAN, IP in IP, and GUE; grown: by how many bytes. */
	static const struct {
		uint8_t protocol;
		uint16_t port, grown;
	} tunnels[] = {{17, 4789, 50}, {4, 0, 20}, {17, 6080, 32}};
	struct pktgen_plan plan;
	uint8_t p[2 * PKTGEN_LENGTH_MAX];

	(void)state;
	for (int kind = PKTGEN_UDP; kind <= PKTGEN_ACK; kind++)
		for (size_t i = 0; i < 3; i++) {
			plan = plan_of((enum pktgen_kind)kind, 60);
			make(&plan, 7, 4711, p + tunnels[i].grown);
			wrap(p, tunnels[i].protocol, tunnels[i].port);
			assert_reads(&plan, p, 60U + tunnels[i].grown, PKTGEN_RETURNED, 4711);
			for (uint32_t length = 0; length < 50U + tunnels[i].grown; length++)
				assert_reads(&plan, p, length, PKTGEN_FOREIGN, 0);
		}
	plan = plan_of(PKTGEN_UDP, 100);
	make(&plan, 7, 4712, p);
	memmove(p + 42 + 30, p + 42, 58);
	memset(p + 42, 0x20, 30);
	assert_reads(&plan, p, 130, PKTGEN_RETURNED, 4712);
}

/* RFC 792: 8 bytes of ICMP, then the packet from its IP header on. */
static void test_a_refusal_is_no_answer(void **state)
{
	struct pktgen_plan plan = plan_of(PKTGEN_UDP, 100);
	uint8_t p[2 * PKTGEN_LENGTH_MAX], *error = p + 50;

	(void)state;
	make(&plan, 7, 4711, error + 28);
	wrap(error, 1, 0);
	error[34] = 3;
	assert_reads(&plan, error, 128, PKTGEN_ICMP_ERROR, 0);
	wrap(p, 17, 4789);
	assert_reads(&plan, p, 178, PKTGEN_ICMP_ERROR, 0);
}

/* A balancer that forwards up to capacity, and a generator that sends up to its own. */
static struct pktgen_search *search(double capacity, double generator, double ceiling, double loss_percent)
{
	static struct pktgen_search s;
	static struct pktgen_trial t;

	s = (struct pktgen_search){.loss_percent = loss_percent, .resolution_percent = 1, .rate = ceiling};
	do {
		const double rate = s.rate > 0 && s.rate < generator ? s.rate : generator;

		assert_in_range(s.trials, 0, PKTGEN_TRIALS_MAX - 1);
		t = (struct pktgen_trial){
		    .rate = s.rate, .seconds = 10, .sent = (uint64_t)(rate * 10), .returned = (uint64_t)((rate < capacity ? rate : capacity) * 10)};
	} while (pktgen_search_step(&s, &t));
	return &s;
}

static void test_search(void **state)
{
	const struct pktgen_search *s;

	(void)state;
	for (uint32_t capacity = 1000; capacity < 14000000; capacity += capacity / 7) {
		s = search(capacity, 14880952, 0, 0);
		assert_int_equal(s->limit, PKTGEN_LIMIT_LOSS);
		assert_in_range(s->good, capacity * 0.99 - 1, capacity);
		assert_int_equal(s->best.sent, s->best.returned);
		assert_in_range(search(capacity, 2e7, 0, 10)->good, capacity / 0.9 * 0.99 - 1, capacity / 0.9);
		assert_in_range(search(capacity, 14880952, 1e9, 0)->good, capacity * 0.99 - 1, capacity);
	}
	s = search(2e6, 1e6, 0, 0);
	assert_true(s->limit == PKTGEN_LIMIT_GENERATOR && s->trials == 1 && (uint64_t)s->good == 1000000);
	assert_int_equal(search(2e6, 1e6, 1.5e6, 0)->limit, PKTGEN_LIMIT_GENERATOR);
	assert_int_equal(search(2e6, 1e6, 5e5, 0)->limit, PKTGEN_LIMIT_RATE);
	assert_int_equal(search(0, 1e6, 0, 0)->limit, PKTGEN_LIMIT_NONE);
}

/* The exit status, or -1, for the required options and these. */
static int parse(const char *line, struct pktgen_options *o)
{
	static char words[256];
	char *argv[32];
	int argc = 0;

	snprintf(words, sizeof(words), "pktgen --device net_null0 --mac 02:00:00:00:00:01 --to 192.0.2.1:80 %s", line);
	for (char *word = strtok(words, " "); word; word = strtok(NULL, " "))
		argv[argc++] = word;
	argv[argc] = NULL;
	return pktgen_options_parse(argc, argv, o);
}

static void test_options(void **state)
{
	static const char *const refused[] = {
	    "--frames 63", "--frames 64,", "--frames 1519", "--frames 64 --size 60", "--size 59", "--rate 10k", "--search --count 5",
	    "--loss 1", "--cores 0", "--cores 2 --window 1", "--from 10.0.0.1 --flows 64001", "--to [2001:db8::1]:80 --frames 64", "stray"};
	struct pktgen_options o;

	(void)state;
	assert_int_equal(parse("--help", &o), 0);
	assert_int_equal(parse("--frames 64,1518", &o), -1);
	assert_true(o.length_count == 2 && o.lengths[0] == 60 && o.lengths[1] == 1514);
	assert_int_equal(parse("--size 100", &o), -1);
	assert_true(o.length_count == 1 && o.lengths[0] == 100 && o.plan.flows == 1024);
	assert_int_equal(parse("--frames rfc2544 --to [2001:db8::1]:80 --kind syn --from 2001:2::/120", &o), -1);
	assert_true(o.length_count == 7 && o.lengths[0] == 74 && o.lengths[1] == 124 && o.plan.flows == 256 * PKTGEN_PORTS);
	for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++)
		assert_int_equal(parse(refused[i], &o), 2);
}

static void test_arp(void **state)
{
	static const uint8_t request[42] = {
	    0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0, 0, 0, 0, 9, 8, 6, 0, 1, 8, 0, 6, 4, 0, 1, 2, 0, 0, 0, 0,
	    9,    10,   0,    0,    1,    0,    0, 0, 0, 0, 0, 0xc6, 0x12, 0, 5};
	struct pktgen_plan plan = plan_of(PKTGEN_UDP, 100);
	uint8_t p[42];

	(void)state;
	memcpy(p, request, 42);
	assert_true(pktgen_answer_arp(&plan, p, 42));
	assert_memory_equal(p, request + 6, 6);
	assert_memory_equal(p + 6, plan.src_mac, 6);
	assert_int_equal(p[21], 2);
	assert_memory_equal(p + 22, plan.src_mac, 6);
	assert_memory_equal(p + 28, request + 38, 4);
	assert_memory_equal(p + 32, request + 22, 10);
	memcpy(p, request, 42);
	p[40] = 9; /* no client of ours */
	assert_false(pktgen_answer_arp(&plan, p, 42));
	assert_false(pktgen_answer_arp(&plan, p, 41));
	memcpy(p, request, 42);
	p[13] = 0; /* IPv4 */
	assert_false(pktgen_answer_arp(&plan, p, 42));
}

static void test_histogram(void **state)
{
	static struct histogram h;

	(void)state;
	assert_int_equal(histogram_quantile(&h, 0.5), 0);
	for (uint64_t ns = 1; ns <= 100000; ns++)
		histogram_add(&h, ns);
	for (int percent = 1; percent <= 100; percent++) {
		uint64_t found = histogram_quantile(&h, percent / 100.0);

		assert_in_range(found, (uint64_t)percent * 1000, (uint64_t)percent * 1000 * 104 / 100);
	}
	assert_int_equal(h.least, 1);
	assert_int_equal(histogram_quantile(&h, 1), 100000);
	histogram_add(&h, UINT64_MAX);
	assert_true(histogram_quantile(&h, 1) == UINT64_MAX || histogram_quantile(&h, 1) > 1ULL << 40);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_frames),
	    cmocka_unit_test(test_tcp_answers), cmocka_unit_test(test_search), cmocka_unit_test(test_options),
	    cmocka_unit_test(test_ipv6), cmocka_unit_test(test_flows_differ),
	    cmocka_unit_test(test_read_elsewhere), cmocka_unit_test(test_arp),
	    cmocka_unit_test(test_histogram), cmocka_unit_test(test_a_refusal_is_no_answer),
	};

	return cmocka_run_group_tests_name("pktgen", tests, NULL, NULL);
}
