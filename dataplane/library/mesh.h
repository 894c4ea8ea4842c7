/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_MESH_H
#define FL_DATAPLANE_LIBRARY_MESH_H
/*
 * A load balancer's configuration, as the library's rules read it. The library stages one from its caller's structs,
 * and static mode parses one from its file. An entry with a name stands in its place among the backends, and forwards nothing. The
 * supervisor (agent/supervisor/) derives the mesh in force from it: with the names' servers, the overrides and the verdicts.
 *
 * A mesh is a value: make it, look at it, free it. One thread at a time.
 */
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/dataplane.h"
#include "lbtables/ip_address.h"
#include "lbtables/lb_limits.h"

struct check_spec;

enum {
	MESH_NODES_MAX = 4096,
	MESH_NAME_MAX = 64, /* with the final 0; [A-Za-z0-9][A-Za-z0-9_.-]* */
	MESH_SERVICES_MAX = 65535,
	MESH_FRONTENDS_MAX = 1 << 19, /* ports times their addresses */
	MESH_FLOATING_MAX = 128,
	MESH_CONNECTIONS_MAX = 1000000,
	MESH_TIMEOUT_S_MAX = 30 * 24 * 3600,
	MESH_FLOWS_MIN = 1024,
	MESH_FLOWS_MAX = 1 << 28,
	MESH_SLOTS_MIN = LB_RING_SIZE_DEFAULT,
	MESH_SLOTS_MAX = 1 << 28,
	MESH_BACKENDS_MIN = 16,
	MESH_BACKENDS_MAX = 1 << 22,
	MESH_VNI_MAX = (1 << 24) - 1,
	MESH_VNI_DEFAULT = 4096,
	MESH_VXLAN_PORT_DEFAULT = 4789,
};

#define MESH_NO_NODE UINT32_MAX

struct mesh_addresses6 {
	struct in6_addr *at;
	uint32_t count;
};

struct static_node {
	char name[MESH_NAME_MAX];
	struct in_addr vtep;
	struct in6_addr vtep6; /* if vtep is an alias (lbtables/packet/lb_tunnel6.h): the address */
	struct in_addr *addresses;
	uint32_t address_count;
	struct mesh_addresses6 addresses6;
	uint32_t mtu; /* 0: not given */
	bool drained, down;
};

/* A network namespace on a node, or a server. */
struct static_backend {
	uint32_t node;                /* index into nodes; MESH_NO_NODE: a server */
	uint32_t position;            /* of its entry among the configured backends */
	struct ip_address address;    /* of a namespace: IPv4 */
	uint16_t weight, file_weight; /* they differ by an override (agent/supervisor/overrides.h) */
	enum dp_state state, file_state;
	/* Of a namespace. */
	uint8_t mac[ETH_ALEN];
	char interface[IF_NAMESIZE]; /* "" where not given */
	struct in_addr gateway;      /* 0 where not given */
	struct in6_addr address6;    /* likewise */
	/* Of a server. */
	uint16_t port;   /* 0: each published port's target */
	uint8_t forward; /* enum lb_forward, never LB_FORWARD_LOCAL */
	bool backup;
	uint16_t rank;            /* of a backup, as in struct director_server */
	uint16_t record_weight;   /* of its SRV record, which multiplies that of the name; 0: none */
	bool failed;              /* by its health check */
	bool is_pending;          /* with failed: only for lack of a first result, so it keeps its connections */
	bool is_closed;           /* with failed: its check asks no more than a client's handshake does */
	uint32_t max_connections; /* 0: the service's */
	struct check_spec *check; /* NULL: the service's */
	char *check_text;
	char *name; /* in DNS. With an address too, it has come of the entry that owns this and the check */
};

