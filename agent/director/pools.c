// SPDX-License-Identifier: BSD-2-Clause
/* Takes the leader's pools, and reads the files that have changed. */
#include <errno.h>

#include "agent/director/internal.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/message_copy.h"
#include "dataplane/library/convert.h"
#include "dataplane/sync_status.h"

enum { HAND_OVER_MS = 6000 };

static bool is_listed(char *const *ids, size_t count, const char *id)
{
	for (size_t i = 0; i < count; i++)
		if (!strcmp(ids[i], id))
			return true;
	return false;
}

bool pool_is_directed_by(const Fl__MeshPool *told, const char *node_id)
{
	return !told->is_constrained || is_listed(told->directors, told->n_directors, node_id);
}

bool pool_is_copied_by(const Fl__MeshPool *told, const char *node_id)
{
	return told->n_copiers ? is_listed(told->copiers, told->n_copiers, node_id) : pool_is_directed_by(told, node_id);
}

void pool_read(struct pool *pool)
{
	AUTO_JSON json_t *document = json_loads(pool->told->file ?: "", 0, NULL);

	if (json_array_size(json_object_get(document, "services")) != 1)
		error_set(&pool->problem, -EBADMSG, "the leader's description of a service is damaged");
	else
		(void)mesh_read_for_cluster(document, "the leader's file", &pool->file, &pool->problem);
}

static void pool_free(struct pool *pool)
{
	free(pool->id);
	fl__mesh_pool__free_unpacked(pool->told, NULL);
	mesh_free(pool->file);
}

static int add_id(char ***ids, size_t *count, const char *id)
{
	char **more = (char **)reallocarray((void *)*ids, *count + 1, sizeof(**ids));

	if (!more)
		return -ENOMEM;
	*ids = more;
	more[*count] = strdup(id);
	if (!more[*count])
		return -ENOMEM;
	++*count;
	return 0;
}

/* A director that the leader drops may hold the service's address. It stays in its own lists until that and its flows have
 * moved. */
static int hand_over(const struct director *d, struct pool *pool, bool was_directed)
{
	const uint64_t now = uv_now(d->setup.loop);
	const uint64_t leaves_at = pool->leaves_at ?: now + HAND_OVER_MS;
	Fl__MeshPool *told = pool->told;

	pool->leaves_at = 0;
	if (pool->is_directed || !was_directed || !pool->file || now >= leaves_at)
		return 0;
	if (!pool->file->services->balancing.announce || !told->n_directors || told->n_directors >= DP_SYNC_NODES_MAX)
		return 0;
	pool->leaves_at = leaves_at;
	pool->is_directed = true;
	if (told->n_copiers && add_id(&told->copiers, &told->n_copiers, d->node_id))
		return -ENOMEM;
	return add_id(&told->directors, &told->n_directors, d->node_id);
}

/* A node that was down has missed the command's survey, and sees only its result. */
static int follow_overrides(struct director *d, const Fl__MeshPool *old, const Fl__MeshPool *told)
{
	struct overrides decided = {0};
	int err;

	if (!old || !strcmp(old->overrides ?: "", told->overrides ?: ""))
		return 0;
	err = overrides_add_changed(&decided, old->overrides, told->overrides);
	director_end_overrides(d, &decided);
	overrides_free(&decided);
	return err;
}

/* old: what the node had of it, or zeros. */
static int take_pool(struct director *d, const Fl__MeshService *from, struct pool *old, struct pool *pool)
{
	*pool = (struct pool){.id = strdup(from->id), .told = message_copy(&from->pool->base), .leaves_at = old->leaves_at};
	if (!pool->id || !pool->told)
		return -ENOMEM;
	if (old->file && !strcmp(old->told->file, pool->told->file ?: ""))
		pool->file = steal_ptr(&old->file);
	else
		pool_read(pool);
	pool->is_directed = pool->file && pool_is_directed_by(from->pool, d->node_id);
	if (hand_over(d, pool, old->is_directed))
		return -ENOMEM;
	if (follow_overrides(d, old->told, pool->told))
		return -ENOMEM;
	return overrides_parse(from->pool->overrides, &d->told);
}

void pools_clear(struct director *d)
{
	for (size_t i = 0; i < d->pool_count; i++)
		pool_free(&d->pools[i]);
	free(d->pools);
	d->pools = NULL;
	d->pool_count = 0;
}

static int take_pools(struct director *d)
{
	struct pool *pools = calloc(d->state->services.count + 1, sizeof(*pools));
	size_t count = 0, old = 0;
	int err = pools ? 0 : -ENOMEM;

	overrides_free(&d->told);
	for (size_t i = 0; !err && i < d->state->services.count; i++) {
		const Fl__MeshService *from = mesh_state_service(d->state, i);
		bool is_known;

		if (!from->pool)
			continue;
		while (old < d->pool_count && strcmp(d->pools[old].id, from->id) < 0)
			old++;
		is_known = old < d->pool_count && !strcmp(d->pools[old].id, from->id);
		err = take_pool(d, from, is_known ? &d->pools[old] : &(struct pool){0}, &pools[count++]);
	}
	pools_clear(d);
	d->pools = pools;
	d->pool_count = count;
	if (err)
		pools_clear(d);
	return err;
}

int pools_follow(struct director *d)
{
	struct mesh configured = {0};
	struct error error;
	int err = take_pools(d);

	if (!err)
		err = pools_compose(d, d->pools, d->pool_count, &configured);
	if (!err)
		err = supervisor_follow(d->supervisor, &configured, &error);
	if (!err)
		supervisor_settle(d->supervisor);
	d->mesh = supervisor_mesh(d->supervisor);
	pools_decompose(&configured);
	return err;
}
