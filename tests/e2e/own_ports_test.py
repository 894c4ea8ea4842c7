#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Nodes keep their own ports from a service that is older than the rule."""
import contextlib
import signal
import unittest

from balancers import Cluster
from failover import METRICS, SYNC_PORT, Balancers
from premises import WAIT_S, body_of
from support import wait_for
from lab import releases
from lab.members import START_S
from lab.servers import HTTP, service
from lab.tools import BUILD

UNCHECKED = "9bc188d2"  # a release that accepts such a service


class FileTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ()

    def setUp(self):
        pass

    def test_boot_serves_the_rest_of_a_range(self):
        wide = service("web", 0, 0, [self.one.backend(port=HTTP)]) | {"ports": [{"published": f"{SYNC_PORT - 1}-{SYNC_PORT + 9}"}]}
        for host in self.lab.hosts:
            host.start_daemon(self.mesh(services=[wide], floating=[]), ("--metrics-addr", METRICS, "--await-network"), START_S)
        self.wait_copied()
        self.assertIn(f"need port {SYNC_PORT}/tcp", self.node.daemon.log())
        for port in SYNC_PORT - 1, SYNC_PORT + 1, SYNC_PORT + 9:
            self.wait_served(self.node.ip, port=port)


@unittest.skipIf(releases.why_missing(UNCHECKED), "the release is not in this checkout")
class StoredTest(Cluster, unittest.TestCase):
    @classmethod
    def start(cls, host):
        host.use_build(BUILD if host.daemon.has_joined else releases.build(UNCHECKED))
        super().start(host)

    def test_upgrade_recovers(self):
        served = 2000, 2376, 2378, 7947, 8000
        self.one.start(http=served, echo=(), lines=())
        wide = self.web(self.one) | {"ports": [{"published": "2000-8000"}]}
        with contextlib.suppress(TimeoutError):
            self.node.engine.ask("PUT", "/fairlead/mesh", {"services": [wide]}, timeout=5)
        wait_for(lambda: body_of(self.client, self.node.ip, 8000), WAIT_S, "the service is in force")
        for host in self.lab.hosts:
            host.kill_daemon(signal.SIGINT)
        self.revive()
        wait_for(lambda: all(self.metric(host, "sync_peer_up") == 2 for host in self.lab.hosts), START_S, "all nodes copy flows")
        self.assertIn("service web does not get all its ports: the nodes need port 2377/tcp", self.node.daemon.log())
        for port in served:
            self.assertEqual(self.answers(port), [{"one"}] * 3)
        self.assertEqual(self.apply([], "--prune"), "- web\n")


if __name__ == "__main__":
    unittest.main()
