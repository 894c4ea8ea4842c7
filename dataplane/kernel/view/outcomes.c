// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/view/outcomes.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/times.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"

enum {
	LAG_NS = 50 * 1000 * 1000, /* behind the data plane's coarse clocks, and packets that are on their way */
	READINGS_MAX = 4,
	JIFFIES_PER_TICK = 256,
};

/* times() is the kernel's jiffies in another unit, and the coarse clock's resolution is a jiffy. */
static uint32_t task_epoch(const struct lb_config *config)
{
	const uint64_t since_ns = (uint64_t)times(NULL) * (1000000000 / (uint64_t)sysconf(_SC_CLK_TCK));
	struct timespec jiffy;

	clock_getres(CLOCK_MONOTONIC_COARSE, &jiffy);
	return lb_task_epoch(config->ticks_new, (uint32_t)((since_ns - LAG_NS) / (uint64_t)jiffy.tv_nsec / JIFFIES_PER_TICK));
}

static uint32_t server_epoch(void)
{
	return (uint32_t)((dp_clock_ns(CLOCK_MONOTONIC) - LAG_NS) >> LB_TICK_SHIFT);
}

struct source {
	int fd, cpus;
	const struct dpdk_state *dpdk; /* may be NULL */
	uint32_t id, epoch;
	const struct earlier *earlier;
};

static int read_once(const struct source *from, struct lb_outcome_counters *by_cpu, struct lb_outcomes *sum)
{
	if (bpf_map_lookup_elem(from->fd, &from->id, by_cpu))
		return -errno;
	*sum = (struct lb_outcomes){0};
	for (int i = 0; i < from->cpus; i++)
		lb_outcomes_add(sum, &by_cpu[i], from->epoch);
	for (uint32_t m = 0; m < from->earlier->count; m++)
		if (!bpf_map_lookup_elem(from->earlier->fd[m], &from->id, by_cpu))
			for (int i = 0; i < from->cpus; i++)
				lb_outcomes_add(sum, &by_cpu[i], from->epoch);
	for (uint32_t i = 0; from->dpdk && dpdk_state_outcomes(from->dpdk, i); i++)
		lb_outcomes_add(sum, &dpdk_state_outcomes(from->dpdk, i)[from->id], from->epoch);
	lb_outcomes_end(sum);
	return 0;
}

/* A CPU moves an old epoch's balance by two stores, so a reading counts only if the next one confirms it. */
static int read_sum(const struct source *from, struct lb_outcomes *out)
{
	struct lb_outcome_counters *by_cpu = from->fd < 0 ? NULL : calloc((size_t)from->cpus, sizeof(*by_cpu));
	struct lb_outcomes sum = {0};
	int err = from->fd < 0 ? -ENOENT : by_cpu ? read_once(from, by_cpu, &sum) : -ENOMEM;

	for (int i = 1; !err && i < READINGS_MAX; i++) {
		const uint64_t before = sum.unanswered;

		err = read_once(from, by_cpu, &sum);
		if (sum.unanswered == before)
			break;
	}
	free(by_cpu);
	if (!err)
		*out = sum;
	return err;
}

int outcomes_of_task(const struct xdp_maps *maps, uint32_t id, struct lb_outcomes *out)
{
	return read_sum(&(struct source){maps->fd[XDP_MAP_TASK_OUTCOMES], maps->cpus, NULL, id, task_epoch(maps->tables.config),
					 &maps->earlier[XDP_MAP_TASK_OUTCOMES]},
			out);
}

int outcomes_of_server(const struct xdp_maps *maps, const struct dpdk_state *dpdk, uint32_t id, struct lb_outcomes *out)
{
	return read_sum(&(struct source){maps->fd[XDP_MAP_SERVER_OUTCOMES], maps->cpus, dpdk, id, server_epoch(),
					 &maps->earlier[XDP_MAP_SERVER_OUTCOMES]},
			out);
}

void outcomes_clear_task(const struct xdp_maps *maps, uint32_t id)
{
	xdp_maps_store(maps, XDP_MAP_TASK_STATS, id, &(struct lb_task_counters){0}, sizeof(struct lb_task_counters));
	xdp_maps_store(maps, XDP_MAP_TASK_OUTCOMES, id, &(struct lb_outcome_counters){0}, sizeof(struct lb_outcome_counters));
}

void outcomes_clear_server(const struct xdp_maps *maps, uint32_t id)
{
	xdp_maps_store(maps, XDP_MAP_SERVER_STATS, id, &(struct lb_task_counters){0}, sizeof(struct lb_task_counters));
	xdp_maps_store(maps, XDP_MAP_SERVER_OUTCOMES, id, &(struct lb_outcome_counters){0}, sizeof(struct lb_outcome_counters));
}
