/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/event_hub.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/list.h"
#include "control/base/nanoseconds.h"
#include "control/store/object.h"
#include "control/store/scale.h"

enum {
	ATTRIBUTES_MAX = 12, /* pairs of an event of the store */
	WORD_SIZE = 32,
};

struct kept {
	json_t *event;
	int64_t time_ns;
};

struct event_hub {
	struct list listeners;
	struct kept kept[EVENT_HUB_KEPT]; /* a ring; the next goes to count % EVENT_HUB_KEPT */
	uint64_t count;
};

struct event_listener {
	struct list link; /* the first, for a cast */
	void (*told)(void *context, const json_t *event, int64_t time_ns);
	void *context;
};

struct event_hub *event_hub_new(void)
{
	struct event_hub *hub = calloc(1, sizeof(*hub));

	if (hub)
		list_init(&hub->listeners);
	return hub;
}

void event_hub_free(struct event_hub *hub)
{
	if (!hub)
		return;
	for (size_t i = 0; i < EVENT_HUB_KEPT; i++)
		json_decref(hub->kept[i].event);
	free(hub);
}

struct event_listener *
event_hub_listen(struct event_hub *hub,
		 void (*told)(void *context, const json_t *event, int64_t time_ns), void *context)
{
	struct event_listener *listener = calloc(1, sizeof(*listener));

	if (!listener)
		return NULL;
	listener->told = told;
	listener->context = context;
	list_append(&hub->listeners, &listener->link);
	return listener;
}

void event_hub_unlisten(struct event_listener *listener)
{
	if (!listener)
		return;
	list_remove(&listener->link);
	free(listener);
}

int event_hub_listeners(const struct event_hub *hub)
{
	int count = 0;

	for (const struct list *at = hub->listeners.next; at != &hub->listeners; at = at->next)
		count++;
	return count;
}

uint64_t event_hub_oldest(const struct event_hub *hub)
{
	return hub->count > EVENT_HUB_KEPT ? hub->count - EVENT_HUB_KEPT : 0;
}

uint64_t event_hub_next(const struct event_hub *hub)
{
	return hub->count;
}

const json_t *event_hub_at(const struct event_hub *hub, uint64_t number, int64_t *time_ns)
{
	const struct kept *kept = &hub->kept[number % EVENT_HUB_KEPT];

	if (number < event_hub_oldest(hub) || number >= hub->count)
		return NULL;
	*time_ns = kept->time_ns;
	return kept->event;
}

static void publish(struct event_hub *hub, json_t *event, int64_t time_ns)
{
	struct kept *kept = &hub->kept[hub->count++ % EVENT_HUB_KEPT];
	struct list heard;

	json_decref(kept->event);
	*kept = (struct kept){event, time_ns};
	/* Who is told may end any listener: each waits in one of two lists until it had its turn.
	 */
	list_init(&heard);
	list_splice(&heard, &hub->listeners);
	while (!list_is_empty(&heard)) {
		struct event_listener *listener = (struct event_listener *)heard.next;

		list_remove(&listener->link);
		list_append(&hub->listeners, &listener->link);
		listener->told(listener->context, event, time_ns);
	}
}

/* What clients of old versions look at. */
static int add_old_names(json_t *event, const char *type, const char *action, const char *id,
			 const json_t *attributes)
{
	const char *image = json_string_value(json_object_get(attributes, "image"));

	if (strcmp(type, "container") != 0 && strcmp(type, "image") != 0)
		return 0;
	if (json_object_set_new(event, "status", json_string(action)) ||
	    json_object_set_new(event, "id", json_string(id)))
		return -1;
	return image ? json_object_set_new(event, "from", json_string(image)) : 0;
}

void event_hub_tell(struct event_hub *hub, const char *type, const char *action, const char *scope,
		    const char *id, const char *const *attributes, int64_t time_ns)
{
	json_t *event = json_object(), *pairs = json_object();
	int rc = event && pairs ? 0 : -1;

	for (size_t i = 0; !rc && attributes && attributes[i]; i += 2)
		rc = json_object_set_new(pairs, attributes[i], json_string(attributes[i + 1]));
	if (!rc)
		rc = add_old_names(event, type, action, id, pairs);
	if (!rc)
		rc = json_object_update_new(
		    event, json_pack("{s:s, s:s, s:{s:s, s:O}, s:s, s:I, s:I}", "Type", type,
				     "Action", action, "Actor", "ID", id, "Attributes", pairs,
				     "scope", scope, "time", (json_int_t)(time_ns / NS_PER_S),
				     "timeNano", (json_int_t)time_ns));
	json_decref(pairs);
	if (rc)
		json_decref(event); /* without memory nobody hears of it */
	else
		publish(hub, event, time_ns);
}

/* --- The store's --- */

/* Attributes in the making: "name", then what has changed, before and after. */
struct changes {
	const char *pairs[2 * ATTRIBUTES_MAX + 1];
	size_t count;
	char words[ATTRIBUTES_MAX][WORD_SIZE];
	size_t word_count;
};

static void add(struct changes *changes, const char *name, const char *value)
{
	if (changes->count + 2 >= sizeof(changes->pairs) / sizeof(changes->pairs[0]))
		return;
	changes->pairs[changes->count++] = name;
	changes->pairs[changes->count++] = value ? value : "";
}

static char *new_word(struct changes *changes)
{
	return changes->words[changes->word_count++ % ATTRIBUTES_MAX];
}

