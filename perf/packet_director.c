// SPDX-License-Identifier: BSD-2-Clause
#include "perf/packet_director.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>

#include "bpf/slots.h"
#include "dataplane/kernel/apply/route_marks.h"
#include "dataplane/kernel/load/sizes.h"
#include "lbtables/director/director.h"
#include "perf/harness.h"
#include "perf/network.h"
#include "perf/packet_world.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/director_xdp6.skel.h"
#include "bpf/tc.skel.h"
#include "bpf/xdp.skel.h"
#include "bpf/xdp6.skel.h"
#include "perf/floors.skel.h"
#pragma GCC diagnostic pop

static int put_program(const struct bpf_map *calls, uint32_t slot, int program)
{
	return bpf_map_update_elem(bpf_map__fd(calls), &slot, &program, BPF_ANY);
}

static int load_tc(struct packet_bed *bed)
{
	struct fl_tc *tc = bed->tc = fl_tc__open();
	int err;

	if (!tc)
		return -errno;
	tc->rodata->fl_directs = true;
	if (!packet_bed_wants(bed, PACKET_UPLINK_SKB))
		return 0;
	err = packet_bed_load_beside(bed, tc->obj, "fl_uplink_skb fl_direct_skb");
	if (err)
		return err;
	return put_program(tc->maps.fl_stages, FL_STAGE_DIRECTOR, bpf_program__fd(tc->progs.fl_direct_skb));
}

static int load_ipv6(struct packet_bed *bed)
{
	struct fl_director_xdp6 *x = bed->director6 = fl_director_xdp6__open();
	const struct dp_options sizes = {.flows = (uint64_t)bed->director.tables.director.groups * LB_CONN_WAYS / 2};
	const bool runs = packet_bed_wants(bed, PACKET_UPLINK6);
	int err;

	if (!x)
		return -errno;
	err = sizes_prepare(x->obj, NULL, &sizes, FOR_SERVERS6);
	if (!err)
		err = packet_bed_load_beside(bed, x->obj, runs ? "fl_direct6" : "");
	if (!err)
		err = xdp_maps_adopt(&bed->director, x->obj, FOR_SERVERS6);
	if (!err && runs)
		err = put_program(bed->xdp->maps.fl_ipv6_xdp, FL_IPV6_DIRECTOR, bpf_program__fd(x->progs.fl_direct6));
	return err;
}

int packet_director_open(struct packet_bed *bed)
{
	const struct packet_array tuples = {bed->floors->maps.floors_tuples, (void **)&bed->tuples, NULL};
	int err = load_tc(bed);

	if (!err)
		err = load_ipv6(bed);
	if (!err)
		err = packet_bed_map(bed, &tuples, 1);
	if (err)
		return err;
	bed->programs[PACKET_UPLINK_SKB] = bpf_program__fd(bed->tc->progs.fl_uplink_skb);
	bed->second_floors = fl_floors__open_and_load();
	return bed->second_floors ? 0 : -errno;
}

void packet_director_close(struct packet_bed *bed)
{
	fl_floors__destroy(bed->second_floors);
	fl_director_xdp6__destroy(bed->director6);
	fl_tc__destroy(bed->tc);
}

static int add_service(struct packet_bed *bed, uint16_t number, uint8_t forward)
{
	const bool translates = forward < LB_FORWARD_DR, ipv6 = number == PACKET_IPV6_PORT;
	const struct tables_port port = {.index = ipv6 ? (uint32_t)LB_PORTS_MAX + number : number,
					 .target_port_be = htons(translates ? TARGET_PORT : number)};
	struct tables_service service = {.name = number, .ports = &port, .port_count = 1, .flags = LB_PORT_SERVERS};
	struct director_server servers[PACKET_SERVER_COUNT];
	struct director_service pool = {.name = number,
					.servers = servers,
					.server_count = number == PACKET_FEW_PORT ? PACKET_FEW_SERVERS : PACKET_SERVER_COUNT};
	int id;

	for (uint32_t i = 0; i < PACKET_SERVER_COUNT; i++) {
		servers[i] = (struct director_server){.addr_be = ipv6 ? 0 : htonl(PACKET_SERVERS + i),
						      .tunnel_port_be = forward == LB_FORWARD_GUE ? htons(DIRECTOR_GUE_PORT) : 0,
						      .weight = 1,
						      .forward = forward,
						      .state = LB_SERVER_ACTIVE};
		if (ipv6)
			servers[i].address6 = (struct in6_addr){.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0, 5, [15] = (uint8_t)(i + 1)}};
	}
	if (number == PACKET_WLC_PORT)
		pool.balancing.scheduler = BALANCING_WLC;
	id = director_set_service(&bed->director.tables.director, &pool, network_route_server, &bed->director.tables.director);
	if (id < 0)
		return id;
	service.pool = (uint16_t)id;
	return tables_set_service(bed->tables, &service, NULL);
}

