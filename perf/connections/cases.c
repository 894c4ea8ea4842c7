// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/cases.h"

#include "lbtables/packet/lb_packet.h"

enum { SYN = LB_TCP_SYN, ACK = LB_TCP_ACK, DATA = ACK | SEGMENT_PSH, FIN = ACK | LB_TCP_FIN };

/* As HTTP without keep-alive: the server closes first, and so has the TIME-WAIT. */
static const struct flight whole[] = {
    {"SYN", false, {SYN}},
    {"SYN-ACK", true, {SYN | ACK}},
    {"request", false, {ACK, DATA}},
    {"reply", true, {ACK, DATA, FIN}},
    {"FIN", false, {ACK, FIN}},
    {"last ACK", true, {ACK}},
    {0},
};
static const struct flight exchange[] = {{"request", false, {DATA}}, {"reply", true, {DATA}}, {"ACK", false, {ACK}}, {0}};
static const struct flight two_requests[] = {{"first", false, {DATA}}, {"later", false, {DATA}}, {0}};
const struct flight case_handshake[] = {{"SYN", false, {SYN}}, {"SYN-ACK", true, {SYN | ACK}}, {"ACK", false, {ACK}}, {0}};

#define SHORT    .text = "a short connection", .flights = whole, .round_ticks = 1
#define EXCHANGE .text = "request, reply and ACK", .flights = exchange, .servers = 100

const struct bench_case bench_cases[CASE_COUNT] = {
    {"short_2", SHORT, .servers = 2, .rate = 10000},
    {"short_40", SHORT, .servers = 40, .rate = 30000},
    {"short_100", SHORT, .servers = 100, .rate = 50000},
    {"short_ipip", SHORT, .servers = 100, .rate = 50000, .is_ipip = true},
    {"open", EXCHANGE, .open = 500000, .round_ticks = 5},
    {"short_ipv6", SHORT, .servers = 2, .rate = 10000, .compares_families = true},
    {"open_ipv6", EXCHANGE, .open = 500000, .round_ticks = 5, .compares_families = true},
    {"hot_ipv6", EXCHANGE, .open = 1024, .rate = 50000, .round_ticks = 1, .compares_families = true},
    {"first", "a flow's first request in a second, and a later one", two_requests, .servers = 100, .open = 1000000,
     .flows = 2000000, .round_ticks = 1, .compares_flights = true},
};

uint32_t case_flight_count(const struct flight *flights)
{
	uint32_t count = 0;

	while (flights[count].name)
		count++;
	return count;
}
