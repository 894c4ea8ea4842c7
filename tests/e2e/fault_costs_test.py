#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What the daemon's search for faults costs: the packets that a server gets, and the CPU time for 10,000 servers."""
import pathlib
import time
import unittest

from fault_lists import UNCHECKED, Cluster, Faults, counters, standing
from premises import body_of
from readme_examples import Example
from support import wait_for
from lab.members import START_S
from lab.servers import HTTP


class BudgetTest(Cluster, unittest.TestCase):
    """Each test has a server's address of its own, of which the daemons know nothing yet. A check's SYNs have options."""
    SPAN_S = 30
    COUNT = ("icmp type echo-request counter; tcp flags == syn tcp doff < 8 counter; tcp flags == syn tcp doff < 8 ip saddr {source} counter; "
             "tcp flags == ack ct state != established counter")
    numbers = iter(range(100, 120))

    def count(self, rules, **keys):
        """Pings, SYNs, those of them from the traffic's source, and stray ACKs: from all nodes, from the service's start on."""
        address = f"10.99.0.{next(self.numbers)}"
        self.add(self.one, "address", f"{address}/24 dev eth0")
        with self.filtered(self.one, f"ip daddr != {address} accept; {self.COUNT.format(source=self.address)}; {rules}"):
            began = time.monotonic()
            self.apply({"services": [self.web(backends=[{"address": address}], **keys)]})
            while time.monotonic() < began + self.SPAN_S:
                self.assertEqual([row for host in self.lab.hosts for row in standing(host)], [])
                time.sleep(1)
            counts = counters(self.one)
            self.took_s = time.monotonic() - began
            self.assertTrue(all(body_of(self.client, self.address, self.port) for _ in range(3)))
        print(f"{self.id()}: {counts} in {self.took_s:.0f} s")
        return counts

    def test_server_that_answers_pings(self):
        pings, *others = self.count("accept")
        self.assertTrue(0 < pings <= self.took_s / 3 + self.took_s / 15 + 4, pings)
        self.assertEqual(others, [0, 0, 0])

    def test_server_that_drops_large_pings(self):
        pings, syns, _, acks = self.count("icmp type echo-request ip length > 1400 drop")
        self.assertLessEqual(pings, 45)
        self.assertLessEqual(syns, 6)
        self.assertEqual(acks, 0)

    def test_server_that_limits_the_pings_of_its_check(self):
        rules = "icmp type echo-request limit rate 1/second burst 5 packets accept; icmp type echo-request counter drop"
        pings, syns, from_source, acks, dropped = self.count(rules, check={"type": "ping", "interval": "5s"})
        self.assertLessEqual(pings, 3 * (self.took_s / 5 + 2))
        self.assertLessEqual(syns, 2)
        self.assertEqual((from_source, acks, dropped), (0, 0, 0))

    def test_server_that_drops_pings_and_limits_connections(self):
        rules = ("ct state established accept; icmp type echo-request drop; tcp flags & (syn|ack) != syn drop; "
                 "tcp dport 80 meter sources { ip saddr limit rate over 12/minute burst 6 packets } counter drop")
        pings, syns, from_source, acks, dropped = self.count(rules, check={"type": "tcp", "interval": "10s"})
        self.assertLessEqual(pings, 16)
        self.assertLessEqual(syns, 1)
        self.assertEqual((from_source, acks, dropped), (0, 0, 0))

    def test_server_without_a_check_that_drops_pings(self):
        pings, syns, _, acks = self.count("icmp type echo-request drop", check=UNCHECKED)
        self.assertLessEqual(pings, 22)
        self.assertEqual((syns, acks), (0, 1))


class ManyServersTest(Faults, Example, unittest.TestCase):
    """One machine has 10,000 addresses."""

    def cpu_s(self):
        """Of the watch's thread."""
        tasks = pathlib.Path(f"/proc/{self.node.daemon.process.pid}/task").iterdir()
        watch, = (task for task in tasks if (task / "comm").read_text() == "ways\n")
        return int((watch / "schedstat").read_text().split()[0]) / 1e9

    def test_the_last_servers_hole_is_found(self):
        self.faults = []
        self.one.run("ip route add local 10.96.0.0/16 dev lo")
        self.node.run(f"ip route add 10.96.0.0/16 via {self.one.ip}")
        services = [{"name": f"web{number}", "ports": [{"published": 8000 + number, "target": HTTP}],
                     "backends": [{"address": f"10.96.{number * 4 + i // 250}.{1 + i % 250}"} for i in range(1000)]} for number in range(10)]
        with self.filtered(self.one, "ip daddr 10.96.39.250 meta length > 1400 drop; tcp flags syn ip daddr != 10.96.39.250 counter"):
            self.node.start_daemon({"services": services}, timeout=START_S)
            began = time.monotonic()
            faults = wait_for(lambda: standing(self.node), START_S, "the node lists a fault", every=0.5)
            took_s = time.monotonic() - began
            print(f"{self.id()}: listed after {took_s:.0f} s, in which the watch used {100 * self.cpu_s() / took_s:.1f} % of a core")
            self.assertEqual([(row["check"], row["server"]) for row in faults], [("server-mtu", "10.96.39.250")])
            self.assertIn("packets 0 ", self.one.output("nft list table inet test"))
            self.only_fault(self.node, "server-mtu", "10.96.39.250 carries 1400 bytes")


if __name__ == "__main__":
    unittest.main()
