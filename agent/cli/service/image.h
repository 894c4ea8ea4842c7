/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_IMAGE_H
#define FL_AGENT_CLI_SERVICE_IMAGE_H
#include "agent/cli/cli.h"

/* Gives a spec's image its tag and, if `ask`, its digest and platforms by the registry, so that all
 * nodes run the same. *warning is what to print once the service is there, or NULL; malloc'ed. */
void service_resolve_image(struct cli *cli, json_t *spec, bool ask, char **warning);
#endif
