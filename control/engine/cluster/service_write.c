/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/allocator/allocator.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/random_name.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/network_check.h"
#include "control/engine/cluster/service_spec.h"
#include "control/engine/cluster/shortage.h"
#include "control/store/message.h"
#include "control/store/scale.h"
#include "control/store/servers.h"

/* With more services than this a random name may be taken, which is then said. */
enum { NAMES_USED_MAX = 2000 };

/* --- What a spec refers to, in the store --- */

/* Earlier releases took any, and a service that has them can still be updated. */
static bool has_attachment(const Fl__Service *service, const Fl__NetworkAttachmentConfig *wanted)
{
	const Fl__ServiceSpec *spec = service ? service->spec : NULL;
	const Fl__TaskSpec *task = spec ? spec->task_template : NULL;

	for (size_t i = 0; task && i < task->n_networks; i++)
		if (message_equal(&task->networks[i]->base, &wanted->base) == 1)
			return true;
	return false;
}

/* Users may name networks; specs hold their ids. False: it was answered. */
static bool find_networks(struct api_request *request, const struct store_view *view,
			  const char *service_id, Fl__TaskSpec *task)
{
	const Fl__Service *service = service_id ? store_get(view, STORE_SERVICE, service_id) : NULL;

	for (size_t i = 0; i < task->n_networks; i++) {
		Fl__NetworkAttachmentConfig *attachment = task->networks[i];
		const char *target = attachment->target ? attachment->target : "";
		const Fl__Network *network;
		struct error error;
		char *id;

		if (store_find(view, STORE_NETWORK, target, (const void **)&network, NULL)) {
			api_reply_not_found(request, "network", target);
			return false;
		}
		if (network->spec && network->spec->ingress) {
			api_reply_rpc(request, API_RPC_INVALID_ARGUMENT,
				      "Service cannot be explicitly attached to the ingress "
				      "network \"%s\"",
				      network->spec->name);
			return false;
		}
		id = strdup(network->id);
		if (!id) {
			call_fail(request, -ENOMEM);
			return false;
		}
		free(attachment->target);
		attachment->target = id;
		if (network_check_attachment(attachment, &error) &&
		    !has_attachment(service, attachment)) {
			api_reply_error(request, 501, "%s", error.message);
			return false;
		}
	}
	return true;
}

/* The names of those that are not there, "a, b". */
struct missing {
	size_t count;
	char names[256];
};

static void expect(struct missing *missing, const char *stored, const char *name)
{
	const size_t used = strlen(missing->names);

	if (stored && strcmp(stored, name) == 0)
		return;
	snprintf(missing->names + used, sizeof(missing->names) - used, "%s%s", used ? ", " : "",
		 name);
	missing->count++;
}

static int report(const struct missing *missing, const char *kind, struct error *error)
{
	if (!missing->count)
		return 0;
	return error_set(error, -EINVAL, "%s%s not found: %s", kind,
			   missing->count > 1 ? "s" : "", missing->names);
}

static int check_files(const struct store_view *view, const Fl__ContainerSpec *container,
		       struct error *error)
{
	struct missing secrets = {0}, configs = {0};

	for (size_t i = 0; i < container->n_secrets; i++) {
		const Fl__SecretReference *wanted = container->secrets[i];
		const Fl__Secret *secret = store_get(view, STORE_SECRET, wanted->secret_id);

		expect(&secrets, secret && secret->spec ? secret->spec->name : NULL,
		       wanted->secret_name);
	}
	for (size_t i = 0; i < container->n_configs; i++) {
		const Fl__ConfigReference *wanted = container->configs[i];
		const Fl__Config *config = store_get(view, STORE_CONFIG, wanted->config_id);

		expect(&configs, config && config->spec ? config->spec->name : NULL,
		       wanted->config_name);
	}
	return report(&secrets, "secret", error) ? error->code
						   : report(&configs, "config", error);
}

/* A service that is made without a name gets one that is free. */
static int give_name(const struct store_view *view, Fl__ServiceSpec *spec)
{
	char name[RANDOM_NAME_SIZE];
	const void *other;

	if (spec->name && *spec->name)
		return 0;
	do {
		const int rc = random_name(id_random_system, NULL, name);

		if (rc)
			return rc;
	} while (store_find(view, STORE_SERVICE, name, &other, NULL) == 0 &&
		 store_count(view, STORE_SERVICE) < NAMES_USED_MAX);
	free(spec->name);
	spec->name = strdup(name);
	return spec->name ? 0 : -ENOMEM;
}

/* A spec from the request's body that may be stored; NULL: it was answered. service_id: NULL for a
 * new one. */
