// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/target.h"
/* after the target */
#include "dataplane/burst/entry.h"

void forward_burst(struct forwarder *f, struct rte_mbuf **in, uint16_t count, struct forwarded *done)
{
	const struct lb_config *config = lb_env_config(&f->env);

	done->out_count = done->kernel_count = 0;
	if (unlikely(config && config->flags & LB_CONFIG_NEEDS_KERNEL)) {
		while (done->kernel_count < count)
			done->kernel[done->kernel_count++] = *in++;
		return;
	}
	burst_run(f, in, count, done);
}
