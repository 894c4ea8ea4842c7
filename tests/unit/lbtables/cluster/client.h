/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_CLUSTER_CLIENT_H
#define FL_TESTS_UNIT_LBTABLES_CLUSTER_CLIENT_H
/*
 * TCP clients. Each holds one connection after the other and drives both of its applications.
 * The first PROXY_CLIENTS share a few ports, towards different frontends: by IPv4 from one address, by IPv6 from the twins.
 */
#include "tests/unit/lbtables/cluster/frame.h"

struct cluster;
struct socket;
struct task;

enum { CLIENTS = 256, PROXY_CLIENTS = 32, PROXY_PORTS = 12 };

struct client {
	struct tuple tuple;
	struct label label;
	struct tcp tcp;
	uint32_t service;
	uint32_t task;            /* serial of the task whose SYN-ACK it accepted */
	uint32_t met_evicted_at;  /* or a second request socket of its own, whose flow was evicted */
	bool met_time_wait;       /* a socket in TIME-WAIT got one of its SYNs */
	uint32_t pause;           /* mean ticks between two actions */
	uint32_t misled_at;       /* tick at which a stale socket of the same tuple last got its segment */
	uint32_t reset_misled_at; /* and one of its resets */
	bool vanished;            /* it answers nothing, until it connects again */
};

/* The task's end of a client's connection, if that is still open; else NULL. */
struct socket *client_socket(struct cluster *c, const struct client *client);
/* The client of a socket, if it still has that connection open or is opening it; else NULL. */
struct client *client_of_socket(struct cluster *c, const struct task *t, const struct socket *s);

/* Once a tick: clients connect, talk, close, abort and vanish, and servers speak. */
void clients_act(struct cluster *c);
void clients_retransmit(struct cluster *c);
void client_talk(struct cluster *c, struct client *client);
void client_make_server_talk(struct cluster *c, struct client *client);
/* The client loses its connection without a word. */
void client_vanish(struct client *client);

/* A TCP segment or an ICMP error that has left the mesh. */
void clients_receive(struct cluster *c, const struct frame *f);
#endif
