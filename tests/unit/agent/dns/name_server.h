/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_DNS_NAME_SERVER_H
#define FL_TESTS_UNIT_AGENT_DNS_NAME_SERVER_H
/*
 * Another name server, at port 53 of an address of the namespace in which it is opened, by UDP and
 * TCP. It knows
 *
 *	one.example	192.0.2.1, for 300 s
 *	nNN.example	the same
 *	many.example	192.0.2.1 to 192.0.2.200: cut where they do not fit
 *	absent.example	no such name, for 30 s
 *	broken.example	SERVFAIL
 *	silent.example	no answer at all
 *	forged.example	192.0.2.1, after four datagrams with 192.0.2.66 that a client must ignore
 */
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

enum { NAME_SERVER_NOTED = 64 };

struct name_server {
	pthread_t thread;
	int udp, tcp, stop[2];
	_Atomic bool silent, knows_no_edns;
	_Atomic unsigned int asked; /* questions so far */
	_Atomic uint16_t ports[NAME_SERVER_NOTED], ids[NAME_SERVER_NOTED]; /* of the first by UDP */
};

void name_server_open(struct name_server *server, const char *address);
void name_server_close(struct name_server *server);
#endif
