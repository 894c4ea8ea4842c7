/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What new tables have room for (lbtables/rules/README.md), while every service is updated task by task.
 * Where the writer has not asked for a part, nothing is mapped: reading there ends the test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* order matters */
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "lbtables/packet/lb_bytes.h"
#include "lbtables/write/tables.h"

enum { PORT = 1000, TASKS_MAX = 101, PAGE = 4096, NODES = 10 };

static size_t part_size(const struct lb_tables *l, enum lb_part part, void **at, size_t *entry)
{
	switch (part) {
	case LB_PART_RINGS:
		*at = l->rings, *entry = sizeof(*l->rings);
		return l->ring_count * *entry;
	case LB_PART_SLOTS:
		*at = l->slots, *entry = sizeof(*l->slots);
		return l->slot_count * *entry;
	case LB_PART_BACKENDS:
		*at = l->backends, *entry = sizeof(*l->backends);
		return l->backend_count * *entry;
	default:
		*at = l->flows, *entry = sizeof(*l->flows);
		return l->flow_buckets * *entry;
	}
}

static int reach(struct lb_tables *l, enum lb_part part, uint32_t count)
{
	size_t entry;
	void *at;

	assert_true(count * (part_size(l, part, &at, &entry), entry) <=
		    part_size(l, part, &at, &entry));
	assert_int_equal(mprotect(at, count * entry, PROT_READ | PROT_WRITE), 0);
	return 0;
}

static void *nowhere(size_t bytes)
{
	void *at = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	assert_true(at != MAP_FAILED);
	return at;
}

/* As new ones are, and hidden again for a writer that comes after another. */
static void hide(struct lb_tables *l)
{
	for (int part = 0; part < LB_PARTS; part++) {
		size_t entry, size;
		void *at;

		size = part_size(l, (enum lb_part)part, &at, &entry);
		assert_int_equal(mprotect(at, size, PROT_NONE), 0);
	}
}

static struct lb_tables new_tables(void)
{
	struct lb_tables l = {0};

	assert_int_equal(lb_tables_alloc(&l), 0);
	free(l.rings);
	free(l.slots);
	free(l.backends);
	free(l.flows);
	l.rings = nowhere(l.ring_count * sizeof(*l.rings));
	l.slots = nowhere(l.slot_count * sizeof(*l.slots));
	l.backends = nowhere(l.backend_count * sizeof(*l.backends));
	l.flows = nowhere(l.flow_buckets * sizeof(*l.flows));
	l.reach = reach;
	return l;
}

static void free_tables(struct lb_tables *l)
{
	for (int part = 0; part < LB_PARTS; part++) {
		size_t entry, size;
		void *at;

		size = part_size(l, (enum lb_part)part, &at, &entry);
		munmap(at, size);
	}
	l->rings = NULL, l->slots = NULL, l->backends = NULL, l->flows = NULL;
	lb_tables_free(l);
}

static uint32_t graces;

static void grace(void *context)
{
	(void)context;
	graces++;
}

static struct tables *open_writer(struct lb_tables *l)
{
	const struct lb_config config = {
	    .vtep_be = LB_BE32(0x0a000001), .uplink_mtu = 1500, .inner_mtu = 1450};
	struct tables *t;

	assert_int_equal(tables_open(l, grace, NULL, &t), 0);
	assert_int_equal(tables_set_config(t, &config), 0);
	return t;
}

/* A service whose first `replaced` tasks are of a later version than the others. One more, the next
 * of them, may run already beside the one it replaces. */
static int put(struct tables *t, uint32_t service, uint32_t tasks, uint32_t version,
	       uint32_t replaced, bool more)
{
	const struct tables_port port = {.index = PORT + service, .target_port_be = LB_BE16(80)};
	struct tables_backend backends[TASKS_MAX] = {0};
	const struct tables_service s = {.name = service + 1,
					 .ports = &port,
					 .port_count = 1,
					 .backends = backends,
					 .backend_count = tasks + more};

	for (uint32_t i = 0; i < s.backend_count; i++) {
		const uint32_t task = i == tasks ? replaced : i;
		const uint32_t number =
		    ((version + (i < replaced || i == tasks)) * 1000 + service) * TASKS_MAX + task;

		backends[i] =
		    (struct tables_backend){.mac = {0x02, 0x42},
					    .weight = 1,
					    .vtep_be = LB_BE32(0x0a000002 + task % NODES)};
		memcpy(backends[i].mac + 2, &number, sizeof(number));
	}
	return tables_set_service(t, &s, NULL);
}

static void update_all(uint32_t services, uint32_t tasks, uint32_t steps)
{
	const uint8_t mac[6] = {2, 1}, other[6] = {2, 2};
	struct lb_tables l = new_tables();
	struct tables *t = open_writer(&l);
	struct tables_usage usage;

	graces = 0;
	for (uint32_t s = 0; s < services; s++)
		assert_int_equal(put(t, s, tasks, 0, 0, false), 0);
	for (uint32_t step = 0; step < steps; step++) {
		for (uint32_t s = 0; s < services; s++) {
			const uint32_t version = step / tasks, replaced = step % tasks;

			/* Every other one starts the new task first. */
			if (s % 2)
				assert_int_equal(put(t, s, tasks, version, replaced, true), 0);
			assert_int_equal(put(t, s, tasks, version, replaced + 1, false), 0);
		}
		assert_int_equal(
		    tables_set_next_hop(t, LB_BE32(0x0a000002), step % 2 ? mac : other, mac), 0);
	}
	usage = tables_usage(t);
	print_message(
	    "%u services of %u tasks: %u rings, %u backends, %llu of %u slots, %u grace periods\n",
	    services, tasks, usage.rings, usage.backends, (unsigned long long)usage.slots,
	    l.slot_count, graces);
	tables_close(t);
	hide(&l);
	t = open_writer(&l); /* a daemon that comes after */
	assert_int_equal(tables_usage(t).slots, usage.slots);
	for (uint32_t s = 0; s < services; s++)
		assert_int_equal(put(t, s, tasks, 7, 0, false), 0);
	tables_close(t);
	free_tables(&l);
}

static void test_1000_services_of_10(void **state)
{
	(void)state;
	update_all(1000, 10, 12);
}

static void test_100_services_of_100(void **state)
{
	(void)state;
	update_all(100, 100, 12);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_1000_services_of_10),
	    cmocka_unit_test(test_100_services_of_100),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
