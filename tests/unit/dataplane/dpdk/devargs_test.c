// SPDX-License-Identifier: BSD-2-Clause
/* The forms of --device, and the advice for a device without a driver, against a simulated /sys. */
#include "dataplane/dpdk/devargs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/shell.h"

static void a_pci_address_is_told_by_its_form(void **state)
{
	static const struct {
		const char *arguments, *name;
		bool pci;
	} cases[] = {
	    {"0000:01:00.0", "0000:01:00.0", true},
	    {"0000:00:09.0,vectorized=1", "0000:00:09.0", true},
	    {"AF:0.1", "0000:af:00.1", true},
	    {"pci:10000:3b:00.1,safe-mode-support=1", "10000:3b:00.1", true},
	    {"net_null0", "net_null0", false},
	    {"vdev:net_tap0,mac=02:00:00:00:00:01", "net_tap0", false},
	    {"eth_af_packet0,iface=eth0.7", "eth_af_packet0", false},
	    {"01:00", "01:00", false},
	    {"01:00.", "01:00.", false},
	    {"0:0:0:0:0.0", "0:0:0:0:0.0", false},
	    {"", "", false},
	};
	char name[DEVARGS_NAME_MAX];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		assert_string_equal(devargs_name(cases[i].arguments, name), cases[i].name);
		assert_int_equal(devargs_is_pci(cases[i].arguments), cases[i].pci);
	}
}

static void keys_match_whole(void **state)
{
	const char *arguments = "mac0,rx_iface=a,iface_in=b,iface=fl0,persist,";
	char value[DEVARGS_NAME_MAX];

	(void)state;
	assert_true(devargs_value(arguments, "iface", value));
	assert_string_equal(value, "fl0");
	assert_true(devargs_value(arguments, "persist", value));
	assert_string_equal(value, "");
	assert_false(devargs_value(arguments, "mac", value));
}

static void assert_advice(const char *sys, const char *arguments, const char *words)
{
	char text[512];

	devargs_explain(arguments, sys, 23, text, sizeof(text));
	if (!strstr(text, words))
		fail_msg("%s: %s", arguments, text);
}

static void the_advice_names_the_next_step(void **state)
{
	char sys[] = "/tmp/fl-sys-XXXXXX", card[128];

	(void)state;
	assert_non_null(mkdtemp(sys));
	snprintf(card, sizeof(card), "%s/bus/pci/devices/0000:00:09.0", sys);
	assert_advice(sys, "00:09.0", "there is no PCI device 0000:00:09.0");
	shell("mkdir -p %s && echo 0x1af4 > %s/vendor", card, card);
	assert_advice(sys, "00:09.0", "is bound to no driver; enable the IOMMU");
	shell("ln -s ../virtio-pci %s/driver", card);
	assert_advice(sys, "00:09.0,a=b", "is bound to virtio-pci; enable the IOMMU, and run: driverctl");
	shell("ln -sfn ../vfio-pci %s/driver", card);
	assert_advice(sys, "00:09.0", "install the package librte-net-virtio23");
	shell("ln -sfn ../mlx5_core %s/driver && echo 0x15b3 > %s/vendor", card, card);
	assert_advice(sys, "00:09.0", "install the package librte-meta-net");
	assert_advice(sys, "net_af_xdp0,iface=eth0", "install the package librte-net-af-xdp23");
	assert_advice(sys, "eth0", "eth0 is no PCI address");
	shell("rm -r %s", sys);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_pci_address_is_told_by_its_form),
	    cmocka_unit_test(keys_match_whole),
	    cmocka_unit_test(the_advice_names_the_next_step),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
