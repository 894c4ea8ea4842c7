/* SPDX-License-Identifier: BSD-2-Clause */
/* A BPF map becomes what is wanted, by writing what differs: on a map that is a list here. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/kernel/apply/mirror.h"

enum { MAP = 77, SLOTS = 64 };

static struct {
	uint32_t key, value;
	bool used;
} map[SLOTS];
static char text[1024]; /* what was done */
static int limit;       /* entries that the map takes */

static int find(uint32_t key)
{
	for (int i = 0; i < SLOTS; i++)
		if (map[i].used && map[i].key == key)
			return i;
	return -1;
}

static int count(void)
{
	int used = 0;

	for (int i = 0; i < SLOTS; i++)
		used += map[i].used;
	return used;
}

static int missing(int error)
{
	errno = error;
	return -1;
}

int bpf_map_update_elem(int fd, const void *key, const void *value, __u64 flags)
{
	uint32_t k, v;
	int at;

	assert_int_equal(fd, MAP);
	assert_int_equal(flags, BPF_ANY);
	memcpy(&k, key, 4);
	memcpy(&v, value, 4);
	at = find(k);
	if (at < 0 && count() == limit)
		return missing(E2BIG);
	for (int i = 0; at < 0; i++)
		if (!map[i].used)
			at = i;
	map[at].used = true;
	map[at].key = k;
	map[at].value = v;
	snprintf(text + strlen(text), sizeof(text) - strlen(text), "+%c%u ", (char)k, v);
	return 0;
}

int bpf_map_delete_elem(int fd, const void *key)
{
	uint32_t k;
	int at;

	assert_int_equal(fd, MAP);
	memcpy(&k, key, 4);
	at = find(k);
	if (at < 0)
		return missing(ENOENT);
	map[at].used = false;
	snprintf(text + strlen(text), sizeof(text) - strlen(text), "-%c ", (char)k);
	return 0;
}

int bpf_map_get_next_key(int fd, const void *key, void *next)
{
	uint32_t k = 0;
	int at = -1;

	assert_int_equal(fd, MAP);
	if (key) {
		memcpy(&k, key, 4);
		at = find(k);
	}
	while (++at < SLOTS)
		if (map[at].used) {
			memcpy(next, &map[at].key, 4);
			return 0;
		}
	return missing(ENOENT);
}

int bpf_map_lookup_elem(int fd, const void *key, void *value)
{
	uint32_t k;
	int at;

	assert_int_equal(fd, MAP);
	memcpy(&k, key, 4);
	at = find(k);
	if (at < 0)
		return missing(ENOENT);
	memcpy(value, &map[at].value, 4);
	return 0;
}

/* "a1 b2" */
static struct mirror list(const char *words)
{
	struct mirror m = {.key_size = 4, .value_size = 4};

	for (; *words; words += words[2] ? 3 : 2) {
		const uint32_t key = (uint32_t)words[0], value = (uint32_t)words[1] - '0';

		assert_int_equal(mirror_add(&m, &key, &value), 0);
	}
	return m;
}

static struct mirror now;

static const char *apply(const char *wanted, uint32_t max)
{
	struct mirror m = list(wanted);
	int err;

	*text = 0;
	err = mirror_apply(&now, MAP, max, &m);
	if (err)
		snprintf(text, sizeof(text), "%s", strerror(-err));
	assert_true(err || !m.count);
	mirror_free(&m);
	return text;
}

static int setup(void **state)
{
	(void)state;
	memset(map, 0, sizeof(map));
	limit = SLOTS;
	now = (struct mirror){.key_size = 4, .value_size = 4};
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	mirror_free(&now);
	return 0;
}

static void test_what_differs(void **state)
{
	(void)state;
	assert_string_equal(apply("a1 c3 b2", SLOTS), "+a1 +b2 +c3 ");
	assert_string_equal(apply("b2 a1 c3", SLOTS), "");
	assert_string_equal(apply("a1 b4 c3 d5", SLOTS), "+b4 +d5 ");
	assert_string_equal(apply("a1 e6", SLOTS), "+e6 -b -c -d "); /* new ones come first */
	assert_string_equal(apply("", SLOTS), "-a -e ");
	assert_string_equal(apply("z1", SLOTS), "+z1 ");
	assert_string_equal(apply("a1 a2 z1", SLOTS), "+a1 "); /* of doubles the first */
}

/* Another daemon wrote what is there. */
static void test_adopted(void **state)
{
	(void)state;
	apply("a1 b2 c3", SLOTS);
	mirror_free(&now);
	now.known = false;
	assert_string_equal(apply("a1 b3", SLOTS), "+b3 -c ");
	mirror_free(&now);
	now.known = false;
	assert_int_equal(mirror_read(&now, MAP), 0);
	assert_int_equal(now.count, 2);
}

static void test_little_room(void **state)
{
	(void)state;
	limit = 3;
	apply("a1 b2", 3);
	assert_string_equal(apply("c3", 3), "+c3 -a -b ");
	apply("a1 b2", 3);
	assert_string_equal(apply("c3 d4", 3), "-a -b +c3 +d4 "); /* no room for all four */
	assert_string_equal(apply("a1 b2 c3 d4", 3), "Argument list too long");
	assert_string_equal(apply("c3 d4", 3), "-a "); /* read again: one had been written */
}

static void test_find(void **state)
{
	struct mirror m = list("e5 a1 c3 b2 d4");

	(void)state;
	mirror_sort(&m);
	for (uint32_t key = 'a'; key <= 'f'; key++) {
		const uint32_t *value = mirror_find(&m, &key);

		if (key == 'f')
			assert_null(value);
		else
			assert_int_equal(*value, key - 'a' + 1);
	}
	mirror_free(&m);
	assert_null(mirror_find(&m, "a\0\0\0"));
	for (uint32_t i = 0; i < 1000; i++) {
		const uint32_t key = __builtin_bswap32(1000 - i);

		assert_int_equal(mirror_add(&m, &key, &i), 0);
	}
	mirror_sort(&m);
	assert_int_equal(m.count, 1000);
	assert_int_equal(*(const uint32_t *)mirror_at(&m, 999), __builtin_bswap32(1000));
	mirror_free(&m);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {TEST(test_what_differs), TEST(test_adopted),
					   TEST(test_little_room), TEST(test_find)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
