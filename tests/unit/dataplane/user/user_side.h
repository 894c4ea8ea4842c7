/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_USER_USER_SIDE_H
#define FL_TESTS_UNIT_DATAPLANE_USER_USER_SIDE_H
/* fairlead_burst over tables that a test has made. Every destination lies behind packet_mac_router. Failures abort. */
#include "dataplane/library/fairlead.h"
#include "lbtables/lb_tables.h"
#include "tests/unit/lbtables/packets.h"

void user_side_open(void);
void user_side_close(void);
/* Forgets fragments and redirects. */
void user_side_forget(void);
/* Rewrites *p. The frame gets FAIRLEAD_HEADROOM, and no room behind it. ticks: as lb_env_ticks, on a node without servers. */
struct fairlead_frame user_side_run(const struct lb_tables *tables, uint32_t ticks, struct packet *p);
#endif
