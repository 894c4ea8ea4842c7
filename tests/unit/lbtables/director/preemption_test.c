// SPDX-License-Identifier: BSD-2-Clause
/*
 * forwarders.h on one thread. A forwarder stops before or after a compare-and-swap, while the others take whole steps.
 * Threads seldom meet such a window; here the seed decides, so a failure repeats. FL_STEPS: of all forwarders together.
 */
#include "tests/unit/lbtables/director/preemption.h"

#include "tests/unit/lbtables/director/forwarders.h"

/* The daemon's thread is the last of the actors. */
enum { DAEMON = FORWARDERS, ACTORS };
enum { POINTS_PER_STOP = 96, TURNS_PER_STOP_MAX = 96, SCARCE_PORTS = 16, HELD_PORTS = 3 };

static struct forwarders *site;
static void (*at_point)(void);

void preemption_point(void)
{
	if (at_point)
		at_point();
}

/* -- two clients want one port ----------------------------------------------------------------- */

static struct forwarded_connection last_user, newcomer;
static uint32_t points_left;

static void return_in_time(void)
{
	if (--points_left)
		return;
	at_point = NULL;
	forwarder_connect(&site->all[0], &last_user);
}

/* With a single port, each probe would meet the other client's handshake. The director takes that for a flood, and evicts it. */
static void open_site_with_one_free_port(uint64_t seed)
{
	site = forwarders_open(seed, HELD_PORTS + 1);
	for (uint32_t i = 0; i < HELD_PORTS; i++) {
		struct forwarded_connection *c = &site->all[2].connections[i];

		c->tuple = (struct tuple){BED_CLIENT(2 + i), BED_VIP, 40000, BED_PORT};
		forwarder_connect(&site->all[2], c);
		BED_CHECK(c->open);
	}
}

/* The port's last client connects again, at this point of another client's handshake. False: that has fewer points. */
static bool contend_for_port(uint64_t seed, uint32_t point)
{
	open_site_with_one_free_port(seed);
	last_user.tuple = (struct tuple){BED_CLIENT(0), BED_VIP, 40000, BED_PORT};
	newcomer.tuple = (struct tuple){BED_CLIENT(1), BED_VIP, 40000, BED_PORT};
	forwarder_connect(&site->all[0], &last_user);
	forwarder_disconnect(&site->all[0], &last_user, true);
	points_left = point;
	at_point = return_in_time;
	forwarder_connect(&site->all[1], &newcomer);
	at_point = NULL;
	BED_CHECK(last_user.open != newcomer.open);
	forwarder_exchange(&site->all[2], last_user.open ? &last_user : &newcomer);
	forwarders_close(site);
	return !points_left;
}

/* -- random histories -------------------------------------------------------------------------- */

static uint64_t turns_seed;
static uint32_t steps, stops;
static bool is_under_way[ACTORS];

static void take_turn(void)
{
	const uint32_t actor = bed_below(&turns_seed, ACTORS);

	if (is_under_way[actor])
		return;
	is_under_way[actor] = true;
	if (actor == DAEMON) {
		forwarders_maintain(site);
	} else {
		site->all[actor].env.now_ns = site->bed->env.now_ns;
		forwarder_step(&site->all[actor]);
		steps++;
	}
	is_under_way[actor] = false;
}

/* The others may stop too. */
static void stop_by_chance(void)
{
	if (bed_below(&turns_seed, POINTS_PER_STOP))
		return;
	stops++;
	for (uint32_t turns = bed_below(&turns_seed, TURNS_PER_STOP_MAX); turns; turns--)
		take_turn();
}

static void play_history(uint64_t seed, uint16_t ports)
{
	const uint32_t wanted = bed_number("FL_STEPS", 100000);

	site = forwarders_open(seed, ports);
	turns_seed = ~seed;
	steps = stops = 0;
	at_point = stop_by_chance;
	while (steps < wanted) {
		site->bed->env.now_ns += BED_SECOND / 8;
		take_turn();
	}
	at_point = NULL;
	BED_CHECK(stops);
	forwarders_report(site);
	forwarders_close(site);
}

int main(void)
{
	const uint64_t seed = bed_seed();
	uint32_t point = 1;

	while (contend_for_port(seed, point))
		point++;
	BED_CHECK(point > 1);
	play_history(seed, FORWARDER_PORTS_MAX);
	play_history(seed, SCARCE_PORTS);
	return 0;
}
