/* SPDX-License-Identifier: BSD-2-Clause */
/* Names that change at random, against a plain list of them. FL_SEED=<seed> replays. */
#include <arpa/nameser.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "agent/dns/zone.h"

enum {
	NETWORKS = 3,
	NAMES = 40,
	ALL = NETWORKS * NAMES,
	ADDRESSES = 30,
	ROUNDS = 2000,
	MANY = 100000
};

static uint64_t state; /* SplitMix64 */
static char texts[NAMES][16];
static struct in_addr addresses[ADDRESSES];
static struct dp_name now[ALL];
static uint32_t now_count;
/* What the hooks were told, by network and name: as the kernel has it. */
static struct dp_name told[ALL];
static uint32_t calls;

static uint32_t below(uint32_t bound)
{
	uint64_t x = state += 0x9e3779b97f4a7c15ULL;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return (uint32_t)((x ^ x >> 31) >> 16) % bound;
}

static struct dp_name *slot(uint32_t vni, const char *name)
{
	return &told[(vni - 1) * NAMES + (uint32_t)atoi(name + 1)];
}

static void set(void *context, const struct dp_name *name)
{
	(void)context;
	*slot(name->vni, name->name) = *name;
	calls++;
}

static void removed(void *context, uint32_t vni, const char *name)
{
	(void)context;
	assert_non_null(slot(vni, name)->name);
	*slot(vni, name) = (struct dp_name){0};
	calls++;
}

static const struct zone_hooks hooks = {.set = set, .removed = removed};

/* Most names stay as they are. */
static void change(void)
{
	struct dp_name next[ALL];
	uint32_t count = 0, old = 0;

	for (uint32_t i = 0; i < ALL; i++) {
		const uint32_t vni = 1 + i / NAMES, first = below(ADDRESSES - 3);
		const char *name = texts[i % NAMES];
		const bool was =
		    old < now_count && now[old].vni == vni && !strcmp(now[old].name, name);

		if (below(8))
			next[count] = was ? now[old] : (struct dp_name){0};
		else
			next[count] =
			    (struct dp_name){vni, name, &addresses[first], below(4), .is_own = below(2)};
		old += was;
		count += next[count].name && below(50);
	}
	memcpy(now, next, sizeof(next));
	now_count = count;
}

static const struct dp_name *look(const struct zone_networks *networks, const char *name)
{
	for (uint32_t n = 0; n < networks->count; n++)
		for (uint32_t i = 0; i < now_count; i++)
			if (now[i].vni == networks->vnis[n] && !strcmp(now[i].name, name))
				return &now[i];
	return NULL;
}

static bool has(const struct dp_name *name, struct in_addr address)
{
	for (uint32_t i = 0; name && i < name->address_count; i++)
		if (name->addresses[i].s_addr == address.s_addr)
			return true;
	return false;
}

static void check_names(struct zone *zone, const struct zone_networks *networks)
{
	for (uint32_t n = 0; n < NAMES; n++) {
		const struct dp_name *wanted = look(networks, texts[n]);
		struct in_addr out[ADDRESSES];
		const int count = zone_find(zone, networks, texts[n], out, ADDRESSES);

		assert_int_equal(count, wanted ? (int)wanted->address_count : -1);
		for (int i = 0; i < count; i++)
			assert_true(has(wanted, out[i]));
	}
}

static void check_addresses(struct zone *zone, const struct zone_networks *networks)
{
	for (uint32_t a = 0; a < ADDRESSES; a++) {
		char name[NS_MAXDNAME];
		bool wanted = false;

		for (uint32_t i = 0; i < now_count; i++)
			wanted |= has(&now[i], addresses[a]) && (now[i].vni == networks->vnis[0] ||
								 now[i].vni == networks->vnis[1]);
		assert_int_equal(zone_find_address(zone, networks, addresses[a], name), wanted);
	}
}

