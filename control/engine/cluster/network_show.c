/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/network_show.h"

#include <errno.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "control/engine/cluster/call.h"
#include "control/engine/cluster/network_check.h"
#include "control/engine/cluster/network_ipv6.h"
#include "control/membership/founding.h"

enum { LOCALS = 4, OPTIONS_MAX = 6, BRIDGE = 0, GATEWAY = 1 };

static const struct local {
	const char *name, *driver, *subnet, *gateway;
	bool is_everywhere; /* the same on each node */
	const char *options[2 * OPTIONS_MAX];
} locals[LOCALS] = {
    [BRIDGE] = {"bridge",
		"bridge",
		"172.17.0.0/16",
		"172.17.0.1",
		false,
		{"com.docker.network.bridge.default_bridge", "true",
		 "com.docker.network.bridge.enable_icc", "true",
		 "com.docker.network.bridge.enable_ip_masquerade", "true",
		 "com.docker.network.bridge.host_binding_ipv4", "0.0.0.0",
		 "com.docker.network.bridge.name", "docker0", "com.docker.network.driver.mtu",
		 "1500"}},
    [GATEWAY] = {"docker_gwbridge",
		 "bridge",
		 "172.18.0.0/16",
		 "172.18.0.1",
		 false,
		 {"com.docker.network.bridge.enable_icc", "false",
		  "com.docker.network.bridge.enable_ip_masquerade", "true",
		  "com.docker.network.bridge.name", "docker_gwbridge"}},
    {"host", "host", NULL, NULL, true, {NULL}},
    {"none", "null", NULL, NULL, true, {NULL}},
};

static void derive_id(const struct engine *engine, const struct local *local, char id[65])
{
	uint8_t digest[SHA256_DIGEST_LENGTH];
	char text[512];
	const int size =
	    snprintf(text, sizeof(text), "network %s %.400s", local->name,
		     !local->is_everywhere && engine->hostname ? engine->hostname : "");

	SHA256((const uint8_t *)text, (size_t)size, digest);
	for (size_t i = 0; i < sizeof(digest); i++)
		snprintf(id + 2 * i, 3, "%02x", digest[i]);
}

void handlers_bridge_id(const struct engine *engine, char id[65])
{
	derive_id(engine, &locals[BRIDGE], id);
}

struct list {
	struct network_item *items;
	size_t count, capacity;
	int rc;
};

static struct network_item *add(struct list *list)
{
	if (list->count == list->capacity) {
		const size_t capacity = list->capacity ? 2 * list->capacity : 16;
		struct network_item *items =
		    reallocarray(list->items, capacity, sizeof(*list->items));

		if (!items) {
			list->rc = -ENOMEM;
			return NULL;
		}
		list->items = items;
		list->capacity = capacity;
	}
	list->items[list->count] = (struct network_item){0};
	return &list->items[list->count++];
}

bool network_is_predefined(const Fl__Network *network)
{
	const Fl__NetworkSpec *spec = network ? network->spec : NULL;

	for (size_t i = 0; spec && i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, FOUNDING_PREDEFINED) == 0)
			return true;
	return false;
}

static void add_network(void *context, const Fl__Network *network)
{
	struct network_item *item = add(context);

	if (!item)
		return;
	item->network = network;
	item->name = network->spec && network->spec->name ? network->spec->name : "";
	item->created = network->created_at;
	snprintf(item->id, sizeof(item->id), "%s", network->id);
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(((const struct network_item *)a)->name,
		      ((const struct network_item *)b)->name);
}

int network_items(const struct engine *engine, const struct store_view *view,
		  struct network_item **items, size_t *count)
{
	struct list list = {0};
	struct store_iterator networks;
	const Fl__Network *network;

	if (view) {
		store_iterate(view, STORE_NETWORK, &networks);
		while ((network = store_next(&networks)))
			add_network(&list, network);
	} else if (engine->state == API_SWARM_WORKER) {
		engine->ops->each_network(engine->node, add_network, &list);
	}
	for (unsigned i = 0; i < LOCALS; i++) {
		struct network_item *item;

		if (i == GATEWAY && !engine->gateway_created)
			continue;
		item = add(&list);
		if (!item)
			break;
		item->name = locals[i].name;
		item->local = i;
		item->created = i == GATEWAY ? engine->gateway_created : engine->started;
		derive_id(engine, &locals[i], item->id);
	}
	if (list.rc) {
		free(list.items);
		return list.rc;
	}
	qsort(list.items, list.count, sizeof(*list.items), compare_names);
	*items = list.items;
	*count = list.count;
	return 0;
}

const char *network_driver(const struct network_item *item)
{
	const Fl__Network *network = item->network;
	const Fl__Driver *state = network ? network->driver_state : NULL;
	const Fl__Driver *wanted =
	    network && network->spec ? network->spec->driver_configuration : NULL;

	if (!network)
		return locals[item->local].driver;
	if (state && state->name && *state->name)
		return state->name;
	return wanted && wanted->name && *wanted->name ? wanted->name : "overlay";
}

