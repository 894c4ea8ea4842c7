/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PKTGEN_FRAMES_H
#define FL_PERF_PKTGEN_FRAMES_H
/*
 * The generator's frames: TCP SYNs, TCP in the middle of a connection, or UDP, of many clients.
 *
 * Each frame carries a 32-bit token. UDP has it in the payload, behind the run's mark. TCP has it as its sequence and
 * acknowledgement number, so that a SYN-ACK or a reset returns it too.
 */
#include <stdbool.h>
#include <stdint.h>

enum pktgen_kind { PKTGEN_UDP, PKTGEN_SYN, PKTGEN_ACK, PKTGEN_KINDS };
extern const char *const pktgen_kind_names[PKTGEN_KINDS];

struct pktgen_plan {
	enum pktgen_kind kind;
	uint8_t dst_mac[6], src_mac[6];
	uint32_t source, sources; /* first client's address, and how many there are: a power of two; host byte order */
	uint32_t target;
	bool ipv6; /* source and target are then the addresses' last 32 bits, behind these: */
	uint8_t source_front[12], target_front[12];
	uint16_t port;
	uint16_t length; /* of the frame, without its FCS */
	uint32_t flows;
	uint32_t mark; /* this run's */
};

enum {
	PKTGEN_FCS = 4,
	PKTGEN_LENGTH_MIN = 60, /* Ethernet's */
	PKTGEN_LENGTH_MAX = 1514,
	PKTGEN_HEADERS_MAX = 14 + 40 + 20, /* all later bytes of a frame are zero */
	PKTGEN_PORTS = 64000,              /* of each client */
};

/* The shortest frame that holds the headers and the token. */
uint16_t pktgen_length_min(const struct pktgen_plan *plan);

/* The first bytes of each of a plan's frames, and their checksums without client and token. */
struct pktgen_template {
	uint8_t headers[PKTGEN_HEADERS_MAX];
	uint32_t ip_sum, l4_sum;
};
void pktgen_prepare(const struct pktgen_plan *plan, struct pktgen_template *template);
/* Writes a frame of that flow, with its checksums; p has room for PKTGEN_LENGTH_MAX bytes. */
void pktgen_write(const struct pktgen_plan *plan, const struct pktgen_template *template, uint32_t flow, uint32_t token,
		  uint8_t *p);

enum pktgen_frame {
	PKTGEN_FOREIGN,
	PKTGEN_ICMP_ERROR,
	/* These have a token, which the caller still has to recognize. */
	PKTGEN_RETURNED, /* the packet itself, an echo of it, or a SYN-ACK */
	PKTGEN_RESET,
};
/* Classifies a received frame: plain, or inside VXLAN, GUE or IP in IP. */
enum pktgen_frame pktgen_read(const struct pktgen_plan *plan, const uint8_t *p, uint32_t length, uint32_t *token);

/* Makes an ARP request for one of the clients its own answer; false: it is something else. */
bool pktgen_answer_arp(const struct pktgen_plan *plan, uint8_t *p, uint32_t length);
/* The same for a neighbour solicitation. The answer has PKTGEN_ADVERTISEMENT bytes, for which p has room. */
enum { PKTGEN_ADVERTISEMENT = 14 + 40 + 24 + 8 };
bool pktgen_answer_solicitation(const struct pktgen_plan *plan, uint8_t *p, uint32_t length);
#endif
