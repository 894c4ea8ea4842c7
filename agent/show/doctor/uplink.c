// SPDX-License-Identifier: BSD-2-Clause
/* Facts about the uplink, the NICs below it and their filters. */
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <glob.h>
#include <limits.h>
#include <linux/ethtool.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/show/doctor/facts.h"
#include "dataplane/announce/filter.h"
#include "dataplane/kernel/load/attach.h"
#include "dataplane/machine/netlink_client.h"
#include "dataplane/machine/uplink.h"

enum {
	LAYERS_MAX = 4,   /* bridge, VLAN, bond, NIC */
	TCX_INGRESS = 46, /* BPF_TCX_INGRESS of Linux 6.6 */
	PRIVATE_FLAGS_MAX = 32,
};

static bool ethtool(const char *name, void *request)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq ifr = {.ifr_data = request};
	bool answered;

	if (fd < 0)
		return false;
	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", name);
	answered = !ioctl(fd, SIOCETHTOOL, &ifr);
	close(fd);
	return answered;
}

/* -1: there is no such file. */
static long long read_number(const char *folder, const char *name, const char *file)
{
	char line[32];

	return facts_read_line(line, sizeof(line), "%s/%s/%s", folder, name, file) ? strtoll(line, NULL, 10) : -1;
}

static bool has_private_flag(const char *name, const char *flag)
{
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	struct ethtool_value flags = {.cmd = ETHTOOL_GPFLAGS};
	struct ethtool_gstrings *names;
	bool is_set = false;

	if (!ethtool(name, &info) || !info.n_priv_flags || !ethtool(name, &flags))
		return false;
	names = calloc(1, sizeof(*names) + (size_t)info.n_priv_flags * ETH_GSTRING_LEN);
	if (!names)
		return false;
	names->cmd = ETHTOOL_GSTRINGS;
	names->string_set = ETH_SS_PRIV_FLAGS;
	names->len = info.n_priv_flags;
	if (ethtool(name, names))
		for (uint32_t i = 0; i < names->len && i < PRIVATE_FLAGS_MAX; i++)
			if (!strncmp((const char *)names->data + i * ETH_GSTRING_LEN, flag, ETH_GSTRING_LEN))
				is_set = flags.data >> i & 1;
	free(names);
	return is_set;
}

