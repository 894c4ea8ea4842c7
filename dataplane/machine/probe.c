// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/probe.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <time.h>
#include <unistd.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/probe.skel.h"
#pragma GCC diagnostic pop

static int quiet(enum libbpf_print_level level, const char *format, va_list args)
{
	(void)level, (void)format, (void)args;
	return 0;
}

bool probe_dispatcher(void)
{
#if FL_HAVE_LIBXDP
	libbpf_print_fn_t print = libbpf_set_print(quiet);
	struct fl_probe *target = fl_probe__open();
	struct fl_probe *extension = fl_probe__open();
	bool allowed = false;

	if (target && extension) {
		bpf_program__set_autoload(target->progs.fl_probe_ext, false);
		bpf_program__set_autoload(extension->progs.fl_probe_target, false);
		bpf_program__set_autoload(extension->progs.fl_probe_jiffies, false);
		if (!fl_probe__load(target) &&
		    !bpf_program__set_attach_target(extension->progs.fl_probe_ext,
						    bpf_program__fd(target->progs.fl_probe_target),
						    "fl_probe_slot"))
			allowed = !fl_probe__load(extension);
	}
	fl_probe__destroy(extension);
	fl_probe__destroy(target);
	libbpf_set_print(print);
	return allowed;
#else
	return false;
#endif
}

static uint64_t jiffies_now(int prog_fd)
{
	uint64_t data[8] = {0};
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = data, .data_size_in = sizeof(data),
		    .data_out = data, .data_size_out = sizeof(data), .repeat = 1);

	return bpf_prog_test_run_opts(prog_fd, &opts) ? 0 : data[0];
}

uint64_t probe_jiffies(unsigned int *hz)
{
	struct fl_probe *probe = fl_probe__open();
	struct timespec tick; /* the coarse clock goes by jiffies */
	uint64_t now = 0;

	*hz = 0;
	if (!probe)
		return 0;
	bpf_program__set_autoload(probe->progs.fl_probe_ext, false);
	if (!fl_probe__load(probe))
		now = jiffies_now(bpf_program__fd(probe->progs.fl_probe_jiffies));
	if (now && !clock_getres(CLOCK_MONOTONIC_COARSE, &tick) && tick.tv_nsec)
		*hz = (unsigned int)((1000000000 + tick.tv_nsec / 2) / tick.tv_nsec);
	fl_probe__destroy(probe);
	return now;
}
