/* SPDX-License-Identifier: BSD-2-Clause */
/* What `docker run` sends, as a task of the node's own. The bodies are as clients send them,
 * cut to what matters. */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "control/base/json_auto.h"
#include "agent/engine/container/create_order.h"
#include "agent/engine/container/create_support.h"

struct fixture {
	struct json_map *map;
	json_t *body, *image, *warnings;
	Fl__Task *task;
	const Fl__ContainerSpec *container;
	struct error error;
};

static int set_up(void **state)
{
	static struct fixture at;

	at = (struct fixture){.map = json_map_new()};
	at.image = json_loads("{\"ExposedPorts\": {\"80/tcp\": {}}}", 0, NULL);
	*state = &at;
	return 0;
}

static void forget(struct fixture *at)
{
	if (at->task)
		fl__task__free_unpacked(at->task, NULL);
	json_decref(at->body);
	json_decref(at->warnings);
	at->task = NULL;
	at->body = at->warnings = NULL;
}

static int tear_down(void **state)
{
	struct fixture *at = *state;

	forget(at);
	json_decref(at->image);
	json_map_free(at->map);
	return 0;
}

/* With ' for ". */
static int read_body(struct fixture *at, const char *text)
{
	char json[4096];
	struct create_input input = {.id = "0123456789abcdef", .name = "solo", .image = at->image};
	int rc;

	forget(at);
	assert_true(strlen(text) < sizeof(json));
	strcpy(json, text);
	for (char *quote; (quote = strchr(json, '\''));)
		*quote = '"';
	input.body = at->body = json_loads(json, 0, NULL);
	assert_non_null(at->body);
	rc = create_order(at->map, &input, &at->task, &at->warnings, &at->error);
	at->container = rc ? NULL : at->task->spec->container_spec;
	return rc;
}

static void refused(struct fixture *at, const char *text, const char *words)
{
	assert_int_equal(read_body(at, text), -EINVAL);
	assert_non_null(strstr(at->error.message, words));
}

static void test_config(void **state)
{
	struct fixture *at = *state;

	assert_int_equal(
	    read_body(
		at,
		"{'Hostname': 'h', 'User': 'www', 'Tty': true, 'Env': ['A=1', 'B={{.Node.ID}}'], "
		"'Cmd': "
		"['echo', 'hello'], 'Image': 'web:1', 'WorkingDir': '/srv', 'Entrypoint': ['sh'], "
		"'Labels': {'a': 'b'}, 'StopSignal': 'SIGINT', 'StopTimeout': 3, 'Healthcheck': "
		"{'Test': "
		"['CMD', 'true'], 'Interval': 1000000000}}"),
	    0);
	assert_string_equal(at->task->id, "0123456789abcdef");
	assert_string_equal(at->task->name, "solo");
	assert_string_equal(at->container->image, "web:1");
	assert_string_equal(at->container->command[0], "sh");
	assert_string_equal(at->container->args[1], "hello");
	assert_string_equal(at->container->env[1], "B={{.Node.ID}}");
	assert_string_equal(at->container->dir, "/srv");
	assert_string_equal(at->container->labels[0]->value, "b");
	assert_string_equal(at->container->healthcheck->test[1], "true");
	assert_int_equal(at->container->healthcheck->interval, 1000000000);
	assert_int_equal(at->container->stop_grace_period, 3000000000);
	assert_true(at->container->tty);
	assert_int_equal(at->task->n_networks_attachments, 0);
}

