// SPDX-License-Identifier: BSD-2-Clause
/* The rules about NICs. The drivers' limits are those of docs/drivers.md, for 4 KiB pages. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/show/doctor/findings.h"

enum { ETHERNET_MTU = 1500, MLX5_LINEAR_MTU = 3498 };

struct driver {
	const char *name;
	uint32_t xdp_mtu_max; /* where the driver has no multi-buffer XDP; 0: no limit */
	bool half_the_queues; /* XDP takes the other half for transmitting */
	bool refuses_lro;
};

static const struct driver drivers[] = {
    {.name = "bnxt_en"},
    {.name = "ena", .xdp_mtu_max = 3498, .half_the_queues = true},
    {.name = "gve", .xdp_mtu_max = 2032, .half_the_queues = true, .refuses_lro = true},
    {.name = "hv_netvsc", .xdp_mtu_max = 3506, .refuses_lro = true},
    {.name = "i40e", .xdp_mtu_max = 3046},
    {.name = "ice", .xdp_mtu_max = 3046},
    {.name = "igb", .xdp_mtu_max = 3046},
    {.name = "igc", .xdp_mtu_max = ETHERNET_MTU},
    {.name = "ixgbe", .xdp_mtu_max = 3050, .refuses_lro = true},
    {.name = "mlx4_en", .xdp_mtu_max = 3498},
    {.name = "mlx5_core", .refuses_lro = true},
    {.name = "virtio_net", .xdp_mtu_max = 3506},
    {.name = "vmxnet3", .xdp_mtu_max = 3400},
};

static const struct driver *driver_of(const struct nic_facts *nic)
{
	static const struct driver unknown = {.xdp_mtu_max = ETHERNET_MTU};

	for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++)
		if (!strcmp(drivers[i].name, nic->driver))
			return &drivers[i];
	return &unknown;
}

static void cure_queues(json_t *all, const struct nic_facts *nic, uint32_t queues, const char *then)
{
	if (nic->separate_queues)
		findings_cure(all, "ethtool -L %s rx %u tx %u%s", nic->name, queues, queues, then);
	else
		findings_cure(all, "ethtool -L %s combined %u%s", nic->name, queues, then);
}

/* All of the settings that stand in XDP's way, because the driver names only the first. */
static void judge_refusal(json_t *all, const struct facts *f, const struct nic_facts *nic)
{
	const struct driver *driver = driver_of(nic);

	if (driver->xdp_mtu_max && nic->mtu > driver->xdp_mtu_max) {
		findings_add(all, FINDING_WARNING, "xdp-mtu", "the MTU of %s, %u, %s too large for XDP on %s", nic->name, nic->mtu,
			     driver->name ? "is" : "may be", nic->driver);
		/* A bond passes its MTU to its members; a VLAN's follows its NIC's down. */
		findings_cure(all, "ip link set dev %s mtu %u && " FINDING_RESTART,
			      f->nic_count > 1 && !f->is_vlan ? f->uplink : nic->name, driver->xdp_mtu_max);
	}
	if (driver->half_the_queues && nic->queues_max > 1 && nic->queues * 2 > nic->queues_max) {
		findings_add(all, FINDING_WARNING, "xdp-queues", "%s uses %u of %u queues, and %s needs half of them free for XDP",
			     nic->name, nic->queues, nic->queues_max, nic->driver);
		cure_queues(all, nic, nic->queues_max / 2, " && " FINDING_RESTART);
	}
	if (driver->refuses_lro && nic->lro) {
		findings_add(all, FINDING_WARNING, "xdp-lro", "%s refuses XDP while LRO is on", nic->driver);
		findings_cure(all, "ethtool -K %s lro off && " FINDING_RESTART, nic->name);
	}
}

static void judge_xdp(json_t *all, const struct facts *f, const struct nic_facts *nic)
{
	const bool refused = f->status.tc_cause == DP_TC_REFUSED;
	const uint32_t cpus = (uint32_t)CPU_COUNT(&f->online_cpus);

	if (refused)
		judge_refusal(all, f, nic);
	if ((refused || f->xdp) && nic->striding_rq && nic->mtu > MLX5_LINEAR_MTU) {
		findings_add(all, FINDING_WARNING, "xdp-mtu", "with jumbo frames and striding RQ, %s %s, so tc does the work",
			     nic->driver, refused ? "refuses XDP" : "shows XDP no packet headers");
		findings_cure(all, "ethtool --set-priv-flags %s rx_striding_rq off%s", nic->name,
			      refused ? " && " FINDING_RESTART : "");
	}
	/* If the driver had found a queue per CPU for XDP, the count would include them. */
	if (f->xdp && !strcmp(nic->driver, "virtio_net") && cpus > 1 && nic->queues && nic->queues <= cpus)
		findings_add(all, FINDING_WARNING, "xdp-queues",
			     "%s has no transmit queue per CPU left for XDP, which therefore takes a lock; give the "
			     "virtual NIC %u queues in the hypervisor",
			     nic->name, nic->queues + cpus);
	if (f->xdp && f->is_vlan && nic->strips_vlan_tags) {
		findings_add(all, FINDING_WARNING, "vlan",
			     "%s strips VLAN tags before XDP, so hosts on all of its VLANs can send tunnel packets in "
			     "the name of a node",
			     nic->name);
		findings_cure(all, "ethtool -K %s rxvlan off", nic->name);
	}
}

