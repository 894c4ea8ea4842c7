/* SPDX-License-Identifier: BSD-2-Clause */
/* An apply writes what is another than before, and nothing else. */
#include "dataplane/kernel/apply/seen.h"
#include "tests/unit/lbtables/tables_bed.h"

static struct bed *b;
static struct seen seen;
static struct spec *web, *db;

static int setup(void **state)
{
	(void)state;
	b = bed_new((struct lb_tables){0});
	web = spec_new(1);
	db = spec_new(2);
	spec_port(web, 8);
	spec_port(db, 9);
	spec_backend(web, 1, 2);
	spec_backend(db, 2, 3);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	seen_free(&seen);
	spec_free(web);
	spec_free(db);
	bed_free(b);
	return 0;
}

/* Which of them were written: 1 web, 2 db. */
static int apply(uint16_t mtu, struct spec *first, struct spec *second)
{
	struct spec *specs[] = {first, second};
	const uint32_t count = second ? 2 : 1;
	struct lb_config config = bed_config();
	int written = 0;

	config.uplink_mtu = mtu;
	assert_int_equal(seen_begin(&seen, &config, count), 0);
	for (uint32_t i = 0; i < count; i++)
		if (!seen_service(&seen, &b->l, &specs[i]->s)) {
			bed_set(b, specs[i]);
			written |= (int)specs[i]->s.name;
		}
	bed_keep(b, specs, count);
	seen_end(&seen);
	return written;
}

static void test_what_changed(void **state)
{
	(void)state;
	assert_int_equal(apply(1500, web, db), 3);
	assert_int_equal(apply(1500, web, db), 0);
	assert_int_equal(apply(1500, db, web), 0);
	spec_backend(db, 3, 2);
	assert_int_equal(apply(1500, web, db), 2);
	web->backends[0].down = true;
	assert_int_equal(apply(1500, web, db), 1);
	web->ports[0].target_port_be++;
	assert_int_equal(apply(1500, web, db), 1);
	assert_int_equal(apply(9000, web, db), 3); /* templates are others */
	seen_fail(&seen);
	assert_int_equal(apply(9000, web, db), 3);
	assert_int_equal(apply(9000, web, db), 0);
}

static void test_what_came_back(void **state)
{
	(void)state;
	apply(1500, web, db);
	assert_int_equal(apply(1500, web, NULL), 0); /* and db is gone from the tables */
	assert_int_equal(apply(1500, web, db), 2);
	/* A port that another service took, and gave back. */
	spec_port(db, 8);
	assert_int_equal(apply(1500, web, db), 2);
	db->s.port_count--;
	assert_int_equal(apply(1500, web, db), 3);
	assert_int_equal(apply(1500, web, db), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_what_changed, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_what_came_back, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
