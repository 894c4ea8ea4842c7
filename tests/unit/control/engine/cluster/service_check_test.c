/* SPDX-License-Identifier: BSD-2-Clause */
/* The pure parts of what is read from requests: references to images, and labels. */
#include "control/engine/cluster/service_spec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define DIGEST_LEAST "sha256:9b2e1b1e2d1f1f0a9b2e1b1e2d1f1f0a"
#define DIGEST       "sha256:9b2e1b1e2d1f1f0a9b2e1b1e2d1f1f0a9b2e1b1e2d1f1f0a9b2e1b1e2d1f1f0a"

static void test_images(void **state)
{
	static const char *const good[] = {
	    "nginx",
	    "nginx:latest",
	    "mysql:5.7",
	    "dockersamples/examplevotingapp_vote:before",
	    "127.0.0.1:5000/web:1",
	    "localhost/web",
	    "Registry.Example.com:5000/a/b-c.d__e:V1.0_x",
	    "web@" DIGEST,
	    "web@" DIGEST_LEAST,
	    "web:1@" DIGEST,
	    "[::1]:5000/web",
	};
	static const char *const bad[] = {
	    "",     "NGINX",   "a b",     "nginx:",     "/web",  "web/",          "a//b",
	    "-web", "web-",    "web:a b", "web:.x",     "web@x", "web@sha256:12", "a/B",
	    "web@", ":5000/x", "x/:1",    "http://x/y",
	};

	(void)state;
	for (size_t i = 0; i < COUNT(good); i++)
		if (!service_spec_is_image(good[i]))
			fail_msg("refused: %s", good[i]);
	for (size_t i = 0; i < COUNT(bad); i++)
		if (service_spec_is_image(bad[i]))
			fail_msg("taken: \"%s\"", bad[i]);
}

/* A service that is right, and to be changed. */
struct whole {
	Fl__ContainerSpec container;
	Fl__TaskSpec task;
	Fl__ServiceMode mode;
	Fl__EndpointSpec endpoint;
	Fl__ServiceSpec spec;
};

static void begin(struct whole *w)
{
	fl__container_spec__init(&w->container);
	fl__task_spec__init(&w->task);
	fl__service_mode__init(&w->mode);
	fl__endpoint_spec__init(&w->endpoint);
	fl__service_spec__init(&w->spec);
	w->container.image = (char *)(uintptr_t) "nginx";
	w->task.container_spec = &w->container;
	w->spec.name = (char *)(uintptr_t) "web";
	w->spec.task_template = &w->task;
	w->spec.mode = &w->mode;
	w->spec.endpoint_spec = &w->endpoint;
}

/* What is wrong with it; "": nothing. */
static const char *say(const struct whole *w)
{
	static struct error error;

	error = (struct error){0};
	return service_spec_check(&w->spec, &error) ? error.message : "";
}

/* With a port: its own label, its container's. */
static const char *say_of_labels(const char *key, const char *value, const char *of_container,
				 bool host)
{
	Fl__KeyValue label = FL__KEY_VALUE__INIT, inner = FL__KEY_VALUE__INIT;
	Fl__KeyValue *labels = &label, *inners = &inner;
	Fl__PortConfig port = FL__PORT_CONFIG__INIT, *ports = &port;
	struct whole w;

	begin(&w);
	label.key = (char *)(uintptr_t)key;
	label.value = (char *)(uintptr_t)value;
	inner.key = (char *)(uintptr_t)of_container;
	w.container.labels = &inners;
	w.container.n_labels = of_container ? 1 : 0;
	port.target_port = port.published_port = 80;
	port.publish_mode =
	    host ? FL__PORT_CONFIG__PUBLISH_MODE__HOST : FL__PORT_CONFIG__PUBLISH_MODE__INGRESS;
	w.endpoint.ports = &ports;
	w.endpoint.n_ports = 1;
	w.spec.labels = &labels;
	w.spec.n_labels = key ? 1 : 0;
	return say(&w);
}