static void zone_is_what_it_was_told(void **unused)
{
	struct zone *zone = zone_open();

	(void)unused;
	for (uint32_t i = 0; i < ROUNDS; i++) {
		const uint32_t vnis[] = {1 + below(NETWORKS), 1 + below(NETWORKS)};
		const struct zone_networks networks = {vnis, 2};

		change();
		assert_int_equal(
		    zone_set(zone, &(struct dp_overlay){.names = now, .name_count = now_count},
			     &hooks),
		    0);
		check_names(zone, &networks);
		check_addresses(zone, &networks);
		for (uint32_t n = 0; n < ALL; n++) {
			const uint32_t vni = 1 + n / NAMES;
			const struct dp_name *wanted =
			    look(&(struct zone_networks){&vni, 1}, texts[n % NAMES]);

			assert_int_equal(told[n].name != NULL, wanted != NULL);
			assert_true(!wanted ||
				    (told[n].address_count == wanted->address_count &&
				     !memcmp(told[n].addresses, wanted->addresses,
					     wanted->address_count * sizeof(struct in_addr))));
		}
	}
	zone_close(zone);
}

/* The name of an address: what stands for it alone comes first, then its own, and then the longest. */
static void best_name_stands_for_an_address(void **unused)
{
	static const uint32_t vni = 7;
	static const struct dp_name names[] = {{7, "box", &addresses[2], 1, .is_own = true},
					       {7, "container", &addresses[2], 1, .is_own = false},
					       {7, "shop_web", addresses, 1, .is_own = false},
					       {7, "tasks.shop_web", addresses, 2, .is_own = false},
					       {7, "web", addresses, 1, .is_own = false}};
	struct zone *zone = zone_open();
	char name[NS_MAXDNAME];

	(void)unused;
	assert_int_equal(
	    zone_set(zone, &(struct dp_overlay){.names = names, .name_count = 5}, NULL), 0);
	assert_true(zone_find_address(zone, &(struct zone_networks){&vni, 1}, addresses[0], name));
	assert_string_equal(name, "shop_web");
	assert_true(zone_find_address(zone, &(struct zone_networks){&vni, 1}, addresses[1], name));
	assert_string_equal(name, "tasks.shop_web");
	assert_true(zone_find_address(zone, &(struct zone_networks){&vni, 1}, addresses[2], name));
	assert_string_equal(name, "box");
	zone_close(zone);
}

static void count_call(void *context, const struct dp_name *name)
{
	(void)context, (void)name;
	calls++;
}

static void change_costs_what_has_changed(void **unused)
{
	const struct zone_hooks count = {.set = count_call};
	struct dp_name *names = calloc(MANY, sizeof(*names));
	struct dp_overlay overlay = {.names = names, .name_count = MANY};
	struct zone *zone = zone_open();

	(void)unused;
	for (uint32_t i = 0; i < MANY; i++) {
		char *text;

		assert_true(asprintf(&text, "web%06u", i) > 0);
		names[i] = (struct dp_name){1, text, addresses, 1, .is_own = false};
	}
	calls = 0;
	assert_int_equal(zone_set(zone, &overlay, &count), 0);
	assert_int_equal(calls, MANY);
	names[MANY / 2].addresses = &addresses[1];
	assert_int_equal(zone_set(zone, &overlay, &count), 0);
	assert_int_equal(calls, MANY + 1);
	zone_close(zone);
	for (uint32_t i = 0; i < MANY; i++)
		free((char *)names[i].name);
	free(names);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(zone_is_what_it_was_told),
	    cmocka_unit_test(best_name_stands_for_an_address),
	    cmocka_unit_test(change_costs_what_has_changed),
	};
	const char *seed = getenv("FL_SEED");

	state = seed ? strtoull(seed, NULL, 0) : (uint64_t)time(NULL);
	print_message("FL_SEED=%" PRIu64 "\n", state);
	for (uint32_t i = 0; i < NAMES; i++)
		snprintf(texts[i], sizeof(texts[i]), "n%02u", i);
	for (uint32_t i = 0; i < ADDRESSES; i++)
		addresses[i].s_addr = htonl(0x0a000001 + i);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
