/* SPDX-License-Identifier: BSD-2-Clause */
/* What the page is told of an object, and what it is not. */
#include "agent/page/describe.h"
#include "lbtables/rules/balancing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "control/base/cleanup.h"

static char *text(const char *literal)
{
	return (char *)(uintptr_t)literal;
}

static void a_service(void **state)
{
	Fl__PortConfig port = FL__PORT_CONFIG__INIT, *ports[] = {&port};
	Fl__Endpoint endpoint = FL__ENDPOINT__INIT;
	Fl__ReplicatedService replicated = FL__REPLICATED_SERVICE__INIT;
	Fl__ServiceMode mode = FL__SERVICE_MODE__INIT;
	Fl__ContainerSpec container = FL__CONTAINER_SPEC__INIT;
	Fl__TaskSpec template = FL__TASK_SPEC__INIT;
	Fl__ServiceSpec spec = FL__SERVICE_SPEC__INIT;
	Fl__UpdateStatus update = FL__UPDATE_STATUS__INIT;
	Fl__Service service = FL__SERVICE__INIT;
	Fl__KeyValue label = FL__KEY_VALUE__INIT, *labels = &label;
	char *environment[] = {text("PASSWORD=secret")};
	AUTO_FREE char *said = NULL;

	(void)state;
	port.published_port = 8000;
	port.target_port = 80;
	endpoint.ports = ports;
	endpoint.n_ports = 1;
	replicated.replicas = 3;
	mode.replicated = &replicated;
	container.image = text("nginx:1.22.0@sha256:0123");
	container.env = environment;
	container.n_env = 1;
	template.container_spec = &container;
	spec.name = text("web");
	label.key = text("fairlead.lb.return");
	label.value = text("dsr");
	spec.labels = &labels;
	spec.n_labels = 1;
	spec.mode = &mode;
	spec.task_template = &template;
	update.state = FL__UPDATE_STATUS__STATE__ROLLBACK_STARTED;
	update.message = text("too many failed");
	service.id = text("s1");
	service.spec = &spec;
	service.endpoint = &endpoint;
	service.update_status = &update;
	said = describe_service(&service, BALANCING_IPV4 | BALANCING_IPV6);
	assert_non_null(strstr(said, "\"families\":\"ipv4,ipv6\""));
	free(said);
	said = describe_service(&service, 0);
	assert_string_equal(
	    said,
	    "{\"name\":\"web\",\"image\":\"nginx:1.22.0\",\"job\":false,"
	    "\"ports\":[{\"published\":8000,\"target\":80,\"protocol\":\"tcp\",\"host\":false}],"
	    "\"update\":{\"state\":\"rollback_started\",\"message\":\"too many failed\"},"
	    "\"options\":\"return=dsr\",\"replicas\":3}");
}

static void a_task(void **state)
{
	char *addresses[] = {text("10.0.0.5/24")};
	Fl__NetworkAttachment attachment = FL__NETWORK_ATTACHMENT__INIT,
			      *attachments[] = {&attachment};
	Fl__TaskStatus status = FL__TASK_STATUS__INIT;
	Fl__Task task = FL__TASK__INIT;
	AUTO_FREE char *said = NULL;

	(void)state;
	attachment.addresses = addresses;
	attachment.n_addresses = 1;
	status.has_state = true;
	status.state = FL__TASK_STATE__FAILED;
	status.message = text("started");
	status.err = text("it said \xff");
	status.has_timestamp = true;
	status.timestamp = 5000000;
	task.id = text("t1");
	task.service_id = text("s1");
	task.service_name = text("web");
	task.slot = 2;
	task.node_id = text("n1");
	task.status = &status;
	task.has_desired_state = true;
	task.desired_state = FL__TASK_STATE__RUNNING;
	task.networks_attachments = attachments;
	task.n_networks_attachments = 1;
	assert_true(describe_shows(&task));
	said = describe_task(&task, NULL);
	assert_string_equal(said,
			    "{\"service\":\"s1\",\"name\":\"web\",\"slot\":2,\"node\":\"n1\","
			    "\"state\":\"failed\",\"desired\":\"running\",\"current\":true,"
			    "\"message\":\"it said ?\",\"since\":5,\"created\":0,\"addresses\":[\"10.0.0.5\"]}");
	status.state = FL__TASK_STATE__SHUTDOWN;
	assert_false(describe_shows(&task));
}

/* An object with nothing in it is shown by its id. */
static void bare_objects(void **state)
{
	Fl__Node node = FL__NODE__INIT;
	Fl__Service service = FL__SERVICE__INIT;
	Fl__Task task = FL__TASK__INIT;
	AUTO_FREE char *of_node = NULL, *of_service = NULL, *of_task = NULL;

	(void)state;
	node.id = service.id = task.id = text("x1");
	of_node = describe_node(&node);
	of_service = describe_service(&service, 0);
	of_task = describe_task(&task, &service);
	assert_string_equal(of_node,
			    "{\"name\":\"x1\",\"state\":\"unknown\",\"availability\":\"active\","
			    "\"role\":\"worker\",\"leader\":false}");
	assert_string_equal(of_service, "{\"name\":\"x1\",\"job\":false,\"ports\":[]}");
	assert_non_null(strstr(of_task, "\"state\":\"new\""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_service),
	    cmocka_unit_test(a_task),
	    cmocka_unit_test(bare_objects),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
