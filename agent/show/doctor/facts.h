/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_DOCTOR_FACTS_H
#define FL_AGENT_SHOW_DOCTOR_FACTS_H
/*
 * What `fairlead doctor` knows of a node. The facts_* functions gather and never judge; findings.h judges and never
 * looks at the machine. A fact that could not be read stays 0, and 0 leads to no finding.
 */
#include <jansson.h>
#include <net/if.h>
#include <sched.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/mesh/server_list.h"
#include "dataplane/ipsec.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/status.h"
#include "dataplane/survival.h"
#include "dataplane/connection_log.h"
#include "dataplane/sync_status.h"
#include "lbtables/ip_address.h"

enum { FACTS_NICS_MAX = 8, FACTS_FILTERS_MAX = 8 };

/* The uplink, or a NIC below it. */
struct nic_facts {
	char name[IF_NAMESIZE], driver[32];
	uint32_t mtu;
	uint32_t queues, queues_max; /* receive queues */
	bool separate_queues;        /* ethtool sets them as rx and tx, not as combined */
	bool rss_without_udp_ports;
	bool gro_off, lro, strips_vlan_tags;
	bool striding_rq; /* mlx5's private flag */
	uint32_t ring, ring_max;
	uint64_t missed;    /* frames that found the receive ring full */
	cpu_set_t irq_cpus; /* that get its interrupts */
};

struct filter_facts {
	char interface[IF_NAMESIZE], kind[16]; /* "tcx" has no priority */
	uint32_t priority;
};

struct peer_facts {
	char name[64];
	uint32_t vtep_be;
	bool down;           /* the leader or the mesh file says so */
	bool silent;         /* it does not answer the daemon's tunnel probes */
	bool output_blocked; /* this node's firewall refuses UDP to its tunnel port */
	bool no_route;
	bool ipsec; /* a policy covers its tunnel, and takes room from the MTU */
	bool answers_ping;
	uint32_t mtu;         /* that the tables assume for the path */
	uint32_t carried_mtu; /* the longest ping that returns, if that is less */
	char route_interface[IF_NAMESIZE];
	uint32_t gateway_be;
	struct in6_addr vtep6, gateway6; /* where the tunnel runs over IPv6 */
};

static inline struct ip_address peer_data_path(const struct peer_facts *peer)
{
	return IN6_IS_ADDR_UNSPECIFIED(&peer->vtep6) ? ip_address_of4((struct in_addr){peer->vtep_be})
						     : ip_address_of6(peer->vtep6);
}

/* It is off, or cut off. */
static inline bool peer_is_gone(const struct peer_facts *peer)
{
	return (peer->down || peer->silent) && !peer->answers_ping && !peer->no_route;
}

/* A server's TCP flows that were used in the last minute. */
struct handshake_facts {
	uint32_t answered, stalled;
	bool is_tried;             /* by a probe, or only the holder can judge it. The flows may be from before a repair */
	bool is_reached;           /* by that probe */
	struct ip_address gateway; /* that a nat server should have; not set: it is behind a router */
};

/* The servers on other machines that are meant to serve. */
struct way_facts {
	uint32_t count, tried, left_to_holder;
	int error;            /* of the probes */
	uint32_t common_hole; /* what the paths to all servers and nodes carry, if each drops longer packets; else 0 */
};

/* The kernel's neighbour table of one family. */
struct neighbour_facts {
	uint32_t next_hops;     /* of the servers, each once */
	uint32_t soft_max, max; /* gc_thresh2 and gc_thresh3 */
};

/* All zeros unless a port is published in IPv6. */
struct ipv6_facts {
	char service[64];    /* one that is */
	uint32_t tunnel_mtu; /* for a client's packet; 0: these services have only servers */
	bool disabled, no_address, no_route, ignores_advertisements;
	bool lookups_off; /* dataplane/machine/routes6.h */
};

enum feature {
	FEATURE_BPFFS,
	FEATURE_VETH,
	FEATURE_CLSACT,
	FEATURE_CLS_BPF,
	FEATURE_VXLAN,
	FEATURE_CGROUP2,
	FEATURE_JIT,
	FEATURE_OVERLAYFS,
	FEATURE_NF_TABLES,
	FEATURE_NFT,
	FEATURE_CRUN,
	FEATURES,
};

