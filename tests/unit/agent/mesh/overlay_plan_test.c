/* SPDX-License-Identifier: BSD-2-Clause */
/* What a node makes of services on overlay networks. Two networks, two nodes:
 *
 *	"front" 4097     web.1 (n1) 10.0.1.3    web.2 (n2) 10.0.1.4    web 10.0.1.2
 *	"back"  4098     db.1  (n2) 10.0.2.3                           db: names its tasks
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* before it */
#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/mesh/overlay_plan.h"
#include "agent/mesh/tasks.h"

enum { FRONT = 4097, BACK = 4098 };

static struct mesh_state state;
static struct mesh_tasks tasks;
static struct overlay_plan plan;
static char text[4096];

static struct mesh_self self(void)
{
	return (struct mesh_self){.node_id = "n1", .tasks = tasks.items, .task_count = tasks.count};
}

static uint32_t address(const char *dotted)
{
	return inet_addr(dotted);
}

static void tell_nodes(void)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;
	Fl__MeshNode nodes[2] = {FL__MESH_NODE__INIT, FL__MESH_NODE__INIT},
		     *list[] = {&nodes[0], &nodes[1]};
	uint8_t key[16] = {1};

	nodes[0].id = "n1";
	nodes[1].id = "n2";
	nodes[0].has_vtep = nodes[1].has_vtep = true;
	nodes[0].vtep = address("192.0.2.1");
	nodes[1].vtep = address("192.0.2.2");
	update.version = 1;
	update.complete = true;
	update.key = (ProtobufCBinaryData){sizeof(key), key};
	update.vni = 4096;
	update.vxlan_port = 4789;
	update.nodes = list;
	update.n_nodes = 2;
	assert_int_equal(mesh_state_update(&state, &update), 0);
}

static int tell(Fl__OverlayService *service)
{
	Fl__MeshUpdate update = FL__MESH_UPDATE__INIT;

	update.since = state.version;
	update.version = state.version + 1;
	update.overlay_services = &service;
	update.n_overlay_services = 1;
	return mesh_state_update(&state, &update);
}

/* One task: "ID NODE STATE VNI ADDRESS", its name is that of its service and its ID. */
struct told {
	char id[16], node[16], name[40], *names[1];
	Fl__OverlayTask task;
	Fl__OverlayEndpoint endpoint, *endpoints[1];
};

static char *balancing; /* of the services that are told */

static void tell_service(const char *name, const char *vip, uint32_t vni, const char *alias,
			 const char *const *lines)
{
	Fl__OverlayService service = FL__OVERLAY_SERVICE__INIT;
	Fl__OverlayPresence presence = FL__OVERLAY_PRESENCE__INIT, *presences = &presence;
	char *aliases = (char *)(uintptr_t)alias;
	Fl__OverlayTask *list[8];
	struct told told[8];

	for (; lines[service.n_tasks]; service.n_tasks++) {
		struct told *t = &told[service.n_tasks];
		char word[16], dotted[16];

		fl__overlay_task__init(&t->task);
		fl__overlay_endpoint__init(&t->endpoint);
		assert_int_equal(sscanf(lines[service.n_tasks], "%15s %15s %15s %15s", t->id,
					t->node, word, dotted),
				 4);
		stpcpy(stpcpy(stpcpy(t->name, name), ".1."), t->id);
		t->names[0] = t->name;
		t->task.id = t->id;
		t->task.node_id = t->node;
		t->task.state = strcmp(word, "drain") ? FL__MESH_BACKEND__STATE__ACTIVE
						      : FL__MESH_BACKEND__STATE__DRAIN;
		t->task.has_state = true;
		t->task.names = t->names;
		t->task.n_names = 1;
		t->endpoint.has_vni = t->endpoint.has_address = true;
		t->endpoint.vni = vni;
		t->endpoint.address = address(dotted);
		t->endpoints[0] = &t->endpoint;
		t->task.endpoints = t->endpoints;
		t->task.n_endpoints = 1;
		list[service.n_tasks] = &t->task;
	}
	presence.has_vni = true;
	presence.vni = vni;
	presence.has_virtual_ip = vip != NULL;
	presence.virtual_ip = vip ? address(vip) : 0;
	presence.aliases = &aliases;
	presence.n_aliases = alias != NULL;
	service.id = service.name = (char *)(uintptr_t)name;
	service.balancing = balancing;
	service.networks = &presences;
	service.n_networks = 1;
	service.tasks = list;
	assert_int_equal(tell(&service), 0);
}

