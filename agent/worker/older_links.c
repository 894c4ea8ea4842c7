/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Tasks that an older release started have their cluster addresses in the node's routes, where these hide the site's hosts.
 * Their links are made to translate (agent/network/network.h). That would break the connections that pass the node's own
 * stack, so it waits for a moment without any, unless the task hides a node or a router.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/network/site.h"
#include "agent/worker/internal.h"
#include "dataplane/machine/conntrack.h"

enum { AGAIN_MS = 5000, DNS_PORT = 53 };

struct candidate {
	struct task *task;
	struct network_plan plan; /* with the node-local addresses to be */
	bool urgent, in_use;
	int rc;
};

/* The pool's thread owns it, and its tasks are busy. */
struct round {
	uv_work_t work;
	struct worker *worker;
	unsigned int count;
	struct candidate of[];
};

/* Fills in the node-local addresses. False: a link does not translate. */
static bool locate(struct network_plan *plan)
{
	bool all = true;

	for (unsigned int i = 0; i < plan->link_count; i++) {
		bool translated;

		plan->links[i].node_address = network_node_address(plan->task_id, i, &translated);
		all &= translated || !plan->links[i].node_address.s_addr;
	}
	return all;
}

static void take_addresses(struct task *task, const struct network_plan *plan)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		task->node_addresses[i] = plan->links[i].node_address;
}

void task_adopt_links(struct task *task)
{
	struct network_plan plan;

	if (task_is_local(task))
		return;
	task_plan(task, &plan);
	task->untranslated = !locate(&plan);
	if (!task->untranslated)
		take_addresses(task, &plan);
}

static bool has_address(const struct network_plan *plan, uint32_t address_be)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		if (plan->links[i].address.s_addr == address_be)
			return true;
	return false;
}

static void note_flow(void *context, const struct conntrack_flow *flow)
{
	struct round *round = context;
	/* A resolver asks again, and a busy task always has such flows. */
	const bool is_query = flow->original.proto == IPPROTO_UDP && flow->original.dport_be == htons(DNS_PORT);

	for (struct candidate *one = round->of; one < round->of + round->count; one++)
		one->in_use |= has_address(&one->plan, flow->reply.saddr_be) ||
			       (!is_query && has_address(&one->plan, flow->original.saddr_be));
}

static void translate_idle(uv_work_t *work)
{
	struct round *round = work->data;
	const bool known = !conntrack_each(note_flow, round);

	for (struct candidate *one = round->of; one < round->of + round->count; one++) {
		for (unsigned int i = 0; i < one->plan.link_count; i++)
			one->urgent |= site_needs_address(one->plan.links[i].address);
		one->in_use = (one->in_use || !known) && !one->urgent;
		if (one->in_use)
			continue;
		locate(&one->plan);
		one->rc = network_translate(round->worker->namespaces, &one->plan);
	}
}

static void take_outcome(struct candidate *one)
{
	struct task *task = one->task;
	struct error error;

	task->busy--;
	task_push(task);
	if (one->rc)
		worker_say(task->worker, "warning: task %s: cannot take its addresses out of this node's routes: %s",
			   task->order->id, strerror(-one->rc));
	if (one->in_use || one->rc)
		return;
	task->untranslated = false;
	take_addresses(task, &one->plan);
	task_allow(task);
	outside_follow_nodes(&task->worker->outside); /* which fills the sets anew */
	if (task->published && task->status.state <= FL__TASK_STATE__RUNNING && task_publish(task, &error) < 0)
		worker_say(task->worker, "warning: task %s: %s", task->order->id, error.message);
}

static void begin_round(uv_timer_t *timer);

static void end_round(uv_work_t *work, int status)
{
	struct round *round = work->data;

	(void)status; /* nobody cancels it */
	for (unsigned int i = 0; i < round->count; i++)
		take_outcome(&round->of[i]);
	uv_timer_start(&round->worker->older_links.timer, begin_round, AGAIN_MS, 0);
	free(round);
}

static bool hides_node(const struct worker *worker, const struct network_plan *plan)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		if (worker_knows_node(worker, plan->links[i].address))
			return true;
	return false;
}

static bool is_candidate(const struct task *task)
{
	return task->untranslated && task->belongings && !task->draining && task->desired <= FL__TASK_STATE__RUNNING &&
	       task->status.state <= FL__TASK_STATE__RUNNING;
}

static void begin_round(uv_timer_t *timer)
{
	struct worker *worker = timer->data;
	struct round *round;
	size_t count = 0;

	for (const struct task *task = worker->first; task; task = task->next)
		count += is_candidate(task);
	if (!count || worker->closing)
		return;
	round = calloc(1, sizeof(*round) + count * sizeof(round->of[0]));
	if (!round) {
		uv_timer_start(timer, begin_round, AGAIN_MS, 0);
		return;
	}
	for (struct task *task = worker->first; task; task = task->next) {
		struct candidate *one = &round->of[round->count];

		if (!is_candidate(task) || task->busy)
			continue;
		one->task = task;
		task_plan(task, &one->plan);
		one->urgent = hides_node(worker, &one->plan);
		task->busy++;
		round->count++;
	}
	if (!round->count) { /* worker_close waits for busy tasks alone */
		free(round);
		uv_timer_start(timer, begin_round, AGAIN_MS, 0);
		return;
	}
	round->worker = worker;
	round->work.data = round;
	uv_queue_work(worker->options.loop, &round->work, translate_idle, end_round);
}

void older_links_open(struct worker *worker)
{
	struct older_links *links = &worker->older_links;

	for (const struct task *task = worker->first; task; task = task->next)
		links->open |= task->untranslated;
	if (!links->open)
		return;
	uv_timer_init(worker->options.loop, &links->timer);
	links->timer.data = worker;
	uv_timer_start(&links->timer, begin_round, 0, 0);
}

void older_links_close(struct worker *worker)
{
	if (worker->older_links.open)
		uv_close((uv_handle_t *)&worker->older_links.timer, NULL);
}
