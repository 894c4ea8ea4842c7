/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * libFuzzer over DNS messages: what a task asks, and what other servers answer. Questions go to the
 * agent and to the kernel's program, which is compiled for the host here; what the program answers
 * has to be the agent's answer.
 *
 *   clang -fsanitize=fuzzer,address,undefined ... && ./dns_fuzz tests/fuzz/corpus/dns
 */
#include <assert.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mman.h>

#include <linux/bpf.h>

#include "agent/dns/cache.h"
#include "tests/unit/agent/dns/dns_pair.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void need(int ok)
{
	if (!ok)
		abort();
}

/* -- names: on the networks 1 and 3 of the asker, and on 2
 * ----------------------------------------------------- */
static const struct in_addr addresses[FL_DNS_ADDRESSES + 1] = {{1}, {2}, {3}};
static const struct dp_name names[] = {
    {1, "db", addresses, 2},        {1, "many", addresses, FL_DNS_ADDRESSES + 1},
    {1, "none", addresses, 0},      {2, "other", addresses, 1},
    {3, "db", addresses + 2, 1},    {3, "many", addresses, 1},
    {3, "tasks.web", addresses, 3},
};
enum { NAMES = sizeof(names) / sizeof(names[0]) };
static const char *const wire[NAMES] = {"\2db", "\4many", "\4none",      "\5other",
					"\2db", "\4many", "\5tasks\3web"};

static struct fl_dns_name values[NAMES];
static struct fl_dns_task task = {
    .port_be = PAIR_AGENT >> 8 | (PAIR_AGENT & 255) << 8, .vni_count = 2, .vnis = {1, 3}};

/* -- the kernel's side: its helpers, on the host
 * ---------------------------------------------------------------- */
#define __BPF_HELPERS__
#define SEC(name)
#define __uint(name, value) int(*name)[value]
#define __type(name, value) __typeof__(value) *name
#define LIBBPF_PIN_BY_NAME  1

static void *bpf_map_lookup_elem(const void *map, const void *key);

static uint8_t *at(const struct __sk_buff *skb, uint32_t offset)
{
	return (uint8_t *)(uintptr_t)skb->data + offset;
}

static long bpf_skb_load_bytes(const struct __sk_buff *skb, uint32_t offset, void *to,
			       uint32_t size)
{
	if (offset + size > skb->len)
		return -1;
	memcpy(to, at(skb, offset), size);
	return 0;
}

static long bpf_skb_store_bytes(struct __sk_buff *skb, uint32_t offset, const void *from,
				uint32_t size, uint64_t flags)
{
	(void)flags;
	need(offset + size <= skb->len); /* it would lose the question */
	memcpy(at(skb, offset), from, size);
	return 0;
}

static long bpf_skb_change_tail(struct __sk_buff *skb, uint32_t length, uint64_t flags)
{
	(void)flags;
	need(length <= PAIR_FRAME);
	if (length > skb->len)
		memset(at(skb, skb->len), 0, length - skb->len);
	skb->len = length;
	skb->data_end = skb->data + length;
	return 0;
}

static long bpf_l4_csum_replace(struct __sk_buff *skb, uint32_t offset, uint64_t from, uint64_t to,
				uint64_t flags)
{
	(void)skb, (void)offset, (void)from, (void)to, (void)flags;
	return 0;
}

#include "bpf/dns.bpf.c"

static void *bpf_map_lookup_elem(const void *map, const void *key)
{
	const struct fl_dns_key *name = key;

	if (map == &fl_dns_tasks)
		return &task;
	for (int i = 0; i < NAMES; i++)
		if (names[i].vni == name->vni &&
		    !strncmp((const char *)name->name, wire[i], sizeof(name->name)))
			return &values[i];
	return NULL;
}

/* -- what is tried
 * ---------------------------------------------------------------------------------------------- */
static struct zone *make_zone(void)
{
	const struct dp_overlay overlay = {.names = names, .name_count = NAMES};
	struct zone *zone = zone_open();

	need(zone && !zone_set(zone, &overlay, NULL));
	for (int i = 0; i < NAMES; i++) {
		values[i].count = names[i].address_count;
		for (uint32_t a = 0; a < values[i].count && a < FL_DNS_ADDRESSES; a++)
			values[i].addresses_be[a] = names[i].addresses[a].s_addr;
	}
	return zone;
}

static void try_question(struct zone *zone, const uint8_t *message, size_t size)
{
	static const uint32_t vnis[] = {1, 3};
	const struct asker asker = {.networks = {vnis, 2}};
	static uint8_t *memory; /* skb->data has 32 bits */
	uint8_t reply[PAIR_FRAME];
	size_t room = sizeof(reply);
	struct dns_question question;
	struct __sk_buff skb = {.protocol = 8};

	if (!memory)
		memory = mmap(NULL, 2 * PAIR_FRAME, PROT_READ | PROT_WRITE,
			      MAP_PRIVATE | MAP_ANONYMOUS | MAP_32BIT, -1, 0);
	need(memory != MAP_FAILED);
	if (dns_answer(zone, &asker, message, size, true, &question, reply, &room) != DNS_ANSWERED)
		room = 0;
	skb.data = (uint32_t)(uintptr_t)memory + 2; /* aligned behind the Ethernet header */
	skb.len = (uint32_t)pair_frame(memory + 2, message, size);
	skb.data_end = skb.data + skb.len;
	need(fl_dns(&skb) == TC_ACT_UNSPEC);
	need(!pair_compare(memory + 2, skb.len, reply, room));
}

/* The question is the one that the answer repeats. */
static void try_answer(const uint8_t *answer, size_t size, size_t room)
{
	uint8_t asked[PAIR_FRAME], reply[PAIR_FRAME];
	struct cache *cache = cache_open();
	struct dns_question question;
	ns_msg parsed;
	size_t length;

	(void)dns_answer_summary(answer, size);
	need(dns_cursor_open(&(struct dns_cursor){0}, answer, size) == !ns_initparse(answer, (int)size, &parsed));
	memcpy(asked, answer, size);
	if (size > 2)
		asked[2] &= 7;
	if (!dns_question_read(asked, size, &question)) {
		length = dns_answer_relay(answer, size, 0, &question, reply, room);
		need(length <= room && (!length || !ns_initparse(reply, (int)length, &parsed)));
		(void)dns_answer_matches(answer, size, &question, question.id);
		cache_add(cache, NULL, 1, &question, answer, size, 1000);
		length = cache_find(cache, 1, &question, 1007, reply, room);
		need(length <= room && (!length || !ns_initparse(reply, (int)length, &parsed)));
	}
	cache_close(cache);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct zone *zone;

	if (!zone)
		zone = make_zone();
	if (size < 2 || size > PAIR_FRAME - PAIR_HEADERS)
		return 0;
	if (data[0] & 1)
		try_answer(data + 1, size - 1, 512 + data[0] * 8U);
	else
		try_question(zone, data + 1, size - 1);
	return 0;
}