/* An enum's word in small letters. */
static const char *word(struct changes *changes, const ProtobufCEnumDescriptor *type, int value)
{
	const ProtobufCEnumValue *found = protobuf_c_enum_descriptor_get_value(type, value);
	char *text = new_word(changes);

	snprintf(text, WORD_SIZE, "%s", found ? found->name : "");
	for (char *at = text; *at; at++)
		if (*at >= 'A' && *at <= 'Z')
			*at = (char)(*at - 'A' + 'a');
	return text;
}

static void add_words(struct changes *changes, const char *old_name, const char *new_name,
		      const ProtobufCEnumDescriptor *type, int before, int after)
{
	if (before == after)
		return;
	add(changes, old_name, word(changes, type, before));
	add(changes, new_name, word(changes, type, after));
}

static void describe_managers(struct changes *changes, const Fl__ManagerStatus *before,
			      const Fl__ManagerStatus *after)
{
	if (!before || !after)
		return;
	if (!before->leader != !after->leader) {
		add(changes, "leader.old", before->leader ? "true" : "false");
		add(changes, "leader.new", after->leader ? "true" : "false");
	}
	add_words(changes, "reachability.old", "reachability.new",
		  &fl__manager_status__reachability__descriptor, (int)before->reachability,
		  (int)after->reachability);
}

static const char *describe_node(struct changes *changes, const Fl__Node *before,
				 const Fl__Node *after)
{
	const Fl__Node *node = after ? after : before;

	add(changes, "name", node->description ? node->description->hostname : NULL);
	if (!before || !after)
		return node->id;
	if (before->spec && after->spec)
		add_words(changes, "availability.old", "availability.new",
			  &fl__node_spec__availability__descriptor, (int)before->spec->availability,
			  (int)after->spec->availability);
	add_words(changes, "role.old", "role.new", &fl__node_spec__role__descriptor,
		  (int)before->role, (int)after->role);
	if (before->status && after->status)
		add_words(changes, "state.old", "state.new", &fl__node_status__state__descriptor,
			  (int)before->status->state, (int)after->status->state);
	describe_managers(changes, before->manager_status, after->manager_status);
	return node->id;
}

static const char *image_of(const Fl__Service *service)
{
	const Fl__TaskSpec *task = service->spec ? service->spec->task_template : NULL;

	return task && task->container_spec && task->container_spec->image
		   ? task->container_spec->image
		   : "";
}

static const Fl__ReplicatedService *replicas_of(const Fl__Service *service)
{
	return service->spec && service->spec->mode ? service->spec->mode->replicated : NULL;
}

static const char *number(struct changes *changes, uint64_t value)
{
	char *text = new_word(changes);

	snprintf(text, WORD_SIZE, "%" PRIu64, value);
	return text;
}

static const char *describe_service(struct changes *changes, const Fl__Service *before,
				    const Fl__Service *after)
{
	const Fl__Service *service = after ? after : before;
	const ProtobufCEnumDescriptor *states = &fl__update_status__state__descriptor;
	const Fl__UpdateStatus *old, *now;

	add(changes, "name", service->spec ? service->spec->name : NULL);
	if (!before || !after)
		return service->id;
	if (strcmp(image_of(before), image_of(after)) != 0) {
		add(changes, "image.old", image_of(before));
		add(changes, "image.new", image_of(after));
	}
	if (replicas_of(before) && replicas_of(after) &&
	    replicas_of(before)->replicas != replicas_of(after)->replicas) {
		add(changes, "replicas.old", number(changes, replicas_of(before)->replicas));
		add(changes, "replicas.new", number(changes, replicas_of(after)->replicas));
		if (service_was_scaled(before, after))
			add(changes, "replicas.reason", after->scale_status->message);
	}
	old = before->update_status;
	now = after->update_status;
	if (now && !old)
		add(changes, "updatestate.new", word(changes, states, (int)now->state));
	else if (now)
		add_words(changes, "updatestate.old", "updatestate.new", states, (int)old->state,
			  (int)now->state);
	return service->id;
}

/* NULL: nobody is told of such an object. */
static const char *describe(struct changes *changes, const struct store_event *event)
{
	const void *object = event->after ? event->after : event->before;
	const Fl__Network *network = object;
	const Fl__Secret *secret = object;
	const Fl__Config *config = object;

	switch (event->table) {
	case STORE_NODE:
		return describe_node(changes, event->before, event->after);
	case STORE_SERVICE:
		return describe_service(changes, event->before, event->after);
	case STORE_NETWORK:
		add(changes, "name", network->spec ? network->spec->name : NULL);
		return network->id;
	case STORE_SECRET:
		add(changes, "name", secret->spec ? secret->spec->name : NULL);
		return secret->id;
	case STORE_CONFIG:
		add(changes, "name", config->spec ? config->spec->name : NULL);
		return config->id;
	default:
		return NULL;
	}
}

void event_hub_tell_store(struct event_hub *hub, const struct store_result *result, int64_t time_ns)
{
	for (size_t i = 0; i < result->event_count; i++) {
		const struct store_event *event = &result->events[i];
		struct changes changes = {0};
		const char *id = describe(&changes, event);
		const char *action = !event->before ? "create" : event->after ? "update" : "remove";
		const struct object_message *after = event->after; /* all objects begin alike */

		if (id)
			event_hub_tell(hub, store_table_name(event->table), action, "swarm", id,
				       changes.pairs, after ? after->updated_at : time_ns);
	}
}
