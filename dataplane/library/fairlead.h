/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_FAIRLEAD_H
#define FL_DATAPLANE_LIBRARY_FAIRLEAD_H
/*
 * libfairlead: Fairlead's layer 4 load balancer, driven by your program. The manual is embedding.md.
 *
 *	fairlead_open(&options, &lb);
 *	fairlead_service_set(lb, &service);
 *	fairlead_commit(lb);
 *	while (poll(fairlead_fd(lb)))
 *		fairlead_work(lb);
 *
 * Errors.  A function that returns int returns a negative errno on failure, and fairlead_last_error() then names the
 * fault and its cure. So does fairlead_error(), for a caller that changes threads, as one in Go does.
 *
 * Structs.  Each begins with its size, so that later releases can append fields. Zero the struct, set size to its
 * sizeof (FAIRLEAD_INIT does both), and fill in the fields that you need: zero always selects the default. The elements
 * of an array all have the same size. The library refuses a struct with -E2BIG if a byte beyond the fields that it
 * knows is not zero, and it zeroes such bytes in results. Addresses and ranges never grow, and have no size.
 *
 * Memory.  The library copies its arguments, and keeps no pointer but the log callback and its context.
 *
 * Threads.  One thread at a time may use a handle; it need not always be the same, but it must be in the same network
 * namespace. Functions without a handle are thread-safe. A child of fork() must not use its parent's handle. It
 * does not inherit the writer's lock.
 *
 * The process.  The library prints nothing, starts no process and installs no signal handler. It may start threads of
 * its own, which block all signals and end in fairlead_close(). Its descriptors are close-on-exec.
 *
 * Numbers, ports included, are in host byte order.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

#define FAIRLEAD_INIT(pointer) ((void)memset((pointer), 0, sizeof(*(pointer))), (void)((pointer)->size = sizeof(*(pointer))))

/* The release of the library that runs, such as "0.2.0". */
const char *fairlead_version(void);

/* The calling thread's last failure, as one line. Never NULL; valid until the thread's next call of the library. */
const char *fairlead_last_error(void);

/* ---- Addresses ------------------------------------------------------------------------------------------------ */

/* Also the bits of a set of families. */
enum fairlead_family { FAIRLEAD_IPV4 = 1, FAIRLEAD_IPV6 = 2 };

struct fairlead_address {
	uint32_t family;   /* enum fairlead_family; 0: no address */
	uint8_t bytes[16]; /* in network byte order; IPv4 uses the first 4 */
};

/* Both ends are included, and have the same family. */
struct fairlead_range {
	struct fairlead_address first, last;
};

enum { FAIRLEAD_ADDRESS_TEXT_SIZE = 46 };

/* "192.0.2.1" or "2001:db8::1". After -EINVAL, *address holds a value that every other function refuses. */
int fairlead_address_parse(const char *text, struct fairlead_address *address);
/* An address, or a prefix such as "10.0.0.0/8". It fails in the same way. */
int fairlead_range_parse(const char *text, struct fairlead_range *range);
/* Returns text, which is empty for no address. */
const char *fairlead_address_format(const struct fairlead_address *address, char text[FAIRLEAD_ADDRESS_TEXT_SIZE]);

/* ---- The handle ----------------------------------------------------------------------------------------------- */

struct fairlead;

enum fairlead_mode {
	/* The kernel forwards. These modes need root. */
	FAIRLEAD_MODE_AUTO = 0, /* XDP if the uplink's driver runs it natively, else tc */
	FAIRLEAD_MODE_XDP = 1,
	FAIRLEAD_MODE_TC = 2,
	/* The caller's own packet loop forwards. It needs no privilege, and changes nothing on the machine. */
	FAIRLEAD_MODE_IN_PROCESS = 3
};

enum fairlead_open_flags {
	/* In the first commit, a route or an address that the machine still lacks is a warning, and no error. */
	FAIRLEAD_AWAIT_NETWORK = 1 << 0
};

