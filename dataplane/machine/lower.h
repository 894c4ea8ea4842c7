/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_LOWER_H
#define FL_DATAPLANE_MACHINE_LOWER_H
/* The interfaces below a VLAN or a bond, by rtnetlink. 0 or a negative errno. */
#include <stdint.h>

struct lower_vlan {
	uint32_t ifindex; /* of the parent; 0: it is in another network namespace */
	uint32_t tag_be;  /* protocol and VLAN id, as in a frame */
};
int lower_of_vlan(uint32_t ifindex, struct lower_vlan *out);

enum { LOWER_MEMBERS_MAX = 16 };
struct lower_members {
	uint32_t count; /* at most LOWER_MEMBERS_MAX; further ones are left out */
	uint32_t ifindex[LOWER_MEMBERS_MAX];
};
/* Also for the ports of a bridge. */
int lower_of_bond(uint32_t ifindex, struct lower_members *out);
#endif
