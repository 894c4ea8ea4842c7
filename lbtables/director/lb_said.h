/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_DIRECTOR_LB_SAID_H
#define FL_LBTABLES_DIRECTOR_LB_SAID_H
/* The numbers of the last segment from each end of an unproven flow (lb_proof.h), and whether they are of one connection. */
#include "lbtables/director/lb_conn.h"
#include "lbtables/packet/lb_packet.h"

enum {
	LB_PROOF_IN_FLIGHT_MAX = 1 << 27, /* bytes; twenty times Linux's largest default window */
	LB_TICKS_PROOF = 8,               /* for so long the server's numbers count */
	LB_PROOF_PROBE_NUMBER = 1 << 30,  /* of the daemon's SYNs (dataplane/sync/probes.h), or its negative */
};

/* What one end has last said. */
struct lb_said {
	uint32_t seq, ack, end;
};

enum lb_speaker { LB_SPEAKER_CLIENT, LB_SPEAKER_SERVER };

/* The key of the entry that holds it: that of the port's replies, reversed for the client. flow: either entry. */
lb_inline void lb_said_key(const struct lb_conn *flow, uint32_t speaker, struct lb_conn *key)
{
	lb_conn_key_reply(flow, key);
	if (speaker == LB_SPEAKER_CLIENT) {
		key->addrs = lb_swap_addrs(key->addrs);
		key->ports = lb_swap_ports(key->ports);
	}
	key->word = LB_CONN_SAID;
}

lb_inline struct lb_said lb_said_of_entry(const struct lb_conn *entry)
{
	return (struct lb_said){entry->numbers[0], entry->numbers[1], entry->to_ports};
}

lb_inline void lb_said_put(struct lb_conn *entry, struct lb_said said, uint32_t now)
{
	entry->numbers[0] = said.seq;
	entry->numbers[1] = said.ack;
	entry->to_ports = said.end;
	entry->word = (uint64_t)now << 32 | LB_CONN_SAID;
}

lb_inline struct lb_said lb_said_of_segment(const struct lb_numbers *n)
{
	return (struct lb_said){n->seq, n->ack, n->seq + n->payload + (n->flags & (LB_TCP_SYN | LB_TCP_FIN) ? 1U : 0U)};
}

enum lb_proof { LB_PROOF_LACKING, LB_PROOF_GIVEN, LB_PROOF_REFUTED };

lb_inline bool lb_proof_are_apart(uint32_t a, uint32_t b)
{
	return a - b + LB_PROOF_IN_FLIGHT_MAX > 2U * LB_PROOF_IN_FLIGHT_MAX;
}

/*
 * The ends of one connection agree exactly in a direction that has nothing in flight, and at each retransmission. A keep-alive lies
 * one below. Near numbers prove nothing, because an end's follow on from its last connection between the same ports.
 */
lb_inline int lb_proof_judge(struct lb_said client, struct lb_said server)
{
	if (lb_proof_are_apart(server.ack, client.seq) || lb_proof_are_apart(client.ack, server.seq))
		return LB_PROOF_REFUTED;
	if (server.ack - client.seq <= 1 || server.ack == client.end || client.ack - server.seq <= 1)
		return LB_PROOF_GIVEN;
	return LB_PROOF_LACKING;
}
#endif
