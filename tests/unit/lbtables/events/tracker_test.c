// SPDX-License-Identifier: BSD-2-Clause
/* A random history of flows with every kind of end. The model knows the one report that each must get. FL_SEED, FL_STEPS. */
#include "lbtables/events/tracker.h"

#include <stdlib.h>
#include <string.h>

#include "lbtables/events/line.h"
#include "tests/unit/lbtables/director/dialogue.h"

enum { OPEN_MAX = 40, FLOWS_MAX = 200000, TCP_TIMEOUT_S = 120, UDP_TIMEOUT_S = 10, STEPS_A_SECOND = 50 };

static struct expected {
	enum flow_end end;
	struct tuple seen; /* zeros: it has reached no server */
	uint32_t retries, reports;
	uint64_t began_ns, ended_ns; /* ended_ns 0: no packet ends it */
} *expected;

static uint32_t flow_count, server_count;
static uint64_t seed;
static struct event_reader reader;
static struct tracker tracker;

static uint32_t ipv4_of(struct flow_endpoint endpoint)
{
	return ip_address_is_set(endpoint.address) ? ntohl(ip_address_to4(endpoint.address).s_addr) : 0;
}

static void check_report(void *context, const struct flow_report *report)
{
	const uint32_t number = (ipv4_of(report->client) - BED_CLIENT(0)) * 1000 + report->client.port - 40000U;
	const struct tuple seen = {ipv4_of(report->source), ipv4_of(report->server), report->source.port, report->server.port};
	struct expected *e;

	(void)context;
	assert_in_range(number, 0, flow_count - 1);
	e = &expected[number];
	e->reports++;
	assert_string_equal(flow_end_name(report->end), flow_end_name(e->end));
	assert_true(ipv4_of(report->frontend) == BED_VIP && report->frontend.port == BED_PORT);
	assert_true(tuple_equals(seen, e->seen));
	assert_int_equal(report->retries, e->retries);
	assert_int_equal(report->began_ns, e->began_ns);
	if (e->ended_ns)
		assert_int_equal(report->ended_ns, e->ended_ns);
}

static void work(void)
{
	struct flow_event events[16];
	uint32_t count;

	while ((count = event_reader_take(&reader, events, 16, bed->env.now_ns)))
		tracker_take(&tracker, events, count);
	tracker_look(&tracker, UINT32_MAX, bed->env.now_ns);
}

static void follow(uint32_t log, uint8_t forward)
{
	bed->tables.director.events = calloc(1, sizeof(struct lb_events));
	reader = event_reader_at_head(bed->tables.director.events);
	tracker = (struct tracker){.tables = &bed->tables, .report = check_report, .flows.secret = {1, 2}};
	expected = calloc(FLOWS_MAX, sizeof(*expected));
	flow_count = 0;
	service.options =
	    (struct director_options){.flags = log, .tcp_timeout_s = TCP_TIMEOUT_S, .udp_timeout_s = UDP_TIMEOUT_S, .tries = 3};
	serve(BALANCING_RR, forward, "111");
	server_count = service.server_count;
}

/* Lets all flows time out, and checks that each has had its report. */
static void conclude(uint32_t log)
{
	for (uint32_t second = 0; second < 2 * TCP_TIMEOUT_S; second++) {
		work();
		pass(1);
	}
	for (const struct expected *e = expected; e < expected + flow_count; e++)
		assert_int_equal(e->reports, log == DIRECTOR_LOGS_ALL || e->end >= FLOW_END_CLIENT_RESET || e->retries);
	assert_int_equal(tracker.flows.count, 0);
	tracker_free(&tracker);
	free(expected);
	free(bed->tables.director.events);
	bed->tables.director.events = NULL;
}

static struct expected *expect(enum flow_end end)
{
	assert_true(flow_count < FLOWS_MAX);
	expected[flow_count] = (struct expected){.end = end, .began_ns = bed->env.now_ns};
	return &expected[flow_count++];
}

static void send_datagram(bool is_answered)
{
	const struct outcome o = bed_request(bed, client(flow_count), 0);

	expect(is_answered ? FLOW_END_IDLE : FLOW_END_SERVER_SILENT)->seen = o.tuple;
	if (is_answered)
		bed_reply(bed, &o, 0);
}

