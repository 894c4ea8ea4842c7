#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Short connections through fullnat, to real servers. tests/nightly/busy-site does the same for minutes, and measures."""
import unittest

from busy_site import CLIENTS, DNS, WAIT_S, Site
from support import reasons, wait_for
from lab.servers import service

FEW_PORTS = 256
FULL_SIZE = 1 << 21


class BusySiteTest(unittest.TestCase):
    def setUp(self):
        """Each test has its own servers: another test's TIME-WAITs would refuse SYNs from new tables."""
        self.site = Site()
        self.addCleanup(self.site.close)

    def repeated_syns(self):
        return self.site.client.snmp("TcpExtTCPSynRetrans")

    def refused_syns(self):
        """
        By TIME-WAITs, which answer with an ACK that the client resets, or count that they have skipped it. A socket in LAST-ACK
        answers alike when a SYN overtakes its last ACK on the other CPU, and counts a challenge.
        """
        resets = min(self.site.client.snmp("TcpOutRsts"), self.repeated_syns())
        counts = [server.snmp() for server in self.site.servers]
        return max(0, resets + sum(count["TcpExtTCPACKSkippedTimeWait"] - count["TcpExtTCPSYNChallenge"] for count in counts))

    def test_few_ports_are_used_again(self):
        site = self.site
        site.start_with_few_ports(FEW_PORTS)
        for closer, sources in (("server", CLIENTS), ("server", None), ("client", CLIENTS), ("half", None)):
            with self.subTest(closer=closer, sources=sources):
                self.assertEqual(site.load(4000, closer=closer, sources=sources, parallel=16).errors, {})
        self.assertEqual((self.refused_syns(), site.drops()), (0, {}))
        self.assertNotIn("source ports", site.node.fairlead("doctor", check=False))

        site.load(2000, sources=CLIENTS, parallel=16)
        site.start_with_few_ports(FEW_PORTS)  # the control: new tables do not know these TIME-WAITs
        self.assertEqual(site.load(200, sources=CLIENTS, parallel=16).errors, {})
        self.assertGreater(self.refused_syns(), 0)

    def test_table_grows_without_a_loss(self):
        site = self.site
        site.start()
        before = self.repeated_syns()
        while site.entries() < FULL_SIZE or "other" in site.node.output("ls /sys/fs/bpf/fairlead"):
            self.assertEqual(site.load(4000, rate=4000, sources=CLIENTS, parallel=2000).errors, {})
            self.assertLess(reasons(site.node)["server_request"], 2000000)
        self.assertEqual((self.repeated_syns() - before, site.drops()), (0, {}))

    def test_udp_without_a_port_is_refused_and_logged(self):
        site = self.site
        site.start([service("game", 7000, DNS, site.servers[:1], ("udp",), udp_one_reply=False)])
        site.mesh["services"][1]["ports"][0]["published"] = 7001
        site.node.run("echo 17408 65535 > /proc/sys/net/ipv4/ip_local_port_range")  # leaves 16,384
        site.node.reload(site.mesh, WAIT_S)

        def is_logged():
            flows = site.load(4000, f"{site.node.ip}:7001", udp=True, parallel=128, sources=CLIENTS, wait_ms=30)
            self.assertNotIn("wrong", flows.errors)
            return "drop_source_ports: " in site.node.daemon.log()
        wait_for(is_logged, WAIT_S, "the daemon names the lack")


if __name__ == "__main__":
    unittest.main()
