// SPDX-License-Identifier: BSD-2-Clause
/*
 * A seeded history against a model. The model keeps the whole configuration after each change, and rolls back by taking one of
 * those and repeating the later registrations, drains and weights on it. The product keeps neither.
 */
#include <time.h>

#include "tests/unit/agent/engine/balancer/bed.h"

enum { SERVICES = 3, SERVERS = 4, STEPS = 3000, REACH = 30 };

struct server {
	bool exists, file_drains, drains;
	int file_weight, weight;
};

struct service {
	bool exists;
	int target, rate; /* the latter 0: none */
	struct server servers[SERVERS];
};

struct configuration {
	int sync_port; /* 0: none */
	struct service services[SERVICES];
};

enum verb { ADD, REMOVE, DRAIN, WEIGH, VERBS };

/* What a rollback leaves alone. */
struct decision {
	enum verb verb;
	uint64_t number; /* the history's last one afterwards */
	int service, server;
	struct server result;
};

static struct model {
	struct bed *bed;
	unsigned int random;
	struct configuration now, after[STEPS + 1];
	struct decision decisions[STEPS * SERVICES];
	size_t decision_count;
	uint64_t in_force[STEPS]; /* the applies and returns that nobody has undone */
	size_t in_force_count;
	uint64_t last;
} m;

static const char *const names[SERVICES] = {"a", "b", "c"};
static const char *const addresses[SERVERS] = {"10.0.0.1", "10.0.0.2", "10.0.0.3", "fd00::4"};

static int draw(int count)
{
	return rand_r(&m.random) % count;
}

static json_t *entry_of(int index, const struct service *s, bool lists_servers)
{
	json_t *entry =
	    json_pack("{ss s[{si si}] so* so*}", "name", names[index], "ports", "published", 8000 + index, "target", s->target,
		      "rate", s->rate ? json_integer(s->rate) : NULL, "backends", lists_servers ? json_array() : NULL);

	for (int i = 0; i < SERVERS; i++)
		if (s->servers[i].exists)
			json_array_append_new(json_object_get(entry, "backends"),
					      json_pack("{ss si ss}", "address", addresses[i], "weight", s->servers[i].file_weight,
							"state", s->servers[i].file_drains ? "drain" : "active"));
	return entry;
}

/* An override ends when the file changes its key. */
static void set_server(struct server *b, int weight, bool drains)
{
	if (!b->exists || b->file_weight != weight)
		b->weight = weight;
	if (!b->exists || b->file_drains != drains)
		b->drains = drains;
	b->exists = true;
	b->file_weight = weight;
	b->file_drains = drains;
}

static json_t *edit_service(int index)
{
	struct service *s = &m.now.services[index];
	const bool lists_servers = draw(4);

	if (!s->exists || draw(2))
		s->target = 80 + draw(3);
	s->exists = true;
	s->rate = draw(2) * 100;
	for (int i = 0; lists_servers && i < SERVERS; i++) {
		const int choice = draw(5);

		if (choice == 0)
			s->servers[i] = (struct server){0};
		else if (choice <= 2)
			set_server(&s->servers[i], 1 + draw(2), !draw(4));
	}
	return entry_of(index, s, lists_servers);
}

static void note_in_force(void)
{
	if (bed_head(m.bed)->last > m.last)
		m.in_force[m.in_force_count++] = bed_head(m.bed)->last;
}

static void apply(void)
{
	json_t *file = json_pack("{s[]}", "services");
	const bool prunes = !draw(3);

	if (prunes)
		m.now.sync_port = 0;
	if (!draw(4)) {
		m.now.sync_port = 5000 + draw(2);
		json_object_set_new(file, "sync_port", json_integer(m.now.sync_port));
	}
	for (int i = 0; i < SERVICES; i++) {
		if (draw(3))
			json_array_append_new(json_object_get(file, "services"), edit_service(i));
		else if (prunes)
			m.now.services[i] = (struct service){0};
	}
	bed_apply(m.bed, file, prunes);
	note_in_force();
}