struct static_service {
	char name[MESH_NAME_MAX];
	struct dp_port *ports;
	uint32_t port_count;
	struct static_backend *backends;
	uint32_t backend_count;
	struct balancing balancing;
	uint32_t ring_size; /* 0: by number of backends */
	struct access_range *allowed;
	uint32_t allowed_count; /* 0: all */
	struct access_range *denied;
	uint32_t denied_count;
	struct access_range *admitted; /* by mesh_service_admit, if any is denied */
	uint32_t admitted_count;
	bool has_servers; /* its backends, if any, are servers; the rest is for them */
	uint8_t forward;  /* enum lb_forward, of the servers that name none */
	struct ip_address *sources;
	uint32_t source_count;
	struct director_options server_options;
	struct check_spec *check; /* NULL: none */
	char *check_text;
	struct static_backend *named; /* only in force: the entries with a name, which `backends` then lacks */
	uint32_t named_count;
	uint32_t idle_nodes;     /* a bit for each of the first nodes that is no director with copies of its flows */
	uint32_t replying_nodes; /* those that have the copies without directing it, because they may hold one of its sources */
	bool has_spares;         /* some of its directors have no copies */
	bool is_leaving;         /* this node directs it only for a handover, which its peers do not know */
	bool has_stray_source;   /* a node without the copies may hold one of its sources */
	bool is_reply_only;      /* this node does not direct it: it takes no clients and checks no servers, but passes replies */
	uint32_t *owners;        /* how many meshes share its arrays; NULL: one */
};

/* How messages begin (position.h). */
enum mesh_naming {
	MESH_BY_INDEX, /* services[2].ports[0]:      for a file's author */
	MESH_BY_KEY,   /* services["web"].ports[0]:  for the library's caller */
	MESH_IN_WORDS, /* service web:               for a log's reader */
	MESH_UNNAMED,  /* .ports[0]:                 for a manager, who knows the service's position */
};

struct mesh {
	enum mesh_naming naming;
	const char *file_name;    /* precedes a position; borrowed, and may be NULL */
	uint32_t self;            /* index into nodes, if there are any */
	char name[MESH_NAME_MAX]; /* of a node that is alone; "": not given */
	char uplink[IF_NAMESIZE]; /* "": not given */
	uint32_t vni;
	uint16_t vxlan_port;
	bool has_key;
	uint8_t key[16];
	uint8_t sync_key[16]; /* zeros: not given */
	struct in_addr *vips;
	uint32_t vip_count;
	struct mesh_addresses6 vips6;
	struct ip_address floating[MESH_FLOATING_MAX];
	uint32_t floating_count;
	uint16_t sync_port; /* 0: not given */
	bool no_sync;
	bool has_old_nodes; /* some may be of a release that has no reply-only services */
	uint8_t families;   /* of services that name none; 0: not given */
	struct static_node *nodes;
	uint32_t node_count;  /* 0: this node is alone, and answers at all its addresses */
	uint32_t spare_count; /* the last of the nodes, with which this one exchanges no flows */
	struct static_service *services;
	uint32_t service_count;
	uint64_t flows_max, slots_max, backends_max; /* 0: default */
	uint32_t tcp_timeout_s, udp_timeout_s;       /* 0: default */
	struct access_rules rules;                   /* borrowed from static mode */
};

static inline bool mesh_is_loopback(struct in_addr address)
{
	return ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET;
}

static inline bool mesh_addresses_have(const struct in_addr *addresses, uint32_t count, struct in_addr address)
{
	for (uint32_t i = 0; i < count; i++)
		if (addresses[i].s_addr == address.s_addr)
			return true;
	return false;
}

static inline bool mesh_sources_have(const struct ip_address *sources, uint32_t count, struct ip_address address)
{
	for (uint32_t i = 0; i < count; i++)
		if (ip_address_equals(sources[i], address))
			return true;
	return false;
}

/* Looks in the list of the address's family. */
static inline bool mesh_either_has(const struct in_addr *addresses, uint32_t count, const struct mesh_addresses6 *addresses6,
				   struct ip_address address)
{
	for (uint32_t i = 0; i < addresses6->count; i++)
		if (ip_address_equals(ip_address_of6(addresses6->at[i]), address))
			return true;
	return !ip_address_is6(address) && mesh_addresses_have(addresses, count, ip_address_to4(address));
}

