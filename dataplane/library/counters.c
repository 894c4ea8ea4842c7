// SPDX-License-Identifier: BSD-2-Clause
/* The status and the counters of the last commit. */
#include <errno.h>
#include <stdlib.h>

#include "dataplane/clock.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/failover.h"
#include "dataplane/library/handle.h"
#include "dataplane/sync_status.h"
#include "lbtables/director/ends.h"
#include "lbtables/lb_reason_text.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/rules/ring.h"
#include "lbtables/write/frontends.h"

int library_check_attached(const struct fairlead *lb)
{
	return lb->dp && lb->has_committed ? 0
					   : library_refuse(-ENODATA, "the handle has no data plane; call fairlead_commit() first");
}

int fairlead_status_get(struct fairlead *lb, struct fairlead_status *status)
{
	LIBRARY_CALL(lb);
	const int err = library_check_out(status, "status") ?: library_check_attached(lb);
	struct fairlead_status made = {.services = lb->applied.services,
				       .ports = lb->applied.ports,
				       .backends = lb->applied.backends,
				       .services_changed = lb->applied.generations,
				       .slots_moved = lb->applied.slots_moved};
	struct dp_status pinned = {0};
	struct dp_sync sync;

	if (err)
		return err;
	if (!lb->host.unknown)
		dp_status_read(lb->dp_options.pin_dir ?: DP_PIN_DIR, &pinned);
	made.hook = lb->host.unknown ? FAIRLEAD_MODE_IN_PROCESS : pinned.tc_cause ? FAIRLEAD_MODE_TC : FAIRLEAD_MODE_XDP;
	made.hook_reason = memcpy(lb->hook_reason, pinned.reason, sizeof(lb->hook_reason));
	made.awaits_flows = !lb->host.unknown && failover_sync_port(lb->committed) && dp_sync_read(lb->dp_options.pin_dir, &sync) &&
			    sync.awaits_flows;
	made.description = library_description(lb);
	library_copy_out(status, 0, &made, sizeof(made));
	return 0;
}

static int open_view(struct fairlead *lb)
{
	struct error error;
	int err = library_check_attached(lb);

	if (err || lb->view)
		return err;
	err = lb->view_ops->open(lb->dp, &lb->dp_options, false, &lb->view, &error);
	return err ? library_refuse(err, "%s", error.message) : 0;
}

static int unreadable(int err)
{
	return library_refuse(err, "cannot read the counters: %s", strerror(-err));
}

int fairlead_node_counters(struct fairlead *lb, struct fairlead_reason *reasons, size_t count)
{
	LIBRARY_CALL(lb);
	struct lb_reason_counters sums = {0};
	int err = (count ? library_check_out(reasons, "reasons[0]") : 0) ?: open_view(lb);

	if (err)
		return err;
	err = lb->view_ops->reasons(lb->view, &sums);
	if (err)
		return unreadable(err);
	for (uint32_t i = 0; i < LB_REASON_COUNT && i < count; i++) {
		const struct fairlead_reason reason = {
		    .name = lb_reason_name(i), .help = lb_reason_help(i), .packets = sums.packets[i]};

		library_copy_out(reasons, i, &reason, sizeof(reason));
	}
	return LB_REASON_COUNT;
}

static int count_outcomes(struct fairlead *lb, bool is_server, uint32_t id, struct fairlead_counters *to)
{
	struct lb_outcomes outcomes = {0};
	const int err = lb->view_ops->outcomes ? lb->view_ops->outcomes(lb->view, is_server, id, &outcomes) : 0;

	to->answered = outcomes.answered;
	to->refused = outcomes.refused;
	to->unanswered = outcomes.unanswered;
	to->resets = outcomes.resets;
	return err == -ENOENT ? 0 : err; /* not every task has outcomes */
}

/* It reads all flows, once for each view. */
static int32_t correction_of(struct fairlead *lb, uint32_t id)
{
	struct error error;
	void *view;

	if (!lb->corrections && (lb->corrections = calloc(LB_SERVERS_MAX, sizeof(*lb->corrections))) &&
	    !lb->view_ops->open(lb->dp, &lb->dp_options, true, &view, &error)) {
		director_correct_active(&lb->view_ops->tables(view)->director, dp_clock_ns(CLOCK_MONOTONIC_COARSE),
					lb->corrections);
		lb->view_ops->close(view);
	}
	return lb->corrections ? lb->corrections[id] : 0;
}

