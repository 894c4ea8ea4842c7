/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Calls every function of the last release's header, and forwards in process. compatible_test.py builds it with that
 * header. Arrays have two elements, so a library that takes its own sizeof for the stride fails.
 */
#include <assert.h>
#include <errno.h>
#include <fairlead.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#define WORKS(call) works(call, #call)

enum { PUBLISHED = 80, TARGET = 8080, MTU = 1280, SYN_BYTES = 40, REASONS_MAX = 256 };
enum { ETHERNET = 14, IP_DESTINATION = ETHERNET + 16, DESTINATION_PORT = ETHERNET + 22 }; /* offsets in a frame */

static const uint8_t router[6] = {2, 0, 0, 0, 0, 0xfe};
static struct fairlead *lb;

static int works(int result, const char *call)
{
	if (result < 0) {
		printf("%s: %s\n", call, fairlead_last_error());
		exit(1);
	}
	return result;
}

static struct fairlead_address address(const char *text)
{
	struct fairlead_address parsed;

	WORKS(fairlead_address_parse(text, &parsed));
	return parsed;
}

static struct fairlead_range range(const char *text)
{
	struct fairlead_range parsed;

	WORKS(fairlead_range_parse(text, &parsed));
	return parsed;
}

static void open_node(void)
{
	const struct fairlead_address own = address("192.0.2.1"), vip = address("192.0.2.10");
	const struct fairlead_options options = {.size = sizeof(options),
						 .mode = FAIRLEAD_MODE_IN_PROCESS,
						 .addresses = &own,
						 .address_count = 1,
						 .mac = {2, 0, 0, 0, 0, 1},
						 .mtu = MTU};
	const struct fairlead_settings settings = {.size = sizeof(settings),
						   .vips = &vip,
						   .vip_count = 1,
						   .key = (const uint8_t *)"0123456789abcdef",
						   .families = FAIRLEAD_IPV4};
	const struct fairlead_node nodes[] = {{.size = sizeof(nodes[0]), .name = "other", .vtep = address("192.0.2.2")},
					      {.size = sizeof(nodes[0]), .name = "own", .vtep = own}};

	WORKS(fairlead_open(&options, &lb));
	WORKS(fairlead_settings_set(lb, &settings));
	WORKS(fairlead_nodes_set(lb, nodes, 2, "own"));
}

/* The second server gets all connections. */
static void publish(void)
{
	const struct fairlead_range clients = range("203.0.113.0/24");
	const struct fairlead_port ports[] = {{.size = sizeof(ports[0]), .published = PUBLISHED, .protocol = IPPROTO_UDP},
					      {.size = sizeof(ports[0]), .published = PUBLISHED, .target = TARGET}};
	const struct fairlead_backend servers[] = {
	    {.size = sizeof(servers[0]), .address = address("10.0.0.11"), .state = FAIRLEAD_DRAIN},
	    {.size = sizeof(servers[0]), .address = address("10.0.0.12"), .weight = 3}};
	const struct fairlead_service service = {.size = sizeof(service),
						 .name = "web",
						 .ports = ports,
						 .port_count = 2,
						 .backends = servers,
						 .backend_count = 2,
						 .options = "scheduler=rr",
						 .allow = &clients,
						 .allow_count = 1,
						 .forward = FAIRLEAD_FORWARD_NAT};
	struct fairlead_status status;

	WORKS(fairlead_service_set(lb, &service));
	WORKS(fairlead_check(lb));
	WORKS(fairlead_commit(lb));
	WORKS(fairlead_services_clear(lb));
	assert(fairlead_service_remove(lb, "web") == -ENOENT);
	fairlead_abort(lb);
	WORKS(fairlead_commit(lb));
	FAIRLEAD_INIT(&status);
	WORKS(fairlead_status_get(lb, &status));
	assert(status.services == 1 && status.ports == 2 && status.backends == 2);
}

static struct fairlead_trace_result trace(const char *client)
{
	const struct fairlead_packet packet = {.size = sizeof(packet),
					       .source = address(client),
					       .destination = address("192.0.2.10"),
					       .source_port = 4000,
					       .destination_port = PUBLISHED};
	struct fairlead_trace_result result = {.size = sizeof(result)};

	WORKS(fairlead_trace(lb, &packet, &result));
	return result;
}

