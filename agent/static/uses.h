/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_USES_H
#define FL_AGENT_STATIC_USES_H
/* Counts what `drain --wait` waits for. words: a verb, maybe the service, and the server. */
#include "dataplane/library/fairlead.h"
#include "lbtables/error.h"

struct uses {
	uint64_t listed;
	uint64_t departed; /* of a server that has left its name or the file */
};

/* 0 or a negative errno. */
int uses_count(struct fairlead *lb, const char *const *words, size_t count, struct uses *uses, struct error *error);
#endif