static void be_refused_by_the_node(void)
{
	service.server_count = 0;
	apply();
	bed_request(bed, client(flow_count), TCP_SYN);
	expect(FLOW_END_NO_SERVER)->ended_ns = bed->env.now_ns;
	service.server_count = server_count;
	apply();
}

static void leave_half_open(bool is_answered)
{
	struct dialogue c = dialogue_new(flow_count, &seed);
	struct expected *e = expect(is_answered ? FLOW_END_CLIENT_SILENT : FLOW_END_SERVER_SILENT);

	dialogue_send(&c, CLIENT, TCP_SYN, 0);
	e->seen = c.seen.tuple;
	if (is_answered)
		dialogue_send(&c, SERVER, TCP_SYN | TCP_ACK, 0);
}

static struct expected *connect_client(struct dialogue *c)
{
	struct expected *e;

	*c = dialogue_new(flow_count, &seed);
	e = expect(FLOW_END_TIMEOUT);
	if (!bed_below(&seed, 20)) { /* the first server is silent */
		assert_true(dialogue_try(c, CLIENT, TCP_SYN, 0));
		bed->env.now_ns += 2 * BED_SECOND;
		e->retries = 1;
	}
	dialogue_connect(c);
	e->seen = c->seen.tuple;
	return e;
}

static void end_connection(struct dialogue *c, struct expected *e)
{
	const enum end by = bed_below(&seed, 2) ? CLIENT : SERVER;

	if (!bed_below(&seed, 10)) /* both ends fall silent */
		return;
	e->ended_ns = bed->env.now_ns;
	if (bed_below(&seed, 3)) {
		e->end = by == CLIENT ? FLOW_END_CLIENT_CLOSED : FLOW_END_SERVER_CLOSED;
		dialogue_close(c, by);
	} else {
		e->end = by == CLIENT ? FLOW_END_CLIENT_RESET : FLOW_END_SERVER_RESET;
		dialogue_send(c, by, TCP_RST | TCP_ACK, 0);
	}
}

static void play(uint32_t log, uint8_t forward)
{
	struct expected *open[OPEN_MAX] = {0};
	struct dialogue dialogues[OPEN_MAX];

	follow(log, forward);
	for (uint32_t step = bed_number("FL_STEPS", 20000); step; step--) {
		const uint32_t slot = step % OPEN_MAX, draw = bed_below(&seed, 20);

		if (draw == 0)
			send_datagram(bed_below(&seed, 2));
		else if (draw == 1)
			be_refused_by_the_node();
		else if (draw == 2)
			leave_half_open(bed_below(&seed, 2));
		if (!open[slot]) {
			open[slot] = connect_client(&dialogues[slot]);
		} else if (bed_below(&seed, 2)) {
			dialogue_send(&dialogues[slot], bed_below(&seed, 2) ? CLIENT : SERVER, TCP_ACK, 100);
			dialogue_send(&dialogues[slot], CLIENT, TCP_ACK, 0);
		} else {
			end_connection(&dialogues[slot], open[slot]);
			open[slot] = NULL;
		}
		dialogue_pace(STEPS_A_SECOND);
		if (!bed_below(&seed, 3))
			work();
	}
	conclude(log);
}

static void each_flow_has_one_report(void **state)
{
	(void)state;
	play(DIRECTOR_LOGS_ALL, LB_FORWARD_FULLNAT);
	play(DIRECTOR_LOGS_ALL, LB_FORWARD_NAT);
}

static void only_errors_and_retries_have_one(void **state)
{
	(void)state;
	play(DIRECTOR_LOGS_ERRORS, LB_FORWARD_FULLNAT);
}

static void a_datagram_that_is_scheduled_alone_is_no_error(void **state)
{
	(void)state;
	follow(DIRECTOR_LOGS_ALL | LB_POOL_PER_DATAGRAM, LB_FORWARD_FULLNAT);
	for (int i = 0; i < 10; i++) {
		send_datagram(true);
		expected[i].end = FLOW_END_FORWARDED;
		work();
		assert_int_equal(expected[i].reports, 1);
	}
	conclude(DIRECTOR_LOGS_ALL);
}

