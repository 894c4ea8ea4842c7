/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_MAP_LIST_H
#define FL_BPF_MAP_LIST_H
/*
 * Every map of the load balancer, one row each. The programs declare their maps from it (maps.h), and the driver pins,
 * sizes, grows, maps and removes them by it (dataplane/kernel/load/map_rows.h).
 *
 *   X(id, name, kind, key, value, entries at full size, life, mapping)
 *
 * kind     TABLE is an mmapable array: the writer fills an entry in place, and publishes it with one store.
 *          A HOLDER has room for a TABLE of one value, and BUFFERS for ring buffers. They take memory once a reader adds them.
 * life     KEPT                   pinned by its name, so that a new daemon finds it
 *          GROWS(group, carry)    pinned; may start smaller (enum fl_size), and enum map_carry says how it is copied then
 *          RENEWED(group, carry)  pinned; a growth of that group, or of ANY, replaces it by one of the same size
 *          UNPINNED               each start of the driver makes it anew
 * mapping  enum map_mapping: when the driver has a TABLE in its address space
 */
#include "bpf/counters.h"
#include "bpf/cpu.h"
#include "bpf/outgoing_key.h"
#include "bpf/route_marks.h"
#include "bpf/sizes.h"
#include "bpf/slots.h"
#include "bpf/steer_limits.h"
#include "lbtables/director/lb_event_types.h"
#include "lbtables/frontend/lb_flood_types.h"
#include "lbtables/frontend/lb_outcome_types.h"
#include "lbtables/overlay/lb_overlay_types.h"
#include "lbtables/packet/lb_tunnel6.h"

enum {
	FL_BACKEND_ENTRIES = LB_BACKENDS_DEFAULT + LB_ROSTER_ROOM,
	FL_CONN_ENTRIES = LB_CONN_GROUPS_DEFAULT * LB_CONN_WAYS,
	FL_HELD_MAX = 256,
	FL_INNER_LINKS_MAX = 64,
	FL_LAST_ASKED = 1 << 12,
};

/* In fl_buffers: one for each watch, and the one that wakes the copies' thread. */
enum { FL_BUFFER_DOORBELL = LB_WATCHES, FL_BUFFERS };

/* In fl_inner_links: the families that the kernel forwards from the link. */
enum { FL_INNER_IPV4 = 1, FL_INNER_IPV6 = 2 };

/* Four u16 slots of a ring: an array's element is 8 bytes at least. */
struct fl_slots {
	uint16_t slot[4];
};

struct fl_held_key {
	struct lb_fragment_key datagram;
	uint32_t number; /* in the order of arrival */
};

struct fl_cutter {
	uint32_t out, in; /* flcut0, flcut1; 0: there is none */
};

struct fl_encryption_status {
	uint8_t bytes[LB_ENCRYPTION_STATUS_SIZE];
};

/* clang-format off */
/* All objects that decide on packets or sockets have these. A reader needs those up to the tasks' counters; an earlier release
 * may lack any other. */
