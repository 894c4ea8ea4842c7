#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A server keeps a forged handshake on each source port, and a real client's SYN lies in their windows. Real refusals remain."""
import contextlib
import itertools
import json
import socket
import unittest

from busy_site import narrow_ports
from dpdk_test import needs_dpdk
from premises import FAMILIES, WAIT_S, Premises
from support import TCP_REPAIR, any_address, make_socket, wait_for
from lab.servers import VIP

TCP_REPAIR_QUEUE, TCP_QUEUE_SEQ, TCP_SEND_QUEUE = 20, 21, 2  # of linux/tcp.h
PORTS = itertools.count(7300)
SOURCE_PORTS = 4
FORGED_NUMBER = 1000000
CLIENT_NUMBER = FORGED_NUMBER + 1000
PROXY_HEADER_MAX = 52  # the node lowers a SYN's number by the header's length
LIMITS = {"flows": 1 << 16}
DEAF_PORTS = range(20000, 20100)
DEAF = f"""table inet deaf {{
    counter collisions {{}}
    chain in {{
        type filter hook input priority 0
        tcp dport {DEAF_PORTS[0]}-{DEAF_PORTS[-1]} tcp flags == ack counter name collisions
        tcp dport {DEAF_PORTS[0]}-{DEAF_PORTS[-1]} drop
    }}
}}"""
# The kernel's own counters also have the resets of the node's probes, which follow a refusal at some time.
RESETS = f"""table inet resets {{
    counter of_client {{}}
    chain out {{
        type filter hook output priority 0
        tcp flags & rst == rst tcp ackseq {CLIENT_NUMBER + 1 - PROXY_HEADER_MAX}-{CLIENT_NUMBER + 1} counter name of_client
    }}
}}"""
ONE_SYN_A_PORT = """table inet once {
    set seen { type inet_service . inet_service; flags dynamic; }
    chain in {
        type filter hook input priority 0
        tcp flags syn tcp sport . tcp dport @seen drop
        tcp flags syn add @seen { tcp sport . tcp dport }
    }
}"""


class ForgedHandshakes(Premises):
    servers, families = ("one",), FAMILIES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.client.run(["nft", "-f", "-"], input=DEAF)
        cls.one.run(["nft", "-f", "-"], input=RESETS)
        cls.client.run("echo 0 > /proc/sys/net/ipv4/tcp_timestamps")  # the server would ignore a SYN with an older one

    def socket(self, number, address, port=None):
        """Its SYN will have this sequence number."""
        options = ((TCP_REPAIR, 1), (TCP_REPAIR_QUEUE, TCP_SEND_QUEUE), (TCP_QUEUE_SEQ, number), (TCP_REPAIR, 0))
        return make_socket(self.client, port=port, address=any_address(address),
                           options=[(socket.IPPROTO_TCP, *option) for option in options])

    def collisions(self):
        return self.client.output("nft list counter inet deaf collisions")

    def resets(self):
        """How many of a real client's SYNs the server has answered so."""
        listed = json.loads(self.one.output("nft -j list counter inet resets of_client"))
        return listed["nftables"][-1]["counter"]["packets"]

    def forge(self, front):
        """As in any flood that uses a port twice, a forged SYN then meets an earlier one's handshake."""
        def send(number):
            with self.socket(number, front[0], next(ports)) as deaf, contextlib.suppress(BlockingIOError):
                deaf.setblocking(False)
                deaf.connect(front)

        def fills_ports():
            send(FORGED_NUMBER)
            return len(self.one.output(f"ss -Htn state syn-recv sport = :{front[1]}").splitlines()) == SOURCE_PORTS

        def collides():
            send(FORGED_NUMBER // 2)
            return self.collisions() != before
        ports = itertools.cycle(DEAF_PORTS)
        wait_for(fills_ports, WAIT_S, "the server has a handshake on each port")
        before = self.collisions()
        wait_for(collides, WAIT_S, "the server answers a forged SYN with a bare ACK")

    def flooded(self, **keys):
        """Yields the address and the server's socket for each family."""
        for number, family in enumerate(self.families):
            front = (family(VIP), next(PORTS))
            server = self.listen(self.one, front[1])
            self.serve([self.both([self.one], front[1], **keys)[number]], limits=LIMITS)
            narrow_ports(self.node, SOURCE_PORTS)
            self.forge(front)
            yield front, server

    def connect(self, front):
        client = self.enterContext(self.socket(CLIENT_NUMBER, front[0]))
        client.settimeout(WAIT_S)
        client.connect(front)
        return client

    def assert_served_at(self, front, server):
        before = self.resets()
        client = self.connect(front)
        self.enterContext(server.accept()[0]).send(b"welcome")
        self.assertEqual(client.recv(100), b"welcome")
        self.assertEqual(self.resets(), before + 1)

    def test_client_is_served(self):
        for front, server in self.flooded():
            self.assert_served_at(front, server)

    def test_client_is_served_with_proxy_header(self):
        for front, server in self.flooded(proxy_protocol=True):
            self.assert_served_at(front, server)

    def test_client_is_served_without_port_reuse(self):
        for front, server in self.flooded(port_reuse=False):
            self.assert_served_at(front, server)

    def test_server_that_stops_after_a_flood_refuses(self):
        for front, server in self.flooded():
            server.close()
            self.assertRaises(ConnectionRefusedError, self.connect, front)

    def syns_to_refusal(self, **keys):
        """Yields for each family how many SYNs a client has sent until it was refused. The server has sent one reset."""
        port = next(PORTS)
        self.serve(self.both([self.one], port, **keys)[:len(self.families)], limits=LIMITS)
        for family in self.families:
            before = self.client.snmp()["TcpExtTCPSynRetrans"]
            resets = self.resets()
            self.assertRaises(ConnectionRefusedError, self.connect, (family(VIP), port))
            self.assertEqual(self.resets(), resets + 1)
            yield 1 + self.client.snmp()["TcpExtTCPSynRetrans"] - before

    def test_closed_port_refuses_the_first_syn(self):
        for proxy in (False, True):
            self.assertEqual(set(self.syns_to_refusal(proxy_protocol=proxy)), {1})

    def test_firewall_that_closes_a_port_after_a_reset(self):
        self.one.run(["nft", "-f", "-"], input=ONE_SYN_A_PORT)
        self.addCleanup(self.one.run, "nft delete table inet once")
        self.assertEqual(set(self.syns_to_refusal()), {1})


class ForgedHandshakesTest(ForgedHandshakes, unittest.TestCase):
    pass


class ForgedHandshakesTcTest(ForgedHandshakes, unittest.TestCase):
    mode = "tc"


@needs_dpdk
class ForgedHandshakesDpdkTest(ForgedHandshakes, unittest.TestCase):
    mode, families = "dpdk", FAMILIES[:1]  # with IPv6 servers the kernel would open all flows


if __name__ == "__main__":
    unittest.main()
