/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { FAILURES = 8 };

struct bed bed;

static struct {
	const char *note;
	int rc;
} failures[FAILURES];

/* -- what is noted ----------------------------------------------------------------------------- */
void bed_forget(void)
{
	bed.asked[0] = '\0';
}

bool bed_has(const char *part)
{
	return strstr(bed.asked, part);
}

void bed_note(const char *format, ...)
{
	const size_t length = strlen(bed.asked), left = sizeof(bed.asked) - length;
	va_list args;
	int more = snprintf(bed.asked + length, left, "%s", length ? "; " : "");

	va_start(args, format);
	more += vsnprintf(bed.asked + length + more, left - (size_t)more, format, args);
	va_end(args);
	assert_true((size_t)more < left);
}

void bed_fail(const char *note, int rc)
{
	for (int i = 0; i < FAILURES; i++) {
		if (failures[i].note && strcmp(failures[i].note, note) != 0)
			continue;
		failures[i].note = rc ? note : NULL;
		failures[i].rc = rc;
		return;
	}
	fail_msg("no room for another failure");
}

int bed_failure(const char *note)
{
	for (int i = 0; i < FAILURES; i++) {
		if (failures[i].note && !strncmp(note, failures[i].note, strlen(failures[i].note)))
			return failures[i].rc;
	}
	return 0;
}

int bed_ask(const char *format, ...)
{
	char note[512];
	va_list args;

	va_start(args, format);
	vsnprintf(note, sizeof(note), format, args);
	va_end(args);
	bed_note("%s", note);
	return bed_failure(note);
}

int bed_ask_or_say(int rc, struct error *error)
{
	return rc < 0 ? error_set(error, rc, "%s", strerror(-rc)) : 0;
}

static void report(void *context, const char *task_id, const Fl__TaskStatus *status)
{
	const ProtobufCEnumValue *state =
	    protobuf_c_enum_descriptor_get_value(&fl__task_state__descriptor, (int)status->state);

	(void)context;
	bed_note("%s is %s%s%s%s", task_id, state->name,
		 status->healthy && status->state < FL__TASK_STATE__RUNNING ? ", healthy" : "",
		 status->err ? ": " : "", status->err ? status->err : "");
}

void bed_happened(void *context, const char *type, const char *action, const char *id,
		  const char *const *attributes)
{
	char text[512] = "";

	(void)context;
	for (size_t i = 0; attributes && attributes[i]; i += 2)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %s=%s", attributes[i],
			 attributes[i + 1]);
	bed_note("event %s %s %s%s", type, action, id, text);
}

static void said(void *context, const char *line)
{
	(void)context;
	bed_note("say %s", line);
}

/* -- orders --------------------------------------------------------------------------------------- */
static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static void begin_order(void)
{
	struct bed_order *order = &bed.order;

	memset(order, 0, sizeof(*order));
	fl__task__init(&order->task);
	fl__task_spec__init(&order->spec);
	fl__container_spec__init(&order->container);
	fl__endpoint__init(&order->endpoint);
	fl__endpoint_spec__init(&order->endpoint_spec);
	fl__own_container__init(&order->own);
	order->task.spec = &order->spec;
	order->task.endpoint = &order->endpoint;
	order->task.service_name = text("web");
	order->task.node_id = text("n1");
	order->task.has_desired_state = true;
	order->task.desired_state = FL__TASK_STATE__RUNNING;
	order->task.networks_attachments = order->network_list;
	order->spec.container_spec = &order->container;
	order->container.image = text("app");
	order->endpoint.spec = &order->endpoint_spec;
	order->endpoint.ports = order->endpoint_spec.ports = order->port_list;
}

void bed_port(uint32_t target, uint32_t published, Fl__PortConfig__PublishMode mode,
	      Fl__PortConfig__Protocol protocol)
{
	struct bed_order *order = &bed.order;
	Fl__PortConfig *port = &order->ports[order->endpoint.n_ports];

	assert_true(order->endpoint.n_ports < BED_PORTS);
	fl__port_config__init(port);
	port->has_target_port = port->has_published_port = port->has_publish_mode =
	    port->has_protocol = true;
	port->target_port = target;
	port->published_port = published;
	port->publish_mode = mode;
	port->protocol = protocol;
	order->port_list[order->endpoint.n_ports++] = port;
	order->endpoint_spec.n_ports = order->endpoint.n_ports;
}

void bed_attach(const char *network, const char *address)
{
	Fl__Task *task = &bed.order.task;
	const size_t i = task->n_networks_attachments++;
	Fl__NetworkAttachment *attachment = &bed.order.networks[i];

	assert_true(i < BED_NETWORKS);
	fl__network_attachment__init(attachment);
	attachment->network_id = text(network);
	attachment->n_addresses = address ? 1 : 0;
	bed.order.addresses[i] = text(address);
	attachment->addresses = &bed.order.addresses[i];
	bed.order.network_list[i] = attachment;
}

