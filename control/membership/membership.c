/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/membership/membership.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/nanoseconds.h"
#include "control/membership/internal.h"
#include "control/membership/quorum.h"
#include "control/membership/roles.h"

enum {
	SILENT_MS = 1000, /* 20 heartbeats: who says nothing for so long cannot be reached */
	WATCH_MS = 200,   /* how often that is looked at */
	SOON_MS = 20,     /* while a change is under way: a learner catches up */
};

static void say(const struct membership *m, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say(const struct membership *m, const char *format, ...)
{
	char line[512];
	va_list args;

	if (!m->options.said)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	m->options.said(m->options.context, line);
}

/* -- raft's members ---------------------------------------------------------------------------- */

/* Outlives membership: raft answers when it likes. */
struct membership_change {
	struct membership *membership; /* NULL: gone */
};

static void was_changed(void *context, int err, uint64_t index, uint64_t result)
{
	struct membership_change *change = context;
	struct membership *m = change->membership;

	(void)err, (void)index, (void)result; /* what came of it is to be seen in raft's status */
	free(change);
	if (!m)
		return;
	m->change = NULL;
	m->look = true;
	manager_wake(m->options.manager);
}

static const char *const deeds[] = {
    [RAFT_ADD_LEARNER] = "is let in, to catch up",
    [RAFT_PROMOTE] = "is a manager now",
    [RAFT_DEMOTE] = "has no vote any more",
    [RAFT_REMOVE] = "is no longer a manager",
    [RAFT_SET_ADDRESS] = "has moved",
};

/* A change has an address only if it sets one. */
static const char *address_of(const struct raft_change *change, const struct raft_members *members)
{
	const struct raft_member *member = raft_members_find(members, change->member.id);

	return *change->member.address || !member ? change->member.address : member->address;
}

/* What raft refuses now is decided anew, from what is so then. */
static void change_members(struct membership *m, const struct raft_members *members, const struct roles_plan *plan)
{
	struct raft_node *raft = manager_raft(m->options.manager);
	struct membership_change *change;

	if (plan->transfer_to) {
		(void)raft_node_transfer(raft, plan->transfer_to);
		return;
	}
	change = plan->has_change && !m->change ? malloc(sizeof(*change)) : NULL;
	if (!change)
		return;
	change->membership = m;
	if (raft_node_change(raft, &plan->change, was_changed, change)) {
		free(change);
		return;
	}
	m->change = change;
	say(m, "node %s %s", address_of(&plan->change, members), deeds[plan->change.type]);
}

/* A loop that did not run for a while has not heard of anybody, either. */
static void look_at_raft(struct membership *m, int64_t now, struct roles_raft *raft)
{
	const struct raft_node *node = manager_raft(m->options.manager);
	const bool trusts_silence =
	    now - m->began > SILENT_MS * NS_PER_MS && now - m->looked < SILENT_MS / 2 * NS_PER_MS;
	struct raft_status status;

	raft_node_get_status(node, &status);
	*raft = (struct roles_raft){.self = status.id, .members = status.members};
	for (uint32_t i = 0; i < status.members.count; i++) {
		const uint64_t id = status.members.member[i].id;

		raft->there[i] = id == status.id ||
				 (!trusts_silence && status.members.member[i].role == RAFT_VOTER) ||
				 raft_node_silence_ms(node, id) < SILENT_MS;
	}
	m->looked = now;
}

/* -- the leader's loop ------------------------------------------------------------------------- */

static int begins(void *context, const struct store_view *view, int64_t now)
{
	struct membership *m = context;

	(void)view;
	m->look = true;
	m->look_at = m->rotation_at = 0;
	m->began = m->looked = now;
	return 0;
}

static int hears(void *context, const struct store_view *view, const struct store_result *result,
		 int64_t now)
{
	struct membership *m = context;

	(void)view, (void)now;
	for (size_t i = 0; i < result->event_count; i++) {
		const struct store_event *event = &result->events[i];

		if (event->table == STORE_CLUSTER)
			m->rotation_at = 0;
		else if (event->table == STORE_NODE)
			m->look |= (event->before && roles_concern(event->before)) ||
				   (event->after && roles_concern(event->after));
	}
	return 0;
}

static int settles(void *context, const struct store_view *view, int64_t now)
{
	struct membership *m = context;

	(void)view, (void)now;
	m->look = true; /* what was lost is decided again */
	return 0;
}

static int64_t sooner(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int look_after_roles(struct membership *m, const struct store_view *view, int64_t now,
			    struct transaction *transaction)
{
	struct roles_raft raft;
	struct roles_plan plan;
	int err;

	look_at_raft(m, now, &raft);
	err = roles_decide(view, &raft, transaction, &plan);
	if (err)
		return err;
	change_members(m, &raft.members, &plan);
	m->look = false;
	m->look_at = plan.waits               ? now + SOON_MS * NS_PER_MS
		     : raft.members.count > 1 ? now + WATCH_MS * NS_PER_MS
					      : INT64_MAX;
	return 0;
}

static int runs(void *context, const struct store_view *view, int64_t now, struct transaction **out,
		int64_t *next)
{
	struct membership *m = context;
	struct transaction *transaction = transaction_new(now, false);
	int err = transaction ? 0 : -ENOMEM;

	if (!err && (m->look || m->look_at <= now))
		err = look_after_roles(m, view, now, transaction);
	/* Both may want to change a node; one version can be changed once. */
	if (!err && !transaction_count(transaction) && m->rotation_at <= now)
		err = membership_rotation_write(view, now, transaction, &m->rotation_at);
	if (err || !transaction_count(transaction))
		transaction_free(transaction);
	else
		*out = transaction;
	*next = sooner(m->look_at, m->rotation_at);
	return err;
}

/* -- opening and closing ----------------------------------------------------------------------- */

int membership_open(const struct membership_options *options, struct membership **out)
{
	struct membership *m = calloc(1, sizeof(*m));
	const struct manager_loop loop = {begins, hears, settles, runs, NULL, m};
	int err;

	if (!m)
		return -ENOMEM;
	m->options = *options;
	m->options.node_id = NULL;
	list_init(&m->requests);
	err = manager_add_loop(options->manager, &loop);
	if (err)
		free(m);
	else
		*out = m;
	return err;
}

void membership_close(struct membership *m)
{
	if (!m)
		return;
	manager_forget(m->options.manager, m);
	membership_requests_drop(m);
	if (m->change)
		m->change->membership = NULL;
	free(m);
}

int membership_may_leave(const struct membership *m, const char *node_id, struct error *error)
{
	const struct quorum quorum = quorum_count(manager_view(m->options.manager), node_id);

	if (quorum_survives_without(&quorum))
		return 0;
	return error_set(error, -EPERM,
			   "rpc error: code = FailedPrecondition desc = can't remove member from "
			   "the raft: this would result in a loss of quorum");
}
