/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/manager/manager.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "control/base/clock.h"
#include "control/manager/internal.h"
#include "control/manager/memory_trim.h"

enum {
	/* An idle manager is small: the log since the last snapshot is in memory. */
	SNAPSHOT_BYTES = 4 << 20,
	SETTLED_MS = 2000,
};

void manager_say(const struct manager *manager, const char *format, ...)
{
	char line[512];
	va_list arguments;

	if (!manager->options.said)
		return;
	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	manager->options.said(manager->options.context, line);
}

void manager_fail(struct manager *manager, int code, const char *why)
{
	if (manager->closing || manager->failed)
		return;
	manager->failed = true;
	if (manager->options.failed)
		manager->options.failed(manager->options.context, code, why);
}

int64_t manager_now(struct manager *manager)
{
	return manager_clock_read(&manager->clock, clock_wall_ns(), uv_hrtime());
}

/* -- the tick ---------------------------------------------------------------------------------- */

static void close_replica(struct manager *manager);
static void free_manager(struct manager *manager);

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* Once, when the start is over. */
static uint64_t settle(struct manager *manager)
{
	const uint64_t now = uv_now(manager->options.loop);

	if (!manager->settled_ms)
		return UINT64_MAX;
	if (now < manager->settled_ms)
		return manager->settled_ms - now;
	manager->settled_ms = 0;
	memory_trim(manager->options.loop);
	return UINT64_MAX;
}

static void on_time(uv_timer_t *timer)
{
	manager_hurry(timer->data);
}

static void wake_in(struct manager *manager, uint64_t ms)
{
	/* The machine's clock may be set; what waits for it looks again now and then. */
	enum { LOOK_AGAIN_MS = 1000 };

	if (uv_is_active((uv_handle_t *)&manager->timer) &&
	    uv_timer_get_due_in(&manager->timer) <= ms)
		return;
	uv_timer_start(&manager->timer, on_time, least(ms, LOOK_AGAIN_MS), 0);
}

static void tick(uv_idle_t *hurry)
{
	struct manager *manager = hurry->data;
	uint64_t next;

	uv_idle_stop(hurry);
	if (manager->closing) {
		close_replica(manager);
		return;
	}
	uv_timer_stop(&manager->timer);
	leadership_tick(manager);
	next = forwards_tick(manager);
	next = least(next, requests_tick(manager));
	if (manager->closing)
		return;
	next = least(next, loops_tick(manager));
	next = least(next, settle(manager));
	if (next == UINT64_MAX)
		return;
	if (next)
		wake_in(manager, next);
	else
		manager_hurry(manager);
}

void manager_hurry(struct manager *manager)
{
	uv_idle_start(&manager->hurry, tick);
}

void manager_retry(struct manager *manager)
{
	wake_in(manager, MANAGER_RETRY_MS);
}

/* -- the replica's events ---------------------------------------------------------------------- */

/* Whoever was a manager could lead the others by its certificate, which is still good. */
static void shut_out(struct manager *manager, const uint64_t *removed, size_t count)
{
	for (size_t i = 0; i < count; i++)
		raft_node_shut_out(replica_node(manager->replica), removed[i]);
}

/* Tells Raft what the cluster's object says about it. */
static void configure_raft(struct manager *manager)
{
	const Fl__Cluster *cluster = store_cluster(manager_view(manager));
	const Fl__RaftConfig *raft = cluster && cluster->spec ? cluster->spec->raft : NULL;

	if (cluster)
		shut_out(manager, cluster->removed_managers, cluster->n_removed_managers);
	if (raft && raft->snapshot_interval)
		raft_node_set_compaction(replica_node(manager->replica), raft->snapshot_interval,
					 raft->log_entries_for_slow_followers);
}

static bool is_of_cluster(const struct store_result *result)
{
	for (size_t i = 0; i < result->event_count; i++)
		if (result->events[i].table == STORE_CLUSTER)
			return true;
	return false;
}

static void was_applied(void *context, const struct store_result *result)
{
	struct manager *manager = context;

	if (manager->closing)
		return;
	if (!result || is_of_cluster(result))
		configure_raft(manager);
	if (manager->leadership == MANAGER_LEADS)
		loops_tell(manager, result);
	if (!list_is_empty(&manager->queues[REQUEST_ARRIVED])) /* the leader's reply has overtaken its commit */
		manager_hurry(manager);
	if (manager->options.applied)
		manager->options.applied(manager->options.context, result);
}

static void was_restored(void *context)
{
	was_applied(context, NULL);
}

