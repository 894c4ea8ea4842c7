// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/driver.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>

#include "control/base/cleanup.h"
#include "perf/harness.h"
#include "perf/network.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "perf/driver.skel.h"
#pragma GCC diagnostic pop

static int aim(const struct bpf_map *calls, const struct bpf_program *empty, int target)
{
	const int fd = bpf_map__fd(calls);
	const int err = bpf_map_update_elem(fd, &(uint32_t){DRIVER_EMPTY}, &(int){bpf_program__fd(empty)}, BPF_ANY);

	if (err || target < 0)
		return err;
	return bpf_map_update_elem(fd, &(uint32_t){DRIVER_TARGET}, &target, BPF_ANY);
}

static int open_netns(void)
{
	return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
}

static int attach_here(struct driver *d, const struct bpf_program *program)
{
	AUTO_FD int netns = open_netns();
	int err;

	if (netns < 0)
		return -errno;
	err = network_add_veth("idle", NULL);
	if (err)
		return err;
	d->attachment = bpf_program__attach_xdp(program, (int)if_nametoindex("idle"));
	if (!d->attachment)
		return -errno;
	d->netns = steal_fd(&netns);
	return 0;
}

/* The test run of an XDP program that is attached nowhere sleeps for two RCU grace periods. So it gets a veth in a namespace. */
static int attach(struct driver *d, const struct bpf_program *program)
{
	AUTO_FD const int home = open_netns();
	int err;

	if (home < 0)
		return -errno;
	if (unshare(CLONE_NEWNET))
		return -errno;
	err = attach_here(d, program);
	return setns(home, CLONE_NEWNET) ? -errno : err;
}

int driver_open(struct driver *d, int xdp, int tc, uint32_t ifindex)
{
	struct fl_driver *object = fl_driver__open_and_load();
	int err;

	if (!object)
		return -errno;
	*d = (struct driver){.object = object, .io = &object->bss->driver_io, .ifindex = ifindex};
	err = aim(object->maps.driver_xdp_calls, object->progs.driver_empty_xdp, xdp);
	if (!err)
		err = aim(object->maps.driver_tc_calls, object->progs.driver_empty_tc, tc);
	if (!err && xdp >= 0)
		err = attach(d, object->progs.driver_xdp);
	return err;
}

int driver_open_live(struct driver *d)
{
	const int err = driver_open(d, -1, -1, 0);

	return err ? err : attach(d, d->object->progs.driver_live);
}

void driver_close(struct driver *d)
{
	if (d->attachment) {
		bpf_link__destroy(d->attachment);
		close(d->netns);
	}
	fl_driver__destroy(d->object);
	*d = (struct driver){0};
}

int driver_run(struct driver *d, enum driver_hook hook, enum driver_slot slot, uint32_t count, double *ns)
{
	const struct __sk_buff skb = {.ifindex = d->ifindex};
	const uint32_t repeat = hook == DRIVER_TC_SINGLY ? 1 : count;
	const int program = bpf_program__fd(hook == DRIVER_XDP ? d->object->progs.driver_xdp : d->object->progs.driver_tc);
	const double start_ns = harness_thread_ns();
	int err = 0;

	d->io->next = 0;
	d->io->slot = slot;
	for (uint32_t i = 0; i < count && !err; i += repeat) {
		LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = d->io->in[i].bytes, .data_size_in = FRAME_BYTES_MAX,
			    .repeat = (int)repeat);

		if (hook != DRIVER_XDP) {
			run.ctx_in = &skb;
			run.ctx_size_in = sizeof(skb);
		}
		err = bpf_prog_test_run_opts(program, &run);
	}
	*ns = harness_thread_ns() - start_ns;
	return err;
}

int driver_send(struct driver *d, uint32_t ifindex, uint32_t count)
{
	const struct xdp_md context = {.data_end = FRAME_BYTES_MAX, .ingress_ifindex = ifindex};
	LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = d->io->in[0].bytes, .data_size_in = FRAME_BYTES_MAX, .ctx_in = &context,
		    .ctx_size_in = sizeof(context), .repeat = (int)count, .flags = BPF_F_TEST_XDP_LIVE_FRAMES);

	d->io->next = 0;
	return bpf_prog_test_run_opts(bpf_program__fd(d->object->progs.driver_live), &run);
}
