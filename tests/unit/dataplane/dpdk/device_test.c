// SPDX-License-Identifier: BSD-2-Clause
/* How a card and the kernel's device are configured. Both are DPDK's virtual devices. */
#define ALLOW_EXPERIMENTAL_API /* rte_eth_dev_conf_get */
#include "dataplane/dpdk/device.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <rte_eth_ring.h>
#include <rte_ethdev.h>

#include "dataplane/dpdk/worker.h"
#include "tests/unit/dataplane/dpdk/eal.h"

static struct rte_ring *ring;
static struct device device;
static struct error error;

static char card[32]; /* the device that was plugged in last */

static void plug_in(const char *name, unsigned int rx_queues, unsigned int tx_queues)
{
	struct rte_ring *const rings[] = {ring, ring, ring, ring};

	assert_true(rte_eth_from_rings(name, rings, rx_queues, rings, tx_queues, 0) >= 0);
	snprintf(card, sizeof(card), "net_ring_%s,key=value", name);
}

static int start(struct device_want want)
{
	want.name = "card";
	want.device = want.device ? want.device : card;
	want.node = -1;
	want.mtu = want.mtu ? want.mtu : 1500;
	return device_start(&want, &device, &error);
}

static void assert_configured(uint16_t port, int rx_queues, int tx_queues, int mtu)
{
	struct rte_eth_dev_info info;
	uint16_t now;

	assert_int_equal(rte_eth_dev_info_get(port, &info), 0);
	assert_int_equal(info.nb_rx_queues, rx_queues);
	assert_int_equal(info.nb_tx_queues, tx_queues);
	assert_int_equal(rte_eth_dev_get_mtu(port, &now), 0);
	assert_int_equal(now, mtu);
}

static void stop(void)
{
	device_stop(&device);
	rte_mempool_free(device.pools[0]);
	assert_int_equal(rte_eth_dev_count_avail(), 0);
}

static void each_lcore_has_a_queue_where_the_card_has_enough(void **state)
{
	(void)state;
	plug_in("large", 4, 4);
	assert_int_equal(start((struct device_want){.lcores = 2}), 0);
	assert_configured(device.port, 2, 2, 1500);
	assert_int_equal(device.plan.workers, 0);
	assert_int_equal(device.kernel_port, WORKER_NO_PORT);
	assert_false(device.rss || device.sums);
	stop();
}

static void further_lcores_are_workers_that_send_by_themselves(void **state)
{
	(void)state;
	plug_in("tap", 2, 2); /* the first port is not the card */
	plug_in("small", 1, 4);
	assert_int_equal(start((struct device_want){
			     .lcores = 3, .queues = 1, .mtu = 1600, .kernel = "net_ring_tap,a=b"}),
			 0);
	assert_configured(device.port, 1, 3, 1600);
	assert_configured(device.kernel_port, 2, 2, 1600);
	assert_int_equal(device.plan.workers, 2);
	stop();
}

/* Without it a card fills its first queue alone. net_null says that it can. */
static void a_card_that_has_rss_is_asked_for_it(void **state)
{
	const uint64_t flows = RTE_ETH_RSS_NONFRAG_IPV4_TCP | RTE_ETH_RSS_NONFRAG_IPV4_UDP;
	struct rte_eth_conf conf;

	(void)state;
	for (uint16_t lcores = 1; lcores <= 2; lcores++) {
		assert_int_equal(rte_dev_probe("net_null0"), 0);
		assert_int_equal(
		    start((struct device_want){.lcores = lcores, .device = "net_null0"}), 0);
		assert_int_equal(rte_eth_dev_conf_get(device.port, &conf), 0);
		assert_int_equal(conf.rxmode.mq_mode,
				 lcores > 1 ? RTE_ETH_MQ_RX_RSS : RTE_ETH_MQ_RX_NONE);
		assert_int_equal(conf.rx_adv_conf.rss_conf.rss_hf & flows, lcores > 1 ? flows : 0);
		stop();
		assert_int_equal(rte_eal_hotplug_remove("vdev", "net_null0"), 0);
	}
}

static void what_is_not_there_is_named(void **state)
{
	(void)state;
	assert_int_equal(start((struct device_want){.lcores = 1}), -ENODEV);
	plug_in("two", 2, 4);
	assert_int_equal(start((struct device_want){.lcores = 3, .queues = 3}), -EINVAL);
	assert_string_equal(error.message, "--queues 3: card has 2");
	stop();
	plug_in("one", 1, 1);
	assert_int_equal(start((struct device_want){.lcores = 1, .kernel = "none"}), -ENODEV);
	assert_string_equal(error.message, "--kernel none: no such device");
	stop();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_lcore_has_a_queue_where_the_card_has_enough),
	    cmocka_unit_test(further_lcores_are_workers_that_send_by_themselves),
	    cmocka_unit_test(a_card_that_has_rss_is_asked_for_it),
	    cmocka_unit_test(what_is_not_there_is_named),
	};
	int failed;

	if (!eal_start())
		return 1;
	ring = rte_ring_create("ring", 8, SOCKET_ID_ANY, 0);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	rte_eal_cleanup();
	return failed;
}
