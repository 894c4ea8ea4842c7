/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_PROGRAMS_H
#define FL_AGENT_DAEMON_PROGRAMS_H
/* Where the programs are that the daemon runs. Paths are new; NULL: there is none. */

/* One of Fairlead's own: installed beside the daemon in libexec; in a build tree where it was built. */
char *programs_find_helper(const char *name);
/* One of the machine's, as a shell finds it, in full: who runs it later has no PATH. */
char *programs_find(const char *name);
#endif