struct fairlead_options {
	size_t size;
	uint32_t mode;       /* enum fairlead_mode */
	uint32_t flags;      /* enum fairlead_open_flags */
	const char *uplink;  /* the interface towards clients and nodes; NULL: that of the default route */
	const char *pin_dir; /* for the pinned BPF objects; NULL: /sys/fs/bpf/fairlead */
	const char *run_dir; /* for the writer's lock and the hash key; NULL: /run/fairlead */
	/* Processes in this cgroup v2 directory reach the services at localhost, through socket hooks. "": the root
	 * cgroup. NULL: no hook is attached. */
	const char *cgroup;
	/* Receives warnings and events, one line without a newline in each call. It runs inside your calls of the library,
	 * and must not use the handle. NULL: they are discarded. */
	void (*log)(void *context, const char *line);
	void *log_context;
	/* The capacity of new tables, as "limits" in mesh.json. Adopted tables keep theirs. With 0 the kernel's tables
	 * start small and grow (docs/limits.md): a commit or fairlead_work() then takes about a second. */
	uint64_t max_flows, max_slots, max_backends;

	/* FAIRLEAD_MODE_IN_PROCESS only, which needs all but min_flows. They describe the link that your loop serves. */
	const struct fairlead_address *addresses; /* the node's own; the first of each family is its source towards servers */
	size_t address_count;
	uint64_t min_flows; /* connections to servers for which there is room before the table first grows; 0: 16,384 */
	uint8_t mac[6];
	uint16_t mtu;

	/* In the kernel modes, for the services with a log (connection-log.md): a file's full path. NULL: the journal. */
	const char *connection_log;
};

/*
 * Makes a handle with an empty configuration, and makes it the machine's one writer. Forwarding is not touched until
 * the first commit. options may be NULL.
 *
 * -EBUSY: another handle or a fairleadd is the writer. -ENODEV: there is no such uplink.
 */
int fairlead_open(const struct fairlead_options *options, struct fairlead **lb);

/* The last failure of a call with this handle, other than fairlead_worker_open(). Never NULL; valid until its next failure. */
const char *fairlead_error(const struct fairlead *lb);

/* Frees the handle, which may be NULL. The kernel goes on forwarding, and the next writer adopts its connections. */
void fairlead_close(struct fairlead *lb);

/* Removes the kernel's data plane, whichever writer attached it, and so ends its connections. The handle keeps its
 * configuration, and a later commit attaches a new data plane. */
int fairlead_detach(struct fairlead *lb);

/* ---- Staging a configuration ----------------------------------------------------------------------------------
 *
 * These functions change only the handle's staged configuration; packets see nothing of it before fairlead_commit().
 * A call that fails stages nothing. Fields have the meaning and the limits of mesh.json's keys (mesh-file.md,
 * servers.md). A name has 1 to 63 letters, digits, "_", "." and "-", and begins with a letter or a digit.
 */

enum { FAIRLEAD_KEY_SIZE = 16 };

enum fairlead_settings_flags {
	FAIRLEAD_NO_SYNC = 1 << 0 /* the nodes do not copy their flows to each other, as in process they never do */
};

struct fairlead_settings {
	size_t size;
	const struct fairlead_address *vips; /* addresses at which every node answers, besides its own */
	size_t vip_count;
	/* FAIRLEAD_KEY_SIZE secret bytes for the flow hash. Several nodes need one, and all the same. NULL: a random key,
	 * which run_dir keeps for the next writer. */
	const uint8_t *key;
	uint32_t families;                       /* of the services that name none; 0: IPv4 */
	uint32_t vni, vxlan_port;                /* of the tunnel between nodes; 0: 4096 and 4789 */
	uint32_t tcp_timeout_s, udp_timeout_s;   /* of idle flows to servers; 0: 3 hours and 5 minutes */
	uint32_t flags;                          /* enum fairlead_settings_flags */
	const struct fairlead_address *floating; /* sources and gateways that the nodes announce by ARP (failover.md) */
	size_t floating_count;
	uint64_t sync_port; /* the TCP port of the copies; 0: the number of vxlan_port */
	/* Authenticates the copies. Draw it apart from key, the same for all nodes. Zeros: key does. */
	uint8_t sync_key[FAIRLEAD_KEY_SIZE];
};

int fairlead_settings_set(struct fairlead *lb, const struct fairlead_settings *settings);

