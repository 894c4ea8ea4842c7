// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/ipv6_maps.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/xdp/span.h"

const char *const ipv6_map_names[IPV6_MAP_COUNT] = {
    [IPV6_MAP_CONFIG] = "fl_config6",     [IPV6_MAP_PORTS] = "fl_ports6", [IPV6_MAP_SETTINGS] = "fl_settings6",
    [IPV6_MAP_ADDRESSES] = "fl_addresses6", [IPV6_MAP_TASKS] = "fl_tasks6", [IPV6_MAP_FLOWS] = "fl_flows6",
    [IPV6_MAP_SPILL] = "fl_spill6",       [IPV6_MAP_REASONS] = "fl_reasons6",
};

static const char *path_of(char path[PATH_MAX], const char *pin_dir, const char *name)
{
	snprintf(path, PATH_MAX, "%s/maps/%s", pin_dir, name);
	return path;
}

static size_t whole_pages(size_t bytes)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);

	return (bytes + page - 1) / page * page;
}

static void *map_nothing(void *at, size_t bytes)
{
	return mmap(at, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (at ? MAP_FIXED : 0), -1, 0);
}

static int map_front(const struct ipv6_maps *m, enum ipv6_map map, size_t bytes)
{
	int err;

	if (mmap(m->at[map], bytes, m->writes ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED | MAP_FIXED, m->fd[map], 0) !=
	    MAP_FAILED)
		return 0;
	err = -errno;
	map_nothing(m->at[map], bytes);
	return err;
}

static int open_map(struct ipv6_maps *m, const char *pin_dir, enum ipv6_map map)
{
	struct bpf_map_info info = {0};
	uint32_t length = sizeof(info);
	char path[PATH_MAX];
	void *at;

	m->fd[map] = bpf_obj_get(path_of(path, pin_dir, ipv6_map_names[map]));
	if (m->fd[map] < 0 || bpf_obj_get_info_by_fd(m->fd[map], &info, &length))
		return -errno;
	if (map > IPV6_MAP_FLOWS)
		return 0;
	m->bytes[map] = whole_pages((size_t)info.value_size * info.max_entries);
	m->span[map] = span_of(m->bytes[map], info.value_size, map == IPV6_MAP_TASKS ? LB_TASKS_MAX : 0);
	at = map == IPV6_MAP_FLOWS ? map_nothing(NULL, m->span[map]) : span_reserve(m->span[map]);
	if (at == MAP_FAILED)
		return -errno;
	m->at[map] = at;
	if (map != IPV6_MAP_FLOWS)
		return map_front(m, map, m->bytes[map]);
	m->tables.flow_buckets = info.max_entries;
	return 0;
}

static void release(struct ipv6_maps *m, int opened)
{
	for (int i = 0; i < opened; i++) {
		if (m->at[i])
			munmap(m->at[i], m->span[i]);
		if (m->fd[i] >= 0)
			close(m->fd[i]);
	}
	*m = (struct ipv6_maps){0};
}

int ipv6_maps_open(struct ipv6_maps *m, const char *pin_dir, bool writes, bool all_flows)
{
	int opened = 0, err = 0;

	*m = (struct ipv6_maps){.writes = writes};
	while (opened < IPV6_MAP_COUNT && !err)
		err = open_map(m, pin_dir, (enum ipv6_map)opened++);
	if (!err && all_flows)
		err = ipv6_maps_reach(m, m->tables.flow_buckets);
	if (err) {
		release(m, opened);
		return err;
	}
	m->tables.config = m->at[IPV6_MAP_CONFIG];
	m->tables.ports = m->at[IPV6_MAP_PORTS];
	m->tables.settings = m->at[IPV6_MAP_SETTINGS];
	m->tables.addresses = m->at[IPV6_MAP_ADDRESSES];
	m->tables.tasks = m->at[IPV6_MAP_TASKS];
	m->tables.flows = m->at[IPV6_MAP_FLOWS];
	return 0;
}

void ipv6_maps_close(struct ipv6_maps *m)
{
	release(m, m->tables.config ? IPV6_MAP_COUNT : 0);
}

int ipv6_maps_reach(struct ipv6_maps *m, uint32_t buckets)
{
	const size_t bytes = whole_pages(buckets * sizeof(struct lb_flow_bucket6));
	int err;

	if (bytes <= m->flows_here)
		return 0;
	if (bytes > m->bytes[IPV6_MAP_FLOWS])
		return -ERANGE;
	err = map_front(m, IPV6_MAP_FLOWS, bytes);
	m->flows_here = err ? 0 : bytes;
	return err;
}

void ipv6_maps_rest(struct ipv6_maps *m)
{
	if (m->flows_here)
		map_nothing(m->at[IPV6_MAP_FLOWS], m->flows_here);
	m->flows_here = 0;
}

void ipv6_maps_each_spilled(const struct ipv6_maps *m,
			    void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow),
			    void *context)
{
	enum { BATCH = 512 };
	struct lb_spill_key keys[BATCH];
	struct lb_spilled6 flows[BATCH];
	bool more = m->tables.config;
	uint32_t position = 0;

	for (void *from = NULL; more; from = &position) {
		uint32_t count = BATCH;

		more = !bpf_map_lookup_batch(m->fd[IPV6_MAP_SPILL], from, &position, keys, flows, &count, NULL);
		if (!more && errno != ENOENT) /* which is the table's end */
			return;
		for (uint32_t i = 0; i < count; i++)
			each(context, &keys[i], &flows[i]);
	}
}

int ipv6_maps_reasons(const struct ipv6_maps *m, struct lb_reason_counters *out)
{
	const int cpus = libbpf_num_possible_cpus();
	struct lb_reason_counters *all;
	const uint32_t key = 0;
	int err;

	*out = (struct lb_reason_counters){0};
	if (!m->tables.config)
		return -ENOENT;
	all = calloc((size_t)cpus, sizeof(*all));
	if (!all)
		return -ENOMEM;
	err = bpf_map_lookup_elem(m->fd[IPV6_MAP_REASONS], &key, all) ? -errno : 0;
	for (int cpu = 0; cpu < cpus; cpu++)
		for (int i = 0; i < LB_REASONS_MAX; i++)
			out->packets[i] += all[cpu].packets[i];
	free(all);
	return err;
}
