// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/driver.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <net/if.h>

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

/* The test run of an XDP program that is attached nowhere sleeps for two RCU grace periods. */
static int attach(struct fl_driver *object)
{
	char name[IF_NAMESIZE];
	int err;

	snprintf(name, sizeof(name), "idle%d", bpf_program__fd(object->progs.driver_xdp));
	err = if_nametoindex(name) ? 0 : network_add_veth(name, NULL);
	if (err)
		return err;
	object->links.driver_xdp = bpf_program__attach_xdp(object->progs.driver_xdp, (int)if_nametoindex(name));
	return object->links.driver_xdp ? 0 : -errno;
}

int driver_open(struct driver *d, int xdp, int tc, uint32_t ifindex)
{
	struct fl_driver *object = fl_driver__open_and_load();
	int err;

	if (!object)
		return -errno;
	*d = (struct driver){object, &object->bss->driver_io, ifindex};
	err = aim(object->maps.driver_xdp_calls, object->progs.driver_empty_xdp, xdp);
	if (!err)
		err = aim(object->maps.driver_tc_calls, object->progs.driver_empty_tc, tc);
	if (!err && xdp >= 0)
		err = attach(object);
	return err;
}

void driver_close(struct driver *d)
{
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
