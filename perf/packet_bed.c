// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_bed.h"

#include <errno.h>
#include <linux/membarrier.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include "dataplane/kernel/load/sizes.h"
#include "lbtables/mesh/lb_flow_entry.h"
#include "lbtables/packet/lb_hash.h"
#include "perf/harness.h"
#include "perf/network.h"
#include "perf/packet_director.h"
#include "perf/packet_ipv6.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/xdp.skel.h"
#include "bpf/xdp6.skel.h"
#include "perf/floors.skel.h"
#pragma GCC diagnostic pop

/* Readers run in test_run, never while this thread writes. Only a bed that measures the filling pays for membarrier. */
static void grace(void *context)
{
	const struct packet_bed *bed = context;

	if (!bed->wanted)
		syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0);
}

static int complain(const char *what, int err)
{
	fprintf(stderr, "packet: %s: %s\n", what, strerror(-err));
	return err;
}

static int load_uplink(struct packet_bed *bed, uint32_t flow_buckets, bool servers)
{
	struct bpf_program *program;
	int err = 0;

	bed->xdp = fl_xdp__open();
	if (!bed->xdp)
		return -errno;
	bpf_object__for_each_program (program, bed->xdp->obj)
		bpf_program__set_autoload(program, program == bed->xdp->progs.fl_uplink);
	if (flow_buckets)
		err = bpf_map__set_max_entries(bed->xdp->maps.fl_flows, flow_buckets);
	bed->xdp->rodata->fl_directs = servers;
	if (!err && servers)
		err = sizes_prepare(bed->xdp->obj, NULL, &(struct dp_options){.flows = (uint64_t)flow_buckets * LB_CONN_WAYS / 2},
				    FOR_SERVERS);
	if (!err)
		err = fl_xdp__load(bed->xdp);
	return err || !servers ? err : xdp_maps_adopt(&bed->director, bed->xdp->obj, FOR_SERVERS);
}

static int map_array(struct packet_bed *bed, struct bpf_map *map, void **out, uint32_t *count)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	size_t size = (size_t)bpf_map__value_size(map) * bpf_map__max_entries(map);
	void *p;

	size = (size + page - 1) & ~(page - 1);
	p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, bpf_map__fd(map), 0);
	if (p == MAP_FAILED)
		return -errno;
	bed->maps[bed->map_count].at = p;
	bed->maps[bed->map_count++].size = size;
	*out = p;
	if (count)
		*count = bpf_map__max_entries(map);
	return 0;
}

int packet_bed_map(struct packet_bed *bed, const struct packet_array *arrays, uint32_t count)
{
	int err = 0;

	for (uint32_t i = 0; i < count && !err; i++)
		err = map_array(bed, arrays[i].map, arrays[i].at, arrays[i].count);
	return err;
}

static int map_tables(struct packet_bed *bed)
{
	struct lb_tables *l = &bed->l;
	struct fl_xdp *x = bed->xdp;
	const uint32_t zero = 0, none = 1;
	const struct packet_array arrays[PACKET_MAPS] = {
	    {x->maps.fl_config, (void **)&l->config, NULL},
	    {x->maps.fl_ports, (void **)&l->ports, NULL},
	    {x->maps.fl_rings, (void **)&l->rings, &l->ring_count},
	    {x->maps.fl_settings, (void **)&l->settings, NULL},
	    {x->maps.fl_slots, (void **)&l->slots, &l->slot_count},
	    {x->maps.fl_backends, (void **)&l->backends, &l->backend_count},
	    {x->maps.fl_tasks, (void **)&l->tasks, NULL},
	    {x->maps.fl_vias, (void **)&l->vias, NULL},
	    {x->maps.fl_index, (void **)&l->index, &l->index_buckets},
	    {x->maps.fl_access, (void **)&l->access, NULL},
	    {x->maps.fl_loads, (void **)&l->loads, NULL},
	    {x->maps.fl_bindings, (void **)&l->bindings, &l->binding_buckets},
	    {x->maps.fl_flows, (void **)&l->flows, &l->flow_buckets},
	};
	int err = packet_bed_map(bed, arrays, PACKET_MAPS);

	l->slot_count *= 4; /* four to an element */
	if (!err && bpf_map_update_elem(bpf_map__fd(x->maps.fl_no_alias), &zero, &none, BPF_ANY))
		err = -errno; /* as xdp_maps_note_aliases has it on a new node */
	return err;
}