static void join(const char *task_id, uint32_t vni, const char *dotted)
{
	struct network_plan links = {.task_id = task_id, .link_count = 1};

	links.links[0] = (struct network_link){.address.s_addr = address(dotted),
					       .prefix = 24,
					       .vni = vni,
					       .subnets = {{{address(dotted)}, 24}},
					       .subnet_count = 1};
	assert_int_equal(mesh_tasks_join(mesh_tasks_put(&tasks, task_id), &links), 0);
}

static const char *last_byte(struct in_addr a, char out[8])
{
	snprintf(out, 8, "%u", ntohl(a.s_addr) & 255);
	return out;
}

static void print_addresses(FILE *f, const struct in_addr *list, uint32_t count)
{
	char number[8];

	for (uint32_t i = 0; i < count; i++)
		fprintf(f, " %s", last_byte(list[i], number));
}

/* "endpoints: 4097/3 fla0, ...", with the last bytes of addresses. */
static const char *planned(void)
{
	const struct mesh_self me = self();
	const struct dp_overlay *dp = &plan.dp;
	FILE *f = fmemopen(text, sizeof(text), "w");
	char number[8];

	overlay_plan_free(&plan);
	assert_int_equal(overlay_plan_make(&state, &me, &plan), 0);
	for (uint32_t i = 0; i < dp->endpoint_count; i++)
		fprintf(f, "%s%u/%s %s", i ? ", " : "", dp->endpoints[i].vni,
			last_byte(dp->endpoints[i].address, number),
			dp->endpoints[i].vtep.s_addr ? "there" : dp->endpoints[i].interface);
	for (uint32_t i = 0; i < dp->vip_count; i++) {
		fprintf(f, "; vip %u/%s:", dp->vips[i].vni, last_byte(dp->vips[i].address, number));
		print_addresses(f, dp->vips[i].members, dp->vips[i].member_count);
	}
	for (uint32_t i = 0; i < dp->name_count; i++) {
		fprintf(f, "; %s:", dp->names[i].name);
		print_addresses(f, dp->names[i].addresses, dp->names[i].address_count);
	}
	fclose(f);
	return text;
}

static int set_up(void **unused)
{
	(void)unused;
	tell_nodes();
	tell_service("Web", "10.0.1.2", FRONT, "www",
		     (const char *[]){"a n1 active 10.0.1.3", "b n2 active 10.0.1.4", NULL});
	tell_service("db", NULL, BACK, NULL, (const char *[]){"c n2 active 10.0.2.3", NULL});
	return 0;
}

static int tear_down(void **unused)
{
	(void)unused;
	overlay_plan_free(&plan);
	mesh_tasks_clear(&tasks);
	mesh_state_clear(&state);
	return 0;
}

/* Tells a known service again, with options and with the weight of its first task. */
static void balance(const char *id, const char *options, uint32_t weight)
{
	for (size_t i = 0; i < state.overlay.count; i++) {
		Fl__OverlayService service = *mesh_state_overlay(&state, i);
		Fl__OverlayTask task, *list = &task;

		if (strcmp(service.id, id) != 0)
			continue;
		task = *service.tasks[0];
		task.has_weight = service.has_change = service.change = true;
		task.weight = weight;
		service.tasks = &list;
		service.n_tasks = 1;
		service.balancing = (char *)(uintptr_t)options;
		assert_int_equal(tell(&service), 0);
	}
}

static void test_weights_and_canaries_at_a_virtual_ip(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	balance("Web", NULL, 2);
	assert_non_null(strstr(planned(), "vip 4097/2: 3 3 4; tasks.web: 3 4;"));
	balance("Web", NULL, 0);
	assert_non_null(strstr(planned(), "vip 4097/2: 4; tasks.web: 3 4;"));
	balance("Web", NULL, 1);
	tell_service("next", "10.0.1.8", FRONT, NULL, (const char *[]){"n n2 active 10.0.1.9", NULL});
	balance("next", "canary-of=Web share=20%", 1);
	assert_non_null(strstr(planned(), "vip 4097/2: 3 4 3 9 4; vip 4097/8: 9;"));
	assert_non_null(strstr(planned(), "; tasks.web: 3 4;"));
	/* A canary on another network is out of the clients' reach. */
	balance("db", "canary-of=Web share=50%", 1);
	assert_non_null(strstr(planned(), "vip 4097/2: 3 4 3 9 4;"));
}

static void test_networks_without_a_task_here(void **unused)
{
	(void)unused;
	assert_string_equal(planned(), "");
	assert_int_equal(plan.dp.space_count, 0);
}

