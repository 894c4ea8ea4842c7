/* SPDX-License-Identifier: BSD-2-Clause */
/* From a task to a container's options. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/worker/options/options.h"

static Fl__KeyValue label = {.key = (char *)"com.acme.team", .value = (char *)"blue"};
static Fl__KeyValue *labels[] = {&label};

/* web.2 of a service with a label, with nothing in its spec. */
struct fixture {
	Fl__Task task;
	Fl__TaskSpec spec;
	Fl__ContainerSpec container;
	struct task_options_input input;
	struct text_pool texts;
	struct container_options options;
	struct error error;
};

static int set_up(void **state)
{
	static struct fixture at;

	at = (struct fixture){0};
	label.base.descriptor = &fl__key_value__descriptor;
	fl__task__init(&at.task);
	fl__task_spec__init(&at.spec);
	fl__container_spec__init(&at.container);
	at.task.id = (char *)"t1";
	at.task.slot = 2;
	at.task.service_id = (char *)"s1";
	at.task.service_name = (char *)"web";
	at.task.service_labels = labels;
	at.task.n_service_labels = 1;
	at.task.spec = &at.spec;
	at.spec.container_spec = &at.container;
	at.input =
	    (struct task_options_input){.context = {&at.task, "n1", "host1", "x86_64", NULL, false},
					.container_id = "0123456789abcdef",
					.image = "web:1"};
	*state = &at;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *at = *state;

	text_pool_release(&at->texts);
	return 0;
}

static int make(struct fixture *at)
{
	return task_options_make(&at->input, &at->texts, &at->options, &at->error);
}

static bool has(const char *const *list, const char *text)
{
	for (; list && *list; list++) {
		if (!strcmp(*list, text))
			return true;
	}
	return false;
}

static void test_defaults(void **state)
{
	struct fixture *at = *state;

	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.name, "web.2.t1");
	assert_string_equal(at->options.hostname, "0123456789ab");
	assert_null(at->options.entrypoint); /* the image's */
	assert_null(at->options.args);
	assert_int_equal(at->options.stop_grace_ns, -1);
	assert_true(has(at->options.labels, "com.docker.swarm.node.id=n1"));
	assert_true(has(at->options.labels, "com.docker.swarm.service.id=s1"));
	assert_true(has(at->options.labels, "com.docker.swarm.service.name=web"));
	assert_true(has(at->options.labels, "com.docker.swarm.task="));
	assert_true(has(at->options.labels, "com.docker.swarm.task.id=t1"));
	assert_true(has(at->options.labels, "com.docker.swarm.task.name=web.2.t1"));
	at->input.on_host = true;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.hostname, "host1");
}

/* -1 is "no bound" of the one, and "the machine's" of the other. */
static void test_swap(void **state)
{
	Fl__ResourceRequirements resources = FL__RESOURCE_REQUIREMENTS__INIT;
	struct fixture *at = *state;

	at->task.spec->resources = &resources;
	assert_int_equal(make(at), 0);
	assert_false(at->options.has_swap);
	assert_false(at->options.has_swappiness);
	resources.has_swap_bytes = resources.has_memory_swappiness = true;
	resources.swap_bytes = resources.memory_swappiness = -1;
	assert_int_equal(make(at), 0);
	assert_true(at->options.has_swap);
	assert_int_equal(at->options.swap_bytes, -1);
	assert_false(at->options.has_swappiness);
	resources.memory_swappiness = 0;
	assert_int_equal(make(at), 0);
	assert_true(at->options.has_swappiness);
	assert_int_equal(at->options.swappiness, 0);
	at->task.spec->resources = NULL;
}

/* As dockerd has them. */
static void test_generic_resources(void **state)
{
	Fl__NamedGenericResource first = FL__NAMED_GENERIC_RESOURCE__INIT, second = first;
	Fl__DiscreteGenericResource amount = FL__DISCRETE_GENERIC_RESOURCE__INIT;
	Fl__GenericResource items[3], *list[] = {&items[0], &items[1], &items[2]};
	struct fixture *at = *state;

	first.kind = second.kind = (char *)"gpu";
	first.value = (char *)"ID1";
	second.value = (char *)"ID2";
	amount.kind = (char *)"ssd";
	amount.value = 3;
	for (size_t i = 0; i < 3; i++)
		fl__generic_resource__init(&items[i]);
	items[0].named_resource_spec = &first;
	items[1].discrete_resource_spec = &amount;
	items[2].named_resource_spec = &second;
	at->task.generic_resources = list;
	at->task.n_generic_resources = 3;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.env[0], "DOCKER_RESOURCE_GPU=ID1,ID2");
	assert_string_equal(at->options.env[1], "DOCKER_RESOURCE_SSD=3");
	assert_null(at->options.env[2]);
}