static Fl__ServiceSpec *read_spec(struct engine *engine, struct api_request *request,
				  const struct store_view *view, const char *service_id)
{
	Fl__ServiceSpec *spec = call_body(engine, request, &fl__service_spec__descriptor);
	struct error error = {0};

	if (!spec)
		return NULL;
	if ((!service_id && give_name(view, spec)) || service_spec_settle(spec, &error) ||
	    service_spec_check(spec, &error) || service_spec_check_in_cluster(view, spec, &error) ||
	    (engine->ops->check_task && engine->ops->check_task(spec, &error)) ||
	    allocator_check_ports(view, service_id, spec, &error) ||
	    check_files(view, spec->task_template->container_spec, &error)) {
		if (error.code == -ENOMEM)
			call_fail(request, -ENOMEM);
		else
			api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
	} else if (service_spec_publishes(spec->endpoint_spec) && !lookup_ingress(view)) {
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "service needs ingress network, but no ingress network is present");
	} else if (find_networks(request, view, service_id, spec->task_template)) {
		return spec;
	}
	fl__service_spec__free_unpacked(spec, NULL);
	return NULL;
}

/* Returns the answer's body, which may be NULL. */
static json_t *with_warnings(json_t *body, const struct store_view *view, const char *service_id, const Fl__ServiceSpec *spec,
			     const Fl__ServiceSpec *asked)
{
	json_t *warnings = json_array();
	struct error warning;

	if (spec != asked && spec->mode->replicated->replicas != asked->mode->replicated->replicas)
		json_array_append_new(
		    warnings,
		    json_sprintf("%s scales by itself and has %zu replicas; to set the number, change its label " SCALE_LABEL,
				 spec->name, (size_t)spec->mode->replicated->replicas));

	if (service_spec_warns(view, spec, &warning))
		json_array_append_new(warnings, json_string(warning.message));
	shortage_of_service(view, service_id, spec, warnings);
	if (body && json_array_size(warnings))
		json_object_set(body, "Warnings", warnings);
	json_decref(warnings);
	return body;
}

/* False: it was answered. */
static bool check_servers(const struct engine *engine, struct api_request *request, const struct store_view *view,
			  const Fl__Service *service, char **overrides)
{
	struct error error;

	if (!engine->ops->check_servers || !engine->ops->check_servers(view, NULL, service, overrides, &error))
		return true;
	api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
	return false;
}

/* --- Create --- */

static bool is_job(const Fl__ServiceSpec *spec)
{
	return spec->mode && (spec->mode->replicated_job || spec->mode->global_job);
}

/* What nodes pull the image with. False: it was answered. */
static bool take_credentials(struct api_request *request, Fl__ContainerSpec *container,
			     const char *credentials)
{
	if (!credentials || !*credentials)
		return true;
	container->pull_options = strdup(credentials);
	if (!container->pull_options)
		call_fail(request, -ENOMEM);
	return container->pull_options;
}

void services_create(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	Fl__ServiceSpec *spec = read_spec(engine, request, view, NULL);
	Fl__Service service = FL__SERVICE__INIT;
	Fl__JobStatus job = FL__JOB_STATUS__INIT;
	struct scaled_spec scaled;
	char id[ID_SIZE];
	json_t *body;

	if (!spec)
		return;
	service.spec = scale_keep_replicas(spec, spec, &scaled);
	body =
	    check_servers(engine, request, view, &service, NULL) &&
		    take_credentials(request, spec->task_template->container_spec, api_request_header(request, "X-Registry-Auth"))
		? call_new_id(request, "ID", id)
		: NULL;
	if (body) {
		service.id = id;
		job.has_job_iteration = job.has_last_execution = true;
		job.last_execution = clock_wall_ns();
		service.job_status = is_job(spec) ? &job : NULL;
		call_create(
		    engine, request, &service.base, spec->name,
		    (struct call_answer){.status = 201, .body = with_warnings(body, view, NULL, service.spec, service.spec)});
	}
	fl__service_spec__free_unpacked(spec, NULL);
}

/* --- Update --- */

static void refuse_change(struct api_request *request, const char *why)
{
	api_reply_error(request, 501, "rpc error: code = Unimplemented desc = %s", why);
}

static bool is_same_mode(const Fl__ServiceMode *a, const Fl__ServiceMode *b)
{
	return a && b && !a->replicated == !b->replicated && !a->global == !b->global &&
	       !a->replicated_job == !b->replicated_job && !a->global_job == !b->global_job;
}

static const char *credentials_of(const Fl__ServiceSpec *spec)
{
	const Fl__TaskSpec *task = spec ? spec->task_template : NULL;

	return task && task->container_spec ? task->container_spec->pull_options : NULL;
}

