/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ANNOUNCE_REVISION_H
#define FL_LBTABLES_ANNOUNCE_REVISION_H
#include <stdbool.h>
#include <stdint.h>

/* A cluster's configuration as one node has it in force. All zeros in static mode, whose files have no order. */
struct standing_revision {
	uint64_t index;  /* of the Raft log */
	uint32_t digest; /* of the services with servers */
};

static inline bool standing_is_later(struct standing_revision revision, struct standing_revision than)
{
	return than.index && revision.index > than.index && revision.digest != than.digest;
}
#endif
