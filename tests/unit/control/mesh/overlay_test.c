/* SPDX-License-Identifier: BSD-2-Clause */
/* What nodes are told of services on overlay networks. */
#include <arpa/inet.h>

#include "tests/unit/control/attachment/wishes.h"
#include "tests/unit/control/mesh/bed.h"

static struct mesh_bed bed;
static struct mesh_state node;
static struct cluster *const c = &bed.c;

static int setup(void **state)
{
	(void)state;
	bed_open(&bed);
	put_node(c, "n1", "192.0.2.1", false);
	put_node(c, "n2", "192.0.2.2", false);
	put_node(c, "n3", "192.0.2.3", false);
	put_network(c,
		    (struct test_network){.id = "back", .subnets = "172.16.1.0/24", .vni = "5001"});
	put_network(
	    c, (struct test_network){.id = "front", .subnets = "172.16.2.0/24", .vni = "5002"});
	cluster_run(c);
	put_service(c, (struct test_service){.id = "db", .networks = "back"});
	cluster_run(c);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	mesh_state_clear(&node);
	bed_close(&bed);
	return 0;
}

static void run_task(const char *id, const char *service, const char *on)
{
	place_task(c, id, service, on);
	move_task(c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
}

static void end_task(const char *id)
{
	move_task(c, id, FL__TASK_STATE__SHUTDOWN, FL__TASK_STATE__SHUTDOWN);
}

/* hostname: what its node made of a template; NULL: nothing was said of it. */
static void set_container(const char *id, const char *container, const char *hostname)
{
	Fl__Task task = *get_task(c, id);
	Fl__TaskStatus status = *task.status;
	Fl__ContainerStatus of = FL__CONTAINER_STATUS__INIT;

	of.container_id = t(container);
	of.hostname = hostname ? t(hostname) : NULL;
	status.container_status = &of;
	task.status = &status;
	cluster_put(c, &task.base);
}

/* -- as the node has it ----------------------------------------------------------------------- */

static const Fl__OverlayService *overlay_of(const char *id)
{
	tell(&bed, &node);
	for (size_t i = 0; i < node.overlay.count; i++)
		if (strcmp(node.overlay.items[i].id, id) == 0)
			return mesh_state_overlay(&node, i);
	return NULL;
}

static char text[1024];

static void append(const char *before, const char *word)
{
	const size_t length = strlen(text);

	snprintf(text + length, sizeof(text) - length, "%s%s", before, word);
}

static void append_address(uint32_t vni, uint32_t address)
{
	char word[32], dotted[INET_ADDRSTRLEN] = "-";

	if (address)
		assert_non_null(inet_ntop(AF_INET, &address, dotted, sizeof(dotted)));
	snprintf(word, sizeof(word), "%u=%s", vni, dotted);
	append(*text ? " " : "", word);
}

/* "5001=172.16.1.2+alias 5002=-": virtual IPs; "none": nobody was told of the service. */
static const char *networks(const char *service)
{
	const Fl__OverlayService *at = overlay_of(service);

	text[0] = '\0';
	for (size_t i = 0; at && i < at->n_networks; i++) {
		append_address(at->networks[i]->vni, at->networks[i]->virtual_ip);
		for (size_t a = 0; a < at->networks[i]->n_aliases; a++)
			append("+", at->networks[i]->aliases[a]);
	}
	return at ? text : "none";
}

/* "a@n1 5001=172.16.1.3, b@n2:drain 5001=172.16.1.4" */
static const char *tasks(const char *service)
{
	const Fl__OverlayService *at = overlay_of(service);

	text[0] = '\0';
	for (size_t i = 0; at && i < at->n_tasks; i++) {
		const Fl__OverlayTask *task = at->tasks[i];

		append(i ? ", " : "", task->id);
		append("@", task->node_id);
		append("", task->state == FL__MESH_BACKEND__STATE__ACTIVE ? "" : ":drain");
		for (size_t e = 0; e < task->n_endpoints; e++)
			append_address(task->endpoints[e]->vni, task->endpoints[e]->address);
	}
	return at ? text : "none";
}

/* "db.1.a 0123456789ab box", of its first task. */
static const char *names(const char *service)
{
	const Fl__OverlayService *at = overlay_of(service);

	text[0] = '\0';
	for (size_t i = 0; at && at->n_tasks && i < at->tasks[0]->n_names; i++)
		append(i ? " " : "", at->tasks[0]->names[i]);
	return text;
}

/* -- tests ------------------------------------------------------------------------------------ */

static void test_a_service(void **state)
{
	(void)state;
	/* Known before it has a task, as its address is. */
	assert_string_equal(networks("db"), "5001=172.16.1.2");
	assert_string_equal(tasks("db"), "");
	run_task("a", "db", "n1");
	run_task("b", "db", "n2");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2 5001=172.16.1.4");

	/* Published ports are not asked for, and their network is none of these. */
	put_service(
	    c, (struct test_service){.id = "web", .ports = "8000:80", .networks = "front,back"});
	put_service(c, (struct test_service){.id = "edge", .ports = "8001:80"});
	put_service(c, (struct test_service){.id = "job"});
	cluster_run(c);
	run_task("w", "web", "n3");
	run_task("e", "edge", "n3");
	run_task("j", "job", "n3");
	assert_string_equal(networks("web"), "5002=172.16.2.2 5001=172.16.1.5");
	assert_string_equal(tasks("web"), "w@n3 5002=172.16.2.3 5001=172.16.1.6");
	assert_string_equal(networks("edge"), "none");
	assert_string_equal(networks("job"), "none");
	assert_int_equal(node.overlay.count, 2);
}

static void test_names(void **state)
{
	(void)state;
	put_service(c, (struct test_service){.id = "s1",
					     .name = "shop_db",
					     .networks = "back:db+database,front",
					     .hostname = "box"});
	put_service(c, (struct test_service){
			   .id = "s2", .networks = "back", .hostname = "{{.Node.Hostname}}"});
	cluster_run(c);
	assert_string_equal(networks("s1"), "5001=172.16.1.3+db+database 5002=172.16.2.2");
	assert_string_equal(overlay_of("s1")->name, "shop_db");
	run_task("a", "s1", "n1");
	run_task("b", "s2", "n1");
	assert_string_equal(names("s1"), "shop_db.n1.a box");
	assert_string_equal(names("s2"), "s2.n1.b");
	set_container("a", "0123456789abcdef0123456789abcdef", "other");
	assert_string_equal(names("s1"), "shop_db.n1.a 0123456789ab box");
	set_container("b", "fedcba9876543210", NULL); /* by an agent that does not say it */
	assert_string_equal(names("s2"), "s2.n1.b fedcba987654");
	set_container("b", "fedcba9876543211", "host1");
	assert_string_equal(names("s2"), "s2.n1.b fedcba987654 host1");
}

static void test_stop_delay_follows_the_label(void **state)
{
	Fl__KeyValue label = FL__KEY_VALUE__INIT, *labels[] = {&label};
	Fl__ServiceSpec spec;
	Fl__Service service;

	(void)state;
	put_service(c, (struct test_service){.id = "s1", .networks = "back"});
	cluster_run(c);
	run_task("a", "s1", "n1");
	assert_false(overlay_of("s1")->has_stop_delay_ms);
	service = *get_service(c, "s1");
	spec = *service.spec;
	label.key = t("fairlead.stop-delay");
	label.value = t("1m30s");
	spec.labels = labels;
	spec.n_labels = 1;
	service.spec = &spec;
	cluster_put(c, &service.base);
	assert_true(overlay_of("s1")->has_stop_delay_ms);
	assert_int_equal(overlay_of("s1")->stop_delay_ms, 90000);
}

/* Others have to answer it before it is up, but do not find it. */
static void test_a_task_on_its_way_up(void **state)
{
	(void)state;
	assert_string_equal(tasks("db"), "");
	place_task(c, "a", "db", "n1");
	move_task(c, "a", FL__TASK_STATE__PENDING, FL__TASK_STATE__RUNNING);
	assert_string_equal(tasks("db"), "");
	move_task(c, "a", FL__TASK_STATE__ASSIGNED, FL__TASK_STATE__RUNNING);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3");
	move_task(c, "a", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	assert_int_equal(tell(&bed, &node), 0);
	assert_string_equal(names("db"), "");
	put_node(c, "n1", "192.0.2.1", true);
	assert_string_equal(tasks("db"), "");
	put_node(c, "n1", "192.0.2.1", false);
	cluster_delete(c, STORE_SERVICE, "db");
	assert_int_equal(mesh_table_reset(bed.table, view(c), NULL), 0);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3");
	move_task(c, "a", FL__TASK_STATE__FAILED, FL__TASK_STATE__RUNNING);
	assert_string_equal(tasks("db"), "none");
}

/* As for published ports. */
static void test_life_of_a_task(void **state)
{
	(void)state;
	place_task(c, "a", "db", "n1");
	move_task(c, "a", FL__TASK_STATE__STARTING, FL__TASK_STATE__RUNNING);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3");
	set_health(c, "a", true); /* its agent calls it running when it is led to */
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3");
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	run_task("b", "db", "n2");
	set_health(c, "b", false);
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2:drain 5001=172.16.1.4");
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	set_health(c, "b", true);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3, b@n2 5001=172.16.1.4");
	end_task("a");
	assert_string_equal(tasks("db"), "b@n2 5001=172.16.1.4");
	put_node(c, "n2", "192.0.2.2", true);
	assert_string_equal(tasks("db"), "");
}

/* A guess about nodes takes new connections from them, but never from all, on any network. */
static void test_suspects(void **state)
{
	(void)state;
	run_task("a", "db", "n1");
	run_task("b", "db", "n2");
	mesh_table_suspect(bed.table, "n2", true);
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2:drain 5001=172.16.1.4");
	mesh_table_suspect(bed.table, "n1", true);
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2 5001=172.16.1.4");
	mesh_table_suspect(bed.table, "n1", false);
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2:drain 5001=172.16.1.4");
	/* A node without its daemon cannot answer tasks that start meanwhile. */
	mesh_table_suspect(bed.table, "n2", false);
	mesh_table_behind(bed.table, "n1", true);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3, b@n2 5001=172.16.1.4");
	mesh_table_behind(bed.table, "n1", false);
	mesh_table_suspect(bed.table, "n2", true);
	/* Nobody else is on that one yet. */
	put_service(c, (struct test_service){.id = "db", .networks = "back,front"});
	cluster_run(c);
	run_task("d", "db", "n2");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2:drain 5001=172.16.1.4, "
					 "d@n2 5001=172.16.1.5 5002=172.16.2.3");
}

/* Who was told to stop is done with what it has, under names that nobody else can have. */
static void test_removed_service(void **state)
{
	(void)state;
	run_task("a", "db", "n1");
	assert_string_equal(networks("db"), "5001=172.16.1.2");
	cluster_delete(c, STORE_SERVICE, "db");
	assert_string_equal(networks("db"), "5001=-");
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3");
	assert_null(overlay_of("db")->name);
	assert_string_equal(names("db"), "db.n1.a");
	end_task("a");
	assert_string_equal(networks("db"), "none");
}

/* `docker service update --network-add, --network-rm`, and --endpoint-mode: tasks are replaced one
 * by one. */
static void test_networks_change(void **state)
{
	(void)state;
	put_service(c, (struct test_service){.id = "db", .networks = "back:old"});
	cluster_run(c);
	run_task("a", "db", "n1");
	put_service(c, (struct test_service){.id = "db", .networks = "front"});
	cluster_run(c);
	assert_string_equal(networks("db"), "5002=172.16.2.2 5001=-+old");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3");
	run_task("b", "db", "n2");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.3, b@n2 5002=172.16.2.3");
	end_task("a");
	assert_string_equal(networks("db"), "5002=172.16.2.2");
	put_service(c, (struct test_service){.id = "db", .networks = "front", .dnsrr = true});
	cluster_run(c);
	assert_string_equal(networks("db"), "5002=-");
	put_service(c, (struct test_service){.id = "db"});
	cluster_run(c);
	assert_string_equal(networks("db"), "5002=-");
	end_task("b");
	assert_string_equal(networks("db"), "none");
}

static const char *task_of_container(const char *on)
{
	struct store_iterator all;

	store_iterate_index(view(c), STORE_TASKS_BY_NODE, on, &all);
	return ((const Fl__Task *)store_next(&all))->id;
}

/* `docker run --network`: told as a task that is nobody's, found by the container's names there. */
static void test_a_container_of_no_service(void **state)
{
	char id[32], container[] = "0123456789abcdef0123456789abcdef",
		     *aliases[] = {t("old"), t("box")};
	struct wishes wishes = wish_for("box", "back"), none = {0};

	(void)state;
	allow_attachments(c, "back");
	wishes.items[0].container_id = wishes.items[0].id = container;
	wishes.items[0].aliases = aliases;
	wishes.items[0].n_aliases = 2;
	plan_wishes(c, "n2", &wishes);
	cluster_run(c);
	snprintf(id, sizeof(id), "%s", task_of_container("n2"));
	assert_string_equal(networks(id), "none"); /* it has not started */
	plan_wishes(c, "n2", &wishes);
	snprintf(id, sizeof(id), "%s", task_of_container("n2"));
	assert_string_equal(networks(id), "5001=-");
	assert_null(overlay_of(id)->name);
	assert_string_equal(tasks(id), "0123456789abcdef0123456789abcdef@n2 5001=172.16.1.3");
	assert_string_equal(names(id), "box 0123456789ab old");
	put_node(c, "n2", "192.0.2.2", true);
	assert_string_equal(tasks(id), "none");
	put_node(c, "n2", "192.0.2.2", false);
	assert_string_equal(names(id), "box 0123456789ab old");
	wishes.items[0].name = t("crate");
	plan_wishes(c, "n2", &wishes);
	assert_string_equal(names(id), "crate 0123456789ab old box");
	plan_wishes(c, "n2", &none);
	assert_string_equal(networks(id), "none");
}

/* A network means nothing to a data plane without its VNI. */
static void test_network_without_vni(void **state)
{
	Fl__Network network;

	(void)state;
	assert_string_equal(networks("db"), "5001=172.16.1.2");
	network = *get_network(c, "back");
	network.has_vni = false;
	network.vni = 0;
	cluster_put(c, &network.base);
	assert_string_equal(networks("db"), "none");
	network = *get_network(c, "back");
	network.has_vni = true;
	network.vni = 5003;
	cluster_put(c, &network.base);
	assert_string_equal(networks("db"), "5003=172.16.1.2");
}

/* Tasks report often, and services change in much that is nobody's concern here. */
static void test_only_changes_are_told(void **state)
{
	(void)state;
	put_service(c, (struct test_service){.id = "web", .networks = "back"});
	cluster_run(c);
	run_task("a", "db", "n1");
	run_task("b", "web", "n2");
	assert_in_range(tell(&bed, &node), 100, 1000);
	assert_int_equal(tell(&bed, &node), 0);
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	set_health(c, "a", true);
	put_service(c, (struct test_service){.id = "web", .networks = "back", .allow = "10.0.0.1"});
	cluster_run(c);
	put_node(c, "n1", "192.0.2.1", false);
	assert_int_equal(tell(&bed, &node), 0);
	move_task(c, "a", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_in_range(tell(&bed, &node), 20, 100);
	cluster_delete(c, STORE_SERVICE, "db");
	end_task("a");
	assert_in_range(tell(&bed, &node), 20, 100);
	assert_string_equal(networks("db"), "none");
}

/* What is sent for a task is of its size, not of the service's. */
static void test_changes_are_small(void **state)
{
	enum { TASKS = 100 };
	struct mesh_state late = {0};
	char id[16];

	(void)state;
	for (int i = 0; i < TASKS; i++) {
		snprintf(id, sizeof(id), "t%03d", i);
		run_task(id, "db", "n1");
	}
	assert_in_range(tell(&bed, &node), 30 * TASKS, 100 * TASKS);
	tell(&bed, &late);
	move_task(c, "t050", FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	assert_in_range(tell(&bed, &node), 50, 200);
	end_task("t050");
	assert_in_range(tell(&bed, &node), 50, 200);
	run_task("t0505", "db", "n2"); /* between two others */
	assert_in_range(tell(&bed, &node), 50, 200);
	tell(&bed, &late);
	assert_same_mesh(&node, &late);
	assert_int_equal(overlay_of("db")->n_tasks, TASKS);

	/* Those that have ended are forgotten some day: who is older than that is told all. */
	for (int i = 0; i < TASKS; i++) {
		snprintf(id, sizeof(id), "t%03d", i);
		end_task(id);
		if (i % 10 == 0)
			tell(&bed, &node);
	}
	assert_string_equal(tasks("db"), "t0505@n2 5001=172.16.1.103");
	tell(&bed, &late);
	assert_same_mesh(&node, &late);
	mesh_state_clear(&late);
}

/* A new one goes on with what its own node has. */
static void change_leader(void)
{
	Fl__MeshUpdate *mesh = mesh_state_message(&node);

	assert_int_equal(mesh_table_reset(bed.table, view(c), mesh), 0);
	free(mesh);
}

static void test_next_leader(void **state)
{
	struct mesh_state late = {0};

	(void)state;
	put_service(c, (struct test_service){.id = "web", .networks = "back:www,front"});
	cluster_run(c);
	run_task("a", "db", "n1");
	run_task("b", "web", "n2");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.4");
	change_leader();
	assert_in_range(tell(&bed, &node), 10, 100); /* nothing but the version */
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.4");
	assert_string_equal(networks("web"), "5001=172.16.1.3+www 5002=172.16.2.2");

	/* What happened in between is told, and nothing else. */
	cluster_delete(c, STORE_SERVICE, "db");
	end_task("a");
	change_leader();
	assert_in_range(tell(&bed, &node), 10, 100);
	assert_string_equal(networks("db"), "none");
	tell(&bed, &late);
	assert_same_mesh(&node, &late);
	mesh_state_clear(&late);
}

/* A service came and was removed since its own node was told. */
static void test_next_leader_missed_a_service(void **state)
{
	(void)state;
	tell(&bed, &node);
	put_service(c, (struct test_service){.id = "web", .ports = "8000:80", .networks = "back"});
	cluster_run(c);
	run_task("a", "web", "n1");
	cluster_delete(c, STORE_SERVICE, "web");
	change_leader();
	assert_string_equal(tasks("web"), "a@n1:drain 5001=172.16.1.4");
	assert_non_null(service_of(&node, "web"));
}

/* Of a removed service as well, whose tasks are all that tells of it. */
static void test_leader_that_knows_nothing(void **state)
{
	(void)state;
	run_task("a", "db", "n1");
	cluster_delete(c, STORE_SERVICE, "db");
	assert_int_equal(mesh_table_reset(bed.table, view(c), NULL), 0);
	assert_string_equal(tasks("db"), "a@n1:drain 5001=172.16.1.3");
}

/* -- with the release before ------------------------------------------------------------------ */

/* Unpacked by who does not know the fields of overlay services, which are the last ones. */
static Fl__MeshUpdate *unpack_before(const void *bytes, size_t size)
{
	enum { KNOWN = 12 };
	const ProtobufCIntRange numbers[] = {{1, 0}, {0, KNOWN}};
	ProtobufCMessageDescriptor before = fl__mesh_update__descriptor;

	assert_int_equal(before.fields[KNOWN].id, 13);
	before.n_fields = KNOWN;
	before.n_field_ranges = 1;
	before.field_ranges = numbers;
	return (Fl__MeshUpdate *)protobuf_c_message_unpack(&before, NULL, size, bytes);
}

/* What it makes of all that it lacks. */
static void tell_before(struct mesh_state *known)
{
	uint64_t base = known->version;
	size_t size;
	const void *bytes;

	assert_int_equal(mesh_table_build(bed.table), 0);
	while ((bytes = mesh_table_update(bed.table, &base, &size))) {
		Fl__MeshUpdate *update = unpack_before(bytes, size);

		assert_non_null(update);
		assert_true(update->base.n_unknown_fields > 0);
		assert_int_equal(mesh_state_update(known, update), 0);
		fl__mesh_update__free_unpacked(update, NULL);
	}
}

/* It follows published ports, and its versions are the others': nobody waits for it. */
static void test_agent_of_the_release_before(void **state)
{
	struct mesh_state before = {0};

	(void)state;
	put_service(c, (struct test_service){.id = "web", .ports = "8000:80", .networks = "back"});
	cluster_run(c);
	run_task("a", "web", "n1");
	tell_before(&before);
	assert_int_equal(service_of(&before, "web")->n_backends, 1);
	run_task("b", "web", "n2");
	run_task("x", "db", "n1");
	tell_before(&before);
	assert_int_equal(service_of(&before, "web")->n_backends, 2);
	end_task("x");
	tell_before(&before);
	assert_true(before.version == mesh_table_version(bed.table));
	assert_int_equal(before.overlay.count, 0);
	mesh_state_clear(&before);
}

/* It led for a while: one node has overlay services of a leader before it, and one that came has
 * none, at the same version. */
static void test_after_a_leader_of_the_release_before(void **state)
{
	struct mesh_state late = {0};

	(void)state;
	put_service(c, (struct test_service){.id = "web", .networks = "back"});
	cluster_run(c);
	run_task("a", "db", "n1");
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.4");
	cluster_delete(c, STORE_SERVICE, "web");
	tell_before(&node);
	tell_before(&late);
	assert_true(node.version == late.version);
	assert_int_equal(node.overlay.count, 2); /* better than none */
	change_leader();
	assert_string_equal(tasks("db"), "a@n1 5001=172.16.1.4");
	assert_string_equal(networks("web"), "none");
	tell(&bed, &late);
	assert_same_mesh(&node, &late);
	mesh_state_clear(&late);
}

int main(void)
{
#define OVERLAY_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
	    OVERLAY_TEST(test_a_service),
	    OVERLAY_TEST(test_names),
	    OVERLAY_TEST(test_stop_delay_follows_the_label),
	    OVERLAY_TEST(test_a_task_on_its_way_up),
	    OVERLAY_TEST(test_life_of_a_task),
	    OVERLAY_TEST(test_suspects),
	    OVERLAY_TEST(test_removed_service),
	    OVERLAY_TEST(test_a_container_of_no_service),
	    OVERLAY_TEST(test_networks_change),
	    OVERLAY_TEST(test_network_without_vni),
	    OVERLAY_TEST(test_only_changes_are_told),
	    OVERLAY_TEST(test_changes_are_small),
	    OVERLAY_TEST(test_next_leader),
	    OVERLAY_TEST(test_next_leader_missed_a_service),
	    OVERLAY_TEST(test_leader_that_knows_nothing),
	    OVERLAY_TEST(test_agent_of_the_release_before),
	    OVERLAY_TEST(test_after_a_leader_of_the_release_before),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
