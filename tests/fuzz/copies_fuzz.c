// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over the copy protocol behind its authentication. A node runs the real exchange (dataplane/sync/peers.h) on real
 * tables of 32 entries. The target plays two peers that have the key, and the clients and servers. copies_step.h has the input.
 *
 * After each step the loads match the entries, and a frame that the node must refuse or skip has changed no table. Whatever the
 * node sends is authentic and valid. In the end each flow's copy decodes to that flow, and time frees all entries and servers.
 */
#include <errno.h>
#include <unistd.h>

#include "dataplane/kernel/load/demand.h"
#include "dataplane/machine/fork_close.h"
#include "dataplane/sync/fitness.h"
#include "dataplane/sync/roster.h"
#include "tests/fuzz/copies_audit.h"
#include "tests/fuzz/copies_step.h"
#include "tests/fuzz/need.h"
#include "tests/fuzz/offline.h"
#include "tests/fuzz/steps.h"

enum { PEERS = 2, ENTRIES = GROUPS * LB_CONN_WAYS, TURNS_MAX = 64, SYNC_PORT = 7946, SOURCE_BIT = 1 };

struct peer {
	uint64_t id;
	struct channel *copies, *answers; /* on which it sends those */
};

static struct {
	struct bed *bed;
	struct copies_image at_start;
	struct sync_peers all;
	struct sync_board board;
	struct peer peers[PEERS];
	enum source_place place; /* of every source */
	bool has_added_server;
	struct copy_ended *ended; /* kept, because it has megabytes */
} node;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* -- the machine: no events, no probes on a wire, no children ----------------------------------- */

bool sync_intake_work(struct sync_intake *intake, struct copies *copies)
{
	(void)intake, (void)copies;
	return false;
}

int sync_intake_timeout_ms(const struct sync_intake *intake)
{
	(void)intake;
	return -1;
}

int inject_send_by(struct inject_sockets *sockets, const struct inject_packet *packet)
{
	(void)sockets, (void)packet;
	return 0;
}

void inject_close(struct inject_sockets *sockets)
{
	(void)sockets;
}

int fork_close_add(int fd)
{
	return fd;
}

void fork_close_now(int fd)
{
	close(fd);
}

uint64_t demand_conns_used(const struct lb_director_tables *t)
{
	(void)t;
	return 0;
}

bool demand_conns_are_crowded(const struct lb_director_tables *t)
{
	(void)t;
	return false;
}

enum source_place sync_sources_place(const struct sync_sources *sources, uint32_t name)
{
	(void)sources, (void)name;
	return node.place;
}

bool sync_sources_get_replies(const struct sync_sources *sources, uint32_t name)
{
	return sync_sources_place(sources, name) == SOURCE_HERE;
}

void sync_sources_free(struct sync_sources *sources)
{
	(void)sources;
}

/* -- the peers ---------------------------------------------------------------------------------- */

static struct in_addr vtep_of_peer(const struct peer *p)
{
	return (struct in_addr){htonl(BED_NODE + 1 + (uint32_t)(p - node.peers))};
}

static void open_channel(struct peer *p, struct channel **channel, int fd)
{
	const struct channel_ends ends = {
	    .id = p->id, .own_be = vtep_of_peer(p).s_addr, .peer_be = htonl(BED_NODE), .dials = channel == &p->answers};

	channel_close(channel);
	*channel = channel_open(fd, &ends);
	NEED(*channel);
}

/* True: it has got or sent something. */
static bool serve(struct channel **channel)
{
	struct channel *c = *channel;
	const struct frame *frame;
	uint64_t before;

	if (!c)
		return false;
	before = c->sent + c->received + channel_queued(c);
	channel_flush(c);
	while ((frame = channel_receive(c)))
		copies_audit_frame(frame);
	NEED(c->error != -EBADMSG);
	if (!c->error)
		return c->sent + c->received + channel_queued(c) != before;
	channel_close(channel);
	return true;
}

