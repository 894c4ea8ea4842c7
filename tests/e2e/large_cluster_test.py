#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Connections outlive their node after a 17th has joined, and nodes that share sources keep to 15 peers."""
import unittest
import unittest.mock

from balancers import Cluster
from failover import FRONT, SOURCES
from support import wait_for
from lab.announced import announced, wait_holder
from lab.connections import Connections
from lab.members import START_S
from lab.servers import LINES

COPIERS = 16


class LargeClusterTest(Cluster, unittest.TestCase):
    hosts, watch_loops = COPIERS + 1, False

    @classmethod
    def setUpClass(cls):
        with unittest.mock.patch("lab.servers.FIRST_NUMBER", 31):  # beyond the hosts
            super().setUpClass()

    @classmethod
    def revive(cls):
        for host in cls.lab.hosts[:COPIERS]:
            if not host.daemon.running:
                cls.start(host)
                wait_for(host.daemon.is_ready, START_S, f"{host.name} is ready")

    def wait_copying(self, hosts):
        wait_for(lambda: all(self.metric(host, "sync_peer_up") == COPIERS - 1 for host in hosts), START_S, "16 nodes copy their flows")

    def test_last_node_stands_by_once_another_is_lost(self):
        *chosen, last = self.lab.hosts
        self.apply([self.lines(), self.web()], floating=SOURCES[:1])
        self.node.docker("service", "create", "-d", "--no-resolve-image", "--replicas", 0, "-p", "81:80", "--label", f"fairlead.lb.address={FRONT}",
                         "--label", "fairlead.lb.announce=arp", "nginx")
        self.wait_copying(chosen)
        holder = wait_holder(chosen, FRONT)
        with Connections(self.client, LINES) as connections:
            connections.open([FRONT], 10)
            self.start(last)
            wait_for(last.daemon.is_ready, START_S, "the last node is ready")
            self.assertNotIn("warning", self.apply([self.lines(scheduler="rr")]))
            self.assertEqual(announced(last), {})
            self.assertEqual(self.answers(), [{"one", "two"}] * self.hosts)
            self.assertIn("16 of 16 nodes", self.node.fairlead("server", "ls", "lines"))
            connections.open([FRONT], 10)
            self.wait_copying(chosen)
            self.wait_copied(chosen)
            self.assertIs(wait_holder(chosen, FRONT), holder)
            self.cut_power(holder)
            living = [host for host in self.lab.hosts if host is not holder]
            self.wait_copying(living)
            self.wait_copied(living)
            self.assertEqual(len(connections.verdict().fine), 20)

    def test_sources_are_shared_while_16_nodes_copy(self):
        last = self.lab.hosts[-1]
        if not last.daemon.running:
            self.start(last)
        wait_for(last.daemon.is_ready, START_S, "the last node is ready")

        def on(hosts, name, port, **keys):
            others = [f"node.hostname!={host.name}" for host in self.lab.hosts if host not in hosts]
            return self.web(name=name, port=port, constraints=others, **keys)
        one, two, *rest, _ = self.lab.hosts
        sharing = [on((one, two), "a", 8001, sources=SOURCES), on((two, last), "b", 8002, sources=SOURCES)]
        self.assertNotIn("warning", self.apply(sharing, floating=SOURCES))
        wait_for(lambda: "replies" in last.fairlead("backends"), START_S, "the last node has the flows of both")
        self.apply([on(rest, "c", 8003)], floating=SOURCES)
        wait_for(lambda: "more than 16 nodes copy" in self.run_on(last, "doctor").stdout, START_S, "doctor names the cause")
        self.assertIn("more than 16 nodes copy", self.apply([on((one, last), "d", 8004, sources=SOURCES)], floating=SOURCES))


if __name__ == "__main__":
    unittest.main()
