// SPDX-License-Identifier: BSD-2-Clause
/* From a mesh file to the store's objects. The rules of `docker service` then run on a copy of the store that has them all. */
#include <errno.h>

#include "agent/engine/balancer/change.h"
#include "agent/static/difference.h"
#include "control/allocator/allocator.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/service_spec.h"
#include "control/mesh/pool.h"
#include "control/store/cluster_ports.h"
#include "lbtables/array.h"

enum { PORTS_MAX = 20000 }; /* a service's object holds each port four times */

static void free_message(void *at)
{
	protobuf_c_message_free_unpacked(*(void **)at, NULL);
}
#define AUTO_MESSAGE __attribute__((cleanup(free_message)))

int change_refuse(const struct change *c, size_t index, const char *rest, struct error *error)
{
	error_set(error, -EINVAL, "%s: services[%zu]%s", c->file_name ?: "", index, rest);
	file_name_positions(c->file, c->file_name ? SIZE_MAX : 0, error);
	return -EINVAL;
}

/* For the error that has just been set. */
static int refuse(struct change *c, size_t index)
{
	struct error why;

	error_set(&why, 0, ": %s", c->error.message);
	return change_refuse(c, index, why.message, &c->error);
}

static int added(struct change *c, int err)
{
	if (!err || err == -ENOMEM)
		return err;
	return error_set(&c->error, -EINVAL,
			 "the change is larger than one transaction of %d MiB; apply the services in several files",
			 STORE_TRANSACTION_SIZE_MAX >> 20);
}

static json_t *labels_of(Fl__KeyValue *const *labels, size_t count)
{
	json_t *object = json_object();

	for (size_t i = 0; i < count; i++)
		json_object_set_new(object, labels[i]->key, json_string(labels[i]->value ?: ""));
	return object;
}

static json_t *ports_of(const struct static_service *s)
{
	json_t *ports = json_array();

	for (const struct dp_port *p = s->ports; p < s->ports + s->port_count; p++)
		for (uint32_t number = p->published; number <= dp_port_last(p); number++)
			json_array_append_new(ports,
					      json_pack("{ss si si}", "Protocol", p->protocol == IPPROTO_UDP ? "udp" : "tcp",
							"PublishedPort", number, "TargetPort", p->last ? number : p->target));
	return ports;
}

/* A manager that does not know the label would refuse each further change of the service. */
static void spare_older_nodes(struct change *c, const char *service, json_t *labels)
{
	struct error why = {0};

	if (!json_object_get(labels, SERVERS_ORDER_LABEL))
		return;
	if (!balancing_check_level(c->view, SERVERS_ORDER_LEVEL, SERVERS_ORDER_LABEL, &why))
		return;
	json_object_del(labels, SERVERS_ORDER_LABEL);
	json_array_append_new(c->warnings, json_sprintf("service %s: its servers get the order of their addresses, because a node "
							"runs an older release; apply the file again after the upgrade",
							service));
}

/* The labels that a service has before the file's are written. */
static json_t *first_labels(const struct change *c, const char *name, const Fl__Service *old)
{
	if (old)
		return labels_of(old->spec->labels, old->spec->n_labels);
	if (json_object_get(c->restored, name))
		return json_copy(json_object_get(json_object_get(c->restored, name), "labels"));
	return json_pack("{ss}", SERVERS_APPLIED_LABEL, "true");
}

/* Those that hold in the new mesh, as by file_keep_overrides. */
static int keep_overrides(const struct change *c, const char *name, const Fl__Service *old, const struct mesh *mesh, char **kept)
{
	const char *restored = json_text(json_object_get(c->restored, name), "overrides");

	if (restored)
		return file_keep_overrides(restored, mesh, kept);
	return old ? file_keep_overrides(old->server_overrides, mesh, kept) : 0;
}

