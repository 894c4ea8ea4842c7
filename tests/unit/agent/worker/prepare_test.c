/* SPDX-License-Identifier: BSD-2-Clause */
/* What a task is made ready with: its links, names and container, and what is said if that fails. */
#include "tests/unit/agent/worker/bed.h"

#include <arpa/inet.h>
#include <stdio.h>

#define ADDRESS(a, b, c, d) htonl((uint32_t)(a) << 24 | (b) << 16 | (c) << 8 | (d))

static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static const struct network_plan *plan_of(const struct task *task, int ingress)
{
	static struct network_plan plan;

	assert_int_equal(task_plan(task, &plan), ingress);
	return &plan;
}

/* -- links ------------------------------------------------------------------------------------- */
static void links_of_its_networks(void **state)
{
	const struct network_plan *plan;

	(void)state;
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_network("back", "internal", 4097, "10.0.1.0/25", "10.0.1.1");
	bed_attach("unknown", "10.0.9.3/24");
	bed_attach("back", "10.0.1.3/25");
	bed_attach("ing", "10.0.0.5/24");
	plan = plan_of(bed_task("t1"), 1);
	assert_string_equal(plan->task_id, "t1");
	assert_int_equal(plan->link_count, 2);
	assert_int_equal(plan->links[0].address.s_addr, ADDRESS(10, 0, 1, 3));
	assert_int_equal(plan->links[0].prefix, 25);
	assert_int_equal(plan->links[0].gateway.s_addr, ADDRESS(10, 0, 1, 1));
	assert_int_equal(plan->links[0].vni, 4097);
	assert_string_equal(plan->links[0].name, "net-back");
	assert_true(plan->links[0].internal);
	assert_int_equal(plan->links[0].mtu, 1450);
	/* docker's: 02:42 and the address */
	assert_memory_equal(plan->links[0].mac, "\x02\x42\x0a\x00\x01\x03", 6);
	assert_int_equal(plan->links[1].vni, 0);
	assert_false(plan->links[1].internal);
	assert_int_equal(plan->links[1].gateway.s_addr, ADDRESS(10, 0, 0, 1));
}

static void a_mac_that_was_given(void **state)
{
	Fl__NetworkAttachment *attachment = &bed.order.networks[0];

	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", NULL);
	bed_attach("back", "10.0.1.3/24");
	attachment->has_mac = true;
	attachment->mac = (ProtobufCBinaryData){6, (uint8_t *)text("\x02\x01\x02\x03\x04\x05")};
	assert_memory_equal(plan_of(bed_task("t1"), -1)->links[0].mac, attachment->mac.data, 6);
	attachment->mac.len = 5;
	assert_memory_equal(plan_of(bed_task("t2"), -1)->links[0].mac, "\x02\x42\x0a", 3);
	assert_int_equal(plan_of(bed_task("t2"), -1)->links[0].gateway.s_addr, 0);
}

static void addresses_that_are_none(void **state)
{
	static const char *const wrong[] = {"fd00::1/64", "10.0.1.3/33", "10.0.1",
					    "1000.1000.1000.10000/8"};
	char *addresses[] = {text(wrong[0]), text("10.0.1.3")};

	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", NULL);
	assert_int_equal(plan_of(bed_task("t0"), -1)->link_count, 0);
	bed.order.networks[0].n_addresses = 1;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		bed.order.addresses[0] = text(wrong[i]);
		assert_int_equal(plan_of(bed_task("t1"), -1)->link_count, 0);
		task_drop(task_find(&bed.worker, "t1"));
	}
	/* The first of IPv4 counts; without a size it is alone. */
	bed.order.networks[0].addresses = addresses;
	bed.order.networks[0].n_addresses = 2;
	const struct network_plan *plan = plan_of(bed_task("t2"), -1);
	assert_int_equal(plan->link_count, 1);
	assert_int_equal(plan->links[0].prefix, 32);
	assert_int_equal(plan->links[0].gateway.s_addr, 0); /* of another subnet */
	bed.order.addresses[0] = text("10.0.1.3/32");
	bed.order.networks[0].addresses = bed.order.addresses;
	bed.order.networks[0].n_addresses = 1;
	assert_int_equal(plan_of(bed_task("t3"), -1)->link_count, 1);
}

