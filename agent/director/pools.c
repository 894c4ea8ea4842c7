// SPDX-License-Identifier: BSD-2-Clause
/* From the leader's pools to a struct mesh, as static mode has one. */
#include <errno.h>

#include "agent/director/internal.h"
#include "agent/static/targets.h"
#include "control/base/json_auto.h"
#include "control/base/message_copy.h"
#include "dataplane/library/convert.h"
#include "dataplane/sync_status.h"

enum {
	SLICE_NS = 20000000, /* then the loop gets a turn, for Raft's heartbeats */
	HAND_OVER_MS = 6000,
};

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

static bool is_copied_by(const Fl__MeshPool *told, const char *node_id)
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

/* A machine that has joined again has two IDs, and is one director. */
static uint32_t add_node(struct mesh *mesh, const Fl__MeshNode *from)
{
	struct static_node *node = mesh->nodes;

	while (node < mesh->nodes + mesh->node_count && node->vtep.s_addr != from->vtep)
		node++;
	mesh->node_count += node == mesh->nodes + mesh->node_count;
	*node = (struct static_node){.vtep.s_addr = from->vtep,
				     .addresses = (struct in_addr *)from->addresses,
				     .address_count = (uint32_t)from->n_addresses,
				     .addresses6 = {(struct in6_addr *)(void *)from->addresses6.data,
						    (uint32_t)(from->addresses6.len / sizeof(struct in6_addr))}};
	return (uint32_t)(node - mesh->nodes);
}

/* A node that announces the service needs its floating addresses, even without a peer. */
static bool takes_part(const struct director *d, const struct pool *pool)
{
	return pool->is_directed && (pool->file->services->balancing.announce || is_copied_by(pool->told, d->node_id));
}

static void add_copiers(const struct director *d, const struct pool *pools, size_t count, struct mesh *mesh)
{
	/* For a proposal, any 16 stand for those that the leader will choose. */
	const uint32_t room = count && pools[count - 1].is_proposed ? DP_SYNC_NODES_MAX : UINT32_MAX;

	mesh->nodes[mesh->node_count++].vtep = d->vtep;
	for (size_t n = 0; n < d->state->nodes.count; n++) {
		const Fl__MeshNode *node = mesh_state_node_at(d->state, n);
		struct static_service *s = mesh->services;
		uint32_t index = MESH_NO_NODE;

		for (const struct pool *p = pools; p < pools + count; s += p++->is_directed) {
			if (!p->is_directed || !pool_is_directed_by(p->told, node->id))
				continue;
			if (!is_copied_by(p->told, node->id) || !is_copied_by(p->told, d->node_id)) {
				s->has_spares = true;
				continue;
			}
			if (index == MESH_NO_NODE && mesh->node_count >= room)
				continue;
			index = index == MESH_NO_NODE ? add_node(mesh, node) : index;
			s->idle_nodes &= index < 32 ? ~(1U << index) : ~0U;
		}
	}
	for (uint32_t i = 0; mesh->node_count < 32 && i < mesh->service_count; i++)
		mesh->services[i].idle_nodes &= (1U << mesh->node_count) - 1;
}

/* The rules for servers that are directors too must know the other directors as well. */
static void add_spares(const struct director *d, const struct pool *pools, size_t count, struct mesh *mesh)
{
	const uint32_t copiers = mesh->node_count;

	for (size_t n = 0; n < d->state->nodes.count; n++) {
		const Fl__MeshNode *node = mesh_state_node_at(d->state, n);
		bool directs = false;

		for (const struct pool *p = pools; p < pools + count && !directs; p++)
			directs = p->is_directed && pool_is_directed_by(p->told, node->id);
		if (directs)
			add_node(mesh, node);
	}
	mesh->spare_count = mesh->node_count - copiers;
}

/* 2: a source of the service; 1: maybe the gateway of its nat servers. */
static int use_of(const struct static_service *s, struct ip_address floating)
{
	bool has_nat = s->forward == LB_FORWARD_NAT;

	for (uint32_t i = 0; i < s->backend_count; i++)
		has_nat |= s->backends[i].forward == LB_FORWARD_NAT;
	return mesh_sources_have(s->sources, s->source_count, floating) ? 2 : has_nat;
}

/* The list is the cluster's. This node leaves an address to other directors that have more use for it. */
static void keep_own_floating(const struct director *d, const struct pool *pools, size_t count, struct mesh *mesh)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < mesh->floating_count; i++) {
		int uses[2] = {0};

		for (const struct pool *p = pools; p < pools + count; p++) {
			const int use = p->file ? use_of(p->file->services, mesh->floating[i]) : 0;
			const bool is_own = use && takes_part(d, p);

			if (use > uses[is_own])
				uses[is_own] = use;
		}
		if (uses[true] >= uses[false])
			mesh->floating[kept++] = mesh->floating[i];
	}
	mesh->floating_count = kept;
}