static int count_server(struct fairlead *lb, const struct lb_director_tables *t, uint32_t id, struct fairlead_counters *to)
{
	const int32_t correction = t->servers[id].state == LB_SERVER_DRAIN ? correction_of(lb, id) : 0;
	const int32_t active =
	    (int32_t)lb_read_once(lb_director_load(t, id)) + correction; /* a close may be counted before its open */
	struct lb_task_counters c;
	const int err = lb->view_ops->server(lb->view, id, &c);

	if (err)
		return err;
	to->connections = c.flows;
	to->packets = c.rx_packets;
	to->bytes = c.rx_bytes;
	to->reply_packets = c.tx_packets;
	to->reply_bytes = c.tx_bytes;
	to->active_connections = active > 0 ? (uint64_t)active : 0;
	return t->servers[id].forward < LB_FORWARD_DR ? count_outcomes(lb, true, id, to) : 0;
}

struct library_server {
	struct ip_address address;
	uint16_t port_be, pool;
	uint32_t id; /* not part of the key */
};

static int compare_servers(const void *a, const void *b)
{
	return memcmp(a, b, offsetof(struct library_server, id));
}

/* Once for each view, because the servers of all pools are in one table. */
static int index_servers(struct fairlead *lb, const struct lb_director_tables *t)
{
	if (lb->servers)
		return 0;
	lb->servers = reallocarray(NULL, LB_SERVERS_MAX, sizeof(*lb->servers));
	if (!lb->servers)
		return -ENOMEM;
	lb->server_count = 0;
	for (uint32_t id = 1; id < LB_SERVERS_MAX; id++) {
		const struct lb_server *s = &t->servers[id];

		if (s->state != LB_SERVER_FREE && !lb_server_is_removed(s->state))
			lb->servers[lb->server_count++] =
			    (struct library_server){ip_address_of6(director_server_address(s)), s->port_be, s->pool, id};
	}
	qsort(lb->servers, lb->server_count, sizeof(*lb->servers), compare_servers);
	return 0;
}

static int count_servers(struct fairlead *lb, const struct static_service *s, struct fairlead_counters *each)
{
	const struct lb_director_tables *t = &lb->view_ops->tables(lb->view)->director;
	const uint16_t pool = t->director ? (uint16_t)director_find(t, ring_name(s->name, strlen(s->name))) : 0;
	int err = pool ? index_servers(lb, t) : 0;

	for (uint32_t i = 0; pool && i < s->backend_count && !err; i++) {
		const struct library_server key = {static_server_address(&lb->host, &s->backends[i]), htons(s->backends[i].port),
						   pool, 0};
		const struct library_server *found = bsearch(&key, lb->servers, lb->server_count, sizeof(key), compare_servers);

		if (found)
			err = count_server(lb, t, found->id, &each[i]);
	}
	return err;
}

/* NULL: the tables do not publish the service. */
static const struct lb_ring *find_ring(const struct lb_tables *t, const struct static_service *s)
{
	const uint32_t name = (uint32_t)ring_name(s->name, strlen(s->name));

	for (uint32_t index = lb_port_index(htons(s->ports->published), s->ports->protocol == IPPROTO_UDP);
	     index < lb_tables_port_count(t); index += LB_PORTS_MAX)
		for (struct frontend f = {.index = index}; frontends_next_of_port(t, &f);)
			if (f.port.ring && f.port.ring < t->ring_count && t->rings[f.port.ring].service == name)
				return &t->rings[f.port.ring];
	return NULL;
}

struct mac_entry {
	uint8_t mac[ETH_ALEN]; /* first, so that a MAC serves as the key */
	uint32_t index;
};

static int compare_macs(const void *a, const void *b)
{
	return memcmp(a, b, ETH_ALEN);
}

static int count_namespace(struct fairlead *lb, const union lb_backend *entry, const struct lb_backend_counters *led,
			   struct fairlead_counters *to)
{
	struct lb_task_counters task = {0};
	int err = 0;

	if (lb_backend_kind(entry) == LB_BACKEND_LOCAL)
		err = lb->view_ops->task(lb->view, entry->local.task, &task) ?: count_outcomes(lb, false, entry->local.task, to);
	to->connections += led->flows;
	to->packets += led->packets;
	to->bytes += led->bytes;
	to->reply_packets += task.tx_packets;
	to->reply_bytes += task.tx_bytes;
	return err;
}

