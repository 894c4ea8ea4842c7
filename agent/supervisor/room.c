// SPDX-License-Identifier: BSD-2-Clause
/* How many servers of names the tables take. One large answer must not make every later plan fail. */
#include <sys/param.h>

#include "agent/supervisor/internal.h"
#include "dataplane/library/convert.h"

uint32_t supervised_room(const struct supervisor *s, uint32_t index)
{
	const struct static_service *in_force = &s->mesh->services[index];
	const uint32_t entries = s->services[index].configured.backend_count;
	/* From the default size on, the rings shrink until all servers fit (mesh_parts_size_rings). */
	const bool has_few_slots = s->mesh->slots_max && s->mesh->slots_max < LB_CELLS_DEFAULT;
	uint64_t servers = 0, cells = 0;
	uint32_t count;

	for (uint32_t i = 0; i < s->mesh->service_count; i++) {
		const struct static_service *other = &s->mesh->services[i];
		const uint32_t taken = MAX(s->services[i].server_count, s->services[i].configured.backend_count);

		if (i == index || !other->has_servers)
			continue;
		servers += taken;
		if (has_few_slots)
			cells += static_service_cells(other, taken);
	}
	for (count = in_force->backend_count; count > entries; count--) {
		if (servers + count >= LB_SERVERS_MAX)
			continue;
		if (!has_few_slots || cells + static_service_cells(in_force, count) < s->mesh->slots_max)
			break;
	}
	return count;
}
