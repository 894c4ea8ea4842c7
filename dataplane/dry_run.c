// SPDX-License-Identifier: BSD-2-Clause
#define LB_NO_FORCED_INLINE 1
#include "dataplane/dry_run.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "lbtables/write/address6.h"

enum { HEADROOM = 128, FRAME_MAX = 65536 + LB_ETH_LEN + LB_IP6_LEN };

static uint16_t checksum(const uint8_t *p, size_t length, uint64_t sum)
{
	for (size_t i = 0; i + 1 < length; i += 2)
		sum += lb_load16(p + i);
	if (length & 1)
		sum += p[length - 1];
	return (uint16_t)~lb_fold(sum);
}

/* Both return the header's length. */
static uint32_t write_ipv4(uint8_t *ip, const struct trace *t, uint32_t l4_length)
{
	ip[0] = 0x45;
	lb_store16(ip + 2, htons((uint16_t)(LB_IP_MIN + l4_length)));
	ip[6] = 0x40;
	ip[8] = 64;
	ip[9] = t->protocol;
	lb_store32(ip + 12, t->saddr_be);
	lb_store32(ip + 16, t->daddr_be);
	lb_store16(ip + 10, checksum(ip, LB_IP_MIN, 0));
	return LB_IP_MIN;
}

static uint32_t write_ipv6(uint8_t *ip, const struct trace *t, uint32_t l4_length)
{
	lb_write_ip6(ip, 0, (uint16_t)l4_length, t->protocol, 64, address6_pack(&t->saddr6), address6_pack(&t->daddr6));
	return LB_IP6_LEN;
}

uint32_t trace_frame(uint8_t *p, const struct trace *t)
{
	const bool udp = t->protocol == LB_PROTO_UDP;
	const uint32_t l4_length = (uint32_t)(udp ? LB_UDP_LEN : LB_TCP_MIN) + t->payload;
	const uint32_t header = (t->ipv6 ? write_ipv6 : write_ipv4)(p + LB_ETH_LEN, t, l4_length);
	const uint64_t addresses = t->ipv6 ? lb_addr6_sum(address6_pack(&t->saddr6)) + lb_addr6_sum(address6_pack(&t->daddr6))
					   : lb_sum32(t->saddr_be) + lb_sum32(t->daddr_be);
	const uint64_t pseudo = addresses + htons(t->protocol) + htons((uint16_t)l4_length);
	uint8_t *l4 = p + LB_ETH_LEN + header;
	uint16_t check;

	lb_store16(p + 12, t->ipv6 ? LB_ETHERTYPE_IPV6_BE : LB_ETHERTYPE_IPV4_BE);
	lb_store16(l4, t->sport_be);
	lb_store16(l4 + 2, t->dport_be);
	if (udp) {
		lb_store16(l4 + 4, htons((uint16_t)l4_length));
		check = checksum(l4, l4_length, pseudo);
		lb_store16(l4 + 6, check ? check : 0xffff);
	} else {
		l4[12] = 5 << 4;
		l4[13] = t->tcp_flags;
		lb_store16(l4 + 16, checksum(l4, l4_length, pseudo));
	}
	return LB_ETH_LEN + header + l4_length;
}

/* NULL: no memory, or the data plane is of a release without that table. */
static void *copy_of(const void *table, size_t bytes)
{
	void *copy = table ? aligned_alloc(64, (bytes + 63) / 64 * 64) : NULL;

	return copy ? memcpy(copy, table, bytes) : NULL;
}

/* Of a table with an entry for each flow. Empty groups stay untouched, so that they take no memory. */
static void *copy_of_groups(const struct lb_director_tables *t, const void *table, size_t entry_bytes)
{
	const size_t bytes = LB_CONN_WAYS * entry_bytes;
	char *copy = calloc(t->groups, bytes);

	for (size_t group = 0; t->tags && copy && group < t->groups; group++)
		if (t->tags[group])
			memcpy(copy + group * bytes, (const char *)table + group * bytes, bytes);
	return copy;
}

static bool copy_director(struct lb_director_tables *t)
{
	const struct lb_director_tables live = *t;
	const size_t lease_bytes = lb_lease_buckets(live.groups) * sizeof(*live.leases);

	if (!live.director)
		return true;
	t->director = copy_of(live.director, sizeof(*live.director));
	t->state = live.state ? copy_of(live.state, sizeof(*live.state)) : calloc(1, sizeof(*live.state));
	t->pools = copy_of(live.pools, LB_POOLS_MAX * sizeof(*live.pools));
	t->servers = copy_of(live.servers, LB_SERVERS_MAX * sizeof(*live.servers));
	t->loads = copy_of(live.loads, LB_SERVERS_MAX * sizeof(*live.loads));
	t->tags = copy_of(live.tags, live.groups * sizeof(*live.tags));
	t->conns = copy_of_groups(t, live.conns, sizeof(*live.conns));
	t->leases = live.leases ? copy_of(live.leases, lease_bytes) : calloc(1, lease_bytes);
	t->ipv6.conns = live.ipv6.conns ? copy_of_groups(t, live.ipv6.conns, sizeof(*live.ipv6.conns)) : NULL;
	return t->director && t->state && t->pools && t->servers && t->loads && t->tags && t->conns && t->leases &&
	       !t->ipv6.conns == !live.ipv6.conns;
}

