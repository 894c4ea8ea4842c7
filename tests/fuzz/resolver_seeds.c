// SPDX-License-Identifier: BSD-2-Clause
/* Writes the seeds of resolver_fuzz.c into the working directory, by the encoder of the tasks' name server. */
#include <resolv.h>
#include <string.h>

#include "agent/dns/message.h"
#include "tests/fuzz/resolver_answer.h"
#include "tests/fuzz/seed.h"

static struct dns_question question;
static struct dns_reply reply;
static uint8_t message[DNS_EDNS_ROOM];

/* The name does not matter, because records refer to the question's. */
static void begin(bool edns)
{
	NEED(dns_question_make(TASKS_NAME, ns_t_a, &question));
	question.edns = edns;
	dns_reply_begin(&reply, &question, message, sizeof(message));
}

static void end(enum asker asker, uint8_t manner, int code)
{
	const size_t records = NS_HFIXEDSZ + question.asked_size;
	const size_t size = dns_reply_end(&reply, code, true), length = 8 + size - records;

	seed_add(&(struct answer_head){asker, manner, {(uint8_t)length, (uint8_t)(length >> 8)}}, sizeof(struct answer_head));
	seed_add(message + 2, 2);
	seed_add(message + 6, 6);
	seed_add(message + records, size - records);
}

static void add_addresses(enum asker asker, uint8_t manner, uint8_t count, bool edns)
{
	begin(edns);
	for (uint8_t i = 1; i <= count; i++) {
		if (asker == FOR_AAAA)
			dns_reply_add(&reply, ns_t_aaaa, 60, (uint8_t[16]){0x20, 1, 0x0d, 0xb8, [15] = i}, NS_IN6ADDRSZ);
		else
			dns_reply_add(&reply, ns_t_a, 60, (uint8_t[]){10, 0, 0, i}, NS_INADDRSZ);
	}
	end(asker, manner, ns_r_noerror);
}

static void add_name(uint16_t type, uint8_t priority, uint8_t port, const char *target)
{
	const int fixed = type == ns_t_srv ? 6 : 0;
	uint8_t data[64] = {0, priority, 0, 5, 0, port};
	const int size = dn_comp(target, data + fixed, (int)sizeof(data) - fixed, NULL, NULL);

	dns_reply_add(&reply, type, 60, data, (uint16_t)(fixed + size));
}

static void add_error(enum asker asker, uint8_t manner, int code, bool edns)
{
	begin(edns);
	end(asker, manner, code);
}

static void add_truncated(enum asker asker)
{
	begin(true);
	reply.cut = true;
	end(asker, 0, ns_r_noerror);
}

static void write_host_seeds(void)
{
	seed_begin("host");
	add_addresses(FOR_A, 0, 3, true);
	add_error(FOR_A, LASTING, ns_r_nxdomain, true);
	seed_begin("other-family");
	add_addresses(FOR_A, 0, 1, true);
	add_addresses(FOR_A, LASTING, 0, true);
	add_addresses(FOR_AAAA, TO_NEWEST, 2, true);
	seed_begin("alias");
	begin(true);
	add_name(ns_t_cname, 0, 0, "Other.example.test");
	end(FOR_A, 0, ns_r_noerror);
	add_addresses(FOR_A, 0, 1, true);
	seed_begin("alias-loop");
	begin(true);
	add_name(ns_t_cname, 0, 0, "loop.example.test");
	end(FOR_A, LASTING, ns_r_noerror);
	seed_begin("many");
	add_addresses(FOR_A, 0, 60, true);
	add_addresses(FOR_A, 0, 70, false);
	add_addresses(FOR_TASK, 0, 40, true);
	seed_begin("tcp");
	add_truncated(FOR_A);
	add_addresses(FOR_A, IN_PIECES, 4, false);
	seed_begin("no-edns");
	add_error(FOR_A, 0, ns_r_formerr, false);
	add_addresses(FOR_A, 0, 2, false);
}

int main(void)
{
	write_host_seeds();
	seed_begin("srv");
	begin(true);
	add_name(ns_t_srv, 1, 82, "a.example.test");
	add_name(ns_t_srv, 2, 90, "b.example.test");
	add_name(ns_t_srv, 2, 90, ".");
	end(FOR_SRV, 0, ns_r_noerror);
	add_addresses(FOR_A, LASTING, 2, true);
	begin(true);
	add_name(ns_t_srv, 1, 82, "a.example.test");
	add_name(ns_t_srv, 3, 82, "c.example.test");
	end(FOR_SRV, LASTING, ns_r_noerror);
	add_addresses(FOR_A, LASTING, 1, true);
	seed_begin("task");
	add_error(FOR_TASK, 0, ns_r_formerr, false);
	add_truncated(FOR_TASK);
	add_addresses(FOR_TASK, 0, 2, false);
	add_addresses(FOR_TASK, AFTER_A_TURN | TO_NEWEST, 1, true);
	add_error(FOR_TASK, AFTER_A_TURN, ns_r_servfail, true);
	seed_begin(NULL);
	return 0;
}
