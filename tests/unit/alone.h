/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_ALONE_H
#define FL_TESTS_UNIT_ALONE_H
/*
 * A machine of the test's own: its processes, mounts, network and names. Nothing that it or its containers do reaches the
 * real one, and nothing is left when it ends, however it does.
 *
 *	/tmp, /run, /var/tmp	empty, but for a checkout that lies there
 *	/sys/fs/cgroup		an empty folder to write to, which looks like version 1's without a controller
 *
 * Call it first in main: what returns is another process, in that machine. Ends with 77 (skipped) for all but root.
 */
void alone_enter(void);

/* Writes a file, with the folders above it. */
void alone_write(const char *path, const char *text);
/* All of a small file, in memory that the next call takes again; "" if there is none. */
const char *alone_read(const char *path);
#endif
