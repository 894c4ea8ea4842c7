/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_RAMP_H
#define FL_LBTABLES_RULES_RAMP_H
/*
 * Slow start: which step of its ramp each backend has reached. A pass names the services and their backends that take connections,
 * and is compared with the one before. A service's first pass starts no ramp, and so neither does a restart. Pure; it begins as
 * zeros.
 */
#include "lbtables/rules/balancing.h"

enum { RAMP_STEPS = 20 };

struct ramp_list {
	struct ramp {
		uint64_t key, since_ms; /* 0: it is warm */
	} *at;
	size_t count;
};

struct ramps {
	struct ramp_list last, next;
	uint64_t now_ms, service, duration_ms;
	uint64_t due_ms; /* when a backend takes its next step; 0: all are warm */
	bool knows_service;
};

void ramps_begin(struct ramps *ramps, uint64_t now_ms);
void ramps_enter(struct ramps *ramps, uint64_t service, uint32_t slow_start_s);
/* 1 to RAMP_STEPS, for a backend of the service that was entered last. */
uint32_t ramps_step(struct ramps *ramps, uint64_t backend);
void ramps_end(struct ramps *ramps);
void ramps_free(struct ramps *ramps);

/*
 * These replace a service's scheduler and weights while a backend is cold. A lower weight would not do with lc and its kin, where
 * a backend without connections always wins. heaviest: of all that take connections.
 */
uint8_t ramp_scheduler(uint8_t scheduler);
uint16_t ramp_weight(uint32_t weight, uint32_t step, uint32_t heaviest, uint8_t scheduler);
#endif
