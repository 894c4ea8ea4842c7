/* SPDX-License-Identifier: BSD-2-Clause */
/* Balancing options on their way from labels to the nodes. */
#include "control/store/balancing.h"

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

static void services_share_a_port_in_different_families(void **state)
{
	(void)state;
	put("four", "443:80", "families=ipv4");
	put("six", "443:80", "families=ipv6");
	put("named", "443:80", "address=2001:db8::1");
	assert_string_equal(api_says("six"), "");
	assert_string_equal(told("six")->balancing, "families=ipv6");
	assert_string_equal(told("named")->balancing, "address=2001:db8::1");
	put("four", "443:80", NULL); /* it would follow the cluster's setting */
	assert_non_null(strstr(api_says("four"), "by service 'six'"));
	assert_string_equal(told("four")->balancing, "families=ipv4");
	put("twin", "443:80", "address=192.0.2.1,2001:db8::1");
	assert_non_null(strstr(get_service(&bed.c, "twin")->allocation_error, "by service 'named'"));
	put("named", "443:80", "address=2001:db8::2");
	bed.c.now += INT64_C(60000000000);
	cluster_run(&bed.c);
	assert_string_equal(told("twin")->balancing, "address=192.0.2.1,2001:db8::1");
}

static void ipv6_addresses_are_told_once_a_port_needs_them(void **state)
{
	struct in6_addr own[] = {{.s6_addr = {0xfe, 0x80, [15] = 1}}, {.s6_addr = {0x20, 0x01, 0x0d, 0xb8, [15] = 1}}};

	(void)state;
	put("web", "8000:80", NULL);
	tell(&bed, &node);
	mesh_table_set_addresses6(bed.table, "n2", (ProtobufCBinaryData){sizeof(own), (uint8_t *)own});
	assert_int_equal(tell(&bed, &node), 0);
	put("web", "8000:80", "families=ipv4,ipv6");
	for (int leader = 0; leader < 2; leader++) {
		tell(&bed, &node);
		assert_int_equal(mesh_state_node(&node, "n2")->addresses6.len, sizeof(own[1]));
		assert_memory_equal(mesh_state_node(&node, "n2")->addresses6.data, &own[1], sizeof(own[1]));
		change_leader();
	}
}

static int check_cluster_labels(const char *text)
{
	Fl__ClusterSpec spec = FL__CLUSTER_SPEC__INIT;
	struct test_labels labels = {0};

	add_labels(&labels, BALANCING_LABEL_PREFIX, text);
	spec.labels = labels.list;
	spec.n_labels = labels.count;
	return balancing_check_cluster_labels(view(&bed.c), &spec, NULL);
}

static void set_level(const char *id, uint32_t level)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(&bed.c), STORE_NODE, id);
	Fl__NodeDescription description = FL__NODE_DESCRIPTION__INIT;

	description.has_balancing_level = true;
	description.balancing_level = level;
	changed.description = &description;
	cluster_put(&bed.c, &changed.base);
}

static void ipv6_needs_all_nodes_to_know_it(void **state)
{
	static const char *const lines[] = {"families=ipv6", "address=2001:db8::1", "rate=5,/24,/56", "affinity=1m,/24,/56"};
	const struct balancing ipv4 = balancing_parse_line("address=192.0.2.1 rate=5,/24");

	(void)state;
	set_level("n1", BALANCING_IPV6_LEVEL);
	for (uint32_t level = BALANCING_IPV6_LEVEL - 1; level <= BALANCING_IPV6_LEVEL; level++) {
		const int wanted = level < BALANCING_IPV6_LEVEL ? -EINVAL : 0;

		set_level("n2", level);
		for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
			const struct balancing options = balancing_parse_line(lines[i]);

			assert_int_equal(balancing_check_nodes(view(&bed.c), &options, NULL), wanted);
		}
		assert_int_equal(balancing_check_nodes(view(&bed.c), &ipv4, NULL), 0);
		assert_int_equal(check_cluster_labels("families=ipv4,ipv6"), wanted);
		assert_int_equal(check_cluster_labels("families=ipv4"), 0);
	}
	assert_int_equal(check_cluster_labels("families=both"), -EINVAL);
	assert_int_equal(check_cluster_labels("scheduler=rr"), -EINVAL);
}

