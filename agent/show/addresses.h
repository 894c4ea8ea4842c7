/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_ADDRESSES_H
#define FL_AGENT_SHOW_ADDRESSES_H
#include "agent/show/show.h"

/* `fairlead addresses`. Returns an exit code. */
int show_addresses(const struct show *s);
#endif
