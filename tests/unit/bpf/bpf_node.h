/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_BPF_NODE_H
#define FL_TESTS_UNIT_BPF_BPF_NODE_H
/*
 * The BPF programs over tables of test size, run by BPF_PROG_TEST_RUN in a network namespace of
 * their own:
 *
 *   [ up0 192.0.2.10 ---- up1 ]   task1 task2 task3 (veths)
 *   default route via 192.0.2.1, whose neighbour entry is permanent
 */
#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_link.h>
#include <linux/pkt_cls.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/tc.skel.h"
#include "bpf/xdp.skel.h"
#pragma GCC diagnostic pop

#include "bpf/handover.h"
#include "bpf/map_list.h"
#include "tests/unit/lbtables/corpus.h"

struct bpf_node {
	struct fl_xdp *xdp;
	struct fl_tc *tc;
	struct lb_tables maps; /* mmapped */
	struct lb_redirect_bucket *redirects; /* these too */
	uint64_t *marks;
	uint32_t uplink, task[NODE_TASKS + 1];
	int clock; /* a program that returns lb_env_ticks */
	int cpus;
	struct fl_counters *per_cpu;
	int (*prepare)(struct bpf_node *node); /* before the objects are loaded; may be NULL */
};

enum hook { HOOK_UPLINK, HOOK_TASK, HOOK_UPLINK_SKB, HOOKS };

struct bpf_run {
	uint8_t bytes[PACKET_HEAD + PACKET_MAX];
	uint32_t length;
	uint32_t retval;
	uint32_t duration_ns;
};

static inline bool shell(const char *command)
{
	int rc = system(command);

	if (rc)
		fprintf(stderr, "# failed: %s\n", command);
	return !rc;
}

/* False where this is not permitted (not root, or a container without CAP_SYS_ADMIN). */
static inline bool bpf_node_namespace(void)
{
	int fd;

	if (geteuid() || unshare(CLONE_NEWNET))
		return false;
	fd = open("/proc/sys/net/ipv4/ip_forward", O_WRONLY | O_CLOEXEC);
	if (fd < 0 || write(fd, "1", 1) != 1)
		return false;
	close(fd);
	return shell("ip link set lo up && ip link add up0 type veth peer name up1 && "
		     "ip link set up0 address 02:00:00:00:00:10 && ip link set up0 up && "
		     "ip link set up1 up && ip address add 192.0.2.10/24 dev up0 && "
		     "ip neighbour add 192.0.2.1 lladdr 02:00:00:00:00:fe dev up0 nud permanent && "
		     "ip route add default via 192.0.2.1 && for t in 1 2 3; do "
		     "ip link add task$t type veth peer name peer$t || exit 1; done");
}

static inline void bpf_node_size(struct fl_xdp *x)
{
	bpf_map__set_max_entries(x->maps.fl_rings, NODE_RINGS);
	bpf_map__set_max_entries(x->maps.fl_settings, NODE_RINGS);
	bpf_map__set_max_entries(x->maps.fl_slots, NODE_RINGS * NODE_RING_MAX / 4);
	bpf_map__set_max_entries(x->maps.fl_backends, NODE_BACKENDS);
	bpf_map__set_max_entries(x->maps.fl_backend_stats, NODE_BACKENDS);
	bpf_map__set_max_entries(x->maps.fl_task_outcomes, NODE_TASKS + 1);
	bpf_map__set_max_entries(x->maps.fl_index, NODE_INDEX_BUCKETS);
	bpf_map__set_max_entries(x->maps.fl_flows, CORPUS_FLOW_BUCKETS);
	bpf_map__set_max_entries(x->maps.fl_spill, LB_HOST_SPILLED);
	bpf_map__set_map_flags(x->maps.fl_redirects, BPF_F_MMAPABLE);
	bpf_map__set_map_flags(x->maps.fl_marks, BPF_F_MMAPABLE);
}

static inline void *bpf_node_map(const struct bpf_map *map)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	size_t size = (size_t)bpf_map__value_size(map) * bpf_map__max_entries(map);
	void *p = mmap(NULL, (size + page - 1) & ~(page - 1), PROT_READ | PROT_WRITE, MAP_SHARED,
		       bpf_map__fd(map), 0);

	return p == MAP_FAILED ? NULL : p;
}

static inline bool bpf_node_maps(struct bpf_node *b)
{
	struct lb_tables *t = &b->maps;

	t->config = bpf_node_map(b->xdp->maps.fl_config);
	t->ports = bpf_node_map(b->xdp->maps.fl_ports);
	t->rings = bpf_node_map(b->xdp->maps.fl_rings);
	t->settings = bpf_node_map(b->xdp->maps.fl_settings);
	t->slots = bpf_node_map(b->xdp->maps.fl_slots);
	t->backends = bpf_node_map(b->xdp->maps.fl_backends);
	t->tasks = bpf_node_map(b->xdp->maps.fl_tasks);
	t->vias = bpf_node_map(b->xdp->maps.fl_vias);
	t->index = bpf_node_map(b->xdp->maps.fl_index);
	t->access = bpf_node_map(b->xdp->maps.fl_access);
	t->flows = bpf_node_map(b->xdp->maps.fl_flows);
	t->loads = bpf_node_map(b->xdp->maps.fl_loads);
	t->bindings = bpf_node_map(b->xdp->maps.fl_bindings);
	b->redirects = bpf_node_map(b->xdp->maps.fl_redirects);
	b->marks = bpf_node_map(b->xdp->maps.fl_marks);
	return t->config && t->ports && t->rings && t->slots && t->backends && t->tasks &&
	       t->vias && t->index && t->access && t->flows && t->settings && t->loads && t->bindings && b->redirects && b->marks;
}

