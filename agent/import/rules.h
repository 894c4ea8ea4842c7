/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_RULES_H
#define FL_AGENT_IMPORT_RULES_H
/*
 * Virtual services and real servers as IPVS has them. Both readers fill this in, and mesh.h writes
 * it out. The parsers of values report their own errors, and return false after one.
 */
#include "agent/import/job.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/balancing.h"

enum { RULES_PERSISTENCE_DEFAULT_S = 360, RULES_WEIGHT_MAX = INT32_MAX };

enum rule_method { RULE_NAT, RULE_DR, RULE_IPIP, RULE_GUE, RULE_FULLNAT };

struct rule_forward {
	enum rule_method method;
	uint16_t gue_port;
};

struct rule_endpoint {
	struct ip_address address;
	uint16_t port;
};

struct rule_server {
	struct rule_server *next;
	struct place place;
	struct rule_endpoint at; /* port 0: the service's */
	struct rule_forward forward;
	uint32_t weight, max_connections;
	bool backup;
	json_t *check; /* as in the mesh file; NULL: none */
};

static inline bool rules_translates(const struct rule_server *server)
{
	return server->forward.method == RULE_NAT || server->forward.method == RULE_FULLNAT;
}

struct rule_options {
	const char *scheduler; /* NULL: wlc */
	bool hash_port, one_packet;
	uint32_t persistence_s;  /* 0: none */
	uint8_t prefix, prefix6; /* of persistence; 0: the whole address */
};

struct rule_service {
	struct rule_service *next;
	struct place place;
	struct ip_address addresses[BALANCING_ADDRESSES_MAX]; /* of one family */
	uint32_t address_count;
	uint16_t port; /* 0: all */
	bool udp, deleted;
	json_t *sources, *quorum; /* the latter: those keys of its check. Both may be NULL */
	struct rule_options options;
	struct rule_server *servers; /* several services may share the list */
};

/* Starts as zeros but for job and nodes. */
struct rules {
	struct job *job;
	struct rule_service *first, *last;
	json_t *frontends; /* index for rules_find */
	size_t service_count;
	uint32_t tcp_timeout_s, udp_timeout_s; /* 0: not given */
	struct place timeouts_place;
	json_t *nodes;            /* the directors' addresses, this one's first */
	json_t *announced;        /* by address: true if no service has it. May be NULL */
	struct place peers_place; /* of a line that shows that there are other directors */
};

/* Adds a copy, unless another service has one of its frontends. */
void rules_add(struct rules *rules, const struct rule_service *service);
struct rule_service *rules_find(const struct rules *rules, struct rule_endpoint at, bool udp);
void rules_clear(struct rules *rules);
/* Appends a copy to a service's list. */
void rules_add_server(struct job *job, struct rule_server **list, const struct rule_server *server);

/* `what` names the option or keyword in the error. */
bool rules_number(struct job *job, struct place place, const char *what, const char *text, uint32_t min, uint32_t max,
		  uint32_t *number);
bool rules_address(struct job *job, struct place place, const char *text, struct ip_address *address);
/* A number from 0, or a name of /etc/services. */
bool rules_port(struct job *job, struct place place, const char *text, uint16_t *port);
bool rules_scheduler(struct job *job, struct place place, const char *text, struct rule_options *options);
bool rules_scheduler_flag(struct job *job, struct place place, const char *text, struct rule_options *options);
bool rules_persistence(struct job *job, struct place place, const char *text, struct rule_options *options);
/* A netmask for IPv4, a length for IPv6. families: BALANCING_IPV* of the service; 0: not known. */
bool rules_netmask(struct job *job, struct place place, const char *text, uint8_t families, struct rule_options *options);
/* type and port may be NULL. */
bool rules_tunnel(struct job *job, struct place place, const char *type, const char *port, bool checksum,
		  struct rule_forward *forward);

/* What both formats can say and a mesh file cannot. */
enum rule_missing {
	RULE_FWMARK,
	RULE_SCTP,
	RULE_ENGINE,
	RULE_LOWER_THRESHOLD,
};
bool rules_refuse(struct job *job, struct place place, enum rule_missing missing);
#endif
