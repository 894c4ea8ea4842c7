/* SPDX-License-Identifier: BSD-2-Clause */
/* Balancing options on their way from labels to the nodes. */
#include "control/orchestrator/balancing.h"

#include <errno.h>

#include "tests/unit/control/mesh/bed.h"

static struct mesh_bed bed;
static struct mesh_state node;

static int set_up(void **state)
{
	(void)state;
	bed_open(&bed);
	put_node(&bed.c, "n1", "192.0.2.1", false);
	put_node(&bed.c, "n2", "192.0.2.2", false);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	mesh_state_clear(&node);
	bed_close(&bed);
	return 0;
}

static void put(const char *id, const char *ports, const char *balancing)
{
	put_service(&bed.c, (struct test_service){.id = id, .ports = ports, .balancing = balancing});
	cluster_run(&bed.c);
}

static const Fl__MeshService *told(const char *id)
{
	tell(&bed, &node);
	return service_of(&node, id);
}

static void change_leader(void)
{
	Fl__MeshUpdate *inherited = mesh_state_message(&node);

	assert_int_equal(mesh_table_reset(bed.table, view(&bed.c), inherited), 0);
	free(inherited);
}

static void options_reach_the_nodes(void **state)
{
	(void)state;
	put("web", "8000:80", NULL);
	assert_null(told("web")->balancing);
	put("web", "8000:80", "return=dsr");
	assert_string_equal(told("web")->balancing, "return=dsr");
	change_leader();
	assert_string_equal(told("web")->balancing, "return=dsr");
	put("web", "8000:80", "return=symmetric");
	assert_null(told("web")->balancing);
}

static const char *api_says(const char *id)
{
	static struct error error;

	error = (struct error){0};
	allocator_check_ports(view(&bed.c), id, get_service(&bed.c, id)->spec, &error);
	return error.message;
}

static void services_share_a_port_at_different_addresses(void **state)
{
	(void)state;
	put("shop", "443:80", "address=192.0.2.10,192.0.2.11");
	put("blog", "443:80", "address=192.0.2.12");
	put("rest", "443:80", NULL);
	assert_string_equal(api_says("blog"), "");
	assert_string_equal(api_says("rest"), "");
	assert_string_equal(told("shop")->balancing, "address=192.0.2.10,192.0.2.11");
	assert_string_equal(told("blog")->balancing, "address=192.0.2.12");
	assert_null(told("rest")->balancing);
	put("host", "h443:80", NULL);
	assert_non_null(strstr(api_says("host"), "port '443' is already in use"));
}

/* The API refuses these changes, but two requests may race, and an automatic rollback does not ask. */
static void an_address_that_is_taken_is_granted_once_it_is_free(void **state)
{
	(void)state;
	put("shop", "443:80", "address=192.0.2.10");
	put("blog", "443:80", "address=192.0.2.12");
	put("rest", "443:80", NULL);
	put("blog", "443:80", NULL);
	assert_non_null(strstr(api_says("blog"), "by service 'rest'"));
	assert_string_equal(told("blog")->balancing, "address=192.0.2.12");
	put("blog", "443:80", "address=192.0.2.10,192.0.2.12");
	assert_non_null(strstr(api_says("blog"), "by service 'shop'"));
	assert_non_null(strstr(get_service(&bed.c, "blog")->allocation_error, "by service 'shop'"));
	assert_string_equal(told("blog")->balancing, "address=192.0.2.12");
	put("shop", "443:80", "address=192.0.2.11");
	bed.c.now += INT64_C(60000000000);
	cluster_run(&bed.c);
	assert_string_equal(told("blog")->balancing, "address=192.0.2.10,192.0.2.12");
}

static void chosen_ports_differ_at_one_address(void **state)
{
	(void)state;
	put_service(&bed.c, (struct test_service){.id = "a", .ports = ":80", .balancing = "address=192.0.2.10"});
	put("b", ":80", "address=192.0.2.10");
	tell(&bed, &node);
	assert_int_equal(service_of(&node, "a")->ports[0]->published + service_of(&node, "b")->ports[0]->published, 30000 + 30001);
}

static void upgrade(const char *id)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(&bed.c), STORE_NODE, id);
	Fl__NodeDescription description = *changed.description;

	description.has_balancing_level = true;
	description.balancing_level = BALANCING_LEVEL;
	changed.description = &description;
	cluster_put(&bed.c, &changed.base);
}

static void an_older_node_and_an_option_exclude_each_other(void **state)
{
	const Fl__NodeDescription older = FL__NODE_DESCRIPTION__INIT;
	const struct balancing none = {0}, dsr = {.dsr = true};
	struct error error = {0};

	(void)state;
	upgrade("n1");
	put_node(&bed.c, "n2", "192.0.2.2", true);
	assert_int_equal(balancing_check_nodes(view(&bed.c), &none, &error), 0);
	assert_int_equal(balancing_check_nodes(view(&bed.c), &dsr, &error), -EINVAL);
	assert_non_null(strstr(error.message, "fairlead.lb.return: node n2 runs an older release"));
	upgrade("n2");
	assert_int_equal(balancing_check_nodes(view(&bed.c), &dsr, &error), 0);

	put("web", "8000:80", NULL);
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), 0);
	put("web", "8000:80", "return=dsr");
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), -EINVAL);
	assert_non_null(strstr(error.message, "fairlead.lb.return, which service web has"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(options_reach_the_nodes),
	    TEST(services_share_a_port_at_different_addresses),
	    TEST(an_address_that_is_taken_is_granted_once_it_is_free),
	    TEST(chosen_ports_differ_at_one_address),
	    TEST(an_older_node_and_an_option_exclude_each_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
