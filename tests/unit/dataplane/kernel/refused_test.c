// SPDX-License-Identifier: BSD-2-Clause
/*
 * A node that forwards, and a daemon whose call the kernel refuses (tests/unit/refusal.h). Whatever
 * apply() answers, what worked before goes on; once it has answered 0, the new mesh works.
 *
 *   before   task 1 has port 8000, and is 10.20.0.1 on an overlay network
 *   after    also: task 2 has port 8003, and is 10.20.0.2
 */
#include <bpf/bpf.h>

#include "dataplane/overlay_view.h"
#include "tests/unit/bpf/wire_node.h"
#include "tests/unit/refusal.h"

#define RESERVED "/proc/sys/net/ipv4/ip_local_reserved_ports"
#define AT(n)    IP4(10, 20, 0, (n))
enum { VNI = 5000, NEW_PORT = WEB + 3 };

static const struct dp_endpoint endpoints[] = {
    {VNI, {BE32(AT(1))}, {0}, "task1", {2, 0, 0, 0, 7, 1}, .task = NULL},
    {VNI, {BE32(AT(2))}, {0}, "task2", {2, 0, 0, 0, 7, 2}, .task = NULL},
};
static const struct in_addr members[] = {{BE32(AT(1))}, {BE32(AT(2))}};
static struct dp_vip vip = {VNI, {BE32(AT(100))}, members, 0, 0, false};
static struct dp_overlay overlay = {.endpoints = endpoints, .vips = &vip, .vip_count = 1};
static struct dp_backend second;
static struct error error;
static uint32_t cutter;

static void tell_before(void)
{
	tell();
	overlay.endpoint_count = vip.member_count = 1;
	told.mesh.overlay = &overlay;
}

static void tell_after(void)
{
	tell_before();
	overlay.endpoint_count = vip.member_count = 2;
	second = told.here;
	second.address = ADDR(TASK_ADDR(0, 2));
	second.interface = "task2";
	task_mac(second.mac, 0, 2);
	told.ports[NOBODY][0].published = NEW_PORT;
	told.services[NOBODY].backends = &second;
	told.services[NOBODY].backend_count = 1;
}

static bool passes(enum wire_end from, uint32_t address, uint16_t port, enum wire_end to)
{
	struct packet_spec s = from_client(false);
	struct packet p;

	s.daddr = address;
	s.dport = port;
	s.eth_dst = from == LAN ? mac_lan : NULL;
	s.sport = (uint16_t)(port + from);
	send_spec(from, &s);
	return wire_try_take(to, &p);
}

static bool is_on_overlay(uint8_t task)
{
	const struct lb_endpoint_key key = {LB_VNI_BE(VNI), BE32(AT(task))};
	const uint32_t ifindex = if_nametoindex(endpoints[task - 1].interface);
	const struct lb_member_key place = {{key.vni_be, vip.address.s_addr}, htonl(task - 1U)};
	struct lb_endpoint endpoint;
	struct lb_link link;
	uint32_t member;

	return !bpf_map_lookup_elem(dp->maps.fd[XDP_MAP_ENDPOINTS], &key, &endpoint) &&
	       endpoint.kind == LB_ENDPOINT_HERE &&
	       !bpf_map_lookup_elem(dp->maps.fd[XDP_MAP_MEMBERS], &place, &member) &&
	       !bpf_map_lookup_elem(dp->maps.fd[XDP_MAP_LINKS], &ifindex, &link);
}

static bool is_reserved(const char *ports)
{
	FILE *file = fopen(RESERVED, "re");
	char text[128];

	assert_non_null(fgets(text, sizeof(text), file));
	fclose(file);
	return strstr(text, ports);
}

static const char *old_mesh_works(void)
{
	if (!passes(OUTSIDE, NODE_ADDR(0), WEB, TASK1))
		return "a running task gets no packets";
	if (!passes(LAN, LAN_ADDR, WEB, TASK1))
		return "the second interface takes no packets";
	if (!is_on_overlay(1))
		return "a running task has left its network";
	if (if_nametoindex("flcut0") != cutter || dp->cutter.out != cutter)
		return "the cutter is gone";
	return is_reserved("999,") ? NULL : "the administrator's reserved port is gone";
}

static void go_back(void)
{
	tell_before();
	apply();
	cutter = if_nametoindex("flcut0");
	tell_after();
}

static int try_apply(void)
{
	struct dp_applied applied;

	return dataplane_xdp.apply(dp, &told.mesh, &applied, &error);
}

static const char *both_meshes_work(int err)
{
	const char *broken = old_mesh_works();

	if (broken)
		return broken;
	if (err && (err != -refusal_errno() || try_apply()))
		return error.message;
	if (!passes(OUTSIDE, NODE_ADDR(0), NEW_PORT, TASK2) || !is_on_overlay(2))
		return "the new task gets no packets";
	/* A failure to reserve is only reported, and the next apply repairs it. */
	if (strstr(dataplane_xdp.describe(dp), "cannot reserve") && try_apply())
		return error.message;
	return is_reserved(",8003") ? old_mesh_works() : "the new port is not reserved";
}

static void a_change_in_trouble_breaks_nothing(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){go_back, try_apply, both_meshes_work});
}

/* As on a host with many of Docker's bridges. */
static void the_uplink_forwards_beside_more_interfaces_than_are_followed(void **state)
{
	(void)state;
	wire_shell("for i in $(seq 70); do echo link add many$i up type bridge; "
		   "echo address add 172.18.$i.1/24 dev many$i; done | ip -batch -");
	go_back();
	assert_int_equal(dp->others.count, INTERFACES_MAX);
	assert_true(passes(OUTSIDE, NODE_ADDR(0), WEB, TASK1));
}

static int look(void)
{
	struct lb_reason_counters reasons;
	struct dp_view *view;
	int err = dp_view_open(NULL, "/nowhere", &view, &error);

	if (err)
		return err;
	err = dp_view_reasons(view, &reasons, NULL);
	if (!err && !dp_view_tables(view)->ports[lb_port_index(htons(WEB), false)].ring)
		err = -ENODATA;
	dp_view_close(view);
	return err;
}

static const char *has_the_reason(int err)
{
	return !err || err == -refusal_errno() ? NULL : "that is not the kernel's reason";
}

static void a_look_at_the_tables_says_why_it_failed(void **state)
{
	(void)state;
	refuse_each_call(&(struct trial){NULL, look, has_the_reason});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_change_in_trouble_breaks_nothing),
	    cmocka_unit_test(a_look_at_the_tables_says_why_it_failed),
	    cmocka_unit_test(the_uplink_forwards_beside_more_interfaces_than_are_followed),
	};

	if (!wire_make())
		return 77;
	wire_shell("echo 999 >" RESERVED);
	mode = DP_UPLINK_TC;
	return cmocka_run_group_tests(tests, open_node, close_node);
}
