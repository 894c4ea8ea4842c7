#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The daemons' logs after a dead server, a conflict, a pulled cable and a takeover: each line's form, the levels and the names."""
import collections
import re
import unittest

from failover import METRICS, Balancers
from premises import WAIT_S
from readme_examples import ClusterExample, Example
from support import wait_for
from lab.lab import KEY
from lab.members import START_S

LINE = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ (debug|info |warn |error) (\S.*)")


class Logs:
    def lines(self, host, since=0):
        """[(level, text)]"""
        whole = host.daemon.log()[since:].split("\n")[:-1]
        self.assertEqual([line for line in whole if not LINE.fullmatch(line)], [], host.name)
        return [(found[1].strip(), found[2]) for found in map(LINE.fullmatch, whole)]

    def mark(self):
        self.since = {host: len(host.daemon.log()) for host in self.lab.hosts}

    def expect(self, host, level, pattern):
        def levels():
            return {said for said, text in self.lines(host, self.since[host]) if re.search(pattern, text)}
        self.assertEqual(wait_for(levels, START_S, f'{host.name} logs "{pattern}"'), {level}, pattern)

    def dead_server(self):
        self.mark()
        self.one.programs.kill()
        for host in self.lab.hosts:
            self.expect(host, "warn", rf"{self.one.ip}.* is down")
        self.start(self.one)
        for host in self.lab.hosts:
            self.expect(host, "info", rf"{self.one.ip}.* is up")

    def pulled_cable(self):
        holder = self.serving_node()
        others = [host for host in self.lab.hosts if host is not holder]
        wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
        self.mark()
        holder.link(False)
        node = rf"node {holder.name} \({holder.ip}(:\d+)?\)"
        for host in others:
            self.expect(host, "warn", self.LOST.format(node))
        wait_for(lambda: any("this node holds it" in host.daemon.log()[self.since[host]:] for host in others), WAIT_S, "a takeover")
        successor = next(host for host in others if "this node holds it" in host.daemon.log()[self.since[host]:])
        self.expect(successor, "info", f"{self.address}: this node holds it")
        self.while_it_is_away(holder, others)
        for host in others:
            warnings = collections.Counter(text for level, text in self.lines(host, self.since[host]) if level == "warn")
            self.assertEqual([text for text, count in warnings.items() if count > 2], [])
        self.mark()
        holder.link()
        for host in others:
            self.expect(host, "info", self.FOUND.format(node))

    def while_it_is_away(self, holder, others):
        pass

    def conflict(self):
        holder = self.serving_node()
        self.mark()
        self.add(self.two, "address", f"{self.address}/32 dev eth0")
        self.two.run(f"ip neigh flush all; ping -c 1 -W 1 -I {self.address} {holder.ip}", check=False)
        self.expect(holder, "warn", f"{self.address}: conflict")

    def test_faults(self):
        self.wait_served(self.address, port=self.port, within=START_S)
        self.dead_server()
        self.pulled_cable()
        self.conflict()
        for host in self.lab.hosts:
            for _, text in self.lines(host):
                self.assertNotRegex(text, r"\b[0-9a-f]{16}\b|^warning")
            for _, text in self.lines(host, self.named_since[host]):
                self.assertNotRegex(text, r"(node|peer) (10\.99\.|[0-9a-z]{25})")


class StaticPairTest(Logs, Example, unittest.TestCase):
    hosts, mode = 2, "tc"
    LOST, FOUND = "{} does not answer", "{} answers again"
    serving_node = ClusterExample.serving_node

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        nodes = [{"name": host.name, "vtep": host.ip} for host in cls.lab.hosts]
        for host in cls.lab.hosts:
            host.start_daemon(cls.example(1) | {"key": KEY, "nodes": nodes}, ("--metrics-addr", METRICS), START_S)
        cls.named_since = dict.fromkeys(cls.lab.hosts, 0)


class ClusterTest(Logs, ClusterExample, unittest.TestCase):
    mode = "tc"
    LOST, FOUND = "Raft cannot reach {}", "Raft reaches {} again"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.named_since = {host: len(host.daemon.log()) for host in cls.lab.hosts}  # a node learns the names after it has joined

    def while_it_is_away(self, holder, others):
        down = f"warn  node {holder.name} is down"
        wait_for(lambda: any(down in host.daemon.log()[self.since[host]:] for host in others), START_S, "the leader gives it up")


if __name__ == "__main__":
    unittest.main()
