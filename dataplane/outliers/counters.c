// SPDX-License-Identifier: BSD-2-Clause
/* From a watched backend to its entry in the tables, and to its handshake counters. */
#include "dataplane/clock.h"
#include "dataplane/machine/source.h"
#include "dataplane/outcomes.h"
#include "dataplane/outliers/watched.h"
#include "lbtables/director/ends.h"
#include "lbtables/director/lb_failure.h"
#include "lbtables/rules/ring.h"

static bool is_at(const struct watched *w, const struct lb_tables *t, uint32_t id)
{
	const struct lb_server *server = w->is_server && t->director.servers ? &t->director.servers[id] : NULL;

	if (!w->is_server)
		return t->tasks[id].addr_be == ip_address_to4(w->row.address).s_addr && t->tasks[id].ifindex;
	return server && server->state != LB_SERVER_FREE && !lb_server_is_removed(server->state) && server->pool < LB_POOLS_MAX &&
	       ntohs(server->port_be) == w->row.port &&
	       ip_address_equals(ip_address_of6(director_server_address(server)), w->row.address) &&
	       t->director.pools[server->pool].name == ring_name(w->row.service, strlen(w->row.service));
}

/* Gives the id to each backend at that address whose entry it is. */
static void offer(struct watched *all, size_t count, const struct lb_tables *t, struct ip_address address, uint32_t id, bool server)
{
	size_t low = 0;

	for (size_t high = count; low < high;) {
		const size_t middle = low + (high - low) / 2;

		if (ip_address_compare(all[middle].row.address, address) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (struct watched *w = all + low; w < all + count && ip_address_equals(w->row.address, address); w++)
		if (!w->id && w->is_server == server && is_at(w, t, id))
			w->id = id;
}

void watched_locate(struct watched *all, size_t count, const struct dp_view *view, bool search)
{
	const struct lb_tables *t = dp_view_tables(view);
	bool lacks_task = false, lacks_server = false;

	for (struct watched *w = all; w < all + count; w++) {
		if (w->id && is_at(w, t, w->id))
			continue;
		lacks_task |= !w->is_server && w->port_count && (search || w->id);
		lacks_server |= w->is_server && (search || w->id);
		w->id = 0;
		w->has_totals = false;
	}
	for (uint32_t id = 1; lacks_task && id < LB_TASKS_MAX; id++)
		if (t->tasks[id].addr_be)
			offer(all, count, t, ip_address_of4((struct in_addr){t->tasks[id].addr_be}), id, false);
	for (uint32_t id = 1; lacks_server && t->director.servers && id < LB_SERVERS_MAX; id++)
		if (t->director.servers[id].state != LB_SERVER_FREE)
			offer(all, count, t, ip_address_of6(director_server_address(&t->director.servers[id])), id, true);
	for (struct watched *w = all; w < all + count; w++)
		w->dialled = w->is_server ? w->row.address
					  : ip_address_of4((struct in_addr){w->id ? lb_task_node_address(&t->tasks[w->id]) : 0});
}

bool watched_has_just_failed(const struct watched *w, const struct dp_view *view)
{
	const uint32_t now = (uint32_t)(dp_clock_ns(CLOCK_MONOTONIC_COARSE) >> LB_TICK_SHIFT);

	return w->is_server && w->id && lb_has_just_failed(dp_view_tables(view)->director.state, w->id, 0, now);
}

/* A published port would swallow the answer. */
uint16_t watched_free_port(const struct dp_view *view, struct ip_address source, uint32_t turn)
{
	for (uint32_t i = 0; i < LB_PROBE_PORTS; i++) {
		const uint16_t port = (uint16_t)(LB_PROBE_PORT_FIRST + (turn + i) % LB_PROBE_PORTS);

		if (!dp_view_has_tcp_port(view, source, port))
			return port;
	}
	return 0;
}

/* A standby relays the answer, and a node that has just taken over drops it (lb_defer.h). */
uint16_t watched_raw_port(const struct watched *w, const struct dp_view *view, uint32_t turn)
{
	const struct lb_tables *t = dp_view_tables(view);
	const bool ipv6 = ip_address_is6(w->source.announced);
	const struct lb_director *director = t->director.director;

	if (!ip_address_is_set(w->source.announced) || !director || LB_ONCE(director->took_over))
		return 0;
	if (LB_ONCE(director->defers) & LB_DEFERS_TO_HOLDER << (ipv6 ? LB_DEFERS_IPV6_SHIFT : 0))
		return 0;
	return watched_free_port(view, w->source.announced, turn);
}

/* The data plane counts no payload, but segments without one are short. Very short answers cost a needless probe. */
static bool has_sent_data(struct watched *w, const struct dp_view *view)
{
	const uint64_t headers = ip_address_is6(w->row.address) || w->has_ipv6 ? 84 : 64;
	const struct lb_task_counters before = w->traffic;

	return (w->is_server ? dp_view_server : dp_view_task)(view, w->id, &w->traffic) ||
	       w->traffic.tx_bytes - before.tx_bytes > headers * (w->traffic.tx_packets - before.tx_packets);
}

/* Counters start anew with a new data plane or forwarder. */
struct outlier_counts watched_count(struct watched *w, const struct dp_view *view)
{
	const struct outlier_counts before = w->totals;
	const bool had_totals = w->has_totals;
	struct lb_outcomes now;
	uint64_t stranded;

	w->has_totals = w->id && !(w->is_server ? dp_view_server_outcomes : dp_view_task_outcomes)(view, w->id, &now);
	if (!w->has_totals)
		return (struct outlier_counts){0};
	if (w->policy.is_default && dp_view_tables(view)->director.servers[w->id].forward == LB_FORWARD_LOCAL)
		now.attempts = now.answered + now.refused + now.unanswered; /* without those of one-way flows (lb_listener.h) */
	stranded = w->is_server ? 0 : now.unanswered;
	w->totals = (struct outlier_counts){now.attempts, now.answered, now.refused, now.completed, false, now.retries, stranded};
	if (!had_totals) /* a new backend may have failed a client before this first look */
		return (struct outlier_counts){.retries = watched_has_just_failed(w, view), .stranded = stranded};
	if (now.attempts < before.attempts || now.answered < before.answered || now.refused < before.refused)
		return (struct outlier_counts){0};
	return (struct outlier_counts){.attempts = now.attempts - before.attempts,
				       .answered = now.answered - before.answered,
				       .refused = now.refused - before.refused,
				       .completed = now.completed - before.completed,
				       .has_data = w->policy.after && !w->policy.is_default && has_sent_data(w, view),
				       .retries = now.retries - before.retries,
				       .stranded = stranded > before.stranded ? stranded - before.stranded : 0};
}