static void test_log_driver(void **state)
{
	Fl__KeyValue size = FL__KEY_VALUE__INIT, files = FL__KEY_VALUE__INIT;
	Fl__KeyValue *options[] = {&size, &files};
	Fl__Driver driver = FL__DRIVER__INIT;
	struct fixture *at = *state;

	size.key = (char *)"max-size";
	size.value = (char *)"10m";
	files.key = (char *)"max-file";
	files.value = (char *)"3";
	driver.options = options;
	driver.n_options = 2;
	at->task.log_driver = &driver;
	assert_int_equal(make(at), 0);
	assert_int_equal(at->options.log_size_bytes_max, 10 << 20);
	assert_int_equal(at->options.log_files_max, 3);
	size.value = (char *)"ten";
	assert_int_equal(make(at), -EINVAL);
	size.key = (char *)"compress";
	driver.name = (char *)"local";
	driver.n_options = 1;
	assert_int_equal(make(at), 0);
	assert_int_equal(at->options.log_size_bytes_max, 20 << 20); /* as docker's manual has it */
	assert_int_equal(at->options.log_files_max, 5);
	size.key = (char *)"tag";
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.log.tag, "ten");
	size.key = (char *)"colour";
	assert_int_equal(make(at), -EINVAL);
	driver.n_options = 0;
	driver.name = (char *)"none";
	assert_int_equal(make(at), 0);
	assert_true(at->options.no_log);
	driver.name = (char *)"splunk";
	assert_int_equal(make(at), -EINVAL);
	assert_non_null(strstr(at->error.message, "no log driver named 'splunk' is registered"));
	driver.name = (char *)"syslog";
	assert_int_equal(make(at), 0);
	assert_int_equal(at->options.log_files_max, 5); /* what `docker logs` reads */
	driver.n_options = 1;
	size.key = (char *)"syslog-address";
	size.value = (char *)"udp://192.0.2.1:514";
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.log.address, size.value);
	size.value = (char *)"udp://";
	assert_int_equal(make(at), -EINVAL);
	size.key = (char *)"syslog-tls-ca-cert"; /* Docker knows it */
	assert_int_equal(make(at), -EINVAL);
	assert_non_null(strstr(at->error.message, "syslog-tls-ca-cert: syslog by TLS is not"));
	size.key = (char *)"max-size";
	assert_int_equal(make(at), -EINVAL);
	assert_string_equal(at->error.message, "unknown log opt 'max-size' for syslog log driver");
	size.key = (char *)"cache-disabled";
	size.value = (char *)"true";
	assert_int_equal(make(at), 0);
	assert_true(at->options.no_log);
}

static void test_mounts(void **state)
{
	const struct container_mount file = {
	    .type = MOUNT_BIND, .source = "/m/0", .target = "/run/secrets/s", .read_only = true};
	Fl__KeyValue option = FL__KEY_VALUE__INIT, *list[] = {&option};
	Fl__VolumeOptions volume = FL__VOLUME_OPTIONS__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;
	Fl__TmpfsOptions tmpfs = FL__TMPFS_OPTIONS__INIT;
	Fl__Mount one = FL__MOUNT__INIT, two = FL__MOUNT__INIT;
	Fl__Mount *mounts[] = {&one, &two};
	struct fixture *at = *state;

	one.type = FL__MOUNT__TYPE__VOLUME;
	one.source = (char *)"data-{{.Task.Slot}}";
	one.target = (char *)"/data";
	one.volume_options = &volume;
	option.key = (char *)"type";
	option.value = (char *)"nfs";
	volume.labels = labels;
	volume.driver_config = &driver;
	driver.options = list;
	volume.n_labels = driver.n_options = 1;
	two.type = FL__MOUNT__TYPE__TMPFS;
	two.target = (char *)"/cache";
	two.tmpfs_options = &tmpfs;
	tmpfs.size_bytes = 4096;
	at->container.mounts = mounts;
	at->container.n_mounts = 2;
	at->input.files = &file;
	at->input.file_count = 1;
	assert_int_equal(make(at), 0);
	assert_int_equal(at->options.mount_count, 3);
	assert_string_equal(at->options.mounts[0].source, "data-2");
	assert_string_equal(at->options.mounts[0].volume_labels[0], "com.acme.team=blue");
	assert_string_equal(at->options.mounts[0].volume_options[0], "type=nfs");
	assert_int_equal(at->options.mounts[1].tmpfs_size_bytes, 4096);
	assert_string_equal(at->options.mounts[2].target, "/run/secrets/s");
	two.type = FL__MOUNT__TYPE__NPIPE;
	assert_int_equal(make(at), -EINVAL);
}

