/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_ANSWER_H
#define FL_AGENT_DNS_ANSWER_H
/*
 * What a task hears at once, without asking other servers: about names and addresses of its
 * networks, and what is wrong with its question.
 */
#include "agent/dns/message.h"
#include "agent/dns/zone.h"

enum {
	/*
	 * Nobody may keep an answer: an address is another's as soon as its task has ended, and a
	 * task that asks again pays less than a microsecond. Consul gives 0 for the same reason.
	 * Docker's 600 s are kept by nginx and by resolvers of JVMs, which then talk to containers
	 * that are gone.
	 */
	DNS_OWN_TTL_S = 0,
	DNS_ADDRESSES_MAX = 4096, /* in one answer */
};

struct asker {
	struct zone_networks networks;
	/* Of each, in lower case, for web.NETWORK; NULL: they have none. */
	const char *const *network_names;
};

enum dns_verdict {
	DNS_IGNORE,
	DNS_ANSWERED,
	DNS_ASK_OTHERS,
};

/* Reads a message into *question, and answers it in bytes if it can. udp: the reply has to fit into
 * what the asker takes. room: at least as much as dns_reply_begin wants. */
enum dns_verdict dns_answer(struct zone *zone, const struct asker *asker, const uint8_t *message,
			    size_t size, bool udp, struct dns_question *question, uint8_t *bytes,
			    size_t *room);
#endif
