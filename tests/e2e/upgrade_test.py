#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Nodes of the latest release become this build: no connection breaks, and no counter falls. upgrades.py draws the labs."""
import functools
import unittest

import upgrades
from lab import releases
from lab.meshes import SETTLE_S, Cluster, found_cluster
from lab.servers import HTTP, Farm, service
from support import BUILD, wait_for

CONNECTIONS = 24
PARTS = 8


def setUpModule():
    if reason := releases.why_missing(releases.LATEST):
        raise unittest.SkipTest(reason)


class ReleaseTest(unittest.TestCase):
    """The release still builds with the packages of lab/deps. In parts, because the runner gives each test three minutes."""

    def build(self, part):
        releases.build(releases.LATEST, part / PARTS)


for number in range(1, PARTS + 1):
    setattr(ReleaseTest, f"test_builds_{number}", functools.partialmethod(ReleaseTest.build, number))


class UpgradeTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.before = releases.build(releases.LATEST)

    def test_servers(self):
        self.assertEqual(upgrades.servers(self.before, CONNECTIONS, has_tasks=False), [])

    def test_servers_beside_tasks(self):
        self.assertEqual(upgrades.servers(self.before, CONNECTIONS, has_tasks=True), [])

    def test_cluster_of_balancers(self):
        self.assertEqual(upgrades.balancers(self.before, CONNECTIONS), [])

    def test_cluster(self):
        broken, wrong = upgrades.cluster(self.before, BUILD, 3 * CONNECTIONS, lambda cluster, _: cluster.scale(12))
        self.assertEqual([*map(str, broken), *wrong], [])


@unittest.skipIf(releases.why_missing(releases.UNCOPYING), "a release without servers in a cluster is not in this checkout")
class ServersInClusterTest(unittest.TestCase):
    def test_cluster_takes_servers_once_all_nodes_know_them(self):
        with upgrades.lab_of(releases.build(releases.UNCOPYING), hosts=2) as lab:
            found_cluster(lab, managers=1)
            mesh, server = Cluster(lab), Farm(lab).add("one").start()
            file = {"services": [service("web", 8080, HTTP, [server])]}
            mesh.create(2)
            with mesh.connections() as connections:
                connections.open([host.ip for host in lab.hosts], CONNECTIONS)
                mesh.restart(lab.host(1), connections, BUILD)
                status, reply = lab.host(1).engine.ask("PUT", "/fairlead/mesh", file)
                self.assertEqual((status, "host2" in reply["message"]), (400, True), reply)
                wait_for(lambda: "host1" not in lab.host(1).engine.ask("PUT", "/fairlead/mesh", file)[1]["message"], SETTLE_S,
                         "the refusal names host2 alone")
                lab.host(2).engine.stop()
                lab.host(2).use_build(BUILD)
                lab.host(2).engine.start()
                wait_for(lambda: lab.host(1).engine.ask("PUT", "/fairlead/mesh", file, SETTLE_S)[0] == 200, SETTLE_S, "the file is applied")
                self.assertEqual([lab.client.curl(f"http://{host.ip}:8080/whoami").split()[0] for host in lab.hosts], ["one"] * 2)
                self.assertEqual(len(connections.verdict().fine), CONNECTIONS)

    def test_order_and_limits_wait_for_all_nodes(self):
        with upgrades.lab_of(releases.build(releases.LATEST), hosts=2) as lab:
            found_cluster(lab, managers=1)
            farm, manager = Farm(lab), lab.host(1)
            one, two = (farm.add(name).start() for name in ("one", "two"))
            file = {"services": [service("web", 8080, HTTP, [two, one], scheduler="fo")]}

            def apply(**keys):
                return manager.engine.ask("PUT", "/fairlead/mesh", {**file, **keys}, SETTLE_S)

            def upgrade(host):
                host.engine.stop()
                host.use_build(BUILD)
                host.engine.start()

            def answers():
                return [lab.client.curl(f"http://{host.ip}:8080/whoami").split()[0] for host in lab.hosts]

            self.assertEqual(apply()[0], 200)
            upgrade(manager)
            wait_for(lambda: apply()[0] == 200, SETTLE_S, "the new manager takes the file")
            self.assertIn("the order of their addresses", str(apply()[1]))
            self.assertRegex(apply(limits={"flows": 4096})[1]["message"], "fairlead.lb.limits.*host2|host2.*fairlead.lb.limits")
            self.assertEqual(answers(), ["two"] * 2)
            upgrade(lab.host(2))
            wait_for(lambda: apply(limits={"flows": 4096})[0] == 200, SETTLE_S, "the cluster takes the limits")
            self.assertEqual(answers(), ["one"] * 2)


if __name__ == "__main__":
    unittest.main()
