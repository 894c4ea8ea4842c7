/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The writer of the roster (tables_roster.c) and of detours (tables_detour.c). This node is 10.0.0.1, and node n
 * is 10.0.0.n. tables_kill_test.c kills the writer.
 */
#include "tests/unit/lbtables/tables_fixture.h"
#include "tests/unit/refusal.h"

#include "lbtables/lb_host.h"

enum { OWN = 1, VIP = 0x7f00 /* to bed_vtep: an address of no node */ };

static struct bed *b;

static int start(void **state)
{
	(void)state;
	b = bed_new((struct lb_tables){0});
	return 0;
}

static int stop(void **state)
{
	(void)state;
	bed_free(b);
	return 0;
}

/* As in "2 3d 5s 300sa": numbers of nodes, each with d for down, s for silent, a for answered. */
static int set_nodes(const char *text)
{
	struct tables_node nodes[32];
	uint32_t count = 0;

	for (char *end; *text; text = end) {
		struct tables_node *n = &nodes[count++];

		*n = (struct tables_node){bed_vtep((uint32_t)strtoul(text, &end, 10)), 0};
		for (; *end && *end != ' '; end++)
			n->flags |= *end == 'd' ? LB_NODE_DOWN : *end == 's' ? LB_NODE_SILENT : LB_NODE_ANSWERED;
	}
	return tables_set_nodes(b->t, nodes, count);
}

static struct lb_roster roster(void)
{
	struct lb_roster r;

	memcpy(&r, b->l.backends, sizeof(r));
	return r;
}

static struct lb_roster_head head(void)
{
	struct lb_roster_head h;

	memcpy(&h, &b->l.backends[roster().first], sizeof(h));
	return h;
}

static union lb_backend *entry(uint32_t position)
{
	return &b->l.backends[roster().first + 1 + position];
}

static uint32_t number_at(uint32_t position)
{
	return LB_BE32(lb_backend_vtep(entry(position))) & 0xffffff;
}

/* The published roster, written as for set_nodes; "*" marks this node. */
static const char *roster_text(void)
{
	static char text[256];
	char *at = text;

	*at = 0;
	for (uint32_t i = 0; i < roster().count; i++) {
		const uint8_t flags = lb_roster_node(entry(i))->flags;

		at += sprintf(at, "%s%u%s%s%s%s", i ? " " : "", number_at(i), i == roster().own ? "*" : "",
			      flags & LB_NODE_DOWN ? "d" : "", flags & LB_NODE_SILENT ? "s" : "",
			      flags & LB_NODE_ANSWERED ? "a" : "");
	}
	return text;
}

/* The nodes that the links lead to, from this node round to it. */
static const char *circle_text(int direction)
{
	static char text[256];
	uint32_t position = roster().own;
	char *at = text;

	do {
		position = lb_roster_node(entry(position))->next[direction];
		assert_true(position < roster().count && at < text + 200);
		at += sprintf(at, "%s%u", at == text ? "" : " ", number_at(position));
	} while (position != roster().own);
	return text;
}

static void roster_is_sorted_and_linked_past_silent_nodes(void **state)
{
	(void)state;
	assert_int_equal(set_nodes("256 3sa 0 4d 2 5ds"), 0);
	assert_string_equal(roster_text(), "0 1* 2 3sa 4d 5ds 256");
	assert_string_equal(circle_text(0), "2 4 256 0 1");
	assert_string_equal(circle_text(1), "0 256 4 2 1");
	assert_int_equal(head().witnesses, 4);
	assert_int_equal(set_nodes(""), 0);
	assert_string_equal(roster_text(), "1*");
	assert_string_equal(circle_text(1), "1");
	assert_int_equal(head().witnesses, 0);
}

static void node_that_is_listed_twice_counts_once_and_as_up(void **state)
{
	(void)state;
	assert_int_equal(set_nodes("2d 2 3 3d 4d 4d 1ds"), 0);
	assert_string_equal(roster_text(), "1* 2 3 4d");
}

static uint32_t digest_of(const char *text)
{
	assert_int_equal(set_nodes(text), 0);
	assert_int_not_equal(head().digest, 0);
	return head().digest;
}

