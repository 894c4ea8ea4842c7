/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_ANNOUNCE_PINNED_H
#define FL_DATAPLANE_ANNOUNCE_PINNED_H
/* The pinned table of announced addresses. It exists only while a service announces one. */
#include <limits.h>

#include "lbtables/lb_announce.h"

/* pin_dir NULL: DP_PIN_DIR. */
void pinned_announce_path(const char *pin_dir, char path[PATH_MAX]);
/* NULL and errno; ENOENT: there is none. */
struct lb_announce *pinned_announce_map(const char *pin_dir);
void pinned_announce_unmap(struct lb_announce *table); /* NULL is fine */
/* The clock of its times. */
uint64_t pinned_announce_now_ms(void);
#endif
