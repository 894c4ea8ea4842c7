/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_NETWORK_SOURCE_PORTS_H
#define FL_AGENT_NETWORK_SOURCE_PORTS_H
/*
 * The source ports of tasks' outgoing connections. The data plane takes every packet to a published port before conntrack
 * sees it, so the masquerade must not use one.
 */
#include <stdint.h>

enum { SOURCE_PORTS_WORDS = 65536 / 64, SOURCE_PORTS_RULE_MAX = 2048 };

/* An nft rule that moves the published ports (a bit each), and the ephemeral ones, into a range without published ports.
 * A port that lies in that range stays as it is, unless another connection has it. */
void source_ports_rule(const uint64_t published[SOURCE_PORTS_WORDS], char rule[SOURCE_PORTS_RULE_MAX]);
#endif
