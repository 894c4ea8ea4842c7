/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_CONTAINER_STATUS_H
#define FL_AGENT_ENGINE_CONTAINER_STATUS_H
/* A container's state in the words of `docker ps`: "Up 10 seconds (healthy)". Pure. */
#include "agent/container/runtime.h"

enum { CONTAINER_STATUS_SIZE = 96 };

/* "running", "exited" ...: those of the Engine API, which are fewer than the runtime's. */
const char *container_status_word(const struct container_view *view);
void container_status(const struct container_view *view, int64_t now_ns,
		      char text[CONTAINER_STATUS_SIZE]);
/* As docker's units.HumanDuration: "About a minute", "3 days". */
void container_status_duration(int64_t duration_ns, char text[32]);
#endif
