/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_BED_H
#define FL_PERF_PACKET_BED_H
/*
 * What packets are measured in: the production program fl_uplink over maps of its own (not pinned,
 * attached to nothing), tables filled by their own writer, and the driver with its floors. One
 * thread.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/kernel/load/entries.h"
#include "lbtables/write/tables.h"
#include "perf/floors.h"
#include "perf/packet_peer.h"

struct bpf_map;
struct bpf_object;
struct fl_xdp;
struct fl_xdp6;
struct fl_floors;
struct fl_tc;
struct fl_director_xdp6;

enum packet_program {
	PACKET_EMPTY,
	PACKET_SWAP,
	PACKET_ENCAPSULATE,
	PACKET_UPLINK,
	PACKET_UPLINK6,    /* the same, with fl_uplink6 behind its tail call */
	PACKET_UNCOUNTED,  /* PACKET_UPLINK without the outcomes of handshakes */
	PACKET_UPLINK_SKB, /* tc's, with packet_director_open */
	PACKET_PEER,       /* somebody else's, if there is one */
	PACKET_PROGRAMS,
};

enum {
	PACKET_MAPS = 13, /* the arrays of struct lb_tables */
	PACKET_MAPS6 = 6, /* of struct lb_tables6 */
	PACKET_FRAME_MAX = 256,
};

struct packet_bed {
	struct fl_xdp *xdp;
	struct fl_xdp *uncounted; /* NULL without packet_bed_open_uncounted */
	struct fl_xdp6 *xdp6; /* NULL without packet_ipv6_open */
	struct fl_floors *floors;
	struct fl_tc *tc; /* these four are packet_director_open's */
	struct fl_director_xdp6 *director6;
	struct fl_floors *second_floors;
	struct floors_tuple *tuples;
	struct bpf_object *peer;
	struct floors_plan *plan; /* the driver's, in its global data */
	struct lb_tables l;
	struct tables *tables;
	struct xdp_maps director; /* empty without servers */
	struct {
		void *at;
		size_t size;
	} maps[PACKET_MAPS + PACKET_MAPS6 + 1];
	uint32_t map_count;
	uint32_t wanted;  /* a bit for each enum packet_program that will run */
	bool counts_ipv6; /* the program that is aimed at */
	int programs[PACKET_PROGRAMS], driver, driver6, tunnel_driver, target;
};

/* Tables are new. flow_buckets: 0 is the default. servers: with the director, whose table has as many groups. wanted: as in the
 * struct; the verifier takes most of a start, so other programs stay unloaded. 0 or a negative errno, said on stderr. */
int packet_bed_open(struct packet_bed *bed, uint32_t flow_buckets, bool servers, uint32_t wanted,
		    const struct packet_peer_options *peer);
static inline bool packet_bed_wants(const struct packet_bed *bed, enum packet_program program)
{
	return bed->wanted >> program & 1;
}
void packet_bed_close(struct packet_bed *bed);

struct packet_array {
	struct bpf_map *map;
	void **at;
	uint32_t *count; /* or NULL */
};
/* Maps them until the bed is closed. */
int packet_bed_map(struct packet_bed *bed, const struct packet_array *arrays, uint32_t count);

/* Loads some programs of another object over the bed's maps. names: separated by spaces. */
int packet_bed_load_beside(const struct packet_bed *bed, struct bpf_object *object, const char *names);
int packet_bed_open_uncounted(struct packet_bed *bed);

/* What the driver calls from now on. */
int packet_bed_aim(struct packet_bed *bed, enum packet_program program);

/* The outcome of one BPF_PROG_TEST_RUN. */
struct packet_run {
	double ns; /* an iteration: this thread's CPU time, so without what others took meanwhile */
	uint32_t verdict; /* of the last iteration, as its frame is */
	uint32_t length;
	uint8_t frame[PACKET_FRAME_MAX];
};
/* A program by itself, or (bed->driver) what is aimed at. */
int packet_bed_run(struct packet_bed *bed, int program, const uint8_t *frame, uint32_t length,
		   uint32_t repeat, struct packet_run *out);
/* The same for a tc program at this interface; 0: it is an XDP program. */
int packet_bed_run_at(int program, uint32_t ifindex, const uint8_t *frame, uint32_t length, uint32_t repeat,
		      struct packet_run *out);

/* Puts a flow into its bucket, or into the spill table. 0 or a negative errno, said on stderr. */
int packet_bed_put_flow(struct packet_bed *bed, const struct lb_flow *flow, uint16_t target_port_be);
/* Into the spill table of either family. */
int packet_bed_spill(struct packet_bed *bed, const struct bpf_map *spill, const struct lb_spill_key *key, const void *value);

/* Copies the marks of aliased, spilled and evicted flows out of the data plane, or back into it. 0 or a negative errno. */
int packet_bed_copy_marks(struct packet_bed *bed, uint64_t marks[LB_MARKS], bool back);

/* Gives every CPU its whole budget for walks again. */
int packet_bed_refill(struct packet_bed *bed);

/* Moves this process into a new network namespace that has id 0 for itself, where socket lookups cost as
 * much as in a task's. 0 or a negative errno. */
int packet_bed_isolate(void);
/* To links that are down. The test run of an XDP program that is attached nowhere sleeps for two RCU grace periods. */
int packet_bed_attach_drivers(const struct packet_bed *bed);

/* That program's counters, summed over CPUs. */
int packet_bed_reasons(const struct packet_bed *bed, uint64_t out[LB_REASONS_MAX]);

/* Bytes that the kernel accounts to the production program's maps. */
uint64_t packet_bed_memory(const struct packet_bed *bed);
#endif
