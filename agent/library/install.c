// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/agent.h"

/* So a program gets health checks and names by linking with this library alone. */
__attribute__((constructor)) static void install(void)
{
	agent_install();
}
