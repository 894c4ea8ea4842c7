/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_RUN_FILE_H
#define FL_DATAPLANE_LIBRARY_RUN_FILE_H
/* The writer's files in its run directory. They outlive a restart, but no reboot. Only root reads them. */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "lbtables/error.h"

/* NULL: errno says why. */
FILE *run_file_open(const char *dir, const char *name);
/* Replaces the file atomically with the output of `print`. Makes the directory if it is missing. */
int run_file_write(const char *dir, const char *name, void (*print)(FILE *file, const void *context), const void *context,
		   struct error *error);
/* It need not exist. */
int run_file_remove(const char *dir, const char *name, struct error *error);
/* The flow hash's key for a mesh without one: read from DIR/key, or drawn and stored there. */
int run_file_key(const char *dir, uint8_t key[16], struct error *error);
/*
 * Keeps other daemons off the data plane until this process ends. A cluster's daemon is not `alone`: its state folder
 * already excludes its like. -EBUSY names the daemon that runs.
 */
int run_file_lock(const char *dir, bool alone, struct error *error);
/* The same for a handle of the library. Returns a descriptor for run_file_release, which also takes a negative one. */
int run_file_claim(const char *dir, struct error *error);
void run_file_release(int fd);
#endif
