#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/ecmp-bird with real BIRD on nodes and router: connections survive a drain, a node's power loss, and its return."""
import dataclasses
import json
import unittest

from network_examples import SERVERS, STATIC, RoutedExample, Visitors
from support import wait_for
from lab.announced import announced
from lab.reader import PATIENCE_S

ADDRESS = "192.0.2.80"
SOURCES = {"10.99.0.202", "10.99.0.203", "10.99.0.204"}
DRAIN = "Drain a node"
VISITORS = 60  # they miss a node once in 10^10 runs


class EcmpBirdTest(unittest.TestCase):
    def next_hops(self):
        routes = json.loads(self.site.lab.router.output(f"ip -json route show {ADDRESS}"))
        return {hop["gateway"] for route in routes for hop in route.get("nexthops", [route])}

    def wait_routed_to(self, hosts):
        wait_for(lambda: self.next_hops() == {host.ip for host in hosts}, PATIENCE_S, f"the router has {len(hosts)} next hops")

    def wait_each_has_a_source(self):
        def held(host):
            return [address for address, row in announced(host).items() if row["state"] == "holder"]
        wait_for(lambda: all(len(held(host)) == 1 for host in self.site.hosts), PATIENCE_S, "each node holds one source")

    def drain_by_stopping(self):
        """The last two blocks for static mode take the place of the cluster's commands."""
        site = self.site
        static = [block for block in site.steps if block.heading == STATIC][2:]
        numbers = [number for number, block in enumerate(site.left) if "node update" in block.text]
        for number, block in zip(numbers, static, strict=True):
            site.left[number] = dataclasses.replace(block, heading=DRAIN)

    def start(self):
        site = self.site
        site.run("Set up the servers")
        site.run("Set up BGP", 2)
        wait_for(lambda: site.lab.router.run("birdc show protocols", check=False).stdout.count("Established") == 3, PATIENCE_S, "BGP")
        self.assertEqual(site.run("Set up BGP").count("Established"), 3)
        site.start_fairlead("Start the service")
        self.wait_routed_to(site.hosts)
        self.wait_each_has_a_source()
        self.assertRegex(site.run("Start the service"), rf"{ADDRESS} .* exported")
        self.assertEqual(site.run("Start the service").count("nexthop via"), 3)
        site.wait_both_answer(ADDRESS)
        self.assertRegex(site.run("Start the service"), r"^(server[12]\n){4}$")

    def check_drain(self):
        site = self.site
        others = [host for host in site.hosts if host.name != "host2"]
        with Visitors(site, ADDRESS, VISITORS):
            self.assertEqual(site.logged_clients(), SOURCES)
            site.run(DRAIN)
            self.wait_routed_to(others)
            self.assertEqual(site.run(DRAIN).count("nexthop via"), 2)
        self.assertEqual(site.answers(ADDRESS), SERVERS)
        with Visitors(site, ADDRESS, VISITORS, others):
            site.run(DRAIN)
            self.wait_routed_to(site.hosts)
        self.wait_each_has_a_source()

    def check_power_loss(self, is_static):
        site, lost = self.site, self.site.lab.host(3)
        with Visitors(site, ADDRESS, VISITORS):
            site.cut_power(lost)
            self.wait_routed_to(site.hosts)
        site.wait_both_answer(ADDRESS)
        self.assertNotIn(lost.name, site.run("When a node fails"))
        with Visitors(site, ADDRESS, VISITORS):
            site.boot(lost)
            site.type_again(lost, "define NODE")
            if is_static:
                site.type_again(lost, "enable --now fairlead-balancer")
            else:
                lost.daemon.start()
            self.wait_routed_to(site.hosts)
            self.wait_each_has_a_source()

    def check_drain_and_power_off(self, drain):
        site, drained = self.site, self.site.lab.host(2)
        with Visitors(site, ADDRESS, VISITORS):
            site.left.append(drain)
            site.run(DRAIN)
            self.wait_routed_to([host for host in site.hosts if host is not drained])
            site.cut_power(drained)

    def check_all_servers_fail(self):
        for name in SERVERS:
            self.site.shell(self.site.machines[name], "systemctl stop nginx", name)
        self.wait_routed_to([])

    def follow(self, is_static):
        self.site = self.enterContext(RoutedExample("ecmp-bird", hosts=3, servers=2))
        self.site.choose_mode(is_static)
        if is_static:
            self.drain_by_stopping()
        self.start()
        drain = self.site.left[0]
        self.check_drain()
        self.check_power_loss(is_static)
        self.check_drain_and_power_off(drain)
        self.check_all_servers_fail()

    def test_cluster(self):
        self.follow(is_static=False)

    def test_static_mode(self):
        self.follow(is_static=True)


if __name__ == "__main__":
    unittest.main()
