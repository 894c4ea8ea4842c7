/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/page/describe.h"
#include "agent/page/static_state.h"
#include "control/store/balancing.h"
#include "dataplane/dataplane.h"

enum { OBJECTS_A_TURN = 256, CLUSTER_MS = 1000 };

/* Nodes and services before the tasks that name them. */
static const enum store_table tables[] = {STORE_NODE, STORE_SERVICE, STORE_TASK};
enum { TABLES = sizeof(tables) / sizeof(tables[0]) };

/* Without memory a key is left out, and tried again in the next round. */
static void put(struct page_state *state, const char *key, uint64_t version, uint64_t version_too,
		char *value)
{
	if (!value || board_write(state->board, key, version, version_too, value))
		state->index = 0;
	free(value);
}

/* A manager has them in its store, with every node's. */
static json_t *own_failing(const struct page_state *state)
{
	Fl__NodeDescription *description = NULL;
	json_t *failing;

	if (state->engine->manager || worker_describe(state->worker, &description))
		return NULL;
	failing = describe_failing(description);
	fl__node_description__free_unpacked(description, NULL);
	return failing;
}

/* What this node is, and who manages it. */
static void put_cluster(struct page_state *state)
{
	const struct engine *engine = state->engine;
	AUTO_JSON json_t *info = handlers_swarm_info(engine);
	const json_t *manager;
	json_t *managers = json_array(), *object;
	char why[DP_DPDK_WHY_MAX];
	size_t i;

	json_array_foreach (json_object_get(info, "RemoteManagers"), i, manager)
		json_array_append(managers, json_object_get(manager, "Addr"));
	object = json_pack("{s:s, s:s, s:s, s:s, s:s*, s:s, s:o, s:o*, s:s*}", "state",
			   api_swarm_word(engine->state), "node", engine->node_id, "name",
			   engine->hostname ? engine->hostname : "", "address", engine->address,
			   "error", json_text(info, "Error"), "traffic",
			   worker_data_plane(state->worker), "managers", managers, "failing", own_failing(state),
			   "warning", dp_dpdk_down(state->run_dir, why) ? why : NULL);
	put(state, "cluster", 0, 0, object ? json_dumps(object, JSON_COMPACT) : NULL);
	json_decref(object);
	state->cluster_due = uv_now(engine->loop) + CLUSTER_MS;
}

static void put_task(struct page_state *state, const Fl__Task *task, const Fl__Service *service)
{
	const uint64_t of_service = service ? service->spec_version : 0;
	char key[BOARD_KEY_SIZE];

	if (!describe_shows(task) || state->tasks++ >= PAGE_TASKS_MAX)
		return;
	snprintf(key, sizeof(key), "task/%s", task->id);
	/* Tasks of the worker have no version that says what became of them. */
	if (!state->view || !board_keep(state->board, key, task->version, of_service))
		put(state, key, task->version, of_service, describe_task(task, service));
}

static void put_own_task(void *context, const Fl__Task *task)
{
	put_task(context, task, NULL);
}

static void put_object(struct page_state *state, enum store_table table, const void *object)
{
	const Fl__Node *head = object; /* all objects begin alike */
	const Fl__Task *task = object;
	const uint8_t families = table == STORE_SERVICE ? cluster_families(store_cluster(state->view)) : 0;
	char key[BOARD_KEY_SIZE];

	if (table == STORE_TASK && task_is_attachment(task))
		return; /* a container that no service wants */
	if (table == STORE_TASK) {
		put_task(state, task,
			 task->service_id ? store_get(state->view, STORE_SERVICE, task->service_id)
					  : NULL);
		return;
	}
	snprintf(key, sizeof(key), "%s/%s", store_table_name(table), head->id);
	if (!board_keep(state->board, key, head->version, families))
		put(state, key, head->version, families,
		    table == STORE_NODE ? describe_node(object) : describe_service(object, families));
}

static void begin_round(struct page_state *state)
{
	board_begin(state->board);
	state->tasks = 0;
	put_cluster(state);
}

static void end_round(struct page_state *state)
{
	char count[32];

	snprintf(count, sizeof(count), "%zu", state->tasks - PAGE_TASKS_MAX);
	if (state->tasks > PAGE_TASKS_MAX)
		put(state, "more", 0, 0, strdup(count));
	board_end(state->board);
}

static bool look_at_cluster(struct page_state *state)
{
	const struct manager *manager = state->engine->manager;
	const struct store_view *now = manager ? manager_view(manager) : NULL;
	const uint64_t index = now ? store_view_index(now) : 0;

	if (state->view)
		return true;
	if (now && state->index == index + 1) {
		if (uv_now(state->engine->loop) >= state->cluster_due)
			put_cluster(state);
		return false;
	}
	state->index = index + 1;
	begin_round(state);
	if (now) {
		state->view = store_view_hold(now);
		state->table = 0;
		store_iterate(state->view, tables[0], &state->objects);
		return true;
	}
	state->index = 0;
	worker_each_task(state->worker, put_own_task, state);
	end_round(state);
	return false;
}

bool page_state_look(struct page_state *state)
{
	if (state->engine)
		return look_at_cluster(state);
	if (!state->index || uv_now(state->loop) >= state->cluster_due) {
		page_static_round(state->board, state->pin_dir, state->run_dir);
		state->index = 1;
		state->cluster_due = uv_now(state->loop) + CLUSTER_MS;
	}
	return false;
}

bool page_state_turn(struct page_state *state)
{
	for (int i = 0; i < OBJECTS_A_TURN; i++) {
		const void *object = store_next(&state->objects);

		if (object) {
			put_object(state, tables[state->table], object);
		} else if (++state->table < TABLES) {
			store_iterate(state->view, tables[state->table], &state->objects);
		} else {
			end_round(state);
			page_state_release(state);
			return false;
		}
	}
	return true;
}

void page_state_release(struct page_state *state)
{
	store_view_release(state->view);
	state->view = NULL;
}