enum fairlead_state {
	FAIRLEAD_ACTIVE = 0,
	FAIRLEAD_DRAIN = 1,  /* keeps its connections, and gets no new ones */
	FAIRLEAD_DOWN = 2,   /* its connections end */
	FAIRLEAD_FAILED = 3, /* servers only: your health check of it fails */
	FAIRLEAD_PENDING = 4 /* the same before its first result, which FAIRLEAD_RESET_ON_DOWN spares */
};

struct fairlead_node {
	size_t size;
	const char *name;
	const struct fairlead_address *addresses; /* at which it answers clients; NULL: its vtep alone */
	size_t address_count;
	struct fairlead_address vtep; /* its end of the tunnel; all nodes use one family */
	uint32_t mtu;                 /* of its uplink; 0: not known */
	uint32_t state;               /* enum fairlead_state */
	uint32_t flags;               /* none is defined yet */
};

/*
 * Replaces the list of nodes. self names this machine's entry; it may be NULL if there is only one. Without nodes, as
 * after fairlead_open(), the machine works alone and answers at all of its addresses.
 *
 * -EBUSY: a staged backend runs on a node that the list lacks; set or remove its service first.
 */
int fairlead_nodes_set(struct fairlead *lb, const struct fairlead_node *nodes, size_t count, const char *self);

struct fairlead_port {
	size_t size;
	uint16_t published;
	uint16_t target;   /* at the backends; 0: the published port */
	uint32_t protocol; /* IPPROTO_TCP or IPPROTO_UDP; 0: TCP */
	uint32_t last;     /* of a range that begins at published, and then has no target; 0: one port */
	uint32_t flags;    /* none is defined yet */
};

/* How packets reach a server. */
enum fairlead_forward {
	FAIRLEAD_FORWARD_DEFAULT = 0, /* of a backend: the service's; of a service: fullnat */
	FAIRLEAD_FORWARD_FULLNAT = 1,
	FAIRLEAD_FORWARD_NAT = 2,
	FAIRLEAD_FORWARD_DR = 3,
	FAIRLEAD_FORWARD_IPIP = 4,
	FAIRLEAD_FORWARD_GUE = 5
};

enum fairlead_backend_flags {
	FAIRLEAD_BACKUP = 1 << 0,     /* a server that gets new connections only while no other can */
	FAIRLEAD_WEIGHT_ZERO = 1 << 1 /* a server's weight 0 means 0, and not the default */
};

/* An ordinary server, or a network namespace on a node. All backends of a service are of one kind. */
struct fairlead_backend {
	size_t size;
	struct fairlead_address address; /* of a namespace: IPv4. A loopback address is a program on this node */
	uint32_t weight;                 /* up to 65535; 0: 1 */
	uint32_t state;                  /* enum fairlead_state */
	uint32_t flags;                  /* enum fairlead_backend_flags */

	/* Servers only. */
	uint32_t forward;         /* enum fairlead_forward */
	uint32_t max_connections; /* 0: the service's */
	uint16_t port;            /* 0: each port's target */

	/* Namespaces only. */
	uint8_t mac[6];                   /* zeros: 02:42 and the address's four bytes */
	const char *node;                 /* one of the staged nodes; NULL: the backend is a server */
	const char *interface;            /* the host side of its veth; its own node needs that unless it is down */
	struct fairlead_address gateway;  /* its next hop, for which the node answers ARP; optional */
	struct fairlead_address address6; /* without it, IPv6 clients are translated to IPv4 */

	const char *check; /* of a server, as in struct fairlead_service; NULL: the service's */
	/* With libfairlead-agent, in place of a server's address: a name in DNS. The backend then stands for all of the name's
	 * servers (servers.md), and its counters are their sum. A commit waits up to 2 s for a new name's first answer. */
	const char *name;
};

