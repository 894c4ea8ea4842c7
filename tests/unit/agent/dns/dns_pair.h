/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_DNS_DNS_PAIR_H
#define FL_TESTS_UNIT_AGENT_DNS_DNS_PAIR_H
/*
 * Two that answer the same questions: the program in the kernel (bpf/dns.bpf.c) and the agent
 * (agent/dns/answer.c). What the program answers has to be what the agent would have said, byte for
 * byte, but for the order of addresses.
 */
#include <stdbool.h>
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "agent/dns/answer.h"
#include "bpf/dns_tables.h"

enum {
	PAIR_ETH = 14,
	PAIR_HEADERS = PAIR_ETH + 20 + 8,
	PAIR_AGENT = 300, /* the port that the agent has */
	PAIR_RECORD = 16, /* an address in an answer */
	PAIR_FRAME = 4096,
};

/* A question as a task's program sends it from port 40000; returns the frame's length. */
static inline size_t pair_frame(uint8_t *frame, const uint8_t *message, size_t size)
{
	static const uint8_t headers[PAIR_HEADERS] = {
	    [12] = 8, [14] = 0x45, [22] = 64, 17, [26] = 127, 0,           0, 11,
	    127,      0,           0,         11, 40000 >> 8, 40000 & 255, 0, 53};
	const uint16_t length = htons((uint16_t)(size + 28)), udp = htons((uint16_t)(size + 8));
	uint32_t sum = 0;

	memcpy(frame, headers, PAIR_HEADERS);
	memcpy(frame + 16, &length, 2);
	memcpy(frame + 38, &udp, 2);
	for (int i = 0; i < 20; i += 2)
		sum += (uint32_t)(frame[PAIR_ETH + i] << 8 | frame[PAIR_ETH + i + 1]);
	sum = ~((sum & 0xffff) + (sum >> 16));
	frame[24] = (uint8_t)(sum >> 8);
	frame[25] = (uint8_t)sum;
	memcpy(frame + PAIR_HEADERS, message, size);
	return PAIR_HEADERS + size;
}

static inline int pair_order(const void *a, const void *b)
{
	return memcmp(a, b, PAIR_RECORD);
}

static inline int pair_order6(const void *a, const void *b)
{
	return memcmp(a, b, PAIR_RECORD + 12);
}

/* NULL: alike, or left to the agent. Else what differs. */
static inline const char *pair_compare(uint8_t *frame, size_t length, uint8_t *agent,
				       size_t agent_length)
{
	const uint8_t *ip = frame + PAIR_ETH;
	uint8_t *answer = frame + PAIR_HEADERS;
	const size_t size = length - PAIR_HEADERS;
	uint32_t sum = 0;
	size_t at = 12;
	bool six;

	if (ip[22] == PAIR_AGENT >> 8 && ip[23] == (PAIR_AGENT & 255))
		return NULL;
	for (int i = 0; i < 20; i += 2)
		sum += (uint32_t)(ip[i] << 8 | ip[i + 1]);
	if ((sum & 0xffff) + (sum >> 16) != 0xffff)
		return "the IP header's checksum";
	if ((size_t)(ip[2] << 8 | ip[3]) != size + 28 || (size_t)(ip[24] << 8 | ip[25]) != size + 8)
		return "a header's length";
	if (ip[21] != 53 || ip[22] != 40000 >> 8 || ip[26] || ip[27])
		return "the UDP header";
	if (size != agent_length)
		return "the answer's length";
	while (answer[at])
		at += answer[at] + 1U;
	at += 5;
	six = answer[at - 3] == 28; /* AAAA */
	qsort(answer + at, answer[7], PAIR_RECORD + (six ? 12 : 0), six ? pair_order6 : pair_order);
	qsort(agent + at, agent[7], PAIR_RECORD + (six ? 12 : 0), six ? pair_order6 : pair_order);
	return memcmp(answer, agent, size) ? "the answer" : NULL;
}
#endif
