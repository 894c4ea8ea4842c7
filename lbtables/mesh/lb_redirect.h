/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_REDIRECT_H
#define FL_LBTABLES_MESH_LB_REDIRECT_H
/* The cache of redirects (struct lb_redirect). CPUs share it without locks: a torn entry is a wrong one. */
#include "lbtables/lb_env.h"

lb_inline struct lb_redirect_bucket *lb_redirects_of(struct lb_env *env, const struct lb_arrival *a)
{
	return lb_env_redirects(env, (uint32_t)a->hash % LB_REDIRECT_BUCKETS);
}

/* NULL: the flow has none. */
lb_inline const struct lb_redirect *lb_redirect_find(struct lb_env *env, const struct lb_arrival *a)
{
	const struct lb_redirect_bucket *bucket = lb_redirects_of(env, a);

	for (int i = 0; bucket && i < LB_REDIRECT_WAYS; i++)
		if (lb_read_once(&bucket->way[i].hash) == a->hash)
			return &bucket->way[i];
	return (const struct lb_redirect *)0;
}

lb_inline void lb_redirect_forget(struct lb_env *env, const struct lb_arrival *a)
{
	struct lb_redirect *redirect = (struct lb_redirect *)lb_redirect_find(env, a);

	if (redirect)
		lb_write_once(&redirect->hash, 0);
}

lb_cold int lb_redirect_note(struct lb_env *env, const struct lb_arrival *a, uint32_t vtep_be, uint32_t task)
{
	struct lb_redirect_bucket *bucket;
	struct lb_redirect *way;

	if (!env || !a)
		return 0;
	bucket = lb_redirects_of(env, a);
	if (!bucket)
		return 0;
	way = &bucket->way[a->coin % LB_REDIRECT_WAYS];
	for (int i = 0; i < LB_REDIRECT_WAYS; i++) {
		const uint64_t hash = lb_read_once(&bucket->way[i].hash);

		if (!hash || hash == a->hash) {
			way = &bucket->way[i];
			break;
		}
	}
	lb_write_once(&way->vtep_task, (uint64_t)task << 32 | vtep_be);
	lb_write_once(&way->hash, a->hash);
	return 0;
}
#endif
