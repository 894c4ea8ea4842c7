/* SPDX-License-Identifier: BSD-2-Clause */
/* The kernel's flow table has room for more flows and fewer, and keeps those that it has. */
#include "tests/unit/dataplane/kernel/driver_node.h"

#include "lbtables/write/flows.h"
#include "lbtables/lb_host.h"

enum { FLOWS = 47000, LOOKS = 60 }; /* 1 << 15 buckets are for 32,769 to 65,536 flows */

static uint64_t key_of(uint32_t flow)
{
	return lb_flow_key(BE32(CLIENT), (uint16_t)flow, 1, false);
}

/* The flows' part is at hand until somebody looks for room. */
static struct lb_flow_bucket *bucket_of(uint32_t flow)
{
	struct lb_tables *l = &dp->maps.tables;

	assert_int_equal(l->reach(l, LB_PART_FLOWS, l->config->flow_mask + 1), 0);
	return &l->flows[lb_table_hash(l->config->table_key, key_of(flow)) & l->config->flow_mask];
}

static struct lb_flow *find(uint32_t flow, uint64_t key)
{
	struct lb_flow_bucket *bucket = bucket_of(flow);

	for (int i = 0; i < LB_WAYS; i++)
		if (bucket->way[i].key == key)
			return &bucket->way[i];
	return NULL;
}

static void no_grace(void *context)
{
	(void)context; /* no packet comes */
}

static uint32_t look(struct flow_room *room)
{
	room->looked_at = 0; /* a second ago */
	flow_room_follow(room, &dp->maps, no_grace, NULL);
	return dp->maps.tables.config->flow_mask + 1;
}

static void open_large(void)
{
	struct dp_options o = options(DP_UPLINK_TC);

	o.flows = 1 << 20;
	open_node(o, NULL);
	apply();
}

static void test_it_grows_and_shrinks(void **state)
{
	struct flow_room room;
	uint32_t kept = 0, now;
	double seconds;

	(void)state;
	open_large();
	/* The flows are counted by a sample, and the key says which are in it. */
	dp->maps.tables.config->table_key = 0x9e3779b97f4a7c15;
	now = dp_view_ticks(NULL, &seconds);
	room = dp->flow_room;
	assert_int_equal(dp->maps.tables.flow_buckets, 1 << 17);
	assert_int_equal(look(&room), FLOWS_BUCKETS_LEAST);
	for (uint32_t i = 0; i < FLOWS; i++) {
		struct lb_flow *way = find(i, 0);

		if (!way)
			continue;
		*way = (struct lb_flow){
		    key_of(i),
		    lb_flow_value(1, BE16(WEB), now, LB_FLOW_REPLIED | LB_FLOW_ESTABLISHED)};
		kept++;
	}
	assert_in_range(kept, FLOWS * 9 / 10, FLOWS); /* some buckets are full */
	assert_int_equal(look(&room), 1 << 15);
	for (uint32_t i = 0; i < FLOWS; i++)
		kept -= find(i, key_of(i)) != NULL;
	assert_int_equal(kept, 0);
	/* Another daemon finds it as it is. */
	dataplane_xdp.close(dp);
	open_large();
	assert_int_equal(dp->maps.tables.config->flow_mask + 1, 1 << 15);
	assert_non_null(find(1, key_of(1)));
	for (uint32_t i = 2; i < FLOWS; i++)
		if (find(i, key_of(i)))
			find(i, key_of(i))->key = 0;
	room.calm[LB_FAMILY_IPV4] = 0;
	for (int i = 1; i < LOOKS; i++)
		assert_int_equal(look(&room), 1 << 15);
	assert_int_equal(look(&room), FLOWS_BUCKETS_LEAST);
	assert_non_null(find(1, key_of(1)));
}

/* One packet each way, through the programs. */
static void talk(void *context)
{
	const struct packet_spec in = {.saddr = CLIENT, .daddr = NODE_ADDR(0), .sport = 40000, .dport = WEB, .proto = PROTO_TCP,
				       .tcp_flags = TCP_ACK, .payload = 10},
				 back = {.saddr = TASK_ADDR(0, 1), .daddr = CLIENT, .sport = 80, .dport = 40000, .proto = PROTO_TCP,
					 .tcp_flags = TCP_ACK, .payload = 20};
	struct packet p;

	packet_build(&p, &in);
	wire_send(OUTSIDE, &p, NULL);
	wire_take(TASK1, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 30)), TASK_ADDR(0, 1));
	packet_build(&p, &back);
	wire_send(TASK1, &p, NULL);
	wire_take(OUTSIDE, &p, NULL);
	assert_int_equal(get32(packet_at(&p, 26)), NODE_ADDR(0));
	++*(int *)context;
}

static void test_a_connection_goes_on_meanwhile(void **state)
{
	struct lb_tables *l;
	int times = 0;

	(void)state;
	open_large();
	l = &dp->maps.tables;
	wire_forget();
	talk(&times);
	for (uint32_t buckets = FLOWS_BUCKETS_LEAST; buckets >= 16; buckets /= 2)
		assert_int_equal(flows_resize(l, LB_FAMILY_IPV4, buckets, talk, &times), 0);
	for (uint32_t buckets = 16; buckets <= 1 << 17; buckets *= 2)
		assert_int_equal(flows_resize(l, LB_FAMILY_IPV4, buckets, talk, &times), 0);
	assert_int_equal(times, 1 + 3 * (10 + 13)); /* three grace periods to each change */
	xdp_maps_rest(&dp->maps);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_it_grows_and_shrinks, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_a_connection_goes_on_meanwhile, setup, teardown),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