static void digest_covers_all_nodes_but_silent_down_ones(void **state)
{
	const uint32_t digest = digest_of("2 3");
	struct lb_config config = bed_config();

	(void)state;
	assert_int_equal(digest_of("3sa 2a 4ds"), digest);
	assert_int_not_equal(digest_of("2 3 4d"), digest);
	assert_int_not_equal(digest_of("2 3d"), digest);
	assert_int_not_equal(digest_of("2 3 4s"), digest);
	assert_int_not_equal(digest_of("2 4"), digest);
	config.vtep_be = bed_vtep(3);
	assert_int_equal(tables_set_config(b->t, &config), 0);
	assert_int_equal(digest_of("1 2"), digest);
	assert_string_equal(roster_text(), "1 2 3*");
}

static void same_nodes_write_nothing_and_a_new_vni_does(void **state)
{
	struct lb_config config = bed_config();
	uint32_t first;

	(void)state;
	set_nodes("2 3s");
	first = roster().first;
	assert_int_equal(set_nodes("3s 2"), 0);
	assert_int_equal(roster().first, first);
	config.vni_be = LB_BE32(77U << 8);
	assert_int_equal(tables_set_config(b->t, &config), 0);
	assert_int_equal(set_nodes("3s 2"), 0);
	assert_int_equal(entry(1)->t.vxlan_vni_be, config.vni_be);
}

static void entries_follow_next_hop_and_mtu_and_keep_their_marks(void **state)
{
	(void)state;
	set_nodes("2d 3");
	tables_node(b->t, bed_vtep(2))->heard = 1;
	assert_int_equal(lb_backend_kind(entry(1)), LB_BACKEND_UNRESOLVED);
	bed_hop(b, 2, 9);
	bed_hop(b, OWN, 9);
	assert_true(tables_set_mtu(b->t, bed_vtep(2), 1200));
	for (int replaced = 0; replaced < 2; replaced++) {
		assert_int_equal(lb_backend_kind(entry(0)), LB_BACKEND_DOWN);
		assert_int_equal(lb_backend_kind(entry(1)), LB_BACKEND_REMOTE);
		assert_memory_equal(entry(1)->t.dst, b->hop_mac[2], 6);
		assert_int_equal(lb_backend_mtu(entry(1)), 1200);
		assert_int_equal(lb_roster_node(entry(1))->flags, LB_NODE_DOWN);
		assert_int_equal(lb_roster_node(entry(1))->heard, 1);
		assert_int_equal(lb_roster_node(entry(2))->heard, 0);
		assert_int_equal(set_nodes("2d 3 4"), 0);
	}
}

/* With the decision's own binary search. */
static void every_node_of_the_largest_roster_is_found(void **state)
{
	struct tables_node *nodes = calloc(LB_ROSTER_MAX, sizeof(*nodes));
	static struct lb_env env;

	assert_non_null(nodes);
	stop(state);
	b = bed_new((struct lb_tables){.backend_count = 4 * LB_ROSTER_MAX});
	env.tables = &b->l;
	for (uint32_t i = 0; i < LB_ROSTER_MAX; i++)
		nodes[i].vtep_be = LB_BE32(i * 500009U + 7);
	for (uint32_t count = 0; count < LB_ROSTER_MAX; count = count < 9 ? count + 1 : count << 1 | 15) {
		assert_int_equal(tables_set_nodes(b->t, nodes, count), 0);
		for (uint32_t i = 0; i < LB_ROSTER_MAX; i++) {
			const uint32_t at = lb_roster_find(&env, nodes[i].vtep_be);

			assert_int_equal(at ? lb_backend_vtep(&b->l.backends[at]) : 0, i < count ? nodes[i].vtep_be : 0);
		}
	}
	assert_int_equal(roster().count, LB_ROSTER_MAX);
	assert_int_equal(tables_set_nodes(b->t, nodes, LB_ROSTER_MAX), -ENOSPC);
	free(nodes);
}

static void replaced_roster_stays_intact_until_a_grace_period(void **state)
{
	union lb_backend before[4];
	uint32_t first, graces;

	(void)state;
	set_nodes("2 3");
	first = roster().first;
	memcpy(before, &b->l.backends[first], sizeof(before));
	graces = b->graces;
	for (uint32_t i = 0; i < 1000; i++) {
		assert_int_equal(set_nodes(i % 2 ? "4" : "5 6"), 0);
		if (b->graces == graces)
			assert_memory_equal(before, &b->l.backends[first], sizeof(before));
	}
	assert_true(b->graces > graces);
	assert_int_equal(tables_usage(b->t).backends, 8);
}

