// SPDX-License-Identifier: BSD-2-Clause
/* Facts about the ways to the servers, by the trials of the daemon's watch. The doctor tries each server and port by TCP. */
#include <errno.h>
#include <unistd.h>

#include "agent/show/doctor/facts.h"
#include "agent/supervisor/ways/trial.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/clock.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/stranger.h"
#include "dataplane/outcomes.h"

enum { BATCH_WAYS = 128, BEGINS_WITHIN_MS = 5000 /* the last batch */ };

struct round {
	struct facts *facts;
	const char *pin_dir;
	struct way_node node;
	struct shooter shooter;
	json_t *standing;      /* the daemon's faults */
	json_t *holes;         /* rows for the faults, unless the node's own link is to blame */
	struct way first;      /* that has a hole */
	uint32_t same_holes;   /* as its one, on the same interface */
	bool has_other_server; /* among those */
	struct way ways[BATCH_WAYS];
	uint32_t count;
};

static bool is_standing(const struct round *round, const json_t *fault)
{
	for (size_t i = 0; i < json_array_size(round->standing); i++)
		if (json_equal(json_array_get(round->standing, i), fault))
			return true;
	return false;
}

/*
 * A nat server may route only its real clients back, so its recent handshakes count for more than a stranger's shot. The other
 * shots have the traffic's own addresses, and the clients may have been served before the fault began.
 */
static void tell_astray(const struct round *round, const struct way *way)
{
	const struct handshake_facts recent = round->facts->handshakes[way->id];
	AUTO_JSON json_t *found = json_array();
	struct lb_outcomes ever = {0};

	way_tell_astray(&round->node, way, found);
	if (!json_array_size(found))
		return;
	(void)dp_view_server_outcomes(round->node.view, way->id, &ever);
	if (!ever.completed || recent.stalled || is_standing(round, json_array_get(found, 0)))
		json_array_extend(round->facts->faults, found);
	else if (!recent.answered || way->entry.forward != LB_FORWARD_NAT)
		json_array_extend(round->facts->doubts, found);
}

/* The node then has only copies of their flows. */
static bool is_left_to_others(const struct round *round, const struct way *way)
{
	struct lb_outcomes ever;

	if (way->service->is_by_arp && !way_is_held(&round->node, way))
		return true;
	return !dp_view_server_outcomes(round->node.view, way->id, &ever) && !ever.attempts;
}

static void note_hole(struct round *round, const struct way *way)
{
	if (!way->verdict.carried)
		return;
	way_tell_mtu(way, round->holes);
	if (!round->same_holes)
		round->first = *way;
	if (way->verdict.carried != round->first.verdict.carried || way->entry.ifindex != round->first.entry.ifindex)
		return;
	round->same_holes++;
	round->has_other_server |= !ip_address_equals(way->server, round->first.server);
}

/* It takes two machines behind the hole, and none that full-size packets reach. */
static bool is_own_hole(const struct round *round)
{
	const struct facts *facts = round->facts;
	bool has_witness = round->has_other_server;

	if (!round->same_holes || round->same_holes != facts->ways.tried)
		return false;
	if (round->first.entry.ifindex != if_nametoindex(facts->uplink))
		return false;
	for (const struct peer_facts *peer = facts->peers; peer < facts->peers + facts->peer_count; peer++) {
		if (peer->answers_ping && !peer->carried_mtu)
			return false;
		has_witness |= peer->carried_mtu != 0;
	}
	return has_witness;
}

static void tell(struct round *round, struct way *way)
{
	struct facts *facts = round->facts;
	struct way now;

	if (!way_find(&round->node, way->id, &now) || !ip_address_is_set(now.as_traffic.to))
		way->as_traffic.to = (struct ip_address){0};
	if (ip_address_is_set(way->as_traffic.to)) {
		facts->handshakes[way->id].is_tried = way->verdict.is_astray || way->is_reached;
		facts->handshakes[way->id].is_reached = way->is_reached;
		tell_astray(round, way);
	} else if (is_left_to_others(round, way)) {
		facts->handshakes[way->id].is_tried = true;
		facts->ways.left_to_holder += way->service->is_by_arp;
	}
	note_hole(round, way);
	way_tell_large_pings(way, facts->risks);
	way_tell_ports(way, facts->faults);
	facts->ways.tried++;
}

static int try_batch(struct round *round)
{
	const int err = trial_judge(&round->shooter, &round->node, round->ways, round->count);

	if (err)
		return err;
	if (!way_node_refresh(&round->node, round->pin_dir))
		return -EIO;
	for (uint32_t i = 0; i < round->count; i++)
		tell(round, &round->ways[i]);
	round->count = 0;
	return 0;
}

