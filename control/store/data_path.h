/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_DATA_PATH_H
#define FL_CONTROL_STORE_DATA_PATH_H
/* The nodes' data path addresses: all of one family, and in IPv6 each with an alias of its own (lb_tunnel6.h). */
#include "control/store/encryption.h"

/* description may be NULL. */
bool data_path_is_ipv6(const Fl__NodeDescription *description);
/* Whether a node may join (id NULL) or return. Nodes that are down count, because they may return. -EINVAL. */
int data_path_admit_node(const struct store_view *view, const char *id, const Fl__NodeDescription *description,
			 struct error *error);
#endif
