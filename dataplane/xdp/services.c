// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/services.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/xdp/xdp.h"
#include "lbtables/lb_backend.h"
#include "lbtables/ring.h"

static int set_service(struct dataplane *dp, const struct dp_mesh *mesh, const struct dp_service *s,
		       const struct task_list *l, uint64_t *keep, struct dp_applied *applied)
{
	struct tables_backend *backends = calloc(s->backend_count + 1, sizeof(*backends));
	struct tables_port *ports = calloc(s->port_count + 1, sizeof(*ports));
	struct tables_service service = {
	    .name = (uint32_t)ring_name(s->name, strlen(s->name)),
	    .ports = ports,
	    .port_count = s->port_count,
	    .backends = backends,
	    .backend_count = s->backend_count,
	    .ring_size = s->ring_size,
	    .given = s->given,
	    .flags = s->balancing.dsr ? LB_PORT_DSR : 0,
	    .balancing = s->balancing,
	};
	uint32_t moved = 0;
	bool here = false;
	int err = backends && ports ? 0 : -ENOMEM;

	for (uint32_t i = 0; i < s->backend_count && !err; i++) {
		const struct dp_backend *b = &s->backends[i];

		memcpy(backends[i].mac, b->mac, 6);
		backends[i].vtep_be = b->vtep.s_addr;
		backends[i].task = b->local ? tasks_find(l, b->address.s_addr) : 0;
		backends[i].down = xdp_is_gone(b) || (b->local && !backends[i].task);
		backends[i].weight = b->state == DP_ACTIVE ? b->weight : 0;
		here = here || (b->local && !xdp_is_gone(b));
	}
	if (dp->hooks.steer && !here)
		service.flags |= LB_PORT_STEER;
	for (uint32_t i = 0; i < s->port_count && !err; i++) {
		const struct dp_port *p = &s->ports[i];

		ports[i].index = lb_port_index(htons(p->published), p->protocol == IPPROTO_UDP);
		ports[i].target_port_be = htons(p->target);
		keep[ports[i].index / 64] |= 1ULL << (ports[i].index % 64);
		err = compiled_port(&dp->compiled, dp->tables, mesh, s, p, &ports[i].access);
	}
	if (!err && !seen_service(&dp->seen, &dp->maps.tables, &service))
		err = tables_set_service(dp->tables, &service, &moved);
	applied->slots_moved += moved;
	applied->generations += moved != 0;
	applied->services++;
	applied->ports += s->port_count;
	applied->backends += s->backend_count;
	free(backends);
	free(ports);
	return err;
}

/* The key of mesh.json's "limits" by which there would be room. */
static const char *scarcest(const struct dataplane *dp)
{
	const struct tables_usage used = tables_usage(dp->tables);
	const struct lb_tables *l = &dp->maps.tables;

	return (double)used.backends / l->backend_count > (double)used.slots / (double)l->slot_count
		   ? "backends"
		   : "slots";
}

int services_set(struct dataplane *dp, const struct dp_mesh *mesh, const struct task_list *l,
		 struct dp_applied *applied, struct error *error)
{
	uint64_t *keep = calloc(LB_PORTS_MAX / 64, sizeof(*keep));
	int err = keep ? 0 : -ENOMEM;

	for (uint32_t i = 0; i < mesh->service_count && !err; i++) {
		err = set_service(dp, mesh, &mesh->services[i], l, keep, applied);
		if (err == -EINVAL)
			error_set(error, err,
				  "service %s: its backends or its ring contradict themselves",
				  mesh->services[i].name);
		else if (err == -E2BIG)
			error_set(
			    error, err,
			    "service %s: the rules on who may reach its ports do not fit into the "
			    "tables; name fewer addresses",
			    mesh->services[i].name);
		else if (err == -ENOSPC)
			error_set(
			    error, err,
			    "service %s does not fit into the tables; raise limits.%s and start "
			    "anew after: fairlead detach",
			    mesh->services[i].name, scarcest(dp));
		else if (err)
			error_set(error, err, "service %s cannot be written into the tables: %s",
				  mesh->services[i].name, strerror(-err));
	}
	if (!err)
		err = tables_keep_ports(dp->tables, keep);
	if (!err)
		compiled_end(&dp->compiled, dp->tables);
	free(keep);
	return err;
}