enum fairlead_service_flags {
	FAIRLEAD_PROXY_PROTOCOL = 1 << 0, /* each TCP connection begins with a PROXY protocol v2 header */
	FAIRLEAD_NO_PORT_REUSE = 1 << 1,  /* fullnat lets each source port rest for 67 s after a close */
	/* A UDP flow of fullnat ends when each request has one reply. Without either flag, that holds for ports 53 and 123. */
	FAIRLEAD_UDP_ONE_REPLY = 1 << 2,
	FAIRLEAD_UDP_MANY_REPLIES = 1 << 3,
	FAIRLEAD_RESET_ON_DOWN = 1 << 4,    /* a server that is failed or down loses its connections, by resets to both sides */
	FAIRLEAD_UDP_PER_DATAGRAM = 1 << 5, /* the scheduler places each datagram by itself */
	FAIRLEAD_NO_HAIRPIN = 1 << 6,       /* nat keeps the address of a client in the server's subnet too */
	FAIRLEAD_UDP_NO_REPLY = 1 << 16,    /* UDP flows hold no source port, and the node drops their replies */
	FAIRLEAD_LOG_ERRORS = 1 << 17,      /* the connection log gets the flows that have failed or were retried */
	FAIRLEAD_LOG_ALL = 1 << 18
};

struct fairlead_service {
	size_t size;
	const char *name;
	const struct fairlead_port *ports; /* at least one */
	size_t port_count;
	const struct fairlead_backend *backends;
	size_t backend_count;
	/* Balancing options (balancing.md) by their keys in mesh.json, with blanks between options and commas within a
	 * list: "scheduler=wlc addresses=192.0.2.1,2001:db8::1". NULL: none. It also takes the servers' options that
	 * are one word, as "on_down=reset". They then replace the fields below, and are read back in those. */
	const char *options;
	const struct fairlead_range *allow; /* the clients that may connect; none: all */
	size_t allow_count;
	uint32_t ring_size; /* 1 or an odd prime; 0: by the number of backends */

	/* Servers only. */
	uint16_t forward;                       /* enum fairlead_forward */
	uint16_t gue_port;                      /* 0: 6080 */
	const struct fairlead_address *sources; /* fullnat's source addresses; none: that of the route to each server */
	size_t source_count;
	uint32_t tcp_timeout_s, udp_timeout_s; /* of its idle flows; 0: as in struct fairlead_settings */
	uint64_t flags;                        /* enum fairlead_service_flags */
	const char *check;                     /* with libfairlead-agent: the JSON object of health-checks.md; NULL: none */

	/* All kinds of backends. */
	const struct fairlead_range *deny; /* the clients that are blocked even if `allow` has them, also on open connections */
	size_t deny_count;
};

/* Adds the service, or replaces the one with its name. Backends that stay keep their connections and counters. */
int fairlead_service_set(struct fairlead *lb, const struct fairlead_service *service);
/* -ENOENT: no such service is staged. */
int fairlead_service_remove(struct fairlead *lb, const char *name);
/* Removes all services, for a caller that stages its whole configuration each time. */
int fairlead_services_clear(struct fairlead *lb);

/* Adds the backend to a service, or replaces the one with its address or name and its port. */
int fairlead_backend_set(struct fairlead *lb, const char *service, const struct fairlead_backend *backend);
/* -ENOENT: there is no such service or backend. */
int fairlead_backend_remove(struct fairlead *lb, const char *service, const struct fairlead_address *address, uint16_t port);
int fairlead_backend_remove_named(struct fairlead *lb, const char *service, const char *name, uint16_t port);

/* Stages the last commit of the previous handle with this run_dir. Call it first. -ENOENT: there is none since the boot or a
 * detach. */
int fairlead_restore(struct fairlead *lb);

/*
 * These read the configuration, with its staged changes. Those with arrays fill in at most count elements, and return how many
 * there are; set the size of the first element only. Pointers in a result are valid until the next change, commit or abort, or the
 * next call of the same function. A service comes with the counts of its ports and backends, but with NULL for the two arrays.
 * self may be NULL.
 */
int fairlead_settings_get(struct fairlead *lb, struct fairlead_settings *settings);
int fairlead_nodes_get(struct fairlead *lb, struct fairlead_node *nodes, size_t count, const char **self);
int fairlead_services_get(struct fairlead *lb, struct fairlead_service *services, size_t count);
int fairlead_ports_get(struct fairlead *lb, const char *service, struct fairlead_port *ports, size_t count);
int fairlead_backends_get(struct fairlead *lb, const char *service, struct fairlead_backend *backends, size_t count);

/* ---- Committing ----------------------------------------------------------------------------------------------- */

