/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The orchestrator and the allocator on two networks that are too small. Services are scaled and updated, tasks
 * crash, nodes are drained, proposals are lost and leaders change. The model promises:
 *
 *   - no two tasks hold one address, and a stop-first slot never runs two tasks;
 *   - a slot that ran runs again at rest, unless its task died while the service needed an address that it lacked;
 *   - an update that needs no further address reaches each running task, under start-first if it had one to spare.
 *
 * FL_SEED=n replays a run; FL_ROUNDS=n makes it longer.
 */
#include "control/allocator/holding.h"
#include "control/orchestrator/orchestrator.h"
#include "control/orchestrator/task.h"

#include "tests/unit/control/allocator/allocation.h"

enum { SERVICES = 4, SLOTS = 8, NODES = 3, TASKS_MAX = 512, STEPS = 120, QUIET_TURNS = 8 };

struct model {
	char id[8];
	unsigned replicas, parallelism, delay_s, forced;
	bool start_first, on_back;
	bool owed[SLOTS + 1];
	bool had_spare; /* this version ran beside the one before in a slot */
	bool disturbed; /* since the update began, by anything but other services */
};

struct world {
	struct cluster c; /* first: callbacks get it */
	struct orchestrator *orchestrator;
	struct model services[SERVICES];
	int drained; /* a node; -1: none */
	uint64_t state, changes;
	size_t inherited, spared, held_back;
};

static const char *const node_ids[NODES] = {"n0", "n1", "n2"};

static unsigned roll(struct world *w, unsigned sides)
{
	return (unsigned)(random_next(&w->state) % sides);
}

static int random_bytes(void *context, void *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++)
		((uint8_t *)bytes)[i] = (uint8_t)roll(context, 256);
	return 0;
}

static bool fits(const Fl__Node *node, const Fl__TaskSpec *spec)
{
	return node && spec;
}

/* service NULL: of all. The pointers are good until the next change. */
static size_t list_tasks(const struct world *w, const struct model *service, const Fl__Task **tasks)
{
	struct store_iterator iterator;
	size_t count = 0;

	if (service)
		store_iterate_index(view(&w->c), STORE_TASKS_BY_SERVICE, service->id, &iterator);
	else
		store_iterate(view(&w->c), STORE_TASK, &iterator);
	while ((tasks[count] = store_next(&iterator)))
		assert_true(++count < TASKS_MAX);
	return count;
}

static struct model *model_of(struct world *w, const Fl__Task *task)
{
	return &w->services[task->service_id[1] - '0'];
}

static bool runs(const struct world *w, const Fl__Task *task)
{
	return task_state(task) == FL__TASK_STATE__RUNNING && task->desired_state == FL__TASK_STATE__RUNNING &&
	       (w->drained < 0 || strcmp(task->node_id, node_ids[w->drained]) != 0);
}

static const Fl__Task *running_in(const struct world *w, const struct model *service, unsigned slot)
{
	const Fl__Task *tasks[TASKS_MAX];

	for (size_t i = list_tasks(w, service, tasks); i-- > 0;)
		if (tasks[i]->slot == slot && runs(w, tasks[i]))
			return tasks[i];
	return NULL;
}

/* --- The model --- */

static void check_beside_others(struct world *w, const Fl__Task *task)
{
	struct model *service = model_of(w, task);
	const Fl__Task *tasks[TASKS_MAX];

	for (size_t i = list_tasks(w, NULL, tasks); i-- > 0;) {
		const Fl__Task *other = tasks[i];

		if (other == task || !task_holds_addresses(other))
			continue;
		for (size_t a = 0; a < task->n_networks_attachments; a++)
			for (size_t b = 0; b < other->n_networks_attachments; b++)
				assert_string_not_equal(task->networks_attachments[a]->addresses[0],
							other->networks_attachments[b]->addresses[0]);
		if (model_of(w, other) != service || other->slot != task->slot || !runs(w, task) ||
		    task_state(other) != FL__TASK_STATE__RUNNING || other->desired_state == FL__TASK_STATE__REMOVE)
			continue;
		assert_true(service->start_first);
		service->had_spare |=
		    runs(w, other) && task->spec->force_update == service->forced && other->spec->force_update != service->forced;
	}
}

