/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/allocator.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/network_check.h"
#include "control/engine/cluster/network_ipv6.h"
#include "control/engine/cluster/network_show.h"
#include "control/engine/cluster/service_spec.h"
#include "control/engine/cluster/shortage.h"
#include "control/store/encryption.h"

enum { CONFIGS_MAX = 64 };

/* A spec that borrows from the request. */
struct draft {
	Fl__NetworkSpec spec;
	Fl__Driver driver, ipam_driver;
	Fl__IPAMOptions ipam;
	Fl__IPAMConfig made[CONFIGS_MAX], *configs[CONFIGS_MAX];
};

static int take_ipam(const Fl__NetworkIPAM *wanted, struct draft *draft, struct error *error)
{
	fl__ipamoptions__init(&draft->ipam);
	fl__driver__init(&draft->ipam_driver);
	draft->ipam.driver = &draft->ipam_driver;
	draft->ipam.configs = draft->configs;
	draft->spec.ipam_options = &draft->ipam;
	if (!wanted)
		return 0;
	if (wanted->n_config > CONFIGS_MAX)
		return error_set(error, -EINVAL, "ipam configuration: more than %d subnets",
				   CONFIGS_MAX);
	draft->ipam_driver.name = wanted->driver;
	for (size_t i = 0; i < wanted->n_config; i++) {
		const Fl__NetworkIPAMConfig *from = wanted->config[i];
		Fl__IPAMConfig *config = &draft->made[draft->ipam.n_configs];

		if (network_config_is_ipv6(from))
			continue;
		fl__ipamconfig__init(config);
		config->subnet = from->subnet;
		config->range = from->ip_range;
		config->gateway = from->gateway;
		draft->configs[draft->ipam.n_configs++] = config;
	}
	return 0;
}

static int make_spec(const Fl__NetworkCreateRequest *wanted, struct draft *draft,
		     struct error *error)
{
	Fl__NetworkSpec *spec = &draft->spec;

	fl__network_spec__init(spec);
	fl__driver__init(&draft->driver);
	draft->driver.name = wanted->driver;
	draft->driver.n_options = wanted->n_options;
	draft->driver.options = wanted->options;
	spec->name = wanted->name;
	spec->n_labels = wanted->n_labels;
	spec->labels = wanted->labels;
	spec->driver_configuration = &draft->driver;
	spec->has_ipv6_enabled = spec->ipv6_enabled = network_wants_ipv6(wanted);
	spec->has_internal = spec->internal = wanted->internal;
	spec->has_attachable = spec->attachable = wanted->attachable;
	spec->has_ingress = spec->ingress = wanted->ingress;
	spec->scope = call_text("swarm");
	return take_ipam(wanted->ipam, draft, error);
}

/* Whether the name is free on this node; answers where it is not. */
static bool is_free(struct engine *engine, struct api_request *request,
		    const struct store_view *view, const char *name)
{
	struct network_item *items;
	bool taken = false, predefined = false;
	size_t count;

	if (network_items(engine, view, &items, &count)) {
		call_fail(request, -ENOMEM);
		return false;
	}
	for (size_t i = 0; i < count; i++) {
		if (strcmp(items[i].name, name) != 0)
			continue;
		taken = true;
		predefined |= !items[i].network && strcmp(name, "docker_gwbridge") != 0;
	}
	free(items);
	if (predefined)
		api_reply_error(request, 403,
				"operation is not permitted on predefined %s network ", name);
	else if (taken)
		api_reply_error(request, 409, "network with name %s already exists", name);
	return !taken;
}