#define FL_MESH_MAPS(X) \
	X(CONFIG, fl_config, TABLE, uint32_t, struct lb_config, 1, RENEWED(ANY, BYTES), ALWAYS) \
	X(PORTS, fl_ports, TABLE, uint32_t, struct lb_port, LB_PORTS_MAX, KEPT, AWAKE) \
	X(RINGS, fl_rings, TABLE, uint32_t, struct lb_ring, LB_RINGS_DEFAULT, GROWS(RINGS, BYTES), FRONT_AWAKE) \
	X(SLOTS, fl_slots, TABLE, uint32_t, struct fl_slots, LB_SLOTS_DEFAULT / 4, GROWS(SLOTS, BYTES), FRONT_AWAKE) \
	X(BACKENDS, fl_backends, TABLE, uint32_t, union lb_backend, FL_BACKEND_ENTRIES, GROWS(BACKENDS, BYTES), FRONT) \
	X(TASKS, fl_tasks, TABLE, uint32_t, struct lb_task, LB_TASKS_MAX, GROWS(TASKS, BYTES), AWAKE) \
	X(VIAS, fl_vias, TABLE, uint32_t, struct lb_via, LB_VIAS_MAX, GROWS(VIAS, BYTES), AWAKE) \
	X(INDEX, fl_index, TABLE, uint32_t, struct lb_index_bucket, LB_INDEX_BUCKETS_MAX, GROWS(INDEX, INDEX), AWAKE) \
	X(FLOWS, fl_flows, TABLE, uint32_t, struct lb_flow_bucket, LB_FLOW_BUCKETS_DEFAULT, GROWS(FLOWS, FLOWS), RARELY) \
	X(FRAGMENTS, fl_fragments, LRU, struct lb_fragment_key, struct lb_fragment, LB_FRAGMENTS_DEFAULT, KEPT, NEVER) \
	X(ALIASES, fl_aliases, LRU, struct lb_alias_key, struct lb_alias, LB_ALIASES_DEFAULT, GROWS(NETWORKS, NOTHING), NEVER) \
	X(BACKEND_STATS, fl_backend_stats, PER_CPU, uint32_t, struct lb_backend_counters, FL_BACKEND_ENTRIES, \
	  GROWS(BACKENDS, COUNTERS), NEVER) \
	X(TASK_STATS, fl_task_stats, PER_CPU, uint32_t, struct lb_task_counters, LB_TASKS_MAX, GROWS(TASKS, COUNTERS), NEVER) \
	X(ACCESS, fl_access, TABLE, uint32_t, struct lb_access, LB_ACCESS_ROWS, GROWS(ACCESS, BYTES), FRONT_AWAKE) \
	X(SETTINGS, fl_settings, TABLE, uint32_t, struct lb_settings, LB_RINGS_DEFAULT, GROWS(RINGS, BYTES), FRONT_AWAKE) \
	X(LOADS, fl_loads, TABLE, uint32_t, int64_t, LB_TASKS_MAX, GROWS(TASKS, BYTES), RARELY) /* the census corrects them */ \
	X(BINDINGS, fl_bindings, TABLE, uint32_t, struct lb_flow_bucket, LB_BINDING_BUCKETS, GROWS(BINDINGS, CACHE), RARELY) \
	X(FLOODS, fl_floods, TABLE, uint32_t, struct lb_floods, 1, KEPT, NEVER) \
	X(SYN_TIMES, fl_syn_times, TABLE, uint32_t, struct lb_syn_times, 1, KEPT, NEVER) \
	/* not 0: fl_aliases, which only 0.1.0 fills, is empty */ \
	X(NO_ALIAS, fl_no_alias, ARRAY, uint32_t, uint32_t, 1, KEPT, NEVER) \
	X(SPILL, fl_spill, HASH, struct lb_spill_key, uint64_t, LB_SPILL_DEFAULT, GROWS(FLOWS, KEYS), NEVER) \
	X(MARKS, fl_marks, ARRAY, uint32_t, uint64_t, LB_MARKS, KEPT, NEVER) \
	X(REDIRECTS, fl_redirects, ARRAY, uint32_t, struct lb_redirect_bucket, LB_REDIRECT_BUCKETS, \
	  GROWS(REDIRECTS, CACHE), NEVER) \
	X(OUTGOING, fl_outgoing, HASH, struct fl_outgoing_key, uint32_t, FL_OUTGOING_MAX, GROWS(OUTGOING, KEYS), NEVER) \
	X(SIZES, fl_sizes, ARRAY, uint32_t, struct fl_sizes, 1, KEPT, NEVER) \
	X(COUNTERS, fl_counters, PER_CPU, uint32_t, struct fl_counters, 1, KEPT, NEVER) \
	X(TASK_OUTCOMES, fl_task_outcomes, PER_CPU, uint32_t, struct lb_outcome_counters, LB_TASKS_MAX, \
	  GROWS(TASKS, COUNTERS), NEVER) \
	X(WATCHES, fl_watches, TABLE, uint32_t, struct lb_watches, 1, KEPT, NEVER) \
	X(BUFFERS, fl_buffers, BUFFERS, uint32_t, void, FL_BUFFERS, KEPT, NEVER) \
	X(PATHS, fl_paths, HASH, uint32_t, uint32_t, LB_PATHS_MAX, UNPINNED, NEVER) /* struct lb_path by VTEP */ \
	/* a bit for each slot of fl_ipv6_tc that has a program */ \
	X(FILLED, fl_filled, ARRAY, uint32_t, uint32_t, 1, UNPINNED, NEVER) \
	X(ROUTE_MARKS, fl_route_marks, ARRAY, uint32_t, struct fl_route_marks, 1, UNPINNED, NEVER) \
	X(CPU, fl_cpu, PER_CPU, uint32_t, struct fl_cpu, 1, UNPINNED, NEVER)

