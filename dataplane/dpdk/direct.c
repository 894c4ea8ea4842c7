// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/target.h"
/* after the target */
#include "dataplane/burst/direct.h"
