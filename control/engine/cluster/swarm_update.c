/* SPDX-License-Identifier: BSD-2-Clause */
/* Changes of the cluster itself: its spec, join tokens, unlock key, and its root. */
#include <errno.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/base/nanoseconds.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/swarm_show.h"
#include "control/membership/founding.h"
#include "control/store/balancing.h"
#include "control/store/cluster_ports.h"

void swarm_unlock_key(struct engine *engine, struct api_request *request,
		      const struct store_view *view)
{
	const Fl__Cluster *cluster = store_cluster(view);
	const struct unlock_key *key = cluster ? founding_read_lock(cluster) : NULL;
	char text[UNLOCK_KEY_TEXT_SIZE] = "";

	(void)engine;
	if (key)
		unlock_key_format(key, text);
	api_reply_json(request, 200, json_pack("{s:s}", "UnlockKey", text));
}

static int check_spec(const Fl__ClusterSpec *spec, struct error *error)
{
	if (!spec->name || strcmp(spec->name, "default") != 0)
		return error_set(error, -EINVAL, "modification of cluster name is not allowed");
	return founding_check_spec(spec, error);
}

int swarm_check_task_defaults(const struct engine *engine, const Fl__ClusterSpec *spec,
			      struct error *error)
{
	Fl__ContainerSpec container = FL__CONTAINER_SPEC__INIT;
	Fl__ServiceSpec service = FL__SERVICE_SPEC__INIT;
	Fl__TaskSpec task = FL__TASK_SPEC__INIT;

	if (!spec || !spec->task_defaults || !spec->task_defaults->log_driver ||
	    !engine->ops->check_task)
		return 0;
	task.container_spec = &container;
	task.log_driver = spec->task_defaults->log_driver;
	service.task_template = &task;
	return engine->ops->check_task(&service, error);
}

/* What follows for the authority. cluster_ca_clear frees *out. */
static int change_authority(const Fl__Cluster *cluster, const Fl__ClusterSpec *spec,
			    const struct api_query *query, struct cluster_ca *out,
			    struct error *error)
{
	const bool worker = api_query_bool(query, "rotateWorkerToken", false);
	const bool manager = api_query_bool(query, "rotateManagerToken", false);
	const Fl__CAConfig *ca = spec->ca_config;
	struct cluster_ca now = {0};
	struct ca_wish wish = {0};
	int rc = founding_read_ca(cluster, &now);

	if (rc)
		return error_set(error, rc, "error loading cluster rootCA for update");
	if (ca) {
		wish.certificate = pem_of(ca->signing_ca_cert);
		wish.key = pem_of(ca->signing_ca_key);
		wish.force_rotate = ca->force_rotate;
	}
	rc = cluster_ca_update(&now, &wish, clock_wall_ns() / NS_PER_S, out, error);
	cluster_ca_clear(&now);
	if (rc || (!worker && !manager))
		return rc;
	rc = cluster_ca_rotate_tokens(out, worker, manager, id_random_system, NULL);
	if (rc)
		cluster_ca_clear(out);
	return rc ? error_set(error, rc, "no randomness for join tokens") : 0;
}

/* The key that is to be: the one there is, a new one, or none (*locked false). */
static int choose_key(const Fl__Cluster *cluster, const Fl__ClusterSpec *spec, bool rotate,
		      struct unlock_key *key, bool *locked)
{
	const struct unlock_key *now = founding_read_lock(cluster);

	*locked = spec->encryption_config && spec->encryption_config->auto_lock_managers;
	if (!*locked)
		return 0;
	if (now && !rotate) {
		*key = *now;
		return 0;
	}
	return unlock_key_generate(id_random_system, NULL, key);
}

static void apply(struct engine *engine, struct api_request *request, const Fl__Cluster *cluster,
		  Fl__ClusterSpec *spec, uint64_t version)
{
	const struct api_query *query = api_request_query(request);
	struct founding_authority authority;
	struct founding_lock lock;
	struct unlock_key key;
	struct error error = {0};
	Fl__Cluster changed = *cluster;
	struct cluster_ca ca = {0};
	Fl__CAConfig config;
	bool locked;
	int rc;

	if (check_spec(spec, &error) || swarm_check_task_defaults(engine, spec, &error) ||
	    change_authority(cluster, spec, query, &ca, &error)) {
		if (error.code == -EINVAL)
			api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
		else
			api_reply_rpc(request, API_RPC_UNKNOWN, "%s", error.message);
		return;
	}
	rc = choose_key(cluster, spec, api_query_bool(query, "rotateManagerUnlockKey", false), &key,
			&locked);
	changed.version = version;
	changed.spec = spec;
	if (spec->ca_config) {
		config = *spec->ca_config;
		config.signing_ca_cert = config.signing_ca_key = NULL; /* they are in root_ca */
	}
	if (!rc)
		rc = founding_write_ca(&ca, &authority, &changed);
	if (rc) {
		call_fail(request, rc);
	} else {
		founding_write_lock(locked ? &key : NULL, &lock, &changed);
		if (spec->ca_config)
			lock.spec.ca_config = &config;
		call_update(engine, request, &changed.base, (struct call_answer){.status = 200, .body = NULL});
	}
	cluster_ca_clear(&ca);
}

void swarm_update(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	const Fl__Cluster *cluster = store_cluster(view);
	struct founding_spec merged;
	struct error error;
	Fl__ClusterSpec *spec;
	uint64_t version;

	if (!call_version(request, "swarm", &version))
		return;
	if (!cluster) {
		api_reply_no_leader(request);
		return;
	}
	spec = call_body(engine, request, &fl__cluster_spec__descriptor);
	if (!spec)
		return;
	founding_merge_spec(cluster->spec, spec, &merged);
	if (balancing_check_cluster_labels(view, &merged.spec, &error) ||
	    cluster_ports_check_settings(view, cluster->spec, &merged.spec, &error) ||
	    (engine->ops->check_servers && engine->ops->check_servers(view, &merged.spec, NULL, NULL, &error)))
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
	else
		apply(engine, request, cluster, &merged.spec, version);
	fl__cluster_spec__free_unpacked(spec, NULL);
}