/* Overlay networks, for tc and the socket hooks. */
#define FL_OVERLAY_MAPS(X) \
	X(ENDPOINTS, fl_endpoints, HASH, struct lb_endpoint_key, struct lb_endpoint, LB_ENDPOINTS_MAX, \
	  GROWS(NETWORKS, NOTHING), NEVER) \
	X(LINKS, fl_links, HASH, uint32_t, struct lb_link, LB_LINKS_MAX, GROWS(NETWORKS, NOTHING), NEVER) \
	X(MEMBERS, fl_members, HASH, struct lb_member_key, uint32_t, LB_MEMBERS_MAX, GROWS(NETWORKS, NOTHING), NEVER) \
	X(SUBNETS, fl_subnets, TRIE, struct lb_subnet_key, uint32_t, LB_SUBNETS_MAX, KEPT, NEVER) \
	X(NEAR, fl_near, ARRAY, uint32_t, uint64_t, LB_NEAR_WORDS, KEPT, NEVER) \
	X(VIP_COUNTS, fl_vip_counts, HASH, struct lb_member_key, uint64_t, LB_VIP_COUNTS_MAX, GROWS(NETWORKS, NOTHING), NEVER)

/* For tc alone. A growth renews the program arrays, because old programs must not call new ones, which use other tables. */
#define FL_TC_MAPS(X) \
	X(VIP_FLOWS, fl_vip_flows, HASH, struct lb_vip_key, struct lb_vip_entry, LB_VIP_ENTRIES_MAX, \
	  GROWS(NETWORKS, NOTHING), NEVER) \
	X(VIP_QUEUE, fl_vip_queue, QUEUE, void, struct lb_vip_key, LB_VIP_QUEUE_MAX, GROWS(NETWORKS, NOTHING), NEVER) \
	X(VIP_DIRECT, fl_vip_direct, ARRAY, uint32_t, uint32_t, LB_VIP_DIRECT_SLOTS, GROWS(NETWORKS, NOTHING), NEVER) \
	X(HAIRPINS, fl_hairpins, ARRAY, uint32_t, struct lb_hairpin, LB_HAIRPIN_SLOTS, KEPT, NEVER) \
	X(IPSEC, fl_ipsec, ARRAY, uint32_t, struct lb_ipsec, 1, KEPT, NEVER) \
	X(POLICIES, fl_policies, TRIE, struct lb_policy_key, struct lb_policy_list, 2 * LB_POLICIES_MAX, KEPT, NEVER) \
	X(POLICIES6, fl_policies6, TRIE, struct lb_policy_key6, struct lb_policy_list, 2 * LB_POLICIES_MAX, KEPT, NEVER) \
	X(VTEPS6, fl_vteps6, TRIE, struct lb_vtep6_key, struct lb_vtep6, LB_VTEPS6_MAX, KEPT, NEVER) \
	X(ENCRYPTED, fl_encrypted, TRIE, struct lb_encrypted_key, uint32_t, LB_ENCRYPTED_MAX, KEPT, NEVER) \
	X(KEY_WAYS, fl_key_ways, HASH, uint32_t, struct lb_key_way, LB_KEY_WAYS_MAX, GROWS(NETWORKS, NOTHING), NEVER) \
	X(KEY_DEVICES, fl_key_devices, ARRAY, uint32_t, uint32_t, 2, KEPT, NEVER) \
	X(ENCRYPTION, fl_encryption, ARRAY, uint32_t, struct fl_encryption_status, 1, KEPT, NEVER) \
	X(INNER_LINKS, fl_inner_links, HASH, uint32_t, uint8_t, FL_INNER_LINKS_MAX, KEPT, NEVER) /* by ifindex */ \
	X(IPV6_TC, fl_ipv6_tc, CALLS, uint32_t, uint32_t, FL_IPV6_SLOTS, RENEWED(ANY, NOTHING), NEVER) \
	X(HELD, fl_held, HASH, struct fl_held_key, struct fl_held, 2 * FL_HELD_MAX, UNPINNED, NEVER) /* the queue is the limit */ \
	X(HELD_ORDER, fl_held_order, QUEUE, void, struct fl_held_key, FL_HELD_MAX, UNPINNED, NEVER) \
	X(CUTTERS, fl_cutters, ARRAY, uint32_t, struct fl_cutter, 1, UNPINNED, NEVER) \
	X(FOLLOWS, fl_follows, ARRAY, uint32_t, uint64_t, 1, UNPINNED, NEVER) /* until when the daemon follows new addresses */ \
	X(STAGES, fl_stages, CALLS, uint32_t, uint32_t, FL_STAGES, UNPINNED, NEVER) /* dataplane/kernel/load/stages.h pins it */

