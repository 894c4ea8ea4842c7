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

static double seconds_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

uint64_t probe_jiffies(unsigned int *hz)
{
	static const unsigned int usual[] = {100, 250, 300, 1000};
	struct fl_probe *probe = fl_probe__open();
	struct timespec pause = {.tv_nsec = 60 * 1000 * 1000};
	uint64_t first = 0;

	*hz = 0;
	if (!probe)
		return 0;
	bpf_program__set_autoload(probe->progs.fl_probe_ext, false);
	if (!fl_probe__load(probe)) {
		int fd = bpf_program__fd(probe->progs.fl_probe_jiffies);
		double start = seconds_now(), rate;

		first = jiffies_now(fd);
		nanosleep(&pause, NULL);
		rate = (double)(jiffies_now(fd) - first) / (seconds_now() - start);
		for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++)
			if (rate > usual[i] * 0.8 && rate < usual[i] * 1.15)
				*hz = usual[i];
		/* 250 and 300 overlap: the nearer one. */
		if (*hz == 300 && rate < 275)
			*hz = 250;
	}
	fl_probe__destroy(probe);
	return first;
}
