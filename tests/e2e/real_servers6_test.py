#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Ordinary servers with IPv6, for each `forward` that this kernel can serve. real_servers6.py has the scenes, and
tests/nightly/servers plays them by tc too. Classes run in the order of their names, and share one lab.
"""
import socket
import unittest

from support import MAY_FRAGMENT, Http, any_address, make_socket, wait_for
from lab.machine import endpoint, twin
from lab.servers import HTTP, VIP, VIP6, Programs, service
from real_servers6 import CLOSED, WAIT_S, Forwarding, Scene

CHECK = {"type": "http", "interval": "1m", "timeout": "1m"}  # the first result decides
DNS_BYTES = 1232  # the longest datagram that passes any IPv6 path whole
IPV6_AND_UDP_BYTES = 40 + 8


class Translation(Forwarding):
    def open_udp_flow(self):
        """Returns the socket of the IPv4 end, and the socket and the machine of the IPv6 end."""
        self.serve(self.near)
        client = self.udp(self.closed)
        server = self.enterContext(make_socket(self.near, socket.SOCK_DGRAM, CLOSED, any_address(self.address(self.near, self.servers))))
        client.send(b"?")
        server.connect(server.recvfrom(1)[1])
        return (client, server, self.near) if self.clients == 4 else (server, client, self.client)

    def test_datagram_with_df_may_fill_the_ipv6_link(self):
        sender, receiver, _ = self.open_udp_flow()
        size = self.lab.mtu - IPV6_AND_UDP_BYTES
        sender.send(bytes(size))
        self.assertEqual(receiver.recv(2 * size), bytes(size))

    def test_only_datagrams_beyond_the_size_of_dns_are_fragmented(self):
        """The IPv4 end sends without DF, as DNS servers do."""
        sender, receiver, machine = self.open_udp_flow()
        sender.setsockopt(*MAY_FRAGMENT)

        def count_fragments():
            return int(machine.output("grep Ip6ReasmReqds /proc/net/snmp6").split()[1])
        for size, fragments in (DNS_BYTES, 0), (DNS_BYTES + 1, 2):
            before = count_fragments()
            sender.send(bytes(size))
            self.assertEqual(receiver.recv(2 * size), bytes(size))
            self.assertEqual(count_fragments() - before, fragments)


class DrTest(Forwarding, unittest.TestCase):
    forward = "dr"


class Fullnat4to6Test(Translation, unittest.TestCase):
    clients = 4


class Fullnat6to4Test(Translation, unittest.TestCase):
    servers = 4


class FullnatTest(Forwarding, unittest.TestCase):
    pass


class NatTest(Forwarding, unittest.TestCase):
    forward = "nat"


class NodeCase(Scene, unittest.TestCase):
    def names(self, address, count=4):
        found = set()
        for _ in range(count):
            with Http(self.client, address, self.http) as http:
                found.add(http.whoami()[0])
        return found

    def states(self):
        return {row["address"]: row["state"] for row in self.rows("backends")}


class NodeTest(NodeCase):
    def test_one_pool_has_both_families(self):
        self.serve(self.near, {"address": self.far.ip}, addresses=[VIP, VIP6], scheduler="rr")
        self.assertEqual([self.names(VIP), self.names(VIP6)], [{"near", "far"}] * 2)
        self.node.fairlead("drain", self.name, endpoint(self.near.ip6, HTTP))
        self.assertEqual(self.names(VIP) | self.names(VIP6), {"far"})
        self.assertEqual(self.states(), {self.near.ip6: "drain", self.far.ip: "active"})

    def test_an_ipv6_server_opens_no_ipv6_port(self):
        self.stage.apply({"services": [service("web", self.http, HTTP, [{"address": self.near.ip6}])]})
        self.assertEqual(self.names(self.node.ip, 1), {"near"})
        self.assertRaises(ConnectionRefusedError, self.names, self.node.ip6)

    def test_sources_and_views(self):
        source = twin("10.99.0.77")
        self.node.run(f"ip address add {source}/64 dev eth0 nodad preferred_lft 0")
        self.addCleanup(self.node.run, f"ip address delete {source}/64 dev eth0")
        self.serve(self.near, sources=[source])
        with Http(self.client, VIP6, self.http) as http:
            seen, client = http.whoami()[1].rsplit(":", 1), endpoint(*http.socket.getsockname()[:2])
            self.assertEqual(seen[0], source)
            self.assertEqual([(row["client"], row["published"], row["source"], row["server"]) for row in self.rows("flows")],
                             [(client, endpoint(VIP6, self.http), endpoint(*seen), endpoint(self.near.ip6, HTTP))])
            trace = self.node.fairlead("trace", "--src", client, "--dst", endpoint(VIP6, self.http), "--mid-flow")
        self.assertIn(f"flow: established, at server {self.near.ip6}\n", trace)
        self.assertIn(f"by fullnat, as {endpoint(*seen)} -> {endpoint(self.near.ip6, HTTP)}\n", trace)
        self.assertIn(f"next hop {self.near.ip6}", trace)

    def test_a_program_on_the_node(self):
        self.addCleanup(Programs(self.node).start(echo=(), lines=()).stop)
        self.serve({"address": "::1"})
        self.assertEqual(self.whoami(), (self.node.name, self.client.ip6, self.node.ip6))

    def test_the_node_is_a_client_too(self):
        self.serve(self.near)
        with Http(self.node, VIP6, self.http) as http:
            self.assertEqual(http.whoami()[0], "near")

    def test_dr_behind_a_router_is_refused(self):
        self.serve(self.near)
        self.assert_refused(f"{self.far.ip6} is behind the router", self.far.ip6, forward="dr")


class RestartTest(NodeCase):
    """It comes last, because it takes the node's IPv4 address away."""

    def test_verdicts_and_connections_outlive_a_restart_without_ipv4(self):
        self.addCleanup(self.stage.close)
        failing = {"address": self.far.ip6, "check": CHECK | {"path": "/missing"}}
        self.serve(self.near, failing, scheduler="rr")
        wait_for(lambda: self.states()[self.far.ip6] == "failed", WAIT_S, "far is out")
        with Http(self.client, VIP6, self.http) as http:
            self.node.kill_daemon()
            self.node.run("ip -4 address flush dev eth0")
            self.serve(self.near, failing, scheduler="rr")
            self.assertEqual(http.whoami()[0], "near")
        self.assertEqual(self.names(VIP6), {"near"})
        self.serve(self.near, {"address": self.far.ip6, "check": CHECK}, scheduler="rr")
        wait_for(lambda: self.names(VIP6) == {"near", "far"}, WAIT_S, "far is back")
        self.assert_refused("the node has no IPv4 address", self.far.ip)


if __name__ == "__main__":
    unittest.main()