static void decide(void)
{
	const int service = draw(SERVICES), server = draw(SERVERS), weight = 1 + draw(3);
	const enum verb verb = (enum verb)draw(VERBS);
	const bool is_everywhere = verb != ADD && !draw(4), drains = draw(2);
	change_planner *const planners[] = {change_put_server, change_remove_server, change_override, change_override};
	json_t *body =
	    verb == DRAIN ? json_pack("{ss}", "state", drains ? "drain" : "active") : json_pack("{si}", "weight", weight);
	AUTO_JSON json_t *no_rows = json_array();
	const int err = bed_change(
	    m.bed, planners[verb],
	    (struct change){
		.body = body, .service = is_everywhere ? NULL : names[service], .server = addresses[server], .servers = no_rows});
	bool is_found = false;

	for (int i = 0; i < SERVICES; i++) {
		struct server *b = &m.now.services[i].servers[server];

		if ((i != service && !is_everywhere) || !m.now.services[i].exists || (verb != ADD && !b->exists))
			continue;
		is_found = true;
		if (verb == ADD)
			set_server(b, weight, false);
		else if (verb == REMOVE)
			*b = (struct server){0};
		else if (verb == DRAIN)
			b->drains = drains;
		else
			b->weight = weight;
		m.decisions[m.decision_count++] = (struct decision){verb, bed_head(m.bed)->last, i, server, *b};
	}
	assert_int_equal(err, is_found ? 0 : -ENOENT);
}

static void repeat_decisions(uint64_t since)
{
	for (const struct decision *d = m.decisions; d < m.decisions + m.decision_count; d++) {
		struct server *b = &m.now.services[d->service].servers[d->server];

		if (d->number <= since || !m.now.services[d->service].exists)
			continue;
		if (d->verb == ADD || d->verb == REMOVE)
			*b = d->result;
		else if (d->verb == DRAIN && b->exists)
			b->drains = d->result.drains;
		else if (b->exists)
			b->weight = d->result.weight;
	}
}

static void return_to(uint64_t number)
{
	m.now = m.after[number];
	repeat_decisions(number);
}

static void roll_back(void)
{
	const uint64_t back = (uint64_t)draw(draw(4) ? 6 : REACH), target = m.last > back ? m.last - back : 0;

	bed_do(m.bed, change_return, (struct change){.target = target});
	return_to(target);
	note_in_force();
}

static void undo(void)
{
	const bool is_possible = m.in_force_count && m.in_force[m.in_force_count - 1] > bed_head(m.bed)->earliest;

	assert_int_equal(bed_change(m.bed, change_undo_last, (struct change){0}), is_possible ? 0 : -ENOENT);
	if (is_possible)
		return_to(m.in_force[--m.in_force_count] - 1);
}

static const json_t *find(const json_t *list, const char *key, const char *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!strcmp(json_text(json_array_get(list, i), key), value))
			return json_array_get(list, i);
	return NULL;
}

static void compare_service(const json_t *entry, const struct service *s, bool in_force)
{
	assert_int_equal(entry != NULL, s->exists);
	assert_int_equal(json_number_or(json_array_get(json_object_get(entry, "ports"), 0), "target", 0), s->target);
	assert_int_equal(json_number_or(entry, "rate", 0), s->rate);
	for (int i = 0; i < SERVERS; i++) {
		const json_t *backend = find(json_object_get(entry, "backends"), "address", addresses[i]);
		const struct server *b = &s->servers[i];

		assert_int_equal(backend != NULL, b->exists);
		if (!backend)
			continue;
		assert_int_equal(json_number_or(backend, "weight", 1), in_force ? b->weight : b->file_weight);
		assert_int_equal(!strcmp(json_text(backend, "state") ?: "", "drain"), in_force ? b->drains : b->file_drains);
	}
}

static void compare(bool in_force)
{
	AUTO_OVERRIDES struct overrides apart = {0};
	AUTO_JSON json_t *file = file_export(store_now(m.bed->store), NULL, in_force ? NULL : &apart);

	assert_int_equal(json_number_or(file, "sync_port", 0), m.now.sync_port);
	for (int i = 0; i < SERVICES; i++)
		compare_service(find(json_object_get(file, "services"), "name", names[i]), &m.now.services[i], in_force);
}

static void random_history_agrees_with_the_model(void **state)
{
	static void (*const steps[])(void) = {apply, apply, apply, decide, decide, decide, decide, decide, roll_back, undo, undo};
	const char *seed = getenv("FL_SEED");

	m.bed = *state;
	m.random = (unsigned int)(seed ? strtoul(seed, NULL, 0) : (unsigned long)time(NULL));
	print_message("FL_SEED=%u\n", m.random);
	for (int i = 0; i < STEPS; i++) {
		steps[draw(sizeof(steps) / sizeof(steps[0]))]();
		compare(true);
		compare(false);
		if (bed_head(m.bed)->last > m.last) {
			m.last++;
			m.after[m.last] = m.now;
		}
		assert_int_equal(bed_head(m.bed)->last, m.last);
		assert_in_range(store_count(store_now(m.bed->store), STORE_VOLUME), 0, HISTORY_KEPT_MAX + 1);
		if (!draw(100))
			bed_restore(m.bed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(random_history_agrees_with_the_model, bed_open, bed_close)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
