/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_KEPT_FILE_H
#define FL_CONTROL_BASE_KEPT_FILE_H
/*
 * A file of the run directory that outlives a boot, by a copy of the same name in the state directory. The daemon works with
 * the first alone, so a full or read-only disk holds up no change.
 *
 * Both functions return 0 or a negative errno. They do nothing if state_dir is NULL, or if there is no file to copy.
 */

/* Makes the copy, unless it is up to date. Waits for the disk; on any one thread. */
int kept_file_save(const char *run_dir, const char *state_dir, const char *name);
/* Takes the copy, if the run directory lacks the file. */
int kept_file_restore(const char *run_dir, const char *state_dir, const char *name);
#endif