static void more_links_than_a_task_may_have(void **state)
{
	Fl__NetworkAttachment *many[NETWORK_LINKS_MAX + 1];

	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	for (size_t i = 0; i <= NETWORK_LINKS_MAX; i++)
		many[i] = &bed.order.networks[0];
	bed.order.task.networks_attachments = many;
	bed.order.task.n_networks_attachments = NETWORK_LINKS_MAX + 1;
	assert_int_equal(plan_of(bed_task("t1"), -1)->link_count, NETWORK_LINKS_MAX);
}

/* A network may have grown by a second subnet: the gateway is its own subnet's, and it reaches both. */
static void several_subnets(void **state)
{
	Fl__Network network = FL__NETWORK__INIT;
	Fl__IPAMOptions ipam = FL__IPAMOPTIONS__INIT;
	Fl__IPAMConfig configs[3], *list[] = {&configs[0], &configs[1], &configs[2]};
	static const char *const subnets[] = {"10.0.1.0/24", "10.0.2.0/24", "bad"};
	static const char *const gateways[] = {"10.0.1.1", "10.0.2.1", NULL};
	const struct network_link *link;

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		fl__ipamconfig__init(&configs[i]);
		configs[i].subnet = text(subnets[i]);
		configs[i].gateway = text(gateways[i]);
	}
	ipam.configs = list;
	ipam.n_configs = 3;
	network.id = text("back");
	network.vni = 7;
	network.has_vni = true;
	network.ipam_options = &ipam;
	assert_int_equal(message_files_put(&bed.worker.networks, &network.base), 0);
	bed_attach("back", "10.0.2.3/24");
	link = &plan_of(bed_task("t1"), -1)->links[0];
	assert_int_equal(link->gateway.s_addr, ADDRESS(10, 0, 2, 1));
	assert_int_equal(link->subnet_count, 2);
	assert_int_equal(link->subnets[0].address.s_addr, ADDRESS(10, 0, 2, 3));
	assert_int_equal(link->subnets[1].address.s_addr, ADDRESS(10, 0, 1, 0));
	assert_int_equal(link->subnets[1].prefix, 24);
	assert_string_equal(link->name, "");
}

/* What the way between nodes carries, the tunnel's 50 bytes included. */
static void an_mtu_that_its_user_gave(void **state)
{
	static const struct {
		const char *key, *value;
		uint32_t mtu;
	} cases[] = {{"com.docker.network.driver.mtu", "1400", 1350},
		     {"com.docker.network.driver.mtu", "1499", 1449},
		     {"com.docker.network.driver.mtu", "9000", 1450},
		     {"com.docker.network.driver.mtu", "68", 68}, /* RFC 791 */
		     {"com.docker.network.driver.mtu", "118", 68},
		     {"com.docker.network.driver.mtu", "119", 69},
		     {"com.docker.network.driver.mtu", "67", 1450},
		     {"com.docker.network.driver.mtu", "many", 1450},
		     {"com.docker.network.driver.mtu", NULL, 1450},
		     {"mtu", "1400", 1450}};
	Fl__Network network = FL__NETWORK__INIT;
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;
	Fl__KeyValue option = FL__KEY_VALUE__INIT, *options[] = {&option};

	(void)state;
	network.id = text("back");
	network.spec = &spec;
	spec.driver_configuration = &driver;
	driver.options = options;
	driver.n_options = 1;
	bed_attach("back", "10.0.1.3/24");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		option.key = text(cases[i].key);
		option.value = text(cases[i].value);
		assert_int_equal(message_files_put(&bed.worker.networks, &network.base), 0);
		assert_int_equal(plan_of(bed_task("t1"), -1)->links[0].mtu, cases[i].mtu);
		task_drop(task_find(&bed.worker, "t1"));
	}
}

static void note_link(void *context, const Fl__Network *network, const struct network_link *link)
{
	(void)context;
	bed_note("%s .%u", network ? network->id : "here", ntohl(link->address.s_addr) & 0xff);
}

