/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_NAMES_H
#define FL_AGENT_MESH_NAMES_H
/*
 * What the tables' entries are called. The tables hold numbers only; the daemon leaves the names of
 * the mesh it applied in <run_dir>/names, one per line. Without that file everything still
 * works, and shows numbers.
 */
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "lbtables/ip_address.h"
#include "lbtables/rules/balancing.h"
#include "lbtables/write/frontends.h"

struct names;

/* Never NULL but when memory is out; an unreadable file gives empty names. */
struct names *names_load(const char *run_dir);
void names_free(struct names *n);

/* What the tables do not hold of a backend. */
struct names_backend {
	char service[64], state[8]; /* a server's state is "active", "drain" or "down", whatever its health */
	struct ip_address address;  /* a server's is as in the mesh file and in the checks' verdicts */
	/* What the mesh file says, if `fairlead drain`, `enable` or `weight` has changed it; else file_state is "". */
	char file_state[8];
	uint32_t file_weight;
	/* Of a task or a namespace. */
	char node[64];
	char canary[64]; /* the task's own service, if that is a canary of this one; else "" */
	uint8_t mac[6];
	uint32_t weight;
	/* Of a server. */
	struct ip_address real; /* as in the tables: the uplink's address stands for a loopback address */
	uint16_t port;          /* 0: each published port's target */
	bool backup;
	bool is_reply_only; /* as its service (dataplane/library/mesh.h) */
	uint32_t position;  /* among all servers of the mesh file */
};
/* A task or container of this node that has not ended, once for each of its addresses. */
struct names_task {
	struct names_backend backend; /* a container's service is its name. The MAC is 0 where no published port leads */
	char name[96], id[65];        /* web.2 */
};
const struct names_task *names_tasks(const struct names *n, size_t *count);

/* A service on an overlay network that a task of this node is on. */
struct names_vip {
	char service[64];
	uint32_t vni, addr_be; /* address 0: dnsrr */
	uint32_t tasks;        /* active and draining ones, on all of its networks */
};
const struct names_vip *names_vips(const struct names *n, size_t *count);
/* NULL: not known. */
const struct names_vip *names_vip_of(const struct names *n, uint32_t vni, uint32_t addr_be);

/* NULL: not known. */
const struct names_backend *names_server_of(const struct names *n, const char *service, struct ip_address real, uint16_t port);

/* An address in the lines of servers and overrides. IPv4 has the hex digits that older releases read. */
struct ip_address_text names_address_text(struct ip_address address);
/* The file's line for a service's balancing options. */
void names_print_options(FILE *f, const char *service, const struct balancing *options);
/* Never NULL; service may be. */
const struct balancing *names_options_of(const struct names *n, const char *service);
/* The services that have any, one by one; NULL: past the last. */
const char *names_service_with_options(const struct names *n, size_t i);
/* Of all services, without the servers. */
const struct names_backend *names_backends(const struct names *n, size_t *count);
const struct names_backend *names_servers(const struct names *n, size_t *count);

/* By f->index and f->address_be, which may be any address that a packet is for, and by f->port if that is set. A
 * glance must have reached LB_PART_RINGS. NULL: not known. */
const char *names_service_of_frontend(const struct names *n, const struct lb_tables *tables, const struct frontend *f);
/* Does the ring lead to one local task or container, and not to its service's backends? */
bool names_is_host_mode(const struct names *n, const struct lb_ring *ring);
const struct names_backend *names_backend_of(const struct names *n, const char *service,
					     const uint8_t mac[6]);
const char *names_node_of_vtep(const struct names *n, uint32_t vtep_be);
/* Of an overlay network. */
const char *names_network(const struct names *n, uint32_t vni);
/* 0: no such node. */
uint32_t names_vtep_of_node(const struct names *n, const char *node);
/* First address of a node; 0: no such node. */
uint32_t names_address_of_node(const struct names *n, const char *node);
#endif