static void no_room_leaves_the_old_roster(void **state)
{
	stop(state);
	b = bed_new((struct lb_tables){.backend_count = 24});
	assert_int_equal(set_nodes("2 3"), 0);
	assert_int_equal(set_nodes("2 3 4 5 6 7 8 9"), -ENOSPC);
	assert_string_equal(roster_text(), "1* 2 3");
	assert_int_equal(set_nodes("2 3 4"), 0);
}

static void next_writer_adopts_the_roster(void **state)
{
	struct spec *s = spec_new(7);
	struct lb_roster before;

	(void)state;
	set_nodes("2sa 3d");
	before = roster();
	bed_reopen(b);
	spec_port(s, 8);
	spec_backend(s, 1, 2);
	bed_set(b, s); /* its backends must lie elsewhere */
	assert_string_equal(roster_text(), "1* 2sa 3d");
	assert_int_equal(set_nodes("2sa 3d"), 0);
	assert_int_equal(roster().first, before.first);
	spec_free(s);
}

/* Release 6699dbd keeps the word that publishes a roster, and takes its entries for free ones. */
static void roster_that_a_downgrade_has_overwritten_is_withdrawn(void **state)
{
	const struct lb_roster wild[] = {{2047, 3, 0}, {UINT32_MAX, 3, 0}, {8, UINT16_MAX, 0}, {0, 3, 0}, {64, 0, 0}};
	const uint32_t cases = 5 + sizeof(wild) / sizeof(*wild);

	(void)state;
	for (uint32_t i = 0; i < cases; i++) {
		struct lb_roster r;

		assert_int_equal(set_nodes("2 3"), 0);
		assert_string_equal(roster_text(), "1* 2 3");
		r = roster();
		if (i < 4)
			lb_make_outer(&b->l.backends[r.first + i], b->l.config, bed_vtep(7));
		else if (i == 4)
			r.own = r.count;
		else
			r = wild[i - 5];
		memcpy(b->l.backends, &r, sizeof(r));
		bed_reopen(b);
		assert_int_equal(b->l.backends[0].word[0], 0);
		assert_int_equal(tables_usage(b->t).backends, 0);
	}
}

static void roster_among_a_services_backends_is_withdrawn(void **state)
{
	struct spec *s = spec_new(7);
	union lb_backend copy[3];
	struct lb_roster r;

	(void)state;
	set_nodes("2");
	r = roster();
	memcpy(copy, &b->l.backends[r.first], sizeof(copy));
	spec_port(s, 8);
	spec_backend(s, 1, 2);
	bed_set(b, s);
	r.first = bed_ring(b, 8)->backends + 4; /* set aside for the service, and not used yet */
	memcpy(&b->l.backends[r.first], copy, sizeof(copy));
	memcpy(b->l.backends, &r, sizeof(r));
	bed_reopen(b);
	assert_int_equal(b->l.backends[0].word[0], 0);
	spec_free(s);
}

/* Nodes 1 to 4 have an address of their own; those in the mask have the virtual IP too. */
static void set_vias(uint32_t holders)
{
	struct lb_via vias[8];
	uint32_t count = 0;

	for (uint32_t n = 4; n; n--) {
		vias[count++] = (struct lb_via){bed_vtep(n), bed_vtep(n)};
		if (holders >> n & 1)
			vias[count++] = (struct lb_via){bed_vtep(VIP), bed_vtep(n)};
	}
	assert_int_equal(tables_set_vias(b->t, vias, count), 0);
}

static const uint64_t flow_rest = 0x1f40a5a5a5b3; /* all of a value but its via */

/* A flow that came in at that address and node, in the table's last bucket. */
static struct lb_flow *add_flow(int way, uint32_t addr, uint32_t node)
{
	struct lb_flow *flow = &b->l.flows[b->l.config->flow_mask].way[way];
	uint64_t id = 1;

	while (b->l.vias[id].addr_be != bed_vtep(addr) || b->l.vias[id].vtep_be != bed_vtep(node))
		assert_true(++id < LB_VIAS_MAX);
	*flow = (struct lb_flow){1ULL << 49 | (uint32_t)way, id << 48 | flow_rest};
	return flow;
}

