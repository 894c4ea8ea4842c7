// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/history.h"

#include "tests/unit/lbtables/cluster/cluster.h"

enum { NODES_FIRST = 8, NODES_MIN = 4, WEIGHT_MAX = 2, NARROW_MTU = 1280, OPTIONS_ONE_IN = 6 };

static uint32_t living_nodes(const struct cluster *c)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < NODES_MAX; i++)
		count += c->nodes[i].alive;
	return count;
}

/* A living node whose daemon runs. */
static struct node *pick_node(struct cluster *c)
{
	for (;;) {
		struct node *n = &c->nodes[cluster_below(c, NODES_MAX)];

		if (n->alive && !n->frozen)
			return n;
	}
}

/* The living nodes, except one, that from knows by its view or through the views of others. */
static uint32_t known_from(const struct cluster *c, uint32_t from, const struct node *except)
{
	uint32_t known = 1U << from, before = 0;

	while (known != before) {
		before = known;
		for (uint32_t a = 0; a < NODES_MAX; a++)
			for (uint32_t b = 0; (known >> a & 1) && b < NODES_MAX; b++)
				if (c->nodes[b].alive && &c->nodes[b] != except &&
				    c->nodes[a].view.nodes[b].vtep == c->nodes[b].self.vtep)
					known |= 1U << b;
	}
	return known;
}

/* A known limit: the mesh cannot find tasks on a node that the others have not heard of. */
static bool is_known(const struct cluster *c, const struct node *n, const struct node *except)
{
	for (uint32_t i = 0; i < NODES_MAX; i++)
		if (c->nodes[i].alive && &c->nodes[i] != except && !(known_from(c, i, except) >> (n - c->nodes) & 1))
			return false;
	return true;
}

/* A new leader inherits its rings from a node that may lag, so generation numbers fork. */
static void publish(struct cluster *c, const struct view *inherited)
{
	if (c->scenario->has_leader)
		for (uint32_t i = 0; i < SERVICES; i++)
			view_plan_ring(&c->draft.services[i], &inherited->services[i]);
	c->draft.version++;
	c->views[c->draft.version % VIEWS_KEPT] = c->draft;
}

static void tell_node(struct node *n)
{
	if (n->alive && !n->frozen)
		node_write_tables(n);
}

/* Mostly one that some node has not heard of: only the rosters' digest protects its tasks. */
static struct node *pick_new_node(struct cluster *c)
{
	for (uint32_t tries = 0; tries < NODES_MAX; tries++) {
		struct node *n = pick_node(c);

		for (const struct node *other = c->nodes; other < c->nodes + NODES_MAX; other++)
			if (other->alive && !view_find_node(&other->view, n->self.vtep))
				return n;
	}
	return pick_node(c);
}

static bool start_task(struct cluster *c)
{
	const uint32_t service = cluster_below(c, SERVICES);
	struct view_service *s = &c->draft.services[service];
	struct node *n = c->scenario->churn ? pick_new_node(c) : pick_node(c);
	struct task *t = NULL;

	if (s->backend_count >= c->replicas_max[service] || !is_known(c, n, NULL) || c->draft.nodes[n - c->nodes].down)
		return false;
	for (uint32_t i = 0; i < TASKS_MAX && (!t || t->serial); i++)
		t = &c->tasks[++c->last_task % TASKS_MAX];
	if (t->serial)
		return false;
	*t = (struct task){.serial = c->last_task, .service = service, .node = n, .alive = true};
	t->stack = (enum task_stack)cluster_below(c, TASK_STACKS);
	s->backends[s->backend_count++] = (struct view_backend){.task = t->serial, .vtep = n->self.vtep, .weight = 1};
	cluster_log(c, "task %u starts on node %u", t->serial, NODE_NUMBER(n->self.vtep));
	tell_node(n);
	return true;
}

/* Mostly a young one, so that the oldest tasks and their connections see many changes. */
static struct view_backend *pick_backend(struct cluster *c)
{
	struct view_service *s = &c->draft.services[cluster_below(c, SERVICES)];
	uint32_t index = 0;

	if (!s->backend_count || (view_active_backends(s) < 2 && !cluster_one_in(c, 8)))
		return NULL;
	for (int i = 0; i < 3; i++) {
		const uint32_t other = cluster_below(c, s->backend_count);

		index = other > index ? other : index;
	}
	return &s->backends[index];
}

