/* SPDX-License-Identifier: BSD-2-Clause */
/* A grace period outlasts a running BPF program, also on a kernel that refuses membarrier (nohz_full). */
#include "dataplane/machine/grace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "tests/cards.skel.h"

static unsigned int refusals, sleeps;

long __wrap_syscall(long number, ...);
long __wrap_syscall(long number, ...)
{
	(void)number;
	refusals++;
	errno = EINVAL;
	return -1;
}

int __wrap_nanosleep(const struct timespec *duration, struct timespec *rest);
int __wrap_nanosleep(const struct timespec *duration, struct timespec *rest)
{
	(void)duration, (void)rest;
	sleeps++;
	return 0;
}

static void *run_spin(void *cards)
{
	static const uint8_t frame[64];
	LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = frame, .data_size_in = sizeof(frame));

	if (bpf_prog_test_run_opts(bpf_program__fd(((struct cards *)cards)->progs.spin), &options))
		abort();
	return NULL;
}

static void test_without_membarrier(void **state)
{
	struct cards *cards = cards__open_and_load();
	pthread_t thread;
	bool ended;

	(void)state;
	assert_non_null(cards);
	assert_int_equal(pthread_create(&thread, NULL, run_spin, cards), 0);
	while (!cards->bss->spin_began)
		sched_yield();
	grace_wait();
	ended = cards->bss->spin_ended;
	pthread_join(thread, NULL);
	cards__destroy(cards);
	assert_true(ended);
	assert_int_equal(refusals, 1);
	assert_int_equal(sleeps, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_without_membarrier)};

	if (geteuid()) {
		printf("1..0 # SKIP bpf() needs root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