static void what_others_are_told_of_its_links(void **state)
{
	(void)state;
	bed_network("ing", "ingress", 0, "10.0.0.0/24", "10.0.0.1");
	bed_attach("unknown", "10.0.9.3/24");
	bed_attach("ing", "10.0.0.5/24");
	bed_attach(LOCAL_NETWORK, "172.17.0.9/16");
	bed_task("t1");
	worker_each_link(&bed.worker, "t1", note_link, NULL);
	worker_each_link(&bed.worker, "t2", note_link, NULL);
	bed_asked("ing .5; here .9");
	assert_int_equal(plan_of(bed.worker.first, 0)->links[1].gateway.s_addr,
			 ADDRESS(172, 17, 0, 1));
}

/* -- all of it ---------------------------------------------------------------------------------- */
static char made[1024];

static void note_made(const struct container_options *options)
{
	snprintf(made, sizeof(made), "%s%s %s %s node=%s",
		 options->netns + (strstr(options->netns, "/netns/") ? strlen(bed.folder) : 0),
		 options->on_host ? " host" : "", options->hostname,
		 options->address ? options->address : "-",
		 options->hosts[0] ? options->hosts[0] : "-");
	snprintf(made + strlen(made), sizeof(made) - strlen(made), " dns=%s,%s",
		 options->nameservers[0], options->name_server ? options->name_server : "-");
}

static void its_name_stands_for_an_address_that_peers_reach(void **state)
{
	(void)state;
	bed.made = note_made;
	bed_network("ing", "ingress", 4096, "10.0.0.0/24", "10.0.0.1");
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("ing", "10.0.0.5/24");
	bed_task("t1");
	bed_run();
	assert_non_null(strstr(made, " 10.0.0.5 ")); /* it has no other */
	bed_attach("back", "10.0.1.3/24");
	bed_task("t2");
	bed_run();
	assert_non_null(strstr(made, " 10.0.1.3 "));
}

static void its_container(void **state)
{
	char *hosts[] = {text("host-gateway gw")};

	(void)state;
	bed.made = note_made;
	bed.order.container.hostname = text("web-{{.Node.ID}}");
	bed.order.container.hosts = hosts;
	bed.order.container.n_hosts = 1;
	bed.worker.address.s_addr = ADDRESS(192, 0, 2, 7);
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	bed_task("t1");
	bed_run();
	assert_string_equal(
	    made, "/netns/t1 web-n1 10.0.1.3 node=192.0.2.7 gw dns=192.0.2.53,127.0.0.11");
	assert_string_equal(bed.worker.first->status.hostname, "web-n1"); /* nobody else knows */
	assert_int_equal(strlen(bed.worker.first->status.container_id), 64);
	assert_true(bed_has(
	    "names; create t1; network t1 1; names for t1 net-back=4097; allow"));
}

static void on_the_nodes_own_network(void **state)
{
	(void)state;
	bed.made = note_made;
	bed_network("host", "host", 0, NULL, NULL);
	bed_attach("host", NULL);
	bed_task("t1");
	bed_run();
	assert_string_equal(made, "/proc/self/ns/net host host1 - node=- dns=127.0.0.53,-");
	assert_string_equal(bed.worker.first->status.hostname, "");
	assert_false(bed_has("network t1"));
	assert_true(bed_has("t1 is RUNNING"));
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	bed_task("t2");
	bed_run();
	assert_true(bed_has(
	    "t2 is REJECTED: container cannot be disconnected from host network or connected "
	    "to host network"));
}

static void on_no_network(void **state)
{
	(void)state;
	bed_network("none", "null", 0, NULL, NULL);
	bed_attach("none", NULL);
	bed_task("t1");
	bed_run();
	assert_true(bed_has("create t1; network t1 0; allow 0; t1 is READY"));
}

