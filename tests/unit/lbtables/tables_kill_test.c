/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A writer is killed before any of its stores that readers can see, again and again; the next one
 * finishes what it did. The tables must then be those of a writer that never died.
 *
 * The writer's source is compiled into this file so that its stores can be counted.
 * A child process shares the tables and ends before its nth store. FL_SEED=<seed> replays.
 */
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/lbtables/tables_fixture.h"
#include "tests/unit/lbtables/tables_world.h"

#include "lbtables/write/tables_internal.h"

enum { KILLED = 99 };

static uint64_t stores_left = UINT64_MAX;

static const struct lb_tables *watched; /* by a reader that comes between any two stores */

static void check_port_leads_to_the_living(void)
{
	const struct lb_ring *ring = &watched->rings[watched->ports[8].ring];

	for (uint32_t i = 0; i < ring->size; i++) {
		const uint32_t owner = ring->backends + watched->slots[ring->slots + i];

		assert_int_not_equal(lb_backend_kind(&watched->backends[owner]), LB_BACKEND_DOWN);
	}
}

static void count_store(void)
{
	if (watched)
		check_port_leads_to_the_living();
	if (!stores_left--)
		_exit(KILLED);
}

static void counted_store64(uint64_t *p, uint64_t v)
{
	count_store();
	store64(p, v);
}

static void counted_store32(uint32_t *p, uint32_t v)
{
	count_store();
	store32(p, v);
}

#define store64 counted_store64
#define store32 counted_store32
#include "lbtables/write/tables.c"
#include "lbtables/write/tables_access.c"
#include "lbtables/write/tables_frontends.c"
#include "lbtables/write/tables_index.c"
#include "lbtables/write/tables_roster.c"
#include "lbtables/write/tables_service.c"
#include "lbtables/write/tables_settings.c"

/* Tables that a child shares, in place of lb_tables.c. */
enum { PARTS = 11 };
struct layout {
	size_t bytes[PARTS];
};

static struct layout layout_of(const struct lb_tables *l)
{
	return (struct layout){
	    {sizeof(*l->config), LB_PORTS_MAX * sizeof(*l->ports),
	     l->ring_count * sizeof(*l->rings), l->slot_count * sizeof(*l->slots),
	     l->backend_count * sizeof(*l->backends), LB_TASKS_MAX * sizeof(*l->tasks),
	     LB_VIAS_MAX * sizeof(*l->vias), l->index_buckets * sizeof(*l->index),
	     l->flow_buckets * sizeof(*l->flows), LB_ACCESS_ROWS * sizeof(*l->access),
	     l->ring_count * sizeof(*l->settings)}};
}

static size_t total_of(const struct layout *layout)
{
	size_t total = 0;

	for (int i = 0; i < PARTS; i++)
		total += (layout->bytes[i] + 63) & ~(size_t)63;
	return total;
}

