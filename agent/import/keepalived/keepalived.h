/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_KEEPALIVED_KEEPALIVED_H
#define FL_AGENT_IMPORT_KEEPALIVED_KEEPALIVED_H
/* Reads the virtual servers of a keepalived.conf, as keepalived 2.2 does. */
#include "agent/import/import.h"
#include "agent/import/rules.h"
#include "agent/import/text.h"

void keepalived_read(struct text *text, const struct import_input *input, struct rules *rules);
#endif
