/* SPDX-License-Identifier: BSD-2-Clause */
/* Subnets from the default pools: the ingress network grows, and the site's addresses are avoided. */
#include "control/allocator/address.h"
#include "control/allocator/range.h"
#include "control/allocator/survey.h"

#include "tests/unit/control/allocator/allocation.h"

enum { MANY = 2000 };

static struct cluster c;

static int setup(void **state)
{
	(void)state;
	cluster_open(&c);
	c.allocator = allocator_new();
	return c.allocator ? 0 : -1;
}

static int teardown(void **state)
{
	struct allocator_status status;
	(void)state;

	allocator_get_status(c.allocator, &status);
	cluster_close(&c);
	return (int)status.conflicts;
}

/* addresses, routes: NULL of an older release. */
static void put_node(const char *id, const char *advertised, const char *addresses, const char *routes)
{
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;
	Fl__Node node = FL__NODE__INIT;
	struct list_of_words own, known;

	split_list(&own, addresses);
	split_list(&known, routes);
	description.addresses = own.items;
	description.n_addresses = own.count;
	description.routes = known.items;
	description.n_routes = known.count;
	status.addr = t(advertised);
	node.id = t(id);
	node.description = &description;
	node.status = &status;
	cluster_put(&c, &node.base);
}

static const char *subnets(const char *network)
{
	static char text[2048];
	const Fl__IPAMOptions *ipam = get_network(&c, network)->ipam_options;

	*text = '\0';
	for (size_t i = 0; ipam && i < ipam->n_configs; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s", i ? " " : "", ipam->configs[i]->subnet);
	return text;
}

static const char *new_network(const char *id)
{
	put_network(&c, (struct test_network){.id = id});
	cluster_run(&c);
	return subnets(id);
}

static void publish(const char *ingress_subnet)
{
	put_network(&c, (struct test_network){.id = "in", .ingress = true, .subnets = ingress_subnet});
	put_service(&c, (struct test_service){.id = "web", .ports = "8000:80"});
	cluster_run(&c);
}

static const char *task_id(int number)
{
	static char id[16];

	snprintf(id, sizeof(id), "t%d", number);
	return id;
}

static void add_tasks(int from, int to)
{
	for (int i = from; i < to; i++)
		put_new_task(&c, task_id(i), "web");
}

/* "": none. */
static const char *address_of(int task)
{
	const Fl__Task *found = get_task(&c, task_id(task));

	return found->n_networks_attachments ? found->networks_attachments[0]->addresses[0] : "";
}

static int count_allocated(int tasks)
{
	int count = 0;

	for (int i = 0; i < tasks; i++)
		count += *address_of(i) != '\0';
	return count;
}

static uint64_t predicted(uint64_t wanted)
{
	struct allocator *survey = allocator_survey(view(&c));
	const uint64_t capacity = survey_capacity(survey, "in", wanted);

	allocator_free(survey);
	return capacity;
}

/* An agent finds a task's gateway as the one that lies in the subnet of the task's address. */
static bool has_gateway(const char *address)
{
	const Fl__IPAMOptions *ipam = get_network(&c, "in")->ipam_options;
	struct prefix prefix;
	ip_address gateway;

	assert_int_equal(prefix_parse(address, &prefix), 0);
	for (size_t i = 0; i < ipam->n_configs; i++)
		if (!address_parse(ipam->configs[i]->gateway, &gateway) && gateway > prefix.first && gateway < prefix.last)
			return true;
	return false;
}

static void no_task_has_an_error(struct cluster *cluster, const struct store_event *events, size_t count)
{
	(void)cluster;
	for (size_t i = 0; i < count; i++)
		if (events[i].table == STORE_TASK)
			assert_null(((const Fl__Task *)events[i].after)->status->err);
}

/* Every other proposal is lost, and each time a new leader takes over. */
static void run_among_failures(void)
{
	struct transaction *lost;
	int64_t next;

	do {
		c.now += NS_PER_S;
		assert_int_equal(allocator_run(c.allocator, c.now, &lost, &next), 0);
		transaction_free(lost);
		assert_int_equal(allocator_settle(c.allocator, view(&c), c.now), 0);
		assert_int_equal(allocator_reset(c.allocator, view(&c), c.now), 0);
	} while (turn_allocator(&c));
}

static void test_ingress_grows(void **unused)
{
	struct range_set seen = {0};
	(void)unused;

	c.watch = no_task_has_an_error;
	publish(NULL);
	add_tasks(0, 200);
	cluster_run(&c);
	assert_string_equal(subnets("in"), "10.0.0.0/24");
	assert_true(predicted(MANY + 1) > MANY);
	add_tasks(200, 600);
	run_among_failures();
	add_tasks(600, MANY);
	cluster_run(&c);
	assert_string_equal(subnets("in"), "10.0.0.0/24 10.255.255.0/24 10.255.252.0/23 10.255.248.0/22 10.255.240.0/21");
	assert_string_equal(address_of(0), "10.0.0.3/24");
	for (int i = 0; i < MANY; i++) {
		ip_address number;
		uint8_t length;

		assert_int_equal(address_parse_with_length(address_of(i), &number, &length), 0);
		assert_int_equal(range_set_take(&seen, number, number), 0);
		assert_true(has_gateway(address_of(i)));
	}
	range_set_clear(&seen);
	assert_string_equal(new_network("app"), "10.0.1.0/24");
}

static void test_address_rests_in_a_grown_network(void **unused)
{
	(void)unused;
	publish(NULL);
	add_tasks(0, 260);
	cluster_run(&c);
	cluster_delete(&c, STORE_TASK, task_id(0));
	add_tasks(260, 261);
	cluster_run(&c);
	assert_string_equal(address_of(260), "10.255.255.10/24");
}

static void test_named_subnet_keeps_its_size(void **unused)
{
	(void)unused;
	publish("10.11.0.0/28");
	add_tasks(0, 20);
	cluster_run(&c);
	assert_string_equal(subnets("in"), "10.11.0.0/28");
	assert_int_equal(count_allocated(20), 12);
	assert_int_equal(predicted(20), 13);
}

static void test_pool_runs_out(void **unused)
{
	(void)unused;
	put_cluster(&c, "10.20.0.0/26", 28);
	publish(NULL);
	assert_string_equal(new_network("app"), "10.20.0.16/28");
	assert_int_equal(predicted(100), 39);
	add_tasks(0, 45);
	cluster_run(&c);
	assert_int_equal(count_allocated(45), 38);
	for (int i = 0; i < 45; i++)
		if (!*address_of(i))
			assert_non_null(strstr(get_task(&c, task_id(i))->status->err, "no available IPv4 addresses"));
	cluster_delete(&c, STORE_NETWORK, "app");
	cluster_run(&c);
	assert_int_equal(count_allocated(45), 45);
}

static void test_subnets_avoid_the_site(void **unused)
{
	(void)unused;
	put_node("a", "10.0.0.2", "10.0.0.2/23", "10.0.0.0/23,10.0.3.0/24,10.255.0.0/16");
	put_node("old", "10.0.4.9", NULL, NULL);
	publish(NULL);
	assert_string_equal(new_network("app"), "10.0.5.0/24");
	add_tasks(0, 300);
	cluster_run(&c);
	assert_string_equal(subnets("in"), "10.0.2.0/24 10.254.255.0/24");
	cluster_delete(&c, STORE_NODE, "old");
	assert_string_equal(new_network("back"), "10.0.4.0/24");
}

static void test_site_covers_the_pool(void **unused)
{
	(void)unused;
	put_node("a", "10.0.0.2", "10.0.0.2/23", "10.0.0.0/8");
	assert_string_equal(new_network("one"), "10.0.2.0/24");
	put_node("a", "10.0.0.2", "10.0.0.2/8", "10.0.0.0/8");
	assert_string_equal(new_network("two"), "10.0.1.0/24");
}

/* The nodes join a swarm whose ingress network is older. */
static void test_no_task_gets_a_nodes_address(void **unused)
{
	(void)unused;
	put_network(&c, (struct test_network){.id = "in", .ingress = true, .subnets = "10.0.0.0/29"});
	cluster_run(&c);
	put_node("a", "10.0.0.2", "10.0.0.2/24,10.0.0.1/32", NULL);
	put_node("old", "10.0.0.4", NULL, NULL);
	put_service(&c, (struct test_service){.id = "web", .ports = "8000:80"});
	add_tasks(0, 3);
	cluster_run(&c);
	assert_string_equal(get_service(&c, "web")->endpoint->virtual_ips[0]->addr, "10.0.0.3/29");
	assert_string_equal(address_of(0), "10.0.0.5/29");
	assert_int_equal(count_allocated(3), 2);
	assert_int_equal(predicted(10), 3);
	cluster_delete(&c, STORE_NODE, "old");
	cluster_run(&c);
	assert_string_equal(address_of(2), "10.0.0.4/29");
}

/* No agent reports the end of a task that never had a node, and the task history keeps it. */
static void test_unplaced_task_gives_its_address_back(void **unused)
{
	(void)unused;
	publish("10.0.0.0/29");
	add_tasks(0, 5);
	cluster_run(&c);
	move_task(&c, task_id(0), FL__TASK_STATE__PENDING, FL__TASK_STATE__SHUTDOWN);
	cluster_run(&c);
	assert_string_equal(address_of(0), "");
	assert_string_equal(address_of(4), "10.0.0.3/29");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(test_ingress_grows),
	    TEST(test_address_rests_in_a_grown_network),
	    TEST(test_named_subnet_keeps_its_size),
	    TEST(test_pool_runs_out),
	    TEST(test_subnets_avoid_the_site),
	    TEST(test_site_covers_the_pool),
	    TEST(test_no_task_gets_a_nodes_address),
	    TEST(test_unplaced_task_gives_its_address_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
