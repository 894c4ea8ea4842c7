// SPDX-License-Identifier: BSD-2-Clause
/* Ports that differ by address: the real writer and the real readers against a model. */
#include "lbtables/write/frontends.h"

#include <errno.h>

#include "lbtables/lb_host.h"
#include "lbtables/frontend/lb_socket.h"
#include "tests/unit/lbtables/tables_bed.h"

enum { SERVICES = 5, PORTS = 2, ADDRESSES = 12, CHANGES = 400, HTTPS = 443, NOBODY = 0 };

static struct bed *bed;
static struct lb_env env;

static int set_up(void **state)
{
	(void)state;
	bed = bed_new(
	    (struct lb_tables){.ring_count = 2 * LB_FRONTENDS_MAX, .backend_count = 32 * LB_FRONTENDS_MAX, .slot_count = 1 << 18});
	env = (struct lb_env){.tables = &bed->l};
	return 0;
}

static int tear_down(void **state)
{
	static const uint64_t none[LB_PORTS_MAX / 64];

	(void)state;
	assert_int_equal(tables_keep_ports(bed->t, none), 0);
	assert_int_equal(tables_usage(bed->t).ports, 0);
	assert_int_equal(tables_usage(bed->t).rings, 0);
	bed_free(bed);
	return 0;
}

/* Number 0 stands for all other addresses. */
static uint32_t address(uint32_t number)
{
	return number ? LB_BE32(0xc0000100U + 100 * number) : 0;
}

/* Service `name` has the target port `name`, and one backend on the node with address `node`. */
static int publish(uint32_t name, const struct tables_addresses *at, uint32_t port_count, uint32_t node)
{
	const struct tables_port ports[PORTS] = {{.index = HTTPS, .target_port_be = (uint16_t)name},
						 {.index = HTTPS + 1, .target_port_be = (uint16_t)name}};
	const struct tables_addresses addresses[PORTS] = {*at, *at};
	const struct tables_backend backend = {.mac = {2, 0, 0, 0, 0, (uint8_t)node}, .weight = 1, .vtep_be = address(node)};
	const struct tables_service service = {.name = name,
					       .ports = ports,
					       .addresses = addresses,
					       .port_count = port_count,
					       .backends = &backend,
					       .backend_count = 1};

	return tables_set_service(bed->t, &service, NULL);
}

static uint32_t service_at(uint32_t index, uint32_t number)
{
	const struct lb_port port = lb_port_read(&env, index, address(number));

	assert_int_equal(frontends_find(&bed->l, index, address(number)).port.ring, port.ring);
	if (!port.ring)
		return NOBODY;
	assert_int_equal(bed->l.rings[port.ring].service, port.target_port_be);
	return port.target_port_be;
}

/* Which service has each address. A service that has address 0 has no other. */
struct model {
	uint32_t owner[ADDRESSES];
};

static uint32_t model_answer(const struct model *m, uint32_t number)
{
	return m->owner[number] ? m->owner[number] : m->owner[0];
}

static void model_change(struct model *m, unsigned int *seed)
{
	const uint32_t name = 1 + (uint32_t)rand_r(seed) % SERVICES;
	const bool everywhere = rand_r(seed) % 4 == 0, clears = rand_r(seed) % 20 == 0;
	uint32_t count = 0;

	for (uint32_t a = 0; a < ADDRESSES; a++) {
		const bool takes = everywhere ? a == 0 : a && count < BALANCING_ADDRESSES_MAX && rand_r(seed) % 3 == 0;

		count += takes;
		if (takes)
			m->owner[a] = name;
		else if (clears || m->owner[a] == name)
			m->owner[a] = NOBODY;
	}
}

/* Between two stores each address has its old service or its new one, if it has one in both models. */
static void check_between(const struct model *before, const struct model *after)
{
	for (uint32_t a = 1; a < ADDRESSES; a++) {
		const uint32_t found = service_at(HTTPS, a);

		if (model_answer(before, a) && model_answer(after, a))
			assert_true(found == model_answer(before, a) || found == model_answer(after, a));
	}
}

