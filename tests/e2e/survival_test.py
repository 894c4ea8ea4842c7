#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`doctor` and the metrics say whether connections would survive the loss of a node, and why not."""
import json
import signal
import unittest

from balancers import Cluster
from failover import FRONT, METRICS, SOURCES, SYNC_PORT, Balancers, in_both
from premises import FAMILIES, QUICK_CHECK, WAIT_S, Premises
from support import wait_for
from lab import switch
from lab.announced import wait_holder
from lab.connections import Connections
from lab.lab import KEY
from lab.members import START_S
from lab.servers import HTTP, LINES, service


class Asking:
    """About self.node."""

    def doctor(self):
        findings = json.loads(self.node.fairlead("doctor", "--json", check=False))["findings"]
        return "".join(f"{finding['level']}: {finding['message']}" for finding in findings if finding["check"] == "failover")

    def expect_survival(self):
        wait_for(lambda: Balancers.metric(self.node, "failover_ready"), WAIT_S, "connections would survive")

    def expect_obstacle(self, reason, words):
        wait_for(lambda: Balancers.metric(self.node, f'failover_obstacle.*"{reason}"'), WAIT_S, f"the obstacle is {reason}")
        self.assertEqual(Balancers.metric(self.node, "failover_ready"), 0)
        self.assertRegex(self.doctor(), words)


class SurvivalTest(Asking, Premises, unittest.TestCase):
    hosts, servers, mode = 2, ("one",), "tc"

    def mesh(self, hosts, **keys):
        web = service("web", HTTP, HTTP, [self.one], addresses=[FRONT], announce="arp", check={"type": "tcp", **QUICK_CHECK}, **keys)
        return {"key": KEY, "nodes": [{"name": host.name, "vtep": host.ip} for host in hosts], "services": [web]}

    def test_each_obstacle_is_named(self):
        hosts = self.lab.hosts
        peer = hosts[1]
        mesh = self.mesh(hosts, sources=[FRONT])
        for host in hosts:
            host.start_daemon(mesh, ("--metrics-addr", METRICS), 3 * WAIT_S)
        wait_for(lambda: f"ok: connections would survive the loss of this node: node {peer.ip}" in self.doctor(), WAIT_S, "doctor is content")
        for frames, reason, words in ((switch.port("tcp", SYNC_PORT), "no_copies", "warning: .* open the TCP port"),
                                      (switch.port("tcp", HTTP), "peer_unserved", f"warning: .* {peer.ip} .* lacks"),
                                      (switch.NEIGHBOURS, "peer_cut_off", f"warning: .* {peer.ip} .* loses frames")):
            with switch.dropping(self.lab, switch.between(peer.name, None, frames)):
                self.expect_obstacle(reason, words)
            self.expect_survival()
        self.node.reload(self.mesh(hosts))
        self.expect_obstacle("configuration", 'warning: .* service web: .* set "sources"')
        self.node.reload(self.mesh([self.node], sources=[FRONT]))
        self.expect_obstacle("alone", "ok: .* the only balancer")
        self.node.reload(mesh)
        self.expect_survival()
        self.node.kill_daemon(signal.SIGINT)
        self.assertRegex(self.doctor(), "warning: .* no daemon copies")

    def lines_from(self, source):
        """None: from the node's own address."""
        services = [service(f"lines-{number}", LINES, LINES, [{"address": family(self.one.ip)}], addresses=[family(FRONT)], announce="arp",
                            **({"sources": [family(source)]} if source else {})) for number, family in zip((4, 6), FAMILIES)]
        return {**self.mesh(self.lab.hosts), "services": services, "floating": in_both(source) if source else []}

    def test_flows_from_an_earlier_source_are_an_obstacle(self):
        def use(source):
            for host in self.lab.hosts:
                host.reload(self.lines_from(source))
        for host in self.lab.hosts:
            host.kill_daemon()
            host.start_daemon(self.lines_from(None), ("--metrics-addr", METRICS), 3 * WAIT_S)
            self.addCleanup(host.kill_daemon)
        self.node = wait_holder(self.lab.hosts, FRONT)
        connections = self.enterContext(Connections(self.client, LINES))
        old = connections.open([FRONT], 3)
        use(SOURCES[0])
        self.expect_obstacle("old_flows", "warning: .*: 3 of its flows .* wait until")
        wait_for(lambda: wait_holder(self.lab.hosts, in_both(FRONT)[1]), WAIT_S, "both families are served")
        newer = connections.open(in_both(FRONT), 4)
        connections.close(old)
        self.expect_survival()
        use(SOURCES[1])
        self.expect_obstacle("old_flows", ": 4 of its flows")
        self.node.kill_daemon(signal.SIGINT)
        self.node.start_daemon(self.lines_from(SOURCES[1]), ("--metrics-addr", METRICS), 3 * WAIT_S)
        self.expect_obstacle("old_flows", ": 4 of its flows")
        connections.close(newer)
        self.expect_survival()


class ClusterSurvivalTest(Asking, Cluster, unittest.TestCase):
    def announced(self, name, address, *constraints, **keys):
        return self.web(name=name, addresses=[address], announce="arp", sources=[address], constraints=constraints, **keys)

    def test_each_service_needs_a_successor(self):
        first, second, third = self.lab.hosts
        everywhere = self.announced("everywhere", SOURCES[0], "node.role==manager")
        said = self.apply([everywhere, self.announced("web", FRONT, f"node.hostname=={first.name}")])
        self.assertRegex(said, "would not survive .* no other node directs it")
        self.expect_obstacle("configuration", "warning: .* service web: no other node directs it")
        self.apply([everywhere, self.announced("web", FRONT, f"node.hostname!={third.name}")])
        self.expect_survival()
        second.kill_daemon(signal.SIGTERM)
        self.expect_obstacle("no_copies", "warning: .* service web: no peer has")
        self.revive()
        self.expect_survival()

    def test_standby_with_an_older_configuration(self):
        *directors, manager = self.lab.hosts

        def change(limit):
            self.apply([self.announced("web", FRONT, f"node.hostname!={manager.name}", max_connections=limit)], host=manager)
        change(100)
        self.node = wait_holder(directors, FRONT)
        standby, = (host for host in directors if host is not self.node)
        self.expect_survival()
        for limit in range(101, 111):
            change(limit)
            self.assertEqual(self.metric(self.node, 'failover_obstacle.*"peer_behind"'), 0)
        managers = [switch.between(standby.name, None, switch.port("tcp", port)) for port in (2377, 7946)]
        with switch.dropping(self.lab, managers[0]), switch.dropping(self.lab, managers[1]):
            wait_for(lambda: "Down" in self.run_on(manager, "node", "ls").stdout, START_S, "the standby is down")
            change(200)
            self.expect_obstacle("peer_behind", f"warning: .* {standby.ip} .* older configuration")
        self.expect_survival()


if __name__ == "__main__":
    unittest.main()