/*
 * Checks the staged configuration as a whole, also against the machine's interfaces, addresses and routes and the tables' room,
 * and then writes what differs into the tables. If only servers have changed, it checks and writes just their services.
 *
 * The first commit attaches the data plane, or adopts the one that an earlier writer left. It removes every service
 * that is not staged, so stage them all first.
 *
 * What a packet sees.  A service's ring of backends is replaced in one step: a packet meets the old ring or the new one,
 * and a connection stays with its backend for as long as that is listed and not down. Servers change their weights and
 * states one by one. Services and ports also change one after another, so while the call runs a packet may find one of
 * them changed and the next one not yet. When the call returns, every packet sees all of it.
 *
 * Failure.  The staged changes are discarded. If a check fails, no table has changed. If the data plane fails halfway,
 * the library writes the previous commit again, and packets may have seen a part of the new one meanwhile. Should that
 * fail too, the result is -ENOTRECOVERABLE and fairlead_work() keeps trying. A first commit removes a data plane that it has
 * attached itself.
 */
int fairlead_commit(struct fairlead *lb);
/* Runs the checks of fairlead_commit() alone. The changes stay staged, whatever the result. */
int fairlead_check(struct fairlead *lb);
/* Discards the staged changes. */
void fairlead_abort(struct fairlead *lb);

/* ---- The event loop ------------------------------------------------------------------------------------------- */

/* Becomes readable when fairlead_work() is due, one to ten times a second. It stays the same for the life of the handle; do
 * not read or close it. */
int fairlead_fd(const struct fairlead *lb);

enum fairlead_events {
	FAIRLEAD_ADDRESSES_CHANGED = 1 << 0, /* the machine gained or lost an address */
	FAIRLEAD_LINKS_CHANGED = 1 << 1,     /* the last commit was written again, for a changed interface or after a failure */
	FAIRLEAD_NAMES_CHANGED = 1 << 2      /* DNS has given another answer for a server's name */
};

/*
 * Follows next hops, interfaces and addresses, and expires flows. It waits for no event, and commits no staged change.
 * Packets are forwarded without it, but along the routes of its last call.
 *
 * Returns a set of enum fairlead_events. After a failure the handle stays usable, and the next call tries again.
 */
int fairlead_work(struct fairlead *lb);

/* ---- Looking at it --------------------------------------------------------------------------------------------
 *
 * These describe the last commit. Without a data plane, as before the first commit, they return -ENODATA.
 */

struct fairlead_status {
	size_t size;
	const char *description; /* one line: driver, uplink, hook. Valid until the next call with the handle */
	uint64_t services, ports, backends;
	uint64_t services_changed, slots_moved; /* rings that the last write changed, and their slots with a new owner */
	uint64_t awaits_flows;   /* 1: the node has started and still lacks its peers' flows, so attract no traffic yet */
	uint64_t hook;           /* FAIRLEAD_MODE_XDP, _TC or _IN_PROCESS */
	const char *hook_reason; /* why it is tc, or "". Valid as description is */
};

int fairlead_status_get(struct fairlead *lb, struct fairlead_status *status);

/* Every packet that the data plane decides on is counted under one reason (counters.md). */
struct fairlead_reason {
	size_t size;
	const char *name, *help; /* static strings */
	uint64_t packets;
};

/* Traffic that this node sent to a backend, since the backend was added. */
struct fairlead_counters {
	size_t size;
	uint64_t connections;
	uint64_t packets, bytes;             /* from clients */
	uint64_t reply_packets, reply_bytes; /* of servers by fullnat or nat, and of namespaces on this node */
	uint64_t active_connections;         /* servers only: open TCP connections; of a draining one, UDP flows in use too */
	/* The backend's answers to TCP handshakes: a SYN-ACK, a reset, or none within 2 seconds; and its resets of
	 * connections that it had answered. Counted wherever replies are. */
	uint64_t answered, refused, unanswered, resets;
};

/*
 * The two functions with arrays fill in at most count elements, and return how many there are. Set the size of the
 * first element only. Backends come in the order in which they were set.
 */
int fairlead_node_counters(struct fairlead *lb, struct fairlead_reason *reasons, size_t count);
int fairlead_backend_counters(struct fairlead *lb, const char *service, struct fairlead_counters *backends, size_t count);
/* The sum over the backends that the service has now. */
int fairlead_service_counters(struct fairlead *lb, const char *service, struct fairlead_counters *sum);

