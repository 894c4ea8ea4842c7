/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_SWEEP_REQUEST_H
#define FL_BPF_SWEEP_REQUEST_H
/* The frame that the driver hands to fl_sweep. */
#include "lbtables/lb_types.h"

enum { FL_SWEEP_BUCKETS = 128 }; /* in one run */

struct fl_sweep_request {
	uint8_t ethernet[16];        /* the kernel wants a header */
	struct lb_spill_key spilled; /* flow 0: none, sweep buckets instead */
	uint32_t first_bucket, reserved;
};
#endif