int packet_bed_open(struct packet_bed *bed, uint32_t flow_buckets, bool servers, uint32_t wanted,
		    const struct packet_peer_options *peer)
{
	int err;

	*bed = (struct packet_bed){.wanted = wanted};
	err = load_uplink(bed, flow_buckets, servers);
	if (err) {
		packet_bed_close(bed);
		return complain("cannot load the program", err);
	}
	err = map_tables(bed);
	if (!err)
		err = tables_open(&bed->l, grace, bed, &bed->tables);
	if (!err) {
		bed->floors = fl_floors__open_and_load();
		err = bed->floors ? 0 : -errno;
	}
	if (err) {
		packet_bed_close(bed);
		return complain("cannot set up", err);
	}
	bed->plan = &bed->floors->bss->floors_plan;
	bed->programs[PACKET_EMPTY] = bpf_program__fd(bed->floors->progs.floors_empty);
	bed->programs[PACKET_SWAP] = bpf_program__fd(bed->floors->progs.floors_swap);
	bed->programs[PACKET_ENCAPSULATE] = bpf_program__fd(bed->floors->progs.floors_encapsulate);
	bed->programs[PACKET_UPLINK] = bpf_program__fd(bed->xdp->progs.fl_uplink);
	bed->driver = bpf_program__fd(bed->floors->progs.floors_drive);
	bed->driver6 = bpf_program__fd(bed->floors->progs.floors_drive6);
	bed->tunnel_driver = bpf_program__fd(bed->floors->progs.floors_drive_tunnel);
	bed->target = bpf_map__fd(bed->floors->maps.floors_target);
	err = peer->file ? packet_peer_load(peer, &bed->peer, &bed->programs[PACKET_PEER]) : 0;
	if (err)
		packet_bed_close(bed);
	return err;
}

static bool is_named(const char *name, const char *names)
{
	const char *at = strstr(names, name);

	return at && (!at[strlen(name)] || at[strlen(name)] == ' ');
}

int packet_bed_load_beside(const struct packet_bed *bed, struct bpf_object *object, const char *names)
{
	struct bpf_program *program;
	struct bpf_map *map;
	int err = 0;

	bpf_object__for_each_program(program, object)
		bpf_program__set_autoload(program, is_named(bpf_program__name(program), names));
	bpf_object__for_each_map(map, object) {
		const struct bpf_map *same = bpf_object__find_map_by_name(bed->xdp->obj, bpf_map__name(map));

		if (!same && bed->xdp6 && bed->xdp6->obj != object)
			same = bpf_object__find_map_by_name(bed->xdp6->obj, bpf_map__name(map));
		if (!err && same && !bpf_map__is_internal(map))
			err = bpf_map__reuse_fd(map, bpf_map__fd(same));
	}
	return err ? err : bpf_object__load(object);
}

int packet_bed_open_uncounted(struct packet_bed *bed)
{
	int err;

	if (!packet_bed_wants(bed, PACKET_UNCOUNTED))
		return 0;
	bed->uncounted = fl_xdp__open();
	if (!bed->uncounted)
		return -errno;
	bed->uncounted->rodata->fl_counts_outcomes = false;
	err = packet_bed_load_beside(bed, bed->uncounted->obj, "fl_uplink");
	bed->programs[PACKET_UNCOUNTED] = bpf_program__fd(bed->uncounted->progs.fl_uplink);
	return err;
}

void packet_bed_close(struct packet_bed *bed)
{
	tables_close(bed->tables);
	xdp_maps_close(&bed->director);
	for (uint32_t i = 0; i < bed->map_count; i++)
		munmap(bed->maps[i].at, bed->maps[i].size);
	bpf_object__close(bed->peer);
	fl_floors__destroy(bed->floors);
	packet_director_close(bed);
	packet_ipv6_close(bed);
	fl_xdp__destroy(bed->uncounted);
	fl_xdp__destroy(bed->xdp);
	*bed = (struct packet_bed){0};
}

int packet_bed_aim(struct packet_bed *bed, enum packet_program program)
{
	uint32_t place = 0;

	if (bpf_map_update_elem(bed->target, &place, &bed->programs[program], BPF_ANY))
		return -errno;
	return packet_bed_wants(bed, PACKET_UPLINK6) ? packet_ipv6_enable(bed, program == PACKET_UPLINK6) : 0;
}

int packet_bed_run(struct packet_bed *bed, int program, const uint8_t *frame, uint32_t length,
		   uint32_t repeat, struct packet_run *out)
{
	(void)bed;
	return packet_bed_run_at(program, 0, frame, length, repeat, out);
}

int packet_bed_run_at(int program, uint32_t ifindex, const uint8_t *frame, uint32_t length, uint32_t repeat, struct packet_run *out)
{
	const struct __sk_buff skb = {.ifindex = ifindex};
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = frame, .data_size_in = length, .data_out = out->frame,
		    .data_size_out = sizeof(out->frame), .ctx_in = ifindex ? &skb : NULL, .ctx_size_in = ifindex ? sizeof(skb) : 0,
		    .repeat = (int)repeat);
	double start_ns = harness_thread_ns();
	int err = bpf_prog_test_run_opts(program, &opts);

	if (err)
		return complain("BPF_PROG_TEST_RUN", err);
	out->ns = (harness_thread_ns() - start_ns) / repeat;
	out->verdict = opts.retval;
	out->length = opts.data_size_out;
	return 0;
}

