/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_OWNERSHIP_H
#define FL_DATAPLANE_KERNEL_LOAD_OWNERSHIP_H
/* Can this process replace or remove all that is attached, and has it done so? Each returns 0 or a negative errno. */
#include "lbtables/error.h"

/* Before a start, and before a detach. They change nothing. */
int ownership_check_start(const char *pin_dir, struct error *error);
int ownership_check_detach(const char *pin_dir, struct error *error);
/* After the programs' removal. Names a filter that stays, or else removes the driver's records about programs. */
int ownership_end(const char *pin_dir, struct error *error);
#endif
