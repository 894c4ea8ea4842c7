/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ENGINE_CLUSTER_NETWORK_CHECK_H
#define FL_CONTROL_ENGINE_CLUSTER_NETWORK_CHECK_H
/*
 * What is asked of a network, before it is stored: whatever would silently do nothing is refused,
 * with the reason and what to do instead. Options that are nobody's are the user's own business;
 * names in com.docker.network are Docker's. Pure.
 */
#include <stdbool.h>

#include "control/proto/api.pb-c.h"
#include "lbtables/error.h"

/* -EINVAL; -EOPNOTSUPP: Docker does that, and this does not; -EPERM. */
int network_check(const Fl__NetworkCreateRequest *wanted, struct error *error);

/* What a service asks of a network that it is on (driver-opt). */
int network_check_attachment(const Fl__NetworkAttachmentConfig *wanted, struct error *error);

/* Whether it has --opt encrypted. Earlier releases did nothing about that, so only Network.encrypted says that it is. */
bool network_asks_for_encryption(const Fl__NetworkSpec *spec);
#endif