static void test_privileges(void **state)
{
	char *groups[] = {(char *)"audio", (char *)"7"};
	Fl__Privileges privileges = FL__PRIVILEGES__INIT;
	Fl__SeccompOpts seccomp = FL__SECCOMP_OPTS__INIT;
	Fl__AppArmorOpts apparmor = FL__APP_ARMOR_OPTS__INIT;
	struct fixture *at = *state;

	assert_int_equal(make(at), 0);
	assert_null(at->options.seccomp);
	assert_null(at->options.groups);
	at->container.groups = groups;
	at->container.n_groups = 2;
	at->container.open_stdin = true;
	at->container.privileges = &privileges;
	privileges.no_new_privileges = true;
	privileges.seccomp = &seccomp;
	seccomp.mode = FL__SECCOMP_OPTS__MODE__CUSTOM;
	seccomp.profile = (ProtobufCBinaryData){2, (uint8_t *)(char[]){'{', '}', 'x'}};
	assert_int_equal(make(at), 0);
	assert_true(has(at->options.groups, "audio") && has(at->options.groups, "7"));
	assert_true(at->options.open_stdin && at->options.no_new_privileges);
	assert_string_equal(at->options.seccomp, "{}");
	seccomp.mode = FL__SECCOMP_OPTS__MODE__UNCONFINED;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.seccomp, "unconfined");
	assert_false(at->options.no_apparmor);
	privileges.app_armor = &apparmor;
	assert_int_equal(make(at), 0);
	assert_false(at->options.no_apparmor);
	apparmor.mode = FL__APP_ARMOR_OPTS__MODE__DISABLED;
	assert_int_equal(make(at), 0);
	assert_true(at->options.no_apparmor);
}

static void test_what_is_not_there_is_refused(void **state)
{
	struct fixture *at = *state;

	at->container.isolation = FL__CONTAINER_SPEC__ISOLATION__HYPERV;
	assert_int_equal(make(at), -EINVAL);
	assert_string_equal(at->error.message, "Isolation is not supported: it is for containers of Windows");
}

static void test_hosts(void **state)
{
	static char *hosts[] = {(char *)"host-gateway host.docker.internal gw",
				(char *)"1.2.3.4 host-gateway", (char *)"host-gateways x"};
	struct fixture *at = *state;

	at->container.hosts = hosts;
	at->container.n_hosts = 3;
	assert_int_equal(make(at), -EINVAL);
	assert_non_null(strstr(at->error.message, "host-gateway"));
	at->input.node_address = "10.1.0.1";
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.hosts[0], "10.1.0.1 host.docker.internal gw");
	assert_string_equal(at->options.hosts[1], hosts[1]);
	assert_string_equal(at->options.hosts[2], hosts[2]);
	assert_null(at->options.hosts[3]);
}

/* docker run: what is said is meant, braces and all, and no service's labels are there. */
static void test_own_container(void **state)
{
	static char *env[] = {(char *)"A={{.Node.ID}}"}, *none[] = {(char *)""};
	struct fixture *at = *state;
	Fl__OwnContainer own;

	fl__own_container__init(&own);
	own.shm_size = 1 << 20;
	at->task.own = &own;
	at->task.name = (char *)"solo";
	at->container.env = env;
	at->container.command = none;
	at->container.n_env = at->container.n_command = 1;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.name, "solo");
	assert_string_equal(at->options.env[0], env[0]);
	assert_null(at->options.labels[0]);
	assert_non_null(at->options.entrypoint);
	assert_null(at->options.entrypoint[0]);
	assert_int_equal(at->options.shm_size_bytes, 1 << 20);
}