/* The node that its replies go through; 0: its address or the rest of its value has changed. */
static uint32_t return_node(const struct lb_flow *flow, uint32_t addr)
{
	const struct lb_via *via = &b->l.vias[flow->value >> 48];

	return via->addr_be == bed_vtep(addr) && flow->value << 16 == flow_rest << 16 ? LB_BE32(via->vtep_be) & 0xff : 0;
}

static void replies_leave_an_entry_node_that_is_lost_down_or_gone(void **state)
{
	static const struct {
		const char *nodes;
		uint32_t returns;
	} cases[] = {
	    {"2 3", 2},      {"2s 3", 2},     {"2sa 3", 3},      {"2d 3", 3},        {"3", 3},
	    {"2sa 3d 4", 4}, {"2sa 3 4d", 3}, {"2sa 3d 4sa", 3}, {"2sa 3sa 4sa", 2},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct lb_flow *shared, *own;

		set_vias(1 << 2 | 1 << 3 | 1 << 4);
		assert_int_equal(set_nodes("2 3 4"), 0);
		shared = add_flow(0, VIP, 2);
		own = add_flow(LB_WAYS - 1, 2, 2);
		assert_int_equal(set_nodes(cases[i].nodes), 0);
		assert_int_equal(return_node(shared, VIP), cases[i].returns);
		assert_int_equal(return_node(own, 2), 2); /* no other node has that address */
	}
}

static void detour_prefers_this_node(void **state)
{
	const struct lb_flow *flow, *other;

	(void)state;
	set_vias(1 << OWN | 1 << 2 | 1 << 3 | 1 << 4);
	flow = add_flow(0, VIP, 2);
	other = add_flow(1, VIP, 3);
	assert_int_equal(set_nodes("2sa 3 4"), 0);
	assert_int_equal(return_node(flow, VIP), OWN);
	assert_int_equal(return_node(other, VIP), 3);
}

static void replies_follow_an_address_to_its_new_node(void **state)
{
	const struct lb_flow *flow;

	(void)state;
	set_vias(1 << 2);
	set_nodes("2 3 4");
	flow = add_flow(0, VIP, 2);
	for (uint32_t holder = 3; holder <= 4; holder++) {
		set_vias(1U << holder);
		assert_int_equal(set_nodes("2 3 4"), 0);
		assert_int_equal(return_node(flow, VIP), holder);
	}
}

static const struct lb_flow *tried_flow;

static void prepare_trial(void)
{
	set_vias(1 << 2 | 1 << 3);
	assert_int_equal(set_nodes("2 3"), 0);
	tables_reclaim(b->t);
	tried_flow = add_flow(0, VIP, 2);
}

static int lose_node(void)
{
	return set_nodes("2sa 3");
}

static const char *judge_trial(int err)
{
	if (err && err != -ENOMEM)
		return "another error than ENOMEM";
	if (strcmp(roster_text(), "1* 2sa 3") != 0 && (!err || strcmp(roster_text(), "1* 2 3") != 0))
		return "the roster is neither the old one nor the new one";
	if (err && lose_node())
		return "the second try has failed";
	return return_node(tried_flow, VIP) == 3 ? NULL : "the flow was not moved";
}

static void second_try_finishes_after_no_memory(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){prepare_trial, lose_node, judge_trial});
}

#define BED_TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(roster_is_sorted_and_linked_past_silent_nodes),
	    BED_TEST(node_that_is_listed_twice_counts_once_and_as_up),
	    BED_TEST(digest_covers_all_nodes_but_silent_down_ones),
	    BED_TEST(same_nodes_write_nothing_and_a_new_vni_does),
	    BED_TEST(entries_follow_next_hop_and_mtu_and_keep_their_marks),
	    BED_TEST(every_node_of_the_largest_roster_is_found),
	    BED_TEST(replaced_roster_stays_intact_until_a_grace_period),
	    BED_TEST(no_room_leaves_the_old_roster),
	    BED_TEST(next_writer_adopts_the_roster),
	    BED_TEST(roster_that_a_downgrade_has_overwritten_is_withdrawn),
	    BED_TEST(roster_among_a_services_backends_is_withdrawn),
	    BED_TEST(replies_leave_an_entry_node_that_is_lost_down_or_gone),
	    BED_TEST(detour_prefers_this_node),
	    BED_TEST(replies_follow_an_address_to_its_new_node),
	    BED_TEST(second_try_finishes_after_no_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
