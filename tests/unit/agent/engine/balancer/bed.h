/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_ENGINE_BALANCER_BED_H
#define FL_TESTS_UNIT_AGENT_ENGINE_BALANCER_BED_H
/* A store with a cluster, and the API's planners on it, without Raft and nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <inttypes.h>

#include "agent/engine/balancer/change.h"
#include "agent/engine/balancer/record.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

struct bed {
	struct store *store;
	struct json_map *json;
	struct error error;  /* of the last change */
	char warnings[4096]; /* likewise, as JSON */
};

static inline void bed_commit(struct bed *bed, const struct transaction *transaction)
{
	struct store_result result;
	size_t size;
	const void *bytes = transaction_bytes(transaction, &size);

	assert_int_equal(store_apply(bed->store, store_view_index(store_now(bed->store)) + 1, bytes, size, &result), 0);
	for (size_t i = 0; i < result.change_count; i++)
		assert_int_equal(result.outcomes[i], STORE_DONE);
	store_result_clear(&result);
}

static inline int bed_open(void **state)
{
	struct transaction *transaction = transaction_new(1, true);
	struct bed *bed = calloc(1, sizeof(*bed));
	Fl__ClusterSpec cluster_spec = FL__CLUSTER_SPEC__INIT;
	Fl__NetworkSpec network_spec = FL__NETWORK_SPEC__INIT;
	Fl__Cluster cluster = FL__CLUSTER__INIT;
	Fl__Network network = FL__NETWORK__INIT;

	*bed = (struct bed){.store = store_new(), .json = json_map_new()};
	cluster.id = network.id = (char[]){"first"};
	cluster.spec = &cluster_spec;
	network.spec = &network_spec;
	network_spec.has_ingress = network_spec.ingress = true;
	assert_int_equal(transaction_create(transaction, &cluster.base), 0);
	assert_int_equal(transaction_create(transaction, &network.base), 0);
	bed_commit(bed, transaction);
	transaction_free(transaction);
	*state = bed;
	return 0;
}

static inline int bed_close(void **state)
{
	struct bed *bed = *state;

	store_free(bed->store);
	json_map_free(bed->json);
	free(bed);
	return 0;
}

/* The request's body is taken. */
static inline int bed_change(struct bed *bed, change_planner *planner, struct change request)
{
	uint64_t number;

	request.view = store_now(bed->store);
	request.json = bed->json;
	request.caller = "tester";
	if (!change_plan(&request, planner)) {
		assert_int_equal(history_append(request.view, &request.draft, request.transaction, &number), 0);
		bed_commit(bed, request.transaction);
	}
	bed->error = request.error;
	memset(bed->warnings, 0, sizeof(bed->warnings));
	(void)json_dumpb(request.warnings, bed->warnings, sizeof(bed->warnings) - 1, 0);
	change_clear(&request);
	json_decref(request.body);
	return bed->error.code;
}

static inline void bed_do(struct bed *bed, change_planner *planner, struct change request)
{
	if (bed_change(bed, planner, request))
		fail_msg("%s", bed->error.message);
}

static inline void bed_apply(struct bed *bed, json_t *file, bool prunes)
{
	bed_do(bed, change_apply, (struct change){.body = file, .file_name = "mesh.json", .prunes = prunes});
}

static inline const Fl__HistoryHead *bed_head(const struct bed *bed)
{
	return history_of(store_now(bed->store)).head;
}

static inline json_t *bed_export(const struct bed *bed)
{
	return file_export(store_now(bed->store), NULL, NULL);
}

/* Replaces the store by its snapshot. */
static inline void bed_restore(struct bed *bed)
{
	struct store_snapshot *snapshot = store_snapshot_new(store_now(bed->store));
	struct store_restore *restore = store_restore_new();
	char bytes[4096];
	size_t got;

	do {
		assert_int_equal(store_snapshot_read(snapshot, bytes, sizeof(bytes), &got), 0);
		assert_int_equal(store_restore_write(restore, bytes, got), 0);
	} while (got);
	assert_int_equal(store_restore_finish(restore, bed->store), 0);
	store_restore_free(restore);
	store_snapshot_free(snapshot);
}
#endif
