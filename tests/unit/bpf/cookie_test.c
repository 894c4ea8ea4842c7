/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * SYN cookies with a real kernel behind them: lb_cookie.h, cookie.h, cookie_skb.h. On the node of wire_node.h, task 1
 * is a kernel with a listener. The test is the client, and node 1.
 *
 *   client, node 1 ==== up0 [ node 0 ] task1 ==== eth1 [ 10.255.0.1:80 ]
 */
#include "tests/unit/bpf/wire_node.h"

#include <netinet/tcp.h>

#include "tests/unit/lbtables/syns.h"

enum { PATIENCE_MS = 20000, BACKLOG = 4, TRIES = 200, FLOOD = 50, LISTENER_BUFFER = 100000 };

static int listener = -1;
static struct dp_view *view;

struct client {
	uint32_t frontend; /* node 1's: through the tunnel */
	struct syn_options offer;
	uint16_t payload;
	bool open_checksum;
	/* Of the last SYN. */
	uint16_t port;
	bool came_tunnelled;
	struct syn_ack answer;
};

static uint64_t counted(enum lb_reason reason)
{
	struct lb_reason_counters reasons;

	assert_int_equal(dp_view_reasons(view, &reasons, NULL), 0);
	return reasons.packets[reason];
}

static uint64_t flows_made(void)
{
	struct lb_task_counters task;

	assert_int_equal(dp_view_task(view, dp_view_tables(view)->tasks[0].next, &task), 0);
	return task.flows;
}

static void send_packet(const struct client *c, struct packet *p)
{
	if (c->frontend == NODE_ADDR(1))
		tunnelled(p, 1, 0, 1, 0);
	wire_send(OUTSIDE, p, &(struct wire_aside){.open = c->open_checksum});
}

/* The next segment for the client, without its tunnel. The task retransmits to earlier clients when it likes. */
static void take_segment(struct client *c, struct packet *p)
{
	for (;;) {
		const uint32_t inner = (wire_take(OUTSIDE, p, NULL), packet_at(p, 23)[0] == PROTO_UDP) ? 50 : 0;
		uint8_t dst[6], src[6];

		if (packet_at(p, inner + 23)[0] != PROTO_TCP || get16(packet_at(p, inner + 36)) != c->port)
			continue;
		c->came_tunnelled = inner;
		assert_macs(p, inner ? mac_node1 : packet_mac_router, packet_mac_node);
		if (inner)
			assert_outer(p, &(struct outer_expected){NODE_VTEP(0), NODE_VTEP(1), .inner_length = p->length - inner,
								 .inner_dst = mesh_mac(dst, LB_MAC_RETURN, NODE_VTEP(1)),
								 .inner_src = mesh_mac(src, LB_MAC_ENTRY, NODE_VTEP(0))});
		p->head += inner;
		p->length -= inner;
		return;
	}
}

/* Sends a SYN from a new port, and takes the SYN-ACK. Returns whether the node has answered for the task. */
static bool knock(struct client *c)
{
	const uint64_t before = counted(LB_REASON_SYN_COOKIE_SENT);
	struct packet_spec s = request(c->frontend, TCP_SYN);
	struct packet p;

	s.sport = c->port = ++client_port;
	s.payload = c->payload;
	syn_build(&p, s, &c->offer);
	send_packet(c, &p);
	take_segment(c, &p);
	c->answer = syn_ack_read(&p, &s);
	return counted(LB_REASON_SYN_COOKIE_SENT) > before;
}

/* Fills the SYN queue, up to the first cookie from the node. */
static void knock_until_cookie(struct client *c)
{
	for (int i = 0; !knock(c); i++) {
		assert_true(i < TRIES);
		usleep(1000); /* the node asks a calm task once per tick */
	}
}

/* Completes the last handshake. Returns the task's socket. */
static int finish(struct client *c)
{
	struct packet_spec s = request(c->frontend, TCP_ACK);
	struct packet p;
	int fd;

	s.sport = c->port;
	s.payload = 0;
	ack_build(&p, s, &c->answer);
	send_packet(c, &p);
	assert_int_equal(poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, PATIENCE_MS), 1);
	fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_true(fd >= 0);
	return fd;
}

