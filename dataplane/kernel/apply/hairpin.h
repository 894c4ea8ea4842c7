/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_HAIRPIN_H
#define FL_DATAPLANE_KERNEL_APPLY_HAIRPIN_H
/*
 * What UDP to the node's own published ports needs of the machine (lbtables/frontend/lb_hairpin.h): a tc filter on the loopback
 * interface, and a route that leads the stand-in addresses there.
 */
#include <stdbool.h>

#include "lbtables/error.h"

enum hairpin_state { HAIRPIN_UNKNOWN, HAIRPIN_OFF, HAIRPIN_ON };

/* wanted: a port or an open connection needs it. program: fl_loopback. Returns 0 or a negative errno. */
int hairpin_follow(enum hairpin_state *state, bool wanted, int program, struct error *error);
/* Has somebody removed the filter? hairpin_follow puts it back. */
bool hairpin_is_lost(enum hairpin_state state);
/* After a flush, or when the loopback interface has been down. */
void hairpin_restore_route(enum hairpin_state state);
void hairpin_remove(void);
#endif