enum fairlead_packet_flags {
	FAIRLEAD_MID_FLOW = 1 << 0 /* TCP: an ACK in place of a SYN */
};

/* A client's packet as it arrives on the uplink. */
struct fairlead_packet {
	size_t size;
	struct fairlead_address source, destination;
	uint16_t source_port, destination_port;
	uint32_t protocol;      /* IPPROTO_TCP or IPPROTO_UDP; 0: TCP */
	uint32_t flags;         /* enum fairlead_packet_flags */
	uint32_t payload_bytes; /* after the TCP or UDP header */
};

enum fairlead_decision {
	FAIRLEAD_DECISION_PASS = 0, /* the packet is not the load balancer's */
	FAIRLEAD_DECISION_DROP = 1,
	FAIRLEAD_DECISION_FORWARD = 2,
	FAIRLEAD_DECISION_ANSWER = 3 /* by a reset, an ICMP error or a SYN cookie */
};

struct fairlead_trace_result {
	size_t size;
	const char *reason;  /* as fairlead_reason.name */
	const char *service; /* published at the destination, or NULL. Valid until the next commit */
	uint32_t decision;   /* enum fairlead_decision */
	int32_t backend;     /* its index in the service; -1: none, or one that has been removed */
};

/* Runs the data plane's own code for one packet, on a copy of the tables: nothing is sent, counted or remembered. The
 * copy takes milliseconds. Across nodes, the backend is the first that is asked; it may pass a known flow on. */
int fairlead_trace(struct fairlead *lb, const struct fairlead_packet *packet, struct fairlead_trace_result *result);

/* ---- Carrying flows to another node ---------------------------------------------------------------------------
 *
 * In the kernel modes, listed nodes do this by themselves. Without a committed service of servers, both return -ENODATA.
 */

enum { FAIRLEAD_FLOW_VERSION = 1 };

/* A flow to a server, or a client's binding, as bytes for any machine. Later releases read it too. It is not authenticated. */
struct fairlead_flow {
	uint8_t version;
	uint8_t bytes[111];
};

/* Fills in up to count flows, and returns how many; 0: there are no more. Set *cursor to 0 for each pass. A flow may come twice. */
int fairlead_flows_export(struct fairlead *lb, uint64_t *cursor, struct fairlead_flow *flows, size_t count);
/*
 * Merges flows that were exported age_ms ago. Of two flows with one client or source port, the later stays. Returns count,
 * less the flows of unknown services and those that found the table full. One damaged record fails the call, and nothing changes.
 */
int fairlead_flows_import(struct fairlead *lb, const struct fairlead_flow *flows, size_t count, uint32_t age_ms);

/* ---- Following flows ------------------------------------------------------------------------------------------
 *
 * The data plane reports what happens to each flow to a server, in any mode. It never waits for you: a ring keeps the last 65,536
 * events, or half as many in IPv6, and a TCP connection has four. A flow that ends by its timeout has no event for that.
 */

enum fairlead_flow_event_type {
	FAIRLEAD_FLOW_OPENED = 1,      /* by its first packet */
	FAIRLEAD_FLOW_RETRIED = 2,     /* its handshake goes to another server */
	FAIRLEAD_FLOW_ANSWERED = 3,    /* by its server, for the first time */
	FAIRLEAD_FLOW_ESTABLISHED = 4, /* its client has completed the handshake */
	FAIRLEAD_FLOW_ENDED = 5,       /* by FINs or a reset. A retry may follow that of a handshake */
	FAIRLEAD_FLOW_REFUSED = 6      /* the client gets no flow, so there is no source, server or copy */
};

struct fairlead_flow_event {
	size_t size;
	uint64_t time_ns;    /* CLOCK_MONOTONIC */
	uint64_t missed;     /* so many events before this one were overwritten */
	const char *service; /* NULL: it has been removed. Valid until the next commit */
	const char *end;     /* of ENDED and REFUSED, as in connection-log.md, else NULL. A static string */
	uint32_t type;       /* enum fairlead_flow_event_type */
	uint32_t protocol;   /* IPPROTO_TCP or IPPROTO_UDP */
	struct fairlead_address client, frontend;
	struct fairlead_address source, server; /* source: the client as the server sees it */
	uint16_t client_port, frontend_port, source_port, server_port;
	struct fairlead_flow flow; /* for fairlead_flows_import() on another node. Its version is 0 if there is nothing to copy */
};