static void test_labels(void **state)
{
	static const struct {
		const char *key, *value, *of_container, *says;
		bool host;
	} cases[] = {
	    {"zone", "x", "zone", "", false},
	    {"fairlead.allow", "10.0.0.0/8,192.0.2.7", NULL, "", false},
	    {"fairlead.allow", "10.0.0.0/8,office", NULL, "fairlead.allow: \"office\" is not an IPv4", false},
	    {"fairlead.allow", "", NULL, "names nobody", false},
	    {"fairlead.deny", "192.0.2.7,2001:db8::/32", NULL, "", false},
	    {"fairlead.deny", "192.0.2.7 192.0.2.8", NULL, "fairlead.deny: only a comma", false},
	    {"fairlead.deny", "192.0.2.7", NULL, "fairlead.deny does not hold for port 80", true},
	    {"zone", "x", "fairlead.deny", "fairlead.deny is a label of the service", false},
	    {"fairlead.alow", "10.0.0.0/8", NULL, "fairlead.alow: of those", false},
	    {"fairlead.stop-delay", "5m", NULL, "", false},
	    {"fairlead.stop-delay", "0", NULL, "", false},
	    {"fairlead.stop-delay", "5m1s", NULL, "\"5m1s\" is not a duration from 0s to 5m", false},
	    {"fairlead.stop-delay", "20", NULL, "such as 20s", false},
	    {"fairlead.stop-delay", "-1s", NULL, "is not a duration", false},
	    {"zone", "x", "fairlead.stop-delay", "not of its containers: use --label", false},
	    {"zone", "x", "fairlead.allow", "not of its containers: use --label", false},
	    {"fairlead.allow", "10.0.0.0/8", NULL, "port 80, which is published with mode=host", true},
	    {"fairlead.lb.return", "dsr", NULL, "", false},
	    {"fairlead.lb.rate", "100,/24", NULL, "", false},
	    {"fairlead.lb.return", "direct", NULL, "return: \"direct\" is not valid; use one of symmetric, dsr", false},
	    {"fairlead.lb.retrun", "dsr", NULL, "retrun is not known on a service; after fairlead.lb. use", false},
	    {"fairlead.lb.return", "dsr", NULL, "port 80, which is published with mode=host", true},
	    {"zone", "x", "fairlead.lb.return", "not of its containers: use --label", false},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		const char *said = say_of_labels(cases[i].key, cases[i].value, cases[i].of_container,
						 cases[i].host);

		if (!strstr(said, cases[i].says) || !*said != !*cases[i].says)
			fail_msg("%s=%s: %s", cases[i].key, cases[i].value, said);
	}
}

static void test_rate_needs_tcp(void **state)
{
	Fl__KeyValue label = FL__KEY_VALUE__INIT, *labels = &label;
	Fl__PortConfig port = FL__PORT_CONFIG__INIT, *ports = &port;
	struct whole w;

	(void)state;
	begin(&w);
	label.key = (char *)(uintptr_t) "fairlead.lb.rate";
	label.value = (char *)(uintptr_t) "100";
	w.spec.labels = &labels;
	w.spec.n_labels = 1;
	assert_non_null(strstr(say(&w), "the service publishes no TCP port"));
	port.target_port = port.published_port = 53;
	port.protocol = FL__PORT_CONFIG__PROTOCOL__UDP;
	w.endpoint.ports = &ports;
	w.endpoint.n_ports = 1;
	assert_non_null(strstr(say(&w), "the service publishes no TCP port"));
}

