/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_APPLY_SYSCTLS_H
#define FL_DATAPLANE_KERNEL_APPLY_SYSCTLS_H
/*
 * The kernel's settings that the data plane needs. The driver switches them on, switches them on again after another program has
 * changed them, and restores them at a detach. It records each change as a symbolic link among the pins.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

struct dataplane;

struct sysctls {
	bool has_ipv6;
	uint64_t next_repair_ms;
};

int sysctls_set(struct dataplane *dp, struct error *error);
void sysctls_set6(struct dataplane *dp);
/* Call it at least once a second. */
void sysctls_repair(struct dataplane *dp);
void sysctls_restore(const char *pin_dir);
/* name: below /proc/sys/net. -1: it cannot be read. */
long sysctls_read(const char *name);
#endif