/* Starts or stops the events, which are off at first and after fairlead_detach(). -ENODATA: no committed service has servers. */
int fairlead_flow_events_set(struct fairlead *lb, int is_on);
/* Fills in the next events, up to count, and returns how many. It does not wait. Set the size of the first element only. */
int fairlead_flow_events_take(struct fairlead *lb, struct fairlead_flow_event *events, size_t count);

/* ---- Bursts, for FAIRLEAD_MODE_IN_PROCESS ---------------------------------------------------------------------
 *
 * Your threads pass in the Ethernet frames that they receive, and send those that come back with FAIRLEAD_SEND. In other
 * modes, the functions that take a handle return -EOPNOTSUPP.
 */

/*
 * Frames for the prefix (see fairlead_range_parse) go to this MAC address: a router's, or a neighbour's for a prefix of
 * one address. mac NULL: the prefix is on the link, so each of its addresses needs an entry of its own. So does each dr
 * server. The longest prefix wins. These two take effect at once, without a commit.
 */
int fairlead_next_hop_set(struct fairlead *lb, const struct fairlead_range *prefix, const uint8_t mac[6]);
/* -ENOENT: the prefix has no entry. */
int fairlead_next_hop_remove(struct fairlead *lb, const struct fairlead_range *prefix);

/* The state of one forwarding thread. One thread at a time may use it. */
struct fairlead_worker;

/* Any thread may call these two, also while another uses the handle. A closed worker's counts stay in the sums. Close
 * all workers before their handle. worker may be NULL for the second. */
int fairlead_worker_open(struct fairlead *lb, struct fairlead_worker **worker);
void fairlead_worker_close(struct fairlead_worker *worker);

enum fairlead_verdict {
	FAIRLEAD_PASS = 0, /* not the load balancer's, and unchanged: ARP, other ports, other addresses */
	FAIRLEAD_DROP = 1,
	FAIRLEAD_SEND = 2, /* complete, with the next hop's MAC address: send it on the link */
	/* Complete but for its first six bytes, because no entry gives a MAC address for next_hop. Fill them in and send it,
	 * or drop it; do not pass it in again. */
	FAIRLEAD_RESOLVE = 3,
	/* Unchanged. An IPv4 packet without DF that exceeds mtu: call fairlead_split(), and pass both pieces in again. */
	FAIRLEAD_SPLIT = 4
};

enum { FAIRLEAD_HEADROOM = 64 }; /* enough for every frame. None needs room behind it */

/* One frame in one buffer, without VLAN tag or FCS, and with its checksums filled in. This struct never grows. */
struct fairlead_frame {
	/* In and out. */
	uint8_t *data; /* the Ethernet header */
	uint32_t length;
	uint32_t headroom; /* writable bytes before data */

	/* Out. */
	uint8_t verdict;                  /* enum fairlead_verdict */
	uint8_t reason;                   /* for fairlead_reason_name() */
	uint16_t mtu;                     /* with FAIRLEAD_SPLIT */
	struct fairlead_address next_hop; /* with FAIRLEAD_RESOLVE: the node, server or client that the frame is for */
};

/*
 * Decides on any number of frames, in order, and rewrites them in place. It takes no lock and allocates nothing. Only a
 * thread's first call may, if another thread has opened the worker.
 */
void fairlead_burst(struct fairlead_worker *worker, struct fairlead_frame *frames, size_t count);

/*
 * Cuts a frame with FAIRLEAD_SPLIT to a first fragment, and copies the remainder to rest->data. Set rest->length to the
 * size of that buffer before; the frame's length is always enough. After a failure both are unchanged.
 */
int fairlead_split(struct fairlead_frame *frame, struct fairlead_frame *rest);

/* The name under which counters.md lists a frame's reason. The numbers may change between releases. */
const char *fairlead_reason_name(unsigned int reason);

#ifdef __cplusplus
}
#endif
#endif
