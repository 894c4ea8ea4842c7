// SPDX-License-Identifier: BSD-2-Clause
/*
 * fairlead-bench pktgen: sends packets of many flows to any load balancer, and says how many came back and how late, or
 * searches for the highest rate at which all do. This file starts the devices and orders the trials.
 */
#include <errno.h>
#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_ethdev.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "dataplane/dpdk/pool.h"
#include "perf/dpdk_bench.h"
#include "perf/pktgen_report.h"
#include "perf/pktgen_run.h"

enum { DESCRIPTORS = 2048, POOL_PER_CORE = 8192, MIB_PER_CORE = 128, LINK_MS = 5000, EAL_ARGUMENTS_MAX = 48 };
enum { LEARNING_PACKETS = 1024, LEARNING_RATE = 4096, LEARNING_WAIT_MS = 500 };

static atomic_bool stopping;

static void on_signal(int number)
{
	(void)number;
	stopping = true;
}

static int complain(const char *what, const char *why)
{
	fprintf(stderr, "pktgen: %s: %s\n", what, why);
	return -1;
}

/* By EAL's words: those with a comma or a known prefix. */
static bool is_virtual(const char *device)
{
	return strncmp(device, "net_", 4) == 0 || strchr(device, ',');
}

static bool has_hugepages(void)
{
	FILE *meminfo = fopen("/proc/meminfo", "re");
	static const char key[] = "HugePages_Free:";
	bool found = false;
	char line[128];

	while (meminfo && fgets(line, sizeof(line), meminfo))
		found |= !strncmp(line, key, strlen(key)) && strtoul(line + strlen(key), NULL, 10) > 0;
	if (meminfo)
		fclose(meminfo);
	return found;
}

/* EAL's --lcores, on the last CPUs that this process may use. */
static int choose_cpus(uint32_t count, char *list, size_t size)
{
	cpu_set_t allowed;
	size_t length = 0;
	uint32_t lcore = 0;

	if (sched_getaffinity(0, sizeof(allowed), &allowed))
		return complain("CPUs", strerror(errno));
	for (size_t cpu = CPU_SETSIZE; cpu-- && lcore < count;)
		if (CPU_ISSET(cpu, &allowed))
			length += (size_t)snprintf(list + length, size - length, "%s%u@%zu", length ? "," : "", lcore++, cpu);
	if (lcore == count)
		return 0;
	fprintf(stderr, "pktgen: --cores: this process may use only %u CPUs\n", lcore);
	return -1;
}

static int start_eal(const struct pktgen_options *o)
{
	static char lcores[PKTGEN_CORES_MAX * 10], memory[16]; /* EAL keeps pointers into them */
	const bool only_virtual = is_virtual(o->device) && (!o->receive || is_virtual(o->receive));
	const char *arguments[EAL_ARGUMENTS_MAX] = {"pktgen", "--lcores", lcores, "--file-prefix=fairlead-pktgen"};
	const char *const devices[] = {o->device, o->receive};
	int n = 4;

	if (choose_cpus(o->cores, lcores, sizeof(lcores)))
		return -1;
	for (int i = 0; i < 2 && devices[i]; i++) {
		arguments[n++] = is_virtual(devices[i]) ? "--vdev" : "--allow";
		arguments[n++] = devices[i];
	}
	if (only_virtual)
		arguments[n++] = "--no-pci";
	if (!(o->eal && strstr(o->eal, "-huge")) && !has_hugepages()) {
		if (!only_virtual)
			return complain("hugepages", "none is free, and a NIC needs them; add some to the sysctl vm.nr_hugepages");
		snprintf(memory, sizeof(memory), "-m%u", MIB_PER_CORE * o->cores);
		arguments[n++] = "--no-huge";
		arguments[n++] = memory;
	}
	for (char *word = o->eal ? strtok(o->eal, " ") : NULL; word; word = strtok(NULL, " ")) {
		if (n == EAL_ARGUMENTS_MAX - 1)
			return complain("--eal", "it has too many words");
		arguments[n++] = word;
	}
	return rte_eal_init(n, (char **)arguments) < 0 ? complain("EAL", rte_strerror(rte_errno)) : 0;
}

static int start_port(uint16_t port, uint16_t queues, struct rte_mempool *pool)
{
	const unsigned int socket = (unsigned int)rte_eth_dev_socket_id(port);
	uint16_t rx = DESCRIPTORS, tx = DESCRIPTORS;
	struct rte_eth_conf conf = {0};
	struct rte_eth_dev_info info;
	int err = rte_eth_dev_info_get(port, &info);

	if (!err && (info.max_rx_queues < queues || info.max_tx_queues < queues))
		return complain("--cores", "the device has too few queues; net_af_packet takes qpairs=N, and net_af_xdp queue_count=N");
	if (!err && queues > 1 && info.flow_type_rss_offloads) {
		conf.rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
		conf.rx_adv_conf.rss_conf.rss_hf = info.flow_type_rss_offloads & (RTE_ETH_RSS_IP | RTE_ETH_RSS_TCP | RTE_ETH_RSS_UDP);
	}
	if (!err)
		err = rte_eth_dev_configure(port, queues, queues, &conf);
	if (!err)
		err = rte_eth_dev_adjust_nb_rx_tx_desc(port, &rx, &tx);
	for (uint16_t queue = 0; queue < queues && !err; queue++) {
		err = rte_eth_rx_queue_setup(port, queue, rx, socket, NULL, pool);
		if (!err)
			err = rte_eth_tx_queue_setup(port, queue, tx, socket, NULL);
	}
	if (!err)
		err = rte_eth_dev_start(port);
	if (!err)
		rte_eth_promiscuous_enable(port); /* replies are for clients that are not there */
	return err ? complain("device", rte_strerror(-err)) : 0;
}

