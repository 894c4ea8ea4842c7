/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_STOP_DELAY_H
#define FL_CONTROL_STORE_STOP_DELAY_H
/*
 * A service's label for the time between a task's leaving tasks.NAME and its stop signal. The leader
 * sends it in the mesh, so it holds for running tasks too (agent/worker/drain.c). Pure.
 */
#include "control/proto/specs.pb-c.h"
#include "lbtables/error.h"

#define STOP_DELAY_LABEL "fairlead.stop-delay"

enum { STOP_DELAY_MS_MAX = 5 * 60 * 1000 };

/* -EINVAL: the label has a bad value or is on the containers. */
int stop_delay_check(const Fl__ServiceSpec *spec, struct error *error);
/* Milliseconds; -1 without a valid label. spec may be NULL. */
int32_t stop_delay_of(const Fl__ServiceSpec *spec);
#endif