static void note_cure(const struct round *round, const struct way *way)
{
	struct handshake_facts *handshakes = &round->facts->handshakes[way->id];

	if (way->entry.forward == LB_FORWARD_NAT && handshakes->stalled)
		handshakes->gateway = way_gateway(&round->node, way);
}

static void try_all(struct round *round)
{
	const struct server_list *list = &round->facts->servers;
	const uint64_t until_ms = dp_now_ms() + BEGINS_WITHIN_MS;
	struct way_facts *ways = &round->facts->ways;

	for (const struct server_row *row = list->rows; row < list->rows + list->count; row++) {
		struct way *way = &round->ways[round->count];

		if (!way_find(&round->node, row->id, way))
			continue;
		note_cure(round, way);
		ways->count++;
		if (ways->error || (!round->count && dp_now_ms() > until_ms))
			continue;
		if (++round->count < BATCH_WAYS)
			continue;
		ways->error = try_batch(round);
		round->count = 0;
	}
	if (round->count)
		ways->error = try_batch(round);
}

static bool is_about_a_way(const json_t *fault)
{
	return json_text(fault, "server");
}

/* The daemon's word on a way may be some seconds old, so it counts only where the doctor has not tried them all. */
static void add_standing(struct facts *facts, const json_t *standing)
{
	json_t *own = json_copy(facts->faults);

	for (size_t i = 0; i < json_array_size(standing); i++) {
		json_t *fault = json_array_get(standing, i);
		bool is_new = !is_about_a_way(fault) || facts->ways.tried < facts->ways.count;

		for (size_t n = 0; is_new && n < json_array_size(own); n++)
			is_new = !json_equal(json_array_get(own, n), fault);
		if (is_new)
			json_array_append(facts->faults, fault);
	}
	json_decref(own);
}

void facts_of_ways(struct facts *facts, const char *pin_dir, const char *run_dir)
{
	AUTO_JSON json_t *standing = faults_read(run_dir), *holes = json_array();
	AUTO_FREE struct round *round = malloc(sizeof(*round));

	facts->faults = json_array();
	facts->doubts = json_array();
	facts->risks = json_array();
	if (!round)
		return;
	*round = (struct round){
	    .facts = facts, .pin_dir = pin_dir, .shooter = {.taps = {-1, -1}, .stop = -1}, .standing = standing, .holes = holes};
	if (!way_node_open(&round->node, pin_dir, run_dir ?: DP_RUN_DIR) && facts->handshakes && !facts->no_carrier)
		try_all(round);
	if (is_own_hole(round))
		facts->ways.common_hole = round->first.verdict.carried;
	else
		json_array_extend(facts->faults, holes);
	shots_close_taps(&round->shooter);
	way_node_close(&round->node);
	add_standing(facts, standing);
}

/* -- the daemon's doubts about addresses ------------------------------------------------------- */

enum { ANSWER_US = 900 * 1000 };

/* If the kernel does not know, it asks. */
static bool is_answered(struct neighbours *neighbours, const json_t *doubt)
{
	struct neighbours_route route;
	struct ip_address address;
	uint8_t mac[6];

	if (!ip_address_parse(json_text(doubt, "address") ?: "", &address))
		return false;
	if (neighbours_route(neighbours, address, (struct ip_address){0}, &route) || route.local)
		return false;
	return !neighbours_mac(neighbours, ip_address_is_set(route.gateway) ? route.gateway : address, route.ifindex, mac);
}

static bool is_borne_out(struct neighbours *neighbours, const json_t *doubt)
{
	const char *check = json_text(doubt, "check");

	if (!strcmp(check, DOUBT_IF_UNANSWERED))
		return !is_answered(neighbours, doubt);
	if (!strcmp(check, DOUBT_IF_ANSWERED))
		return is_answered(neighbours, doubt);
	return true;
}

void facts_of_neighbours(struct facts *facts, const char *run_dir)
{
	AUTO_JSON json_t *doubts = doubts_read(run_dir);
	struct neighbours *neighbours = neighbours_open();
	struct neighbours_route route;
	json_t *doubt;
	size_t i;

	if (!neighbours)
		return;
	facts->no_default_route = neighbours_route(neighbours, stranger_address(false), (struct ip_address){0}, &route) != 0;
	json_array_foreach (doubts, i, doubt)
		(void)is_answered(neighbours, doubt);
	if (json_array_size(doubts))
		usleep(ANSWER_US);
	json_array_foreach (doubts, i, doubt) {
		if (!is_borne_out(neighbours, doubt))
			continue;
		json_object_set_new(doubt, "check", json_string("address"));
		json_array_append(facts->risks, doubt);
	}
	neighbours_close(neighbours);
}
