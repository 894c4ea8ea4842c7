// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/dataplane/user/user_side.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "dataplane/user/worker.h"

static struct dataplane *dp;
static struct fairlead_worker *worker;

static void must(bool condition)
{
	if (!condition)
		abort();
}

void user_side_open(void)
{
	struct user_options options = {.mtu = 1500};

	memcpy(options.mac, packet_mac_node, sizeof(options.mac));
	must(!user_open(&options, &dp, NULL));
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		const struct route_key all = ipv6 ? (struct route_key){.ipv6 = true}
						  : (struct route_key){route_key_of4(0).address, ROUTE_MAPPED_BITS, false};

		must(!user_set_route(dp, &all, USER_ROUTE_BY_MAC, packet_mac_router));
	}
	worker = user_worker_open(dp);
	must(worker);
}

void user_side_close(void)
{
	fairlead_worker_close(worker);
	dataplane_user.close(dp);
}

void user_side_forget(void)
{
	struct user *u = user_of(dp);

	fragments_close(u->fragments);
	u->fragments = worker->forwarder.env.fragments = fragments_open(LB_FRAGMENTS_DEFAULT);
	must(u->fragments && !madvise(u->redirects, LB_REDIRECT_BUCKETS * sizeof(*u->redirects), MADV_DONTNEED));
}

struct fairlead_frame user_side_run(const struct lb_tables *tables, uint32_t ticks, struct packet *p)
{
	const struct user_snapshot snapshot = {.tables = *tables, .directs = tables->director.director},
				   *own = user_of(dp)->snapshot;
	uint8_t *buffer = malloc(FAIRLEAD_HEADROOM + p->length);
	struct fairlead_frame frame = {.data = buffer + FAIRLEAD_HEADROOM, .length = p->length, .headroom = FAIRLEAD_HEADROOM};

	must(buffer);
	memcpy(frame.data, packet_at(p, 0), p->length);
	worker->forwarder.env.now_ns = (uint64_t)ticks << LB_TICK_SHIFT;
	if (worker->search.budget.total)
		worker->search.budget = (struct lb_budget){0};
	user_of(dp)->snapshot = &snapshot;
	fairlead_burst(worker, &frame, 1);
	user_of(dp)->snapshot = own;
	must(frame.data == buffer + frame.headroom && frame.headroom + frame.length <= FAIRLEAD_HEADROOM + p->length);
	p->head = PACKET_HEAD;
	p->length = frame.length;
	memcpy(packet_at(p, 0), frame.data, frame.length);
	frame.data = packet_at(p, 0);
	free(buffer);
	return frame;
}