static void heard(struct cluster *c, const struct store_event *events, size_t count)
{
	struct world *w = (struct world *)c;
	const struct store_result result = {.events = (void *)(uintptr_t)events, .event_count = count};

	w->changes += count;
	assert_int_equal(orchestrator_note(w->orchestrator, view(c), &result), 0);
	for (size_t i = 0; i < count; i++) {
		const Fl__Task *before = events[i].before, *task = events[i].after;

		if (events[i].table != STORE_TASK)
			continue;
		/* Scaled down. A task without a node is deleted at once. */
		if (before && before->desired_state <= FL__TASK_STATE__RUNNING &&
		    (!task || task->desired_state == FL__TASK_STATE__REMOVE))
			model_of(w, before)->owed[before->slot] = false;
		if (!task)
			continue;
		if (task_holds_addresses(task) && get_task(c, task->id) == task)
			check_beside_others(w, task);
		if (runs(w, task))
			model_of(w, task)->owed[task->slot] = true;
		w->inherited += before && before->fully_reserved && task->n_networks_attachments;
	}
}

static void lose_task(struct world *w, const Fl__Task *task)
{
	struct model *service = model_of(w, task);
	const Fl__Endpoint *endpoint = get_service(&w->c, service->id)->endpoint;

	service->disturbed = true;
	if (service->on_back && (task->n_networks_attachments < 2 || endpoint->n_virtual_ips < 2))
		service->owed[task->slot] = false;
}

static void check_at_rest(struct world *w, struct model *service)
{
	unsigned running = 0, current = 0, on_back = 0;

	for (unsigned slot = 1; slot <= SLOTS; slot++) {
		const Fl__Task *task = running_in(w, service, slot);

		if (!task && service->owed[slot])
			fail_msg("slot %u of %s ran and does not run", slot, service->id);
		running += task != NULL;
		current += task && task->spec->force_update == service->forced;
		on_back += task && task->n_networks_attachments == 2;
	}
	w->held_back += service->on_back && on_back < running;
	if (get_service(&w->c, service->id)->allocation_error || (service->on_back && on_back < service->replicas))
		return;
	if (!service->start_first || (service->had_spare && !service->disturbed))
		assert_int_equal(current, running);
	w->spared += service->had_spare && !service->disturbed;
}

/* --- Users, agents and leaders --- */

static void write_service(struct world *w, const struct model *from)
{
	const Fl__Service *old = get_service(&w->c, from->id);
	Fl__NetworkAttachmentConfig back = FL__NETWORK_ATTACHMENT_CONFIG__INIT, *networks[] = {&back};
	Fl__ReplicatedService replicated = FL__REPLICATED_SERVICE__INIT;
	Fl__RestartPolicy restart = FL__RESTART_POLICY__INIT;
	Fl__EndpointSpec endpoint = FL__ENDPOINT_SPEC__INIT;
	Fl__UpdateConfig update = FL__UPDATE_CONFIG__INIT;
	Fl__ServiceMode mode = FL__SERVICE_MODE__INIT;
	Fl__ServiceSpec spec = FL__SERVICE_SPEC__INIT;
	Fl__TaskSpec task = FL__TASK_SPEC__INIT;
	Fl__Service service = FL__SERVICE__INIT;
	Fl__PortConfig port, *ports[] = {&port};

	make_port(&port, ":80");
	endpoint.ports = ports;
	endpoint.n_ports = 1;
	back.target = t("back");
	restart.has_delay = true;
	restart.delay = from->delay_s * NS_PER_S;
	task.restart_policy = &restart;
	task.networks = networks;
	task.n_networks = from->on_back;
	task.has_force_update = true;
	task.force_update = from->forced;
	replicated.has_replicas = true;
	replicated.replicas = from->replicas;
	mode.replicated = &replicated;
	update.has_parallelism = update.has_delay = update.has_order = update.has_failure_action = true;
	update.parallelism = from->parallelism;
	update.delay = from->delay_s * NS_PER_S;
	update.order = from->start_first ? FL__UPDATE_CONFIG__ORDER__START_FIRST : FL__UPDATE_CONFIG__ORDER__STOP_FIRST;
	update.failure_action = FL__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE;
	spec.name = t(from->id);
	spec.mode = &mode;
	spec.task_template = &task;
	spec.update_config = &update;
	spec.endpoint_spec = &endpoint;
	service = old ? *old : service;
	service.id = t(from->id);
	service.spec = &spec;
	service.update_status = NULL;
	cluster_put(&w->c, &service.base);
}

