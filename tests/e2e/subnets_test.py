#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Subnets of eight addresses from a pool that the site uses too: the ingress network grows, and an overlay network fills.
tests/nightly/published does the first with the default sizes.
"""
import ipaddress
import unittest

from support import wait_for
from swarm_support import Swarm


class SubnetsTest(Swarm):
    hosts = 2
    init = ("--advertise-addr=10.99.0.1", "--default-addr-pool=10.20.0.0/24", "--default-addr-pool-mask-length=29")

    @classmethod
    def prepare(cls):
        first = cls.lab.hosts[0]
        first.run(f"ip address add 10.20.0.2/28 dev eth0; ip route add 10.20.0.16/29 via {cls.lab.client.ip}")

    def subnets(self, network):
        return [config["Subnet"] for config in self.manager.engine.get(f"/networks/{network}")["IPAM"]["Config"]]

    def test_ingress_avoids_the_site_and_grows(self):
        self.docker("service", "create", "-d", "--name=web", "-p", "8000:80", "--replicas=2", "nginx")
        before = {task["ID"]: task["NetworksAttachments"][0]["Addresses"] for task in self.running("web", 2)}
        self.assertEqual(self.subnets("ingress"), ["10.20.0.24/29"])
        self.assertEqual(self.docker("service", "scale", "-d", "web=6"), "web scaled to 6")
        tasks = self.running("web", 6)
        after = {task["ID"]: task["NetworksAttachments"][0]["Addresses"] for task in tasks}
        self.assertLessEqual(before.items(), after.items())
        self.assertEqual(self.subnets("ingress"), ["10.20.0.24/29", "10.20.0.248/29"])
        self.assertEqual({str(ipaddress.ip_interface(address).network) for address, in after.values()},
                         set(self.subnets("ingress")))
        self.assertNotIn("network ingress", self.docker("info"))
        heard = set()
        wait_for(lambda: heard.add(self.answers(8000, self.lab.hosts[1])[0]) or len(heard) == 6, 60, "each task answers")

    def test_full_network_is_told_and_stops_no_service(self):
        self.docker("network", "create", "-d", "overlay", "--subnet=10.30.0.0/29", "app")
        create = ("service", "create", "-d", "--network=app", "--no-resolve-image")
        self.assertNotIn("network app", self.docker(*create, "--name=small", "nginx"))
        old, = self.running("small", 1)
        self.assertIn("network app has addresses for 2 of the service's 4 tasks",
                      self.docker(*create, "--name=large", "--replicas=4", "nginx"))
        self.running("large", 2)
        wait_for(lambda: "WARNING: service large cannot start 2 of its tasks: no available IPv4" in self.docker("info"), 30,
                 "docker info warns")
        self.assertIn("no available IPv4 addresses", self.docker("service", "ps", "--no-trunc", "large"))
        self.assertIn("network app is full", self.docker("service", "update", "-d", "--force", "small"))
        wait_for(lambda: [task for task in self.manager.engine.tasks("small") if task["ID"] != old["ID"]], 30,
                 "the successor runs")

    def test_subnet_with_a_nodes_address_draws_a_warning(self):
        wanted = {"Name": "site", "Driver": "overlay", "IPAM": {"Config": [{"Subnet": "10.20.0.0/29"}]}}
        _, answer = self.manager.engine.ask("POST", "/networks/create", wanted)
        self.addCleanup(self.docker, "network", "rm", "site")
        words = "subnet 10.20.0.0/29 of network site contains the address 10.20.0.2 of node host1"
        self.assertIn(words, answer["Warning"])
        wait_for(lambda: words in self.docker("info"), 30, "docker info warns")


if __name__ == "__main__":
    unittest.main()
