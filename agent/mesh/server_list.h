/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_SERVER_LIST_H
#define FL_AGENT_MESH_SERVER_LIST_H
/*
 * A snapshot of this node's servers, for the commands, the metrics and the live page. It joins the director's tables,
 * the names and the verdicts of the health checks, and needs no daemon. Any thread.
 */
#include "agent/checks/verdicts.h"
#include "agent/mesh/names.h"
#include "dataplane/dataplane.h"
#include "dataplane/outliers/report.h"
#include "lbtables/write/frontends.h"

enum { SERVER_NAME_SIZE = IP_ENDPOINT_SIZE, SERVER_SERVICE_SIZE = 64 };

struct server_row {
	uint32_t id;
	struct lb_server entry;
	const char *service;               /* "": the service has been removed */
	char name[SERVER_NAME_SIZE];       /* ADDRESS or ADDRESS:PORT, as in the mesh file */
	struct ip_address address;         /* likewise */
	struct ip_address real;            /* as in the tables */
	struct ip_address gateway, source; /* of its route; the gateway may be the server */
	/* "active", "drain", "failed", "ejected", "standby", "down", "removed", "no-route" or "replies" */
	const char *state;
	bool usable; /* it takes new connections */
	bool backup;
	bool is_reply_only;                /* as its pool */
	const struct names_backend *known; /* NULL: the names lack it */
	const struct check_verdict *check; /* NULL: it has none */
	const struct outlier_row *outlier; /* NULL: it is well, and lacks the option eject */
	uint32_t position;
	uint32_t active, inactive; /* open connections and UDP flows in use; all other flows */
	uint32_t uses;             /* as director_count_uses */
	double share;              /* intended, of new connections */
	double ports_used;         /* fullnat: the share of its source ports that flows hold, at least */
	struct lb_task_counters traffic;
};

/* A service's rows, and what its frontends say. */
struct server_pool {
	char service[SERVER_SERVICE_SIZE];
	uint32_t first, count;
	uint32_t ports;     /* published ones, each once whatever its addresses; 0: it has only removed servers, or is reply-only */
	uint32_t last_port; /* the highest one's lb_port_index */
	bool tcp, udp;
	bool ipv6;                   /* it is published for IPv6 clients */
	bool is_reply_only;          /* only other nodes direct it */
	bool has_tasks;              /* that take connections beside the servers */
	uint32_t primaries, backups; /* usable ones */
};

/* Rows are sorted by service, and then as in the mesh file. Removed servers come last in their service. */
struct server_list {
	struct server_row *rows;
	uint32_t count;
	struct server_pool *pools; /* by pool id, LB_POOLS_MAX; NULL: the node has no servers */
	struct check_verdicts verdicts;
	struct outlier_report outliers; /* of tasks too */
};

/* A glance must have reached LB_PART_RINGS. names must outlive the list. 0 or -ENOMEM; free the list either way. */
int server_list_read(struct server_list *list, const struct dp_view *view, const struct names *names, const char *run_dir);
/* Sets each row's uses, which reads all flows again. 0 or -ENOMEM. */
int server_list_count_uses(struct server_list *list, const struct dp_view *view);
void server_list_free(struct server_list *list);

/* NULL: no such server. */
const struct server_row *server_list_find(const struct server_list *list, uint32_t id);
/* The pool of a frontend with servers; else 0. */
uint32_t server_list_pool_of(const struct lb_tables *tables, const struct frontend *f);
#endif
