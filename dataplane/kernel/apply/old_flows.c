// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/old_flows.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/clock.h"
#include "lbtables/rules/ring.h"

enum {
	STEP_MS = 10,
	STEP_PAUSE_MS = 200, /* events may call more often */
	PASS_PAUSE_MS = 3000,
	GROUPS_AT_ONCE = 1024, /* between two looks at the clock */
};

static int compare_addresses(const void *a, const void *b)
{
	return ip_address_compare(*(const struct ip_address *)a, *(const struct ip_address *)b);
}

static uint64_t digest_sources(const struct old_sources *old, const struct dp_mesh *mesh)
{
	uint64_t digest = 0;

	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		uint64_t parts[] = {ring_name(s->name, strlen(s->name)), 0};

		for (uint32_t i = 0; i < s->source_count; i++)
			parts[1] += ring_name(&s->sources_be[i], sizeof(s->sources_be[i]));
		for (uint32_t i = 0; i < s->source6_count; i++)
			parts[1] += ring_name(&s->sources6[i], sizeof(s->sources6[i]));
		if (parts[1])
			digest += ring_name(parts, sizeof(parts));
	}
	for (uint32_t i = 0; i < old->count; i++)
		digest += ring_name(&old->at[i].address, sizeof(old->at[i].address));
	for (uint32_t i = 0; i < mesh->fixed_count; i++)
		digest += ring_name(&mesh->fixed[i], sizeof(mesh->fixed[i]));
	return digest | 1;
}

static void begin_pass(struct old_flows *flows)
{
	flows->next_group = 0;
	flows->found = 0;
}

void old_flows_apply(struct old_flows *flows, const struct old_sources *old, const struct dp_mesh *mesh)
{
	const uint64_t digest = digest_sources(old, mesh);

	if (digest == flows->digest)
		return;
	free(flows->fixed);
	flows->fixed = calloc(mesh->fixed_count + 1, sizeof(*flows->fixed));
	if (!flows->fixed) {
		old_flows_reset(flows);
		return;
	}
	flows->fixed_count = mesh->fixed_count;
	for (uint32_t i = 0; i < mesh->fixed_count; i++)
		flows->fixed[i] = mesh->fixed[i];
	qsort(flows->fixed, flows->fixed_count, sizeof(*flows->fixed), compare_addresses);
	flows->digest = digest;
	flows->is_scanning = true;
	flows->due_ms = 0;
	begin_pass(flows);
}

static bool is_fixed(const struct old_flows *flows, struct ip_address address)
{
	return bsearch(&address, flows->fixed, flows->fixed_count, sizeof(address), compare_addresses);
}

static bool is_removed(const struct old_sources *old, struct ip_address address)
{
	for (uint32_t i = 0; i < old->count; i++)
		if (ip_address_equals(old->at[i].address, address))
			return true;
	return false;
}

static bool is_old(const struct old_flows *flows, const struct old_sources *old, const struct director_ends *ends)
{
	const struct ip_address client = ip_address_of6(ends->client), source = ip_address_of6(ends->source);

	/* The node's own clients always get its own address, and would not outlive it anyway. */
	if (is_fixed(flows, client) || IN6_ARE_ADDR_EQUAL(&ends->client, &ends->frontend))
		return false;
	if (is_fixed(flows, source))
		return true;
	return is_removed(old, source) && !IN6_ARE_ADDR_EQUAL(&ends->source, &ends->frontend);
}

static void scan_group(struct old_flows *flows, const struct old_sources *old, const uint64_t *pools,
		       const struct lb_tables *tables)
{
	const uint32_t group = flows->next_group++;

	if (!lb_read_once(&tables->director.tags[group]))
		return;
	for (uint32_t way = 0; way < LB_CONN_WAYS; way++) {
		struct director_ends ends;
		const struct lb_server *server = old_sources_read_flow(tables, pools, group * LB_CONN_WAYS + way, &ends);

		if (server && server->forward == LB_FORWARD_FULLNAT && is_old(flows, old, &ends))
			flows->found++;
	}
}

static void end_pass(struct old_flows *flows)
{
	flows->count = flows->found;
	flows->is_scanning = flows->found;
	flows->due_ms = dp_now_ms() + PASS_PAUSE_MS;
	begin_pass(flows);
}

void old_flows_work(struct old_flows *flows, const struct old_sources *old, const uint64_t *pools, struct xdp_maps *maps)
{
	uint64_t ends_ms;

	if (!flows->is_scanning || dp_now_ms() < flows->due_ms)
		return;
	if (!maps->tables.director.director || xdp_maps_wake(maps))
		return;
	if (flows->groups != maps->tables.director.groups) /* a growth gives the entries other indexes */
		begin_pass(flows);
	flows->groups = maps->tables.director.groups;
	ends_ms = dp_now_ms() + STEP_MS;
	while (flows->next_group < flows->groups) {
		scan_group(flows, old, pools, &maps->tables);
		if (flows->next_group % GROUPS_AT_ONCE == 0 && dp_now_ms() >= ends_ms)
			break;
	}
	flows->due_ms = dp_now_ms() + STEP_PAUSE_MS;
	if (flows->next_group == flows->groups)
		end_pass(flows);
	else if (flows->found > flows->count)
		flows->count = flows->found;
}

void old_flows_reset(struct old_flows *flows)
{
	free(flows->fixed);
	*flows = (struct old_flows){0};
}