/* The spec of a new service, but with those labels of the old one that no file expresses. */
static int make_spec(struct change *c, json_t *entry, const struct static_service *s, const Fl__Service *old,
		     Fl__ServiceSpec **spec)
{
	AUTO_JSON json_t *labels = first_labels(c, s->name, old), *json = NULL;

	if (old && !service_has_pool(old->spec))
		return error_set(&c->error, -EINVAL, "a service of containers is called %s; use another name", s->name);
	if (dp_ports_count(s->ports, s->port_count) > PORTS_MAX)
		return error_set(&c->error, -EINVAL, "a cluster's service has at most %d ports; divide them among several",
				 PORTS_MAX);
	servers_write_labels(entry, labels);
	spare_older_nodes(c, s->name, labels);
	json = json_pack("{ss sO s{so} s{s{si}} s{s{ss} s{sO*}}}", "Name", s->name, "Labels", labels, "EndpointSpec", "Ports",
			 ports_of(s), "Mode", "Replicated", "Replicas", 0, "TaskTemplate", "ContainerSpec", "Image", SERVERS_IMAGE,
			 "Placement", "Constraints", json_object_get(entry, "constraints"));
	if (!json)
		return -ENOMEM;
	if (json_map_decode(c->json, &fl__service_spec__descriptor, json, (ProtobufCMessage **)spec, NULL))
		return error_set(&c->error, -EINVAL, "\"constraints\" must be a list such as [\"node.labels.role==edge\"]");
	return service_spec_settle(*spec, &c->error);
}

static bool differ(const json_t *a, const json_t *b, const char *key)
{
	return json_object_get(a, key) != json_object_get(b, key) && !json_equal(json_object_get(a, key), json_object_get(b, key));
}

/* *claims: it takes ports that it did not have. It gives up the old ones at once, so that two services can exchange theirs. */
static int update_service(struct change *c, size_t index, const struct mesh *mesh, const Fl__Service *old,
			  const Fl__ServiceSpec *wanted, bool *claims)
{
	AUTO_JSON json_t *was = servers_entry(old->spec, NULL), *is = servers_entry(wanted, NULL);
	Fl__Endpoint endpoint = FL__ENDPOINT__INIT;
	AUTO_FREE char *overrides = NULL;
	Fl__TaskSpec task = *old->spec->task_template;
	Fl__Placement placement = *(task.placement ?: wanted->task_template->placement);
	Fl__ServiceSpec spec = *old->spec;
	Fl__Service service = *old;

	if (json_equal(was, is) && !json_object_get(c->restored, spec.name))
		return 0;
	if (keep_overrides(c, spec.name, old, mesh, &overrides))
		return -ENOMEM;
	if (json_equal(was, is) && !strcmp(overrides ?: "", old->server_overrides ?: ""))
		return 0;
	spec.labels = wanted->labels;
	spec.n_labels = wanted->n_labels;
	if (differ(was, is, "constraints")) {
		placement.constraints = wanted->task_template->placement->constraints;
		placement.n_constraints = wanted->task_template->placement->n_constraints;
		task.placement = &placement;
		spec.task_template = &task;
	}
	if (differ(was, is, "ports") || differ(was, is, "addresses") || differ(was, is, "families")) {
		endpoint.virtual_ips = old->endpoint ? old->endpoint->virtual_ips : NULL;
		endpoint.n_virtual_ips = old->endpoint ? old->endpoint->n_virtual_ips : 0;
		spec.endpoint_spec = wanted->endpoint_spec;
		service.endpoint = &endpoint;
		*claims = true;
	}
	c->concerns_all |= differ(was, is, "addresses") || differ(was, is, "announce") || differ(was, is, "constraints");
	service.spec = &spec;
	service.previous_spec = old->spec;
	service.has_previous_spec_version = old->has_spec_version;
	service.previous_spec_version = old->spec_version;
	service.update_status = NULL;
	service.server_overrides = overrides;
	json_object_set_new(c->touched, spec.name, json_integer((json_int_t)index));
	return added(c, transaction_update(c->transaction, &service.base));
}

static int write_service(struct change *c, size_t index, json_t *entry, const struct mesh *mesh, bool *claims)
{
	const Fl__Service *old = service_named(c->view, mesh->services[index].name);
	Fl__Service service = FL__SERVICE__INIT;
	AUTO_MESSAGE Fl__ServiceSpec *spec = NULL;
	AUTO_FREE char *overrides = NULL;
	char id[ID_SIZE];
	int err;

	if (make_spec(c, entry, &mesh->services[index], old, &spec) || !spec)
		return refuse(c, index);
	if (old)
		return update_service(c, index, mesh, old, spec, claims);
	if (keep_overrides(c, spec->name, NULL, mesh, &overrides))
		return -ENOMEM;
	service.server_overrides = overrides;
	service.id = id;
	service.spec = spec;
	*claims = true;
	json_object_set_new(c->touched, spec->name, json_integer((json_int_t)index));
	err = id_generate(id_random_system, NULL, id);
	if (err)
		return err;
	return added(c, transaction_create(c->transaction, &service.base));
}

