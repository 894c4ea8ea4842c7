/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_LEASES_H
#define FL_LBTABLES_DIRECTOR_LEASES_H
/* For the sweep and the merge. */
#include "lbtables/director/entries.h"

/* Sets lb_director_state.port_window. */
void leases_follow_crowding(struct lb_director_tables *t, uint64_t now_ns);
void leases_merge(struct lb_director_tables *to, const struct lb_director_tables *from);
/* Makes a lease of an earlier release's record of a close. That stays until it expires, because its programs may still run. */
void leases_adopt_record(struct lb_env *env, uint32_t index, uint32_t now);
#endif
