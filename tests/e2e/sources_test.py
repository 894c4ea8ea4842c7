#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The servers' replies find the holder, however a file names or changes its sources."""
import json
import signal
import unittest

from failover import FRONT, SOURCES, Balancers, in_both
from premises import FAMILIES, WAIT_S
from support import wait_for
from lab.announced import announced
from lab.servers import VIP


class SourcesTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ("fullnat",)

    def setUp(self):
        for server in self.farm.servers:  # no service has dr
            server.run("ip address flush dev lo scope global")

    def mesh_from(self, source, **keys):
        mesh = self.mesh(**keys)
        mesh["services"] = [each for each in mesh["services"] if each["name"].startswith("fullnat")]
        for each in mesh["services"]:
            each["sources"] = [FAMILIES[":" in each["sources"][0]](source)]
        return mesh

    def test_announced_address_that_is_also_in_vips(self):
        self.start_all(self.mesh_from(FRONT, floating=[], vips=in_both(FRONT)))
        holder, _ = self.holder()
        made = self.open()
        self.wait_copied()
        self.cut_power(holder)
        self.judge(made)

    def wait_announced(self, host, *addresses):
        wait_for(lambda: set(announced(host)) == set(in_both(*addresses)), WAIT_S, f"{host.name} announces {addresses}")

    def test_replaced_source_stays_until_its_last_connection_ends(self):
        old, new = (self.mesh_from(source, floating=in_both(source)) for source in SOURCES[:2])
        self.start_all(old)
        self.holder()
        made = self.open()
        self.start_all(new)
        holder, other = self.holder()
        other.kill_daemon(signal.SIGINT)
        self.start_all(new)
        self.wait_announced(other, FRONT, *SOURCES[:2])
        self.cut_power(holder)
        for server in self.farm.servers:
            server.run("ip neighbour flush all")
        self.judge(made)
        later = self.open()
        for connections in made.values():
            connections.close(connections.all())
        self.wait_announced(other, FRONT, SOURCES[1])
        self.judge(later)
        self.start(other, self.mesh(services=[], floating=[]))
        self.assertEqual(announced(other), {})


class EcmpTest(Balancers, unittest.TestCase):
    mode, address, forwards = "tc", VIP, ("fullnat",)

    def test_each_nodes_own_source_is_replaced(self):
        def is_held(address):
            return any(announced(host).get(address, {}).get("state") == "holder" for host in self.lab.hosts)
        wait_for(lambda: all(map(is_held, in_both(*SOURCES))), WAIT_S, "all sources have a holder")
        self.farm.route(self.lab.hosts)
        made, text = self.open(), json.dumps(self.mesh())
        for old, new in zip(in_both(*SOURCES), in_both("10.99.0.212", "10.99.0.213", "10.99.0.214")):
            text = text.replace(old, new)
        self.start_all(json.loads(text))
        self.cut_power(self.node)
        self.farm.route(self.lab.hosts[1:])
        for server in self.farm.servers:
            server.run("ip neighbour flush all")
        self.judge(made)


if __name__ == "__main__":
    unittest.main()