static int start_ports(const struct pktgen_options *o, struct pktgen_ports *ports)
{
	const bool af_xdp = strstr(o->device, "net_af_xdp") || (o->receive && strstr(o->receive, "net_af_xdp"));

	ports->pool = pool_create(POOL_PER_CORE * RTE_MAX(o->cores, 2U) - 1, pool_buffer_size(RTE_ETHER_MTU, af_xdp), SOCKET_ID_ANY);
	if (!ports->pool)
		return complain("memory for frames", rte_strerror(rte_errno));
	if (rte_eth_dev_count_avail() < (o->receive ? 2 : 1))
		return complain("device", "it did not start");
	ports->tx = (uint16_t)rte_eth_find_next(0);
	ports->rx = o->receive ? (uint16_t)rte_eth_find_next(ports->tx + 1U) : ports->tx;
	if (start_port(ports->tx, (uint16_t)o->cores, ports->pool))
		return -1;
	return o->receive ? start_port(ports->rx, (uint16_t)o->cores, ports->pool) : 0;
}

static void close_ports(void)
{
	for (uint16_t port = 0; port < RTE_MAX_ETHPORTS; port++) {
		if (!rte_eth_dev_is_valid_port(port))
			continue;
		rte_eth_dev_stop(port);
		rte_eth_dev_close(port);
	}
}

/* memif's other end may come later, and what is sent before that is refused. */
static void await_link(uint16_t port)
{
	struct rte_eth_link link = {0};

	for (int ms = 0; ms < LINK_MS; ms++) {
		if (rte_eth_link_get_nowait(port, &link) || link.link_status)
			return;
		rte_delay_us_sleep(1000);
	}
	fprintf(stderr, "pktgen: device %u has no link\n", port);
}

/* False: it has no result. */
static bool search(struct pktgen_run *run, const struct pktgen_plan *plan, struct pktgen_report *report)
{
	const struct pktgen_options *o = report->options;
	struct pktgen_search s = {.loss_percent = o->loss_percent, .resolution_percent = o->resolution_percent, .rate = o->rate};
	struct pktgen_load load = {LEARNING_RATE, (double)LEARNING_PACKETS / LEARNING_RATE, UINT64_MAX, UINT64_MAX, LEARNING_WAIT_MS};
	struct pktgen_trial trial;

	/* RFC 2544, section 23: the path learns its neighbours first. */
	if (o->rate > 0 && o->rate < load.rate)
		load.rate = RTE_MAX(o->rate, 4 / load.seconds);
	pktgen_run_trial(run, plan, &load, &trial);
	if (!trial.returned && !stopping) {
		fprintf(stderr, "pktgen: no %d-byte frame came back (%" PRIu64 " ICMP errors); check --mac, --to, the MTU and the route to --from\n",
			plan->length + PKTGEN_FCS, trial.icmp_errors);
		return false;
	}
	load.seconds = o->seconds;
	load.wait_ms = o->wait_ms;
	do {
		load.rate = s.rate;
		pktgen_run_trial(run, plan, &load, &trial);
		if (stopping)
			return false;
		pktgen_report_trial(report, plan, &trial);
	} while (pktgen_search_step(&s, &trial));
	pktgen_report_search(report, plan, &s);
	return s.limit != PKTGEN_LIMIT_NONE;
}

/* One run or search for each size. False: a search has no result. */
static bool generate(const struct pktgen_ports *ports, struct pktgen_report *report)
{
	const struct pktgen_options *o = report->options;
	const struct pktgen_load load = {o->rate, o->seconds, o->count, o->window, o->wait_ms};
	struct pktgen_run *run = pktgen_run_open(ports, &stopping);
	struct pktgen_plan plan = o->plan;
	struct pktgen_trial trial;
	struct rte_ether_addr mac;
	bool good = true;

	if (!run || getrandom(&plan.mark, sizeof(plan.mark), 0) < 0) {
		pktgen_run_close(run);
		return !complain("cannot start", strerror(errno));
	}
	rte_eth_macaddr_get(ports->tx, &mac);
	memcpy(plan.src_mac, &mac, sizeof(plan.src_mac));
	await_link(ports->tx);
	await_link(ports->rx);
	for (uint32_t i = 0; i < o->length_count && !stopping; i++) {
		plan.length = o->lengths[i];
		if (o->search) {
			good &= search(run, &plan, report);
		} else {
			pktgen_run_trial(run, &plan, &load, &trial);
			pktgen_report_run(report, &plan, &trial);
		}
	}
	pktgen_run_close(run);
	return good;
}

int dpdk_pktgen(int argc, char **argv)
{
	const struct sigaction action = {.sa_handler = on_signal};
	struct pktgen_options options;
	struct pktgen_report report;
	struct pktgen_ports ports;
	const int status = pktgen_options_parse(argc, argv, &options);
	bool good;

	if (status >= 0)
		return status;
	if (!pktgen_report_begin(&report, &options))
		return 1;
	good = !start_eal(&options);
	if (good) {
		sigaction(SIGINT, &action, NULL);
		sigaction(SIGTERM, &action, NULL);
		good = !start_ports(&options, &ports) && generate(&ports, &report);
		close_ports();
	}
	return pktgen_report_end(&report, good && !stopping) && good ? 0 : 1;
}
