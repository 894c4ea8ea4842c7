/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_EXCHANGE_H
#define FL_AGENT_DNS_EXCHANGE_H
/*
 * One query to one name server, on a socket of its own, with a random ID (RFC 5452 section 9.2).
 *
 * The kernel picks a random source port and skips reserved ports, which include all published
 * ones (dataplane/machine/reserve.h). The socket is connected, so only the server's address and
 * port reach it. A datagram with another ID or question is ignored. An exchange has no timeout.
 */
#include "agent/dns/entries.h"
#include "agent/dns/message.h"
#include "agent/dns/poller.h"

struct exchange;

struct exchange_options {
	const struct server_address *server;
	int namespace_; /* the network namespace to send from; -1: the thread's */
	bool tcp, edns;
	/* Called at most once, from the loop. answer NULL: the server is unreachable. The answer
	 * stays valid during the call, even if the callee closes the exchange. */
	void (*done)(void *context, const uint8_t *answer, size_t size);
	void *context;
};

/* The question must outlive the exchange. 0 or a negative errno. */
int exchange_open(struct poller *poller, const struct dns_question *question, const struct exchange_options *options,
		  struct exchange **out);
/* Also after done. NULL is fine. */
void exchange_close(struct exchange *exchange);
#endif
