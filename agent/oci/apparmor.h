/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_OCI_APPARMOR_H
#define FL_AGENT_OCI_APPARMOR_H
/*
 * What containers may do where the kernel has AppArmor: moby's docker-default. It also holds where
 * a system call filter cannot look, at arguments in memory and at paths. It needs apparmor_parser
 * (Debian's package apparmor); without it, and on other kernels, containers run without.
 */
#include <stdbool.h>

/* In the kernel. dockerd, which may run beside us, has a docker-default of its own version. */
#define APPARMOR_PROFILE "fairlead-default"
/* For who asks in docker's words. */
#define APPARMOR_SHOWN "docker-default"

struct apparmor;

/* Loads the profile beside its caller, in place of an older release's. NULL: the kernel has no
 * AppArmor, or there is no memory. */
struct apparmor *apparmor_new(void);
void apparmor_free(struct apparmor *apparmor);

/*
 * Whether a container can have the profile. Loads it again if somebody took it away, as
 * aa-remove-unknown does: nothing more could be run in the containers that have it, neither
 * commands nor health checks. Blocks for that; any thread. NULL: false.
 */
bool apparmor_ready(struct apparmor *apparmor);

/* Whether the kernel has the profile now. */
bool apparmor_is_loaded(void);
/* Takes the profile out of the kernel, if it is there. 0 or a negative errno. */
int apparmor_unload(void);
/* The kernel would take a profile, and nothing is installed that gives it one. */
bool apparmor_lacks_parser(void);

/* The profile. folder: /etc/apparmor.d, whose parts are included if they are there. The caller
 * frees it; NULL: out of memory. */
char *apparmor_text(const char *folder);
#endif
