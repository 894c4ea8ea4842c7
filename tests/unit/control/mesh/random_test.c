/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Anything may happen to tasks, services, nodes and leaders. Whoever had any older version, and is
 * told what it lacks, knows the same as who is told all; and that is what the store says.
 * FL_SEED=<seed> replays.
 */
#include "control/orchestrator/task.h"
#include "tests/unit/control/mesh/bed.h"

enum { STEPS = 1500, NODES = 5, SERVICES = 4, FOLLOWERS = 6, TASKS_MAX = 150 };

struct history {
	struct mesh_bed bed;
	uint64_t seed;
	struct mesh_state followers[FOLLOWERS];
	char tasks[TASKS_MAX][16]; /* "" none */
	bool suspects[NODES];
	bool behind[NODES];
	bool down[NODES];
	uint32_t next;
};

static uint32_t below(struct history *h, uint32_t bound)
{
	return (uint32_t)(random_next(&h->seed) % bound);
}

static const char *name_of(char letter, uint32_t i)
{
	static char names[4][8];
	static int next;

	next = (next + 1) % 4;
	snprintf(names[next], sizeof(names[next]), "%c%u", letter, i);
	return names[next];
}

static void change_node(struct history *h)
{
	const uint32_t i = below(h, NODES);
	char address[32];

	if (below(h, 3) == 0) {
		uint32_t own[6], count = below(h, 6);

		for (uint32_t a = 0; a < count; a++)
			own[a] = htonl(0xac110001 + below(h, 8));
		mesh_table_set_addresses(h->bed.table, name_of('n', i), own, count);
		return;
	}
	if (below(h, 2)) {
		h->suspects[i] = !h->suspects[i];
		mesh_table_suspect(h->bed.table, name_of('n', i), h->suspects[i]);
		return;
	}
	h->down[i] = !h->down[i];
	snprintf(address, sizeof(address), "192.0.2.%u", i + 1 + below(h, 20) / 19 * 100);
	put_node(&h->bed.c, name_of('n', i), address, h->down[i]);
}

static void change_service(struct history *h)
{
	static const char *const ports[] = {"", "8000:80", "8000:80,u53:53", "h8000:80", "9000:90"};
	static const char *const networks[] = {"", "back:db", "back,front", "front:db+cache"};
	const uint32_t i = below(h, SERVICES);
	char list[64];

	if (below(h, 4) == 0 && get_service(&h->bed.c, name_of('s', i))) {
		cluster_delete(&h->bed.c, STORE_SERVICE, name_of('s', i));
		return;
	}
	/* Others' ports are taken. */
	snprintf(list, sizeof(list), "%s", ports[below(h, 5)]);
	for (char *at = list; *at; at++)
		if (at[0] == '0' && at[1] == ':')
			*at = (char)('0' + i);
	put_service(&h->bed.c, (struct test_service){.id = name_of('s', i),
						     .ports = list,
						     .networks = networks[below(h, 4)],
						     .dnsrr = !*list && below(h, 2)});
	cluster_run(&h->bed.c);
}