/* --- As JSON --- */

static json_t *show_local(const struct engine *engine, const struct network_item *item,
			  Fl__NetworkResource *resource)
{
	const struct local *local = &locals[item->local];
	Fl__NetworkIPAMConfig config = FL__NETWORK_IPAMCONFIG__INIT, *configs[1] = {&config};
	Fl__NetworkIPAM ipam = FL__NETWORK_IPAM__INIT;
	json_t *shown, *options = json_object();

	config.subnet = call_text(local->subnet);
	config.gateway = call_text(local->gateway);
	ipam.driver = call_text("default");
	ipam.n_config = local->subnet != NULL;
	ipam.config = configs;
	resource->ipam = &ipam;
	resource->scope = call_text("local");
	shown = json_map_encode(engine->json, &resource->base);
	for (size_t i = 0; i < 2 * OPTIONS_MAX && local->options[i]; i += 2)
		json_object_set_new(options, local->options[i], json_string(local->options[i + 1]));
	json_object_set_new(shown, "Containers", json_object());
	json_object_set_new(shown, "Options", options);
	json_object_set_new(shown, "Labels", json_object());
	return shown;
}

enum { CONFIGS_MAX = 64 };

/* What the user said for the driver is shown beside what was given to it. */
static void add_wanted_options(const Fl__NetworkSpec *spec, json_t *shown)
{
	const Fl__Driver *wanted = spec ? spec->driver_configuration : NULL;
	json_t *options = json_object_get(shown, "Options");

	for (size_t i = 0; wanted && i < wanted->n_options; i++) {
		const Fl__KeyValue *option = wanted->options[i];

		if (!json_is_object(options)) {
			options = json_object();
			json_object_set_new(shown, "Options", options);
		}
		if (!json_object_get(options, option->key))
			json_object_set_new(options, option->key,
					    json_string(option->value ? option->value : ""));
	}
}

/* The only place that the API has for it. */
static void add_warning(const Fl__Network *network, json_t *shown)
{
	if (!network->encrypted && network_asks_for_encryption(network->spec))
		json_object_set_new(json_object_get(shown, "Options"), "warning",
				    json_string("not encrypted: an earlier release took the option "
						"and did nothing about it"));
}

static json_t *show_network(const struct engine *engine, const Fl__Network *network,
			    Fl__NetworkResource *resource)
{
	const Fl__NetworkSpec *spec = network->spec;
	const Fl__IPAMOptions *given = network->ipam_options;
	Fl__NetworkIPAMConfig made[CONFIGS_MAX], *configs[CONFIGS_MAX + 1], six = FL__NETWORK_IPAMCONFIG__INIT;
	char gateway6[ADDRESS_TEXT_SIZE];
	Fl__NetworkIPAM ipam = FL__NETWORK_IPAM__INIT;
	json_t *shown;

	for (; given && ipam.n_config < given->n_configs && ipam.n_config < CONFIGS_MAX;
	     ipam.n_config++) {
		const Fl__IPAMConfig *from = given->configs[ipam.n_config];
		Fl__NetworkIPAMConfig *config = configs[ipam.n_config] = &made[ipam.n_config];

		fl__network_ipamconfig__init(config);
		config->subnet = from->subnet;
		config->ip_range = from->range;
		config->gateway = from->gateway;
	}
	six.subnet = network->ipv6_subnet;
	six.gateway = network_ipv6_gateway(network, gateway6);
	if (six.subnet)
		configs[ipam.n_config++] = &six;
	ipam.config = configs;
	ipam.driver = call_text("default");
	resource->ipam = &ipam;
	resource->scope = call_text("swarm");
	if (spec) {
		resource->enable_ipv6 = spec->ipv6_enabled;
		resource->internal = spec->internal;
		resource->attachable = spec->attachable;
		resource->ingress = spec->ingress;
		resource->has_enable_ipv6 = resource->has_internal = true;
		resource->has_attachable = resource->has_ingress = true;
		resource->n_labels = spec->n_labels;
		resource->labels = spec->labels;
	}
	if (network->driver_state) {
		resource->n_options = network->driver_state->n_options;
		resource->options = network->driver_state->options;
	}
	shown = json_map_encode(engine->json, &resource->base);
	add_wanted_options(spec, shown);
	add_warning(network, shown);
	json_object_set_new(shown, "Containers", json_null());
	return shown;
}

json_t *network_show(const struct engine *engine, const struct network_item *item)
{
	Fl__NetworkResource resource = FL__NETWORK_RESOURCE__INIT;

	resource.name = call_text(item->name);
	resource.id = call_text(item->id);
	resource.has_created = true;
	resource.created = item->created;
	resource.driver = call_text(network_driver(item));
	resource.has_enable_ipv4 = resource.enable_ipv4 = true;
	return item->network ? show_network(engine, item->network, &resource)
			     : show_local(engine, item, &resource);
}