static void test_one_network(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	assert_string_equal(
	    planned(), "4097/3 fla0, 4097/4 there; vip 4097/2: 3 4"
		       "; tasks.web: 3 4; tasks.www: 3 4; web: 2; web.1.a: 3; web.1.b: 4; www: 2");
	assert_int_equal(plan.dp.space_count, 1);
	assert_string_equal(plan.dp.spaces[0].task, "a");
	assert_int_equal(plan.dp.spaces[0].subnets[0].vni, FRONT);
}

/* By DNS round robin, and from a task that the leader has not told of yet. */
static void test_service_without_virtual_ip(void **unused)
{
	(void)unused;
	join("new", BACK, "10.0.2.9");
	assert_string_equal(planned(),
			    "4098/3 there, 4098/9 flnew0; db: 3; db.1.c: 3; tasks.db: 3");
}

static void test_draining_tasks_are_reached_but_not_chosen(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	mesh_tasks_find(&tasks, "a")->drains = true; /* nobody else knows yet */
	tell_service("Web", "10.0.1.2", FRONT, NULL,
		     (const char *[]){"a n1 active 10.0.1.3", "b n2 drain 10.0.1.4", NULL});
	assert_string_equal(
	    planned(),
	    "4097/3 fla0, 4097/4 there; vip 4097/2:; tasks.web:; web: 2; web.1.a: 3; web.1.b: 4");
}

static void test_ended_task(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	join("d", FRONT, "10.0.1.5");
	mesh_tasks_find(&tasks, "a")->ended = 1;
	assert_string_equal(planned(), "4097/4 there, 4097/5 fld0; vip 4097/2: 4"
				       "; tasks.web: 4; tasks.www: 4; web: 2; web.1.b: 4; www: 2");
}

static void test_name_that_two_services_have(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	tell_service("other", "10.0.1.7", FRONT, "www", (const char *[]){NULL});
	assert_non_null(strstr(planned(), "; www: 2 7"));
}

/* Its name may be another's by now; its last tasks have theirs. */
static void test_removed_service(void **unused)
{
	Fl__OverlayService service = *mesh_state_overlay(&state, 0);
	Fl__OverlayPresence presence = FL__OVERLAY_PRESENCE__INIT, *presences = &presence;

	(void)unused;
	join("a", FRONT, "10.0.1.3");
	service.name = NULL;
	service.networks = &presences;
	presence.vni = FRONT;
	presence.has_vni = true;
	assert_int_equal(tell(&service), 0);
	assert_string_equal(planned(), "4097/3 fla0, 4097/4 there; web.1.a: 3; web.1.b: 4");
}

static void test_malformed_service_is_refused(void **unused)
{
	Fl__OverlayService service = FL__OVERLAY_SERVICE__INIT;
	Fl__OverlayPresence presence = FL__OVERLAY_PRESENCE__INIT, *presences = &presence;

	(void)unused;
	service.id = "x";
	service.networks = &presences; /* without a VNI */
	service.n_networks = 1;
	assert_int_equal(tell(&service), -EBADMSG);
}

static void test_change_of_what_is_not_known(void **unused)
{
	Fl__OverlayService service = FL__OVERLAY_SERVICE__INIT;

	(void)unused;
	service.id = "x";
	service.change = service.has_change = true;
	assert_int_equal(tell(&service), -EBADMSG);
}

/* What is kept on disk, and handed to the next leader. */
static void test_message_has_them(void **unused)
{
	Fl__MeshUpdate *message = mesh_state_message(&state);

	(void)unused;
	assert_int_equal(message->n_overlay_services, 2);
	assert_string_equal(message->overlay_services[0]->name, "Web");
	free(message);
}

static void test_virtual_ip_follows_sh_and_affinity(void **unused)
{
	(void)unused;
	join("a", FRONT, "10.0.1.3");
	planned();
	assert_false(plan.dp.vips[0].by_source || plan.dp.vips[0].affinity_s);
	balancing = (char[]){"scheduler=sh affinity=2m"};
	tell_service("Web", "10.0.1.2", FRONT, "www", (const char *[]){"a n1 active 10.0.1.3", NULL});
	balancing = NULL;
	planned();
	assert_true(plan.dp.vips[0].by_source);
	assert_int_equal(plan.dp.vips[0].affinity_s, 120);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_networks_without_a_task_here, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_one_network, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_service_without_virtual_ip, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_draining_tasks_are_reached_but_not_chosen, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(test_weights_and_canaries_at_a_virtual_ip, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_virtual_ip_follows_sh_and_affinity, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_ended_task, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_name_that_two_services_have, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_removed_service, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_malformed_service_is_refused, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_change_of_what_is_not_known, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_message_has_them, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
