// SPDX-License-Identifier: BSD-2-Clause
#define LB_ENV_HAS_IPV6 1
#include "dataplane/user/target.h"
/* after the target */
#include "dataplane/burst/entry6.h"
