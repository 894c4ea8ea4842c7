/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_IPSEC_H
#define FL_DATAPLANE_IPSEC_H
/* What the host's IPsec policies mean for a running data plane, daemon or not. pin_dir NULL: DP_PIN_DIR. */
#include <stdbool.h>
#include <stddef.h>

#include "lbtables/packet/lb_policy.h"

enum { DP_IPSEC_TEXT_MAX = 512 };

/* False: no policy touches the mesh, and no peer is refused. */
bool dp_ipsec_read(const char *pin_dir, struct lb_ipsec *out);
struct dp_view;
bool dp_view_ipsec(const struct dp_view *view, struct lb_ipsec *out); /* the same */
/* Is the node cut off from a peer? Refused clients alone do not count. */
bool dp_ipsec_refuses_peers(const struct lb_ipsec *ipsec);
/* One line on the effects, with the cure for each refusal. "": there are none. */
void dp_ipsec_describe(const struct lb_ipsec *ipsec, char text[DP_IPSEC_TEXT_MAX]);

enum dp_ipsec_way { DP_IPSEC_DIRECT, DP_IPSEC_KERNEL, DP_IPSEC_REFUSED };
/* How tunnel packets travel between this node and a peer. */
enum dp_ipsec_way dp_ipsec_way(const char *pin_dir, const struct lb_config *config, uint32_t peer_be);
#endif