/* The task's socket has what the SYN and the SYN-ACK have agreed on, and its data reach the client. */
static void assert_connects(struct client *c)
{
	const struct syn_options *agreed = &c->answer.options;
	const int fd = finish(c);
	socklen_t size = sizeof(struct tcp_info);
	struct tcp_info info;
	struct packet p;

	assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
	assert_int_equal(info.tcpi_options & (TCPI_OPT_TIMESTAMPS | TCPI_OPT_SACK | TCPI_OPT_WSCALE | TCPI_OPT_ECN),
			 (agreed->timestamps ? TCPI_OPT_TIMESTAMPS : 0) | (agreed->sack ? TCPI_OPT_SACK : 0) |
			     (agreed->scales ? TCPI_OPT_WSCALE : 0));
	assert_int_equal(info.tcpi_snd_wscale, agreed->scales ? c->offer.scale : 0);
	assert_int_equal(info.tcpi_rcv_wscale, agreed->scale);
	assert_int_equal(info.tcpi_snd_mss + (agreed->timestamps ? 12 : 0), c->offer.mss ? c->offer.mss : 536);
	assert_int_equal(write(fd, "x", 1), 1);
	do
		take_segment(c, &p);
	while (packet_at(&p, 47)[0] & TCP_SYN);
	assert_int_equal(get32(packet_at(&p, 26)), c->frontend);
	assert_int_equal(get32(packet_at(&p, 38)), c->answer.seq + 1);
	if (agreed->timestamps) /* RFC 7323 section 5: the client discards an older one */
		assert_in_range(get32(packet_at(&p, 58)) - c->answer.timestamp, 0, 10 * PATIENCE_MS);
	assert_int_equal(setsockopt(fd, IPPROTO_TCP, TCP_REPAIR, &(int){1}, sizeof(int)), 0);
	close(fd);
}

static struct client linux_client(uint32_t frontend)
{
	return (struct client){.frontend = frontend,
			       .offer = {.mss = 1300, .timestamps = true, .sack = true, .scales = true, .scale = 9}};
}

static void flood_makes_no_flows_and_a_client_gets_in(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));
	uint64_t flows, declined, accepted = counted(LB_REASON_SYN_COOKIE_ACCEPTED);
	struct syn_options tasks;
	uint32_t cookies = 0;

	(void)state;
	assert_false(knock(&c));
	tasks = c.answer.options;
	knock_until_cookie(&c);
	flows = flows_made();
	declined = counted(LB_REASON_SYN_COOKIE_DECLINED);
	for (int i = 0; i < FLOOD; i++)
		cookies += knock(&c);
	/* On a slow machine the node has to learn again, or the SYN queue gets room. */
	assert_true(cookies > FLOOD / 2);
	assert_int_equal(flows_made() - flows, FLOOD - cookies);
	assert_true(counted(LB_REASON_SYN_COOKIE_DECLINED) - declined <= FLOOD - cookies);
	knock_until_cookie(&c);
	assert_false(c.came_tunnelled);
	assert_memory_equal(&c.answer.options, &tasks, sizeof(tasks));
	flows = flows_made();
	assert_connects(&c);
	assert_int_equal(flows_made(), flows + 1);
	assert_int_equal(counted(LB_REASON_SYN_COOKIE_ACCEPTED), accepted + 1);
	assert_int_equal(counted(LB_REASON_SEARCH_WALK), 0);
}

static void every_set_of_options_is_kept(void **state)
{
	(void)state;
	for (unsigned int set = 0; set < 16; set++) {
		struct client c = {.frontend = NODE_ADDR(0),
				   .offer = {.mss = set & 1 ? 1300 : 0,
					     .timestamps = set & 2,
					     .sack = set & 4,
					     .scales = set & 8,
					     .scale = (uint8_t)(set & 8 ? 2 * (set & 7) : 0)}};

		knock_until_cookie(&c);
		assert_int_equal(c.answer.options.timestamps, c.offer.timestamps);
		assert_int_equal(c.answer.options.sack, c.offer.timestamps && c.offer.sack);
		assert_int_equal(c.answer.options.scales, c.offer.timestamps && c.offer.scales);
		assert_connects(&c);
	}
}

static void window_scale_is_the_listeners(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));

	(void)state;
	assert_int_equal(setsockopt(listener, IPPROTO_TCP, TCP_WINDOW_CLAMP, &(int){LISTENER_BUFFER}, sizeof(int)), 0);
	knock_until_cookie(&c);
	assert_int_equal(c.answer.options.scale, 1);
	assert_connects(&c);
}

static void answer_returns_through_the_entry_node(void **state)
{
	struct client c = linux_client(NODE_ADDR(1));

	(void)state;
	knock_until_cookie(&c);
	assert_true(c.came_tunnelled);
	assert_connects(&c);
}

static void answer_is_direct_with_dsr(void **state)
{
	struct client c = linux_client(NODE_ADDR(1));

	(void)state;
	told.services[0].balancing.dsr = true;
	apply();
	knock_until_cookie(&c);
	assert_false(c.came_tunnelled);
	assert_connects(&c);
}

static void data_in_a_syn_are_cut_off(void **state)
{
	(void)state;
	for (unsigned int node = 0; node < 2; node++) {
		struct client c = linux_client(NODE_ADDR(node));

		c.payload = 700;
		knock_until_cookie(&c);
		assert_int_equal(c.answer.frame_length, 14 + 60);
	}
}