static int remove_services(struct change *c)
{
	struct store_iterator services;
	const Fl__Service *service;
	int err = 0;

	store_iterate(c->view, STORE_SERVICE, &services);
	while (!err && (service = store_next(&services))) {
		if (!json_object_get(c->removed, service->spec->name))
			continue;
		json_object_set_new(c->touched, service->spec->name, json_integer(-1));
		c->concerns_all = true;
		err = added(c, transaction_delete(c->transaction, STORE_SERVICE, service->id, service->version));
	}
	return err;
}

/* A change that claims ports writes the cluster too, so that of two such changes one has to be planned again. */
static int write_settings(struct change *c, bool claims, bool *changed)
{
	Fl__Cluster cluster = *store_cluster(c->view);
	Fl__ClusterSpec spec = *cluster.spec;
	AUTO_JSON json_t *was = labels_of(spec.labels, spec.n_labels), *json = json_pack("{so}", "Labels", json_copy(was));
	AUTO_MESSAGE Fl__ClusterSpec *wanted = NULL;

	servers_write_cluster_labels(c->file, json_object_get(json, "Labels"));
	*changed = !json_equal(was, json_object_get(json, "Labels"));
	c->concerns_all |= *changed;
	if (!claims && !*changed)
		return 0;
	if (json_map_decode(c->json, &fl__cluster_spec__descriptor, json, (ProtobufCMessage **)&wanted, &c->error))
		return c->error.code;
	spec.labels = wanted->labels;
	spec.n_labels = wanted->n_labels;
	cluster.spec = &spec;
	if (balancing_check_cluster_labels(c->view, &spec, &c->error))
		return -EINVAL;
	return added(c, transaction_update(c->transaction, &cluster.base));
}

/* The nodes get the user's own entry, so that their positions are those of the file. */
static int propose(struct change *c, const struct store_view *after, json_t *entry)
{
	const Fl__Service *service = service_named(after, json_text(entry, "name"));
	Fl__MeshPool *pool;

	if (service_spec_check(service->spec, &c->error))
		return -EINVAL;
	if (service_spec_check_in_cluster(after, service->spec, &c->error))
		return -EINVAL;
	if (allocator_check_ports(after, service->id, service->spec, &c->error))
		return -EINVAL;
	if (!lookup_ingress(after))
		return error_set(
		    &c->error, -EINVAL,
		    "the cluster has no ingress network; create one with: network create --ingress -d overlay ingress");
	if (!array_resize((void *)&c->proposal, c->proposal_count + 1, sizeof(Fl__MeshPool *)))
		return -ENOMEM;
	pool = mesh_pool_make(after, service, entry, NULL);
	if (!pool)
		return -ENOMEM;
	c->proposal[c->proposal_count++] = pool;
	if (c->file_name && pool->is_constrained && !pool->n_directors)
		return error_set(&c->error, -EINVAL, "no node satisfies its \"constraints\"; see: fairlead node ls");
	return 0;
}

static int propose_removals(struct change *c)
{
	const char *name;
	json_t *value;

	json_object_foreach (c->removed, name, value)
		if (!ARRAY_ADD(c->gone, c->gone_count, name))
			return -ENOMEM;
	return 0;
}

static bool lists(const json_t *list, const json_t *wanted)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_equal(json_array_get(list, i), wanted))
			return true;
	return false;
}

/* A file replaces the whole list, and no key says which nat service has an address as its servers' gateway. */
static void warn_of_lost_floating(struct change *c, const json_t *was, const json_t *is)
{
	const json_t *before = json_object_get(was, "floating"), *after = json_object_get(is, "floating");

	for (size_t i = 0; json_array_size(after) && i < json_array_size(before); i++) {
		const json_t *address = json_array_get(before, i);

		if (!lists(after, address))
			json_array_append_new(c->warnings, json_sprintf("%s is no longer in \"floating\"; list it in this file too "
									"if servers have it as their gateway",
									json_string_value(address)));
	}
}

