/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * 10,000 generated questions, to the program in the kernel (BPF_PROG_TEST_RUN) and to the agent.
 * What the program answers has to be the agent's answer; and plain questions for names that it was
 * told of it has to answer.
 *
 * FL_SEED=<seed> replays a run, FL_QUESTIONS=<count> sets its length.
 */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include <bpf/bpf.h>
#include <cmocka.h>
#include <linux/pkt_cls.h>

#include "dataplane/dns_port.h"
#include "tests/unit/agent/dns/dns_pair.h"
#include "tests/unit/agent/dns/node.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/dns.skel.h"
#pragma GCC diagnostic pop

enum { NETWORKS = 3, NAMES = 60, ADDRESSES_MAX = 24, QUESTIONS = 10000 };

static struct node node;
static struct dp_dns *port;
static struct fl_dns *program;
static struct zone *zone;
static uint64_t state; /* SplitMix64 */

/* The asker is on the first and the last. */
static const uint32_t vnis[] = {101, 103};
static const struct asker asker = {.networks = {vnis, 2}};

static char texts[NETWORKS * NAMES][NS_MAXDNAME];
static struct in_addr addresses[ADDRESSES_MAX];
static struct dp_name names[NETWORKS * NAMES];

static uint32_t below(uint32_t bound)
{
	uint64_t x = state += 0x9e3779b97f4a7c15ULL;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return (uint32_t)((x ^ x >> 31) >> 16) % bound;
}

/* -- names, some of them on several networks, some too long or with too many addresses for the
 * program ------ */
static int order(const void *a, const void *b)
{
	const struct dp_name *left = a, *right = b;

	return left->vni != right->vni ? (left->vni < right->vni ? -1 : 1)
				       : strcmp(left->name, right->name);
}

static void make_names(void)
{
	for (uint32_t i = 0; i < ADDRESSES_MAX; i++)
		addresses[i].s_addr = htonl(0x0a000100 + i);
	for (uint32_t i = 0; i < NETWORKS * NAMES; i++) {
		const uint32_t first = below(ADDRESSES_MAX), kind = below(8);

		snprintf(texts[i], sizeof(texts[i]), kind ? "%s%u" : "%s%u.%064u",
			 kind > 4 ? "tasks.web" : "db_", i / NETWORKS, kind);
		names[i] = (struct dp_name){.vni = 101 + i % NETWORKS,
					    .name = texts[i],
					    .addresses = &addresses[first],
					    .address_count = kind == 1   ? ADDRESSES_MAX - first
							     : kind == 2 ? 0
									 : 1};
		if (names[i].vni == 103)
			names[i].prefix6 = (struct dp_prefix6){{0xfd, 1, [11] = 3}, 96};
	}
	qsort(names, NETWORKS * NAMES, sizeof(names[0]), order);
}

static void set_name(void *context, const struct dp_name *name)
{
	(void)context;
	dp_dns_set_name(port, name);
}

static void remove_name(void *context, uint32_t vni, const char *name)
{
	(void)context;
	dp_dns_remove_name(port, vni, name);
}

static int set_up(void **unused)
{
	const struct zone_hooks hooks = {.set = set_name, .removed = remove_name};
	const struct dp_overlay overlay = {.names = names, .name_count = NETWORKS * NAMES};
	/* test_run has no class ID. */
	const struct fl_dns_task task = {
	    .port_be = htons(PAIR_AGENT), .vni_count = 2, .vnis = {101, 103}};
	const uint32_t nobody = 0;
	struct error error = {0};
	char path[128];

	(void)unused;
	if (!node_open(&node))
		return -1;
	if (dp_dns_open(node.pins, &port, &error))
		fail_msg("%s", error.message);
	program = fl_dns__open();
	snprintf(path, sizeof(path), "%s/dns/fl_dns_tasks", node.pins);
	bpf_map__set_pin_path(program->maps.fl_dns_tasks, path);
	snprintf(path, sizeof(path), "%s/dns/fl_dns_names", node.pins);
	bpf_map__set_pin_path(program->maps.fl_dns_names, path);
	snprintf(path, sizeof(path), "%s/dns/fl_dns_counts", node.pins);
	bpf_map__set_pin_path(program->maps.fl_dns_counts, path);
	assert_int_equal(fl_dns__load(program), 0);
	assert_int_equal(
	    bpf_map_update_elem(bpf_map__fd(program->maps.fl_dns_tasks), &nobody, &task, BPF_ANY),
	    0);
	make_names();
	zone = zone_open();
	return zone_set(zone, &overlay, &hooks);
}

static int tear_down(void **unused)
{
	(void)unused;
	zone_close(zone);
	fl_dns__destroy(program);
	dp_dns_close(port);
	node_close(&node);
	return 0;
}