/* Whatever it was, nothing of it stays, and the leader hears why. */
static void what_may_fail(void **state)
{
	static const struct {
		const char *note, *why;
		int rc;
	} cases[] = {
	    {"create", "cannot make its container: No space left on device", -ENOSPC},
	    {"later create", "container: No space left on device", -ENOSPC},
	    {"network t", "Operation not permitted", -EPERM},
	    {"allow", "cannot open its network to others: Device or resource busy", -EBUSY},
	    {"names for", "Too many open files", -EMFILE},
	    {"names", "Too many open files", -EMFILE},
	    {"random", "no random bytes: Interrupted system call", -EINTR},
	};
	char id[] = "t0", why[256];

	(void)state;
	bed_network("back", "overlay", 4097, "10.0.1.0/24", "10.0.1.1");
	bed_attach("back", "10.0.1.3/24");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		id[1]++;
		bed.worker.dns = NULL;
		bed_fail(cases[i].note, cases[i].rc);
		bed_task(id);
		bed_run();
		bed_fail(cases[i].note, 0);
		snprintf(why, sizeof(why), "%s is REJECTED: %s", id, cases[i].why);
		assert_true(bed_has(why));
		assert_false(bed_has("READY"));
		assert_string_equal(task_find(&bed.worker, id)->status.container_id, "");
		assert_null(task_find(&bed.worker, id)->preparation);
		assert_false(task_find(&bed.worker, id)->belongings);
		bed_forget();
	}
	/* Without the table of rules it is told what all may do when that is made. */
	bed_fail("allow", -ENOENT);
	bed_task("u1");
	bed_run();
	assert_true(bed_has("u1 is RUNNING"));
}

static void orders_that_make_no_sense(void **state)
{
	Fl__SecretReference secret = FL__SECRET_REFERENCE__INIT, *secrets[] = {&secret};

	(void)state;
	bed.order.container.has_isolation = true;
	bed.order.container.isolation = FL__CONTAINER_SPEC__ISOLATION__HYPERV;
	bed_task("t1");
	bed_run();
	assert_true(bed_has("t1 is REJECTED: Isolation is not supported"));
	bed.order.container.isolation = FL__CONTAINER_SPEC__ISOLATION__DEFAULT;
	secret.secret_id = secret.secret_name = text("password");
	bed.order.container.secrets = secrets;
	bed.order.container.n_secrets = 1;
	bed_task("t3");
	bed_run();
	assert_true(bed_has("t3 is REJECTED: secret reference password not found"));
	assert_false(bed_has("create t3"));
	bed.order.spec.container_spec = NULL;
	strcpy(bed_task("t2")->image, "app");
	bed_run();
	assert_true(bed_has("t2 is REJECTED: the task has no container to run"));
}

/* Its container ends, and its user starts it again: with a new network, by the same address. */
static void run_again(void **state)
{
	struct task *task = bed_own("c1");

	(void)state;
	bed_run();
	bed_asked("create c1; network c1 1; allow 3; done 0");
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	bed_asked("start c1; done 0");
	bed_exit(task->container, 0);
	bed_asked("forbid 3; no network c1");
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	bed_asked("renew c1; network c1 1; allow 3; start c1; done 0");
	assert_int_equal(task->order->n_networks_attachments, 1);
	/* If that fails, it stays as it was. */
	bed_exit(task->container, 0);
	bed_forget();
	bed_fail("later renew", -EIO);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("done EIO: container: Input/output error"));
	bed_fail("later renew", 0);
	bed_fail("renew", -EMFILE);
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("done EMFILE: its container cannot run again: Too many open files"));
	bed_fail("renew", 0);
	bed_forget();
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	assert_true(bed_has("start c1; done 0"));
}

/* The daemon was started anew since: its network is gone, and its container has never run. */
static void made_but_never_run(void **state)
{
	struct task *task = bed_own("c1");

	(void)state;
	bed_run();
	bed_forget();
	task->belongings = false;
	assert_int_equal(worker_standalone_start(&bed.worker, task->container, bed_done, NULL), 0);
	bed_run();
	bed_asked("renew c1; network c1 1; allow 3; start c1; done 0");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(links_of_its_networks),
	    BED_TEST(a_mac_that_was_given),
	    BED_TEST(addresses_that_are_none),
	    BED_TEST(more_links_than_a_task_may_have),
	    BED_TEST(several_subnets),
	    BED_TEST(an_mtu_that_its_user_gave),
	    BED_TEST(what_others_are_told_of_its_links),
	    BED_TEST(its_container),
	    BED_TEST(its_name_stands_for_an_address_that_peers_reach),
	    BED_TEST(on_the_nodes_own_network),
	    BED_TEST(on_no_network),
	    BED_TEST(what_may_fail),
	    BED_TEST(orders_that_make_no_sense),
	    BED_TEST(run_again),
	    BED_TEST(made_but_never_run),
	};

	return cmocka_run_group_tests_name("prepare", tests, NULL, NULL);
}