static bool drain_task(struct cluster *c)
{
	struct view_backend *b = pick_backend(c);
	struct task *t = b ? task_find(c, b->task) : NULL;

	if (!t || !b->weight)
		return false;
	cluster_log(c, "task %u drains", t->serial);
	b->weight = 0;
	t->drains = true;
	tell_node(t->node);
	return true;
}

static bool reweigh_task(struct cluster *c)
{
	struct view_backend *b = pick_backend(c);
	struct task *t = b ? task_find(c, b->task) : NULL;

	if (!t)
		return false;
	b->weight = (uint16_t)(b->weight % WEIGHT_MAX + 1);
	t->drains = false;
	cluster_log(c, "task %u gets weight %u", t->serial, b->weight);
	return true;
}

/* Removes the backends whose tasks have ended, of one node or, with vtep 0, of all living ones. */
static void unlist_ended(struct cluster *c, uint32_t vtep)
{
	for (struct view_service *s = c->draft.services; s < c->draft.services + SERVICES; s++) {
		uint32_t kept = 0;

		for (uint32_t i = 0; i < s->backend_count; i++) {
			const struct view_backend *b = &s->backends[i];
			const struct task *t = task_find(c, b->task);

			if ((t && t->alive) || (vtep ? b->vtep != vtep : !cluster_find_node(c, b->vtep)))
				s->backends[kept++] = *b;
		}
		s->backend_count = kept;
	}
}

static bool end_task(struct cluster *c)
{
	const struct view_backend *b = pick_backend(c);
	struct task *t = b ? task_find(c, b->task) : NULL;

	if (!t || !t->alive || (b->weight && cluster_one_in(c, 2)))
		return false;
	cluster_log(c, "task %u ends", t->serial);
	task_end(t);
	tell_node(t->node);
	unlist_ended(c, 0);
	return true;
}

/* Services begin small, so that their rings grow under open connections. */
static bool rescale(struct cluster *c)
{
	c->replicas_max[cluster_below(c, SERVICES)] = 2 + cluster_below(c, BACKENDS_MAX - 1);
	return false;
}

/* Lists a node with a new VTEP. Every other node has a frontend address apart from its VTEP. */
static struct node *list_node(struct cluster *c)
{
	const uint32_t number = ++c->last_node * 40503 % 65521; /* in no order */
	const bool narrow = c->scenario->narrow_paths && cluster_one_in(c, 4);

	for (uint32_t i = 0; i < NODES_MAX; i++)
		if (!c->draft.nodes[i].vtep) {
			c->draft.nodes[i] =
			    (struct view_node){.vtep = NODE_VTEP(number),
					       .address = number % 2 ? NODE_VTEP(number) : IP4(172, 16, 0, 0) + number,
					       .mtu = narrow ? NARROW_MTU : INNER_MTU};
			return &c->nodes[i];
		}
	return NULL;
}