/* From the node's first server until a detach. Without servers each has one entry, and is not pinned. */
#define FL_SERVERS_MAPS(X) \
	X(POOLS, fl_pools, TABLE, uint32_t, struct lb_pool, LB_POOLS_MAX, GROWS(POOLS, BYTES), ALWAYS) \
	X(CELLS, fl_cells, TABLE, uint32_t, struct fl_slots, LB_CELLS_DEFAULT / 4, GROWS(CELLS, BYTES), LARGE_AWAKE) \
	X(SERVERS, fl_servers, TABLE, uint32_t, struct lb_server, LB_SERVERS_MAX, GROWS(SERVERS, BYTES), ALWAYS) \
	X(TAGS, fl_tags, TABLE, uint32_t, uint64_t, LB_CONN_GROUPS_DEFAULT, GROWS(CONNS, FLOWS), LARGE) \
	X(CONNS, fl_conns, TABLE, uint32_t, struct lb_conn, FL_CONN_ENTRIES, GROWS(CONNS, FLOWS), LARGE_AWAKE) \
	X(LEASES, fl_leases, TABLE, uint32_t, struct lb_lease_bucket, LB_CONN_GROUPS_DEFAULT / 2, GROWS(CONNS, FLOWS), \
	  LARGE_AWAKE) \
	X(SERVER_LOADS, fl_server_loads, TABLE, uint32_t, uint64_t, LB_SERVERS_MAX, RENEWED(CONNS, FLOWS), ALWAYS) \
	X(DIRECTOR, fl_director, TABLE, uint32_t, struct lb_director, 1, RENEWED(CONNS, BYTES), ALWAYS) \
	X(DIRECTOR_STATE, fl_director_state, TABLE, uint32_t, struct lb_director_state, 1, KEPT, ALWAYS) \
	X(EVENTS, fl_events, HOLDER, uint32_t, struct lb_events, 1, KEPT, NEVER) \
	X(SERVER_STATS, fl_server_stats, PER_CPU, uint32_t, struct lb_task_counters, LB_SERVERS_MAX, \
	  GROWS(SERVERS, COUNTERS), NEVER) \
	X(SERVER_OUTCOMES, fl_server_outcomes, PER_CPU, uint32_t, struct lb_outcome_counters, LB_SERVERS_MAX, \
	  GROWS(SERVERS, COUNTERS), NEVER)

