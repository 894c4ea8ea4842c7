// SPDX-License-Identifier: BSD-2-Clause
/* What the driver asks of the machine, where the kernel refuses a call (tests/unit/refusal.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "dataplane/machine/cutter.h"
#include "dataplane/machine/interfaces.h"
#include "dataplane/machine/neighbours.h"
#include "dataplane/machine/offloads.h"
#include "dataplane/machine/reserve.h"
#include "dataplane/machine/rtnl.h"
#include "dataplane/machine/uplink.h"
#include "tests/unit/bpf/wire.h"
#include "tests/unit/refusal.h"
#include "tests/unit/shell.h"

static struct cutter cutter;

static int use_interfaces(void)
{
	struct interfaces others;
	struct uplink uplink;
	int err = uplink_read("up0", &uplink);

	err = err ? err : interfaces_read(uplink.ifindex, &others);
	err = err ? err : offloads_switch_off("up0", "tx-udp-segmentation");
	return err ? err : uplink_set_mtu("up0", 1500);
}

static int use_neighbours(void)
{
	const struct in_addr router = {BE32(IP4(192, 0, 2, 1))}, own = {BE32(IP4(169, 254, 1, 1))};
	struct neighbours *n = neighbours_open();
	uint32_t ifindex = 0;
	uint8_t mac[6];
	int err = n ? uplink_index("up0", &ifindex) : -errno;

	err = err ? err : neighbours_resolve(n, router, ifindex, mac, NULL, NULL);
	err = err ? err : neighbours_set_source(n, own, ifindex);
	neighbours_close(n);
	return err;
}

static int reserve_another_port(void)
{
	static uint64_t ours[RESERVE_WORDS], wanted[RESERVE_WORDS];

	wanted[100]++;
	return reserve_ports(ours, wanted, NULL);
}

static int delete_no_link(void)
{
	const int err = rtnl_delete_link("none");

	return err == -ENODEV ? 0 : err;
}

static const char *is_told(int err)
{
	return err == -refusal_errno() ? NULL : "the caller is not told the kernel's reason";
}

static void every_refusal_reaches_the_caller(void **state)
{
	static int (*const runs[])(void) = {use_interfaces, use_neighbours, reserve_another_port,
					    delete_no_link};

	(void)state;
	for (size_t i = 0; i < sizeof(runs) / sizeof(runs[0]); i++)
		refuse_each_call(&(struct trial){NULL, runs[i], is_told});
}

static int follow_cutter(void)
{
	return cutter_follow(&cutter);
}

static const char *is_up_or_gone(int err)
{
	if (err)
		return if_nametoindex("flcut0") ? "half a cutter stays" : NULL;
	if (cutter.out != if_nametoindex("flcut0") || cutter.in != if_nametoindex("flcut1"))
		return "the numbers are not the links'";
	return refusal_same_text(shell("cat /sys/class/net/flcut?/flags; ethtool -k flcut0"))
		   ? NULL
		   : "it is not set up";
}

static void a_cutter_is_made_whole_or_not_at_all(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){cutter_remove, follow_cutter, is_up_or_gone});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_refusal_reaches_the_caller),
	    cmocka_unit_test(a_cutter_is_made_whole_or_not_at_all),
	};

	return wire_make() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