int lb_tables_alloc(struct lb_tables *l)
{
	struct layout layout = layout_of(l);
	uint8_t *at = mmap(NULL, total_of(&layout), PROT_READ | PROT_WRITE,
			   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	void *part[PARTS];

	assert_true(at != MAP_FAILED);
	for (int i = 0; i < PARTS; i++) {
		part[i] = at;
		at += (layout.bytes[i] + 63) & ~(size_t)63;
	}
	l->config = part[0];
	l->ports = part[1];
	l->rings = part[2];
	l->slots = part[3];
	l->backends = part[4];
	l->tasks = part[5];
	l->vias = part[6];
	l->index = part[7];
	l->flows = part[8];
	l->access = part[9];
	l->settings = part[10];
	return 0;
}

void lb_tables_free(struct lb_tables *l)
{
	struct layout layout = layout_of(l);

	munmap(l->config, total_of(&layout));
}

/* A child takes the step and ends before its nth store: true if it did not get there. */
static bool step_killed(struct world *w, uint64_t random, uint64_t n)
{
	int status;
	pid_t child = fork();

	assert_true(child >= 0);
	if (!child) {
		setenv("CMOCKA_TEST_ABORT", "1", 1); /* the parent reports */
		stores_left = n;
		world_step(w, random);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	assert_true(WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == KILLED);
	return WEXITSTATUS(status) == KILLED;
}

static void reopen(struct world *w)
{
	struct tables_usage u, v;

	world_check_access(w);
	bed_reopen(w->b); /* and looks at what was pinned */
	u = tables_usage(w->b->t);
	bed_reopen(w->b);
	v = tables_usage(w->b->t);
	bed_assert_same_usage(u, v);
	bed_hops_again(w->b);
}

/* given: whoever is killed gets its rings from who is not. */
static void run(const char *name, uint32_t steps, bool each, bool given)
{
	uint64_t seed = bed_seed(name);
	struct lb_tables sizes = {.ring_count = 128,
				  .slot_count = 1 << 18,
				  .backend_count = 1024,
				  .index_buckets = 64,
				  .flow_buckets = 1};
	struct world *steady = world_new(sizes), *mortal = world_new(sizes);
	uint32_t kills = 0;

	mortal->moved_known = false;
	mortal->leader = given ? steady : NULL;
	for (uint32_t step = 0; step < steps; step++) {
		uint64_t random = bed_random(&seed);
		uint64_t n = each ? 0 : bed_below(&seed, 40);

		world_step(steady, random);
		while (step_killed(mortal, random, n)) {
			reopen(mortal);
			n += 1 + (each ? 0 : bed_below(&seed, 50));
			kills++;
		}
		reopen(mortal);
		world_step(mortal, random);
		world_check(steady);
		world_check(mortal);
		world_compare(steady, mortal);
		assert_int_equal(tables_usage(steady->b->t).slots,
				 tables_usage(mortal->b->t).slots);
		assert_int_equal(tables_usage(steady->b->t).rings,
				 tables_usage(mortal->b->t).rings);
	}
	print_message("%u kills\n", kills);
	world_free(steady);
	world_free(mortal);
}

/* In a row before each store: the step gets one store further each time. */
static void test_each_store(void **state)
{
	(void)state;
	run("each store", 50, true, false);
}

static void test_random_stores(void **state)
{
	(void)state;
	run("random stores", 100, false, false);
}

static void test_given_rings(void **state)
{
	(void)state;
	run("given rings", 100, false, true);
}

/* Who comes back is up before it has a slot; who goes has none before it is down. */
static void test_no_moment_leads_to_who_is_down(void **state)
{
	struct fixture f;

	(void)state;
	fixture_new(&f, (struct lb_tables){0}, 3);
	apply(&f);
	watched = f.b->t->l;
	for (uint32_t round = 0; round < 6; round++) {
		for (uint32_t i = 0; i < 3; i++)
			f.s->backends[i].down = i == round % 3;
		assert_true(apply(&f) > 0);
	}
	watched = NULL;
	fixture_free(&f);
}

/* A child sets three nodes and ends before its nth store: true if it did not get there. */
static bool roster_killed(struct bed *b, const struct tables_node *nodes, uint64_t n)
{
	const pid_t child = fork();
	int status;

	assert_true(child >= 0);
	if (!child) {
		stores_left = n;
		_exit(tables_set_nodes(b->t, nodes, 3) != 0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status) && (!WEXITSTATUS(status) || WEXITSTATUS(status) == KILLED));
	return WEXITSTATUS(status) == KILLED;
}

static void test_killed_writer_leaves_the_old_roster_or_the_new_one(void **state)
{
	const struct tables_node nodes[] = {{bed_vtep(2), 0}, {bed_vtep(3), 0}, {bed_vtep(4), 0}};
	struct bed *b = bed_new((struct lb_tables){0});
	uint64_t stores = 0;

	(void)state;
	for (bool killed = true; killed; stores++) {
		assert_int_equal(tables_set_nodes(b->t, nodes, 1), 0);
		killed = roster_killed(b, nodes, stores);
		bed_reopen(b);
		assert_non_null(tables_node(b->t, bed_vtep(2)));
		assert_int_equal(roster_read(b->t).count, killed ? 2 : 4);
		assert_int_equal(tables_usage(b->t).backends, TABLES_BACKEND_UNIT);
	}
	assert_true(stores > 1);
	bed_free(b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_each_store),
	    cmocka_unit_test(test_random_stores),
	    cmocka_unit_test(test_given_rings),
	    cmocka_unit_test(test_no_moment_leads_to_who_is_down),
	    cmocka_unit_test(test_killed_writer_leaves_the_old_roster_or_the_new_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
