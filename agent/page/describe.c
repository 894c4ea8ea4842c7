/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/describe.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "control/orchestrator/task.h"
#include "control/store/balancing.h"
#include "dataplane/outliers/report.h"

enum {
	WORD_SIZE = 32,
	IMAGE_SIZE = 512,
	TEXT_SIZE = 512,
};

static char *print(json_t *object)
{
	char *text = object ? json_dumps(object, JSON_COMPACT) : NULL;

	json_decref(object);
	return text;
}

/* Enumerators as docker writes them: "rollback_started". */
static json_t *word(const ProtobufCEnumDescriptor *type, int value)
{
	const ProtobufCEnumValue *found = protobuf_c_enum_descriptor_get_value(type, value);
	char text[WORD_SIZE] = "";

	for (size_t i = 0; found && found->name[i] && i + 1 < sizeof(text); i++)
		text[i] = (char)tolower(found->name[i]);
	return json_string(text);
}

/* NULL: there is none. Programs write into it what they like, and it may be long. */
static json_t *said(const char *text)
{
	char copy[TEXT_SIZE];
	json_t *json;

	if (!text || !*text)
		return NULL;
	snprintf(copy, sizeof(copy), "%s", text);
	json = json_string(copy);
	for (char *at = copy; !json && *at; at++)
		if ((unsigned char)*at >= 0x80)
			*at = '?';
	return json ? json : json_string(copy);
}

/* Without the digest that follows a tag. */
static json_t *image(const Fl__TaskSpec *spec)
{
	const char *name = spec && spec->container_spec ? spec->container_spec->image : NULL;
	char text[IMAGE_SIZE];

	if (!name)
		return NULL;
	snprintf(text, sizeof(text), "%s", name);
	text[strcspn(text, "@")] = '\0';
	return said(text);
}

json_t *describe_failing(const Fl__NodeDescription *description)
{
	json_t *all = description && description->n_failing_tasks ? json_object() : NULL;

	for (size_t i = 0; all && i < description->n_failing_tasks; i++) {
		const Fl__FailingTask *task = description->failing_tasks[i];

		json_object_set_new(all, task->task_id,
				    json_pack("{s:s, s:b}", "cause", outlier_cause_text(task->ignores ? OUTLIER_IGNORES : OUTLIER_REFUSES),
					      "ejected", task->ejected));
	}
	return all;
}

char *describe_node(const Fl__Node *node)
{
	const Fl__NodeDescription *description = node->description;
	const Fl__NodeStatus *status = node->status;
	const char *name = description && description->hostname ? description->hostname : node->id;
	const char *message = description && description->problem ? description->problem
			      : status                            ? status->message
								  : NULL;
	const char *vtep = description ? description->vtep : NULL;
	const uint16_t weight = node_weight(node->spec);

	return print(
	    json_pack("{s:o*, s:o, s:o, s:o, s:b, s:s*, s:o*, s:o*, s:o*}", "name", said(name), "state",
		      word(&fl__node_status__state__descriptor, status ? (int)status->state : 0),
		      "availability",
		      word(&fl__node_spec__availability__descriptor,
			   node->spec ? (int)node->spec->availability : 0),
		      "role", word(&fl__node_spec__role__descriptor, (int)node->role), "leader",
		      node->manager_status && node->manager_status->leader, "address", vtep,
		      "message", said(message), "weight", weight != 1 ? json_integer(weight) : NULL, "failing",
		      describe_failing(description)));
}

static json_t *ports(const Fl__Service *service)
{
	json_t *list = json_array();

	for (size_t i = 0; service->endpoint && i < service->endpoint->n_ports; i++) {
		const Fl__PortConfig *port = service->endpoint->ports[i];

		json_array_append_new(
		    list,
		    json_pack("{s:i, s:i, s:o, s:b}", "published", (int)port->published_port,
			      "target", (int)port->target_port, "protocol",
			      word(&fl__port_config__protocol__descriptor, (int)port->protocol),
			      "host", port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST));
	}
	return list;
}

static json_t *update(const Fl__UpdateStatus *status)
{
	return status ? json_pack("{s:o, s:o*}", "state",
				  word(&fl__update_status__state__descriptor, (int)status->state),
				  "message", said(status->message))
		      : NULL;
}

char *describe_service(const Fl__Service *service, uint8_t default_families)
{
	const Fl__ServiceSpec *spec = service->spec;
	const Fl__ServiceMode *mode = spec ? spec->mode : NULL;
	const struct balancing options = service_balancing_in_force(service);
	const uint8_t families = balancing_families(&options, default_families);
	char line[BALANCING_LINE_SIZE];
	const bool is_job = mode && (mode->replicated_job || mode->global_job);
	json_t *object = json_pack("{s:o*, s:o*, s:b, s:o, s:o*, s:o*}", "name",
				   said(spec && spec->name ? spec->name : service->id), "image",
				   image(spec ? spec->task_template : NULL), "job", is_job, "ports",
				   ports(service), "update", update(service->update_status),
				   "message", said(service->allocation_error));

	balancing_format_line(&options, line);
	if (object && *line)
		json_object_set_new(object, "options", json_string(line));
	if (object && service->scale_status)
		json_object_set_new(object, "scaled", said(service->scale_status->message));
	if (object && families & BALANCING_IPV6 && service->endpoint && service->endpoint->n_ports)
		json_object_set_new(object, "families", json_string(balancing_families_text(families)));
	if (object && mode && mode->replicated)
		json_object_set_new(object, "replicas",
				    json_integer((json_int_t)mode->replicated->replicas));
	return print(object);
}

bool describe_shows(const Fl__Task *task)
{
	const Fl__TaskState state = task_state(task);

	return state <= FL__TASK_STATE__RUNNING || state == FL__TASK_STATE__FAILED ||
	       state == FL__TASK_STATE__REJECTED || state == FL__TASK_STATE__ORPHANED;
}

static json_t *addresses(const Fl__Task *task)
{
	json_t *list = json_array();

	for (size_t i = 0; i < task->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *attachment = task->networks_attachments[i];

		for (size_t j = 0; j < attachment->n_addresses; j++) {
			const char *address = attachment->addresses[j];

			json_array_append_new(list, json_stringn(address, strcspn(address, "/")));
		}
	}
	return list;
}

/* Up to date: made of what its service is to be now. */
static bool is_current(const Fl__Task *task, const Fl__Service *service)
{
	return !service || service->spec_version == task->spec_version ||
	       !(task_differences(task, service) & TASK_DIFFERS);
}

char *describe_task(const Fl__Task *task, const Fl__Service *service)
{
	const Fl__TaskStatus *status = task->status;
	const char *message = status && status->err && *status->err ? status->err
			      : status                              ? status->message
								    : NULL;

	return print(json_pack(
	    "{s:s*, s:o*, s:I, s:s*, s:o, s:o, s:b, s:o*, s:o*, s:I, s:I, s:o}", "service",
	    task->service_id, "name", said(task->service_name), "slot", (json_int_t)task->slot,
	    "node", *task_node_id(task) ? task_node_id(task) : NULL, "state",
	    word(&fl__task_state__descriptor, (int)task_state(task)), "desired",
	    word(&fl__task_state__descriptor, (int)task_desired(task)), "current",
	    is_current(task, service), "image", image(task->spec), "message", said(message),
	    "since", (json_int_t)(task_changed_at(task) / NS_PER_MS), "created", (json_int_t)(task->created_at / NS_PER_MS),
	    "addresses", addresses(task)));
}
