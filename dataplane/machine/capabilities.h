/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_MACHINE_CAPABILITIES_H
#define FL_DATAPLANE_MACHINE_CAPABILITIES_H
/* The capabilities of the calling thread. docs/privileges.md says which feature needs which. */
#include <linux/capability.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

#define CAPABILITY(name)        (UINT64_C(1) << CAP_##name)
#define CAPABILITIES_TO_DETACH  (CAPABILITY(BPF) | CAPABILITY(NET_ADMIN))
#define CAPABILITIES_TO_FORWARD (CAPABILITIES_TO_DETACH | CAPABILITY(PERFMON) | CAPABILITY(NET_RAW))
/* To start a program as another user, and to end it at its timeout. */
#define CAPABILITIES_TO_CHANGE_USER (CAPABILITY(SETUID) | CAPABILITY(SETGID) | CAPABILITY(KILL))

bool capabilities_have(uint64_t needed);
/* 0, or -EPERM with a message that begins with the subject and names each missing capability. */
int capabilities_require(uint64_t needed, const char *subject, struct error *error);
#endif
