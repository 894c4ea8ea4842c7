#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A health check takes the traffic's way, and what the data plane has seen counts too."""
import socket
import unittest

from dpdk_test import needs_dpdk
from premises import QUICK_CHECK, WAIT_S, Premises, body_of
from support import RESET_AT_CLOSE, make_socket, wait_for
from lab.machine import twin
from lab.servers import ECHO, VIP, VIP6, service

TCP = {"type": "tcp", **QUICK_CHECK}
SOURCE = "10.99.0.77"
FIRST_SYN_IS_LOST = """table inet lossy {
    set seen { typeof tcp sequence; flags dynamic; }
    chain in {
        type filter hook input priority 0
        tcp flags syn tcp sequence @seen accept
        tcp flags syn add @seen { tcp sequence } drop
    }
}"""


class CheckWaysTest(Premises, unittest.TestCase):
    def test_check_does_not_leave_from_the_shared_address(self):
        shared = twin("10.99.0.10")  # nearer to the server than the node's own
        self.add(self.one, "address", f"{shared}/128 dev lo")
        self.add(self.node, "address", f"{shared}/64 dev eth0 nodad")
        self.assertIn(f"src {shared} ", self.node.output(f"ip route get {self.one.ip6}"))
        self.node.ping(self.one.ip6, timeout=0.1)
        self.serve([service("direct", 80, 80, [{"address": self.one.ip6}], addresses=[shared], forward="dr", check=TCP),
                    service("translated", 81, 80, [{"address": self.one.ip6}], addresses=[shared], check=TCP)])
        self.wait_health("up", self.one.ip6)
        self.wait_served(shared, within=WAIT_S)
        self.wait_served(shared, port=81)

    def test_check_with_the_defaults_outlives_a_lost_syn(self):
        self.one.run(["nft", "-f", "-"], input=FIRST_SYN_IS_LOST)
        self.addCleanup(self.one.run, "nft delete table inet lossy")
        for kind in "tcp", "http":
            self.serve([service(kind, 80, 80, [self.one], check={"type": kind})])
            self.wait_health("up", self.one.ip)

    def check_source(self, **keys):
        self.add(self.node, "address", f"{SOURCE}/24 dev eth0")
        self.serve(self.both([self.one], **keys)[:1])
        self.wait_health("up", self.one.ip)

    def test_check_leaves_from_fullnats_source(self):
        self.check_source(sources=[SOURCE], check={"type": "http", "path": "/whoami", "expect": f" {SOURCE}:", **QUICK_CHECK})

    def test_check_leaves_from_its_own_source(self):
        check = {"type": "udp", "port": ECHO, "send": "x", "expect": f" {SOURCE}:", "source": SOURCE, **QUICK_CHECK}
        self.assertIn("is not an address of this node", self.check_file({"services": [service("web", 80, 80, [self.one], check=check)]}))
        self.check_source(check=check)

    def check_server_without_the_address_is_out(self, **keys):
        self.prepare("dr", self.one)
        self.serve(self.both([self.one, self.two], forward="dr", scheduler="rr", **keys))
        self.assertIn(f"no answer from {VIP}:", self.wait_health("down", self.two.ip, self.two.ip6)[0])
        self.wait_health("up", self.one.ip, self.one.ip6)

    def test_dr_server_without_the_address_is_out(self):
        self.check_server_without_the_address_is_out(check=TCP)
        self.assertEqual({*self.names(VIP), *self.names(VIP6)}, {"one"})
        self.prepare("dr", self.two)
        self.wait_health("up", self.two.ip, self.two.ip6)

    def test_dr_server_of_udp_without_the_address_is_out_also_if_the_node_has_it(self):
        self.add(self.node, "address", f"{VIP}/32 dev eth0")
        self.check_server_without_the_address_is_out(port=ECHO, protocols=("udp",), check={"type": "udp", "send": "x", **QUICK_CHECK})

    def test_dr_server_that_listens_only_at_its_own_address_is_out(self):
        self.prepare("dr", self.one)
        self.enterContext(make_socket(self.one, port=90, address=self.one.ip)).listen(100)
        self.serve(self.both([self.one], 90, forward="dr", check=TCP)[:1])
        self.assertIn(f"refuses at {VIP}:90", self.wait_health("down", self.one.ip)[0])

    def test_server_without_the_tunnel_is_out(self):
        self.prepare("dr", self.one, self.two)
        self.one.unwrap()
        for forward in "ipip", "gue":
            self.serve([service(forward, 80, 80, [self.one, self.two], forward=forward, check={"type": "http", **QUICK_CHECK})], vips=[VIP])
            wait_for(lambda: forward in self.wait_health("down", self.two.ip)[0], WAIT_S, "the tunnel is checked")
            self.wait_health("up", self.one.ip)
            self.assertEqual(set(self.names(VIP)), {"one"})

    def test_udp_server_is_out_although_clients_use_up_its_icmp_errors(self):
        program = self.listen(self.one, 514, socket.SOCK_DGRAM)
        self.serve(self.both([self.one], 514, protocols=("udp",), check={"type": "udp", "interval": "1s", "timeout": "200ms"}))
        self.wait_health("up", self.one.ip, self.one.ip6)
        for address in VIP, VIP6:
            self.repeat(lambda sender=self.udp(address, 514): sender.send(b"line"), 0.003)
        program.close()
        for address in self.one.ip, self.one.ip6:
            wait_for(lambda: f"server {address} is down" in self.node.daemon.log().partition("-514-")[2], WAIT_S, "the server is out")

    def test_server_that_hangs_behind_its_backlog_is_ejected(self):
        self.serve(self.both([self.one, self.two], scheduler="rr", eject="3,1s"))
        self.one.programs.pause()
        self.addCleanup(self.one.programs.pause, False)
        for address in VIP, VIP6:
            self.repeat(lambda address=address: body_of(self.client, address, timeout=0.1), 0.02)

        def ejected():
            return {address for address, row in self.rows().items() if row["state"] == "ejected"}
        wait_for(lambda: ejected() == {self.one.ip, self.one.ip6}, WAIT_S, "the server is ejected")
        self.one.programs.pause(False)
        wait_for(lambda: not ejected(), WAIT_S, "the server is back")

    def test_page_counts_whatever_follows_the_expected_text(self):
        def answer(listener, resets):
            connection = self.enterContext(listener.accept()[0])
            connection.recv(1000)
            connection.send(b"HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\nall is well\n")
            if resets:
                connection.setsockopt(*RESET_AT_CLOSE)
                connection.close()
        for server in self.one, self.two:
            listener = self.listen(server, 91)
            listener.settimeout(0.1)
            self.repeat(lambda listener=listener, resets=server is self.one: answer(listener, resets), 0)
        for name, text, state in ("expect", "is well", "up"), ("expect", "is ill", "down"), ("regex", "^all.*well$", "up"):
            self.serve(self.both([self.one, self.two], 91, check={"type": "http", name: text, **QUICK_CHECK})[:1])
            self.wait_health(state, self.one.ip, self.two.ip)


class CheckWaysTcTest(CheckWaysTest):
    mode = "tc"


@needs_dpdk
class CheckWaysDpdkTest(CheckWaysTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
