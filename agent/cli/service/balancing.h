/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_BALANCING_H
#define FL_AGENT_CLI_SERVICE_BALANCING_H
#include "agent/command/flags.h"

/* --lb-NAME VALUE sets the label fairlead.lb.NAME, and an empty value removes it. Filled from the table of
 * lbtables/rules/balancing.h before main, and constant from then on. */
extern struct flag service_balancing_flags[];
#endif
