/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_TYPES_H
#define FL_LBTABLES_DIRECTOR_LB_PORT_SHARE_TYPES_H
/* What lb_port_share.h reads. */
#include <stdint.h>

struct lb_port_range {
	uint32_t first, count;
};

struct lb_port_loans {
	uint64_t reserved[8];
};
#endif