/* Another task means another run of a job. */
static int count_run(const Fl__Service *service, Fl__Service *changed, Fl__JobStatus *job)
{
	const int same =
	    message_equal(&service->spec->task_template->base, &changed->spec->task_template->base);

	if (same != 0 || !is_job(changed->spec))
		return same < 0 ? same : 0;
	if (service->job_status)
		*job = *service->job_status;
	job->has_job_iteration = job->has_last_execution = true;
	job->job_iteration++;
	job->last_execution = clock_wall_ns();
	changed->job_status = job;
	return 0;
}

/*
 * The leader also writes a service, for its endpoint and the state of its update. That ends just when `docker service update`
 * does, so it would often refuse the next command. Only a change of the spec is a conflict.
 */
static bool has_current_spec(const Fl__Service *service, uint64_t version)
{
	return service->has_spec_version && service->spec_version <= version && version <= service->version;
}

static void propose_update(struct engine *engine, struct api_request *request, const struct store_view *view,
			   const Fl__Service *service, Fl__Service copy)
{
	Fl__Service *changed = &copy;
	Fl__JobStatus job = FL__JOB_STATUS__INIT;
	const int rc = count_run(service, changed, &job);
	const Fl__ServiceSpec *asked = changed->spec;
	AUTO_FREE char *overrides = NULL;
	struct call_answer answer = {.status = 200};
	struct scaled_spec scaled;

	changed->spec = scale_keep_replicas(service->spec, changed->spec, &scaled);
	changed->scale_status = changed->spec == asked ? NULL : service->scale_status;

	if (!check_servers(engine, request, view, changed, &overrides))
		return;
	changed->server_overrides = overrides;
	changed->previous_spec = service->spec;
	changed->has_previous_spec_version = service->has_spec_version;
	changed->previous_spec_version = service->spec_version;
	if (rc) {
		call_fail(request, rc);
		return;
	}
	if (has_current_spec(service, changed->version)) {
		changed->version = service->version;
		answer.again = services_update;
	}
	answer.body = with_warnings(json_pack("{s:n}", "Warnings"), view, service->id, changed->spec, asked);
	call_update(engine, request, &changed->base, answer);
}

static void roll_back(struct engine *engine, struct api_request *request, const struct store_view *view,
		      const Fl__Service *service, uint64_t version)
{
	Fl__UpdateStatus status = FL__UPDATE_STATUS__INIT;
	Fl__Service changed = *service;
	struct error error;

	if (!service->previous_spec) {
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION,
			      "service %s does not have a previous spec", service->id);
		return;
	}
	if (service_spec_check_in_cluster(view, service->previous_spec, &error) ||
	    allocator_check_ports(view, service->id, service->previous_spec, &error)) {
		api_reply_rpc(request, API_RPC_FAILED_PRECONDITION, "%s", error.message);
		return;
	}
	status.has_state = status.has_started_at = true;
	status.state = FL__UPDATE_STATUS__STATE__ROLLBACK_STARTED;
	status.started_at = clock_wall_ns();
	status.message = call_text("manually requested rollback");
	changed.version = version;
	changed.spec = service->previous_spec;
	changed.update_status = &status;
	propose_update(engine, request, view, service, changed);
}

static void change_spec(struct engine *engine, struct api_request *request,
			const struct store_view *view, const Fl__Service *service, uint64_t version)
{
	const char *from = api_query_get(api_request_query(request), "registryAuthFrom");
	const char *credentials = api_request_header(request, "X-Registry-Auth");
	Fl__ServiceSpec *spec = read_spec(engine, request, view, service->id);
	Fl__Service changed = *service;

	if (!spec)
		return;
	if (!credentials || !*credentials)
		credentials = credentials_of(from && strcmp(from, "previous-spec") == 0
						 ? service->previous_spec
						 : service->spec);
	if (!is_same_mode(service->spec->mode, spec->mode)) {
		refuse_change(request, "service mode change is not allowed");
	} else if (strcmp(service->spec->name, spec->name) != 0) {
		refuse_change(request, "renaming services is not supported");
	} else if (take_credentials(request, spec->task_template->container_spec, credentials)) {
		changed.version = version;
		changed.spec = spec;
		changed.update_status = NULL;
		propose_update(engine, request, view, service, changed);
	}
	fl__service_spec__free_unpacked(spec, NULL);
}

void services_update(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	const char *rollback = api_query_get(api_request_query(request), "rollback");
	const Fl__Service *service;
	uint64_t version;

	if (!call_version(request, "service", &version))
		return;
	service = lookup_object(request, view, STORE_SERVICE);
	if (!service)
		return;
	if (!rollback || !*rollback || strcmp(rollback, "none") == 0)
		change_spec(engine, request, view, service, version);
	else if (strcmp(rollback, "previous") == 0)
		roll_back(engine, request, view, service, version);
	else
		api_reply_error(request, 400, "unrecognized rollback option %.64s", rollback);
}
