/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_SAVING_H
#define FL_AGENT_STATIC_SAVING_H
/* What static mode keeps across a boot: the file in force, the overrides, and the servers of names. */
#include "agent/static/daemon.h"
#include "control/base/retry.h"

/* Starts as zeros. */
struct saving {
	struct error error; /* of the last save; code 0: all is on disk */
	struct retry retry;
};

/* Before the first reload. These functions wait for the disk, and log their errors. */
void saving_restore(const struct static_options *options);
/* After a change has taken force. */
void saving_save(struct saving *saving, const struct static_options *options);
/* The same after a reload: editors and `cp` do not sync the files that it has read. */
void saving_save_reload(struct saving *saving, const struct static_options *options);
/* Repeats a save that has failed, if that is due. */
void saving_retry(struct saving *saving, const struct static_options *options);
#endif
