/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_DAEMON_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_DAEMON_H
/* The periodic work of a node's daemon: it probes the other nodes, sweeps its flows, and counts them. */
#include <stdbool.h>
#include <stdint.h>

struct node;

enum { PROBES_MISSED_MAX = 3 }; /* in a row; then a node is silent */

struct probe_state {
	uint32_t vtep;
	uint32_t missed;
	bool answered; /* ever */
};

void daemon_tick(struct node *n);
/* Writes the roster from the node's view and from its probes. */
void daemon_write_roster(struct node *n);
void daemon_sweep(struct node *n);
void daemon_census(struct node *n);
#endif
