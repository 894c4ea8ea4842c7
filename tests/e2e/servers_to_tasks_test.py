#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A service moves from its servers to tasks, under open connections. host1 directs it, and both hosts run tasks."""
import json
import unittest

from dpdk_test import needs_dpdk
from failover import FRONT, in_both
from premises import Premises
from support import wait_for
from lab import bundle, image
from lab.announced import wait_holder
from lab.connections import Connections
from lab.members import START_S, make_members
from lab.servers import LINES, service

DRAWS = 200
COMMAND = bundle.lineserver_command(LINES, ipv6=True)


class MoveTest(Premises, unittest.TestCase):
    hosts = 2

    def share(self, connections, addresses=in_both(FRONT)):
        """Of new connections that tasks take. Some of them stay open."""
        self.node.fairlead("apply", "-f", "-", input='{"services": []}')
        opened = connections.open(addresses, DRAWS)
        connections.close(opened[20:])
        return sum(connection.task[0] not in self.servers for connection in opened) / DRAWS

    def docker(self, verb, *words):
        self.node.docker("service", verb, *words, timeout=START_S)

    def test_move(self):
        make_members(self.lab, arguments=())
        image.lineserver(self.lab.static / "lines.tar", self.lab.tools)
        for host in self.lab.hosts:
            host.daemon.start()
            host.docker("load", "-i", self.lab.static / "lines.tar")
        self.node.reload({"services": [service("web", LINES, LINES, [self.one, self.two], addresses=in_both(FRONT), announce="arp", scheduler="wlc",
                                               constraints=["node.role==manager"])]})
        for address in in_both(FRONT):
            wait_holder([self.node], address)
        clients, own = (self.enterContext(Connections(machine, LINES)) for machine in (self.client, self.node))
        mount = f"type=bind,source={self.lab.static},target=/static"
        self.assertEqual(self.share(clients), 0)
        self.docker("create", "-d", "--no-resolve-image", "--name", "web2", "--mode", "global", "--label", "fairlead.lb.canary-of=web", "--label",
                    "fairlead.lb.share=30%", "--mount", mount, "lineserver", *COMMAND)
        wait_for(lambda: len(self.node.engine.tasks("web2")) == 2, START_S, "the tasks run")
        self.assertAlmostEqual(self.share(clients), 0.3, delta=0.16)
        self.assertAlmostEqual(self.share(own, [FRONT]), 0.3, delta=0.16)
        for verb, share in ("drain", 1), ("enable", 0.3):
            for server in self.one, self.two:
                self.node.fairlead(verb, server.ip)
            self.assertAlmostEqual(self.share(clients), share, delta=0.16 * (share < 1))
        for percent in 0, 100:
            self.docker("update", "-d", "--label-add", f"fairlead.lb.share={percent}%", "web2")
            self.assertEqual(self.share(clients), percent / 100)
        self.docker("update", "-d", "--no-resolve-image", "--image", "lineserver", "--args", " ".join(COMMAND), "--replicas", 2, "--mount-add", mount, "--constraint-rm", "node.role==manager",
                    *(f"--label-rm=fairlead.lb.{label}" for label in ("applied", f"server.{self.one.ip}", f"server.{self.two.ip}")), "web")
        wait_for(lambda: len(self.node.engine.tasks("web")) == 2, START_S, "its own tasks run")
        self.docker("update", "-d", "--label-add", "fairlead.lb.share=0%", "web2")
        self.assertEqual(self.share(clients), 1)
        self.assertEqual([len(each.verdict().fine) for each in (clients, own)], [140, 20])
        self.assertEqual(len({connection.task for connection in clients.all()}), 6)
        self.assertEqual(json.loads(self.node.fairlead("export"))["services"], [])


class MoveTcTest(MoveTest):
    mode = "tc"


@needs_dpdk
class MoveDpdkTest(MoveTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
