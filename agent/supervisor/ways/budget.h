/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_BUDGET_H
#define FL_AGENT_SUPERVISOR_WAYS_BUDGET_H
/*
 * Decides what the watch may send to a server, and when. Servers limit pings and new connections for each source, and what the
 * probes use up is missing for the checks and the clients. Pure.
 *
 *   a way whose pings are     gets                                       and by TCP
 *   answered                  one, less often than its check             nothing
 *   lost for the first time   a few more, with controls                  a trial, if the controls were answered
 *   still lost                one, after half of the time since then     one segment in 5 minutes. With a fault, as its pings
 *   left to its check         none                                       one segment in 5 minutes
 *
 * Each server also has an allowance, which all its services share.
 */
#include "agent/supervisor/ways/trial.h"

/* Of something that is repeated ever more rarely. 0: never. */
struct backoff {
	uint64_t since_ms, last_ms;
};

/* A way's. All zeros at first. */
struct budget {
	uint64_t pinged_ms, renewed_ms;
	struct backoff lost_pings, reviews, complaints;
	bool is_mute;        /* it answers no ping */
	uint8_t unpinged;    /* the questions that pings have failed */
	uint8_t suspected;   /* those that await a trial by SYNs */
	uint8_t knocked;     /* so many of the ports have had their first knock */
	uint8_t failed_port; /* 1 + the index of one that has failed a client or a first knock; 0: none has */
	uint8_t bad_port;    /* the index of the verdict's */
};

/* A server's. All zeros at first. */
struct allowance {
	uint64_t next_ping_ms[2]; /* by is_standby */
	uint64_t busy_until_ms;   /* each turn of TCP adds to it */
};

struct turn {
	struct way *way;
	struct budget *budget;
	struct allowance *allowance;
	bool is_standby; /* another node takes the service's clients */
	uint64_t now_ms;
};

/* A turn has these three steps, in this order. Each plan is booked, and is empty if nothing is due. */
struct inquiry budget_plan_pings(const struct turn *turn);
/* Leaves in the inquiry what counts for the verdict. */
void budget_take_pings(const struct turn *turn, struct inquiry *inquiry);

struct inquiry budget_plan_segments(const struct turn *turn);
void budget_take_segments(const struct turn *turn, struct inquiry *inquiry);

struct knock budget_plan_knock(const struct turn *turn);
/* Sets the verdict's ports. */
void budget_take_knock(const struct turn *turn, const struct knock *knock);
#endif