void bed_network(const char *id, const char *kind, uint32_t vni, const char *subnet,
		 const char *gateway)
{
	Fl__Network network = FL__NETWORK__INIT;
	Fl__NetworkSpec spec = FL__NETWORK_SPEC__INIT;
	Fl__Driver driver = FL__DRIVER__INIT;
	Fl__IPAMOptions ipam = FL__IPAMOPTIONS__INIT;
	Fl__IPAMConfig config = FL__IPAMCONFIG__INIT, *configs[] = {&config};
	char name[32];

	snprintf(name, sizeof(name), "net-%s", id);
	network.id = text(id);
	network.spec = &spec;
	network.has_vni = vni != 0;
	network.vni = vni;
	spec.name = name;
	spec.has_ingress = spec.ingress = !strcmp(kind, "ingress");
	spec.has_internal = spec.internal = !strcmp(kind, "internal");
	spec.driver_configuration = &driver;
	driver.name = text(!strcmp(kind, "host") || !strcmp(kind, "null") ? kind : "overlay");
	config.subnet = text(subnet);
	config.gateway = text(gateway);
	ipam.configs = configs;
	ipam.n_configs = 1;
	network.ipam_options = subnet ? &ipam : NULL;
	assert_int_equal(message_files_put(&bed.worker.networks, &network.base), 0);
}

struct task *bed_task(const char *id)
{
	ProtobufCMessage *copy;
	struct task *task;

	bed.order.task.id = text(id);
	copy = message_copy(&bed.order.task.base);
	assert_non_null(copy);
	assert_int_equal(task_add(&bed.worker, (Fl__Task *)copy, &task), 0);
	task_push(task);
	return task;
}

void bed_done(void *context, int rc, const struct error *error)
{
	(void)context;
	bed_note("done %s%s%s", rc ? strerrorname_np(-rc) : "0", rc ? ": " : "",
		 rc ? error->message : "");
}

struct task *bed_own(const char *id)
{
	ProtobufCMessage *copy;

	bed.order.task.id = bed.order.task.name = text(id);
	bed.order.task.own = &bed.order.own;
	copy = message_copy(&bed.order.task.base);
	assert_non_null(copy);
	assert_int_equal(worker_standalone_create(&bed.worker, (Fl__Task *)copy, bed_done, NULL),
			 0);
	return task_find(&bed.worker, id);
}

/* -- all of it -------------------------------------------------------------------------------------- */
static char *make_folder(const char *name)
{
	char *path;

	assert_true(asprintf(&path, "%s/%s", bed.folder, name) > 0);
	assert_int_equal(mkdir(path, 0700), 0);
	return path;
}

int bed_open(void **state)
{
	struct worker *worker = &bed.worker;

	(void)state;
	memset(&bed, 0, sizeof(bed));
	memset(failures, 0, sizeof(failures));
	strcpy(bed.folder, "/tmp/worker-bed-XXXXXX");
	bed.now_ms = 1000000;
	bed.watches[0][0] = bed.watches[1][0] = -EPERM;
	bed.problem = "";
	bed.way = MESH_WAY_LED;
	bed.images[0][0] = "app";
	bed.images[0][1] = "{}";
	if (!mkdtemp(bed.folder) || uv_loop_init(&bed.loop))
		return -1;
	worker->options = (struct worker_options){
	    .loop = &bed.loop, .state = bed.folder, .events = {.report = report, .said = said}};
	worker->mtu = 1450;
	strcpy(worker->hostname, "host1");
	worker->orders = make_folder("orders");
	worker->files = make_folder("files");
	worker->namespaces = make_folder("netns");
	loop_queue_open(&worker->queue, &bed.loop);
	log_turns_init(&worker->log_turns, &worker->queue);
	outside_open(&worker->outside, worker);
	worker->options.dataplane_options.uplink = "up0";
	worker->outside.wanted = worker->outside.stands = true; /* the rules are there */
	begin_order();
	return message_files_open(&worker->secrets, &fl__secret__descriptor, bed.folder,
				  "secrets") ||
	       message_files_open(&worker->configs, &fl__config__descriptor, bed.folder,
				  "configs") ||
	       message_files_open(&worker->networks, &fl__network__descriptor, bed.folder,
				  "networks");
}

int bed_close(void **state)
{
	struct worker *worker = &bed.worker;
	char command[96];

	(void)state;
	worker->closing = true;
	bed.holds = false;
	bed_run(); /* what is under way comes to its end */
	while (worker->first)
		task_drop(worker->first);
	while (worker->fetches) {
		bed.job.arg = worker->fetches;
		bed_pulled(-ECANCELED, "");
	}
	for (unsigned int i = 0; i < BED_CONTAINERS; i++)
		json_decref(bed.containers[i].record.labels);
	loop_queue_close(&worker->queue);
	outside_close(&worker->outside);
	uv_run(&bed.loop, UV_RUN_DEFAULT);
	message_files_close(&worker->secrets);
	message_files_close(&worker->configs);
	message_files_close(&worker->networks);
	free(worker->orders);
	free(worker->files);
	free(worker->namespaces);
	snprintf(command, sizeof(command), "rm -r %s", bed.folder);
	return uv_loop_close(&bed.loop) || system(command);
}