/* tc's maps are xdp's. */
static inline bool bpf_node_share(struct bpf_node *b)
{
	struct bpf_map *map, *shared;

	bpf_object__for_each_map(map, b->tc->obj)
	{
		shared = bpf_object__find_map_by_name(b->xdp->obj, bpf_map__name(map));
		if (shared && bpf_map__reuse_fd(map, bpf_map__fd(shared)))
			return false;
	}
	return true;
}

static inline int bpf_node_fill_stages(const struct fl_tc *tc)
{
	const struct bpf_program *stages[FL_STAGES] = {[FL_STAGE_DIRECTOR] = tc->progs.fl_direct_skb,
						       [FL_STAGE_MESH] = tc->progs.fl_mesh_skb,
						       [FL_STAGE_OVERLAY] = tc->progs.fl_overlay_in};
	int err = 0;

	for (uint32_t i = 0; i < FL_STAGES && !err; i++)
		err = bpf_map_update_elem(bpf_map__fd(tc->maps.fl_stages), &i, &(int){bpf_program__fd(stages[i])}, BPF_ANY);
	return err;
}

/* test_run takes a veth's receive queue only while the veth has a program: one that passes all. */
static inline int bpf_node_attach(struct bpf_node *b)
{
	const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	int err, fd = bpf_prog_load(BPF_PROG_TYPE_XDP, "pass", "BSD", pass, 2, NULL);

	if (fd < 0)
		return fd;
	err = bpf_xdp_attach((int)b->uplink, fd, XDP_FLAGS_DRV_MODE, NULL);
	close(fd);
	return err;
}

static inline int bpf_node_load_clock(void)
{
	const struct bpf_insn ticks[] = {
	    {.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_jiffies64},
	    {.code = BPF_ALU64 | BPF_RSH | BPF_K, .dst_reg = BPF_REG_0, .imm = 8},
	    {.code = BPF_JMP | BPF_EXIT},
	};

	return bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "ticks", "BSD", ticks, 3, NULL);
}

static inline uint32_t bpf_node_ticks(const struct bpf_node *b)
{
	static const uint8_t frame[64];
	struct bpf_test_run_opts opts = {.sz = sizeof(opts), .data_in = frame, .data_size_in = sizeof(frame)};

	if (bpf_prog_test_run_opts(b->clock, &opts))
		abort();
	return opts.retval;
}

/* 0, or a negative errno; -EPERM: bpf() is not permitted here. */
static inline int bpf_node_load(struct bpf_node *b)
{
	char name[16];
	int err;

	b->xdp = fl_xdp__open();
	b->tc = fl_tc__open();
	if (!b->xdp || !b->tc)
		return -ENOMEM;
	bpf_node_size(b->xdp);
	err = b->prepare ? b->prepare(b) : 0;
	if (!err)
		err = fl_xdp__load(b->xdp);
	if (err)
		return err;
	if (!bpf_node_share(b))
		return -EINVAL;
	err = fl_tc__load(b->tc) ?: bpf_node_fill_stages(b->tc);
	if (err)
		return err;
	if (!bpf_node_maps(b))
		return -ENOMEM;
	err = bpf_map_update_elem(bpf_map__fd(b->tc->maps.fl_paths), &corpus_paths[0].vtep_be,
				  &corpus_paths[0].mtu, BPF_ANY);
	if (err)
		return err;
	b->clock = bpf_node_load_clock();
	if (b->clock < 0)
		return b->clock;
	b->uplink = if_nametoindex("up0");
	for (uint32_t t = 1; t <= NODE_TASKS; t++) {
		snprintf(name, sizeof(name), "task%u", t);
		b->task[t] = if_nametoindex(name);
	}
	b->cpus = libbpf_num_possible_cpus();
	b->per_cpu = calloc((size_t)b->cpus, sizeof(*b->per_cpu));
	return bpf_node_attach(b);
}

/* context: the program's, of that size. */
static inline int bpf_run(const struct bpf_program *program, const void *context, uint32_t size,
			  const struct packet *in, struct bpf_run *out)
{
	struct bpf_test_run_opts opts = {
	    .sz = sizeof(opts),
	    .data_in = in->bytes + in->head,
	    .data_size_in = in->length,
	    .data_out = out->bytes,
	    .data_size_out = sizeof(out->bytes),
	    .ctx_in = context,
	    .ctx_size_in = size,
	    .repeat = 1,
	};
	const int err = bpf_prog_test_run_opts(bpf_program__fd(program), &opts);

	out->length = opts.data_size_out;
	out->retval = opts.retval;
	out->duration_ns = opts.duration;
	return err;
}

