/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/entries.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/kernel/load/pins.h"

enum { SPILL_BATCH = 512 };

static void sum_cpus(const struct xdp_maps *m, const uint64_t *values, uint64_t *sum, size_t words)
{
	memset(sum, 0, words * sizeof(*sum));
	for (int cpu = 0; cpu < m->cpus; cpu++)
		for (size_t w = 0; w < words; w++)
			sum[w] += values[(size_t)cpu * words + w];
}

int xdp_maps_sum(const struct xdp_maps *m, enum xdp_map map, unsigned int index, void *out, size_t size)
{
	uint64_t *values = calloc((size_t)m->cpus, size);
	int err = 0;

	if (!values)
		return -ENOMEM;
	if (bpf_map_lookup_elem(m->fd[map], &index, values))
		err = -errno;
	else
		sum_cpus(m, values, out, size / sizeof(*values));
	free(values);
	if (err)
		return err;
	return earlier_add(&m->earlier[map], index, 1, out, size);
}

static int read_range(int fd, uint32_t first, uint32_t count, uint32_t *keys, uint64_t *values)
{
	/* The kernel begins behind the key that it is given. */
	uint32_t before = first - 1, last, got = count;
	int err;

	if (!count)
		return 0;
	err = bpf_map_lookup_batch(fd, first ? &before : NULL, &last, keys, values, &got, NULL);
	if (err && errno != ENOENT) /* that is the map's end */
		return -errno;
	return got == count ? 0 : -ERANGE;
}

int xdp_maps_sum_range(const struct xdp_maps *m, enum xdp_map map, unsigned int first, unsigned int count, void *out, size_t size)
{
	const size_t words = size / sizeof(uint64_t);
	uint64_t *values = reallocarray(NULL, (size_t)count * (size_t)m->cpus + 1, size);
	uint32_t *keys = reallocarray(NULL, count + 1, sizeof(*keys));
	int err = -ENOMEM;

	if (values && keys)
		err = read_range(m->fd[map], first, count, keys, values);
	if (!err)
		for (size_t i = 0; i < count; i++)
			sum_cpus(m, &values[i * words * (size_t)m->cpus], (uint64_t *)out + i * words, words);
	free(values);
	free(keys);
	if (err)
		return err;
	return earlier_add(&m->earlier[map], first, count, out, size);
}

int xdp_maps_store(const struct xdp_maps *m, enum xdp_map map, unsigned int index, const void *value, size_t size)
{
	char *values = calloc((size_t)m->cpus, size);
	int err = 0;

	if (!values)
		return -ENOMEM;
	memcpy(values, value, size);
	earlier_clear(&m->earlier[map], index, size);
	if (bpf_map_update_elem(m->fd[map], &index, values, BPF_ANY))
		err = -errno;
	free(values);
	return err;
}

/* The maps in which 0.2.0 and its predecessors count. They stay pinned, because nothing can be added to a counter in use. */
static const struct {
	const char *name;
	size_t offset, size; /* in struct fl_counters */
} retired[] = {
    {"fl_reasons", offsetof(struct fl_counters, ipv4), 64 * sizeof(uint64_t)},
    {"fl_reasons6", offsetof(struct fl_counters, ipv6), 64 * sizeof(uint64_t)},
    {"fl_director_stats", offsetof(struct fl_counters, ipv4.packets[LB_REASON_SERVER_REQUEST]), 32 * sizeof(uint64_t)},
    {"fl_more_reasons", offsetof(struct fl_counters, ipv4.packets[LB_REASON_VIP_NO_TASK]), 64 * sizeof(uint64_t)},
    {"fl_hooks", offsetof(struct fl_counters, hooks), 3 * sizeof(uint64_t)},
};

int xdp_maps_counters(const struct xdp_maps *m, const char *pin_dir, struct fl_counters *out)
{
	bool has_hooks = m->fd[XDP_MAP_COUNTERS] >= 0;
	char path[PATH_MAX];
	int err;

	*out = (struct fl_counters){0};
	if (has_hooks) {
		err = xdp_maps_sum(m, XDP_MAP_COUNTERS, 0, out, sizeof(*out));
		if (err)
			return err;
	}
	for (size_t i = 0; i < sizeof(retired) / sizeof(retired[0]); i++) {
		struct earlier old = {.count = 1, .fd = {bpf_obj_get(pins_map_path(path, pin_dir, retired[i].name))}};

		if (old.fd[0] == -ENOENT)
			continue;
		if (old.fd[0] < 0)
			return old.fd[0];
		has_hooks |= retired[i].offset == offsetof(struct fl_counters, hooks);
		err = earlier_add(&old, 0, 1, (char *)out + retired[i].offset, retired[i].size);
		earlier_close(&old);
		if (err)
			return err;
	}
	return has_hooks ? 0 : -ENODATA;
}

static bool has_alias(const struct xdp_maps *m)
{
	struct lb_alias_key key;

	return !bpf_map_get_next_key(m->fd[XDP_MAP_ALIASES], NULL, &key) || errno != ENOENT;
}

void xdp_maps_note_aliases(const struct xdp_maps *m)
{
	const uint32_t zero = 0;
	uint32_t none = !has_alias(m);

	bpf_map_update_elem(m->fd[XDP_MAP_NO_ALIAS], &zero, &none, BPF_ANY);
	if (none && has_alias(m)) /* made meanwhile */
		bpf_map_update_elem(m->fd[XDP_MAP_NO_ALIAS], &zero, &zero, BPF_ANY);
}

/* The next entries of a spill table, at most SPILL_BATCH. */
struct batch {
	int fd; /* -1 after the last */
	bool has_begun;
	uint32_t position;
	struct lb_spill_key keys[SPILL_BATCH];
};

static uint32_t read_batch(struct batch *b, void *values)
{
	uint32_t count = SPILL_BATCH;

	if (bpf_map_lookup_batch(b->fd, b->has_begun ? &b->position : NULL, &b->position, b->keys, values, &count, NULL)) {
		b->fd = -1;
		return errno == ENOENT ? count : 0; /* that is the table's end */
	}
	b->has_begun = true;
	return count;
}

void xdp_maps_each_spilled(const struct xdp_maps *m, void (*each)(void *context, const struct lb_spill_key *key, uint64_t value),
			   void *context)
{
	struct batch batch = {.fd = m->fd[XDP_MAP_SPILL]};
	uint64_t values[SPILL_BATCH];

	while (batch.fd >= 0)
		for (uint32_t i = 0, count = read_batch(&batch, values); i < count; i++)
			each(context, &batch.keys[i], values[i]);
}

void xdp_maps_each_spilled6(const struct xdp_maps *m,
			    void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow),
			    void *context)
{
	struct batch batch = {.fd = m->fd[XDP_MAP_SPILL6]};
	struct lb_spilled6 flows[SPILL_BATCH];

	while (batch.fd >= 0)
		for (uint32_t i = 0, count = read_batch(&batch, flows); i < count; i++)
			each(context, &batch.keys[i], &flows[i]);
}