static void run(const char *id, const char *service, const char *on)
{
	place_task(&bed.c, id, service, on);
	move_task(&bed.c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
}

static void end(const char *id)
{
	move_task(&bed.c, id, FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
}

static void weigh(const char *id, const char *label)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(&bed.c), STORE_NODE, id);
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	struct test_labels labels = {0};

	add_labels(&labels, BALANCING_LABEL_PREFIX, label);
	spec.labels = labels.list;
	spec.n_labels = labels.count;
	changed.spec = &spec;
	cluster_put(&bed.c, &changed.base);
}

/* "a:95 b:drain ": each task's percent of the ring. */
static const char *percents(const char *id)
{
	static char text[256];
	const Fl__MeshService *service = told(id);
	const uint16_t *owners = (const uint16_t *)(const void *)service->ring->owners.data;
	FILE *f = fmemopen(text, sizeof(text), "w");

	for (size_t i = 0; i < service->n_backends; i++) {
		const Fl__MeshBackend *backend = service->backends[i];
		uint32_t slots = 0;

		for (uint32_t s = 0; s < service->ring->size; s++)
			slots += owners[s] == i;
		if (backend->state == FL__MESH_BACKEND__STATE__DRAIN && !slots)
			fprintf(f, "%s:drain ", backend->task_id);
		else if (backend->task_id)
			fprintf(f, "%s:%.0f ", backend->task_id, slots ? 100.0 * slots / service->ring->size : 0);
	}
	fclose(f);
	return text;
}

static void tasks_have_their_nodes_weight(void **state)
{
	(void)state;
	put("web", "8000:80", NULL);
	run("a", "web", "n1");
	run("b", "web", "n2");
	assert_string_equal(percents("web"), "a:50 b:50 ");
	weigh("n2", "weight=3");
	assert_string_equal(percents("web"), "a:25 b:75 ");
	assert_int_equal(balancing_admit_node(view(&bed.c), NULL, NULL), -EINVAL);
	weigh("n2", "weight=0");
	assert_string_equal(percents("web"), "a:100 b:0 ");
	assert_int_equal(mesh_table_suspect(bed.table, "n1", true), 0);
	assert_string_equal(percents("web"), "a:100 b:0 ");
	end("a");
	assert_string_equal(percents("web"), "b:0 ");
}

static void a_canary_takes_its_share(void **state)
{
	uint64_t generation;

	(void)state;
	put("next", NULL, "canary-of=web share=6%");
	put("web", "8000:80", NULL);
	run("a", "web", "n1");
	run("b", "web", "n2");
	assert_string_equal(percents("web"), "a:50 b:50 ");
	run("c", "next", "n2");
	assert_int_equal(get_task(&bed.c, "c")->endpoint->main_ports[0]->target_port, 80);
	assert_string_equal(percents("web"), "a:47 b:47 c:6 ");
	assert_string_equal(told("web")->backends[2]->canary, "next");
	generation = told("web")->ring->generation;
	change_leader();
	assert_int_equal(told("web")->ring->generation, generation);

	put("next", NULL, "canary-of=web share=100%");
	assert_string_equal(percents("web"), "a:0 b:0 c:100 ");
	assert_int_equal(mesh_table_suspect(bed.table, "n2", true), 0);
	assert_string_equal(percents("web"), "a:100 b:drain c:drain ");
	assert_int_equal(mesh_table_suspect(bed.table, "n2", false), 0);
	put("next", NULL, "canary-of=web share=6%");
	end("a");
	end("b");
	assert_string_equal(percents("web"), "c:100 ");
	put("next", NULL, "canary-of=web share=0%");
	assert_string_equal(percents("web"), "c:0 ");
}

static void a_former_canary_drains_until_its_task_ends(void **state)
{
	(void)state;
	put("web", "8000:80", NULL);
	put("next", NULL, "canary-of=web share=50%");
	run("a", "web", "n1");
	run("c", "next", "n2");
	assert_string_equal(percents("web"), "a:50 c:50 ");
	put("next", NULL, NULL);
	assert_string_equal(percents("web"), "a:100 c:drain ");
	change_leader();
	assert_string_equal(percents("web"), "a:100 c:drain ");
	end("c");
	assert_string_equal(percents("web"), "a:100 ");
}