static bool serve_peers(void)
{
	bool has_worked = false, may_dial = true;

	for (struct offline_call call; offline_take_call(&call);) {
		struct peer *p = &node.peers[ntohl(ip_address_to4(call.to).s_addr) - BED_NODE - 1];

		open_channel(p, &p->copies, call.fd);
	}
	for (struct peer *p = node.peers; p < node.peers + PEERS; p++) {
		if (!p->answers && may_dial) {
			open_channel(p, &p->answers, offline_dial(ip_address_of4(vtep_of_peer(p))));
			may_dial = false;
		}
		has_worked |= serve(&p->copies);
		has_worked |= serve(&p->answers);
	}
	return has_worked;
}

/* Until neither side has anything to do. */
static void settle(void)
{
	const uint64_t held = node.place == SOURCE_HERE ? SOURCE_BIT : 0;
	const struct loan_facts facts = {.sources = SOURCE_BIT, .held = held, .timeout_s = 1, .holds_any = held};

	sync_lending_set_facts(&node.all, (struct loan_facts[]){facts, facts});
	for (int turn = 0;; turn++) {
		struct pollfd fds[SYNC_FDS_MAX];
		int timeout_ms;

		NEED(turn < TURNS_MAX);
		sync_peers_accept(&node.all);
		sync_peers_work(&node.all, fds, &timeout_ms);
		if (!serve_peers() && timeout_ms)
			return;
	}
}

/* -- the steps ---------------------------------------------------------------------------------- */

static void fill(struct copy *copies, uint32_t count, const struct step *step)
{
	memset(copies, 0, count * sizeof(*copies));
	for (uint32_t i = 0; i < (step->repeats ? count : MIN(count, 1)); i++) {
		copies[i] = step->copy;
		copies[i].ports += i;
		copies[i].to_ports += i;
	}
}

static bool has_no_effect_on_flows(const struct frame *frame, const struct copy *copies)
{
	if (frame->type != FRAME_COPIES)
		return frame->type > FRAME_COMPLETE;
	for (uint32_t i = 0; i < frame->count; i++)
		if (copy_is_valid(&copies[i]))
			return false;
	return true;
}

static void send_step(struct channel *c, const struct step *step)
{
	static struct copy copies[FRAME_COPIES_MAX];
	const struct frame frame = {.type = step->type,
				    .count = step->count % (FRAME_COPIES_MAX + 1),
				    .sent_ms = offline_now_ms - step->late_ms,
				    .value = step->value};
	const uint64_t before = copies_audit_digest(&node.all.copies);

	if (!c || !c->received)
		return;
	fill(copies, frame.count, step);
	channel_send(c, frame, copies);
	channel_flush(c);
	settle();
	/* A scan that ends a peer's doubt about the proofs, or a bad statement that ends the connection, has effects of its own. */
	if (frame.type != FRAME_ACK && frame.type != FRAME_LOANS && has_no_effect_on_flows(&frame, copies))
		NEED(copies_audit_digest(&node.all.copies) == before);
}

static void pass_time(uint64_t ms)
{
	offline_now_ms += ms;
	node.bed->env.now_ns = offline_now_ms * 1000000;
	if (node.has_added_server)
		bed_sweep(node.bed);
	else /* much quicker */
		director_sweep(&node.bed->tables.director, 0, GROUPS, node.bed->env.now_ns);
}

static void restart(struct peer *p, uint64_t id)
{
	channel_close(&p->copies);
	channel_close(&p->answers);
	p->id = id;
}

static void set_server_state(uint64_t value)
{
	static const uint8_t states[] = {LB_SERVER_ACTIVE, LB_SERVER_DRAIN, LB_SERVER_FAILED, LB_SERVER_DOWN};

	node.bed->tables.director.servers[1 + (value >> 2) % (2 * SERVICES)].state = states[value % 4];
}

static void change(enum change what, uint64_t value)
{
	struct lb_director_tables *t = &node.bed->tables.director;

	switch (what) {
	case HOLDS_IMPORTS:
		node.all.holds_imports = value & 1;
		break;
	case DEFERS:
		t->director->defers = value & 0xf;
		break;
	case TOOK_OVER:
		t->director->took_over = (uint16_t)(node.bed->env.now_ns >> LB_TICK_SHIFT);
		break;
	case SOURCE_PLACE:
		node.place = value & 1 ? SOURCE_HERE : SOURCE_ELSEWHERE;
		node.all.succession.moves |= 1U << node.place;
		break;
	case SERVER_STATE:
		set_server_state(value);
		break;
	case SHORT_OF_PORTS:
		t->state->loans.families[0].short_targets = value;
		break;
	default:
		sync_peers_hand_over(&node.all);
	}
}

