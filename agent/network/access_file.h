/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_ACCESS_FILE_H
#define FL_AGENT_NETWORK_ACCESS_FILE_H
/* The node's rules on who may reach published ports, as a file (lbtables/rules/access.h). */
#include "lbtables/rules/access.h"

#define ACCESS_FILE "/etc/fairlead/access.rules"

/* path NULL: ACCESS_FILE, which need not be there: no rules. On an error *out is untouched, and
 * error names line and word. */
int access_file_read(const char *path, struct access_rules *out, struct error *error);
#endif
