/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_MESH_LB_FAMILY_H
#define FL_LBTABLES_MESH_LB_FAMILY_H
/* The family in which a task gets an IPv6 client: IPv6 if it listens there, else IPv4 (lb_translate.h). */
#include "lbtables/mesh/lb_flow6.h"

/* Makes the next socket lookup one by IPv6. False: the task has no such address, and it is one by IPv4. */
lb_inline bool lb_ask_by_ipv6(struct lb_env *env, struct lb_packet6 *p6, uint32_t task)
{
	const struct lb_addr6 *addr = lb_env_task6(env, task);

	p6->translated = !addr || !lb_read_once(&addr->half[0]);
	if (!addr || p6->translated)
		return false;
	p6->tuple.version = 0x60;
	p6->tuple.client = p6->client;
	p6->tuple.task = lb_addr6_read(addr);
	return true;
}

/* A listener's entry in the cache, as it is good during this tick, without its last bit. */
lb_inline uint64_t lb_listener6_word(struct lb_env *env, uint32_t task, bool udp, uint16_t port_be)
{
	return (uint64_t)(task << 17 | (uint32_t)udp << 16 | port_be) << 32 | (uint32_t)(lb_env_ticks(env) << 1);
}

lb_inline uint64_t *lb_listener6_entry(struct lb_env *env, uint64_t word)
{
	struct lb_config6 *config6 = lb_env_config6(env);

	return config6 ? &config6->listeners[lb_table_hash(0xd6e8feb86659fd93ULL, word >> 32) % LB_LISTENERS6] : (uint64_t *)0;
}

/* Sets p6->translated by the cache. False: the task's kernel has to be asked. */
lb_inline bool lb_family_is_known(struct lb_env *env, struct lb_packet6 *p6, uint32_t task, bool udp, uint16_t port_be)
{
	const uint64_t word = lb_listener6_word(env, task, udp, port_be);
	const uint64_t *entry = lb_listener6_entry(env, word);
	const uint64_t cached = entry ? lb_read_once(entry) : 0;

	p6->translated = cached & 1;
	return (cached ^ word) <= 1;
}

/* No connection has the client port 0, so only a listener matches. */
lb_inline bool lb_task_listens(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_task *task, const struct lb_arrival *a)
{
	struct lb_socket_query query = {.client_be = a->saddr_be, .task_be = task->addr_be, .port_be = a->port.target_port_be};

	if (a->proto == LB_PROTO_UDP)
		return !lb_env_udp_is_closed(env, hook, task, &query);
	return lb_env_socket(env, hook, task, &query) != LB_SOCKET_UNKNOWN;
}

/* Sets lb_packet6.translated for a new connection to a->task. A task that does not listen yet is asked again. */
lb_cold int lb_family_choose(struct lb_env *env, LB_ENV_HOOK *hook, const struct lb_arrival *a)
{
	struct lb_packet6 *p6 = env && a ? lb_packet6(env) : (struct lb_packet6 *)0;
	const struct lb_task *task = p6 ? lb_env_task(env, a->task) : (const struct lb_task *)0;
	uint64_t word, *entry;

	if (!p6 || !task || lb_family_is_known(env, p6, a->task, a->proto == LB_PROTO_UDP, a->port.target_port_be))
		return 0;
	if (lb_ask_by_ipv6(env, p6, a->task) && task->netns && !lb_task_listens(env, hook, task, a)) {
		p6->translated = true;
		if (!lb_task_listens(env, hook, task, a))
			return 0;
	}
	word = lb_listener6_word(env, a->task, a->proto == LB_PROTO_UDP, a->port.target_port_be);
	entry = lb_listener6_entry(env, word);
	if (entry)
		lb_write_once(entry, word | p6->translated);
	return 0;
}
#endif