/* As dataplane/kernel/apply/services.c does it. */
static void apply(const struct model *before, const struct model *m, unsigned int *seed)
{
	uint64_t ports[LB_PORTS_MAX / 64] = {0}, keep[PORTS * ADDRESSES];
	size_t count = 0;

	for (uint32_t name = 1; name <= SERVICES; name++) {
		struct tables_addresses at = {0};

		for (uint32_t a = 1; a < ADDRESSES; a++)
			if (m->owner[a] == name)
				at.addresses_be[at.count++] = address(a);
		if (!at.count && m->owner[0] != name)
			continue;
		assert_int_equal(publish(name, &at, PORTS, 1 + (uint32_t)rand_r(seed) % 2), 0);
		for (uint32_t i = 0; i < PORTS * tables_address_count(&at); i++)
			keep[count++] = tables_frontend_key(HTTPS + i % PORTS, tables_address(&at, i / PORTS));
		ports[HTTPS / 64] = 3ULL << (HTTPS % 64);
		check_between(before, m);
		if (rand_r(seed) % 50 == 0)
			bed_reopen(bed);
	}
	assert_int_equal(tables_keep_ports(bed->t, ports), 0);
	assert_int_equal(tables_keep_frontends(bed->t, keep, count), 0);
	assert_int_equal(tables_usage(bed->t).ports, count);
}

static void a_random_history_follows_the_model(void **state)
{
	const char *given = getenv("FL_SEED");
	unsigned int seed = given ? (unsigned int)strtoul(given, NULL, 10) : (unsigned int)time(NULL);
	struct model m = {0};

	(void)state;
	print_message("FL_SEED=%u\n", seed);
	for (int i = 0; i < CHANGES; i++) {
		const struct model before = m;

		model_change(&m, &seed);
		apply(&before, &m, &seed);
		for (uint32_t a = 0; a < PORTS * ADDRESSES; a++)
			assert_int_equal(service_at(HTTPS + a % PORTS, a / PORTS), model_answer(&m, a / PORTS));
	}
}

static uint32_t ring_at(uint32_t number)
{
	return lb_port_read(&env, HTTPS, address(number)).ring;
}

/* A new ring would move the connections at the addresses that stay. */
static void a_service_keeps_its_ring_when_its_addresses_change(void **state)
{
	uint64_t keep = tables_frontend_key(HTTPS, address(3));
	uint32_t ring;

	(void)state;
	assert_int_equal(publish(1, &(struct tables_addresses){0}, 1, 1), 0);
	ring = ring_at(3);
	assert_int_equal(publish(1, &(struct tables_addresses){1, {address(3)}}, 1, 1), 0);
	assert_int_equal(tables_keep_frontends(bed->t, &keep, 1), 0);
	assert_int_equal(ring_at(3), ring);
	assert_int_equal(ring_at(4), 0);

	keep = tables_frontend_key(HTTPS, 0);
	assert_int_equal(publish(1, &(struct tables_addresses){0}, 1, 1), 0);
	assert_int_equal(tables_keep_frontends(bed->t, &keep, 1), 0);
	assert_int_equal(bed->l.ports[HTTPS].ring, ring); /* a plain word again */
}

static void a_full_port_refuses_one_more_address(void **state)
{
	(void)state;
	for (uint32_t name = 1; name <= LB_FRONTENDS_MAX; name++)
		assert_int_equal(publish(name, &(struct tables_addresses){1, {address(name)}}, 1, 1), 0);
	assert_int_equal(publish(LB_FRONTENDS_MAX + 1, &(struct tables_addresses){0}, PORTS, 1), -EMLINK);
	assert_int_equal(service_at(HTTPS + 1, 1), NOBODY);
	for (uint32_t name = 1; name <= LB_FRONTENDS_MAX + 1; name++)
		assert_int_equal(service_at(HTTPS, name), name <= LB_FRONTENDS_MAX ? name : NOBODY);
}

static enum lb_dialled dial(uint32_t number, struct lb_peer *peer)
{
	const struct lb_dial asked = {.socket = 7, .addr_be = address(number), .port_be = LB_BE16(HTTPS), .home = true};

	bed->l.config->addrs_be[0] = asked.addr_be;
	return lb_dial(&env, &asked, peer);
}

/* The node's own sockets reach a remote backend through its node's address, where the port may be another service's. */
static void a_socket_never_gets_another_service(void **state)
{
	struct lb_peer peer = {0};

	(void)state;
	assert_int_equal(publish(1, &(struct tables_addresses){2, {address(1), address(2)}}, 1, 2), 0);
	assert_int_equal(publish(2, &(struct tables_addresses){1, {address(3)}}, 1, 2), 0);
	assert_int_equal(publish(3, &(struct tables_addresses){0}, 1, 2), 0);
	assert_int_equal(dial(1, &peer), LB_DIAL_CONNECT);
	assert_int_equal(peer.addr_be, address(2));
	assert_int_equal(dial(3, &peer), LB_DIAL_LEAVE);
	assert_int_equal(dial(4, &peer), LB_DIAL_LEAVE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_random_history_follows_the_model),
	    TEST(a_service_keeps_its_ring_when_its_addresses_change),
	    TEST(a_full_port_refuses_one_more_address),
	    TEST(a_socket_never_gets_another_service),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
