/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_HISTORY_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_HISTORY_H
/* The seeded history of a cluster: changes of tasks, nodes and leaders, and nodes that lag. */

struct cluster;

/* Starts the first nodes and tasks. */
void history_begin(struct cluster *c);
/* Makes one change and publishes a view. */
void history_change(struct cluster *c);
/* Lets some nodes apply a newer view, and all but a frozen one stay within LAG_MAX changes. */
void history_spread(struct cluster *c);
/* Unlists the backends of dead nodes, and lets all nodes apply the newest view. */
void history_agree(struct cluster *c);
#endif