static void test_host_config(void **state)
{
	struct fixture *at = *state;
	const Fl__ResourceRequirements *resources;

	assert_int_equal(
	    read_body(at, "{'Image': 'web:1', 'HostConfig': {'ExtraHosts': ['db:10.0.0.1', "
			  "'six:fd00::1'], 'CapAdd': "
			  "['NET_ADMIN'], 'Memory': 67108864, 'MemorySwap': 100663296, "
			  "'MemorySwappiness': -1, "
			  "'CpuQuota': 50000, 'PidsLimit': 100, 'ShmSize': 1048576, 'Dns': "
			  "['10.0.0.2'], 'Init': true, 'Privileged': true, "
			  "'LogConfig': {'Type': '', 'Config': {'max-size': '1m'}}, 'SecurityOpt': "
			  "['no-new-privileges', 'seccomp=unconfined'], 'NetworkMode': 'host', "
			  "'RestartPolicy': "
			  "{'Name': 'on-failure', 'MaximumRetryCount': 3}}}"),
	    0);
	resources = at->task->spec->resources;
	assert_string_equal(at->container->hosts[0], "10.0.0.1 db");
	assert_string_equal(at->container->hosts[1], "fd00::1 six");
	assert_string_equal(at->container->capability_add[0], "NET_ADMIN");
	assert_int_equal(resources->limits->memory_bytes, 67108864);
	assert_int_equal(resources->limits->nano_cpus, 500000000);
	assert_int_equal(resources->limits->pids, 100);
	assert_int_equal(resources->swap_bytes, 33554432);
	assert_false(resources->has_memory_swappiness);
	assert_true(at->container->init);
	assert_string_equal(at->container->dns_config->nameservers[0], "10.0.0.2");
	assert_string_equal(at->task->log_driver->name, "json-file");
	assert_string_equal(at->task->log_driver->options[0]->value, "1m");
	assert_true(at->container->privileges->no_new_privileges);
	assert_int_equal(at->container->privileges->seccomp->mode,
			 FL__SECCOMP_OPTS__MODE__UNCONFINED);
	assert_string_equal(at->task->networks_attachments[0]->network->driver_state->name, "host");
	assert_string_equal(at->task->own->restart, "on-failure");
	assert_int_equal(at->task->own->restarts_max, 3);
	assert_int_equal(at->task->own->shm_size, 1048576);
	assert_true(at->task->own->privileged);
	assert_non_null(strstr(at->task->own->shown, "\"NetworkMode\":\"host\""));
}

static void test_mounts(void **state)
{
	struct fixture *at = *state;
	Fl__Mount *const *mounts;

	assert_int_equal(
	    read_body(
		at, "{'Image': 'web:1', 'Volumes': {'/own': {}, '/a': {}}, 'HostConfig': {'Binds': "
		    "['/host/a:/a:ro,rslave', 'data:/b:nocopy'], 'Tmpfs': {'/t': "
		    "'size=1m,mode=700'}, 'Mounts': "
		    "[{'Type': 'volume', 'Source': 'v', 'Target': '/v'}]}}"),
	    0);
	assert_int_equal(at->container->n_mounts, 5);
	mounts = at->container->mounts;
	assert_string_equal(mounts[0]->source, "v");
	assert_int_equal(mounts[1]->type, FL__MOUNT__TYPE__BIND);
	assert_string_equal(mounts[1]->source, "/host/a");
	assert_string_equal(mounts[1]->target, "/a");
	assert_true(mounts[1]->read_only);
	assert_true(mounts[1]->bind_options->create_mountpoint);
	assert_int_equal(mounts[1]->bind_options->propagation,
			 FL__BIND_OPTIONS__PROPAGATION__RSLAVE);
	assert_int_equal(mounts[2]->type, FL__MOUNT__TYPE__VOLUME);
	assert_true(mounts[2]->volume_options->no_copy);
	assert_int_equal(mounts[3]->tmpfs_options->size_bytes, 1 << 20);
	assert_int_equal(mounts[3]->tmpfs_options->mode, 0700);
	assert_string_equal(mounts[4]->target, "/own");
	assert_null(mounts[4]->source);
	refused(at, "{'Image': 'web:1', 'HostConfig': {'Binds': ['a:/a:odd']}}",
		"invalid mode: odd");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'Binds': ['/a:']}}",
		"invalid volume specification");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'Tmpfs': {'/t': 'uid=5'}}}", "option uid=5");
}