static void free_director(struct lb_director_tables *t)
{
	free(t->director);
	free(t->state);
	free(t->pools);
	free(t->servers);
	free(t->loads);
	free(t->tags);
	free(t->conns);
	free(t->leases);
	free(t->ipv6.conns);
}

static bool copy_tables(const struct lb_tables *tables, bool ipv6, struct lb_tables *copy)
{
	*copy = *tables;
	copy->flows = copy_of(tables->flows, tables->flow_buckets * sizeof(*tables->flows));
	copy->backends = copy_of(tables->backends, tables->backend_count * sizeof(*tables->backends));
	copy->settings = copy_of(tables->settings, tables->ring_count * sizeof(*tables->settings));
	copy->loads = copy_of(tables->loads, LB_TASKS_MAX * sizeof(*tables->loads));
	copy->bindings = copy_of(tables->bindings, tables->binding_buckets * sizeof(*tables->bindings));
	copy->ipv6.config = copy_of(tables->ipv6.config, sizeof(*tables->ipv6.config));
	copy->ipv6.flows = ipv6 ? copy_of(tables->ipv6.flows, tables->ipv6.flow_buckets * sizeof(*tables->ipv6.flows)) : NULL;
	return copy_director(&copy->director) && copy->flows && copy->backends && !copy->settings == !tables->settings &&
	       !copy->loads == !tables->loads && !copy->bindings == !tables->bindings &&
	       !copy->ipv6.config == !tables->ipv6.config && (!ipv6 || !copy->ipv6.flows == !tables->ipv6.flows);
}

/* Only BPF can ask the task's kernel, so its last answer stands in. A traced ACK has no cookie. */
static int last_answer(void *context, const struct lb_task *task, struct lb_cookie_query *query)
{
	const struct lb_env *env = context;
	const struct lb_syn_guard *guard = lb_syn_guard_of(env->floods, env->arrival.task);

	(void)task;
	return query->flags == LB_TCP_SYN && lb_flood_second(env->now_ns) < guard->cookies_until ? LB_COOKIE_YES : LB_COOKIE_NO;
}

/* Nor can it ask whether a task listens on IPv6, so the last answers count as new. */
static void renew_listeners(struct lb_config6 *copy, uint32_t ticks)
{
	for (uint32_t i = 0; i < LB_LISTENERS6; i++)
		copy->listeners[i] = (copy->listeners[i] & 0xffffffff00000001ULL) | (uint32_t)(ticks << 1);
}

int dry_run_begin(struct dry_run *run, const struct lb_tables *live, const struct lb_floods *floods, uint32_t ticks,
		  const struct trace *packet)
{
	struct lb_host_frame *frame = &run->frame;
	struct lb_env *env = calloc(1, sizeof(*env));
	struct timespec now;

	*run = (struct dry_run){.env = env, .frame = {.head = HEADROOM, .size = HEADROOM + FRAME_MAX}, .direct = LB_DIRECT_SKIP};
	frame->bytes = calloc(1, frame->size);
	if (!env || !frame->bytes || !copy_tables(live, packet->ipv6, &run->tables))
		return -ENOMEM;
	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	env->now_ns = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
	env->ticks = ticks;
	env->tables = &run->tables;
	env->floods = copy_of(floods, sizeof(*floods));
	env->cookie = last_answer;
	env->socket_context = env;
	if (run->tables.ipv6.config)
		renew_listeners(run->tables.ipv6.config, ticks);
	frame->length = trace_frame(frame->bytes + frame->head, packet);
	if (run->tables.director.director)
		memcpy(frame->bytes + frame->head, &run->tables.director.director->mac, 6);
	return 0;
}

/* A node without IPv6 tables has no IPv6 frontend. */
struct lb_port dry_run_find_port(struct dry_run *run, struct trace *t)
{
	struct lb_frame bytes = lb_host_frame_of(&run->frame);
	struct lb_env *env = run->env;

	env->ipv6 = t->ipv6 && run->tables.ipv6.config;
	if (env->ipv6 && lb_parse6(env, &bytes, LB_ETH_LEN, false)) {
		t->saddr_be = env->packet6.pseudo_be;
		t->daddr_be = env->packet6.handle_be;
	}
	if (t->ipv6 != env->ipv6)
		return (struct lb_port){0};
	return lb_port_read(env, lb_port_index(t->dport_be, t->protocol == LB_PROTO_UDP), t->daddr_be);
}

void dry_run_decide(struct dry_run *run)
{
	run->env->ipv6 = false;
	if (run->tables.director.director)
		run->direct = lb_host_direct_any(run->env, &run->frame, &run->directed);
	if (run->direct == LB_DIRECT_SKIP)
		lb_host_uplink_any(run->env, &run->frame, &run->verdict);
}

void dry_run_end(struct dry_run *run)
{
	free(run->tables.flows);
	free(run->tables.backends);
	free(run->tables.settings);
	free(run->tables.loads);
	free(run->tables.bindings);
	free(run->tables.ipv6.config);
	free(run->tables.ipv6.flows);
	free_director(&run->tables.director);
	if (run->env)
		free(run->env->floods);
	free(run->env);
	free(run->frame.bytes);
}