/* A ring's entries are in the order of its history, and name their backends by MAC. */
static int count_namespaces(struct fairlead *lb, const struct static_service *s, struct fairlead_counters *each)
{
	const struct lb_tables *t = lb->view_ops->tables(lb->view);
	const struct lb_ring *ring = find_ring(t, s);
	const uint32_t count = ring ? ring->backend_count : 0;
	struct lb_backend_counters *led = calloc(count + 1, sizeof(*led));
	struct mac_entry *macs = calloc(s->backend_count + 1, sizeof(*macs));
	int err = !led || !macs ? -ENOMEM : count ? lb->view_ops->backends(lb->view, ring->backends, count, led) : 0;

	for (uint32_t i = 0; i < s->backend_count && !err; i++) {
		memcpy(macs[i].mac, s->backends[i].mac, ETH_ALEN);
		macs[i].index = i;
	}
	if (!err)
		qsort(macs, s->backend_count, sizeof(*macs), compare_macs);
	for (uint32_t i = 0; i < count && !err; i++) {
		const union lb_backend *entry = &t->backends[ring->backends + i];
		const struct mac_entry *found = bsearch(entry->t.inner_dst, macs, s->backend_count, sizeof(*macs), compare_macs);

		if (found && lb_backend_kind(entry) != LB_BACKEND_NONE)
			err = count_namespace(lb, entry, &led[i], &each[found->index]);
	}
	free(macs);
	free(led);
	return err;
}

static int count_service(struct fairlead *lb, const struct static_service *s, struct fairlead_counters *each)
{
	int err = open_view(lb);

	if (err)
		return err;
	err = s->has_servers ? count_servers(lb, s, each) : count_namespaces(lb, s, each);
	return err ? unreadable(err) : 0;
}

/* The size is followed by nothing but 64-bit counters. */
static void add_counters(struct fairlead_counters *sum, const struct fairlead_counters *more)
{
	for (size_t at = offsetof(struct fairlead_counters, connections); at < sizeof(*sum); at += sizeof(uint64_t))
		*(uint64_t *)((char *)sum + at) += *(const uint64_t *)((const char *)more + at);
}

/* An entry with a name gets the sum of its servers. */
static int count_entries(struct fairlead *lb, const struct static_service *committed, struct fairlead_counters *entries)
{
	const struct static_service *s = &library_in_force(lb, lb->committed)->services[committed - lb->committed->services];
	struct fairlead_counters *each = calloc(s->backend_count + 1, sizeof(*each));
	int err;

	if (!each)
		return unreadable(-ENOMEM);
	err = count_service(lb, s, each);
	for (uint32_t i = 0; !err && i < s->backend_count; i++)
		add_counters(&entries[s->backends[i].position], &each[i]);
	free(each);
	return err;
}

/* Returns the number of backends. The caller frees *each, after a failure too. */
static int count_backends(struct fairlead *lb, const char *name, struct fairlead_counters **each)
{
	const struct static_service *s;
	int err = open_view(lb);

	if (err)
		return err;
	s = library_committed_service(lb, name);
	if (!s)
		return -ENOENT;
	*each = calloc(s->backend_count + 1, sizeof(**each));
	if (!*each)
		return unreadable(-ENOMEM);
	err = count_entries(lb, s, *each);
	return err ? err : (int)s->backend_count;
}

int fairlead_backend_counters(struct fairlead *lb, const char *service, struct fairlead_counters *backends, size_t count)
{
	LIBRARY_CALL(lb);
	struct fairlead_counters *each = NULL;
	const int total = (count ? library_check_out(backends, "backends[0]") : 0) ?: count_backends(lb, service, &each);

	for (int i = 0; i < total && (size_t)i < count; i++)
		library_copy_out(backends, (size_t)i, &each[i], sizeof(*each));
	free(each);
	return total;
}

int fairlead_service_counters(struct fairlead *lb, const char *service, struct fairlead_counters *sum)
{
	LIBRARY_CALL(lb);
	struct fairlead_counters *each = NULL, all = {0};
	const int total = library_check_out(sum, "sum") ?: count_backends(lb, service, &each);

	for (int i = 0; each && i < total; i++)
		add_counters(&all, &each[i]);
	free(each);
	if (total < 0)
		return total;
	library_copy_out(sum, 0, &all, sizeof(all));
	return 0;
}