static void test_ports(void **state)
{
	struct fixture *at = *state;
	const Fl__PortConfig *port;

	assert_int_equal(
	    read_body(at, "{'Image': 'web:1', 'ExposedPorts': {'53/udp': {}}, 'HostConfig': "
			  "{'PublishAllPorts': true, 'PortBindings': {'80/tcp': [{'HostIp': '', "
			  "'HostPort': '8080'}]}}}"),
	    0);
	assert_int_equal(at->task->endpoint->n_ports, 2);
	port = at->task->endpoint->ports[0];
	assert_int_equal(port->target_port, 80);
	assert_int_equal(port->published_port, 8080);
	assert_int_equal(port->publish_mode, FL__PORT_CONFIG__PUBLISH_MODE__HOST);
	port = at->task->endpoint->ports[1];
	assert_int_equal(port->protocol, FL__PORT_CONFIG__PROTOCOL__UDP);
	assert_int_equal(port->target_port, 53);
	assert_int_equal(port->published_port, 0);
	assert_int_equal(
	    read_body(at,
		      "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'host', 'PortBindings': "
		      "{'80/tcp': [{'HostPort': '80'}]}}}"),
	    0);
	assert_int_equal(at->task->endpoint->n_ports, 0);
	assert_int_equal(json_array_size(at->warnings), 1);
	assert_int_equal(
	    read_body(at, "{'Image': 'web:1', 'HostConfig': {'PortBindings': {'80/tcp': "
			  "[{'HostIp': '127.0.0.1', 'HostPort': '80'}, {'HostIp': '0.0.0.0'}, "
			  "{'HostIp': '192.0.2.1', 'HostPort': '80'}]}}}"),
	    0);
	assert_int_equal(at->task->endpoint->n_ports, 3);
	assert_int_equal(at->task->own->n_port_addresses, 3);
	assert_int_equal(at->task->own->port_addresses[0], inet_addr("127.0.0.1"));
	assert_int_equal(at->task->own->port_addresses[1], 0);
	assert_int_equal(at->task->own->port_addresses[2], inet_addr("192.0.2.1"));
	assert_int_equal(
	    read_body(at, "{'Image': 'web:1', 'HostConfig': {'PortBindings': {'80/tcp': [{'HostIp': '2001:db8::1'}, {}, "
			  "{'HostIp': '::1', 'HostPort': '80'}, {'HostIp': '127.0.0.1', 'HostPort': '80'}]}}}"),
	    0);
	assert_int_equal(at->task->own->n_port_addresses6, 3);
	assert_memory_equal(at->task->own->port_addresses6[0].data, "\x20\x01\x0d\xb8", 4);
	assert_int_equal(at->task->own->port_addresses[0], inet_addr("127.0.0.1")); /* for an older release */
	assert_int_equal(at->task->own->port_addresses6[1].len, 0);
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'PortBindings': {'80/tcp': [{'HostPort': "
		"'90-80'}]}}}",
		"invalid host port \"90-80\" for 80/tcp");
}

/* Each option that is not done is named; what clients send with it and means nothing is passed over. */
static void test_what_is_not_done(void **state)
{
	struct fixture *at = *state;

	assert_int_equal(
	    read_body(at,
		      "{'Image': 'web:1', 'OnBuild': null, 'HostConfig': {'ConsoleSize': [0, 0], "
		      "'BlkioWeightDevice': [], 'CpuShares': 0, 'IpcMode': 'private', 'New': ''}, "
		      "'NetworkingConfig': {'EndpointsConfig': {'default': {'Aliases': null, "
		      "'GwPriority': 0}}}}"),
	    0);
	refused(at, "{'Image': 'web:1', 'HostConfig': {'CpuShares': 5}}",
		"--cpu-shares is not supported");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'Devices': [{'PathOnHost': '/dev/x'}]}}",
		"--device ");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'New': 'x'}}", "New is not supported");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'container:x'}}",
		"--network container:");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'MaskedPaths': []}}", "systempaths");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'RestartPolicy': {'Name': 'often'}}}",
		"'often'");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'AutoRemove': true, 'RestartPolicy': {'Name': "
		"'always'}}}",
		"AutoRemove");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'RestartPolicy': {'Name': 'always', "
		"'MaximumRetryCount': 3}}}",
		"maximum retry count");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'none', 'PortBindings': "
		"{'80/tcp': [{'HostPort': '8000'}]}}}",
		"publishes no port");
	refused(at, "{'Image': 'web:1', 'Labels': {'com.docker.swarm.task.id': 'x'}}",
		"com.docker.swarm.task.id");
	refused(at, "{'Image': 'web:1', 'Labels': {'fairlead.allow': '10.0.0.0/8'}}",
		"access.rules");
	refused(at, "{'Image': 'web:1', 'HostConfig': {'MemorySwap': 5}}", "Memoryswap");
	refused(at, "{'Image': 'web:1', 'Env': 'A=1'}", "cannot unmarshal");
}

