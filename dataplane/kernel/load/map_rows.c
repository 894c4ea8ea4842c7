/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/map_rows.h"

#define FL_SIZE_ANY         FL_SIZE_COUNT
#define UNPINNED            .is_pinned = false
#define KEPT                .is_pinned = true
#define RENEWED(size, how)  KEPT, .is_renewed = true, .group = FL_SIZE_##size, .carry = CARRY_##how
#define GROWS(size, how)    RENEWED(size, how), .grows = true
#define ROWS(rows, feature) rows(ROW)

#define ROW(id, map, kind, key, value, full, life, when) {.name = #map, .entries = (full), .mapping = MAPPING_##when, life},
const struct map_row map_rows[XDP_MAP_COUNT] = {XDP_MAP_GROUPS(ROWS)};

enum xdp_feature map_feature(enum xdp_map map)
{
#define ONE(...)             0,
#define GROUP(rows, feature) {sizeof((char[]){rows(ONE)}), feature},
	static const struct {
		uint32_t count;
		enum xdp_feature feature;
	} groups[] = {XDP_MAP_GROUPS(GROUP)};
	uint32_t group = 0;

	for (uint32_t end = groups[0].count; end <= map; end += groups[group].count)
		group++;
	return map_rows[map].is_pinned ? groups[group].feature : FOR_THIS_START;
}

enum xdp_map map_of_group(enum fl_size group)
{
	enum xdp_map map = 0;

	while (!map_rows[map].grows || map_rows[map].group != group)
		map++;
	return map;
}
