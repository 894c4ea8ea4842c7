// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/user/target.h"
/* after the target */
#include "dataplane/burst/direct.h"