static void test_networks(void **state)
{
	struct fixture *at = *state;

	read_body(at, "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'default'}}");
	assert_null(create_order_network(at->body));
	read_body(at, "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'none'}}");
	assert_null(create_order_network(at->body));
	assert_string_equal(at->task->networks_attachments[0]->network->driver_state->name, "null");
	read_body(at, "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}}");
	assert_string_equal(create_order_network(at->body), "app");
	assert_int_equal(
	    read_body(
		at, "{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		    "{'EndpointsConfig': {'app': {'Aliases': ['db'], 'IPAMConfig': {'IPv4Address': "
		    "'10.0.1.9'}}}}}"),
	    0);
	assert_string_equal(at->task->own->network, "app");
	assert_string_equal(at->task->own->aliases[0], "db");
	assert_string_equal(at->task->own->address, "10.0.1.9");
	assert_int_equal(at->task->n_networks_attachments, 0);
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'default'}, 'NetworkingConfig': "
		"{'EndpointsConfig': "
		"{'default': {'IPAMConfig': {'IPv4Address': '10.0.1.9'}}}}}",
		"user defined networks only");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		"{'EndpointsConfig': "
		"{'app': {}, 'back': {}}}}",
		"--network back");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		"{'EndpointsConfig': {'app': {'Links': ['db:db']}}}}",
		"--link is not supported");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		"{'EndpointsConfig': {'app': {'IPAMConfig': {'IPv6Address': 'fd00::9'}}}}}",
		"--ip6");
}

