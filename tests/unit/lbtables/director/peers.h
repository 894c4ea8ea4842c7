/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_PEERS_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_PEERS_H
/* Beds that copy their flows to each other over simulated connections. Each has its own secret and clock. */
#include "lbtables/copies/copies.h"
#include "tests/unit/lbtables/director/families.h"

enum { PEERS_MAX = 4, PEERS_STEP_MS = 50, PEERS_SCAN_MS = 1200, PEERS_DELAY_MS = 700 };

struct message {
	enum { MESSAGE_COPY, MESSAGE_SCANNED, MESSAGE_COMPLETE } kind;
	uint64_t sent_ms;
	struct copy copy;
};

struct link {
	bool is_up, is_complete;
	uint64_t up_ms, stalls_until_ms;
	uint32_t next_entry;
	struct message *queue;
	size_t first, count, room;
};

struct peer {
	struct bed *bed; /* NULL: it is off */
	struct peers *all;
	struct copies copies;
	struct event_reader events; /* without a ring: only scans find the flows */
	struct link to[PEERS_MAX];
	uint64_t scan_ms, sent, dropped;
};

struct peers {
	struct peer at[PEERS_MAX];
	uint64_t seed, now_ms;
	/* For a model; may be NULL. A scan of that time has arrived, or the whole table as it has been since then. */
	void (*arrived)(uint32_t from, uint32_t to, bool is_table, uint64_t at_ms);
};

void peers_boot(struct peers *all, uint32_t node, uint32_t groups);
/* From now on its copies follow its events too. */
void peers_follow_events(struct peers *all, uint32_t node);
void peers_power_off(struct peers *all, uint32_t node);
/* It keeps its tables and notes, and loses its connections. */
void peers_restart_daemon(struct peers *all, uint32_t node);
/* Its daemon finds that the source has left, or has come. */
void peers_lose_source(struct peers *all, uint32_t node);
void peers_get_source(struct peers *all, uint32_t node);
void peers_grow(struct peers *all, uint32_t node);
/* One direction. Whatever was on its way is lost. */
void peers_link(struct peers *all, uint32_t from, uint32_t to, bool up);
void peers_link_all(struct peers *all, bool up);
/* Scans, sweeps and delivers. Copies take up to PEERS_DELAY_MS, and some come twice. */
void peers_pass(struct peers *all, uint32_t ms);

struct passage {
	int action;
	uint8_t reason, forward;
	struct in6_addr server;
	struct ends ends; /* as it leaves, or as it came if it is not translated */
};
struct passage peers_send(struct peers *all, uint32_t node, struct ends ends, uint8_t flags);
uint32_t peers_active(const struct peers *all, uint32_t node);
#endif