static void a_cycle_of_canaries_leads_no_further(void **state)
{
	(void)state;
	put("web", "8000:80", "canary-of=next share=10%");
	put("next", "8001:80", "canary-of=web share=20%");
	put("self", "8002:80", "canary-of=self share=30%");
	run("a", "web", "n1");
	run("b", "next", "n1");
	run("c", "self", "n1");
	assert_string_equal(percents("web"), "a:80 b:20 ");
	assert_string_equal(percents("next"), "b:90 a:10 ");
	assert_string_equal(percents("self"), "c:100 ");
}

enum { SERVICES = 4, TASKS = 16, STEPS = 300 };

static void change_service(uint64_t *seed, uint32_t number)
{
	static const char *const shares[] = {"0", "25", "50", "100"};
	char id[16], ports[16], options[48] = "";

	snprintf(id, sizeof(id), "s%u", number);
	snprintf(ports, sizeof(ports), "%u:80", 8000 + number);
	if (random_next(seed) % 2)
		snprintf(options, sizeof(options), "canary-of=s%u share=%s%%", (uint32_t)(random_next(seed) % SERVICES),
			 shares[random_next(seed) % 4]);
	if (get_service(&bed.c, id) && random_next(seed) % 5 == 0)
		cluster_delete(&bed.c, STORE_SERVICE, id);
	else
		put(id, ports, options);
}

static void change_anything(uint64_t *seed, char tasks[TASKS][16], int step)
{
	const uint32_t what = (uint32_t)(random_next(seed) % 10), number = (uint32_t)(random_next(seed) % SERVICES);
	const char *on = random_next(seed) % 2 ? "n1" : "n2";
	char *task = tasks[random_next(seed) % TASKS], text[24];

	snprintf(text, sizeof(text), "%s%u", what == 3 ? "weight=" : "s", number);
	if (what < 3) {
		change_service(seed, number);
	} else if (what == 3) {
		weigh(on, text);
	} else if (*task) {
		end(task);
		*task = '\0';
	} else if (get_service(&bed.c, text)) {
		snprintf(task, sizeof(tasks[0]), "t%d", step);
		run(task, text, on);
	}
}

/* Each backend that takes connections in a is the same in b, and none is a task that has ended. */
static void assert_weights_within(const struct mesh_state *a, const struct mesh_state *b)
{
	for (size_t s = 0; s < a->services.count; s++) {
		const Fl__MeshService *ours = mesh_state_service(a, s), *theirs = service_of(b, ours->id);

		for (size_t i = 0; i < ours->n_backends; i++) {
			const Fl__MeshBackend *x = ours->backends[i];
			bool found = x->state != FL__MESH_BACKEND__STATE__ACTIVE;

			if (x->task_id)
				assert_int_equal(get_task(&bed.c, x->task_id)->status->state, FL__TASK_STATE__RUNNING);
			for (size_t k = 0; !found && k < theirs->n_backends; k++) {
				const Fl__MeshBackend *y = theirs->backends[k];

				found = y->state == x->state && y->weight == x->weight && !strcmp(y->task_id, x->task_id);
			}
			assert_true(found);
		}
	}
}

/* A leader that follows each change tells the same weights as one that reads the store afresh. */
static void any_history_gives_the_weights_of_the_store(void **state)
{
	uint64_t seed = random_seed();
	char tasks[TASKS][16] = {""};

	(void)state;
	for (int step = 0; step < STEPS; step++) {
		struct mesh_bed fresh = {.table = mesh_table_new()};
		struct mesh_state expected = {0};

		change_anything(&seed, tasks, step);
		tell(&bed, &node);
		assert_int_equal(mesh_table_reset(fresh.table, view(&bed.c), NULL), 0);
		tell(&fresh, &expected);
		assert_weights_within(&node, &expected);
		assert_weights_within(&expected, &node);
		mesh_state_clear(&expected);
		mesh_table_free(fresh.table);
		if (step % 50 == 49)
			change_leader();
	}
}