int packet_bed_put_flow(struct packet_bed *bed, const struct lb_flow *flow, uint16_t target_port_be)
{
	const struct lb_config *c = bed->l.config;
	struct lb_flow *way = bed->l.flows[lb_table_hash(c->table_key, flow->key) & c->flow_mask].way;
	const struct lb_spill_key key = {flow->key, target_port_be};

	for (int i = 0; i < LB_WAYS; i++)
		if (!way[i].key) {
			way[i] = *flow;
			return 0;
		}
	return packet_bed_spill(bed, bed->xdp->maps.fl_spill, &key, &flow->value);
}

int packet_bed_spill(struct packet_bed *bed, const struct bpf_map *spill, const struct lb_spill_key *key, const void *value)
{
	const struct lb_mark mark = lb_spill_mark(key->flow);
	const int marks = bpf_map__fd(bed->xdp->maps.fl_marks);
	uint64_t word = 0;

	(void)bpf_map_lookup_elem(marks, &mark.index, &word); /* an array has every index */
	word |= mark.bit;
	if (bpf_map_update_elem(marks, &mark.index, &word, BPF_ANY) ||
	    bpf_map_update_elem(bpf_map__fd(spill), key, value, BPF_ANY))
		return complain("so many flows need more --buckets", -errno);
	return 0;
}

int packet_bed_copy_marks(struct packet_bed *bed, uint64_t marks[LB_MARKS], bool back)
{
	const int fd = bpf_map__fd(bed->xdp->maps.fl_marks);
	int err = 0;

	for (uint32_t i = 0; i < LB_MARKS && !err; i++)
		err = back ? bpf_map_update_elem(fd, &i, &marks[i], BPF_ANY) : bpf_map_lookup_elem(fd, &i, &marks[i]);
	return err;
}

int packet_bed_refill(struct packet_bed *bed)
{
	const int cpus = libbpf_num_possible_cpus();
	struct fl_cpu *unspent = cpus > 0 ? calloc((size_t)cpus, sizeof(*unspent)) : NULL;
	const uint32_t key = 0;
	int err = -ENOMEM;

	if (unspent)
		err = bpf_map_update_elem(bpf_map__fd(bed->xdp->maps.fl_cpu), &key, unspent, BPF_ANY);
	free(unspent);
	return err;
}

int packet_bed_isolate(void)
{
	const int err = network_isolate();

	return err ? complain("cannot make a network namespace", err) : 0;
}

int packet_bed_attach_drivers(const struct packet_bed *bed)
{
	const int drivers[] = {bed->driver, bed->driver6, bed->tunnel_driver,
			       bpf_program__fd(bed->floors->progs.floors_drive_listed)};
	char name[] = "driver0";
	int err = 0;

	for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]) && !err; i++, name[sizeof(name) - 2]++)
		if (drivers[i] > 0)
			err = network_add_veth(name, NULL) ?: bpf_xdp_attach((int)if_nametoindex(name), drivers[i], 0, NULL);
	return err ? complain("cannot attach a driver to a veth", err) : 0;
}

int packet_bed_reasons(const struct packet_bed *bed, uint64_t out[LB_REASONS_MAX])
{
	int cpus = libbpf_num_possible_cpus(), err = 0;
	struct fl_counters *each = NULL;
	uint32_t key = 0;

	if (cpus < 0)
		return cpus;
	each = calloc((size_t)cpus, sizeof(*each));
	if (!each)
		return -ENOMEM;
	if (bpf_map_lookup_elem(bpf_map__fd(bed->xdp->maps.fl_counters), &key, each))
		err = -errno;
	for (int r = 0; r < LB_REASONS_MAX; r++) {
		out[r] = 0;
		for (int cpu = 0; cpu < cpus; cpu++)
			out[r] += (bed->counts_ipv6 ? &each[cpu].ipv6 : &each[cpu].ipv4)->packets[r];
	}
	free(each);
	return err;
}

static uint64_t map_memory(int fd)
{
	char path[64], line[128];
	unsigned long long bytes = 0;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	f = fopen(path, "re");
	if (!f)
		return 0;
	while (fgets(line, sizeof(line), f))
		if (sscanf(line, "memlock: %llu", &bytes) == 1)
			break;
	fclose(f);
	return bytes;
}

uint64_t packet_bed_memory(const struct packet_bed *bed)
{
	uint64_t bytes = 0;
	struct bpf_map *map;

	bpf_object__for_each_map(map, bed->xdp->obj) bytes += map_memory(bpf_map__fd(map));
	return bytes;
}
