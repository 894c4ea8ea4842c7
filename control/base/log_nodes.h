/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_LOG_NODES_H
#define FL_CONTROL_BASE_LOG_NODES_H
/*
 * The names of nodes, for the log. Raft and the data plane know a node only by an id or an address:
 *
 *   node 7kq2...x0 is refused        node host2 is refused
 *   peer 10.0.0.2:7947 refuses       peer host2 (10.0.0.2:7947) refuses
 *
 * Only the word after "node" or "peer" is looked up, so the address of a server or in a command stays as it is.
 */
#include <stddef.h>

#include "lbtables/ip_address.h"

/* It starts as zeros. */
struct log_nodes {
	struct json_t *by_id, *by_address;
};

/* Without memory, or without a name, the node stays unnamed. */
void log_nodes_add_id(struct log_nodes *names, const char *id, const char *name);
void log_nodes_add_address(struct log_nodes *names, struct ip_address address, const char *name);
/* vtep6, if it is set: the node's address, for which vtep is an alias that no user knows. */
void log_nodes_add_vtep(struct log_nodes *names, struct in_addr vtep, struct in6_addr vtep6, const char *name);
void log_nodes_free(struct log_nodes *names);

/* Copies length bytes of text, with the names, as far as they fit. */
void log_nodes_insert(const struct log_nodes *names, const char *text, size_t length, char *out, size_t size);
#endif
