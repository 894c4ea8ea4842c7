/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_DEPARTED_H
#define FL_AGENT_STATIC_DEPARTED_H
#include "dataplane/library/fairlead.h"

/* The open connections of a server that has left its name or the file. words: a verb, maybe the service, and the server. */
uint64_t departed_connections(const struct fairlead *lb, const char *const *words, size_t count);
#endif