static void change_task(struct history *h)
{
	static const Fl__TaskState ends[] = {FL__TASK_STATE__FAILED, FL__TASK_STATE__SHUTDOWN,
					     FL__TASK_STATE__COMPLETE};
	char *id = h->tasks[below(h, TASKS_MAX)];
	const Fl__Task *task = id[0] ? get_task(&h->bed.c, id) : NULL;
	const char *service = name_of('s', below(h, SERVICES));

	if (!task) {
		if (!get_service(&h->bed.c, service))
			return;
		snprintf(id, sizeof(h->tasks[0]), "t%u", h->next++);
		place_task(&h->bed.c, id, service, name_of('n', below(h, NODES)));
	} else if (task_is_over(task)) {
		cluster_delete(&h->bed.c, STORE_TASK, id);
		id[0] = '\0';
	} else if (task_state(task) < FL__TASK_STATE__RUNNING) {
		move_task(&h->bed.c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
	} else if (below(h, 3) == 0) {
		set_health(&h->bed.c, id, below(h, 2));
	} else if (below(h, 2)) {
		move_task(&h->bed.c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__SHUTDOWN);
	} else {
		move_task(&h->bed.c, id, ends[below(h, 3)], task_desired(task));
	}
}

/* The mesh that the next leader's own node has, if any. */
static void change_leader(struct history *h)
{
	const struct mesh_state *known = &h->followers[below(h, FOLLOWERS)];
	Fl__MeshUpdate *mesh = below(h, 4) ? mesh_state_message(known) : NULL;

	assert_int_equal(mesh_table_reset(h->bed.table, view(&h->bed.c), mesh), 0);
	free(mesh);
	memset(h->suspects, 0, sizeof(h->suspects));
	memset(h->behind, 0, sizeof(h->behind));
}

static void assert_same_rings(const struct mesh_state *a, const struct mesh_state *b)
{
	assert_int_equal(a->services.count, b->services.count);
	for (size_t i = 0; i < a->services.count; i++) {
		const Fl__MeshRing *x = mesh_state_service(a, i)->ring;
		const Fl__MeshRing *y = mesh_state_service(b, i)->ring;

		assert_int_equal(x->generation, y->generation);
		assert_int_equal(x->checksum, y->checksum);
	}
}

/* A daemon goes or returns, perhaps the leader's, and its machine answers throughout. */
static void restart_daemon(struct history *h)
{
	const uint32_t node = below(h, NODES);
	struct mesh_state before = {0}, after = {0};

	tell(&h->bed, &before);
	if (below(h, 2)) {
		Fl__MeshUpdate *mesh = mesh_state_message(&before);

		assert_int_equal(mesh_table_reset(h->bed.table, view(&h->bed.c), mesh), 0);
		free(mesh);
	}
	h->behind[node] = !h->behind[node];
	for (uint32_t i = 0; i < NODES; i++) {
		mesh_table_suspect(h->bed.table, name_of('n', i), h->suspects[i]);
		mesh_table_behind(h->bed.table, name_of('n', i), h->behind[i]);
	}
	tell(&h->bed, &after);
	if (!h->down[node])
		assert_same_rings(&before, &after);
	mesh_state_clear(&before);
	mesh_state_clear(&after);
}

/* -- by the store ----------------------------------------------------------------------------- */

static bool can_run(const struct history *h, const Fl__Task *task)
{
	const Fl__Node *node = store_get(view(&h->bed.c), STORE_NODE, task->node_id);

	return task_state(task) == FL__TASK_STATE__RUNNING && node &&
	       node->status->state != FL__NODE_STATUS__STATE__DOWN;
}

static bool is_on(const Fl__Task *task, const char *network_id)
{
	for (size_t i = 0; i < task->n_networks_attachments; i++)
		if (strcmp(task->networks_attachments[i]->network_id, network_id) == 0)
			return true;
	return false;
}

static bool wanted(const Fl__Task *task)
{
	return task_serves(task) && task_desired(task) == FL__TASK_STATE__RUNNING;
}

/* It listens where the service's ports lead to, which may have changed since it was made. */
static bool fits(const Fl__Task *task, const Fl__MeshService *known)
{
	for (size_t i = 0; i < task->endpoint->n_ports; i++)
		for (size_t k = 0; k < known->n_ports; k++) {
			const Fl__PortConfig *port = task->endpoint->ports[i];

			if (port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS &&
			    port->protocol == known->ports[k]->protocol &&
			    port->published_port == known->ports[k]->published &&
			    port->target_port != known->ports[k]->target)
				return false;
		}
	return true;
}

static bool is_first_choice(const struct history *h, const Fl__Task *task,
			    const Fl__MeshService *known)
{
	return !h->suspects[atoi(task->node_id + 1)] && fits(task, known);
}

/* On a down node whose machine answers. */
static bool is_stranded(const struct history *h, const Fl__Task *task, const Fl__MeshService *known)
{
	const int node = atoi(task->node_id + 1);

	return task_serves(task) && h->down[node] && h->behind[node] && !h->suspects[node] &&
	       is_on(task, "in") && fits(task, known);
}

static void check_service(const struct history *h, const Fl__MeshService *known)
{
	const Fl__Service *service = get_service(&h->bed.c, known->id);
	struct store_iterator i;
	const Fl__Task *task;
	size_t running = 0, stranded = 0, listed = 0;
	bool trusted = false, served = false;

	store_iterate_index(view(&h->bed.c), STORE_TASKS_BY_SERVICE, known->id, &i);
	while ((task = store_next(&i))) {
		running += can_run(h, task) && is_on(task, "in");
		stranded += service && is_stranded(h, task, known);
		served = served || (can_run(h, task) && wanted(task) && is_on(task, "in"));
		trusted = trusted || (can_run(h, task) && wanted(task) && is_on(task, "in") &&
				      is_first_choice(h, task, known));
	}
	for (size_t b = 0; b < known->n_backends; b++) {
		const Fl__MeshBackend *backend = known->backends[b];
		bool active;

		if (!backend->task_id)
			continue;
		listed++;
		task = get_task(&h->bed.c, backend->task_id);
		assert_true(task && (can_run(h, task) || is_stranded(h, task, known)));
		assert_string_equal(task->node_id, backend->node_id);
		active = !can_run(h, task) ||
			 (service && wanted(task) && (!trusted || is_first_choice(h, task, known)));
		assert_int_equal(backend->state, active ? FL__MESH_BACKEND__STATE__ACTIVE
							: FL__MESH_BACKEND__STATE__DRAIN);
	}
	assert_int_equal(listed, running + (served ? 0 : stranded));
	assert_int_equal(known->ring->size > 0, service && (served || stranded));
	assert_true(service || running); /* of one that was removed the last tasks are told */
}

static const char *const overlays[] = {"back", "front"};

static bool is_avoided(const struct history *h, const Fl__Task *task)
{
	const int node = atoi(task->node_id + 1);

	return h->suspects[node] || h->behind[node];
}

/* Of a service's tasks on a network, one that is not on a suspect node. */
static bool is_served(const struct history *h, const char *service_id, const char *network_id)
{
	struct store_iterator i;
	const Fl__Task *task;

	store_iterate_index(view(&h->bed.c), STORE_TASKS_BY_SERVICE, service_id, &i);
	while ((task = store_next(&i)))
		if (can_run(h, task) && wanted(task) && is_on(task, network_id) &&
		    !is_avoided(h, task))
			return true;
	return false;
}

static bool is_chosen(const struct history *h, const Fl__Task *task)
{
	bool chosen = !is_avoided(h, task);

	for (size_t i = 0; i < COUNT(overlays); i++)
		chosen = chosen ||
			 (is_on(task, overlays[i]) && !is_served(h, task->service_id, overlays[i]));
	return chosen && wanted(task) && get_service(&h->bed.c, task->service_id);
}

static void check_overlay(const struct history *h, const Fl__OverlayService *known)
{
	const Fl__Service *service = get_service(&h->bed.c, known->id);
	const Fl__Task *task;

	for (size_t t = 0; t < known->n_tasks; t++) {
		task = get_task(&h->bed.c, known->tasks[t]->id);
		assert_true(task && can_run(h, task));
		assert_string_equal(task->node_id, known->tasks[t]->node_id);
		assert_int_equal(known->tasks[t]->n_endpoints,
				 is_on(task, "back") + is_on(task, "front"));
		assert_int_equal(known->tasks[t]->state, is_chosen(h, task)
							     ? FL__MESH_BACKEND__STATE__ACTIVE
							     : FL__MESH_BACKEND__STATE__DRAIN);
	}
	assert_true(!known->name == !service);
	assert_true(service || known->n_tasks);
	assert_true(known->n_networks > 0);
}

/* None is missing: of tasks, and of services that ask for a network. */
static void check_overlays(const struct history *h, const struct mesh_state *known)
{
	size_t tasks = 0, services = 0;
	struct store_iterator i;
	const Fl__Service *service;
	const Fl__Task *task;

	for (size_t o = 0; o < known->overlay.count; o++) {
		const Fl__OverlayService *overlay = mesh_state_overlay(known, o);

		service = get_service(&h->bed.c, overlay->id);
		check_overlay(h, overlay);
		tasks += overlay->n_tasks;
		services += service && service->spec->task_template->n_networks;
	}
	store_iterate(view(&h->bed.c), STORE_TASK, &i);
	while ((task = store_next(&i)))
		tasks -= can_run(h, task) && (is_on(task, "back") || is_on(task, "front"));
	store_iterate(view(&h->bed.c), STORE_SERVICE, &i);
	while ((service = store_next(&i)))
		services -= service->spec->task_template->n_networks > 0;
	assert_int_equal(tasks, 0);
	assert_int_equal(services, 0);
}

static void check(const struct history *h, const struct mesh_state *known)
{
	check_overlays(h, known);
	for (size_t i = 0; i < known->services.count; i++)
		check_service(h, mesh_state_service(known, i));
	assert_int_equal(known->nodes.count, store_count(view(&h->bed.c), STORE_NODE));
}

static void test_any_history(void **state)
{
	struct history *h = calloc(1, sizeof(*h));

	(void)state;
	assert_non_null(h);
	h->seed = random_seed();
	bed_open(&h->bed);
	h->bed.table->message_size = 20000; /* several messages at times */
	for (size_t i = 0; i < COUNT(overlays); i++)
		put_network(&h->bed.c, (struct test_network){.id = overlays[i],
							     .subnets = i ? "172.16.0.0/16"
									  : "172.17.0.0/16"});
	cluster_run(&h->bed.c);
	for (uint32_t i = 0; i < NODES; i++)
		put_node(&h->bed.c, name_of('n', i), "192.0.2.1", false);
	for (int step = 0; step < STEPS; step++) {
		const uint32_t what = below(h, 100);
		struct mesh_state fresh = {0};

		if (what < 2)
			change_leader(h);
		else if (what < 7)
			change_node(h);
		else if (what < 12)
			change_service(h);
		else if (what < 16)
			restart_daemon(h);
		else
			change_task(h);
		if (what % 3)
			continue;
		tell(&h->bed, &h->followers[below(h, FOLLOWERS)]);
		if (what % 4)
			continue;
		tell(&h->bed, &fresh);
		check(h, &fresh);
		for (int i = 0; i < FOLLOWERS; i++)
			if (below(h, 2)) {
				tell(&h->bed, &h->followers[i]);
				assert_same_mesh(&h->followers[i], &fresh);
			}
		mesh_state_clear(&fresh);
	}
	for (int i = 0; i < FOLLOWERS; i++)
		mesh_state_clear(&h->followers[i]);
	bed_close(&h->bed);
	free(h);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_any_history)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
