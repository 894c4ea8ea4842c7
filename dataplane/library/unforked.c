// SPDX-License-Identifier: BSD-2-Clause
/*
 * For the shared library alone. The xdp driver calls into the self-test and the DPDK driver, which both fork. The linker
 * finds these definitions first, and so takes neither from the archive.
 */
#include <errno.h>

#include "dataplane/dpdk/driver.h"
#include "dataplane/kernel/load/object.h"
#include "dataplane/self_test.h"

bool self_test_is_enabled(void)
{
	return false;
}

void self_test_begin(struct self_test *test, bool xdp, struct self_test_result *result)
{
	(void)test, (void)xdp, (void)result;
}

bool self_test_end(struct self_test *test, bool wait, struct self_test_result *result)
{
	(void)test, (void)wait, (void)result;
	return false;
}

void self_test_cancel(struct self_test *test)
{
	(void)test;
}

/* fairlead_open refuses a node that has a forwarder. */
void dpdk_stop(const char *run_dir)
{
	(void)run_dir;
}

/* The library has no overlay networks, so their BPF object stays out too. */
struct object object_open_overlay6(const struct object_constants *c)
{
	(void)c;
	errno = EOPNOTSUPP;
	return (struct object){0};
}