static bool all_hear_each_other(const struct cluster *c)
{
	for (const struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		for (uint32_t i = 0; n->alive && i < NODES_MAX; i++)
			if (c->nodes[i].alive && (n->probes[i].vtep != c->nodes[i].self.vtep || n->probes[i].missed))
				return false;
	return true;
}

/* Marks a living node and its backends down, as after a partition from the leader, or up again. */
static bool toggle_down(struct cluster *c)
{
	const uint32_t i = cluster_below(c, NODES_MAX);
	struct view_node *listed = &c->draft.nodes[i];

	if (!c->scenario->down_but_alive || !c->nodes[i].alive ||
	    (!listed->down && (!cluster_one_in(c, 8) || !all_hear_each_other(c))))
		return false;
	listed->down = !listed->down;
	cluster_log(c, "living node %u is marked %s", NODE_NUMBER(listed->vtep), listed->down ? "down" : "up");
	for (struct view_service *s = c->draft.services; s < c->draft.services + SERVICES; s++)
		for (uint32_t b = 0; b < s->backend_count; b++)
			if (s->backends[b].vtep == listed->vtep)
				s->backends[b].down = listed->down;
	return true;
}

static bool join_node(struct cluster *c)
{
	struct node *n = living_nodes(c) < NODES_FIRST + 2 ? list_node(c) : NULL;

	if (!n)
		return false;
	publish(c, cluster_newest_view(c));
	node_start(c, n, c->draft.nodes[n - c->nodes]);
	cluster_log(c, "node %u joins", NODE_NUMBER(n->self.vtep));
	return true;
}

static void move_floating(struct cluster *c)
{
	struct node *before = c->floating;

	c->floating = pick_node(c);
	c->draft.floating_vtep = c->floating->self.vtep;
	cluster_log(c, "the floating address moves to node %u", NODE_NUMBER(c->floating->self.vtep));
	tell_node(c->floating);
	if (before)
		tell_node(before);
}

static bool reroute(struct cluster *c)
{
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		n->is_entry = n->alive && !cluster_one_in(c, 3);
	pick_node(c)->is_entry = true;
	if (cluster_one_in(c, 2))
		c->wire.ecmp_key = cluster_random(c);
	cluster_log(c, "entry nodes change");
	if (cluster_one_in(c, 4))
		move_floating(c);
	return true;
}

/* Routers notice at once. The view says so only after report_death. */
static bool kill_node(struct cluster *c)
{
	struct node *n = pick_node(c);

	if (!c->scenario->nodes_die || living_nodes(c) <= NODES_MIN)
		return false;
	for (const struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		if (t->alive && t->node != n && !is_known(c, t->node, n))
			return false;
	cluster_log(c, "node %u dies", NODE_NUMBER(n->self.vtep));
	for (struct task *t = c->tasks; t < c->tasks + TASKS_MAX; t++)
		if (t->node == n)
			task_free(t);
	node_stop(n);
	pick_node(c)->is_entry = true;
	if (c->floating == n)
		move_floating(c);
	return true;
}

static void mark_dead(struct cluster *c, struct view_node *listed)
{
	cluster_log(c, "node %u is marked down", NODE_NUMBER(listed->vtep));
	listed->down = true;
	unlist_ended(c, listed->vtep);
}

/* Marks a dead node down, or removes one that is marked. */
static bool report_death(struct cluster *c)
{
	const uint32_t i = cluster_below(c, NODES_MAX);
	struct view_node *listed = &c->draft.nodes[i];

	if (!listed->vtep || c->nodes[i].alive || (c->scenario->deaths_unmarked && !cluster_one_in(c, 16)))
		return false;
	if (!listed->down) {
		mark_dead(c, listed);
		return true;
	}
	cluster_log(c, "node %u is removed", NODE_NUMBER(listed->vtep));
	unlist_ended(c, listed->vtep);
	*listed = (struct view_node){0};
	return true;
}

static bool change_leader(struct cluster *c)
{
	if (!c->scenario->has_leader)
		return false;
	cluster_log(c, "the leader changes");
	publish(c, &pick_node(c)->view);
	return true;
}

static bool freeze_node(struct cluster *c)
{
	for (const struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++)
		if (n->frozen)
			return false;
	pick_node(c)->frozen = true;
	return false;
}

static bool restart_writer(struct cluster *c)
{
	struct node *n = pick_node(c);

	cluster_log(c, "the writer of node %u restarts", NODE_NUMBER(n->self.vtep));
	node_restart_writer(n);
	return false;
}

static bool resize_flows(struct cluster *c)
{
	const uint32_t buckets = c->scenario->flow_buckets >> cluster_below(c, 3);
	const bool ipv6 = cluster_one_in(c, 2);
	struct node *n = pick_node(c);

	cluster_log(c, "node %u uses %u buckets for IPv%u", NODE_NUMBER(n->self.vtep), buckets, ipv6 ? 6 : 4);
	node_resize_flows(n, ipv6 ? LB_FAMILY_IPV6 : LB_FAMILY_IPV4, buckets);
	return false;
}

/* Its translated connections must stay with their IPv4 sockets. */
static bool add_listener(struct cluster *c)
{
	const struct view_backend *b = pick_backend(c);
	struct task *t = b ? task_find(c, b->task) : NULL;

	if (!t || !t->alive || t->stack == TASK_DUAL_STACK)
		return false;
	cluster_log(c, "task %u listens on IPv6 too", t->serial);
	t->stack = TASK_DUAL_STACK;
	tell_node(t->node);
	return false;
}

/* Each returns true if it counts as a change. Shares: as a rule, and with scenario.churn. */
static const struct {
	bool (*happen)(struct cluster *c);
	uint32_t share[2];
} events[] = {
    // clang-format off
    {start_task, {60, 60}},
    {drain_task, {24, 10}},
    {end_task, {44, 30}},
    {reweigh_task, {20, 5}},
    {rescale, {3, 3}},
    {reroute, {8, 40}},
    {join_node, {3, 20}},
    {kill_node, {3, 8}},
    {report_death, {30, 200}},
    {toggle_down, {20, 20}},
    {change_leader, {6, 6}},
    {freeze_node, {20, 60}},
    {restart_writer, {3, 3}},
    {resize_flows, {12, 12}},
    {add_listener, {4, 4}},
    // clang-format on
};

static bool try_event(struct cluster *c)
{
	const bool churn = c->scenario->churn;
	uint32_t total = 0, i = 0;

	for (size_t e = 0; e < sizeof(events) / sizeof(*events); e++)
		total += events[e].share[churn];
	for (uint32_t lot = cluster_below(c, total); lot >= events[i].share[churn]; i++)
		lot -= events[i].share[churn];
	return events[i].happen(c);
}

static void change_options(struct cluster *c)
{
	const uint32_t service = cluster_below(c, SERVICES);
	struct balancing *options = &c->draft.services[service].balancing;
	char line[BALANCING_LINE_SIZE];

	*options = (struct balancing){.scheduler = (uint8_t)cluster_below(c, BALANCING_FO + 1)};
	if (cluster_one_in(c, 3)) {
		options->affinity_s = 1 + cluster_below(c, 60);
		options->affinity_prefix = cluster_one_in(c, 2) ? 32 : 24;
		options->affinity_prefix6 = cluster_one_in(c, 2) ? 0 : 48;
	}
	if (options->scheduler != BALANCING_FO && cluster_one_in(c, 4))
		options->max_connections = 1 + cluster_below(c, CLIENTS / 4);
	balancing_format_line(options, line);
	cluster_log(c, "service %u gets the options \"%s\"", service, line);
}

void history_change(struct cluster *c)
{
	const uint32_t version = c->draft.version;

	if (c->scenario->options && cluster_one_in(c, OPTIONS_ONE_IN))
		change_options(c);
	else
		while (!try_event(c))
			continue;
	if (c->draft.version == version)
		publish(c, cluster_newest_view(c));
	c->figures->changes++;
}

static void apply_view(struct cluster *c, struct node *n, uint32_t version)
{
	n->view = c->views[version % VIEWS_KEPT];
	node_write_tables(n);
}

/* Every third node is slow. */
void history_spread(struct cluster *c)
{
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++) {
		const uint32_t lag = c->draft.version - n->view.version;

		if (!n->alive || n->frozen || !lag)
			continue;
		if (lag > LAG_MAX || cluster_one_in(c, (n - c->nodes) % 3 ? 2 : 8))
			apply_view(c, n, c->draft.version - cluster_below(c, lag < LAG_MAX ? lag : LAG_MAX));
	}
}

void history_agree(struct cluster *c)
{
	for (uint32_t i = 0; i < NODES_MAX; i++) {
		if (!c->draft.nodes[i].vtep || c->nodes[i].alive)
			continue;
		if (c->scenario->deaths_unmarked)
			unlist_ended(c, c->draft.nodes[i].vtep);
		else
			mark_dead(c, &c->draft.nodes[i]);
	}
	publish(c, cluster_newest_view(c));
	for (struct node *n = c->nodes; n < c->nodes + NODES_MAX; n++) {
		n->frozen = false;
		node_free_spill(n);
		if (n->alive)
			apply_view(c, n, c->draft.version);
	}
	cluster_log(c, "all nodes agree");
}

void history_begin(struct cluster *c)
{
	for (uint32_t i = 0; i < NODES_FIRST; i++)
		list_node(c);
	for (uint32_t i = 0; i < SERVICES; i++) {
		c->replicas_max[i] = 3;
		c->views[0].services[i].generation = 1;
	}
	publish(c, cluster_newest_view(c));
	for (uint32_t i = 0; i < NODES_FIRST; i++)
		node_start(c, &c->nodes[i], c->draft.nodes[i]);
	reroute(c);
	move_floating(c);
	for (uint32_t i = 0; i < 4 * SERVICES; i++)
		start_task(c);
	history_agree(c);
}