/* Of HostConfig, and what is said; NULL: it is done. */
static void test_limits_of_what_is_done(void **state)
{
	static const char one_port[] = "invalid host port",
			  no_port[] = "Invalid port specification";
	static const struct {
		const char *host, *words;
	} cases[] = {
	    {"'PortBindings': {'65535/tcp': [{'HostIp': '0.0.0.0', 'HostPort': '65535'}], '1/udp': "
	     "[{'HostPort': ''}], '2/tcp': []}",
	     NULL},
	    {"'PortBindings': {'0/tcp': [{}]}", no_port},
	    {"'PortBindings': {'65536/tcp': [{}]}", no_port},
	    {"'PortBindings': {'x': []}", no_port},
	    {"'PortBindings': {'80/tcp': [{'HostPort': '65536'}]}", one_port},
	    {"'PortBindings': {'80/tcp': [{'HostPort': '-1'}]}", one_port},
	    {"'PortBindings': {'80/tcp': [{'HostPort': '80-81'}]}", NULL},
	    {"'PortBindings': {'80/tcp': [{'HostPort': '81-80'}]}", one_port},
	    {"'PortBindings': {'80/tcp': [{'HostPort': '80-'}]}", one_port},
	    {"'PortBindings': {'80-81/tcp': []}", no_port},
	    {"'PortBindings': {'80/tcp': [{'HostPort': 8000}]}", "HostPort must be a string"},
	    {"'Memory': '512m'", "HostConfig.Memory must be an integer"},
	    {"'Binds': '/a:/a'", "HostConfig.Binds"},
	    {"'RestartPolicy': 'always'", "HostConfig.RestartPolicy"},
	    {"'Tmpfs': {'/t': 'size=50%'}", "invalid size=50%"},
	    {"'Tmpfs': {'/t': 'mode=789'}", "invalid mode=789"},
	    {"'SecurityOpt': ['no-new-privileges=no']", "is true or false"},
	    {"'MaskedPaths': ['/proc/kcore', '/sys/devices/system/cpu/cpu0/thermal_throttle']",
	     NULL},
	    {"'MaskedPaths': ['/etc/shadow']", "MaskedPaths: /etc/shadow is not supported"},
	    {"'PortBindings': {'80/tcp': [{'HostIp': '127.0.0.1'}, {'HostIp': '::'}]}", NULL},
	    {"'PortBindings': {'80/tcp': [{'HostIp': 'fe80::1'}]}",
	     "-p [fe80::1]:...: use [::], or a global or unique local address of this node"},
	    {"'PortBindings': {'80/tcp': [{'HostIp': 'localhost'}]}",
	     "invalid IP address: localhost"},
	    {"'ExtraHosts': ['db=10.0.0.1']", NULL},
	    {"'ExtraHosts': ['db']", "bad format for add-host: \"db\""},
	    {"'ExtraHosts': ['db:']", "bad format for add-host: \"db:\""},
	    {"'ExtraHosts': [':10.0.0.1']", "bad format for add-host: \":10.0.0.1\""},
	    {"'Memory': 100, 'MemorySwap': 100", NULL},
	    {"'Memory': 100, 'MemorySwap': 99",
	     "Minimum memoryswap limit should be larger than memory limit"},
	    {"'MemorySwap': -1", NULL},
	    {"'ShmSize': -1", "SHM size can not be less than 0"},
	    {"'RestartPolicy': {'Name': 'on-failure', 'MaximumRetryCount': -1}",
	     "maximum retry count cannot be negative"},
	    {"'AutoRemove': true, 'RestartPolicy': {'Name': 'no'}", NULL},
	    {"'AutoRemove': true, 'RestartPolicy': {'Name': 'on-failure'}",
	     "can't create 'AutoRemove' container with restart policy"},
	    {"'SecurityOpt': ['apparmor=docker-default', 'apparmor:unconfined', 'seccomp={}', "
	     "'no-new-privileges:true']",
	     NULL},
	    {"'SecurityOpt': ['apparmor=mine']", "--security-opt apparmor=mine is not supported"},
	    {"'SecurityOpt': ['label=disable', 'seccomp=unconfined']",
	     "--security-opt label=disable is not supported"},
	    {"'CgroupnsMode': 'private', 'UsernsMode': 'host', 'VolumeDriver': 'local', 'Runtime': "
	     "'crun'",
	     NULL},
	    {"'CgroupnsMode': 'host'", "--cgroupns is not supported"},
	    {"'IpcMode': 5", "--ipc is not supported"},
	    {"'ReadonlyPaths': []", "systempaths is not supported"},
	    {"'ReadonlyPaths': null", NULL},
	    {"'Binds': [':/a']", "invalid volume specification"},
	    {"'Binds': ['a']", "invalid volume specification"},
	    {"'Binds': ['a:/a:rslave']", "invalid mode: rslave"},
	    {"'Binds': ['/a:/a:nocopy']", "invalid mode: nocopy"},
	    {"'Binds': ['/a:/a:ro,odd']", "invalid mode: odd"},
	    {"'Binds': ['/a:/a:z,rw,bind-nonrecursive']", NULL},
	    {"'Tmpfs': {'/t': 'rw,noexec,ro'}", NULL},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct fixture *at = *state;
		char text[1024];

		snprintf(text, sizeof(text), "{'Image': 'web:1', 'HostConfig': {%s}}",
			 cases[i].host);
		at->error.message[0] = '\0';
		if (read_body(at, text) != (cases[i].words ? -EINVAL : 0) ||
		    (cases[i].words && !strstr(at->error.message, cases[i].words)))
			fail_msg("%s: \"%s\"", cases[i].host, at->error.message);
	}
}