static int review(struct change *c, const struct store_view *after, bool has_new_settings)
{
	AUTO_JSON json_t *was = file_export(c->view, c->touched, NULL), *is = file_export(after, c->touched, NULL);
	json_t *entry;
	size_t i;

	json_array_foreach (json_object_get(c->file, "services"), i, entry)
		if ((has_new_settings || json_object_get(c->touched, json_text(entry, "name"))) && propose(c, after, entry))
			return refuse(c, i);
	if (propose_removals(c))
		return -ENOMEM;
	if (cluster_ports_check_settings(after, store_cluster(c->view)->spec, store_cluster(after)->spec, &c->error))
		return c->error.code;
	if (c->file_name)
		warn_of_lost_floating(c, was, is);
	json_decref(c->lines);
	c->lines = mesh_difference(was, is);
	return 0;
}

static int try_out(struct change *c, bool has_new_settings)
{
	struct store *store = store_fork(c->view);
	struct store_result result = {0};
	size_t size;
	const void *bytes = transaction_bytes(c->transaction, &size);
	int err = store ? store_apply(store, store_view_index(c->view) + 1, bytes, size, &result) : -ENOMEM;

	for (size_t i = 0; !err && i < result.change_count; i++)
		if (result.outcomes[i] != STORE_DONE && result.outcomes[i] != STORE_ABANDONED)
			err = error_set(&c->error, -EINVAL, "%s",
					result.outcomes[i] == STORE_NAME_CONFLICT
					    ? "two services' names differ only in their case; rename one"
					    : store_outcome_text(result.outcomes[i]));
	if (!err)
		err = review(c, store_now(store), has_new_settings);
	store_result_clear(&result);
	store_free(store);
	return err;
}

/* Tasks take all connections while no server is usable, so the servers' verdicts do not tell whether such a service serves. */
static bool relies_on_servers(const struct store_view *view, const char *name)
{
	const Fl__Service *service = service_named(view, name);
	struct store_iterator services;

	if (service && file_has_tasks(service->spec))
		return false;
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (file_has_tasks(service->spec) && !strcmp(service_balancing(service->spec).canary_of, name))
			return false;
	return true;
}

/* A new service has nothing to lose, so only `verifies` makes the manager connect to its servers. */
static int choose_trials(struct change *c, const struct mesh *mesh, bool kept)
{
	for (size_t i = 0; i < json_array_size(json_object_get(c->file, "services")) && c->trials.count < TRIALS_MAX; i++) {
		const struct static_service *s = &mesh->services[i];
		const Fl__Service *old = service_named(c->view, s->name);
		AUTO_JSON json_t *was = NULL;

		if (!json_object_get(c->judged, s->name) || (!old && !c->verifies))
			continue;
		was = old ? servers_entry(old->spec, NULL) : NULL;
		if (trials_choose(&c->trials, s, was, kept))
			return -ENOMEM;
	}
	return 0;
}

/* `verifies` asks whether the whole file serves. The ports that change have the first claim to the trials. */
static int choose_judged(struct change *c, const struct mesh *mesh, bool has_new_settings)
{
	for (size_t i = 0; i < json_array_size(json_object_get(c->file, "services")); i++) {
		const char *name = mesh->services[i].name;
		const bool changes = has_new_settings || json_object_get(c->touched, name);

		if (!changes && !c->verifies)
			continue;
		if (relies_on_servers(c->view, name) && json_object_set_new(c->judged, name, json_boolean(changes)))
			return -ENOMEM;
	}
	if (choose_trials(c, mesh, false))
		return -ENOMEM;
	return c->verifies ? choose_trials(c, mesh, true) : 0;
}

int change_write(struct change *c)
{
	AUTO_MESH struct mesh *mesh = NULL;
	bool claims = false, has_new_settings = false;
	int err = file_check(c->view, c->file, c->file_name, c->removed, &mesh, &c->error);
	json_t *entry;
	size_t i;

	json_array_foreach (json_object_get(c->file, "services"), i, entry)
		if (!err)
			err = write_service(c, i, entry, mesh, &claims);
	if (!err)
		err = remove_services(c);
	if (!err)
		err = write_settings(c, claims, &has_new_settings);
	if (!err)
		err = try_out(c, has_new_settings);
	if (!err && !c->is_of_servers)
		err = choose_judged(c, mesh, has_new_settings);
	return err;
}