static uint32_t slots_of_first_task(void)
{
	const Fl__MeshRing *ring = told("web")->ring;
	uint32_t slots = 0;

	for (uint32_t s = 0; s < ring->size; s++)
		slots += !((const uint16_t *)(const void *)ring->owners.data)[s];
	return slots;
}

static void fo_gives_the_ring_to_one_task(void **state)
{
	(void)state;
	put("web", "8000:80", NULL);
	place_task(&bed.c, "a", "web", "n1");
	move_task(&bed.c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	place_task(&bed.c, "b", "web", "n2");
	move_task(&bed.c, "b", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	assert_in_range(slots_of_first_task(), 1031 / 2, 1031 / 2 + 1);
	put("web", "8000:80", "scheduler=fo");
	assert_int_equal(slots_of_first_task() % 1031, 0);
	put("web", "8000:80", "scheduler=lc");
	assert_in_range(slots_of_first_task(), 1031 / 2, 1031 / 2 + 1);
}

/* The node's description names these tasks, of one letter each, as failing since then. */
static void report_failing(const char *id, const char *tasks, int64_t since, bool eject)
{
	Fl__Node changed = *(const Fl__Node *)store_get(view(&bed.c), STORE_NODE, id);
	Fl__NodeDescription description = *changed.description;
	Fl__FailingTask failing[4], *list[4];
	char ids[4][2] = {0};

	description.n_failing_tasks = strlen(tasks);
	description.failing_tasks = list;
	for (size_t i = 0; tasks[i]; i++) {
		fl__failing_task__init(list[i] = &failing[i]);
		ids[i][0] = tasks[i];
		failing[i].task_id = ids[i];
		failing[i].has_since = failing[i].has_eject = true;
		failing[i].since = since;
		failing[i].eject = eject;
	}
	changed.description = &description;
	cluster_put(&bed.c, &changed.base);
}

static void at_most_half_of_the_tasks_are_ejected(void **state)
{
	(void)state;
	put("web", "8000:80", "eject=on");
	run("a", "web", "n1");
	run("b", "web", "n2");
	run("c", "web", "n2");
	report_failing("n1", "b", 1, true); /* not its own */
	report_failing("n2", "c", 2, false);
	assert_string_equal(percents("web"), "a:33 b:33 c:33 ");
	report_failing("n2", "c", 2, true);
	assert_string_equal(percents("web"), "a:50 b:50 c:drain ");
	assert_true(told("web")->backends[2]->ejected);
	report_failing("n1", "a", 3, true);
	assert_string_equal(percents("web"), "a:50 b:50 c:drain ");
	change_leader();
	assert_string_equal(percents("web"), "a:50 b:50 c:drain ");
	run("d", "web", "n1");
	assert_string_equal(percents("web"), "a:drain b:50 c:drain d:50 ");
	end("d");
	assert_string_equal(percents("web"), "a:50 b:50 c:drain ");
	assert_int_equal(mesh_table_behind(bed.table, "n2", true), 0);
	assert_string_equal(percents("web"), "a:drain b:50 c:50 ");
	assert_false(told("web")->backends[2]->ejected);
	report_failing("n1", "", 0, false);
	change_leader();
	report_failing("n2", "", 0, false);
	assert_string_equal(percents("web"), "a:33 b:33 c:33 ");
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
	put_node(&bed.c, "n1", "192.0.2.1", true);
	put_node(&bed.c, "n2", "192.0.2.2", true);
	assert_int_equal(balancing_check_nodes(view(&bed.c), &dsr, &error), -EINVAL);
	assert_non_null(strstr(error.message, "node n1 runs an older release"));
	assert_non_null(strstr(error.message, "likewise n2"));
	upgrade("n1");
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

static void an_older_node_and_an_ipv6_network_exclude_each_other(void **state)
{
	const Fl__NodeDescription older = FL__NODE_DESCRIPTION__INIT;
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Network network = FL__NETWORK__INIT;
	struct error error = {0};

	(void)state;
	network.id = spec.name = (char *)"six";
	network.spec = &spec;
	network.ipv6_subnet = (char *)"fd00:1::/64";
	cluster_put(&bed.c, &network.base);
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), -EINVAL);
	assert_non_null(strstr(error.message, "has no IPv6"));
	assert_int_equal(balancing_check_ipv6_network(view(&bed.c), &error), -EINVAL);
	assert_non_null(strstr(error.message, "likewise n2"));
	upgrade("n1");
	put_node(&bed.c, "n2", "192.0.2.2", true);
	assert_int_equal(balancing_check_ipv6_network(view(&bed.c), &error), -EINVAL);
	upgrade("n2");
	assert_int_equal(balancing_check_ipv6_network(view(&bed.c), &error), 0);
}

/* It would let the client in, and as a leader have all nodes do so. */
static void an_older_node_and_a_deny_list_exclude_each_other(void **state)
{
	Fl__NodeDescription older = FL__NODE_DESCRIPTION__INIT;
	struct error error = {0};

	(void)state;
	older.balancing_level = BALANCING_DENY_LEVEL - 1;
	upgrade("n1");
	set_level("n2", older.balancing_level);
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), 0);
	put_service(&bed.c, (struct test_service){.id = "web", .ports = "8000:80", .deny = "192.0.2.7"});
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), -EINVAL);
	assert_non_null(strstr(error.message, "does not know the label fairlead.deny, which service web has"));
	assert_int_equal(balancing_check_allowed(view(&bed.c), service_named(view(&bed.c), "web")->spec, &error), -EINVAL);
	assert_non_null(strstr(error.message, "fairlead.deny: node n2 runs an older release"));
	upgrade("n2");
	assert_int_equal(balancing_check_allowed(view(&bed.c), service_named(view(&bed.c), "web")->spec, &error), 0);
}