/* As from a virtual link. XDP never sees such a checksum. */
static void checksum_may_be_left_to_the_nic(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));

	(void)state;
	c.open_checksum = mode == DP_UPLINK_TC;
	knock_until_cookie(&c);
	assert_connects(&c);
}

static void assert_task_answers(struct client *c, int count)
{
	for (int i = 0; i < count; i++) {
		assert_false(knock(c));
		usleep(1000);
	}
}

static void task_with_room_in_its_queue_answers_itself(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));
	const uint64_t declined = counted(LB_REASON_SYN_COOKIE_DECLINED);

	(void)state;
	assert_int_equal(listen(listener, 2 * FLOOD), 0);
	assert_task_answers(&c, FLOOD);
	assert_int_equal(counted(LB_REASON_SYN_COOKIE_DECLINED), declined);
}

static void off_leaves_every_syn_to_the_task(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));

	(void)state;
	knock_until_cookie(&c);
	told.services[0].balancing.syn_cookies = LB_SYN_COOKIES_OFF;
	apply();
	assert_task_answers(&c, FLOOD);
}

static void offset_timestamps_leave_such_clients_to_the_task(void **state)
{
	struct client c = linux_client(NODE_ADDR(0)), plain = {.frontend = NODE_ADDR(0), .offer.mss = 1300};
	uint64_t declined;

	(void)state;
	wire_far_shell("echo 1 > /proc/sys/net/ipv4/tcp_timestamps");
	knock_until_cookie(&plain);
	assert_connects(&plain);
	declined = counted(LB_REASON_SYN_COOKIE_DECLINED);
	assert_task_answers(&c, FLOOD);
	assert_true(counted(LB_REASON_SYN_COOKIE_DECLINED) > declined);
	assert_connects(&c);
}

static void task_without_cookies_is_reported(void **state)
{
	struct client c = linux_client(NODE_ADDR(0));
	const uint64_t declined = counted(LB_REASON_SYN_COOKIE_DECLINED);

	(void)state;
	wire_far_shell("echo 0 > /proc/sys/net/ipv4/tcp_syncookies");
	assert_int_equal(listen(listener, 2 * FLOOD), 0);
	assert_task_answers(&c, FLOOD);
	assert_true(counted(LB_REASON_SYN_COOKIE_DECLINED) > declined);
}

static int start_task(void **state)
{
	const struct sockaddr_in at = {AF_INET, BE16(WEB_TARGET), ADDR(TASK_ADDR(0, 1)), {0}};
	struct error error;

	(void)state;
	wire_far_shell("echo 2 > /proc/sys/net/ipv4/tcp_timestamps; echo 1 > /proc/sys/net/ipv4/tcp_syncookies");
	tell();
	told.services[0].balancing.syn_cookies = 1;
	apply();
	assert_int_equal(dp_view_open(NULL, "/nowhere", &view, &error), 0);
	assert_non_null(dp_view_floods(view));
	memset(dp_view_floods(view), 0, sizeof(struct lb_floods));
	listener = wire_far_socket(SOCK_STREAM);
	assert_int_equal(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
	return bind(listener, (const struct sockaddr *)&at, sizeof(at)) || listen(listener, BACKLOG);
}

static int stop_task(void **state)
{
	(void)state;
	close(listener);
	dp_view_close(view);
	wire_forget();
	return 0;
}

#define COOKIE_TEST(name) cmocka_unit_test_setup_teardown(name, start_task, stop_task)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    COOKIE_TEST(flood_makes_no_flows_and_a_client_gets_in),
	    COOKIE_TEST(every_set_of_options_is_kept),
	    COOKIE_TEST(window_scale_is_the_listeners),
	    COOKIE_TEST(answer_returns_through_the_entry_node),
	    COOKIE_TEST(answer_is_direct_with_dsr),
	    COOKIE_TEST(data_in_a_syn_are_cut_off),
	    COOKIE_TEST(checksum_may_be_left_to_the_nic),
	    COOKIE_TEST(task_with_room_in_its_queue_answers_itself),
	    COOKIE_TEST(off_leaves_every_syn_to_the_task),
	    COOKIE_TEST(offset_timestamps_leave_such_clients_to_the_task),
	    COOKIE_TEST(task_without_cookies_is_reported),
	};

	if (!wire_make()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	wire_far_shell("ip link set eth1 address 02:00:00:ff:00:01 && ip address add 10.255.0.1/24 dev eth1 && "
		       "ip neighbour add 10.255.0.254 lladdr 02:00:00:fe:00:fe dev eth1 nud permanent && "
		       "ip route add default via 10.255.0.254");
	return WIRE_RUN(tests);
}
