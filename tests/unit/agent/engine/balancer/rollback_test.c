// SPDX-License-Identifier: BSD-2-Clause
/*
 * A seeded history against a model. The model keeps the whole configuration after each change, and rolls back by taking one of
 * those and repeating the later commands on it, as they were typed. The product keeps no configuration.
 */
#include <time.h>

#include "control/base/host_port.h"
#include "tests/unit/agent/engine/balancer/bed.h"

/* A host is a server without a port, with OWN_PORT, or both. */
enum { SERVICES = 3, HOSTS = 3, SERVERS = 2 * HOSTS, OWN_PORT = 90, CLIENTS = 2, ALL = -1, STEPS = 3000, REACH = 30 };

struct server {
	bool exists, file_drains, drains;
	int file_weight, weight;
};

struct service {
	bool exists;
	int target, rate;               /* the latter 0: none */
	struct server servers[SERVERS]; /* those from HOSTS on have OWN_PORT */
	bool denies[CLIENTS];
};

struct configuration {
	int sync_port; /* 0: none */
	struct service services[SERVICES];
};

enum verb { ADD, REMOVE, DRAIN, WEIGH, DENY, VERBS };

/* What a rollback leaves alone. */
struct decision {
	enum verb verb;
	uint64_t number; /* the history's last one afterwards */
	int service;     /* or ALL */
	int host, port;  /* the latter 0: any */
	int client, value;
	struct server result;  /* of ADD */
	int targets[SERVICES]; /* at that time, of each service that had the host without a port */
};

static struct model {
	struct bed *bed;
	unsigned int random;
	struct configuration now, after[STEPS + 1];
	struct decision decisions[STEPS];
	size_t decision_count;
	uint64_t in_force[STEPS]; /* the applies and returns that nobody has undone */
	size_t in_force_count;
	uint64_t last;
	uint64_t last_decision; /* the newest number that one has got */
} m;

static const char *const names[SERVICES] = {"a", "b", "c"};
static const char *const addresses[HOSTS] = {"10.0.0.1", "10.0.0.2", "fd00::3"};
static const char *const clients[CLIENTS] = {"192.0.2.1", "198.51.100.0/24"};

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
					      json_pack("{ss so* si ss}", "address", addresses[i % HOSTS], "port",
							i < HOSTS ? NULL : json_integer(OWN_PORT), "weight",
							s->servers[i].file_weight, "state",
							s->servers[i].file_drains ? "drain" : "active"));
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

static void change_ports(struct service *s)
{
	for (int i = 0; i < HOSTS; i++) {
		const struct server plain = s->servers[i], own = s->servers[HOSTS + i];

		s->servers[i] = s->servers[HOSTS + i] = (struct server){0};
		if (own.exists && plain.exists)
			s->servers[i] = plain;
		else if (own.exists)
			set_server(&s->servers[i], own.file_weight, own.file_drains);
		else if (plain.exists)
			set_server(&s->servers[HOSTS + i], plain.file_weight, plain.file_drains);
	}
}

static json_t *edit_service(int index, bool prunes)
{
	struct service *s = &m.now.services[index];
	const bool lists_servers = draw(4);

	if (!s->exists || draw(2))
		s->target = 80 + draw(3);
	s->exists = true;
	s->rate = draw(2) * 100;
	for (int i = 0; lists_servers && i < SERVERS; i++) {
		const int choice = draw(5);

		if (choice == 0 || (choice == 1 && i >= HOSTS))
			s->servers[i] = (struct server){0};
		else if (choice <= 2)
			set_server(&s->servers[i], 1 + draw(2), !draw(4));
	}
	if (prunes)
		memset(s->denies, 0, sizeof(s->denies));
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
			json_array_append_new(json_object_get(file, "services"), edit_service(i, prunes));
		else if (prunes)
			m.now.services[i] = (struct service){0};
	}
	bed_apply(m.bed, file, prunes);
	note_in_force();
}

/* The same hosts come under another name, or at other ports. */
static void move(void)
{
	const int from = draw(SERVICES), to = draw(SERVICES);
	struct service *s = &m.now.services[to];
	json_t *file = json_pack("{s[]}", "services");

	if (m.now.services[from].exists && !s->exists) {
		*s = m.now.services[from];
		m.now.services[from] = (struct service){0};
		for (struct server *b = s->servers; b < s->servers + SERVERS; b++)
			*b = (struct server){b->exists, b->file_drains, b->file_drains, b->file_weight, b->file_weight};
	} else {
		change_ports(s);
	}
	m.now.sync_port = 0;
	for (int i = 0; i < SERVICES; i++) {
		memset(m.now.services[i].denies, 0, sizeof(s->denies));
		if (m.now.services[i].exists)
			json_array_append_new(json_object_get(file, "services"), entry_of(i, &m.now.services[i], true));
	}
	bed_apply(m.bed, file, true);
	note_in_force();
}

static int added_server(const struct decision *d)
{
	return d->port ? HOSTS + d->host : d->host;
}

/* Returns how many servers it means. */
static int set_servers(const struct decision *d, struct service *s, int earlier_target)
{
	int count = 0;

	for (int i = d->host; i < SERVERS; i += HOSTS) {
		struct server *b = &s->servers[i];
		const int port = i < HOSTS ? s->target : OWN_PORT;
		const bool was_meant = i < HOSTS && d->port == earlier_target;

		if (!b->exists || (d->port && d->port != port && !was_meant))
			continue;
		count++;
		if (d->verb == REMOVE)
			*b = (struct server){0};
		else if (d->verb == DRAIN)
			b->drains = d->value;
		else
			b->weight = d->value;
	}
	return count;
}

