/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_OUTGOING_KEY_H
#define FL_BPF_OUTGOING_KEY_H
/* The key of the pinned map fl_outgoing: a connection as its replies arrive. The value is the daemon's. */
#include <stdint.h>

enum { FL_OUTGOING_MAX = 1 << 16 };

struct fl_outgoing_key {
	uint32_t peer_be, addr_be;
	uint16_t peer_port_be, port_be;
	uint32_t proto;
};
_Static_assert(sizeof(struct fl_outgoing_key) == 16, "no padding: keys are compared as bytes");
#endif
