/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_STATIC_PAGE_H
#define FL_AGENT_DAEMON_STATIC_PAGE_H
/* The live page in static mode. It has a thread and an event loop of its own, and shares no memory with the daemon's. */
#include "agent/static/mode.h"

extern const struct static_page_ops static_page_ops;
#endif