static void has_changed(void *context, const struct raft_status *status)
{
	struct manager *manager = context;

	if (manager->closing)
		return;
	leadership_look(manager, status);
	if (manager->options.changed)
		manager->options.changed(manager->options.context, status);
	manager_hurry(manager);
}

static void has_failed(void *context, int code, const char *why)
{
	manager_fail(context, code, why);
}

static void has_said(void *context, const char *line)
{
	manager_say(context, "%s", line);
}

/* -- the beginning ----------------------------------------------------------------------------- */

static int translate(int err, const struct raft_error *error, struct error *problem)
{
	return err ? error_set(problem, err, "%s", error->text) : 0;
}

struct opening {
	char path[DISK_PATH_MAX];
	struct disk_keyring keyring;
	struct raft_members self; /* of a new cluster, or of one that goes on alone */
	struct manager_lost lost;
	struct raft_node_options raft;
};

static int name_self(const struct manager *manager, struct opening *opening,
		     struct error *problem)
{
	struct raft_member *self = &opening->self.member[0];
	struct node_identity identity;
	int err =
	    certificates_check(manager->options.certificates, time(NULL), true, &identity, problem);

	if (err)
		return err;
	if (strlen(manager->options.raft_advertise) >= sizeof(self->address))
		return error_set(problem, -EINVAL, "%s: too long for an address",
				   manager->options.raft_advertise);
	opening->self.count = 1;
	self->id = identity.raft_id;
	self->role = RAFT_VOTER;
	strcpy(self->address, manager->options.raft_advertise);
	return 0;
}

static int prepare(struct manager *manager, struct opening *opening, struct error *problem)
{
	const struct manager_options *options = &manager->options;
	const struct certificates *certificates = options->certificates;
	int err = keys_open(manager, &opening->keyring, problem);

	if (!err)
		err = name_self(manager, opening, problem);
	if (err)
		return err;
	snprintf(opening->path, sizeof(opening->path), "%s/raft", options->state);
	raft_node_options_default(&opening->raft);
	opening->raft.loop = options->loop;
	opening->raft.disk =
	    (struct disk_options){.path = opening->path, .keyring = &opening->keyring};
	opening->raft.pem = (struct tls_pem){certificates->trust, certificates->certificate,
					     certificates->file.key};
	opening->raft.listen = options->raft_listen;
	opening->raft.advertised = options->raft_advertise;
	opening->raft.snapshot_bytes = SNAPSHOT_BYTES;
	opening->raft.bootstrap = options->founding ? &opening->self : NULL;
	err = force_read_lost(options->state, &opening->lost, problem);
	if (!err && options->force_new_cluster)
		err = force_new_cluster(options->state, &opening->raft.disk,
					&opening->self.member[0], &opening->lost, problem);
	opening->raft.lost = opening->lost.ids;
	opening->raft.lost_count = opening->lost.count;
	return err;
}

static int open_replica(struct manager *manager, struct error *problem)
{
	const struct replica_events events = {.applied = was_applied,
					      .restored = was_restored,
					      .changed = has_changed,
					      .failed = has_failed,
					      .said = has_said,
					      .context = manager};
	struct opening *opening = calloc(1, sizeof(*opening));
	struct raft_error error = {0};
	int err = opening ? prepare(manager, opening, problem)
			  : error_set(problem, -ENOMEM, "no memory");

	if (!err)
		err = translate(replica_open(&opening->raft, &events, &manager->replica, &error),
				&error, problem);
	if (opening)
		explicit_bzero(opening, sizeof(*opening));
	free(opening);
	return err;
}

static int introduce(struct manager *manager, const struct raft_members *known)
{
	int err = 0;

	for (uint32_t i = 0; known && !err && i < known->count; i++)
		err = raft_node_set_peer(replica_node(manager->replica), known->member[i].id,
					 known->member[i].address);
	return err;
}

static struct manager *make(const struct manager_options *options)
{
	struct manager *manager = calloc(1, sizeof(*manager));
	size_t size = 0;
	const void *bytes = options->founding ? transaction_bytes(options->founding, &size) : NULL;

	if (!manager)
		return NULL;
	manager->options = *options;
	manager->node_id = strdup(options->node_id);
	manager->founding = bytes ? raft_bytes_new(bytes, size) : NULL;
	if (options->identity)
		link_identity_hold(options->identity);
	requests_open(manager);
	list_init(&manager->forwarded);
	if (!manager->node_id || (bytes && !manager->founding) || builtin_loops_open(manager)) {
		free_manager(manager);
		return NULL;
	}
	return manager;
}