static void create_in_cluster(struct engine *engine, struct api_request *request,
			      const struct store_view *view, const Fl__NetworkCreateRequest *wanted)
{
	const Fl__Network *ingress = wanted->ingress ? lookup_ingress(view) : NULL;
	Fl__Network network = FL__NETWORK__INIT;
	struct error error = {0};
	struct draft draft;
	char id[ID_SIZE], subnet6[ADDRESS_TEXT_SIZE];
	json_t *body;

	if (ingress) {
		api_reply_rpc(request, API_RPC_ALREADY_EXISTS,
			      "ingress network (%s) is already present", ingress->id);
		return;
	}
	if (service_spec_check_name(wanted->name, &error) || network_check(wanted, &error) ||
	    make_spec(wanted, &draft, &error) || network_ipv6_choose(view, wanted, subnet6, &error) ||
	    (network_asks_for_encryption(&draft.spec) && encryption_check_nodes(view, &error)) ||
	    allocator_check_network(view, &draft.spec, &error)) {
		if (error.code == -EOPNOTSUPP || error.code == -EPERM)
			api_reply_error(request, error.code == -EPERM ? 403 : 501, "%s",
					error.message);
		else
			api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
		return;
	}
	body = call_new_id(request, "Id", id);
	if (!body)
		return;
	json_object_set_new(body, "Warning", shortage_of_network(view, &draft.spec));
	network.id = id;
	network.spec = &draft.spec;
	network.ipv6_subnet = *subnet6 ? subnet6 : NULL;
	network.has_encrypted = network.encrypted = network_asks_for_encryption(&draft.spec);
	call_create(engine, request, &network.base, wanted->name, (struct call_answer){.status = 201, .body = body});
}

/* The network's key in a Compose file, which Compose sends as a label; NULL: another client asks. */
static const char *compose_key(const Fl__NetworkCreateRequest *wanted)
{
	for (size_t i = 0; i < wanted->n_labels; i++)
		if (strcmp(wanted->labels[i]->key, "com.docker.compose.network") == 0)
			return wanted->labels[i]->value;
	return NULL;
}

static void refuse_local(struct api_request *request, const Fl__NetworkCreateRequest *wanted,
			 bool is_manager)
{
	const char *driver = wanted->driver && *wanted->driver ? wanted->driver : "bridge";
	const char *key = compose_key(wanted);

	if (key)
		api_reply_error(
		    request, 501,
		    "networks of the driver \"%.64s\" are not supported. %s this line to "
		    "the Compose file, or merge it into the file's networks: section:\n"
		    "networks: {%.64s: {driver: overlay, attachable: true}}",
		    driver, is_manager ? "Add" : "Use a swarm manager (docker swarm init), and add",
		    key);
	else
		api_reply_error(
		    request, 501,
		    "networks of the driver \"%.64s\" are not supported. For containers that find "
		    "each other by name, on this node or several: docker swarm init; docker "
		    "network create --driver overlay --attachable NAME",
		    driver);
}

static void create(struct engine *engine, struct api_request *request,
		   const struct store_view *view)
{
	Fl__NetworkCreateRequest *wanted =
	    call_body(engine, request, &fl__network_create_request__descriptor);
	const char *driver = wanted && wanted->driver ? wanted->driver : "";
	const bool of_cluster = wanted && (strcmp(driver, "overlay") == 0 ||
					   (wanted->scope && strcmp(wanted->scope, "swarm") == 0));

	if (!wanted)
		return;
	if (!wanted->name || !*wanted->name)
		api_reply_error(request, 400, "network name cannot be empty");
	else if (of_cluster && !view)
		api_reply_not_manager(request, engine->state);
	else if (!is_free(engine, request, view, wanted->name))
		; /* it was answered */
	else if (wanted->config_only || (wanted->config_from && wanted->config_from->network &&
					 *wanted->config_from->network))
		api_reply_error(request, 501, "networks made of a configuration are not supported");
	else if (!of_cluster)
		refuse_local(request, wanted, view != NULL);
	else if (strcmp(driver, "overlay") != 0)
		api_reply_error(request, 501,
				"networks of the driver \"%.64s\" are not supported: use "
				"--driver overlay",
				*driver ? driver : "bridge");
	else
		create_in_cluster(engine, request, view, wanted);
	fl__network_create_request__free_unpacked(wanted, NULL);
}

void networks_create(struct api_request *request, void *engine)
{
	call_glance(engine, request, create);
}