static void judge_queues(json_t *all, const struct facts *f, const struct nic_facts *nic)
{
	const uint32_t cpus = (uint32_t)CPU_COUNT(&f->online_cpus);
	const uint32_t usable = driver_of(nic)->half_the_queues ? nic->queues_max / 2 : nic->queues_max;

	if (nic->queues > 1 && nic->rss_without_udp_ports) {
		findings_add(all, FINDING_WARNING, "rss",
			     "%s hashes UDP without ports, so all tunnel traffic from one node lands on one of its %u "
			     "queues",
			     nic->name, nic->queues);
		findings_cure(all, "ethtool -N %s rx-flow-hash udp4 sdfn", nic->name);
	}
	if (nic->queues == 1 && usable > 1 && cpus > 1 && strcmp(nic->driver, "veth")) {
		findings_add(all, FINDING_WARNING, "queues", "%s uses one of its %u queues, so one CPU forwards", nic->name,
			     nic->queues_max);
		cure_queues(all, nic, usable < cpus ? usable : cpus, "");
	}
	if (nic->missed && nic->ring < nic->ring_max) {
		findings_add(all, FINDING_WARNING, "ring", "%s has missed %" PRIu64 " frames, with a receive ring of %u out of %u",
			     nic->name, nic->missed, nic->ring, nic->ring_max);
		findings_cure(all, "ethtool -G %s rx %u", nic->name, nic->ring_max);
	}
	/* A veth has it off by default, and gets large frames without it. */
	if (nic->gro_off && strcmp(nic->driver, "veth")) {
		findings_add(all, FINDING_WARNING, "gro", "GRO is off on %s, so tasks receive TCP segments one by one", nic->name);
		findings_cure(all, "ethtool -K %s gro on", nic->name);
	}
}

/* "0-3,8". */
static void list_cpus(const cpu_set_t *cpus, char *list, size_t size)
{
	size_t length = 0;

	*list = 0;
	for (size_t cpu = 0; cpu < CPU_SETSIZE && length < size; cpu++) {
		const size_t first = cpu;

		if (!CPU_ISSET(cpu, cpus))
			continue;
		while (cpu + 1 < CPU_SETSIZE && CPU_ISSET(cpu + 1, cpus))
			cpu++;
		length += (size_t)snprintf(list + length, size - length, "%s%zu", length ? "," : "", first);
		if (cpu > first && length < size)
			length += (size_t)snprintf(list + length, size - length, "-%zu", cpu);
	}
}

static void judge_interrupts(json_t *all, const struct facts *f, const struct nic_facts *nic)
{
	cpu_set_t disturbed, housekeeping;
	char list[256];

	CPU_AND(&disturbed, &nic->irq_cpus, &f->nohz_full_cpus);
	CPU_XOR(&housekeeping, &f->online_cpus, &f->nohz_full_cpus);
	CPU_AND(&housekeeping, &housekeeping, &f->online_cpus);
	if (CPU_COUNT(&disturbed)) {
		list_cpus(&disturbed, list, sizeof(list));
		findings_add(all, FINDING_WARNING, "nohz_full",
			     "%s interrupts the nohz_full CPUs %s, so forwarding disturbs the programs there", nic->name, list);
		list_cpus(&housekeeping, list, sizeof(list));
		findings_cure(all,
			      "for irq in $(ls /sys/class/net/%s/device/msi_irqs); do echo %s > "
			      "/proc/irq/$irq/smp_affinity_list; done",
			      nic->name, list);
	} else if (nic->queues > 1 && CPU_COUNT(&nic->irq_cpus) == 1 && CPU_COUNT(&housekeeping) > 1) {
		findings_add(all, FINDING_WARNING, "interrupts", "one CPU gets the interrupts of all %u queues of %s", nic->queues,
			     nic->name);
		findings_cure(all, "apt-get install irqbalance");
	}
}

void findings_of_nics(json_t *all, const struct facts *facts)
{
	for (const struct nic_facts *nic = facts->nics; nic < facts->nics + facts->nic_count; nic++) {
		const size_t before = json_array_size(all);

		judge_xdp(all, facts, nic);
		judge_queues(all, facts, nic);
		judge_interrupts(all, facts, nic);
		if (json_array_size(all) == before)
			findings_add(all, FINDING_OK, "nic", "%s: %s, MTU %u, receive queues: %u", nic->name, nic->driver, nic->mtu,
				     nic->queues ? nic->queues : 1);
	}
}
