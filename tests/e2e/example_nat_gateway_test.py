#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/nat-gateway: the servers see the client, their own traffic passes, and connections survive the holder's power loss."""
import unittest

from network_examples import RoutedExample, Visitors
from support import wait_for
from lab.reader import PATIENCE_S

ADDRESS = "10.99.0.200"
# The lab's hosts begin with what 90-gateway.conf sets.
LINUX_DEFAULTS = "cd /proc/sys/net/ipv4; echo 0 > ip_forward; echo 1 | tee conf/*/send_redirects"


class NatGatewayTest(unittest.TestCase):
    def follow(self, is_static):
        site = self.site = self.enterContext(RoutedExample("nat-gateway", hosts=3, servers=2))
        for host in site.hosts:
            host.run(LINUX_DEFAULTS)
        site.choose_mode(is_static)
        site.run("Set up the servers")
        site.run("Start the service")
        site.start_fairlead("Start the service")
        holder = site.holder()
        wait_for(lambda: site.hosts[0].fairlead("addresses").count(holder.name) == 2, PATIENCE_S, "host1 knows the holder")
        self.assertRegex(site.run("Start the service"), rf"(?s){ADDRESS} .* {holder.name}\b.*10\.99\.0\.201 .* {holder.name}\b")
        site.run("Give the servers their gateway")
        site.wait_both_answer(ADDRESS)
        self.assertRegex(site.run("See the client's address"), r"^(server[12]\n){4}$")
        self.assertEqual(site.run("See the client's address").count(f"{site.client.ip} - - "), 2)
        self.check_own_traffic()
        self.check_wrong_gateway(holder if is_static else site.hosts[0])
        self.check_power_loss(holder)

    def check_own_traffic(self):
        """The gateway routes it, and sends no redirect, after which that client's replies would bypass the node."""
        server = self.site.machines["server1"]
        self.assertTrue(server.ping(self.site.client.ip, count=5))
        self.assertEqual(server.snmp("IcmpInRedirects"), 0)

    def wait_all_well(self, asked):
        wait_for(lambda: asked.fairlead("status", check=False).startswith("OK"), PATIENCE_S, "all is well")

    def check_wrong_gateway(self, asked):
        site, heading = self.site, "Find a server with the wrong gateway"
        self.wait_all_well(asked)
        site.run(heading)

        def names_cure():
            """Clients keep coming, because a node believes its last clients rather than its probes."""
            site.client.curl(f"http://{ADDRESS}/", check=False, timeout=1)
            return "via 10.99.0.201" in asked.fairlead("status", check=False)
        wait_for(names_cure, PATIENCE_S, "status names the cure")
        self.assertRegex(site.run_at(asked, heading), r"(?s)^WARNING: .*10\.99\.0\.12.*exit status 1\n$")
        site.run(heading)
        site.wait_both_answer(ADDRESS)
        self.wait_all_well(asked)
        self.assertIn("survive", site.run_at(asked, "When a node fails"))

    def check_power_loss(self, holder):
        with Visitors(self.site, ADDRESS):
            self.site.cut_power(holder)
        self.site.wait_both_answer(ADDRESS)
        self.check_own_traffic()
        self.assertEqual(self.site.logged_clients(), {self.site.client.ip})

    def test_cluster(self):
        self.follow(is_static=False)

    def test_static_mode(self):
        self.follow(is_static=True)


if __name__ == "__main__":
    unittest.main()