static void test_what_is_said_is_passed_on(void **state)
{
	static char *words[] = {(char *)"a", (char *)"b"};
	struct fixture *at = *state;
	Fl__HealthConfig health = FL__HEALTH_CONFIG__INIT;
	Fl__ResourceRequirements resources = FL__RESOURCE_REQUIREMENTS__INIT;
	Fl__Limit limits = FL__LIMIT__INIT;
	Fl__Ulimit ulimit = FL__ULIMIT__INIT, *ulimits[] = {&ulimit};

	at->container.command = at->container.args = words;
	at->container.capability_add = at->container.capability_drop = words;
	at->container.n_command = at->container.n_capability_add = 2;
	at->container.n_args = at->container.n_capability_drop = 1;
	at->container.sysctls = labels;
	at->container.n_sysctls = 1;
	at->container.user = at->container.stop_signal = (char *)"";
	at->container.dir = (char *)"/srv";
	at->container.has_stop_grace_period = at->container.has_init = true;
	at->container.healthcheck = &health;
	health.test = words;
	health.n_test = 1;
	health.interval = 1;
	health.timeout = 2;
	health.start_period = 3;
	health.start_interval = 4;
	health.retries = -1;
	ulimit.name = (char *)"nofile";
	ulimit.soft = 5;
	ulimit.hard = 6;
	at->container.ulimits = ulimits;
	at->container.n_ulimits = 1;
	limits.nano_cpus = 7;
	limits.memory_bytes = 8;
	limits.pids = 9;
	resources.limits = &limits;
	at->spec.resources = &resources;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.entrypoint[1], "b");
	assert_null(at->options.entrypoint[2]);
	assert_string_equal(at->options.args[0], "a");
	assert_null(at->options.args[1]);
	assert_string_equal(at->options.capability_add[1], "b");
	assert_null(at->options.capability_drop[1]);
	assert_string_equal(at->options.sysctls[0], "com.acme.team=blue");
	assert_null(at->options.user);
	assert_null(at->options.stop_signal);
	assert_string_equal(at->options.workdir, "/srv");
	assert_int_equal(at->options.stop_grace_ns, 0); /* at once */
	assert_true(at->options.no_init);
	assert_string_equal(at->options.health.test[0], "a");
	assert_int_equal(at->options.health.interval_ns, 1);
	assert_int_equal(at->options.health.timeout_ns, 2);
	assert_int_equal(at->options.health.start_period_ns, 3);
	assert_int_equal(at->options.health.start_interval_ns, 4);
	assert_int_equal(at->options.health.retries, 0);
	assert_string_equal(at->options.ulimits[0].name, "nofile");
	assert_int_equal(at->options.ulimits[0].soft, 5);
	assert_int_equal(at->options.ulimits[0].hard, 6);
	assert_int_equal(at->options.ulimit_count, 1);
	assert_int_equal(at->options.cpu_nano, 7);
	assert_int_equal(at->options.memory_bytes, 8);
	assert_int_equal(at->options.pids_max, 9);
	at->container.init = true;
	health.retries = 3;
	assert_int_equal(make(at), 0);
	assert_true(at->options.init && !at->options.no_init);
	assert_int_equal(at->options.health.retries, 3);
}

static void test_names(void **state)
{
	static char *words[] = {(char *)"a", (char *)"b"}, *none[] = {(char *)".", (char *)"b"};
	static const char *const nodes[] = {"node", NULL};
	Fl__DNSConfig dns = FL__DNSCONFIG__INIT;
	struct fixture *at = *state;

	at->input.resolver = (struct resolver){nodes, nodes, nodes, false, NULL};
	at->container.dns_config = &dns;
	assert_int_equal(make(at), 0);
	assert_null(at->options.dns);
	assert_string_equal(at->options.nameservers[0], "node");
	assert_string_equal(at->options.dns_search[0], "node");
	assert_string_equal(at->options.dns_options[0], "node");
	dns.nameservers = dns.search = dns.options = words;
	dns.n_nameservers = dns.n_search = dns.n_options = 2;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.dns[1], "b");
	assert_string_equal(at->options.dns_search[1], "b");
	assert_string_equal(at->options.dns_options[1], "b");
	dns.search = none; /* docker's word for none */
	dns.n_search = 1;
	assert_int_equal(make(at), 0);
	assert_true(!at->options.dns_search || !at->options.dns_search[0]);
	dns.n_search = 2;
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.dns_search[1], "b");
}

/* Whichever part it is. */
static void test_templates_that_are_none(void **state)
{
	static char *wrong[] = {(char *)"A={{.X}}"};
	struct fixture *at = *state;

	at->container.hostname = wrong[0];
	assert_int_equal(make(at), -EINVAL);
	at->container.hostname = (char *)"{{.Node.ID}}";
	assert_int_equal(make(at), 0);
	assert_string_equal(at->options.hostname, "n1");
	at->container.env = wrong;
	at->container.n_env = 1;
	assert_int_equal(make(at), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_defaults, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_swap, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_generic_resources, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_log_driver, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_mounts, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_privileges, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_hosts, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_own_container, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_what_is_not_there_is_refused, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_what_is_said_is_passed_on, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_names, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_templates_that_are_none, set_up, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
