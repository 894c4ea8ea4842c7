/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_IPVSADM_H
#define FL_AGENT_IMPORT_IPVSADM_H
/* Reads what `ipvsadm -S` prints and `ipvsadm -R` takes, or a list of ipvsadm commands. */
#include "agent/import/rules.h"
#include "agent/import/text.h"

void ipvsadm_read(struct text *text, struct rules *rules);
#endif
