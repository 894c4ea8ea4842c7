/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_QUESTIONS_H
#define FL_AGENT_RESOLVER_QUESTIONS_H
/*
 * The last answer to each question, a full name and a type, that the servers' names lead to. Each is asked apart from the others,
 * so a failure concerns only its own records.
 */
#include "agent/dns/lookup.h"
#include "agent/resolver/records.h"
#include "control/base/id_map.h"

struct known_answer {
	bool is_known;     /* a name server has answered, now or earlier */
	bool fails;        /* the last lookup got no answer */
	bool is_nxdomain;  /* the name has no records of any type */
	const char *alias; /* the answer ends with a CNAME record to this name, or NULL */
	struct records records;
};

struct question_queue {
	struct list waiting, started; /* the oldest first */
	size_t under_way;
};

struct questions {
	struct poller *poller;
	struct upstream *upstream;
	struct id_map all;
	struct question_queue sound, failing; /* so that questions which time out cannot take all sockets */
	size_t under_way_max;                 /* of each queue */
	struct poller_timer pace;
	bool has_news; /* an answer has changed; the caller resets it */
};

void questions_init(struct questions *questions, struct poller *poller);
/* Forgets all questions and the servers. */
void questions_clear(struct questions *questions);
/* Forgets all questions if these are other servers. */
void questions_set_servers(struct questions *questions, const struct upstream_list *servers);
/* A new question is asked soon. Never NULL; valid until the next poller_work or sweep. */
const struct known_answer *questions_get(struct questions *questions, const char *name, uint16_t type);
/* Forgets the questions that got no questions_get since the last sweep. */
void questions_sweep(struct questions *questions);
void questions_ask_again(struct questions *questions);
#endif