static void write_nodes(struct world *w)
{
	for (int i = 0; i < NODES; i++) {
		Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
		Fl__Node node = FL__NODE__INIT;

		spec.has_availability = true;
		spec.availability = i == w->drained ? FL__NODE_SPEC__AVAILABILITY__DRAIN : FL__NODE_SPEC__AVAILABILITY__ACTIVE;
		node.id = t(node_ids[i]);
		node.spec = &spec;
		cluster_put(&w->c, &node.base);
	}
}

static void report(struct world *w, const Fl__Task *from, Fl__TaskState state)
{
	Fl__TaskStatus status = *from->status;
	Fl__Task task = *from;

	status.state = state;
	status.timestamp = w->c.now;
	if (state == FL__TASK_STATE__RUNNING) {
		status.has_running_at = true;
		status.running_at = w->c.now;
	}
	if (state == FL__TASK_STATE__READY)
		task.node_id = t(node_ids[((unsigned)(w->drained + 1) + roll(w, NODES - 1)) % NODES]);
	task.status = &status;
	cluster_put(&w->c, &task.base);
}

/* Each task takes its next step with a chance of one in `sides`. */
static void turn_agents(struct world *w, unsigned sides)
{
	const Fl__Task *tasks[TASKS_MAX];

	for (size_t i = list_tasks(w, NULL, tasks); i-- > 0;) {
		const Fl__TaskState state = task_state(tasks[i]), desired = task_desired(tasks[i]);

		if (state == FL__TASK_STATE__NEW || task_is_over(tasks[i]) || roll(w, sides))
			continue;
		if (desired > FL__TASK_STATE__RUNNING && state > FL__TASK_STATE__PENDING)
			report(w, tasks[i], FL__TASK_STATE__SHUTDOWN);
		else if (desired <= FL__TASK_STATE__RUNNING && state < desired)
			report(w, tasks[i], state == FL__TASK_STATE__PENDING ? FL__TASK_STATE__READY : desired);
	}
}

static void turn_orchestrator(struct world *w, bool troubled)
{
	struct orchestrator_run run;

	assert_int_equal(orchestrator_run(w->orchestrator, view(&w->c), w->c.now, &run), 0);
	if (troubled && !roll(w, 4))
		turn_agents(w, 3);
	for (size_t i = 0; i < run.count; i++) {
		if (troubled && !roll(w, 6))
			transaction_free(run.transactions[i]);
		else
			cluster_apply(&w->c, run.transactions[i], false);
	}
}

static void race_allocator(struct world *w)
{
	struct transaction *transaction;
	int64_t next;

	assert_int_equal(allocator_run(w->c.allocator, w->c.now, &transaction, &next), 0);
	if (!transaction)
		return;
	if (!roll(w, 3))
		turn_orchestrator(w, true);
	if (roll(w, 6))
		cluster_apply(&w->c, transaction, false);
	else
		transaction_free(transaction);
	assert_int_equal(allocator_settle(w->c.allocator, view(&w->c), w->c.now), 0);
}

static void update(struct world *w, struct model *service, bool toggles_back)
{
	service->disturbed = toggles_back;
	for (unsigned slot = 1; slot <= SLOTS; slot++) {
		const Fl__Task *task = running_in(w, service, slot);

		service->disturbed |= slot <= service->replicas && (!task || task->spec->force_update != service->forced);
		if (toggles_back && !service->on_back && !task)
			service->owed[slot] = false;
	}
	service->on_back ^= toggles_back;
	service->had_spare = false;
	service->forced++;
	write_service(w, service);
}

static void drain(struct world *w)
{
	const int node = (int)roll(w, NODES);
	const Fl__Task *tasks[TASKS_MAX];

	for (size_t i = list_tasks(w, NULL, tasks); i-- > 0;)
		if (!strcmp(task_node_id(tasks[i]), node_ids[node]) && !task_is_over(tasks[i]))
			lose_task(w, tasks[i]);
	w->drained = node;
	write_nodes(w);
}