/* -- questions
 * -------------------------------------------------------------------------------------------- */
static size_t put_name(uint8_t *at, const char *text)
{
	uint8_t *const begin = at, *length = at++;

	*length = 0;
	for (; *text; text++)
		if (*text == '.') {
			length = at++;
			*length = 0;
		} else {
			*at++ = (uint8_t)(below(4) ? *text : toupper(*text));
			++*length;
		}
	*at++ = 0;
	return (size_t)(at - begin);
}

static const uint8_t types[] = {1, 1, 1, 1, 28, 28, 12, 15, 16, 33, 65, 255};

/* is_plain: as resolvers ask, for a name that there is. */
static size_t make_question(uint8_t *message, bool *is_plain, const struct dp_name **name)
{
	char text[2 * NS_MAXDNAME];
	const uint8_t type = types[below(sizeof(types))];
	const bool edns = below(2);
	size_t size = 12;

	*name = &names[below(NETWORKS * NAMES)];
	*is_plain = below(4);
	snprintf(text, sizeof(text), "%s%s", (*name)->name,
		 *is_plain || below(2) ? "" : ".corp.example");
	memset(message, 0, 12);
	message[0] = (uint8_t)below(256);
	message[1] = (uint8_t)below(256);
	message[2] = (uint8_t)below(2);   /* RD */
	message[3] = below(8) ? 0 : 0x10; /* CD */
	message[5] = 1;
	message[11] = edns;
	size += put_name(message + size, text);
	memcpy(message + size, (uint8_t[]){0, type, 0, 1}, 4);
	size += 4;
	if (edns) {
		memcpy(message + size,
		       (uint8_t[]){0, 0, 41, 4, 208, 0, 0, below(4) ? 0 : 0x80, 0, 0, 0}, 11);
		size += 11;
	}
	if (*is_plain)
		return size;
	for (uint32_t i = below(3); i; i--)
		message[below((uint32_t)size)] = (uint8_t)below(256);
	return below(4) ? size : below((uint32_t)size + 8);
}

/* The first network of the asker's that has the name decides. */
static bool is_for_program(const char *text)
{
	for (size_t v = 0; v < 2; v++)
		for (size_t i = 0; i < NETWORKS * NAMES; i++)
			if (names[i].vni == vnis[v] && !strcmp(names[i].name, text))
				return names[i].address_count <= (names[i].prefix6.length ? FL_DNS_ADDRESSES6 : FL_DNS_ADDRESSES) &&
				       strlen(text) + 2 <= FL_DNS_NAME;
	return false;
}

static void program_and_agent_answer_alike(void **unused)
{
	const char *seed = getenv("FL_SEED"), *questions = getenv("FL_QUESTIONS");
	const uint64_t total = questions ? strtoull(questions, NULL, 0) : QUESTIONS;
	uint64_t answered = 0;

	(void)unused;
	for (uint64_t i = 0; i < total; i++) {
		uint8_t message[PAIR_FRAME] = {0}, frame[PAIR_FRAME], out[PAIR_FRAME],
			reply[PAIR_FRAME];
		struct bpf_test_run_opts run = {.sz = sizeof(run),
						.data_in = frame,
						.data_out = out,
						.data_size_out = sizeof(out),
						.repeat = 1};
		struct dns_question question;
		const struct dp_name *name;
		size_t size, room = sizeof(reply);
		const char *difference;
		bool is_plain;

		size = make_question(message, &is_plain, &name);
		run.data_size_in = (uint32_t)pair_frame(frame, message, size);
		if (dns_answer(zone, &asker, message, size, true, &question, reply, &room) !=
		    DNS_ANSWERED)
			room = 0;
		assert_int_equal(
		    bpf_prog_test_run_opts(bpf_program__fd(program->progs.fl_dns), &run), 0);
		assert_int_equal(run.retval, (uint32_t)TC_ACT_UNSPEC);
		difference = pair_compare(out, run.data_size_out, reply, room);
		if (difference)
			fail_msg("question %" PRIu64 " of FL_SEED=%s: %s is another", i,
				 seed ? seed : "(above)", difference);
		if (out[37] == (PAIR_AGENT & 255) && out[36] == PAIR_AGENT >> 8) {
			if (is_plain && room && is_for_program(name->name))
				fail_msg("question %" PRIu64 " for %s was left to the agent", i,
					 name->name);
		} else {
			answered++;
		}
	}
	print_message("%" PRIu64 " of %" PRIu64 " answered by the program\n", answered, total);
	assert_true(answered > total / 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(program_and_agent_answer_alike)};
	const char *seed = getenv("FL_SEED");

	state = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL);
	print_message("FL_SEED=%" PRIu64 "\n", state);
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