/* Returns how many things it has found to set. */
static int carry_out(const struct decision *d, struct configuration *to)
{
	int count = 0;

	for (int i = 0; i < SERVICES; i++) {
		struct service *s = &to->services[i];

		if (!s->exists || (d->service != ALL && d->service != i))
			continue;
		if (d->verb == ADD) {
			s->servers[added_server(d)] = d->result;
			count++;
		} else if (d->verb == DENY) {
			count += d->value || s->denies[d->client];
			s->denies[d->client] = d->value;
		} else {
			count += set_servers(d, s, d->targets[i]);
		}
	}
	return count;
}

static struct decision draw_decision(void)
{
	struct decision d = {
	    .verb = (enum verb)draw(VERBS), .service = draw(SERVICES), .host = draw(HOSTS), .client = draw(CLIENTS)};

	d.value = d.verb == ADD || d.verb == WEIGH ? 1 + draw(3) : draw(2);
	if (!draw(3))
		d.port = d.verb == ADD || draw(2) ? OWN_PORT : 80 + draw(3);
	for (int i = 0; i < SERVICES; i++)
		if (m.now.services[i].servers[d.host].exists)
			d.targets[i] = m.now.services[i].target;
	if (d.verb == ADD) {
		d.result = m.now.services[d.service].servers[added_server(&d)];
		set_server(&d.result, d.value, false);
	} else if (!draw(3)) {
		d.service = ALL;
	}
	return d;
}

static json_t *body_of(const struct decision *d)
{
	if (d->verb == DENY)
		return json_pack("{s[s]}", d->value ? "add" : "remove", clients[d->client]);
	if (d->verb == DRAIN)
		return json_pack("{ss}", "state", d->value ? "drain" : "active");
	return json_pack("{si}", "weight", d->value);
}

static void decide(void)
{
	change_planner *const planners[] = {change_put_server, change_remove_server, change_override, change_override, change_deny};
	struct decision d = draw_decision();
	struct configuration next = m.now;
	const int count = carry_out(&d, &next);
	AUTO_JSON json_t *no_rows = json_array();
	struct host_port at = {.port = (uint16_t)d.port};
	struct host_port_text server;
	int err;

	snprintf(at.host, sizeof(at.host), "%s", addresses[d.host]);
	server = host_port_text(&at);
	err = bed_change(m.bed, planners[d.verb],
			 (struct change){.body = body_of(&d),
					 .service = d.service == ALL ? NULL : names[d.service],
					 .server = server.text,
					 .servers = no_rows});
	if (d.service != ALL && count > 1) {
		assert_int_equal(err, -EINVAL);
		return;
	}
	assert_int_equal(err, count ? 0 : -ENOENT);
	if (err)
		return;
	m.now = next;
	d.number = bed_head(m.bed)->last;
	m.decisions[m.decision_count++] = d;
	if (d.number > m.last)
		m.last_decision = d.number;
}

static void return_to(uint64_t number)
{
	m.now = m.after[number];
	for (const struct decision *d = m.decisions; d < m.decisions + m.decision_count; d++)
		if (d->number > number)
			carry_out(d, &m.now);
}

static void roll_back(void)
{
	const uint64_t back = (uint64_t)draw(draw(4) ? 6 : REACH), target = m.last > back ? m.last - back : 0;

	bed_do(m.bed, change_return, (struct change){.target = target});
	return_to(target);
	note_in_force();
}

static int count_services(const struct configuration *c)
{
	int count = 0;

	for (int i = 0; i < SERVICES; i++)
		count += c->services[i].exists;
	return count;
}

/* Right after a decision, a rollback without a number must not cost services. */
static bool is_ambiguous(void)
{
	return m.last_decision == m.last && count_services(&m.after[m.in_force[m.in_force_count - 1] - 1]) < count_services(&m.now);
}

static void undo(void)
{
	const bool is_possible = m.in_force_count && m.in_force[m.in_force_count - 1] > bed_head(m.bed)->earliest;

	if (is_possible && is_ambiguous()) {
		assert_int_equal(bed_change(m.bed, change_undo_last, (struct change){0}), -EALREADY);
		return;
	}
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

static const json_t *find_server(const json_t *list, int server)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *backend = json_array_get(list, i);
		const bool has_port = json_object_get(backend, "port");

		if (!strcmp(json_text(backend, "address"), addresses[server % HOSTS]) && has_port == (server >= HOSTS))
			return backend;
	}
	return NULL;
}

static bool is_denied(const json_t *entry, int client)
{
	const json_t *list = json_object_get(entry, "deny");

	for (size_t i = 0; i < json_array_size(list); i++)
		if (!strcmp(json_string_value(json_array_get(list, i)), clients[client]))
			return true;
	return false;
}

static void compare_service(const json_t *entry, const struct service *s, bool in_force)
{
	assert_int_equal(entry != NULL, s->exists);
	assert_int_equal(json_number_or(json_array_get(json_object_get(entry, "ports"), 0), "target", 0), s->target);
	assert_int_equal(json_number_or(entry, "rate", 0), s->rate);
	for (int i = 0; i < CLIENTS; i++)
		assert_int_equal(is_denied(entry, i), s->denies[i]);
	for (int i = 0; i < SERVERS; i++) {
		const json_t *backend = find_server(json_object_get(entry, "backends"), i);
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
	static void (*const steps[])(void) = {apply, apply, move, decide, decide, decide, decide, decide, roll_back, undo, undo};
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