static void take_step(const struct step *step)
{
	struct peer *p = &node.peers[step->peer % PEERS];

	switch (step->action % ACTIONS) {
	case SEND:
		send_step(p->copies, step);
		return;
	case ANSWER:
		send_step(p->answers, step);
		return;
	case WAIT:
		pass_time(step->value % (1 << 20));
		break;
	case REQUEST:
		send_packet(node.bed, request_of(&step->copy), step->type, false);
		break;
	case REPLY:
		send_packet(node.bed, reply_of(&step->copy), step->type, step->copy.is_local);
		break;
	case RESTART:
		restart(p, step->value);
		break;
	default:
		change(step->type % CHANGES, step->value);
	}
	settle();
}

/* -- the node ----------------------------------------------------------------------------------- */

static void route(void *all, uint32_t id)
{
	(void)all;
	node.has_added_server = true;
	families_route(node.bed, id);
}

static void start_node(void)
{
	const struct in_addr vteps[PEERS] = {vtep_of_peer(&node.peers[0]), vtep_of_peer(&node.peers[1])};
	struct copy_notes *notes = calloc(1, sizeof(*notes) + ENTRIES * sizeof(*notes->at));
	struct sync_peers *all = &node.all;

	NEED(notes);
	notes->id = 1;
	node.place = SOURCE_ELSEWHERE;
	node.has_added_server = false;
	node.board = (struct sync_board){0};
	node.bed->env.now_ns = offline_now_ms * 1000000;
	memset(all, 0, sizeof(*all));
	all->copies.tables = &node.bed->tables;
	all->copies.server_added = route;
	all->copies.ended = node.ended;
	all->ends.own_be = htonl(BED_NODE);
	all->address = ip_address_of4((struct in_addr){all->ends.own_be});
	all->board = &node.board;
	all->status.port = SYNC_PORT;
	NEED(!copies_set_notes(&all->copies, notes));
	sync_roster_follow(all, &(struct dp_mesh){.sync_port = SYNC_PORT, .peers = vteps, .peer_count = PEERS});
	sync_peers_open(all);
	for (uint32_t i = 0; i < PEERS; i++)
		node.peers[i].id = 2 + i;
	settle();
}

static void stop_node(void)
{
	struct dp_successor successors[DP_SYNC_NODES_MAX - 1];

	sync_fitness_judge(&node.all, successors);
	copies_audit_round_trip(&node.all.copies);
	node.ended = node.all.copies.ended;
	node.all.copies.ended = NULL;
	sync_peers_close(&node.all);
	free(node.all.copies.notes);
	for (uint32_t i = 0; i < PEERS; i++)
		restart(&node.peers[i], 0);
	pass_time(2 * 86400 * 1000);
	NEED(!bed_audit(node.bed));
	for (uint32_t id = 1 + 2 * SERVICES; id < node.bed->tables.director.server_count; id++)
		NEED(node.bed->tables.director.servers[id].state == LB_SERVER_FREE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (!node.bed) {
		node.bed = open_bed(1);
		node.bed->tables.director.server_count = 2 * SERVICES + 4; /* so that the peers' own servers soon find no room */
		node.bed->tables.director.pool_count = 2 * SERVICES;
		copies_image_take(&node.at_start, &node.bed->tables.director);
	}
	start_node();
	for (size_t i = 0; i < steps_in(size); i++) {
		struct step step;

		memcpy(&step, data + i * sizeof(step), sizeof(step));
		take_step(&step);
		bed_audit(node.bed);
	}
	stop_node();
	copies_image_restore(&node.at_start);
	memset(node.bed->env.fragments, 0, sizeof(node.bed->env.fragments));
	offline_reset();
	return 0;
}
