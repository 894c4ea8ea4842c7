// SPDX-License-Identifier: BSD-2-Clause
#include "agent/autoscale/loads.h"

#include <inttypes.h>

#include "agent/container/runtime.h"
#include "agent/engine/container/cgroup_stats.h"
#include "agent/metrics/data_plane.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/message_copy.h"
#include "control/orchestrator/task.h"
#include "control/store/scale.h"

static void add(json_t *load, enum scale_metric metric, double amount)
{
	json_t *total = json_object_get(load, scale_metric_names[metric]);

	json_object_set_new(load, scale_metric_names[metric], json_real(json_number_value(total) + amount));
}

/* A counter's rise a second; 0 if it is new, or has begun again. */
static double rate_of(const struct load_meter *m, const char *key, json_int_t counter)
{
	const json_int_t last = json_number_or(m->last_counters, key, counter);

	json_object_set_new(m->counters, key, json_integer(counter));
	return counter > last ? (double)(counter - last) / m->elapsed_s : 0;
}

static void add_connections(void *meter, const char *service, const char *task, uint64_t series, uint64_t open, uint64_t total)
{
	const struct load_meter *m = meter;
	json_t *load = json_object_get(m->loads, service);
	json_t *own = json_object_get(json_object_get(m->containers, task), "load");
	char key[24];

	if (!load)
		return;
	snprintf(key, sizeof(key), "%" PRIx64, series);
	add(load, SCALE_CONNECTIONS, (double)open);
	add(load, SCALE_RATE, rate_of(m, key, (json_int_t)total));
	if (own)
		add(own, SCALE_CONNECTIONS, (double)open);
}

static void measure(uv_work_t *work)
{
	struct load_meter *m = work->data;
	const enum cgroup_kind kind = cgroup_kind_of_host();
	const uint64_t now_ns = uv_hrtime();
	const json_t *container;
	const char *task;
	bool has_tables;

	m->elapsed_s = (double)(now_ns - m->measured_ns) / 1e9;
	m->measured_ns = now_ns;
	m->counters = json_object();
	has_tables = data_plane_connections(m->pin_dir, m->run_dir, add_connections, m);
	json_object_foreach (m->containers, task, container) {
		AUTO_JSON json_t *cpu = cgroup_stats_cpu(kind, json_text(container, "cgroup"));
		json_t *load = json_object_get(m->loads, json_text(container, "service"));
		const json_int_t used_ns = json_number_or(json_object_get(cpu, "cpu_usage"), "total_usage", 0);
		const double cores = rate_of(m, task, used_ns) / 1e9;
		json_t *own = json_object_get(container, "load");

		add(load, SCALE_CPU, cores);
		add(own, SCALE_CPU, cores);
		if (has_tables && json_object_get(m->last_counters, task))
			json_object_set(load, task, own);
	}
	json_decref(m->last_counters);
	m->last_counters = m->counters;
}

static void on_measured(uv_work_t *work, int status)
{
	struct load_meter *m = work->data;
	Fl__Survey reply = FL__SURVEY__INIT;

	reply.has_number = true;
	reply.number = m->question->number;
	reply.to = &m->question->from;
	reply.n_to = 1;
	reply.answer = json_dumps(m->loads, JSON_COMPACT | JSON_REAL_PRECISION(9));
	if (reply.answer && !status && !m->is_stopped)
		m->answer(m->context, &reply);
	free(reply.answer);
	json_decref(m->loads);
	json_decref(m->containers);
	fl__survey__free_unpacked(steal_ptr(&m->question), NULL);
	if (m->is_stopped)
		load_meter_stop(m);
}

/* More replicas do not lessen the work of starting or stopping. So CPU time counts only between two surveys that list the task. */
static void list_task(void *meter, const Fl__Task *task)
{
	const struct load_meter *m = meter;
	const struct container *container;
	struct container_view view;
	json_t *entry;

	if (!task_serves(task) || !json_object_get(m->loads, task->service_name))
		return;
	container = runtime_find(worker_runtime(m->worker), task->status->container_status->container_id);
	if (!container)
		return;
	view = container_view(container);
	if (view.stopping)
		return;
	entry = json_pack("{ss ss s{}}", "service", task->service_name, "cgroup", view.record->cgroup_path, "load");
	json_object_set_new(m->containers, task->id, entry);
}

void load_meter_ask(struct load_meter *m, const Fl__Survey *question)
{
	if (m->is_stopped || m->question)
		return;
	m->question = message_copy(&question->base);
	if (!m->question)
		return;
	m->loads = json_object();
	m->containers = json_object();
	for (size_t i = 0; i < question->n_loads_of; i++)
		json_object_set_new(m->loads, question->loads_of[i], json_object());
	worker_each_task(m->worker, list_task, m);
	m->work.data = m;
	uv_queue_work(m->loop, &m->work, measure, on_measured);
}

void load_meter_stop(struct load_meter *m)
{
	m->is_stopped = true;
	if (!m->question)
		json_decref(steal_ptr(&m->last_counters));
}
