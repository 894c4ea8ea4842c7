/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_IDLE_KEYS_H
#define FL_DATAPLANE_LIBRARY_IDLE_KEYS_H
/* Keys that have no effect in a service. Earlier releases took such files, so these get a warning where rules.h would refuse.
 * Pure. */
#include "dataplane/library/mesh.h"

struct idle_key {
	const char *key;
	bool (*is_idle_in)(const struct static_service *service);
	const char *why; /* follows "because", and ends with the cure */
};

extern const struct idle_key idle_keys[]; /* the last has no key */
#endif
