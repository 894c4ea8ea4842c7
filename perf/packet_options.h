/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_PACKET_OPTIONS_H
#define FL_PERF_PACKET_OPTIONS_H
/* One service for each balancing option, and the rows of packet_cases[] that measure them. */
#include "perf/packet_cases.h"

enum packet_option_port {
	/* 100 backends on other nodes. */
	RATE_PORT = 8010, /* a rate that no client reaches */
	OVER_PORT,        /* a rate of 1 */
	SH_PORT,
	ENTRY_ADDRESS_PORT,
	/* One task, which is here. */
	HOST_ADDRESS_PORT,
	RR_PORT,
	LC_PORT,
	SED_PORT,
	NQ_PORT,
	TWOS_PORT,
	MAX_PORT,
	AFFINITY_PORT,
	/* lc, with one task here and 99 on another node. */
	OFFER_PORT,
};

/* task: the local one. 0 or a negative errno. */
int packet_options_fill(struct tables *t, uint32_t task);

#define OPTION(name_, text_, port_, frame_, flows_, effect_, verdict_, reason_) \
	{.name = name_,                                                         \
	 .text = text_,                                                         \
	 .program = PACKET_UPLINK,                                              \
	 .frame = frame_,                                                       \
	 .port = port_,                                                         \
	 .flows = flows_,                                                       \
	 .effect = effect_,                                                     \
	 .verdict = verdict_,                                                   \
	 .reason = reason_,                                                     \
	 .goal_case = -1}
#define ENTRY_OPTION(name, text, port, frame, flows) \
	OPTION(name, text, port, frame, flows, PACKET_ENTERED, XDP_TX, LB_REASON_ENTRY_REMOTE)
#define HOST_OPTION(name, text, port) \
	OPTION(name, text, port, PACKET_TUNNEL_SYN, PACKET_NEW, PACKET_DELIVERED, XDP_PASS, LB_REASON_TUNNEL_DELIVER)

#define PACKET_ENTRY_OPTION_CASES                                                                                          \
	ENTRY_OPTION("entry_rate", "entry, SYN within a rate", RATE_PORT, PACKET_ENTRY_SYN, PACKET_NEW),                   \
	    OPTION("entry_over", "entry, SYN over a rate", OVER_PORT, PACKET_ENTRY_SYN, PACKET_HOT, PACKET_SAME, XDP_DROP, \
		   LB_REASON_DROP_RATE),                                                                                   \
	    ENTRY_OPTION("entry_sh", "entry, many, sh", SH_PORT, PACKET_ENTRY_ACK, PACKET_MANY),                           \
	    ENTRY_OPTION("entry_address", "entry, many, address", ENTRY_ADDRESS_PORT, PACKET_ENTRY_ACK, PACKET_MANY)

#define PACKET_HOST_OPTION_CASES                                                                                                  \
	HOST_OPTION("host_new_address", "host side, new, address", HOST_ADDRESS_PORT),                                            \
	    HOST_OPTION("host_new_rr", "host side, new, rr", RR_PORT), HOST_OPTION("host_new_lc", "host side, new, lc", LC_PORT), \
	    HOST_OPTION("host_new_sed", "host side, new, sed", SED_PORT),                                                         \
	    HOST_OPTION("host_new_nq", "host side, new, nq", NQ_PORT),                                                            \
	    HOST_OPTION("host_new_twos", "host side, new, twos", TWOS_PORT),                                                      \
	    HOST_OPTION("host_new_max", "host side, new, max", MAX_PORT),                                                         \
	    HOST_OPTION("host_new_affinity", "host side, new, affinity", AFFINITY_PORT),                                          \
	    OPTION("offer", "lc, to the second node", OFFER_PORT, PACKET_TUNNEL_SYN, PACKET_NEW, PACKET_SENT_ON, XDP_TX,          \
		   LB_REASON_SEARCH_SCHEDULER)
#endif
