/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_MIRROR_H
#define FL_TESTS_UNIT_BPF_MIRROR_H
/* The state that packets leave behind: copies it from the host build into the BPF maps, and compares the two. */
#include "tests/unit/bpf/bpf_node.h"

static inline void mirror_clear(const struct bpf_map *map)
{
	uint64_t key[4];

	assert(bpf_map__key_size(map) <= sizeof(key));
	while (!bpf_map_get_next_key(bpf_map__fd(map), NULL, key))
		if (bpf_map_delete_elem(bpf_map__fd(map), key))
			abort();
}

static inline void mirror_put(const struct bpf_map *map, const void *key, const void *value)
{
	if (bpf_map_update_elem(bpf_map__fd(map), key, value, BPF_ANY))
		abort();
}

/* The way that has the hash, or else the first free one; NULL: the bucket is full. */
static inline struct lb_redirect *mirror_redirect(struct lb_redirect_bucket *buckets, uint32_t count, uint64_t hash)
{
	struct lb_redirect *way = buckets[(uint32_t)hash % count].way;

	for (int i = 0; i < LB_REDIRECT_WAYS; i++)
		if (!way[i].hash || way[i].hash == hash)
			return &way[i];
	return NULL;
}

static inline void mirror_flows(struct bpf_node *b, const struct lb_env *env)
{
	memcpy(b->maps.flows, env->tables->flows, CORPUS_FLOW_BUCKETS * sizeof(*b->maps.flows));
	for (uint32_t i = 0; i < env->spilled_count; i++)
		mirror_put(b->xdp->maps.fl_spill, &env->spilled[i].key, &env->spilled[i].value);
}

/* To every CPU. */
static inline void mirror_budget(struct bpf_node *b, const struct lb_env *env)
{
	struct fl_cpu *each = calloc((size_t)b->cpus, sizeof(*each));

	if (!each)
		abort();
	for (int cpu = 0; cpu < b->cpus; cpu++)
		each[cpu].budget = env->budget;
	mirror_put(b->xdp->maps.fl_cpu, &(uint32_t){0}, each);
	free(each);
}

static inline void mirror_all(struct bpf_node *b, const struct lb_env *env)
{
	mirror_clear(b->xdp->maps.fl_spill);
	mirror_clear(b->xdp->maps.fl_fragments);
	mirror_clear(b->xdp->maps.fl_aliases);
	mirror_flows(b, env);
	for (uint32_t i = 0; i < LB_HOST_FRAGMENTS && i < env->fragment_next; i++)
		mirror_put(b->xdp->maps.fl_fragments, &env->fragments[i].key, &env->fragments[i].value);
	for (uint32_t i = 0; i < LB_HOST_ALIASES && env->aliases[i].key.flow; i++)
		mirror_put(b->xdp->maps.fl_aliases, &env->aliases[i].key, &env->aliases[i].value);
	mirror_put(b->xdp->maps.fl_no_alias, &(uint32_t){0}, &(uint32_t){!env->aliases[0].key.flow});
	memcpy(b->marks, env->marks, sizeof(env->marks));
	memset(b->redirects, 0, LB_REDIRECT_BUCKETS * sizeof(*b->redirects));
	for (uint32_t i = 0; i < LB_HOST_REDIRECT_BUCKETS * LB_REDIRECT_WAYS; i++) {
		const struct lb_redirect *r = &env->redirects[i / LB_REDIRECT_WAYS].way[i % LB_REDIRECT_WAYS];

		if (r->hash)
			*mirror_redirect(b->redirects, LB_REDIRECT_BUCKETS, r->hash) = *r;
	}
}

static inline bool mirror_same_spill(const struct bpf_node *b, struct lb_env *env)
{
	const int fd = bpf_map__fd(b->xdp->maps.fl_spill);
	struct lb_spill_key key;
	uint32_t count = 0;
	uint64_t value;

	for (; !bpf_map_get_next_key(fd, count ? &key : NULL, &key); count++)
		if (bpf_map_lookup_elem(fd, &key, &value) || value != lb_env_spill_get(env, &key))
			return false;
	return count == env->spilled_count;
}

/* The first difference after a packet, or NULL. Of the redirects: the one of the last packet that missed.
 * filters: the large part of the marks too, where a difference stays for a later look. */
static inline const char *mirror_difference(const struct bpf_node *b, struct lb_env *env, bool filters)
{
	const uint64_t hash = env->arrival.hash;
	const struct lb_redirect *host = mirror_redirect(env->redirects, LB_HOST_REDIRECT_BUCKETS, hash);
	const struct lb_redirect *bpf = mirror_redirect(b->redirects, LB_REDIRECT_BUCKETS, hash);

	if (memcmp(b->maps.flows, env->tables->flows, CORPUS_FLOW_BUCKETS * sizeof(*b->maps.flows)) != 0)
		return "flows";
	if (memcmp(b->marks, env->marks, (filters ? LB_MARKS : NODE_TASKS + 1) * sizeof(*b->marks)) != 0)
		return "marks";
	if (!host || !bpf || memcmp(host, bpf, sizeof(*host)) != 0)
		return "redirects";
	if (memcmp(b->maps.backends, env->tables->backends, NODE_BACKENDS * sizeof(*b->maps.backends)) != 0)
		return "roster";
	return mirror_same_spill(b, env) ? NULL : "spilled flows";
}
#endif