/* Decides on a segment from 203.0.113.7:4000 to 192.0.2.10:80, without DF. The library checks no checksum. */
static struct fairlead_frame send_syn(struct fairlead_worker *worker, uint16_t ip_bytes)
{
	static uint8_t buffer[FAIRLEAD_HEADROOM + ETHERNET + 2 * MTU];
	const uint8_t headers[] = "\2\0\0\0\0\1"
				  "\2\0\0\0\0\xfe"
				  "\x08\0"
				  "\x45\0LL\0\0\0\0\x40\6\0\0"
				  "\xcb\0\x71\7"
				  "\xc0\0\2\x0a"
				  "\x0f\xa0\0\x50\0\0\0\1\0\0\0\0\x50\2\xff\xff\0\0\0\0";
	struct fairlead_frame frame = {
	    .data = buffer + FAIRLEAD_HEADROOM, .length = ETHERNET + ip_bytes, .headroom = FAIRLEAD_HEADROOM};

	memcpy(frame.data, headers, sizeof(headers));
	memcpy(frame.data + ETHERNET + 2, &(uint16_t){htons(ip_bytes)}, 2);
	fairlead_burst(worker, &frame, 1);
	return frame;
}

static void forward(struct fairlead_worker *worker)
{
	const struct fairlead_range everywhere = range("0.0.0.0/0");
	char text[FAIRLEAD_ADDRESS_TEXT_SIZE];
	struct fairlead_frame frame;

	WORKS(fairlead_next_hop_set(lb, &everywhere, router));
	frame = send_syn(worker, SYN_BYTES);
	assert(frame.verdict == FAIRLEAD_SEND && !strcmp(fairlead_reason_name(frame.reason), "server_request"));
	assert(!memcmp(frame.data, router, sizeof(router)));
	assert(!memcmp(frame.data + IP_DESTINATION, address("10.0.0.12").bytes, 4));
	assert(!memcmp(frame.data + DESTINATION_PORT, &(uint16_t){htons(TARGET)}, 2));
	WORKS(fairlead_next_hop_remove(lb, &everywhere));
	frame = send_syn(worker, SYN_BYTES);
	assert(frame.verdict == FAIRLEAD_RESOLVE && !strcmp(fairlead_address_format(&frame.next_hop, text), "10.0.0.12"));
}

static void read_counters(void)
{
	struct fairlead_counters each[2] = {{.size = sizeof(each[0])}}, sum = {.size = sizeof(sum)};
	struct fairlead_reason reasons[REASONS_MAX] = {{.size = sizeof(reasons[0])}};
	uint64_t requests = 0;

	assert(fairlead_backend_counters(lb, "web", each, 2) == 2);
	assert(each[0].packets == 0 && each[1].packets == 2 && each[1].bytes == 2 * SYN_BYTES);
	WORKS(fairlead_service_counters(lb, "web", &sum));
	assert(sum.connections == 1 && sum.packets == 2);
	WORKS(fairlead_node_counters(lb, reasons, REASONS_MAX));
	for (const struct fairlead_reason *reason = reasons; reason < reasons + REASONS_MAX && reason->name; reason++)
		requests += strcmp(reason->name, "server_request") ? 0 : reason->packets;
	assert(requests == 2);
}

static void split(struct fairlead_worker *worker)
{
	struct fairlead_frame frame = send_syn(worker, MTU + 100);
	struct fairlead_frame rest = {.data = (uint8_t[MTU]){0}, .length = MTU};

	assert(frame.verdict == FAIRLEAD_SPLIT && frame.mtu == MTU);
	WORKS(fairlead_split(&frame, &rest));
	assert(frame.length <= ETHERNET + MTU && frame.length + rest.length == 2 * ETHERNET + MTU + 100 + 20);
}

int main(void)
{
	struct fairlead_trace_result traced;
	struct fairlead_worker *worker;

	assert(*fairlead_version());
	open_node();
	publish();
	traced = trace("203.0.113.7");
	assert(traced.decision == FAIRLEAD_DECISION_FORWARD && !strcmp(traced.service, "web") && traced.backend == 1);
	assert(trace("198.51.100.7").decision == FAIRLEAD_DECISION_DROP);
	WORKS(fairlead_worker_open(lb, &worker));
	forward(worker);
	read_counters();
	split(worker);
	fairlead_worker_close(worker);
	WORKS(fairlead_fd(lb));
	WORKS(fairlead_work(lb));
	assert(fairlead_detach(lb) == -EOPNOTSUPP);
	fairlead_close(lb);
	return 0;
}