/* From the node's first IPv6 frontend or network until a detach. */
#define FL_IPV6_MAPS(X) \
	X(CONFIG6, fl_config6, TABLE, uint32_t, struct lb_config6, 1, KEPT, ALWAYS) \
	X(PORTS6, fl_ports6, TABLE, uint32_t, struct lb_port, LB_PORTS_MAX, KEPT, ALWAYS) \
	X(SETTINGS6, fl_settings6, TABLE, uint32_t, struct lb_settings6, LB_RINGS_DEFAULT, GROWS(RINGS, BYTES), ALWAYS) \
	X(ADDRESSES6, fl_addresses6, TABLE, uint32_t, struct lb_address6, LB_ADDRESSES6_MAX, KEPT, ALWAYS) \
	X(TASKS6, fl_tasks6, TABLE, uint32_t, struct lb_addr6, LB_TASKS_MAX, GROWS(TASKS, BYTES), ALWAYS) \
	X(FLOWS6, fl_flows6, TABLE, uint32_t, struct lb_flow_bucket6, LB_FLOW_BUCKETS_DEFAULT, GROWS(FLOWS, FLOWS), RARELY) \
	X(SPILL6, fl_spill6, HASH, struct lb_spill_key, struct lb_spilled6, LB_SPILL_DEFAULT, GROWS(FLOWS, KEYS), NEVER)

/* From the first IPv6 server, or IPv6 frontend of servers, until a detach. */
#define FL_SERVERS6_MAPS(X) \
	X(POOLS6, fl_pools6, TABLE, uint32_t, struct lb_pool6, LB_POOLS_MAX, GROWS(POOLS, BYTES), ALWAYS) \
	X(SERVERS6, fl_servers6, TABLE, uint32_t, struct lb_server6, LB_SERVERS_MAX, GROWS(SERVERS, BYTES), ALWAYS) \
	X(CONNS6, fl_conns6, TABLE, uint32_t, struct lb_conn6, FL_CONN_ENTRIES, GROWS(CONNS, FLOWS), LARGE_AWAKE)

/* The attached XDP program's. The kernel ties a program array to one kind of caller, so libxdp's dispatcher has another. */
#define FL_XDP_MAPS(X) \
	X(IPV6_XDP, fl_ipv6_xdp, CALLS, uint32_t, uint32_t, FL_IPV6_SLOTS, RENEWED(ANY, NOTHING), NEVER) \
	X(IPV6_DISPATCHED, fl_ipv6_xdp_dispatched, CALLS, uint32_t, uint32_t, FL_IPV6_SLOTS, RENEWED(ANY, NOTHING), NEVER) \
	X(XSKS, xsks_map, XSKS, uint32_t, uint32_t, FL_STEER_QUEUES, KEPT, NEVER) /* by RX queue; fairlead-dpdk fills it */

/* The socket hooks', which dataplane/kernel/apply/sockets.c pins. */
#define FL_SOCKETS_MAPS(X) \
	X(NAMESPACES, fl_namespaces, HASH, uint64_t, uint8_t, LB_TASKS_MAX, KEPT, NEVER) \
	X(SOCKETS, fl_sockets, STORAGE, int, struct fl_peers, 0, KEPT, NEVER) \
	X(CONNECTIONS, fl_connections, ARRAY, uint32_t, struct fl_connection, FL_CONNECTIONS, GROWS(SOCKETS, CACHE), NEVER) \
	X(LAST_ASKED, fl_last_asked, ARRAY, uint32_t, struct fl_connection, FL_LAST_ASKED, UNPINNED, NEVER)
/* clang-format on */
#endif