/* BALANCING_IPV* */
static inline uint8_t mesh_family_of(struct ip_address address)
{
	return ip_address_is6(address) ? BALANCING_IPV6 : BALANCING_IPV4;
}

static inline bool mesh_is_name(const struct static_backend *entry)
{
	return entry->name && !ip_address_is_set(entry->address);
}

static inline bool mesh_has_names(const struct static_service *service)
{
	for (uint32_t i = 0; service->has_servers && i < service->backend_count; i++)
		if (service->backends[i].name)
			return true;
	return service->named_count;
}

/* NULL: none. */
static inline const struct check_spec *mesh_server_check(const struct static_service *service, const struct static_backend *server)
{
	return server->check ? server->check : service->check;
}

static inline bool mesh_is_resolved(const struct static_backend *server)
{
	return server->name && ip_address_is_set(server->address);
}

static inline uint16_t mesh_gue_port(const struct static_service *service)
{
	return (uint16_t)(service->server_options.gue_port ?: DIRECTOR_GUE_PORT);
}

/* Where a server listens for a published port. */
static inline uint16_t mesh_server_port(const struct static_backend *server, const struct dp_port *port)
{
	return server->port ? server->port : port->target;
}

/* Whether both listen on the same port for each of the service's ports. */
static inline bool mesh_servers_share_ports(const struct static_service *service, const struct static_backend *a,
					    const struct static_backend *b)
{
	if (!a->port == !b->port)
		return a->port == b->port;
	for (uint32_t i = 0; i < service->port_count; i++)
		if (service->ports[i].last || mesh_server_port(a, &service->ports[i]) != mesh_server_port(b, &service->ports[i]))
			return false;
	return true;
}

static inline bool mesh_has_servers(const struct mesh *mesh)
{
	for (uint32_t i = 0; i < mesh->service_count; i++)
		if (mesh->services[i].has_servers && mesh->services[i].backend_count)
			return true;
	return false;
}

/* The state in force: a backend goes down with its node. A node that reads its own entry as down is
 * evidently alive, so its backends keep their open connections. */
static inline enum dp_state mesh_backend_state(const struct mesh *mesh, const struct static_backend *backend)
{
	if (backend->node == MESH_NO_NODE)
		return backend->state;
	if (backend->state == DP_ACTIVE && mesh->nodes[backend->node].drained)
		return DP_DRAIN;
	if (backend->state == DP_DOWN || !mesh->nodes[backend->node].down)
		return backend->state;
	return backend->node == mesh->self ? DP_DRAIN : DP_DOWN;
}

/* "active", "drain", "down"; ends with NULL. */
extern const char *const mesh_state_names[];

/* The copy shares the arrays of those services that count their owners, which all must. NULL: no memory. */
struct mesh *mesh_copy(const struct mesh *mesh);
void mesh_service_release(struct static_service *service);
void mesh_nodes_free(struct static_node *nodes, uint32_t count);
void mesh_free(struct mesh *mesh);
/* For a reader that has filled in `allowed` and `denied`. 0 or -ENOMEM. */
int mesh_service_admit(struct static_service *service);

/* NULL: there is none. port: the backend's own, or 0. */
const struct static_service *mesh_find_service(const struct mesh *mesh, const char *name);
struct static_backend *mesh_find_backend(const struct static_service *service, struct ip_address address, uint16_t port);
/* Whether the service's names stand for their IPv6 addresses. */
bool mesh_names_are_ipv6(const struct mesh *mesh, const struct static_service *service);
/* NULL: no listed node has the address. */
const struct static_node *static_node_at(const struct mesh *mesh, struct ip_address address);
bool static_names_address(const struct static_service *service, struct ip_address address);

/* The defaults: a node answers at its VTEP alone (0 or -ENOMEM), and a namespace's MAC holds its address. */
int mesh_node_default_addresses(struct static_node *node);
void mesh_backend_default_mac(struct static_backend *backend);
#endif