static void test_numbers(void **state)
{
	struct fixture *at = *state;
	const Fl__ResourceRequirements *resources;

	assert_int_equal(read_body(at, "{'Image': 'web:1', 'HostConfig': {'CpuQuota': 50000, "
				       "'CpuPeriod': 50000, 'Memory': 100, "
				       "'MemorySwap': 100, 'MemorySwappiness': 0, 'PidsLimit': -1, "
				       "'Tmpfs': {'/t': 'size=3k'}, "
				       "'SecurityOpt': ['no-new-privileges=false']}}"),
			 0);
	resources = at->task->spec->resources;
	assert_int_equal(resources->limits->nano_cpus, 1000000000);
	assert_true(resources->has_swap_bytes && resources->has_memory_swappiness);
	assert_int_equal(resources->swap_bytes, 0);
	assert_int_equal(resources->memory_swappiness, 0);
	assert_int_equal(resources->limits->pids, 0);
	assert_int_equal(at->container->mounts[0]->tmpfs_options->size_bytes, 3 << 10);
	assert_false(at->container->privileges->no_new_privileges);
	assert_int_equal(read_body(at, "{'Image': 'web:1', 'HostConfig': {'NanoCpus': 7, "
				       "'CpuQuota': 50000, 'MemorySwap': -1}}"),
			 0);
	assert_int_equal(at->task->spec->resources->limits->nano_cpus, 7);
	assert_int_equal(at->task->spec->resources->swap_bytes, -1);
	assert_int_equal(
	    read_body(
		at,
		"{'Image': 'web:1', 'HostConfig': {'CpuQuota': -1, 'Tmpfs': {'/t': 'size=5'}}}"),
	    0);
	assert_int_equal(at->task->spec->resources->limits->nano_cpus, 0);
	assert_int_equal(at->container->mounts[0]->tmpfs_options->size_bytes, 5);
}

static void test_what_inspect_gave(void **state)
{
	struct fixture *at = *state;

	/* Older releases show Binds in Mounts, too. */
	assert_int_equal(read_body(at,
				   "{'Image': 'web:1', 'StopTimeout': -1, 'HostConfig': {'Binds': "
				   "['v1:/v'], 'Tmpfs': {'/t': 'size=1.5k'}, 'Mounts': [{'Type': "
				   "'volume', 'Source': 'v1', 'Target': '/v'}]}}"),
			 0);
	assert_int_equal(at->container->n_mounts, 2);
	assert_int_equal(at->container->mounts[1]->tmpfs_options->size_bytes, 1536);
	assert_true(at->container->stop_grace_period > 3600 * 1000000000LL);
	refused(
	    at,
	    "{'Image': 'web:1', 'NetworkingConfig': {'EndpointsConfig': {'bridge': {'IPAddress': "
	    "'10.0.0.1', 'MacAddress': '02:42:0a:00:00:02'}}}}",
	    "--mac-address");
}

static void test_aliases(void **state)
{
	struct fixture *at = *state;

	refused(at,
		"{'Image': 'web:1', 'NetworkingConfig': {'EndpointsConfig': {'bridge': {'Aliases': "
		"['db']}}}}",
		"network-scoped alias is supported only for containers in user defined networks");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		"{'EndpointsConfig': {'app': "
		"{'Aliases': [5]}}}}",
		"--network-alias: must be a string");
	refused(at,
		"{'Image': 'web:1', 'HostConfig': {'NetworkMode': 'app'}, 'NetworkingConfig': "
		"{'EndpointsConfig': {'app': "
		"{'IPAMConfig': {'LinkLocalIPs': ['169.254.1.1']}}}}}",
		"--link-local-ip");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_what_inspect_gave, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_config, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_host_config, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_mounts, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_ports, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_what_is_not_done, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_networks, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_limits_of_what_is_done, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_numbers, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_aliases, set_up, tear_down)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