int manager_open(const struct manager_options *options, struct manager **out,
		 struct error *problem)
{
	struct manager *manager = make(options);
	int err;

	if (!manager)
		return error_set(problem, -ENOMEM, "no memory");
	err = open_replica(manager, problem);
	if (err) {
		free_manager(manager);
		return err;
	}
	uv_idle_init(options->loop, &manager->hurry);
	uv_timer_init(options->loop, &manager->timer);
	manager->parts = 3;
	manager->hurry.data = manager->timer.data = manager;
	keys_tidy(manager);
	manager->settled_ms = uv_now(options->loop) + SETTLED_MS;
	/* Without memory for a peer it is found when the leader dials. */
	(void)introduce(manager, options->known);
	shut_out(manager, options->removed, options->removed_count);
	configure_raft(manager);
	manager_hurry(manager);
	*out = manager;
	return 0;
}

/* -- the end ----------------------------------------------------------------------------------- */

static void free_manager(struct manager *manager)
{
	builtin_loops_free(manager->builtin);
	link_identity_release(manager->options.identity);
	raft_bytes_release(manager->founding);
	free(manager->node_id);
	free(manager);
}

static void part_closed(struct manager *manager)
{
	void (*closed)(void *) = manager->closed;
	void *context = manager->closed_context;

	if (--manager->parts)
		return;
	free_manager(manager);
	if (closed)
		closed(context);
}

static void handle_closed(uv_handle_t *handle)
{
	part_closed(handle->data);
}

static void replica_closed(void *context)
{
	part_closed(context);
}

/* Out of the tick, because the replica does not let itself be closed from its callbacks. */
static void close_replica(struct manager *manager)
{
	uv_close((uv_handle_t *)&manager->hurry, handle_closed);
	uv_close((uv_handle_t *)&manager->timer, handle_closed);
	replica_close(manager->replica, replica_closed, manager);
}

void manager_close(struct manager *manager, void (*closed)(void *context), void *context)
{
	assert(!manager->closing);
	manager->closing = true;
	manager->closed = closed;
	manager->closed_context = context;
	requests_end(manager, -ESHUTDOWN);
	forwards_close(manager);
	manager_hurry(manager);
}

/* -- what others see --------------------------------------------------------------------------- */

const struct store_view *manager_view(const struct manager *manager)
{
	return replica_now(manager->replica);
}

const struct histogram *manager_commit_times(const struct manager *manager)
{
	return replica_commit_times(manager->replica);
}

struct raft_node *manager_raft(struct manager *manager)
{
	return replica_node(manager->replica);
}

bool manager_leads(const struct manager *manager)
{
	return manager->leadership == MANAGER_LEADS;
}

const char *manager_leader_address(const struct manager *manager)
{
	const struct raft_node *node = replica_node(manager->replica);
	const uint64_t leader = raft_node_leader(node);
	const Fl__Node *candidate;
	struct store_iterator i;

	if (!leader || leader == raft_node_id(node))
		return NULL;
	store_iterate_index(manager_view(manager), STORE_NODES_BY_ROLE,
			    store_role_key(FL__NODE_SPEC__ROLE__MANAGER), &i);
	while ((candidate = store_next(&i))) {
		const Fl__ManagerStatus *status = candidate->manager_status;

		if (status && status->raft_id == leader && status->addr && *status->addr)
			return status->addr;
	}
	return NULL;
}

void manager_forget(struct manager *manager, void *context)
{
	loops_forget(manager, context);
	requests_forget(manager, context);
}

const char *manager_trouble(const struct manager *manager)
{
	struct raft_status status;

	raft_node_get_status(replica_node(manager->replica), &status);
	return status.stalled
		   ? "the disk of this manager is full: the swarm's log cannot be written"
		   : NULL;
}

int manager_explain(const struct manager *manager, int err, struct error *problem)
{
	const char *trouble = manager_trouble(manager);

	if ((err == -ENOLINK || err == -ETIMEDOUT) && trouble)
		return error_set(problem, err, "%s", trouble);
	if (err == -ENOLINK)
		return error_set(problem, err,
				   "The swarm does not have a leader. It's possible that too few "
				   "managers are online. Make sure more than half of the managers "
				   "are online.");
	if (err == -ETIMEDOUT)
		return error_set(problem, err,
				   "the swarm's leader changed or did not answer in time: the "
				   "change may or may not have been made");
	if (err == -EMSGSIZE)
		return error_set(problem, err, "the change is too large for the swarm's log");
	return error_set(problem, err, "%s", err ? strerror(-err) : "");
}
