#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A server keeps a forged handshake on each source port, and a real client's SYN lies in their windows."""
import contextlib
import itertools
import socket
import unittest

from busy_site import narrow_ports
from dpdk_test import needs_dpdk
from premises import FAMILIES, WAIT_S, Premises
from support import any_address, make_socket, reasons, wait_for
from lab.servers import VIP

TCP_REPAIR, TCP_REPAIR_QUEUE, TCP_QUEUE_SEQ, TCP_SEND_QUEUE = 19, 20, 21, 2  # of linux/tcp.h
PORTS = itertools.count(7300)
SOURCE_PORTS = 4
FORGED_NUMBER = 1000000
DEAF_PORTS = range(20000, 20100)
DEAF = f"""table inet deaf {{
    chain in {{ type filter hook input priority 0; tcp dport {DEAF_PORTS[0]}-{DEAF_PORTS[-1]} drop; }}
}}"""


class ForgedHandshakes(Premises):
    servers, families = ("one",), FAMILIES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.client.run(["nft", "-f", "-"], input=DEAF)
        cls.client.run("echo 0 > /proc/sys/net/ipv4/tcp_timestamps")  # the server would ignore a SYN with an older one

    def socket(self, number, address, port=None):
        """Its SYN will have this sequence number."""
        options = ((TCP_REPAIR, 1), (TCP_REPAIR_QUEUE, TCP_SEND_QUEUE), (TCP_QUEUE_SEQ, number), (TCP_REPAIR, 0))
        return make_socket(self.client, port=port, address=any_address(address),
                           options=[(socket.IPPROTO_TCP, *option) for option in options])

    def forge(self, front):
        def handshakes():
            with self.socket(FORGED_NUMBER, front[0], next(ports)) as deaf, contextlib.suppress(BlockingIOError):
                deaf.setblocking(False)
                deaf.connect(front)
            return len(self.one.output(f"ss -Htn state syn-recv sport = :{front[1]}").splitlines())
        ports = itertools.cycle(DEAF_PORTS)
        wait_for(lambda: handshakes() == SOURCE_PORTS, WAIT_S, "the server has a handshake on each port")

    def flooded(self, **keys):
        """Yields the address and the server's socket for each family."""
        for number, family in enumerate(self.families):
            front = (family(VIP), next(PORTS))
            server = self.listen(self.one, front[1])
            self.serve([self.both([self.one], front[1], **keys)[number]], limits={"flows": 1 << 16})
            narrow_ports(self.node, SOURCE_PORTS)
            self.forge(front)
            yield front, server

    def embryonic_resets(self):
        names, values = (line.split() for line in self.one.output("grep ^TcpExt: /proc/net/netstat").splitlines())
        return int(values[names.index("EmbryonicRsts")])

    def connect(self, front):
        client = self.enterContext(self.socket(FORGED_NUMBER + 1000, front[0]))
        client.settimeout(WAIT_S)
        client.connect(front)
        return client

    def assert_served(self, **keys):
        for front, server in self.flooded(**keys):
            before = self.embryonic_resets()
            client = self.connect(front)
            self.enterContext(server.accept()[0]).send(b"welcome")
            self.assertEqual(client.recv(100), b"welcome")
            self.assertEqual(self.embryonic_resets(), before + 1)

    def test_client_is_served(self):
        self.assert_served()

    def test_client_is_served_with_proxy_header(self):
        self.assert_served(proxy_protocol=True)

    def test_closed_server_still_refuses(self):
        for front, server in self.flooded():
            before = reasons(self.node).get("drop_server_stale", 0)
            server.close()
            self.assertRaises(ConnectionRefusedError, self.connect, front)
            self.assertEqual(reasons(self.node)["drop_server_stale"], before + 1)


class ForgedHandshakesTest(ForgedHandshakes, unittest.TestCase):
    pass


class ForgedHandshakesTcTest(ForgedHandshakes, unittest.TestCase):
    mode = "tc"


@needs_dpdk
class ForgedHandshakesDpdkTest(ForgedHandshakes, unittest.TestCase):
    mode, families = "dpdk", FAMILIES[:1]  # with IPv6 servers the kernel would open all flows


if __name__ == "__main__":
    unittest.main()