static inline int bpf_run_tc(const struct bpf_program *program, uint32_t ifindex, uint32_t mark,
			     const struct packet *in, struct bpf_run *out)
{
	const struct __sk_buff skb = {.ifindex = ifindex, .mark = mark};

	return bpf_run(program, &skb, sizeof(skb), in, out);
}

/* tc takes a frame that XDP has marked for a task. The pair's delivery is reported as XDP_REDIRECT. */
static inline int bpf_node_take_over(const struct bpf_node *b, struct bpf_run *run)
{
	const struct lb_frame frame = {run->bytes, run->bytes + run->length, run->length};
	struct packet marked;
	int err;

	if (run->retval != XDP_PASS ||
	    (!fl_mark_read(&frame, 0, b->maps.config) && !fl_mark_read(&frame, LB_OUTER_LEN, b->maps.config)))
		return 0;
	marked.head = 0;
	marked.length = run->length;
	memcpy(marked.bytes, run->bytes, run->length);
	err = bpf_run_tc(b->tc->progs.fl_uplink_skb, b->uplink, 0, &marked, run);
	run->retval = run->retval == TC_ACT_REDIRECT ? XDP_REDIRECT : XDP_ABORTED;
	return err;
}

static inline int bpf_node_run(const struct bpf_node *b, enum hook hook, uint32_t ifindex,
			       const struct packet *in, struct bpf_run *out)
{
	const struct xdp_md md = {.data_end = in->length, .ingress_ifindex = b->uplink};

	if (hook == HOOK_UPLINK) {
		const int err = bpf_run(b->xdp->progs.fl_uplink, &md, sizeof(md), in, out);

		return err ? err : bpf_node_take_over(b, out);
	}
	return hook == HOOK_TASK ? bpf_run_tc(b->tc->progs.fl_task, ifindex, 0, in, out)
				 : bpf_run_tc(b->tc->progs.fl_uplink_skb, b->uplink, 0, in, out);
}

/* Counters so far, over all CPUs. */
static inline void bpf_node_reasons(struct bpf_node *b, uint64_t out[LB_REASONS_MAX])
{
	uint32_t zero = 0;

	if (bpf_map_lookup_elem(bpf_map__fd(b->xdp->maps.fl_counters), &zero, b->per_cpu))
		abort();
	memset(out, 0, sizeof(*out) * LB_REASONS_MAX);
	for (int cpu = 0; cpu < b->cpus; cpu++)
		for (int i = 0; i < LB_REASONS_MAX; i++)
			out[i] += b->per_cpu[cpu].ipv4.packets[i] + b->per_cpu[cpu].ipv6.packets[i];
}

/* The host's tables into the maps: all that a corpus node has. Flows are not touched. */
static inline void bpf_node_fill(struct bpf_node *b, const struct lb_tables *t)
{
	memcpy(b->maps.config, t->config, sizeof(*t->config));
	memcpy(b->maps.rings, t->rings, NODE_RINGS * sizeof(*t->rings));
	memcpy(b->maps.settings, t->settings, NODE_RINGS * sizeof(*t->settings));
	for (uint32_t ring = 0; ring < NODE_RINGS; ring++) /* the default threshold would count by the kernel's clock */
		if (!t->settings[ring].syn_cookies)
			b->maps.settings[ring].syn_cookies = t->settings[ring].syn_cookies = LB_SYN_COOKIES_OFF;
	memcpy(b->maps.slots, t->slots, (size_t)t->slot_count * sizeof(*t->slots));
	memcpy(b->maps.backends, t->backends, NODE_BACKENDS * sizeof(*t->backends));
	memcpy(b->maps.tasks, t->tasks, (NODE_TASKS + 1) * sizeof(*t->tasks));
	memcpy(b->maps.vias, t->vias, VIAS * sizeof(*t->vias));
	memcpy(b->maps.index, t->index, NODE_INDEX_BUCKETS * sizeof(*t->index));
	memcpy(b->maps.access, t->access,
	       CORPUS_ACCESS_UNITS * LB_ACCESS_UNIT * sizeof(*t->access));
	for (uint32_t udp = 0; udp < 2; udp++)
		memcpy(b->maps.ports + (udp << 16) + CORPUS_PORT,
		       t->ports + (udp << 16) + CORPUS_PORT, CORPUS_PORTS * sizeof(*t->ports));
	b->maps.ports[65536 + CORPUS_VXLAN_PORT] = t->ports[65536 + CORPUS_VXLAN_PORT];
}

static inline void bpf_node_stop(struct bpf_node *b)
{
	if (b->uplink)
		bpf_xdp_detach((int)b->uplink, XDP_FLAGS_DRV_MODE, NULL);
	if (b->clock > 0)
		close(b->clock);
	free(b->per_cpu);
	fl_tc__destroy(b->tc);
	fl_xdp__destroy(b->xdp);
}
#endif