static int add_services(struct packet_bed *bed)
{
	int err;

	for (int forward = 0; forward <= LB_FORWARD_GUE; forward++) {
		if (forward == LB_FORWARD_LOCAL)
			continue;
		err = add_service(bed, (uint16_t)(PACKET_FORWARD_PORT + forward), (uint8_t)forward);
		if (err)
			return err;
	}
	for (int port = PACKET_WLC_PORT; port <= PACKET_IPV6_PORT; port++) {
		err = add_service(bed, (uint16_t)port, LB_FORWARD_FULLNAT);
		if (err)
			return err;
	}
	return 0;
}

int packet_director_fill(struct packet_bed *bed)
{
	struct director_config director = {.local_first = 32768, .local_last = 60999, .has_fullnat = true};
	struct lb_config config = *bed->l.config;
	int err = network_add_uplink();

	memcpy(director.mac, own_mac, sizeof(own_mac));
	config.uplink_ifindex = network_uplink();
	if (!err)
		err = tables_set_config(bed->tables, &config);
	if (!err)
		err = director_set_config(&bed->director.tables.director, &director);
	if (!err)
		err = add_services(bed);
	if (!err)
		err = route_marks_write(bpf_map__fd(bed->xdp->maps.fl_route_marks));
	return err;
}

/* One CPU's part of a run. */
struct lane {
	struct packet_bed *bed;
	struct fl_floors *floors;
	const struct packet_stream *stream;
	uint32_t next, repeat;
	uint32_t *absent; /* lanes that are not ready */
	int cpu, err;
	struct packet_run run;
};

static const struct bpf_program *driver_of(const struct fl_floors *f, const struct packet_stream *s)
{
	if (s->driven == PACKET_UPLINK_SKB)
		return f->progs.floors_drive_skb;
	if (s->driven == PACKET_UPLINK6)
		return f->progs.floors_drive6;
	return s->listed ? f->progs.floors_drive_listed : f->progs.floors_drive;
}

static void *run_lane(void *context)
{
	struct lane *lane = context;
	const struct packet_stream *s = lane->stream;
	struct fl_floors *f = lane->floors;
	const bool skb = s->driven == PACKET_UPLINK_SKB;
	const struct bpf_program *driver = driver_of(f, s);
	const int program =
	    skb && s->program == PACKET_EMPTY ? bpf_program__fd(f->progs.floors_empty_skb) : lane->bed->programs[s->program];

	f->bss->floors_plan = (struct floors_plan){.length = s->length, .mask = s->mask, .next = lane->next, .listed = s->listed};
	memcpy(f->bss->floors_plan.block, s->frame, FLOORS_BLOCK6);
	if (harness_pin(lane->cpu) < 0)
		lane->err = -EINVAL;
	else
		lane->err = put_program(skb ? f->maps.floors_target_skb : f->maps.floors_target, 0, program);
	__atomic_sub_fetch(lane->absent, 1, __ATOMIC_RELEASE);
	while (__atomic_load_n(lane->absent, __ATOMIC_ACQUIRE))
		sched_yield();
	if (!lane->err)
		lane->err = packet_bed_run_at(bpf_program__fd(driver), skb ? lane->bed->l.config->uplink_ifindex : 0, s->frame,
					      s->length, lane->repeat, &lane->run);
	return NULL;
}

int packet_director_drive(struct packet_bed *bed, const struct packet_stream *s, uint32_t repeat, struct packet_run *run)
{
	uint32_t absent = s->two_cores ? 2 : 1;
	struct lane first = {bed, bed->floors, s, s->next, repeat, &absent, .cpu = sched_getcpu()}, second = first;
	pthread_t thread;

	second.floors = bed->second_floors;
	second.next += PACKET_SECOND_FLOWS;
	second.cpu = first.cpu ? 0 : 1;
	if (s->two_cores && pthread_create(&thread, NULL, run_lane, &second))
		return -EAGAIN;
	run_lane(&first);
	*run = first.run;
	if (s->two_cores) {
		pthread_join(thread, NULL);
		run->ns = (first.run.ns + second.run.ns) / 4;
	}
	return first.err ?: second.err;
}
