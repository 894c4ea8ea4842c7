// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* The maps of tc.bpf.c, without its programs. A map keeps its object's BTF in the kernel, with all source lines. */
#define LB_ENV_SKB 1

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

#include "bpf/constants.h"
#include "bpf/maps.h"

char LICENSE[] SEC("license") = "Dual BSD/GPL";