enum firewall { FIREWALL_OTHER, FIREWALL_FIREWALLD, FIREWALL_UFW };

struct facts {
	/* The data plane. */
	struct dp_sync sync;
	struct dp_log_status connection_log;
	struct dp_survival survival;
	bool attached, xdp; /* xdp: as the tables say */
	struct dp_status status;
	struct verifier_refusals refusals;
	bool uplink_gone, xdp_program_missing, tc_filter_missing;
	uint16_t vxlan_port;
	struct self_test_result self_test; /* of this run */
	bool is_confined;                  /* this command may not run the self-test */
	char dpdk_error[DP_DPDK_WHY_MAX];  /* fairlead-dpdk is wanted and does not run */
	char ipsec[DP_IPSEC_TEXT_MAX];     /* the effects of the host's IPsec policies */
	bool ipsec_cuts_off;
	/* Packets while the facts were gathered: for local tasks, those of them that tc did not get from XDP, all
	 * that were balanced, and those of them that tc decided although XDP is attached. */
	uint64_t delivered, lost_before_tc, balanced, decided_at_tc;

	/* The uplink; without a data plane, the interface of the default route. "": none. */
	char uplink[IF_NAMESIZE];
	uint32_t mtu;
	bool no_default_route; /* for IPv4 */
	bool is_vlan, no_carrier, forwarding_off, strict_rp_filter;
	struct nic_facts nics[FACTS_NICS_MAX];
	size_t nic_count;
	struct filter_facts filters[FACTS_FILTERS_MAX]; /* that run before Fairlead's */
	size_t filter_count;

	struct peer_facts *peers; /* the caller frees it */
	size_t peer_count;
	struct ip_address outsider, outsider_holds; /* a machine that is no peer, and the first announced address that it holds */

	struct server_list servers;         /* the caller frees these two */
	struct handshake_facts *handshakes; /* by server id */
	struct neighbour_facts neighbours, neighbours6;
	struct way_facts ways;
	/* Rows of agent/supervisor/faults.h, which the caller frees. Clients have contradicted a doubt. A risk may be harmless. */
	json_t *faults, *doubts, *risks;

	struct ipv6_facts ipv6;

	bool is_static;
	char edited_file[256];   /* static mode's, if it differs from the one in force */
	char bypassed_rule[160]; /* the first rule of the host's firewall that would filter a frontend */

	bool lacks_mesh; /* DP_NO_MESH_FILE */

	/* The host. */
	bool missing[FEATURES];
	enum firewall firewall;
	cpu_set_t online_cpus, nohz_full_cpus;
};

/* Features, CPUs and firewall. Trying a feature loads its module. */
void facts_of_host(struct facts *facts, const char *pin_dir);
/* All about the uplink; ifindex 0: the interface of the default route. */
void facts_of_uplink(struct facts *facts, uint32_t ifindex);
/* Routes to facts->peers, and what pings and one datagram from source_be find out. Takes a few seconds at most. */
void facts_of_paths(struct facts *facts, struct ip_address source);
/* The servers, and what their flows show. names must outlive the facts. */
void facts_of_servers(struct facts *facts, const struct dp_view *view, const struct names *names, const char *run_dir);
/* After that: tries the ways to them, and adds the faults that the daemon knows. Takes about 10 s at most. */
void facts_of_ways(struct facts *facts, const char *pin_dir, const char *run_dir);
/* After that: whether a default route exists, and the daemon's doubts about addresses that the neighbours bear out. Takes 1 s. */
void facts_of_neighbours(struct facts *facts, const char *run_dir);
/* Settings that someone has made and that have no effect. */
void facts_of_settings(struct facts *facts, const struct lb_tables *tables, const char *run_dir);
/* After facts_of_uplink. names may be NULL. */
void facts_of_ipv6(struct facts *facts, const struct lb_tables *tables, const struct names *names);

/* For those: the first line of a file in /proc or /sys; false if there is none. */
__attribute__((format(printf, 3, 4))) bool facts_read_line(char *line, size_t size, const char *format, ...);
/* Adds the CPUs of a list such as "0-3,8". */
void facts_add_cpus(cpu_set_t *cpus, const char *list);
#endif