static void read_interrupts(struct nic_facts *nic)
{
	char pattern[PATH_MAX], list[1024];
	glob_t found;

	snprintf(pattern, sizeof(pattern), "/sys/class/net/%s/device/msi_irqs/*", nic->name);
	if (glob(pattern, 0, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (facts_read_line(list, sizeof(list), "/proc/irq%s/effective_affinity_list", strrchr(found.gl_pathv[i], '/')))
			facts_add_cpus(&nic->irq_cpus, list);
	globfree(&found);
}

static void read_nic(const char *name, struct nic_facts *nic)
{
	const uint64_t ports = RXH_L4_B_0_1 | RXH_L4_B_2_3;
	const long long missed = read_number("/sys/class/net", name, "statistics/rx_missed_errors");
	struct ethtool_rxnfc hash = {.cmd = ETHTOOL_GRXFH, .flow_type = UDP_V4_FLOW};
	struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
	struct ethtool_ringparam rings = {.cmd = ETHTOOL_GRINGPARAM};
	struct ethtool_value gro = {.cmd = ETHTOOL_GGRO}, flags = {.cmd = ETHTOOL_GFLAGS};
	struct uplink link = {0};

	uplink_read(name, &link);
	snprintf(nic->name, sizeof(nic->name), "%s", link.name);
	snprintf(nic->driver, sizeof(nic->driver), "%s", link.driver);
	nic->mtu = link.mtu;
	ethtool(name, &channels);
	nic->separate_queues = !channels.combined_count;
	nic->queues = nic->separate_queues ? channels.rx_count : channels.combined_count;
	nic->queues_max = nic->separate_queues ? channels.max_rx : channels.max_combined;
	/* No field at all: the NIC does not hash, or does not tell. */
	nic->rss_without_udp_ports = ethtool(name, &hash) && hash.data && (hash.data & ports) != ports;
	nic->gro_off = ethtool(name, &gro) && !gro.data;
	ethtool(name, &flags);
	nic->lro = flags.data & ETH_FLAG_LRO;
	nic->strips_vlan_tags = flags.data & ETH_FLAG_RXVLAN;
	nic->striding_rq = has_private_flag(name, "rx_striding_rq");
	ethtool(name, &rings);
	nic->ring = rings.rx_pending;
	nic->ring_max = rings.rx_max_pending;
	nic->missed = missed > 0 ? (uint64_t)missed : 0;
	read_interrupts(nic);
}

/* The interfaces at and below this one that are hardware. */
static void find_nics(struct facts *facts, const char *name, int layer)
{
	char path[PATH_MAX];
	glob_t lower;

	snprintf(path, sizeof(path), "/sys/class/net/%s/device", name);
	if (!access(path, F_OK) && facts->nic_count < FACTS_NICS_MAX)
		read_nic(name, &facts->nics[facts->nic_count++]);
	snprintf(path, sizeof(path), "/sys/class/net/%s/lower_*", name);
	if (layer == LAYERS_MAX || glob(path, 0, NULL, &lower))
		return;
	for (size_t i = 0; i < lower.gl_pathc; i++)
		find_nics(facts, strrchr(lower.gl_pathv[i], '/') + strlen("/lower_"), layer + 1);
	globfree(&lower);
}

struct filter_listing {
	struct facts *facts;
	const char *interface;
	bool has_ours;
};

static void add_filter(const struct filter_listing *listing, const char *kind, uint32_t priority)
{
	struct facts *facts = listing->facts;
	struct filter_facts *filter = &facts->filters[facts->filter_count];

	if (facts->filter_count == FACTS_FILTERS_MAX)
		return;
	facts->filter_count++;
	snprintf(filter->interface, sizeof(filter->interface), "%s", listing->interface);
	snprintf(filter->kind, sizeof(filter->kind), "%s", kind);
	filter->priority = priority;
}

static int find_kind(const struct nlattr *attribute, void *kind)
{
	if (mnl_attr_get_type(attribute) == TCA_KIND)
		*(const char **)kind = mnl_attr_get_str(attribute);
	return MNL_CB_OK;
}

/* The kernel lists each priority once without a handle, and then its filters. */
static int on_filter(const struct nlmsghdr *reply, void *context)
{
	const struct tcmsg *filter = mnl_nlmsg_get_payload(reply);
	const uint32_t priority = TC_H_MAJ(filter->tcm_info) >> 16;
	struct filter_listing *listing = context;
	const char *kind = "";

	mnl_attr_parse(reply, sizeof(*filter), find_kind, &kind);
	if (priority < ATTACH_TC_PRIORITY && !filter->tcm_handle && !announce_filter_is_at(filter->tcm_info))
		add_filter(listing, kind, priority);
	listing->has_ours |= priority == ATTACH_TC_PRIORITY && filter->tcm_handle && !strcmp(kind, "bpf");
	return MNL_CB_OK;
}

/* True: the interface lacks Fairlead's filter. */
static bool read_filters(struct facts *facts, const char *name, uint32_t ifindex)
{
	char bytes[128] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct tcmsg *hook = mnl_nlmsg_put_extra_header(request, sizeof(*hook));
	struct filter_listing listing = {.facts = facts, .interface = name};
	uint32_t tcx_programs = 0;

	if (!bpf_prog_query((int)ifindex, (enum bpf_attach_type)TCX_INGRESS, 0, NULL, NULL, &tcx_programs) && tcx_programs)
		add_filter(&listing, "tcx", 0);
	request->nlmsg_type = RTM_GETTFILTER;
	request->nlmsg_flags = NLM_F_DUMP;
	hook->tcm_ifindex = (int)ifindex;
	hook->tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS);
	mnl_attr_put_u32(request, TCA_CHAIN, 0);
	return !netlink_client_request_once(NETLINK_ROUTE, request, on_filter, &listing) && !listing.has_ours;
}

static bool lacks_xdp(uint32_t ifindex)
{
	uint32_t program;

	return !bpf_xdp_query_id((int)ifindex, 0, &program) && !program;
}

static uint32_t default_route_interface(void)
{
	FILE *routes = fopen("/proc/net/route", "re");
	char line[256], name[IF_NAMESIZE], mask[9];
	uint32_t ifindex = 0;

	while (routes && !ifindex && fgets(line, sizeof(line), routes))
		if (sscanf(line, "%15s %*s %*s %*s %*s %*s %*s %8s", name, mask) == 2 && !strcmp(mask, "00000000"))
			ifindex = if_nametoindex(name);
	if (routes)
		fclose(routes);
	return ifindex;
}

void facts_of_uplink(struct facts *facts, uint32_t ifindex)
{
	static const char conf[] = "/proc/sys/net/ipv4/conf";
	const char *name = facts->uplink;
	long long all, own;
	struct uplink link;

	if (!if_indextoname(ifindex ? ifindex : default_route_interface(), facts->uplink) || uplink_follow(name, &link)) {
		facts->uplink_gone = ifindex;
		*facts->uplink = 0;
		return;
	}
	facts->mtu = link.mtu;
	facts->no_carrier = read_number("/sys/class/net", name, "carrier") == 0;
	facts->forwarding_off = read_number(conf, name, "forwarding") == 0;
	/* The larger of the two values counts, and 2 is the loose mode. */
	all = read_number(conf, "all", "rp_filter");
	own = read_number(conf, name, "rp_filter");
	facts->strict_rp_filter = (all > own ? all : own) == 1;
	facts->tc_filter_missing = read_filters(facts, name, link.ifindex);
	facts->is_vlan = link.vlan_be;
	if (facts->is_vlan)
		read_filters(facts, link.card_name, link.card);
	facts->xdp_program_missing = lacks_xdp(link.ifindex) && lacks_xdp(link.card);
	find_nics(facts, name, 0);
	if (!facts->nic_count)
		read_nic(name, &facts->nics[facts->nic_count++]);
}
