/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_DIRECTOR_ROLES_H
#define FL_LBTABLES_DIRECTOR_ROLES_H
/* Which of a service's servers take new flows, which stand by, and which have lost their role. */
#include "lbtables/director/director.h"

/* The heaviest active server of the lowest tier, or NULL. Of equal ones, the first. */
const struct director_server *roles_find_best(const struct director_server *const *servers, uint32_t count);
/* The server's enum lb_server_state beside that one. */
uint8_t roles_state(const struct director_service *service, const struct director_server *s, const struct director_server *best);
bool roles_is_in_ring(const struct director_service *service, const struct director_server *s, const struct director_server *best);
#endif