/* All ports of both protocols, the last of them as given. */
static const char *say_of_ports(uint32_t last)
{
	enum { PORTS = 2 * 65535 };
	static Fl__PortConfig port[PORTS];
	static Fl__PortConfig *ports[PORTS];
	struct whole w;

	begin(&w);
	for (uint32_t i = 0; i < PORTS; i++) {
		fl__port_config__init(&port[i]);
		port[i].target_port = 80;
		port[i].published_port = i / 2 + 1;
		port[i].protocol = i % 2 ? FL__PORT_CONFIG__PROTOCOL__UDP : FL__PORT_CONFIG__PROTOCOL__TCP;
		ports[i] = &port[i];
	}
	port[PORTS - 1].published_port = last;
	w.endpoint.ports = ports;
	w.endpoint.n_ports = PORTS;
	return say(&w);
}

static void test_ports(void **state)
{
	(void)state;
	assert_string_equal(say_of_ports(65535), "");
	assert_string_equal(say_of_ports(0), "");
	assert_string_equal(say_of_ports(1), "EndpointSpec: duplicate published ports provided");
	assert_string_equal(say_of_ports(65536), "EndpointSpec: invalid published port 65536");
}

/* In swarmkit's words (manager/controlapi/service.go), but for jobs. */
struct numbers {
	Fl__UpdateConfig update, rollback;
	Fl__RestartPolicy restart;
	Fl__ReplicatedService replicated;
	Fl__ReplicatedJob job;
};

static const char *say_of_numbers(struct numbers *n, bool is_job)
{
	struct whole w;

	begin(&w);
	w.task.restart_policy = &n->restart;
	w.mode.replicated = is_job ? NULL : &n->replicated;
	w.mode.replicated_job = is_job ? &n->job : NULL;
	w.spec.update_config = is_job ? NULL : &n->update;
	w.spec.rollback_config = is_job ? NULL : &n->rollback;
	return say(&w);
}

static struct numbers good_numbers(void)
{
	struct numbers n;

	fl__update_config__init(&n.update);
	fl__update_config__init(&n.rollback);
	fl__restart_policy__init(&n.restart);
	fl__replicated_service__init(&n.replicated);
	fl__replicated_job__init(&n.job);
	n.replicated.replicas = n.job.max_concurrent = n.job.total_completions = 1;
	return n;
}

static void test_numbers(void **state)
{
	struct numbers n = good_numbers();

	(void)state;
	assert_string_equal(say_of_numbers(&n, false), "");
	assert_string_equal(say_of_numbers(&n, true), "");
	n.update.max_failure_ratio = 1;
	assert_string_equal(say_of_numbers(&n, false), "");
	n.update.max_failure_ratio = 1.01F;
	assert_string_equal(
	    say_of_numbers(&n, false),
	    "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1");
	n = good_numbers();
	n.update.delay = -1;
	assert_string_equal(say_of_numbers(&n, false), "TaskSpec: update-delay cannot be negative");
	n = good_numbers();
	n.rollback.monitor = -1;
	assert_string_equal(say_of_numbers(&n, false),
			    "TaskSpec: update-monitor cannot be negative");
	n = good_numbers();
	n.restart.delay = -1;
	assert_string_equal(say_of_numbers(&n, false),
			    "TaskSpec: restart-delay cannot be negative");
	n.restart.delay = 0;
	n.restart.window = -1;
	assert_string_equal(say_of_numbers(&n, false),
			    "TaskSpec: restart-window cannot be negative");
	n = good_numbers();
	n.replicated.replicas = (uint64_t)-1;
	assert_string_equal(say_of_numbers(&n, false), "Number of replicas must be non-negative");
	n.job.max_concurrent = (uint64_t)-1;
	assert_string_not_equal(say_of_numbers(&n, true), "");
	n.job.max_concurrent = 1;
	n.job.total_completions = (uint64_t)-1;
	assert_string_not_equal(say_of_numbers(&n, true), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_images),
	    cmocka_unit_test(test_labels),
	    cmocka_unit_test(test_rate_needs_tcp),
	    cmocka_unit_test(test_ports),
	    cmocka_unit_test(test_numbers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