static void an_older_node_and_an_ipv6_allow_list_exclude_each_other(void **state)
{
	Fl__NodeDescription older = FL__NODE_DESCRIPTION__INIT;
	struct error error = {0};

	(void)state;
	older.balancing_level = BALANCING_IPV6_LEVEL - 1;
	put_service(&bed.c, (struct test_service){.id = "web", .ports = "8000:80", .allow = "10.0.0.0/8"});
	assert_int_equal(balancing_check_allowed(view(&bed.c), service_named(view(&bed.c), "web")->spec, &error), 0);
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), 0);
	put_service(&bed.c, (struct test_service){.id = "web", .ports = "8000:80", .allow = "10.0.0.0/8,::/0"});
	assert_int_equal(balancing_admit_node(view(&bed.c), &older, &error), -EINVAL);
	assert_int_equal(balancing_check_allowed(view(&bed.c), service_named(view(&bed.c), "web")->spec, &error), -EINVAL);
	assert_non_null(strstr(error.message, "fairlead.allow with IPv6 addresses: node n1 runs an older release"));
	assert_non_null(strstr(error.message, "likewise n2"));
	upgrade("n1");
	upgrade("n2");
	assert_int_equal(balancing_check_allowed(view(&bed.c), service_named(view(&bed.c), "web")->spec, &error), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(options_reach_the_nodes),
	    TEST(fo_gives_the_ring_to_one_task),
	    TEST(at_most_half_of_the_tasks_are_ejected),
	    TEST(services_share_a_port_at_different_addresses),
	    TEST(an_address_that_is_taken_is_granted_once_it_is_free),
	    TEST(chosen_ports_differ_at_one_address),
	    TEST(services_share_a_port_in_different_families),
	    TEST(ipv6_addresses_are_told_once_a_port_needs_them),
	    TEST(ipv6_needs_all_nodes_to_know_it),
	    TEST(tasks_have_their_nodes_weight),
	    TEST(a_canary_takes_its_share),
	    TEST(a_former_canary_drains_until_its_task_ends),
	    TEST(a_cycle_of_canaries_leads_no_further),
	    TEST(any_history_gives_the_weights_of_the_store),
	    TEST(an_older_node_and_an_option_exclude_each_other),
	    TEST(an_older_node_and_an_ipv6_network_exclude_each_other),
	    TEST(an_older_node_and_an_ipv6_allow_list_exclude_each_other),
	    TEST(an_older_node_and_a_deny_list_exclude_each_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
