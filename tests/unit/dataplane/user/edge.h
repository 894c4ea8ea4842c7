/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_USER_EDGE_H
#define FL_TESTS_UNIT_DATAPLANE_USER_EDGE_H
/* An edge node in this process, by the public functions: 192.0.2.10 and 2001:db8:1::10, with packet_mac_node. */
#include "tests/unit/dataplane/library/calls.h"
#include "tests/unit/lbtables/packets6.h"

#define EDGE IP4(192, 0, 2, 10)

static inline struct fairlead *edge_open(uint64_t min_flows)
{
	const struct fairlead_address own[] = {address("192.0.2.10"), address("2001:db8:1::10")};
	struct fairlead_options options = {.size = sizeof(options),
					   .mode = FAIRLEAD_MODE_IN_PROCESS,
					   .addresses = own,
					   .address_count = COUNT(own),
					   .mtu = 1500,
					   .min_flows = min_flows};
	struct fairlead *lb;

	memcpy(options.mac, packet_mac_node, sizeof(options.mac));
	WORKS(fairlead_open(&options, &lb));
	return lb;
}

static inline int edge_route(struct fairlead *lb, const char *prefix, const uint8_t *mac)
{
	struct fairlead_range range;

	fairlead_range_parse(prefix, &range);
	return fairlead_next_hop_set(lb, &range, mac);
}

/* This node is "edge", and "n1" to "n3" are 192.0.2.1 to 192.0.2.3. */
static inline void edge_join(struct fairlead *lb)
{
	const struct fairlead_node nodes[] = {NODE("edge", "192.0.2.10"), NODE("n1", "192.0.2.1"), NODE("n2", "192.0.2.2"),
					      NODE("n3", "192.0.2.3")};
	const struct fairlead_settings settings = {.size = sizeof(settings), .key = (const uint8_t *)"0123456789abcdef"};

	WORKS(fairlead_settings_set(lb, &settings));
	WORKS(fairlead_nodes_set(lb, nodes, COUNT(nodes), "edge"));
}

static inline struct fairlead_frame edge_frame(struct packet *p)
{
	return (struct fairlead_frame){.data = packet_at(p, 0), .length = p->length, .headroom = FAIRLEAD_HEADROOM};
}

static inline uint64_t edge_counted(struct fairlead *lb, const char *name)
{
	struct fairlead_reason reasons[256] = {{.size = sizeof(reasons[0])}};
	const int count = fairlead_node_counters(lb, reasons, COUNT(reasons));

	WORKS(count);
	for (int i = 0; i < count; i++)
		if (!strcmp(reasons[i].name, name))
			return reasons[i].packets;
	fail_msg("there is no reason %s", name);
	return 0;
}
#endif