static void random_event(struct world *w)
{
	struct model *service = &w->services[roll(w, SERVICES)];
	const Fl__Task *task = running_in(w, service, 1 + roll(w, 4));
	const unsigned kind = roll(w, 16);

	if (kind < 4) {
		service->replicas = 1 + roll(w, roll(w, 2) ? 3 : SLOTS);
		service->disturbed = true;
		write_service(w, service);
	} else if (kind < 10) {
		update(w, service, kind == 9);
	} else if (kind < 12 && task) {
		lose_task(w, task);
		report(w, task, FL__TASK_STATE__FAILED);
	} else if (kind == 12) {
		drain(w);
	} else {
		assert_int_equal(allocator_reset(w->c.allocator, view(&w->c), w->c.now), 0);
		assert_int_equal(orchestrator_reset(w->orchestrator, view(&w->c)), 0);
	}
}

static void come_to_rest(struct world *w)
{
	struct allocator_status status;

	for (int quiet = 0, turns = 0; quiet < QUIET_TURNS; turns++) {
		const uint64_t before = w->changes;

		assert_true(turns < 1000);
		cluster_run(&w->c);
		turn_orchestrator(w, false);
		turn_agents(w, 1);
		quiet = w->changes == before ? quiet + 1 : 0;
	}
	allocator_get_status(w->c.allocator, &status);
	assert_int_equal(status.conflicts, 0);
	for (size_t i = 0; i < SERVICES; i++)
		check_at_rest(w, &w->services[i]);
}

static void open_world(struct world *w)
{
	cluster_open(&w->c);
	w->c.allocator = allocator_new();
	w->c.heard = heard;
	w->orchestrator = orchestrator_new(&(struct orchestrator_config){random_bytes, w, fits});
	w->drained = -1;
	write_nodes(w);
	put_network(&w->c, (struct test_network){.id = "in", .ingress = true, .subnets = "10.0.0.0/28"});
	put_network(&w->c, (struct test_network){.id = "back", .subnets = "10.0.1.0/29"});
	for (unsigned i = 0; i < SERVICES; i++) {
		w->services[i] =
		    (struct model){.id = {'s', (char)('0' + i)}, .replicas = 2, .parallelism = 1, .start_first = i % 2};
		w->services[i].parallelism += roll(w, 2);
		w->services[i].delay_s = roll(w, 3);
		write_service(w, &w->services[i]);
	}
	come_to_rest(w);
}

static void close_world(struct world *w)
{
	orchestrator_free(w->orchestrator);
	cluster_close(&w->c);
}

/* Eight tasks and four virtual IPs leave one address. The update takes it before the other service asks for six. */
static void test_start_first_keeps_its_spare(void **unused)
{
	struct world w = {.state = 1};
	struct model *updated = &w.services[1];
	unsigned running = 0;
	(void)unused;

	open_world(&w);
	updated->parallelism = 1;
	updated->delay_s = 3;
	update(&w, updated, false);
	turn_orchestrator(&w, false);
	cluster_run(&w.c);
	w.services[0].replicas = SLOTS;
	write_service(&w, &w.services[0]);
	come_to_rest(&w);
	assert_int_equal(get_service(&w.c, updated->id)->update_status->state, FL__UPDATE_STATUS__STATE__COMPLETED);
	for (unsigned slot = 1; slot <= SLOTS; slot++)
		running += running_in(&w, &w.services[0], slot) != NULL;
	assert_int_equal(running, 3); /* the update has given the spare back */
	close_world(&w);
}

static void test_random(void **unused)
{
	const char *rounds = getenv("FL_ROUNDS");
	struct world w = {.state = random_seed()};
	(void)unused;

	for (int i = 0; i < (rounds ? atoi(rounds) : 30); i++) {
		open_world(&w);
		for (int step = 0; step < STEPS; step++) {
			random_event(&w);
			for (unsigned turns = roll(&w, 6); turns; turns--) {
				w.c.now += NS_PER_S / 4;
				turn_orchestrator(&w, true);
				race_allocator(&w);
				turn_agents(&w, 2);
			}
			if (!roll(&w, 4))
				come_to_rest(&w);
		}
		close_world(&w);
	}
	print_message("%zu successors waited for an address; at rest, %zu updates had a spare and %zu were held back\n",
		      w.inherited, w.spared, w.held_back);
	assert_true(w.inherited && w.held_back);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_start_first_keeps_its_spare), cmocka_unit_test(test_random)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
