// SPDX-License-Identifier: BSD-2-Clause
#include "agent/status/roster.h"

#include <string.h>

#include "lbtables/mesh/lb_backend.h"

bool roster_visit(struct dp_view *view, roster_visitor *visit, void *context)
{
	const struct lb_tables *tables = dp_view_tables(view);
	struct lb_roster roster;
	uint32_t end;

	if (dp_view_reach(view, LB_PART_BACKENDS, 1))
		return false;
	memcpy(&roster, &(uint64_t){lb_read_once(&tables->backends[0].word[0])}, sizeof(roster));
	end = roster.first + 1 + roster.count;
	if (!roster.first || end > tables->backend_count || dp_view_reach(view, LB_PART_BACKENDS, end))
		return false;
	for (const union lb_backend *entry = tables->backends + roster.first + 1; entry < tables->backends + end; entry++)
		visit(context, lb_backend_vtep(entry), ((const struct lb_roster_node *)entry)->flags & LB_NODE_SILENT);
	return true;
}
