/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_DOCTOR_DOCTOR_H
#define FL_AGENT_SHOW_DOCTOR_DOCTOR_H
/* `fairlead doctor`. It needs neither a daemon nor a data plane. */
#include <stdbool.h>

/* The exit code: 1 for a fault. pin_dir may be NULL. */
int doctor_main(const char *pin_dir, const char *run_dir, bool json);
#endif
