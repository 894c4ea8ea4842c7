#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What a takeover leaves behind on README.md's three nodes, if the holder's copies were held back. tests/site/scenes.py has the rush of
new connections, and tests/unit/lbtables/director/proof_history_test.c the random histories.
"""
import time
import unittest

from dpdk_test import needs_dpdk
from failing_servers_test import ClusterExample
from failover import Balancers
from premises import WAIT_S
from support import connect, wait_for
from lab import switch
from lab.machine import twin
from lab.members import START_S

EACH = 10
CLEAN_S = 30


class TakeoverTest(ClusterExample, unittest.TestCase):
    keys = {"check": {"type": "none"}}

    def setUp(self):
        self.two.programs.stop()
        self.one.programs.stop()
        self.listener = self.listen(self.one, 80)
        self.node.reload({"services": [self.mesh["services"][0] | {"backends": self.mesh["services"][0]["backends"][:1]}]}, WAIT_S)

    def open(self):
        """Returns the client's socket and the server's."""
        client = self.enterContext(connect(self.client, self.address, self.port))
        server = self.enterContext(self.listener.accept()[0])
        for end in (client, server):
            end.settimeout(WAIT_S)
        return client, server

    def active(self, host):
        return sum(row["active"] for row in self.rows(host).values())

    def assert_reset(self, ends):
        for end in ends:
            end.sendall(b"anybody?")
        for end in ends:
            self.assertRaises(ConnectionResetError, end.recv, 100)

    def test_takeover_keeps_the_living_and_ends_the_rest(self):
        holder = self.serving_node()
        wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
        living, closed = ([self.open() for _ in range(count)] for count in (2 * EACH, EACH))
        wait_for(lambda: all(self.active(host) == 3 * EACH for host in self.lab.hosts), WAIT_S, "all nodes have the connections")
        with switch.dropping(self.lab, switch.between(holder.name, None, switch.port("tcp", 4789))):
            for client, server in closed:
                client.close()
                self.assertEqual(server.recv(1), b"")
                server.close()
            lost = [self.open() for _ in range(EACH)]
            Balancers.cut_power(holder)
            struck = time.monotonic()
        successor = self.serving_node()

        for client, server in living[:EACH]:
            server.sendall(b"news")
        for client, server in living[:EACH]:
            self.assertEqual(client.recv(100), b"news")
        self.assert_reset([end for pair in lost for end in pair])
        wait_for(lambda: self.active(successor) == len(living), struck + CLEAN_S - time.monotonic(), "the closed connections are gone")
        print(f"{self.id()}: the closed connections were gone {time.monotonic() - struck:.1f} s after the power")
        for client, server in living:
            client.sendall(b"ping")
            self.assertEqual(server.recv(100), b"ping")
            server.sendall(b"pong")
            self.assertEqual(client.recv(100), b"pong")


class TakeoverTcIpv6Test(TakeoverTest):
    mode, family = "tc", staticmethod(twin)


@needs_dpdk
class TakeoverDpdkTest(TakeoverTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
