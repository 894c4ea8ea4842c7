/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SERVICE_KINDS_H
#define FL_AGENT_CLI_SERVICE_KINDS_H
/*
 * What flags of services say, in the API's objects: a port is {"Protocol", "TargetPort", ...}, a
 * mount {"Type", "Source", "Target", ...}, a secret {"File", "SecretName"} without its ID yet.
 */
#include "agent/command/flags.h"

extern const struct flag_kind flag_port, flag_mount, flag_secret, flag_config, flag_network,
    flag_ulimit, flag_preference, flag_resource, flag_capability, flag_credential;
#endif