static void a_removed_services_connection_has_its_report_at_once(void **state)
{
	const uint64_t none[LB_POOLS_MAX / 64] = {0};
	struct expected *e;
	struct dialogue c;

	(void)state;
	follow(DIRECTOR_LOGS_ALL, LB_FORWARD_FULLNAT);
	e = connect_client(&c);
	e->end = FLOW_END_SERVICE_REMOVED;
	director_keep(&bed->tables.director, none);
	for (int second = 0; second < 3; second++) {
		work();
		pass(1);
	}
	assert_int_equal(e->reports, 1);
	tracker_adopt(&tracker, 0, bed->tables.director.groups); /* as the next daemon does */
	conclude(DIRECTOR_LOGS_ALL);
}

static void an_adopted_connection_is_no_failed_handshake(void **state)
{
	struct expected *e;
	struct outcome o;

	(void)state;
	follow(DIRECTOR_LOGS_ALL, LB_FORWARD_NAT);
	serve(BALANCING_MH, LB_FORWARD_NAT, "111");
	e = expect(FLOW_END_CLIENT_RESET);
	e->began_ns = 0;
	o = bed_request(bed, client(0), TCP_ACK);
	e->seen = o.tuple;
	for (int second = 0; second < 20; second++) {
		work();
		pass(1);
	}
	assert_int_equal(e->reports, 0);
	bed_reply(bed, &o, TCP_ACK);
	bed_request(bed, client(0), TCP_ACK);
	bed_request(bed, client(0), TCP_RST | TCP_ACK);
	conclude(DIRECTOR_LOGS_ALL);
}

static bool is_copy(void *answer, uint32_t index)
{
	(void)index;
	return *(const bool *)answer;
}

/* Opens a connection of which the tracker gets no event. */
static void inherit(bool *is_known_as_copy)
{
	struct dialogue c;

	follow(DIRECTOR_LOGS_ALL, LB_FORWARD_NAT);
	tracker.is_copy = is_copy;
	tracker.context = is_known_as_copy;
	connect_client(&c);
	reader = event_reader_at_head(bed->tables.director.events);
	flow_count = 0;
}

static void a_copy_has_no_report_even_if_its_note_comes_late(void **state)
{
	bool is_known_as_copy = true;

	(void)state;
	inherit(&is_known_as_copy);
	tracker_adopt(&tracker, 0, bed->tables.director.groups);
	assert_int_equal(tracker.flows.count, 0);
	is_known_as_copy = false;
	tracker_adopt(&tracker, 0, bed->tables.director.groups);
	assert_int_equal(tracker.flows.count, 1);
	is_known_as_copy = true;
	conclude(DIRECTOR_LOGS_ALL);
}

static void a_line_has_all_fields(void **state)
{
	const struct flow_endpoint client = {ip_address_of6((struct in6_addr){.s6_addr = {0x20, 1, 0xd, 0xb8, [15] = 7}}), 40000};
	const struct flow_report report = {
	    .client = client, .frontend = client, .end = FLOW_END_DENIED, .began_ns = 1000, .ended_ns = 12346000, .retries = 2};
	char line[LOG_LINE_SIZE] = "";

	(void)state;
	log_line_of_flow(line, 1800000000123456789, "web", &report);
	assert_string_equal(line, "{\"time\":\"2027-01-15T08:00:00.123Z\",\"duration_ms\":12.345,\"service\":\"web\","
				  "\"protocol\":\"tcp\",\"client\":\"[2001:db8::7]:40000\",\"frontend\":\"[2001:db8::7]:40000\","
				  "\"source\":null,\"server\":null,\"retries\":2,\"end\":\"denied\"}\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {CASE(each_flow_has_one_report),
					   CASE(only_errors_and_retries_have_one),
					   CASE(a_datagram_that_is_scheduled_alone_is_no_error),
					   CASE(a_removed_services_connection_has_its_report_at_once),
					   CASE(an_adopted_connection_is_no_failed_handshake),
					   CASE(a_copy_has_no_report_even_if_its_note_comes_late),
					   CASE(a_line_has_all_fields)};

	seed = bed_seed();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