int pools_compose(const struct director *d, const struct pool *pools, size_t count, struct mesh *mesh)
{
	const struct mesh *settings = &(const struct mesh){0};

	for (size_t i = 0; i < count; i++)
		settings = pools[i].file ?: settings;
	*mesh = *settings;
	mesh->has_key = true;
	if (count && pools[count - 1].told->sync_key.len == sizeof(mesh->sync_key))
		memcpy(mesh->sync_key, pools[count - 1].told->sync_key.data, sizeof(mesh->sync_key));
	mesh->vxlan_port = (uint16_t)d->state->vxlan_port;
	snprintf(mesh->uplink, sizeof(mesh->uplink), "%s", d->uplink);
	mesh->service_count = 0;
	mesh->services = calloc(count + 1, sizeof(*mesh->services));
	mesh->nodes = calloc(d->state->nodes.count + 1, sizeof(*mesh->nodes));
	if (!mesh->services || !mesh->nodes)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++) {
		if (!pools[i].is_directed || !pools[i].file)
			continue;
		mesh->services[mesh->service_count] = *pools[i].file->services;
		mesh->services[mesh->service_count].has_spares = false;
		mesh->services[mesh->service_count++].idle_nodes =
		    takes_part(d, &pools[i]) ? ~1U : ~0U; /* this node is the first */
	}
	add_copiers(d, pools, count, mesh);
	add_spares(d, pools, count, mesh);
	keep_own_floating(d, pools, count, mesh);
	return 0;
}

void pools_decompose(struct mesh *mesh)
{
	free(mesh->services);
	free(mesh->nodes);
	*mesh = (struct mesh){0};
}

/* The service's check, and then those of its entries. */
static struct check_spec *check_at(const struct static_service *s, uint32_t i)
{
	return !i ? s->check : i <= s->backend_count ? s->backends[i - 1].check : s->named[i - 1 - s->backend_count].check;
}

static bool may_run(const char *directory, const char *program)
{
	size_t length = directory ? strlen(directory) : 0;

	while (length && directory[length - 1] == '/')
		length--;
	return length && !strncmp(program, directory, length) && strrchr(program, '/') == program + length;
}

static int check_commands(const struct director *d, const struct check_spec *all, struct error *error)
{
	for (uint32_t i = 0; all && i <= all->more; i++) {
		const struct check_request *r = &all[i].request;

		if (r->type != CHECK_COMMAND)
			continue;
		if (!may_run(d->setup.check_commands, (const char *)r->command.bytes))
			return error_set(
			    error, -EPERM,
			    "services[0]: its check may not run %.128s; start fairleadd with --check-commands DIR, and put the program there",
			    r->command.bytes);
		if (strcmp(r->user, CHECK_USER) != 0)
			return error_set(error, -EPERM,
					 "services[0]: in a cluster, a check's command runs as " CHECK_USER
					 "; remove \"user\" and \"notify_user\"");
	}
	return 0;
}

int pool_check_checks(const struct director *d, const struct mesh *mesh, struct static_service *s, bool await_network,
		      struct error *error)
{
	struct mesh alone = *mesh;

	for (uint32_t i = 0; i <= s->backend_count + s->named_count; i++)
		if (check_commands(d, check_at(s, i), error))
			return error->code;
	alone.services = s;
	alone.service_count = 1;
	return targets_validate(&alone, &d->host, await_network, error);
}

struct fitting {
	const struct director *director;
	struct pool *pool;
	struct error logged;
};

/* A position in this node's mesh means nothing to the reader. */
static void log_warning(void *context, struct error *warning)
{
	const struct fitting *f = context;
	const struct error was = *warning;

	if (!strncmp(was.message, "services[", strlen("services[")))
		error_set(warning, was.code, "service %s%s", f->pool->file->services->name, strchr(was.message, ':'));
	if (strcmp(warning->message, f->logged.message) != 0)
		f->director->setup.log(f->director->setup.context, warning->message);
}

static void note_problem(void *context, struct error *warning)
{
	const struct fitting *f = context;

	log_warning(context, warning);
	if (!f->pool->problem.code)
		f->pool->problem = *warning;
}

/* Other nodes may take what this one cannot, so it applies the rest. The data plane copes with a missing route by itself. */
static void fit_pool(struct director *d, struct pool *pool, struct static_service *s)
{
	struct fitting fitting = {d, pool, pool->problem};
	struct fit fit = {.mesh = &d->mesh, .host = &d->host, .await_network = true, .warn = note_problem, .context = &fitting};
	struct error error;

	pool->problem = (struct error){0};
	pool->cannot_check = pool_check_checks(d, &d->mesh, s, true, &error);
	if (pool->cannot_check)
		note_problem(&fitting, &error);
	for (uint32_t i = 0; pool->cannot_check && i <= s->backend_count + s->named_count; i++)
		if (check_at(s, i))
			check_spec_init(check_at(s, i), CHECK_NONE);
	fit_remove_servers(&fit, s, 0);
	resolver_expand(d->resolver, &fit, s);
	fit.warn = log_warning;
	if (!pool->cannot_check && fit_check_service(&fit, s, &error))
		note_problem(&fitting, &error);
	*pool->file->services = *s;
	pool->is_fitted = d->has_new_servers = true;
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

/* A director that the leader drops may hold the service's address. It stays in its own lists until that and its flows have moved. */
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

	if (!old || !d->local.count || !strcmp(old->overrides ?: "", told->overrides ?: ""))
		return 0;
	err = overrides_add_changed(&decided, old->overrides, told->overrides);
	director_end_overrides(d, &decided);
	overrides_free(&decided);
	return err;
}

/* old: what the node had of it, or zeros. Fitting changes a file, so it is read again for each. */
static int take_pool(struct director *d, const Fl__MeshService *from, struct pool *old, struct pool *pool)
{
	const bool stays = old->file && from->pool->file && !strcmp(old->told->file, from->pool->file) &&
			   !(old->is_fitted && (d->rereads || (d->retries && old->cannot_check) ||
						(d->has_new_names && old->file->services->named_count)));

	*pool = *old;
	pool->id = strdup(from->id);
	pool->told = message_copy(&from->pool->base);
	pool->file = stays ? old->file : NULL;
	pool->is_fitted &= stays;
	old->file = stays ? NULL : old->file;
	if (!stays && pool->told)
		pool_read(pool);
	pool->is_directed = pool->file && pool_is_directed_by(from->pool, d->node_id);
	if (!pool->id || !pool->told || hand_over(d, pool, old->is_directed))
		return -ENOMEM;
	if (follow_overrides(d, old->told, pool->told))
		return -ENOMEM;
	d->has_new_servers |= pool->is_directed != old->is_directed;
	return overrides_parse(from->pool->overrides, &d->told);
}

void pools_clear(struct director *d)
{
	pools_decompose(&d->mesh);
	for (size_t i = 0; i < d->pool_count; i++)
		pool_free(&d->pools[i]);
	free(d->pools);
	d->pools = NULL;
	d->pool_count = 0;
}

static int take_pools(struct director *d)
{
	struct pool *pools = calloc(d->state->services.count + 1, sizeof(*pools));
	size_t count = 0, old = 0, kept = 0;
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
		kept += is_known;
		err = take_pool(d, from, is_known ? &d->pools[old] : &(struct pool){0}, &pools[count++]);
	}
	d->has_new_servers |= kept != d->pool_count;
	d->rereads = d->retries = d->has_new_names = false;
	pools_clear(d);
	d->pools = pools;
	d->pool_count = count;
	if (err)
		pools_clear(d);
	return err;
}

int pools_follow(struct director *d)
{
	const size_t local_count = d->local.count;
	int err = take_pools(d) ?: pools_compose(d, d->pools, d->pool_count, &d->mesh) ?: resolver_set(d->resolver, &d->mesh, true);
	const uint64_t until = uv_hrtime() + SLICE_NS;
	struct static_service *s = d->mesh.services;

	if (err || resolver_is_pending(d->resolver))
		return err ?: -EAGAIN;
	for (struct pool *p = d->pools; p < d->pools + d->pool_count; s += p++->is_directed) {
		if (!p->is_directed || p->is_fitted)
			continue;
		fit_pool(d, p, s);
		if (uv_hrtime() > until)
			return -EAGAIN;
	}
	overrides_apply(&d->local, &d->mesh);
	if (d->local.count != local_count)
		(void)overrides_store(d->own_dir, &d->local, NULL);
	if (!d->has_new_servers)
		return 0;
	dp_plan_free(&d->sources);
	static_add_substitutes(&d->mesh, &d->host, &d->sources);
	err = targets_set(d->checks, &d->mesh, &d->host, &(struct error){0});
	d->has_new_servers = d->rereads = err; /* a check's program may have gone */
	d->watched = 0;
	return err;
}
